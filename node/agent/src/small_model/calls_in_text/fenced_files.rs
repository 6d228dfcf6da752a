//! Whole files that a model writes into its answer, each fenced below its path, where a change was asked for.

use super::resulting_file_text::{Rewrite, definitions, is_elixir};
use crate::names_in_text::is_file;
use crate::small_model::request_intent::{asks_for_change, functions_to_add};
use crate::small_model::single_function;
use aiex_context::ProjectIndex;
use aiex_session::{ContentBlock, Task, Turn};
use aiex_tool_calls::{EditFiles, WriteFile};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::HashMap;
use std::ops::Range;

const FENCE: &str = "```";
/// How requests show files, and models write them after that example.
pub(super) const OPENS: &str = "<file path=\"";
pub(super) const CLOSES: &str = "</file>";

/// A file as the writing tools take it.
#[derive(Serialize, Deserialize)]
pub(crate) struct WholeFile {
    pub(crate) path: String,
    pub(crate) content: String,
}

impl WholeFile {
    /// The files of a call that writes nothing but whole ones.
    pub(crate) fn of_call(name: &str, arguments: &str) -> Option<Vec<Self>> {
        #[derive(Deserialize)]
        struct Several {
            files: Vec<WholeFile>,
        }
        match name {
            WriteFile::NAME => Some(vec![serde_json::from_str(arguments).ok()?]),
            EditFiles::NAME => Some(serde_json::from_str::<Several>(arguments).ok()?.files),
            _ => None,
        }
    }
}

/// The files that a turn changed, which its index does not know; with their texts where a call wrote them whole.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ChangedFiles(HashMap<String, Option<String>>);

impl ChangedFiles {
    pub(crate) fn of(turn: &Turn) -> Self {
        let mut texts = HashMap::new();
        for call in turn
            .finished_tool_calls
            .iter()
            .filter(|call| !call.changed_paths.is_empty())
        {
            texts.extend(call.changed_paths.iter().map(|path| (path.clone(), None)));
            let whole = WholeFile::of_call(&call.name, &call.arguments).unwrap_or_default();
            texts.extend(
                whole
                    .into_iter()
                    .map(|file| (file.path, Some(file.content))),
            );
        }
        Self(texts)
    }
}

/// What the files of an answer are read against.
pub(crate) struct AnswerFiles<'a> {
    pub(crate) task: &'a Task,
    pub(crate) index: &'a ProjectIndex,
    pub(crate) changed: &'a ChangedFiles,
    /// A model with tools may only quote what it puts into a fence.
    pub(crate) has_tools: bool,
    pub(crate) is_cut_off: bool,
}

