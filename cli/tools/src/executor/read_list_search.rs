//! The tools that only look: read, list, search.

use std::io::{self, BufRead, BufReader, Read as _};

use aiex_project::{ProjectError, TextFile, TextStream, WalkFilter, digest::short, walk};
use aiex_sandbox::output_sanitizing::floor_boundary;
use aiex_tool_calls::{ListFiles, ReadFile, SearchText};
use rustix::fs::FileType;

use super::{Executor, outcome_builder::OutcomeBuilder};
use crate::{
    OUTPUT_BYTES_MAX, ToolOutcome,
    access_log::AccessLog,
    error::{Error, Result},
    images,
    search::{SkipReason, TextSearch, glob, glob_matches, matcher},
};

/// Entries listed unless the call says otherwise, and at most.
const LIST_DEFAULT: usize = 500;
const LIST_MAX: usize = 5_000;
/// Matching lines shown unless the call says otherwise, and at most.
const MATCHES_DEFAULT: usize = 100;
const MATCHES_MAX: usize = 1_000;
const CONTEXT_LINES_MAX: usize = 50;
/// Room kept in an answer for the lines around the text.
const HEADER_BYTES: usize = 4_400;

/// A file that is open to be shown.
enum OpenText {
    Editable(TextFile),
    /// With why it cannot be edited.
    Streamed(Box<TextStream>, &'static str),
}

/// The part of a file that fits into an answer.
#[derive(Default)]
struct ShownLines {
    text: String,
    count: usize,
    /// The size of the first line, when even that does not fit.
    cut_line_bytes: Option<usize>,
    lines_of_file: usize,
}

/// Answers with what a tool that only looks has found.
pub(super) fn read(look: impl FnOnce(&mut AccessLog) -> Result<String>) -> ToolOutcome {
    let mut trail = AccessLog::default();
    match look(&mut trail) {
        Ok(output) => OutcomeBuilder::ok(output, trail),
        Err(error) => OutcomeBuilder::error(&error, trail),
    }
}

impl Executor {
    /// The output is a data URL, and longer than any text may be.
    pub(super) fn read_image(&self, path: &str) -> ToolOutcome {
        let mut url = None;
        let outcome = read(|trail| {
            let opened = self
                .workspace
                .place(path)
                .and_then(|place| Ok((place.root.open_file(&place.path)?, place.shown)));
            let (file, shown) =
                opened.inspect_err(|error| trail.refused_file("read", path, error))?;
            let mut bytes = Vec::new();
            std::fs::File::from(file)
                .take(images::IMAGE_FILE_BYTES_MAX as u64 + 1)
                .read_to_end(&mut bytes)
                .map_err(|error| Error::io(format!("reading {shown}"), error))?;
            trail.allowed("read", &shown, bytes.len() as u64);
            let (media_type, data) = images::fitted(bytes)
                .map_err(|why| ReadFile::unusable(format!("`{shown}` {why}")))?;
            url = Some(format!("data:{media_type};base64,{data}"));
            Ok(String::new())
        });
        ToolOutcome {
            output: url.unwrap_or(outcome.output),
            ..outcome
        }
    }

    pub(super) fn read_file(&self, wanted: &ReadFile, trail: &mut AccessLog) -> Result<String> {
        let read = |path: &str| {
            let place = self.workspace.place(path)?;
            let why = match place.root.read_text(&place.path) {
                Ok(file) => return Ok((OpenText::Editable(file), place.shown)),
                Err(ProjectError::TooLarge { .. }) => "it is above 4 MiB",
                Err(ProjectError::NotUtf8 { .. }) => "it is not UTF-8, and is shown converted",
                Err(ProjectError::Binary { .. }) => "it has NUL bytes, and is shown converted",
                Err(error) => return Err(error),
            };
            let text = Box::new(TextStream::open(place.root, &place.path)?);
            Ok((OpenText::Streamed(text, why), place.shown))
        };
        let read = match read(&wanted.path) {
            Err(ProjectError::Missing { path }) => {
                self.meant_file(path).and_then(|path| Ok(read(&path)?))
            }
            other => other.map_err(Error::from),
        };
        let (file, shown) = read.inspect_err(|error| trail.refused("read", &wanted.path, error))?;
        match file {
            OpenText::Editable(file) => {
                trail.allowed("read", &shown, file.content.len() as u64);
                self.contents.saw(&shown, &file.content);
                let hash = format!("hash {}", short(&file.hash));
                let (text, lines) = show_lines(&shown, file.content.as_bytes(), &hash, wanted)?;
                self.note_read(&shown, &file.content, &lines);
                Ok(text)
            }
            OpenText::Streamed(text, why) => {
                trail.allowed("read", &shown, text.size_bytes);
                let remark = format!("(cannot be edited: {why})");
                show_lines(&shown, BufReader::new(text), &remark, wanted).map(|it| it.0)
            }
        }
    }

