//! The tools that only look: read, list, search.

use aiex_tool_calls::{ListFiles, ReadFile, SearchText};

use super::{Executor, outcome_builder::OutcomeBuilder};
use crate::{
    OUTPUT_BYTES_MAX, ToolOutcome,
    access_log::AccessLog,
    confined_directory::TextFile,
    digest::short,
    error::{Error, Result},
    output_sanitizing::floor_boundary,
    search::{glob, glob_matches, matcher, search},
    walk::{WalkFilter, walk},
};

/// Entries listed unless the call says otherwise, and at most.
const LIST_DEFAULT: usize = 500;
const LIST_MAX: usize = 5_000;
/// Matching lines shown unless the call says otherwise, and at most.
const MATCHES_DEFAULT: usize = 100;
const MATCHES_MAX: usize = 1_000;
/// Room kept in an answer for the lines around the text.
const HEADER_BYTES: usize = 4_400;

/// Answers with what a tool that only looks has found.
pub(super) fn read(look: impl FnOnce(&mut AccessLog) -> Result<String>) -> ToolOutcome {
    let mut trail = AccessLog::default();
    match look(&mut trail) {
        Ok(output) => OutcomeBuilder::ok(output, trail),
        Err(error) => OutcomeBuilder::error(&error, trail),
    }
}

impl Executor {
    pub(super) fn read_file(&self, wanted: &ReadFile, trail: &mut AccessLog) -> Result<String> {
        let read = |path: &str| {
            let place = self.workspace.place(path)?;
            Ok((place.root.read_text(&place.path)?, place.shown))
        };
        let read = match read(&wanted.path) {
            Err(Error::Missing { path }) => self.meant_file(path).and_then(|path| read(&path)),
            other => other,
        };
        let (file, shown) = read.inspect_err(|error| trail.refused("read", &wanted.path, error))?;
        trail.allowed("read", &shown, file.content.len() as u64);
        self.contents.saw(&shown, &file.content);
        show_lines(&shown, &file, wanted)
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
        let (found, place) = found.inspect_err(|error| trail.refused("list", start, error))?;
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
        let mut lines: Vec<String> = matching
            .iter()
            .take(limit)
            .map(ToString::to_string)
            .collect();
        if matching.len() > limit {
            lines.push(format!(
                "[{} more; raise `limit` or narrow `glob`]",
                matching.len() - limit
            ));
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
        let start = directory(wanted.path.as_deref());
        let found = self
            .workspace
            .place(start)
            .and_then(|place| Ok((walk(place.root, &place.path, WalkFilter::Sources)?, place)));
        let (found, place) = found.inspect_err(|error| trail.refused("search", start, error))?;
        let limit = wanted
            .limit
            .unwrap_or(MATCHES_DEFAULT)
            .clamp(1, MATCHES_MAX);
        let matches = search(place.root, &found, &matcher, pattern.as_ref(), limit);
        trail.allowed_with(
            "search",
            &place.shown,
            format!("{} files read", matches.files_searched),
            matches.bytes_searched,
        );
        let mut lines = matches.lines;
        if matches.truncated {
            lines.push("[more matches; raise `limit` or narrow the search]".into());
        }
        if lines.is_empty() {
            lines.push(format!("no matches in {} files", matches.files_searched));
        }
        let meant = found.files.iter();
        let meant = meant.filter(|path| pattern.as_ref().is_none_or(|it| glob_matches(it, path)));
        let closed = self.rules.closed(place.root.location(), meant);
        lines.extend(closed.remark().map(|remark| format!("[{remark}]")));
        Ok(lines.join("\n"))
    }
}

/// An empty path is no path.
fn directory(given: Option<&str>) -> &str {
    given.filter(|path| !path.is_empty()).unwrap_or(".")
}

/// A first line that says what follows, then the file's own bytes.
fn show_lines(shown: &str, file: &TextFile, wanted: &ReadFile) -> Result<String> {
    let lines: Vec<&str> = file.content.split_inclusive('\n').collect();
    let start = wanted.start_line.unwrap_or(1).max(1);
    let end = wanted.end_line.unwrap_or(lines.len()).min(lines.len());
    if start > lines.len().max(1) || (start > end && !lines.is_empty()) {
        let reason = format!(
            "lines {start}-{end} are asked for, the file has {}",
            lines.len()
        );
        return Err(ReadFile::unusable(reason).into());
    }
    let room = OUTPUT_BYTES_MAX - HEADER_BYTES;
    let (mut text, mut last) = (String::new(), start - 1);
    for line in lines.get(start - 1..end).unwrap_or_default() {
        if text.len() + line.len() > room {
            break;
        }
        text.push_str(line);
        last += 1;
    }
    let header = |last| {
        format!(
            "{shown} lines {start}-{last} of {} hash {}\n",
            lines.len(),
            short(&file.hash)
        )
    };
    if last < start && !lines.is_empty() {
        // one line longer than the whole answer: its beginning is still worth something
        let line = lines[start - 1];
        let cut = &line[..floor_boundary(line, room)];
        return Ok(format!(
            "{}{cut}\n[line {start} is cut: it has {} bytes]",
            header(start),
            line.len()
        ));
    }
    let note = if last < end {
        let newline = if text.ends_with('\n') { "" } else { "\n" };
        format!("{newline}[cut; continue with start_line {}]", last + 1)
    } else {
        String::new()
    };
    Ok(format!("{}{text}{note}", header(last)))
}
