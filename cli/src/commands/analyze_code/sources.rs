//! Reads the Elixir files of a path into memory, templates included.

use crate::error::Error;
use aiex_analysis::{MIX_FILE, SourceText, read_mix_file};
use aiex_executor::source_hashes::{self, FILE_BYTES_MAX, Skipped};
use aiex_project_files::walker;
use aiex_proto::code::ErrorCode;
use std::borrow::Cow;
use std::collections::BTreeMap;

use std::fs;
use std::path::Path;

/// Most files of one run.
const FILES_MAX: usize = 100_000;
/// Most bytes of one run.
const BYTES_MAX: u64 = 1 << 30;

/// Texts by their path, as it is shown.
#[derive(Debug, Default)]
pub(in crate::commands) struct Sources {
    pub(in crate::commands) files: BTreeMap<String, String>,

    /// Elixir files left out, each with its reason.
    pub(super) skipped: Vec<Skipped>,
    /// True when one file was named.
    pub(super) is_single: bool,
    /// The Mix application around what was named; none when its `mix.exs` is among the files, or is an umbrella's.
    pub(super) application: Option<String>,
}

impl Sources {
    /// Reads one file, or every Elixir file of a directory that is not ignored.
    ///
    /// # Errors
    /// A named file that is missing, unreadable, too large or no text; a directory without Elixir files.
    pub(in crate::commands) fn read(path: &Path, cwd: &Path) -> Result<Self, Error> {
        let place = cwd.join(path);
        let metadata = fs::metadata(&place).map_err(|error| Error::file("read", path, &error))?;
        let mut sources = if metadata.is_dir() {
            Self::read_directory(path, &place)?
        } else {
            Self::read_file(path, &place)?
        };
        sources.application = application_around(&place);
        Ok(sources)
    }

    fn read_file(path: &Path, place: &Path) -> Result<Self, Error> {
        source_hashes::open(place).map_err(|error| Error::file("read", path, &error))?;
        let text = text_of(place).map_err(|reason| {
            let too_large =
                fs::metadata(place).is_ok_and(|metadata| metadata.len() > FILE_BYTES_MAX);
            let (code, hint) = if too_large {
                (
                    ErrorCode::LimitReached,
                    "split the file, or name a smaller one",
                )
            } else {
                (
                    ErrorCode::InvalidArgument,
                    "name an Elixir source file in UTF-8, or a directory",
                )
            };
            Error::refused(
                code,
                format!("{} cannot be analysed: {reason}", path.display()),
                hint,
            )
        })?;
        let files = BTreeMap::from([(shown(path), text)]);
        Ok(Self {
            files,

            skipped: Vec::new(),
            is_single: true,
            application: None,
        })
    }

    fn read_directory(path: &Path, place: &Path) -> Result<Self, Error> {
        let mut sources = Self::default();
        let mut size_bytes = 0;
        // An unreadable directory inside is no reason to refuse the rest.
        for entry in walker(place).build().flatten() {
            let file = entry.path();

            let is_file = entry.file_type().is_some_and(|kind| kind.is_file());
            if !is_file || !aiex_analysis::is_analysed(&file.to_string_lossy()) {
                continue;
            }
            let name = shown(&path.join(file.strip_prefix(place).unwrap_or(file)));
            match text_of(file) {
                Ok(text) => {
                    size_bytes += text.len() as u64;
                    sources.files.insert(name, text);
                }

                Err(reason) => sources.skipped.push(Skipped { path: name, reason }),
            }
            if sources.files.len() > FILES_MAX || size_bytes > BYTES_MAX {
                return Err(Error::refused(
                    ErrorCode::LimitReached,
                    format!(
                        "{} contains more than {FILES_MAX} files or {BYTES_MAX} bytes",
                        path.display()
                    ),
                    "analyse its subdirectories one at a time",
                ));
            }
        }
        if sources.files.is_empty() {
            return Err(Error::refused(
                ErrorCode::NotFound,
                format!("no Elixir file (.ex, .exs, .heex) in {}", path.display()),
                "ignored files, deps and _build are skipped; name a file to analyse it anyway",
            ));
        }
        Ok(sources)
    }
}

/// The name in the nearest `mix.exs` above.
fn application_around(place: &Path) -> Option<String> {
    let place = fs::canonicalize(place).ok()?;
    let mix = place
        .ancestors()
        .skip(1)
        .map(|directory| directory.join(MIX_FILE))
        .find(|file| file.is_file())?;
    let (name, _) = read_mix_file(&text_of(&mix).ok()?).application?;
    Some(name)
}

impl SourceText for Sources {
    fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.files.text(path)
    }
}

fn text_of(place: &Path) -> Result<String, String> {
    let bytes = source_hashes::read(place)?;
    if bytes.contains(&0) {
        return Err("it is binary".to_owned());
    }
    String::from_utf8(bytes).map_err(|error| {
        format!(
            "it is not UTF-8 (byte {})",
            error.utf8_error().valid_up_to()
        )
    })
}

/// The path as it was named, without a leading `./`.
fn shown(path: &Path) -> String {
    let path = path.strip_prefix("./").unwrap_or(path);
    path.display().to_string()
}