impl AnswerFiles<'_> {
    /// Puts one call in the place of an answer's files, so that they are approved and verified together. When some cannot be
    /// written none is, and the reasons are returned.
    pub(crate) fn as_call(&self, content: Vec<ContentBlock>) -> (Vec<ContentBlock>, Vec<String>) {
        let is_call = |block: &ContentBlock| matches!(block, ContentBlock::ToolUse { .. });
        let request = match self.task {
            _ if content.iter().any(is_call) => return (content, Vec::new()),
            Task::Ask { text, options } if options.may_change_files() && asks_for_change(text) => {
                text
            }
            Task::CreateModule { dry_run: false, .. } => "",
            _ => return (content, Vec::new()),
        };
        let (mut said, mut files, mut unwritten) =
            (Vec::new(), Vec::<WholeFile>::new(), Vec::new());
        for block in &content {
            let ContentBlock::Text { text } = block else {
                said.push(block.clone());
                continue;
            };
            let (mut rest, mut from) = (String::new(), 0);
            for file in self.files_in(text) {
                let earlier = files.iter().find(|it| it.path == file.path);
                match self.new_text(&file, text, request, earlier) {
                    Ok(None) => {}
                    Ok(Some(content)) => {
                        rest.push_str(&text[from..file.range.start]);
                        from = file.range.end;
                        files.retain(|it| it.path != file.path);
                        files.push(WholeFile {
                            path: file.path,
                            content,
                        });
                    }
                    Err(reason) => unwritten.push(format!("`{}` {reason}", file.path)),
                }
            }
            rest.push_str(&text[from..]);
            if !rest.trim().is_empty() {
                said.push(ContentBlock::Text { text: rest });
            }
        }
        if !self.has_tools && !files.is_empty() && unwritten.is_empty() {
            unwritten.extend(self.undefined(request, &files));
        }
        if files.is_empty() || !unwritten.is_empty() {
            return (content, unwritten);
        }
        let files = Vec::from_iter(files.iter().map(|it| self.with_base(it)));
        let (name, arguments) = match &files[..] {
            [file] => (WriteFile::NAME, json!(file)),
            _ => (EditFiles::NAME, json!({ "files": files })),
        };
        said.push(ContentBlock::ToolUse {
            id: "written".to_owned(),
            name: name.to_owned(),
            arguments: arguments.to_string(),
        });
        (said, Vec::new())
    }

    /// Names the version that the text was made from, which the model may have seen only in part.
    fn with_base(&self, file: &WholeFile) -> serde_json::Value {
        let mut arguments = json!(file);
        if !self.has_tools
            && !self.changed.0.contains_key(&file.path)
            && let Some(version) = self.index.version(&file.path)
        {
            arguments["expected_hash"] = version.into();
        }
        arguments
    }

    /// Code without a path counts if one function is to change: the last piece that defines it. Reasoning has only drafts.
    fn files_in(&self, text: &str) -> Vec<Written> {
        let mut files = written(text);
        if text.trim_start().starts_with("<think>") {
            let answer_begins = text.find("</think>").unwrap_or(text.len());
            files.retain(|it| it.range.start >= answer_begins);
        }
        if !self.has_tools
            && let Some((path, function)) = single_function::located(self.task, self.index)
            && files.iter().all(|it| it.path != path)
            && let Some(piece) = files.iter_mut().rfind(|it| {
                it.path.is_empty()
                    && definitions(&it.code).any(|(_, defined)| defined == function.name)
            })
        {
            path.clone_into(&mut piece.path);
        }
        files.retain(|it| !it.path.is_empty());
        files
    }

    /// Says which function the request asks for that neither these files nor earlier ones of the turn define.
    fn undefined(&self, request: &str, files: &[WholeFile]) -> Option<String> {
        let texts = files
            .iter()
            .map(|file| &file.content)
            .chain(self.changed.0.values().flatten());
        let defined: Vec<&str> = texts
            .flat_map(|text| definitions(text))
            .map(|(_, name)| name)
            .collect();
        let missing = functions_to_add(request)
            .into_iter()
            .find(|name| !defined.contains(name))?;
        Some(format!(
            "no file has `def {missing}`, and the request asks for exactly this name"
        ))
    }

    /// `None` for a file that is only quoted. `earlier` is the same file further up in the answer.
    fn new_text(
        &self,
        file: &Written,
        answer: &str,
        request: &str,
        earlier: Option<&WholeFile>,
    ) -> Result<Option<String>, String> {
        let (indexed, changed) = (
            self.index.source(&file.path),
            self.changed.0.get(&file.path),
        );
        let on_disk = changed.and_then(Option::as_deref).or(indexed.as_deref());
        let there = earlier.map(|it| it.content.as_str()).or(on_disk);
        let is_marked = answer[file.range.clone()].trim_start().starts_with(OPENS);
        let is_meant = is_marked
            || (!self.has_tools && there.is_some_and(|there| is_module(&file.path, there)));
        // of a file that was edited in parts only the old text is known
        if matches!(changed, Some(None)) {
            let reason = "was edited since it was shown: change it with `edit_file`";
            return if is_meant {
                Err(reason.to_owned())
            } else {
                Ok(None)
            };
        }
        let is_copy = |text: &str| {
            [there, on_disk]
                .into_iter()
                .flatten()
                .any(|it| it.trim() == text.trim())
        };
        if is_copy(&file.code) || !(is_meant || is_module(&file.path, &file.code)) {
            return Ok(None);
        }
        if self.is_cut_off && file.range.end == answer.len() {
            let is_repeated = there.is_some_and(|there| there.starts_with(file.code.trim_end()));
            return if is_repeated {
                Ok(None)
            } else {
                Err("was cut off".to_owned())
            };
        }
        let rewrite = Rewrite {
            path: &file.path,
            there,
            request,
            may_merge: is_meant,
            must_merge: !self.has_tools
                && single_function::excerpt(self.task, self.index)
                    .is_some_and(|it| it.source == file.path),
        };
        match rewrite.text(file.code.clone()) {
            Err(reason) if is_meant || !self.has_tools => Err(reason),
            text => Ok(text.ok().filter(|text| !is_copy(text))),
        }
    }
}

