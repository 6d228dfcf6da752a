//! Git itself is the judge.

use crate::{Head, walker};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

fn git(directory: &Path, line: &str) -> String {
    let done = Command::new("git")
        .args(["-c", "user.name=dev", "-c", "user.email=dev@example.com"])
        .args(line.split(' '))
        .current_dir(directory)
        .output()
        .unwrap();
    assert!(done.status.success(), "git {line}: {done:?}");
    String::from_utf8(done.stdout).unwrap()
}

fn write(top: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        let path = top.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

fn touch(top: &Path, paths: &str) {
    let paths = paths.split_whitespace();
    write(top, &Vec::from_iter(paths.map(|path| (path, ""))));
}

fn ours(root: &Path) -> BTreeSet<String> {
    let entries = walker(root).build().flatten();
    entries
        .filter(|entry| !entry.file_type().unwrap().is_dir())
        .map(|it| it.path().strip_prefix(root).unwrap().display().to_string())
        .collect()
}

fn listed(paths: &str) -> BTreeSet<String> {
    paths.split_whitespace().map(str::to_owned).collect()
}

fn assert_as_git(root: &Path) {
    let of_git = git(root, "ls-files --cached --others --exclude-standard");
    assert_eq!(ours(root), listed(&of_git));
}

#[test]
fn the_answer_is_that_of_git() {
    for format in ["sha1", "sha256"] {
        let place = tempfile::tempdir().unwrap();
        let (top, root) = (place.path().join("top"), place.path().join("top/api"));
        let above = "\u{feff}*.db\r\n/api/out/\n!keep.db\n{a,b}.txt\n/only-top\nlogs/**\n!logs/a\n";
        write(&top, &[(".gitignore", above), ("../mine", "*.swp\n")]);
        git(&top, &format!("init --object-format={format}"));
        git(&top, "config core.excludesFile ../mine");
        write(&top, &[(".git/info/exclude", "notes\n!b.swp\n")]);
        write(&root, &[("lib/.gitignore", "gen_*\n!x.db\n")]);
        write(&root, &[("out/.gitignore", "!*\n"), (".ignore", "lib\n")]);
        touch(&root, "mix.exs dev.db keep.db old.db a.txt {a,b}.txt notes");
        touch(&root, "a.swp b.swp only-top out/new out/in/old out/in/new");
        touch(&root, "lib/gen_a lib/x.db lib/deps/a.ex lib/cover/a.ex");
        touch(&root, &format!("{0}/{0}.db zz.db", "n".repeat(200)));
        git(&root, "add --force old.db out/in/old zz.db n*/*.db");
        assert!(ours(&root).contains("out/in/old"));
        for line in [
            "add --intent-to-add --force lib/gen_a",
            "update-index --index-version 4",
            "update-index --split-index",
            "config core.ignoreCase true",
        ] {
            assert_as_git(&root);
            git(&root, line);
        }
        touch(&root, "LOUD.DB");
        assert_as_git(&root);
    }
}

#[test]
fn included_settings_count() {
    for key in ["include.path", "includeIf.onbranch:main.path"] {
        let place = tempfile::tempdir().unwrap();
        let top = place.path().join("top");
        let included = "[core] excludesFile = \"../my list\" ; why\nignoreCase\n";
        write(
            place.path(),
            &[("included", included), ("my list", "*.key\n")],
        );
        touch(&top, "a.ex a.key B.KEY");
        git(&top, "init -b main");
        git(&top, &format!("config {key} ../../included"));
        assert_eq!(ours(&top), listed("a.ex"));
        assert_as_git(&top);
    }
}

#[test]
fn a_worktree_has_the_rules_of_its_repository_and_an_inner_repository_its_own() {
    let place = tempfile::tempdir().unwrap();
    let top = place.path();
    write(top, &[(".gitignore", "*.log\n")]);
    git(top, "init");
    write(top, &[(".git/info/exclude", "notes\n")]);
    touch(top, "old.log");
    git(top, "add --force .");
    git(top, "commit -m first");
    git(top, "worktree add fix");
    touch(top, "fix/notes fix/a.ex money/a.log money/notes");
    assert_as_git(&top.join("fix"));
    git(top, "init money");
    assert_eq!(
        ours(top),
        listed(".gitignore old.log money/a.log money/notes")
    );
}

#[test]
fn what_is_fetched_or_built_never_belongs_and_git_is_not_needed() {
    let place = tempfile::tempdir().unwrap();
    let top = place.path();
    write(top, &[(".gitignore", ".env\n/scratch\n")]);
    touch(top, "deps/a .env assets/node_modules/a lib/deps/a");
    touch(top, "web/mix.exs web/_build/a web/.env scratch/a");
    assert_eq!(ours(top), listed(".gitignore lib/deps/a web/mix.exs"));
    assert_eq!(ours(&top.join("web")), listed("mix.exs"));
    assert_eq!(ours(&top.join("scratch")), listed("a"));
}

#[test]
fn head_follows_commits_and_branches() {
    let place = tempfile::tempdir().unwrap();
    let top = place.path();
    git(top, "init -b main");
    assert_eq!(Head::of(top).unwrap().to_string(), "main without a commit");
    for (line, directory, branch) in [
        ("commit --allow-empty -m first", "", "main"),
        ("pack-refs --all", "", "main"),
        ("worktree add fix", "fix", "fix"),
        ("switch --detach", "", "no branch"),
    ] {
        git(top, line);
        let expected = format!("{branch} at {:.7}", git(top, "rev-parse HEAD"));
        let head = Head::of(&top.join(directory)).unwrap();
        assert_eq!(head.to_string(), expected);
    }
}
