//! Every list reads a spelling alike. The Hex package's tests read the same inputs.

use super::*;
use aiex_policy::{AccessRequest, TeamPolicy};
use serde::Deserialize;
use std::fs;

const SPELLINGS: &str = include_str!("../../../elixir/test/path_spellings.json");

/// The project is at `HOME/code/shop`, its repository at `HOME/code`, and `HOME/link` leads to it.
struct Machine {
    _directory: tempfile::TempDir,
    home: PathBuf,
    root: PathBuf,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Spellings {
    about: String,
    entries: Vec<String>,
    #[serde(default)]
    closed: Vec<String>,
    #[serde(default)]
    open: Vec<String>,
    /// The lists that the case is about; all if it names none.
    only: Option<Vec<String>>,
    /// The folder of the deny list, from the home directory.
    settings_in: Option<String>,
    #[serde(default)]
    warns: bool,
}

impl Machine {
    fn with_files<'f>(files: impl Iterator<Item = &'f String>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path().canonicalize().unwrap();
        let root = home.join("code/shop");
        fs::create_dir_all(home.join("code/.git")).unwrap();
        fs::create_dir_all(&root).unwrap();
        std::os::unix::fs::symlink(&root, home.join("link")).unwrap();

        for file in files.map(|file| root.join(file)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        Self {
            _directory: directory,
            home,
            root,
        }
    }

    /// Returns the files that would be uploaded.
    fn uploaded(&self, excluded: &ExcludedFiles) -> Vec<String> {
        let tree = crate::source_hashes::Tree::walk(&self.root, excluded, &Default::default(), 0);
        let files = tree.unwrap().files.into_iter();
        files.map(|file| file.path).collect()
    }
}

/// Runs `read` on each entry for this list. It gives the files that stay open, and whether there was a warning.
fn check(list: &str, read: impl Fn(&Machine, &Spellings, &str) -> Option<(Vec<String>, bool)>) {
    let cases: Vec<Spellings> = serde_json::from_str(SPELLINGS).unwrap();
    let applies = |case: &&Spellings| {
        let only = case.only.as_ref();
        only.is_none_or(|lists| lists.iter().any(|name| name == list))
    };

    for case in cases.iter().filter(applies) {
        let machine = Machine::with_files(case.closed.iter().chain(&case.open));
        let mut open = case.open.clone();
        open.sort();

        for entry in &case.entries {
            let entry = entry.replace("<home>", machine.home.to_str().unwrap());
            if let Some((mut found, has_warned)) = read(&machine, case, &entry) {
                found.sort();
                let expected = (&open, case.warns);
                assert_eq!((&found, has_warned), expected, "{}: {entry:?}", case.about);
            }
        }
    }
}

#[test]
fn exclude_reads_every_spelling() {
    check("exclude", |machine, _, entry| {
        let exclude = [entry.to_owned()];
        let excluded = ExcludedFiles::of_globs(&machine.root, Some(&machine.home), &exclude);
        let excluded = excluded.unwrap();
        let has_warned = !excluded.warnings(&machine.root).is_empty();
        Some((machine.uploaded(&excluded), has_warned))
    });
}

#[test]
fn deny_and_ask_lists_read_every_spelling() {
    for key in ["deny", "ask"] {
        check("deny", |machine, case, entry| {
            let folder = case.settings_in.as_deref().unwrap_or("code/shop");
            let folder = machine.home.join(folder).join(".claude");
            let settings = serde_json::json!({"permissions": {key: [format!("Read({entry})")]}});
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join("settings.json"), settings.to_string()).unwrap();

            let setup = AgentSetup::read(&machine.root, Some(&machine.home));
            let excluded = ExcludedFiles::default().with_lists(&setup);
            Some((machine.uploaded(&excluded), !setup.warnings.is_empty()))
        });
    }
}

#[test]
fn the_policy_reads_every_spelling_or_refuses_it() {
    check("policy", |_, case, entry| {
        let on = serde_json::json!([entry]);
        let source = format!("[[rule]]\nname = 'r'\neffect = 'deny'\naction = 'read'\non = {on}");
        let policy = TeamPolicy::parse(&source, &[]).ok()?;

        let rules = policy.decide(AccessRequest::default()).restrictions;
        let is_open = |path: &&String| !rules.unreadable.iter().any(|rule| rule.covers(path));
        let open = case.closed.iter().chain(&case.open).filter(is_open);

        // The policy also remarks on spaces, which earlier releases read as a part of the name.
        let has_warned = case.warns && !policy.doubts().is_empty();
        Some((open.cloned().collect(), has_warned))
    });
}

#[test]
fn a_missing_path_gets_a_warning_unless_git_ignores_it() {
    let machine = Machine::with_files(["lib/private/a.ex".to_owned()].iter());
    fs::write(machine.root.join(".gitignore"), "*.secret.exs\n/tmp/\n").unwrap();

    for (entry, is_named) in [
        ("lib/privat", true),
        ("apps/*/lib/private", true),
        ("/home/someone/shop/lib/private", true),
        ("config/dev.secret.exs", false),
        ("tmp/**", false),
        ("lib/private/*.pem", false),
        ("dump.sql", false),
    ] {
        let excluded = ExcludedFiles::of_globs(&machine.root, None, &[entry.to_owned()]).unwrap();
        let warnings = excluded.warnings(&machine.root);
        assert_eq!(!warnings.is_empty(), is_named, "{entry}: {warnings:?}");
    }
}

#[test]
fn a_folder_that_is_named_like_the_project_does_not_exclude_everything() {
    let exclude = ["/app", "/app/**", "/app/keys"].map(str::to_owned);
    let excluded = ExcludedFiles::of_globs(Path::new("/app"), None, &exclude).unwrap();
    let covered = ["app/a.ex", "keys/a.ex", "lib/a.ex"].map(|path| excluded.covers(path.as_ref()));
    assert_eq!(covered, [true, true, false]);
}
