//! A call as Claude Code describes it to a hook. Runs nothing.

use std::path::Path;

use aiex_tool_calls::{Access, Tool};
use serde_json::{Value, json};

use crate::{FileChange, ToolCall};

/// Claude Code's name of a tool, with its input.
pub(super) type HookInput<'c> = (&'c str, Value);

/// One for each file of an edit. A tool that Claude Code lacks counts as those that it would have used.
pub(super) fn hook_inputs<'c>(
    call: &ToolCall,
    claude_name: &'c str,
    changes: &[FileChange],
    root: &Path,
) -> Vec<HookInput<'c>> {
    let absolute = |path: &str| root.join(path).display().to_string();
    let bash = |command: String| ("Bash", json!({"command": command}));
    let read = |path: &str| ("Read", json!({"file_path": absolute(path)}));
    let as_it_came = (
        claude_name,
        serde_json::from_str(&call.arguments).unwrap_or_default(),
    );
    match Tool::of(call) {
        Ok(Tool::RunCommand(command)) => {
            let line = match &command.words()[..] {
                [shell, option, script] if shell.ends_with("sh") && option == "-c" => script.clone(),
                words => shell_line(words),
            };
            vec![("Bash", json!({"command": line, "run_in_background": command.background}))]
        }
        Ok(Tool::Commit(commit)) => {
            let switch = commit.branch.map(|branch| shell_line(&["git", "switch", "-c", &branch]));
            switch.into_iter().chain(commit.message.map(|message| shell_line(&["git", "commit", "-m", &message]))).map(bash).collect()
        }
        Ok(Tool::Evaluate(evaluate)) => vec![bash(shell_line(&["mix", "run", "-e", &evaluate.code])), as_it_came],
        Ok(Tool::ReadFile(wanted)) => vec![read(&wanted.path)],
        Ok(Tool::SearchText(search)) => {
            vec![("Grep", json!({"pattern": search.pattern, "path": absolute(&search.path.unwrap_or_default()), "glob": search.glob}))]
        }
        Ok(Tool::ListFiles(list)) => {
            vec![("Glob", json!({"pattern": list.glob.as_deref().unwrap_or("**/*"), "path": absolute(list.path.as_deref().unwrap_or_default())}))]
        }
        Ok(Tool::ReadGit(git)) => {
            let words = ["git", git.command.name()].into_iter().chain(git.revision.as_deref()).chain(git.path.as_deref());
            [bash(shell_line(&Vec::from_iter(words)))].into_iter().chain(git.path.as_deref().map(read)).collect()
        }
        Ok(tool @ Tool::QueryCode(_)) => {
            let paths = tool.accesses().into_iter().filter_map(|access| if let Access::Read(path) = access { Some(read(&path)) } else { None });
            paths.chain([as_it_came]).collect()
        }
        _ if changes.is_empty() => vec![as_it_came],
        _ => changes
            .iter()
            .map(|change| {
                let tool = if change.before.is_none() && change.after.is_some() { "Write" } else { as_it_came.0 };
                let [old, new] = [&change.before, &change.after].map(|text| text.as_deref().unwrap_or_default());
                (tool, json!({"file_path": absolute(&change.path), "content": new, "old_string": old, "new_string": new}))
            })
            .collect(),
    }
}

/// The words as a shell would need them.
pub fn shell_line(words: &[impl AsRef<str>]) -> String {
    let quoted = words.iter().map(AsRef::as_ref).map(|word| {
        let is_plain = !word.is_empty()
            && word
                .chars()
                .all(|letter| letter.is_alphanumeric() || "_-./:=,+@%".contains(letter));
        if is_plain {
            word.to_owned()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    });
    Vec::from_iter(quoted).join(" ")
}
