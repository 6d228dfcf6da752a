//! Prompts kept as Markdown files, which `/NAME` asks. They are only text: nothing in them is run.

use crate::environment::Environment;
use aiex_executor::{repository_top, source_hashes};
use std::collections::BTreeMap;
use std::path::Path;

const FOLDERS: [&str; 4] = [
    ".agents/commands",
    ".claude/commands",
    ".opencode/commands",
    ".opencode/command",
];
const COMMANDS_MAX: usize = 500;
const DEPTH_MAX: usize = 3;
const TEXT_BYTES_MAX: usize = 64 << 10;
/// So that they pass the policy and the person, like any other command.
const RUN_FIRST: &str = "Each !`COMMAND` above stands for its output: run those first.";
const INIT: &str = "---
description: writes a first AGENTS.md for this project
---
Write AGENTS.md for this project, or improve it. If there is only a CLAUDE.md, improve that instead. \
Read mix.exs, the README, the CI's configuration and a \
few modules and tests first. In at most 60 lines say how to set up, run and test it, how the code is arranged, and which \
conventions a newcomer would break. Say only what you saw.";

/// By name; `git/commit.md` is `git:commit`.
#[derive(Debug, Clone, Default)]
pub(crate) struct CustomCommands(BTreeMap<String, CustomCommand>);

#[derive(Debug, Clone)]
struct CustomCommand {
    description: String,
    prompt: String,
}

impl CustomCommands {
    /// Ours, then skills, then the repository's from its top down, then the person's; a later one replaces an earlier one. Also gives
    /// the files that were left out, each with its reason.
    pub(crate) fn find(project: &Path, environment: &Environment) -> (Self, Vec<String>) {
        let mut found = Self([("init".to_owned(), CustomCommand::read(INIT))].into());
        let (home, mut skipped) = (environment.home.as_deref(), Vec::new());
        let root = project
            .canonicalize()
            .unwrap_or_else(|_| project.to_owned());
        let top = repository_top(&root, home);
        for [name, path, about] in aiex_executor::named_skills(&root, home) {
            let command = CustomCommand {
                description: format!("{about:.80}"),
                prompt: format!("Read the skill {path} and follow it."),
            };
            found.0.insert(name.replace(' ', "-"), command);
        }
        for (path, reason) in aiex_executor::skills_beyond_limit(&root, home) {
            skipped.push(format!("skipped the command {}: {reason}", path.display()));
        }
        let places = Vec::from_iter(root.ancestors().take_while(|it| it.starts_with(top)));
        for folder in places
            .iter()
            .rev()
            .flat_map(|place| FOLDERS.map(|it| place.join(it)))
        {
            found.add(&folder, Some(top), &mut skipped);
        }
        let personal = home
            .into_iter()
            .flat_map(|home| FOLDERS.map(|it| home.join(it)));
        for folder in personal.chain([environment.config_dir.join("commands")]) {
            found.add(&folder, None, &mut skipped);
        }
        (found, skipped)
    }

    /// Names and descriptions.
    pub(crate) fn listed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .map(|(name, it)| (name.as_str(), it.description.as_str()))
    }

    /// The prompt that a line without its `/` stands for.
    pub(crate) fn expand(&self, line: &str) -> Option<String> {
        let (name, given) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let (prompt, given) = (&self.0.get(name)?.prompt, given.trim());
        let words = words(given);
        let mut parts = prompt.split('$');
        let (mut text, mut is_used) = (parts.next()?.to_owned(), given.is_empty());
        for part in parts {
            let number = part.get(..1).and_then(|it| it.parse::<usize>().ok());
            let number = number
                .filter(|it| *it > 0 && !part[1..].starts_with(|it: char| it.is_ascii_digit()));
            let (value, rest) = match (
                part.strip_prefix("ARGUMENTS"),
                number.and_then(|it| words.get(it - 1)),
            ) {
                (Some(rest), _) => indexed(rest, &words).unwrap_or((given, rest)),
                (None, Some(word)) => (word.as_str(), &part[1..]),
                (None, None) => ("$", part),
            };
            is_used |= rest.len() < part.len();
            text.extend([value, rest]);
        }
        Some(if is_used {
            text
        } else {
            format!("{text}\n\n{given}")
        })
    }

    /// A repository's links may lead only to Markdown below `top`.
    fn add(&mut self, folder: &Path, top: Option<&Path>, skipped: &mut Vec<String>) {
        if !folder.is_dir() {
            return;
        }
        let walk = ignore::WalkBuilder::new(folder)
            .standard_filters(false)
            .max_depth(Some(DEPTH_MAX))
            .build();
        // The first entry is the folder itself.
        let mut entries = walk.flatten().skip(1);
        for entry in entries.by_ref().take(COMMANDS_MAX) {
            let is_directory = entry.file_type().is_some_and(|kind| kind.is_dir());
            if is_directory && entry.depth() == DEPTH_MAX && has_markdown(entry.path()) {
                skipped.push(format!(
                    "skipped the commands in {}: they are more than {DEPTH_MAX} levels deep",
                    entry.path().display()
                ));
            }
            let inner = entry
                .path()
                .strip_prefix(folder)
                .ok()
                .and_then(Path::to_str);
            let Some(name) = inner.and_then(|it| it.strip_suffix(".md")) else {
                continue;
            };
            match read(entry.path(), top) {
                Ok(text) => drop(self.0.insert(
                    name.replace('/', ":").replace(' ', "-"),
                    CustomCommand::read(&text),
                )),
                Err(reason) => skipped.push(format!(
                    "skipped the command {}: {reason}",
                    entry.path().display()
                )),
            }
        }
        if entries.next().is_some() {
            skipped.push(format!(
                "skipped the rest of {}: only {COMMANDS_MAX} files and directories are searched for commands",
                folder.display()
            ));
        }
    }
}