    pub(super) fn list_files(&self, wanted: &ListFiles, trail: &mut AccessLog) -> Result<String> {
        let start = directory(wanted.path.as_deref());
        let pattern = wanted
            .glob
            .as_deref()
            .map(|text| glob(text).map_err(ListFiles::unusable))
            .transpose()?;
        let found = self
            .workspace
            .place(start)
            .and_then(|place| Ok((walk(place.root, &place.path, WalkFilter::Sources)?, place)));
        let (found, place) = found.inspect_err(|error| trail.refused_file("list", start, error))?;
        trail.allowed("list", &place.shown, 0);
        let limit = wanted.limit.unwrap_or(LIST_DEFAULT).clamp(1, LIST_MAX);
        let matching: Vec<_> = found
            .files
            .iter()
            .filter(|path| {
                pattern
                    .as_ref()
                    .is_none_or(|pattern| glob_matches(pattern, path))
            })
            .collect();
        let paths = Vec::from_iter(matching.iter().map(|path| path.as_str()));
        let mut lines = aiex_tool_calls::folder_listing(&paths, limit);
        if paths.len() > limit {
            let more = lines.len().saturating_sub(limit);
            lines.truncate(limit);
            lines.push(if more > 0 {
                format!("[{more} more; raise `limit` or narrow `glob`]")
            } else {
                format!(
                    "[{} files; give a folder as `path` to list it, or raise `limit`]",
                    paths.len()
                )
            });
        }
        if found.truncated {
            lines.push("[the tree is too large to list whole; give a `path`]".into());
        }
        Ok(if lines.is_empty() {
            "no files".into()
        } else {
            lines.join("\n")
        })
    }

