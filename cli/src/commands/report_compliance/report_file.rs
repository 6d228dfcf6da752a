//! One report, written row by row as CSV and as JSON.

use crate::error::Error;
use serde_json::Value;
use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

pub(super) struct ReportFile {
    name: &'static str,
    path: PathBuf,
    columns: &'static [&'static str],
    files: [BufWriter<File>; 2],
    rows: u64,
}

impl ReportFile {
    pub(super) fn create(
        root: &Path,
        name: &'static str,
        columns: &'static [&'static str],
    ) -> Result<Self, Error> {
        let path = root.join(name);
        let create = |ending| {
            File::create(path.with_extension(ending))
                .map(BufWriter::new)
                .map_err(|error| Error::file("create", &path, &error))
        };
        let mut report = Self {
            name,
            files: [create("csv")?, create("json")?],
            path,
            columns,
            rows: 0,
        };
        report
            .write([&format!("{}\r\n", columns.join(",")), "["])
            .map(|()| report)
    }

    /// Each column comes from the first of `objects` that has it.
    pub(super) fn add(&mut self, objects: &[&Value]) -> Result<(), Error> {
        let row: Value = self
            .columns
            .iter()
            .map(|column| {
                (
                    *column,
                    objects
                        .iter()
                        .find_map(|object| object.get(column))
                        .cloned(),
                )
            })
            .collect();
        let cells: Vec<_> = self
            .columns
            .iter()
            .map(|column| cell(&row[column]))
            .collect();
        let comma = if self.rows > 0 { "," } else { "" };
        self.rows += 1;
        self.write([
            &format!("{}\r\n", cells.join(",")),
            &format!("{comma}\n{row}"),
        ])
    }

    /// Gives its name and the number of its rows.
    pub(super) fn finish(mut self) -> Result<(&'static str, u64), Error> {
        self.write(["", "\n]\n"])?;
        self.files
            .iter_mut()
            .try_for_each(BufWriter::flush)
            .map_err(|error| Error::file("write", &self.path, &error))?;
        Ok((self.name, self.rows))
    }

    fn write(&mut self, texts: [&str; 2]) -> Result<(), Error> {
        let written = self
            .files
            .iter_mut()
            .zip(texts)
            .try_for_each(|(file, text)| file.write_all(text.as_bytes()));
        written.map_err(|error| Error::file("write", &self.path, &error))
    }
}

/// What a spreadsheet would take for a formula gets an apostrophe; the JSON has the text as it is.
fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => return String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let guard = if text.trim_start().starts_with(['=', '+', '-', '@']) {
        "'"
    } else {
        ""
    };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_stays_text_in_a_spreadsheet() {
        assert_eq!(
            super::cell(&"\t=A(\"b\",1)".into()),
            "\"'\t=A(\"\"b\"\",1)\""
        );
    }
}
