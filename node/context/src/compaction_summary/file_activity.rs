//! What was done to files, read from the calls of tools and their results: which were changed and looked at, how the last
//! tests ended, and how the functions of changed files are called now.

use super::function_heads::Heads;
use crate::tokens::Tokenizer;
use aiex_session::{ContentBlock, Message};
use aiex_tool_calls::{Effect, effect_of};
use aiex_tool_calls::{ReadFile, RunCommand, UpdateSteps, Verify};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::HashMap;

/// The result of each joined edit but the last. It does not say whether that edit was made.
pub const JOINED_EDIT_ANSWER: &str =
    "Part of one change with the edits after it; the last one's result is that of all.";
/// What the text of a file begins with where it stands with a request.
const SHOWN: &str = "<file path=\"";
/// Stands in a file of which only parts are shown.
const GAP: &str = " lines left out …";
const FUNCTIONS: &str = "\nPublic functions of changed files, as they are now:\n";
/// Most files that are remembered, and most bytes of the functions of changed ones, and of the others.
const FILES_MAX: usize = 1_000;
const HEADS_BYTES_MAX: usize = 64 << 10;
/// Most bytes of the line that says how tests ended.
const CHECKED_BYTES_MAX: usize = 16 << 10;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Work {
    /// The one that was touched last comes last.
    files: Vec<File>,
    /// How the last verification or run of tests ended.
    checked: String,
    /// The model's last list of steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    steps: Vec<String>,
    /// The last word on a move of Git's `HEAD`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    head: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct File {
    path: String,
    is_changed: bool,
    heads: Heads,
}

impl Work {
    /// Takes the next messages into account; a call and its result must both be among them.
    pub(super) fn read(&mut self, messages: &[Message]) {
        let mut calls: HashMap<&str, (&str, &str)> = HashMap::new();
        for block in messages.iter().flat_map(|message| &message.content) {
            match block {
                ContentBlock::Text { text } => self.was_shown(text),
                ContentBlock::ToolUse {
                    id,
                    name,
                    arguments,
                } => {
                    calls.insert(id, (name, arguments));
                }
                ContentBlock::ToolResult {
                    id,
                    output,
                    is_error,
                    failed_step,
                } => {
                    if let Some(call) = calls.remove(id.as_str()) {
                        self.answered(call, output, *is_error, failed_step.as_deref());
                    }
                }
                _ => {}
            }
        }
        self.forget_oldest();
    }

    /// Files that were only looked at go before changed ones.
    fn forget_oldest(&mut self) {
        for is_changed in [false, true] {
            let mut surplus = self.files.len().saturating_sub(FILES_MAX);
            self.files.retain(|file| {
                let goes = surplus > 0 && file.is_changed == is_changed;
                surplus -= usize::from(goes);
                !goes
            });
            let mut bytes = 0;
            for file in self
                .files
                .iter_mut()
                .rev()
                .filter(|it| it.is_changed == is_changed)
            {
                if bytes + file.heads.bytes() > HEADS_BYTES_MAX {
                    file.heads = Heads::default();
                }
                bytes += file.heads.bytes();
            }
        }
        self.checked
            .truncate(self.checked.floor_char_boundary(CHECKED_BYTES_MAX));
    }

    /// Files that stand with a request.
    fn was_shown(&mut self, text: &str) {
        for part in text.split(SHOWN).skip(1) {
            if let Some((path, text)) = part.split_once("\">\n") {
                let text = text.split("\n</file>").next().unwrap_or_default();
                self.touched(path).heads.read(text, !text.contains(GAP));
            }
        }
    }

    fn answered(
        &mut self,
        (name, arguments): (&str, &str),
        output: &str,
        is_error: bool,
        failed_step: Option<&str>,
    ) {
        let writes = effect_of(name) == Some(Effect::Write);
        // what a refused change was told says nothing about the files as they are
        let is_check = (writes && !is_error) || matches!(name, RunCommand::NAME | Verify::NAME);
        if let Some(verdict) = verdict(output, failed_step).filter(|_| is_check) {
            self.checked = verdict;
        }
        let moved = output
            .lines()
            .next_back()
            .and_then(|line| line.strip_prefix("[Git's ")?.strip_suffix(']'));
        if let Some(moved) = moved.filter(|moved| moved.starts_with("HEAD moved ")) {
            self.head = Some(format!("{moved:.300}"));
        }
        // also one that failed in the end
        if name == RunCommand::NAME {
            self.written_by_command(output);
        }
        if is_error {
            return;
        }
        if let Some(steps) = UpdateSteps::of_call(name, arguments) {
            self.steps = steps.iter().map(ToString::to_string).collect();
        }
        // otherwise only the result's own lines say which files were written
        let is_whole = output != JOINED_EDIT_ANSWER && !output.starts_with("not applied: ");
        for path in paths(arguments) {
            self.touched(&path).is_changed |= writes && is_whole;
        }
        if writes {
            self.written(output);
        } else if let Some((first, text)) = output.split_once('\n')
            && let Some((path, range)) = first.split_once(" lines ")
            && name == ReadFile::NAME
        {
            let range = range
                .split(" hash ")
                .next()
                .and_then(|range| range.split_once(" of "));
            let is_whole = range.is_some_and(|(lines, all)| lines.strip_prefix("1-") == Some(all));
            self.touched(path).heads.read(text, is_whole);
        }
    }