/// A file in a text.
#[derive(Debug, PartialEq, Eq)]
struct Written {
    /// Empty for code that names no file.
    path: String,
    code: String,
    /// Where it stands with its marks.
    range: Range<usize>,
}

/// The files of a text: fenced pieces with a path in the fence or on the line above, and files as they were shown.
fn written(text: &str) -> Vec<Written> {
    let (mut found, mut above) = (Vec::new(), "");
    let mut lines = text
        .split_inclusive('\n')
        .scan(0, |at, line| {
            let begins = *at;
            *at += line.len();
            Some((begins, line))
        })
        .peekable();
    while let Some((begins, line)) = lines.next() {
        let marked = line.trim_start();
        let (path, closes) = if let Some(info) = marked.strip_prefix(FENCE) {
            (path_in(info).or_else(|| path_in(above)), FENCE)
        } else if let Some(attribute) = marked.strip_prefix(OPENS) {
            let path = attribute.split('"').next().unwrap_or_default();
            (Some(path.to_owned()).filter(|path| is_file(path)), CLOSES)
        } else {
            above = if marked.trim().is_empty() {
                above
            } else {
                line
            };
            continue;
        };
        let (mut code, mut ends) = (String::new(), text.len());
        while let Some(&(at, line)) = lines.peek() {
            // the next file ends one whose mark was forgotten
            if closes == CLOSES && line.starts_with(OPENS) {
                ends = at;
                break;
            }
            lines.next();
            if line.trim_start().starts_with(closes) {
                ends = at + line.len();
                break;
            }
            code.push_str(line);
        }
        if path.is_none() && code.trim_start().starts_with(OPENS) {
            // the marks of a file inside of a fence
            let inner = begins + line.len();
            found.extend(written(&code).into_iter().map(|file| Written {
                range: inner + file.range.start..inner + file.range.end,
                ..file
            }));
            continue;
        }
        if !code.ends_with('\n') {
            code.push('\n');
        }
        found.push(Written {
            path: path.unwrap_or_default(),
            code,
            range: begins..ends,
        });
        above = "";
    }
    found
}

/// The path of a heading; prose that mentions one is no heading.
fn path_in(line: &str) -> Option<String> {
    const WORDS_MAX: usize = 4;
    let words: Vec<&str> = line.split_whitespace().collect();
    let plain = |word: &&str| {
        word.trim_matches(|letter: char| !letter.is_alphanumeric())
            .to_owned()
    };
    let mut paths = words
        .iter()
        .map(plain)
        .filter(|word| is_file(word) && word.contains('/'));
    let path = paths.next()?;
    (paths.next().is_none() && words.len() <= WORDS_MAX).then_some(path)
}

fn is_module(path: &str, code: &str) -> bool {
    is_elixir(path) && code.contains("defmodule ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_found_below_their_path_and_as_they_were_shown() {
        const CODE: &str = "defmodule A do\nend\n";
        for (text, rest) in [
            (
                format!("Here:\n<file path=\"lib/a.ex\">\n{CODE}</file>\nDone."),
                "Here:\nDone.",
            ),
            (
                format!("**lib/a.ex**\n```elixir\n{CODE}```\nDone."),
                "**lib/a.ex**\nDone.",
            ),
            (format!("```elixir lib/a.ex\n{CODE}"), ""),
            (
                format!("```elixir\n<file path=\"lib/a.ex\">\n{CODE}</file>\n```\n"),
                "```elixir\n```\n",
            ),
        ] {
            let [file] = &written(&text)[..] else {
                panic!("{text}");
            };
            assert_eq!((file.path.as_str(), file.code.as_str()), ("lib/a.ex", CODE));
            let mut left = text.clone();
            left.replace_range(file.range.clone(), "");
            assert_eq!(left, rest, "{text}");
        }
        let unclosed = written("<file path=\"a.ex\">\n1\n<file path=\"b.ex\">\n2\n");
        assert!(unclosed.iter().map(|file| &file.code).eq(["1\n", "2\n"]));
        assert_eq!(written("<file path=\"no file\">\nx\n</file>")[0].path, "");
    }
}