/// A deep directory without Markdown, as in `.git`, needs no warning.
fn has_markdown(directory: &Path) -> bool {
    let walk = ignore::WalkBuilder::new(directory)
        .standard_filters(false)
        .build();
    walk.flatten()
        .take(COMMANDS_MAX)
        .any(|entry| entry.path().extension().is_some_and(|it| it == "md"))
}

/// The word that a leading `[0]` names, and the rest.
fn indexed<'t>(text: &'t str, words: &'t [String]) -> Option<(&'t str, &'t str)> {
    let (index, rest) = text.strip_prefix('[')?.split_once(']')?;
    Some((
        words
            .get(index.parse::<usize>().ok()?)
            .map_or("", String::as_str),
        rest,
    ))
}

fn read(file: &Path, top: Option<&Path>) -> Result<String, String> {
    let real = file.canonicalize().map_err(|error| error.to_string())?;
    if top.is_some_and(|top| !real.starts_with(top) || real.extension().is_none_or(|it| it != "md"))
    {
        return Err(
            "it links to something other than a Markdown file in the repository".to_owned(),
        );
    }
    let text = String::from_utf8(source_hashes::read(&real)?).ok();
    let text = text
        .filter(|it| !it.contains('\0'))
        .ok_or("it is not UTF-8")?;
    if text.len() > TEXT_BYTES_MAX {
        return Err(format!("it has more than {TEXT_BYTES_MAX} bytes"));
    }
    Ok(text)
}

impl CustomCommand {
    /// Of the front matter only `description` counts; `allowed-tools` grants nothing.
    fn read(text: &str) -> Self {
        let file = aiex_contract::FrontMatter::read(text);
        Self {
            description: format!("{:.80}", file.description()),
            prompt: if file.body.contains(" !`") || file.body.lines().any(|it| it.starts_with("!`"))
            {
                format!("{}\n\n{RUN_FIRST}", file.body)
            } else {
                file.body
            },
        }
    }
}

/// Words between blanks; quotes hold blanks together.
pub(crate) fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    for letter in line.chars() {
        match (letter, quote) {
            (letter, Some(open)) if letter == open => quote = None,
            ('"' | '\'', None) => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (letter, None) if letter.is_whitespace() => words.extend(word.take()),
            (letter, _) => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn commands_are_found_and_filled_in_and_a_link_leads_nowhere_else() {
        let place = tempfile::tempdir().unwrap();
        let (home, project) = (place.path().to_owned(), place.path().join("shop"));
        for (path, text) in [
            (
                "shop/.claude/commands/git/fix.md",
                "\u{feff}---\r\ndescription: Fixes\r\n---\r\nFix $1 for $10: $ARGUMENTS",
            ),
            ("shop/.agents/commands/mine.md", "theirs"),
            (".claude/commands/mine.md", "mine"),
            ("secret.md", "s3cret"),
            ("shop/.claude/skills/ship/SKILL.md", "Ships"),
            (".claude/commands/second.md", "$ARGUMENTS[1]!"),
        ] {
            fs::create_dir_all(home.join(path).parent().unwrap()).unwrap();
            fs::write(home.join(path), text).unwrap();
        }
        std::os::unix::fs::symlink(
            "../../../secret.md",
            project.join(".agents/commands/leak.md"),
        )
        .unwrap();
        let environment = Environment {
            home: Some(home),
            ..Environment::default()
        };
        let (commands, skipped) = CustomCommands::find(&project, &environment);
        assert_eq!(
            Vec::from_iter(commands.listed().map(|it| it.0)),
            ["git:fix", "init", "mine", "second", "ship"]
        );
        assert_eq!(skipped.len(), 1);
        assert_eq!(commands.expand("second a b").unwrap(), "b!");
        assert_eq!(
            commands.expand("ship 2").unwrap(),
            "Read the skill .claude/skills/ship/SKILL.md and follow it.\n\n2"
        );
        assert_eq!(
            commands.expand("git:fix 'a b' $1").unwrap(),
            "Fix a b for $10: 'a b' $1"
        );
        assert_eq!(commands.expand("mine now").unwrap(), "mine\n\nnow");
    }

    #[test]
    fn commands_beyond_the_limits_are_reported() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path();
        let warnings = || {
            let mut skipped = Vec::new();
            CustomCommands::default().add(folder, None, &mut skipped);
            skipped.join("\n")
        };
        fs::create_dir_all(folder.join("a/b/c")).unwrap();
        assert_eq!(warnings(), "");
        fs::write(folder.join("a/b/c/deep.md"), "").unwrap();
        assert!(warnings().ends_with("a/b/c: they are more than 3 levels deep"));
        for number in 0..COMMANDS_MAX {
            fs::write(folder.join(format!("{number}.md")), "").unwrap();
        }
        assert!(warnings().contains("only 500 files and directories"));
    }
}
