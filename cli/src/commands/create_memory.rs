//! `aiex create memory TEXT`

use crate::args::CreateMemory;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_contract::RULE_FILE_NAMES;
use aiex_executor::repository_top;
use serde_json::json;
use std::fs;
use std::path::PathBuf;

const HEADING: &str = "## Notes";

pub(super) fn run(invocation: &Invocation, args: &CreateMemory) -> Result<Exit, Error> {
    let fact = Vec::from_iter(args.text.iter().flat_map(|it| it.split_whitespace())).join(" ");
    if fact.is_empty() {
        return Err(Error::usage(
            "the text to remember is empty",
            "see: aiex create memory --help",
        ));
    }
    let file = if args.personal {
        let directory = &invocation.environment.config_dir;
        fs::create_dir_all(directory).map_err(|error| Error::file("create", directory, &error))?;
        directory.join(RULE_FILE_NAMES[0])
    } else {
        of_project(invocation)?
    };
    let text = match fs::read_to_string(&file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
        read => read.map_err(|error| Error::file("read", &file, &error))?,
    };
    fs::write(&file, with_note(&text, &fact))
        .map_err(|error| Error::file("write", &file, &error))?;
    let told = printable(&format!("noted in {}", file.display())).into_owned();
    invocation.output.either(&json!({"file": file}), |_| told)?;
    Ok(Exit::Done)
}

/// A repository's link may lead only to its own Markdown.
fn of_project(invocation: &Invocation) -> Result<PathBuf, Error> {
    let root = invocation.workplace()?.project.root;
    let mut files = RULE_FILE_NAMES.iter().map(|name| root.join(name));
    let Some(file) = files.find(|it| it.symlink_metadata().is_ok()) else {
        return Ok(root.join(RULE_FILE_NAMES[0]));
    };
    let top = repository_top(&root, invocation.environment.home.as_deref()).canonicalize();
    let is_own = |real: &PathBuf| {
        let is_markdown =
            real.is_file() && real.extension().is_some_and(|it| it == "md" || it == "mdc");
        is_markdown && top.as_ref().is_ok_and(|top| real.starts_with(top))
    };
    file.canonicalize().ok().filter(is_own).ok_or_else(|| {
        Error::usage(
            format!(
                "{} is not a Markdown file of this repository",
                file.display()
            ),
            "edit the file by hand, or use --personal",
        )
    })
}

/// Adds the line at the end of the section, with the file's own line ends.
fn with_note(text: &str, fact: &str) -> String {
    let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let note = format!("- {fact}");
    let mut lines = Vec::from_iter(text.lines());
    match lines
        .iter()
        .position(|it| it.trim_matches(['\u{feff}', ' ']) == HEADING)
    {
        _ if lines.contains(&&*note) => {}
        Some(heading) => {
            let section = lines[heading + 1..]
                .iter()
                .take_while(|it| !it.starts_with('#'));
            let filled = section
                .enumerate()
                .filter(|(_, it)| !it.trim().is_empty())
                .last();
            lines.insert(heading + filled.map_or(1, |(at, _)| at + 2), &note);
        }
        None => {
            lines.extend(lines.last().filter(|it| !it.is_empty()).map(|_| ""));
            lines.extend([HEADING, "", &note]);
        }
    }
    lines.join(end) + end
}

#[cfg(test)]
mod tests {
    use super::with_note;

    #[test]
    fn a_note_joins_its_section_once() {
        for (before, after) in [
            ("", "## Notes\n\n- b\n"),
            ("# A\r\n", "# A\r\n\r\n## Notes\r\n\r\n- b\r\n"),
            (
                "## Notes\n\n- a\n\n## More\n",
                "## Notes\n\n- a\n- b\n\n## More\n",
            ),
            ("## Notes\n- b\n", "## Notes\n- b\n"),
        ] {
            assert_eq!(with_note(before, "b"), after);
        }
    }
}
