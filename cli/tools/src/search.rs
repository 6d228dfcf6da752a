//! Regular-expression search over the files of a walk, line by line. What it leaves out, it names.

use std::collections::BTreeMap;

use aiex_project::{ProjectError, Root, TEXT_BYTES_MAX, TextStream, WorkspacePath};
use aiex_sandbox::output_sanitizing::floor_boundary;
use globset::GlobMatcher;
use grep_matcher::Matcher as _;
use grep_regex::{RegexMatcher, RegexMatcherBuilder};
use grep_searcher::{Searcher, SearcherBuilder, Sink, SinkContext, SinkMatch};

use crate::error::{Error, Result};

/// Longest part of a matching line that is shown, in characters.
const LINE_CHARS_MAX: usize = 300;
/// What is shown in front of a match that stands later in its line than that.
const BEFORE_MATCH_BYTES: usize = 80;
/// Longest line that is searched: the memory of a search.
const LINE_BYTES_MAX: usize = 32 << 20;
/// Most bytes one search of a directory reads.
const SEARCH_BYTES_MAX: u64 = 512 << 20;
/// Skipped paths that are named for each reason; the rest is counted.
const SKIPPED_NAMED_MAX: usize = 5;
/// Memory a compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1 << 20;
/// Longest pattern text in bytes.
const PATTERN_TEXT_MAX: usize = 4096;

/// Why something was not searched, or not to its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SkipReason {
    OverBudget,
    TooLarge,
    LongLine,
    Unreadable,
    Binary,
    Ignored,
}

/// A search, and what it has found so far.
pub(crate) struct TextSearch {
    searcher: Searcher,
    matcher: RegexMatcher,
    /// How many more matches are wanted.
    limit: usize,
    lines: Vec<String>,
    has_more: bool,
    has_context: bool,
    skipped: BTreeMap<SkipReason, Vec<WorkspacePath>>,
    pub(crate) files_searched: usize,
    pub(crate) bytes_searched: u64,
}

/// Compiles a pattern; `fixed` takes it literally.
pub(crate) fn matcher(pattern: &str, fixed: bool) -> Result<RegexMatcher> {
    let unusable = |reason: String| Error::from(aiex_tool_calls::SearchText::unusable(reason));
    if pattern.is_empty() || pattern.len() > PATTERN_TEXT_MAX {
        return Err(unusable(format!(
            "`pattern` must have 1 to {PATTERN_TEXT_MAX} bytes"
        )));
    }
    RegexMatcherBuilder::new()
        .line_terminator(Some(b'\n'))
        .fixed_strings(fixed)
        .size_limit(PATTERN_BYTES_MAX)
        .build(pattern)
        .map_err(|error| {
            unusable(format!(
                "`pattern` is not a valid regular expression: {error}"
            ))
        })
}

/// Compiles a glob as the tools understand it: `*` stops at `/`, `**` does not.
pub(crate) fn glob(text: &str) -> std::result::Result<GlobMatcher, String> {
    globset::GlobBuilder::new(text)
        .literal_separator(true)
        .build()
        .map(|glob| glob.compile_matcher())
        .map_err(|error| format!("`glob`: {error}"))
}

/// A glob without a slash matches names anywhere, as people expect of `*.ex`.
pub(crate) fn glob_matches(glob: &GlobMatcher, path: &WorkspacePath) -> bool {
    if glob.is_match(path.as_str()) {
        return true;
    }
    !glob.glob().glob().contains('/')
        && path
            .split_last()
            .is_some_and(|(_, name)| glob.is_match(name))
}

impl TextSearch {
    /// Finds at most `limit` lines.
    pub(crate) fn new(matcher: RegexMatcher, limit: usize, context: usize) -> Self {
        let mut searcher = SearcherBuilder::new();
        searcher
            .line_number(true)
            .bom_sniffing(false)
            .before_context(context)
            .after_context(context);
        Self {
            searcher: searcher.heap_limit(Some(LINE_BYTES_MAX)).build(),
            matcher,
            limit,
            lines: Vec::new(),
            has_more: false,
            has_context: context > 0,
            skipped: BTreeMap::new(),
            files_searched: 0,
            bytes_searched: 0,
        }
    }

    /// Searches files in their order, but the large ones last: a log must not use up what the sources need.
    pub(crate) fn in_files(&mut self, root: &Root, files: &[&WorkspacePath]) {
        let mut large = Vec::new();
        for path in files {
            match self.open(root, path) {
                Some(text) if text.size_bytes > TEXT_BYTES_MAX => large.push(path),
                Some(text) => self.within_budget(path, text),
                None => {}
            }
        }
        for path in large {
            if let Some(text) = self.open(root, path) {
                self.within_budget(path, text);
            }
        }
    }

