//! A conversation for a model that is told of no tools: the files of its answers stand as it wrote them, and what became of
//! them below. So its next prompt begins with its own words, which its server has in the cache, and it goes on in the same form.

use super::fenced_files::{CLOSES, OPENS, WholeFile};
use crate::answer_checks::CHECK;
use aiex_session::{ContentBlock, Message, Role};
use aiex_tool_calls::{Refactor, RunSubtask, RunTests};

/// A call of the node itself in sessions of 0.3.0.
const QUESTION: &str = "ask_for_example";
/// The first line of a verdict. What stands above it repeats the file.
const VERDICT: &str = "\nparse ";
/// Without it a small model explains a failure, or repeats its answer.
const MEND: &str =
    "\nSay in one sentence what is wrong. Then write the corrected file, and no other.";
/// A small model makes functions up, and then writes the same call again.
const WITHOUT_IT: &str =
    "\nThat function does not exist. Write the file again without it, in the simplest way.";

/// Gives the conversation with those calls as text, and their results, too.
pub(crate) fn as_written(mut messages: Vec<Message>) -> Vec<Message> {
    let mut begins = Vec::new();
    for message in &mut messages {
        match message.role {
            Role::Assistant => begins = write_out(&mut message.content),
            Role::User => tell_results(&mut message.content, &begins),
        }
    }
    messages
}

/// Puts the files behind the words, and gives by the id of each call what its result begins with.
fn write_out(content: &mut Vec<ContentBlock>) -> Vec<(String, String)> {
    let (mut begins, mut texts) = (Vec::new(), Vec::new());
    content.retain(|block| {
        let ContentBlock::ToolUse {
            id,
            name,
            arguments,
        } = block
        else {
            return true;
        };
        if name.starts_with(CHECK) || name == QUESTION || name == Refactor::NAME {
            begins.push((id.clone(), String::new()));
            return false;
        }
        if [RunSubtask::NAME, RunTests::NAME].contains(&name.as_str()) {
            texts.push("(Aiex tries this by itself.)".to_owned());
            begins.push((id.clone(), String::new()));
            return false;
        }
        let Some(files) = WholeFile::of_call(name, arguments) else {
            return true;
        };
        let marked = |WholeFile { path, content }: &WholeFile| {
            format!("{OPENS}{path}\">\n{content}{CLOSES}")
        };
        texts.extend(files.iter().map(marked));
        let paths: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
        begins.push((id.clone(), format!("{}: ", paths.join(", "))));
        false
    });
    if content.is_empty() && texts.is_empty() {
        texts.push("(no answer)".to_owned());
    }
    if texts.is_empty() {
        return begins;
    }
    let files = texts.join("\n\n");
    let words = content.iter_mut().rev().find_map(|block| match block {
        ContentBlock::Text { text } => Some(text),
        _ => None,
    });
    match words {
        Some(text) => *text = format!("{}\n\n{files}", text.trim_end()),
        None => content.insert(0, ContentBlock::Text { text: files }),
    }
    begins
}

fn tell_results(content: &mut [ContentBlock], begins: &[(String, String)]) {
    for block in content {
        let ContentBlock::ToolResult {
            id,
            output,
            failed_step,
            ..
        } = block
        else {
            continue;
        };
        if let Some((_, begin)) = begins.iter().find(|(known, _)| known == id) {
            let verdict = output
                .find(VERDICT)
                .map_or(&**output, |at| &output[at + 1..]);
            let mend = match failed_step.is_some() {
                true if verdict.contains("is undefined or private") => WITHOUT_IT,
                true => MEND,
                false => "",
            };
            let text = format!("{begin}{verdict}{mend}");
            *block = ContentBlock::Text { text };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_an_answer_stands_as_it_was_written_with_its_verdict_below() {
        let text = |text: &str| ContentBlock::Text {
            text: text.to_owned(),
        };
        let call = |id: &str, name: &str| ContentBlock::ToolUse {
            id: id.to_owned(),
            name: name.to_owned(),
            arguments: r#"{"path":"lib/a.ex","content":"defmodule A do\nend\n"}"#.to_owned(),
        };
        let result = |id: &str| ContentBlock::ToolResult {
            id: id.to_owned(),
            output: "changed lib/a.ex\n+defmodule A do\nparse passed\ncompile failed".to_owned(),
            is_error: false,
            failed_step: Some("compile".to_owned()),
        };
        let message = |role, content| Message { role, content };
        let shown = as_written(vec![
            message(
                Role::Assistant,
                vec![
                    text("I add it:\n\n\n"),
                    call("1", "write_file"),
                    call("2", "read_file"),
                ],
            ),
            message(Role::User, vec![result("1"), result("2")]),
        ]);
        let file = "I add it:\n\n<file path=\"lib/a.ex\">\ndefmodule A do\nend\n</file>";
        assert_eq!(shown[0].content, [text(file), call("2", "read_file")]);
        let verdict = "lib/a.ex: parse passed\ncompile failed";
        assert_eq!(
            shown[1].content,
            [text(&format!("{verdict}{MEND}")), result("2")]
        );
    }
}