    /// `hash 0123456789ab lib/a.ex`, then the diff of that file.
    fn written(&mut self, output: &str) {
        let mut in_file = false;
        for line in output.lines() {
            let named = line
                .strip_prefix("hash ")
                .and_then(|rest| rest.split_once(' '));
            if let Some((_, path)) = named {
                self.touched(path).is_changed = true;
                in_file = true;
            } else if let Some(file) = self.files.last_mut().filter(|_| in_file) {
                file.heads.change(line);
            }
        }
    }

    /// Below how it ended stand lines such as `[write lib/a.ex]`. They have no diff, so the known functions are outdated.
    fn written_by_command(&mut self, output: &str) {
        let marks = output
            .lines()
            .skip(1)
            .map_while(|line| line.strip_prefix('[')?.strip_suffix(']')?.split_once(' '));
        for (_, path) in marks.filter(|(verb, _)| ["create", "write", "delete"].contains(verb)) {
            let file = self.touched(path);
            file.is_changed = true;
            file.heads = Heads::default();
        }
    }

    fn touched(&mut self, path: &str) -> &mut File {
        let known = self.files.iter().position(|file| file.path == path);
        let file = known.map_or_else(
            || File {
                path: path.to_owned(),
                is_changed: false,
                heads: Heads::default(),
            },
            |at| self.files.remove(at),
        );
        self.files.push(file);
        let last = self.files.len() - 1;
        &mut self.files[last]
    }

    /// Says how the tests ended and lists the files, the newest first while there is room.
    pub(super) fn state(&self, tokenizer: Tokenizer, tokens_max: u32) -> String {
        let mut left = tokens_max;
        // a line may be as long as the answer of a tool
        let checked = tokenizer.prefix(&self.checked, tokens_max / 2);
        let checked = std::iter::once(checked).filter(|checked| !checked.is_empty());
        let mut state = list(
            tokenizer,
            "\nTests and checks ended with: ",
            checked,
            "",
            &mut left,
        );
        state.push_str(&list(
            tokenizer,
            "\nGit: ",
            self.head.as_deref().into_iter(),
            "",
            &mut left,
        ));
        let steps = self.steps.iter().map(String::as_str);
        state.push_str(&list(tokenizer, "\nSteps: ", steps, "; ", &mut left));
        for (label, is_changed) in [("\nChanged: ", true), ("\nLooked at: ", false)] {
            let files = self.files.iter().rev();
            let files = files.filter(|file| file.is_changed == is_changed);
            let paths = files.map(|file| file.path.as_str());
            state.push_str(&list(tokenizer, label, paths, ", ", &mut left));
        }
        state
    }

    /// Lists the functions of changed files as others call them, the newest file first while there is room.
    pub(super) fn functions(&self, tokenizer: Tokenizer, tokens_max: u32) -> String {
        let files = self.files.iter().rev().filter(|file| file.is_changed);
        let lines = files.filter_map(|file| {
            let heads = file.heads.listed();
            (!heads.is_empty()).then(|| format!("{}: {}", file.path, heads.join("; ")))
        });
        let lines: Vec<String> = lines.collect();
        let lines = lines.iter().map(String::as_str);
        list(tokenizer, FUNCTIONS, lines, "\n", &mut { tokens_max })
    }
}

/// Lists the texts that fit; a long one does not stand in the way of those after it.
fn list<'t>(
    tokenizer: Tokenizer,
    label: &str,
    texts: impl Iterator<Item = &'t str>,
    between: &str,
    left: &mut u32,
) -> String {
    let mut after = left.saturating_sub(tokenizer.count(label));
    let fits = |text: &&str| {
        let rest = after.checked_sub(tokenizer.count_once(text) + 1);
        after = rest.unwrap_or(after);
        rest.is_some()
    };
    let fitting: Vec<&str> = texts.filter(fits).collect();
    if fitting.is_empty() {
        return String::new();
    }
    *left = after;
    format!("{label}{}", fitting.join(between))
}

/// The line of an answer that says how tests or a verification ended, with the first failure.
fn verdict(output: &str, failed_step: Option<&str>) -> Option<String> {
    let lines = || output.lines().map(str::trim);
    let is_summary = |line: &&str| line.contains(" test") && line.contains(" failure");
    if let Some(step @ ("parse" | "compile")) = failed_step {
        let told = Vec::from_iter(lines().skip_while(|line| !line.starts_with(step)).take(3));
        return Some(if told.is_empty() {
            format!("{step} failed")
        } else {
            told.join(" ")
        });
    }
    let summary = lines().rfind(is_summary)?;
    let first = lines().find(|line| line.starts_with("1) "));
    Some(first.map_or_else(|| summary.to_owned(), |first| format!("{summary}: {first}")))
}

/// The paths that a call names.
fn paths(arguments: &str) -> Vec<String> {
    let Ok(arguments) = serde_json::from_str::<Value>(arguments) else {
        return Vec::new();
    };
    let files = arguments["files"].as_array().into_iter().flatten();
    let named = std::iter::once(&arguments).chain(files);
    let named = named.filter_map(|file| file["path"].as_str());
    named.map(str::to_owned).collect()
}