    /// Searches one file, whatever its size.
    pub(crate) fn in_file(&mut self, path: &WorkspacePath, text: TextStream) {
        self.files_searched += 1;
        self.bytes_searched += text.size_bytes;
        let sink = FoundLines {
            prefix: if self.has_context {
                String::new()
            } else {
                format!("{path}:")
            },
            heading: self.has_context.then(|| path.to_string()),
            matcher: &self.matcher,
            lines: &mut self.lines,
            limit: &mut self.limit,
            has_more: &mut self.has_more,
        };
        match self.searcher.search_reader(&self.matcher, text, sink) {
            Ok(()) => {}
            Err(error) if error.raw_os_error().is_some() => self.skip(SkipReason::Unreadable, path),
            Err(_) => self.skip(SkipReason::LongLine, path),
        }
    }

    pub(crate) fn skip(&mut self, reason: SkipReason, path: &WorkspacePath) {
        self.skipped.entry(reason).or_default().push(path.clone());
    }

    /// The matching lines, then a line for each reason why there may be more.
    pub(crate) fn into_lines(self) -> Vec<String> {
        let mut lines = self.lines;
        if self.has_more {
            lines.push("[more matches; raise `limit` or narrow the search]".into());
        }
        if lines.is_empty() {
            lines.push(format!("no matches in {} files", self.files_searched));
        }
        for (reason, paths) in self.skipped {
            let named = Vec::from_iter(
                paths
                    .iter()
                    .take(SKIPPED_NAMED_MAX)
                    .map(WorkspacePath::as_str),
            );
            let more = match paths.len() - named.len() {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            let why = match reason {
                SkipReason::OverBudget => {
                    ", as a search reads at most 512 MiB; give a file as `path`"
                }
                SkipReason::TooLarge => ", above 4 GiB",
                SkipReason::LongLine => " from a line above 32 MiB on",
                SkipReason::Unreadable => ", cannot be read",
                SkipReason::Binary => ", binary",
                SkipReason::Ignored => ", ignored by Git",
            };
            lines.push(format!("[not searched{why}: {}{more}]", named.join(", ")));
        }
        lines
    }

    fn open(&mut self, root: &Root, path: &WorkspacePath) -> Option<TextStream> {
        if self.has_more {
            return None;
        }
        let reason = match TextStream::open(root, path) {
            Ok(text) => return Some(text),
            // the policy's remark names the first; the second is gone since the walk
            Err(ProjectError::Restricted { .. } | ProjectError::Missing { .. }) => return None,
            Err(ProjectError::Binary { .. }) => SkipReason::Binary,
            Err(ProjectError::TooLarge { .. }) => SkipReason::TooLarge,
            Err(_) => SkipReason::Unreadable,
        };
        self.skip(reason, path);
        None
    }

    fn within_budget(&mut self, path: &WorkspacePath, text: TextStream) {
        if self.bytes_searched + text.size_bytes > SEARCH_BYTES_MAX {
            self.skip(SkipReason::OverBudget, path);
        } else {
            self.in_file(path, text);
        }
    }
}

/// Takes the lines of one file, in the form of `grep -n`.
struct FoundLines<'s> {
    /// The path, before each line or once above them.
    prefix: String,
    heading: Option<String>,
    matcher: &'s RegexMatcher,
    lines: &'s mut Vec<String>,
    limit: &'s mut usize,
    has_more: &'s mut bool,
}

impl FoundLines<'_> {
    fn shown(&self, line: &[u8]) -> String {
        excerpt(
            String::from_utf8_lossy(line).trim_end_matches(['\n', '\r']),
            self.matcher,
        )
    }
}

impl Sink for FoundLines<'_> {
    type Error = std::io::Error;

    fn matched(&mut self, _: &Searcher, found: &SinkMatch<'_>) -> std::io::Result<bool> {
        *self.has_more = *self.limit == 0;
        if !*self.has_more {
            *self.limit -= 1;
            self.lines.extend(self.heading.take());
            self.lines.push(format!(
                "{}{}:{}",
                self.prefix,
                found.line_number().unwrap_or(0),
                self.shown(found.bytes())
            ));
        }
        Ok(!*self.has_more)
    }

    fn context(&mut self, _: &Searcher, near: &SinkContext<'_>) -> std::io::Result<bool> {
        self.lines.extend(self.heading.take());
        self.lines.push(format!(
            "{}-{}",
            near.line_number().unwrap_or(0),
            self.shown(near.bytes())
        ));
        Ok(true)
    }
}

/// The start of a line, or the part around its first match when that stands further back.
fn excerpt(line: &str, matcher: &RegexMatcher) -> String {
    let end_from = |start: usize| {
        let after = line[start..].char_indices().nth(LINE_CHARS_MAX);
        after.map_or(line.len(), |(length, _)| start + length)
    };
    let found = matcher.find(line.as_bytes()).ok().flatten();
    let start = found
        .filter(|found| found.end() > end_from(0))
        .map_or(0, |found| {
            floor_boundary(line, found.start().saturating_sub(BEFORE_MATCH_BYTES))
        });
    let end = end_from(start);
    let mark = |is_cut: bool| if is_cut { "…" } else { "" };
    [mark(start > 0), &line[start..end], mark(end < line.len())].concat()
}