    pub(super) fn search_text(&self, wanted: &SearchText, trail: &mut AccessLog) -> Result<String> {
        let matcher = matcher(&wanted.pattern, wanted.fixed)?;
        let pattern = wanted
            .glob
            .as_deref()
            .map(|text| glob(text).map_err(SearchText::unusable))
            .transpose()?;
        let limit = wanted
            .limit
            .unwrap_or(MATCHES_DEFAULT)
            .clamp(1, MATCHES_MAX);
        let mut search = TextSearch::new(matcher, limit, wanted.context.min(CONTEXT_LINES_MAX));
        let start = directory(wanted.path.as_deref());
        let searched = self.workspace.place(start).and_then(|place| {
            if matches!(place.root.kind(&place.path), Ok(FileType::RegularFile)) {
                search.in_file(&place.path, TextStream::open(place.root, &place.path)?);
                return Ok((place.shown, Vec::new()));
            }
            let found = walk(place.root, &place.path, WalkFilter::Sources)?;
            let meant = found.files.iter();
            let meant =
                meant.filter(|path| pattern.as_ref().is_none_or(|it| glob_matches(it, path)));
            search.in_files(place.root, &Vec::from_iter(meant.clone()));
            for directory in &found.unreadable {
                search.skip(SkipReason::Unreadable, directory);
            }
            for path in &found.ignored {
                let is_meant = pattern.as_ref().is_none_or(|it| glob_matches(it, path))
                    || matches!(place.root.kind(path), Ok(FileType::Directory))
                        && may_reach(wanted.glob.as_deref().unwrap_or_default(), path.as_str());
                if is_meant {
                    search.skip(SkipReason::Ignored, path);
                }
            }
            let closed = self.rules.closed(place.root.location(), meant).remark();
            let cut = "the tree is too large to search whole; give a `path`";
            let remarks = closed
                .into_iter()
                .chain(found.truncated.then(|| cut.to_owned()));
            Ok((place.shown, remarks.collect()))
        });
        let (shown, remarks) =
            searched.inspect_err(|error| trail.refused_file("search", start, error))?;
        let files = format!("{} files read", search.files_searched);
        trail.allowed_with("search", &shown, files, search.bytes_searched);
        let mut lines = search.into_lines();
        lines.extend(remarks.iter().map(|remark| format!("[{remark}]")));
        Ok(lines.join("\n"))
    }
}

/// False for a directory that lies beside the one with which a glob begins.
fn may_reach(glob: &str, directory: &str) -> bool {
    let literal = glob.split(['*', '?', '[', '{']).next().unwrap_or_default();
    let start = literal.rsplit_once('/').map_or("", |it| it.0);
    start.starts_with(directory) || directory.starts_with(start)
}

/// An empty path is no path.
fn directory(given: Option<&str>) -> &str {
    given.filter(|path| !path.is_empty()).unwrap_or(".")
}

/// A first line that says what follows and ends with `version`, then the file's own text; and its lines, from 0.
fn show_lines(
    shown: &str,
    file: impl BufRead,
    version: &str,
    wanted: &ReadFile,
) -> Result<(String, std::ops::Range<usize>)> {
    let start = wanted.start_line.unwrap_or(1).max(1);
    let end = wanted.end_line.unwrap_or(usize::MAX);
    let lines = ShownLines::read(file, start, end, wanted.numbered)
        .map_err(|error| Error::io(format!("reading {shown}"), error))?;
    let (all, text) = (lines.lines_of_file, &lines.text);
    let (end, last) = (end.min(all), start - 1 + lines.count);
    if start > all.max(1) || (start > end && all > 0) {
        let reason = format!("lines {start}-{end} were requested, but the file has {all}");
        return Err(ReadFile::unusable(reason).into());
    }
    let note = if let Some(bytes) = lines.cut_line_bytes {
        format!("\n[line {start} is cut: it has {bytes} bytes]")
    } else if last < end {
        format!("[cut; continue with start_line {}]", last + 1)
    } else {
        String::new()
    };
    Ok((
        format!("{shown} lines {start}-{last} of {all} {version}\n{text}{note}"),
        start - 1..last,
    ))
}

impl ShownLines {
    /// Keeps what fits of the lines `start..=end`, and counts all.
    fn read(
        mut file: impl BufRead,
        start: usize,
        end: usize,
        is_numbered: bool,
    ) -> io::Result<Self> {
        const ROOM_BYTES: usize = OUTPUT_BYTES_MAX - HEADER_BYTES;
        let (mut lines, mut is_full) = (Self::default(), false);
        while !file.fill_buf()?.is_empty() {
            lines.lines_of_file += 1;
            if is_full || !(start..=end).contains(&lines.lines_of_file) {
                file.skip_until(b'\n')?;
                continue;
            }
            let mut line = Vec::new();
            // some bytes more than fit, so that the last character that does is whole
            let mut size = (&mut file)
                .take(ROOM_BYTES as u64 + 4)
                .read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                size += file.skip_until(b'\n')?;
            }
            let line = String::from_utf8_lossy(&line);
            let number = if is_numbered {
                format!("{}\t", lines.lines_of_file)
            } else {
                String::new()
            };
            is_full = lines.text.len() + number.len() + size > ROOM_BYTES;
            if !is_full || lines.count == 0 {
                lines.text.push_str(&number);
                // of one line longer than the whole answer, the beginning is still worth something
                lines
                    .text
                    .push_str(&line[..floor_boundary(&line, ROOM_BYTES)]);
                lines.cut_line_bytes = is_full.then_some(size);
                lines.count += 1;
            }
        }
        Ok(lines)
    }
}
