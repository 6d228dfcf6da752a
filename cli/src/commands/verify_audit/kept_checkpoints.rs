//! Finds the checkpoints of an export, or in what a log server has made of a sink's lines.

use super::{FILE_BYTES_MAX, files_below};
use crate::commands::saved_file;
use crate::error::Error;
use aiex_audit::{SignedHead, TrustedKeys};
use aiex_proto::code::ErrorCode;
use serde_json::Value;
use std::io::Read as _;
use std::path::Path;

pub(super) fn kept_checkpoints(place: &Path, keys: &TrustedKeys) -> Result<Vec<SignedHead>, Error> {
    let is_export = place.join("0/checkpoint").is_file();
    let mut notes = Vec::new();
    for file in files_below(place, is_export.then_some(2))?
        .iter()
        .filter(|it| !it.is_dir())
    {
        let text = read(file)?;
        if file.ends_with("checkpoint") {
            notes.push(text);
        } else {
            in_text(&text, &mut notes);
        }
    }
    if notes.is_empty() {
        return Err(Error::usage(
            format!(
                "{} contains no checkpoint of the audit log",
                place.display()
            ),
            "name an audit export, or the output of an audit sink",
        ));
    }
    let foreign = |error| {
        Error::refused(
            ErrorCode::VerificationFailed,
            format!("an audit checkpoint in {}: {error}", place.display()),
            "the audit checkpoint may be damaged or from another cluster; if the keys were rotated since, pass the current ones with --later-keys",
        )
    };
    notes
        .iter()
        .map(|note| SignedHead::open(note, keys, 0).map_err(foreign))
        .collect()
}

fn read(file: &Path) -> Result<String, Error> {
    if file.extension().is_none_or(|it| it != "gz") {
        return saved_file::text(file, FILE_BYTES_MAX);
    }
    let packed = saved_file::bytes(file, FILE_BYTES_MAX)?;
    let mut bytes = Vec::new();
    let mut unpacked = flate2::read::MultiGzDecoder::new(&packed[..]).take(FILE_BYTES_MAX + 1);
    unpacked
        .read_to_end(&mut bytes)
        .map_err(|error| Error::file("decompress", file, &error))?;
    if unpacked.limit() == 0 {
        return Err(Error::usage(
            format!("{} holds more than {FILE_BYTES_MAX} bytes", file.display()),
            "decompress it, and keep only the lines with \"checkpoint\"",
        ));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn in_text(text: &str, notes: &mut Vec<String>) {
    if !text.contains("checkpoint") {
        return;
    }
    if let Ok(document) = serde_json::from_str(text) {
        return in_json(&document, notes);
    }
    for line in text.lines().filter(|line| line.contains("checkpoint")) {
        // Syslog over TLS ends no lines, so one may hold many messages.
        let mut rest = line;
        while let Some(start) = rest.find('{') {
            let mut values = serde_json::Deserializer::from_str(&rest[start..]).into_iter();
            let mut length = 1;
            if let Some(Ok(value)) = values.next() {
                in_json(&value, notes);
                length = values.byte_offset();
            }
            rest = &rest[start + length..];
        }
    }
}

fn in_json(value: &Value, notes: &mut Vec<String>) {
    match value {
        Value::String(text) => in_text(text, notes),
        Value::Array(items) => items.iter().for_each(|it| in_json(it, notes)),
        Value::Object(fields) => match value["checkpoint"].as_str() {
            // Other programs log that word too; a signed note has an empty line.
            Some(note) if fields.len() == 1 || note.contains("\n\n") => notes.push(note.to_owned()),
            _ => fields.values().for_each(|it| in_json(it, notes)),
        },
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::io::Write as _;

    #[test]
    fn a_checkpoint_is_found_however_a_log_server_keeps_it() {
        let note = "origin\n3\nroot\n\nsignature\n";
        let line = format!(
            "<110>1 - - aiex - checkpoint - {}",
            json!({"checkpoint": note})
        );
        let wrapped = json!({"host": "n1", "message": line}).to_string();
        let folder = tempfile::tempdir().unwrap();
        for kept in [
            format!("{line} #015\r\nother\r\n"),
            format!(
                "{wrapped}\n{}\n",
                json!({"app": "db", "checkpoint": "done"})
            ),
            format!("Dec 27 @cee: {}", json!({"log": wrapped})),
            format!("{:#}", json!({"hits": [{"at": 1, "checkpoint": note}]})),
        ] {
            let file = folder.path().join("log.1.gz");
            let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            packed.write_all(kept.as_bytes()).unwrap();
            std::fs::write(&file, packed.finish().unwrap()).unwrap();
            let mut notes = Vec::new();
            in_text(&read(&file).unwrap(), &mut notes);
            assert_eq!(notes, [note], "{kept}");
        }
    }

    #[test]
    fn every_checkpoint_of_a_line_is_found() {
        let mut notes = Vec::new();
        in_text(
            r#"9 {x} {"checkpoint":"a"}9 - {"checkpoint":"b"}"#,
            &mut notes,
        );
        assert_eq!(notes, ["a", "b"]);
    }
}
