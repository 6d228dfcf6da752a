//! What is the session's work after commands of the real Git, and what is its base. No BEAM runs.

use crate::project::Project;
use aiex_checkpoints::{Blob, Overlay};
use aiex_tools::{PreparedCall, ToolCall, ToolOutcome, ToolStatus};
use std::process::Command;

/// `topic` is checked out. It has changed `ours`, and `main` has changed `theirs` and added `new/file`.
const REPOSITORY: &str =
    "git init -qb main; for file in a ours theirs; do echo 0 > $file; done; ci; git branch old
    echo 1 > theirs; mkdir new; echo 1 > new/file; ci; git switch -qc topic old; echo 1 > ours; ci";
const MERGE: &str = "new/file= theirs=0 | ours=0";

fn shell(project: &Project, script: &str) {
    // Each commit gets a subject of its own. `snapshot` commits as jj does, with words that Git does not use.
    let script = format!(
        "ci() {{ git add -A; git commit -qm \"work $(git write-tree)\"; }}
        snapshot() {{ git add -A; git update-ref -m 'export from jj' HEAD $(git commit-tree -p HEAD -m snap $(git write-tree)); }}
        {script}"
    );
    let names = [
        "GIT_AUTHOR_NAME",
        "GIT_AUTHOR_EMAIL",
        "GIT_COMMITTER_NAME",
        "GIT_COMMITTER_EMAIL",
        "GIT_EDITOR",
    ];
    let mut command = Command::new("sh");
    command
        .args(["-ec", &script])
        .current_dir(project.path(""))
        .env("GIT_CONFIG_GLOBAL", "/dev/null");
    let output = command
        .envs(names.map(|name| (name, "true")))
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

/// The trees without the work and the sides of merges, after steps of which those with `person:` are not the session's.
fn base_after(steps: &str, has_reflog: bool) -> [String; 2] {
    let project = Project::bare().in_session();
    shell(&project, REPOSITORY);
    if !has_reflog {
        shell(
            &project,
            "git config core.logAllRefUpdates false; rm -r .git/logs",
        );
    }
    for (number, step) in steps.split(", ").enumerate() {
        if let Some(script) = step.strip_prefix("person:") {
            shell(&project, script);
            continue;
        }
        let call = ToolCall {
            call_id: number.to_string(),
            name: "run_command".into(),
            arguments: step.into(),
        };
        let run = || {
            shell(&project, step);
            ToolOutcome {
                status: ToolStatus::Ok,
                output: String::new(),
                accesses: Vec::new(),
                changes: Vec::new(),
                verdict: None,
            }
        };
        let (outcome, warning) = project.executor.with_checkpoint(
            &call,
            Some(&PreparedCall::of_own_command(Vec::new())),
            run,
        );
        assert_eq!((&*outcome.output, warning), ("", None), "{steps}");
    }
    let base = project.executor.base();
    assert!(base.is_whole, "{steps}");
    let shown = |tree: &Overlay| {
        let files = tree.iter().map(|(path, blob)| {
            format!(
                "{path}={:.1}",
                blob.as_ref().and_then(Blob::text).unwrap_or_default()
            )
        });
        Vec::from_iter(files).join(" ")
    };
    [base.without_work, base.sides].map(|trees| Vec::from_iter(trees.iter().map(shown)).join(" | "))
}

/// Every row must hold with a reflog and without one.
fn check(rows: &[(&str, &str, &str)]) {
    let trials = rows.iter().flat_map(|row| [(row, true), (row, false)]);
    let wrong = trials.filter_map(|((steps, work, sides), has_reflog)| {
        let found = base_after(steps, has_reflog);
        (found != [*work, *sides]).then(|| format!("{steps} (reflog: {has_reflog}): {found:?}\n"))
    });
    assert_eq!(String::from_iter(wrong), "");
}

#[test]
fn git_moves_the_base_and_the_sessions_edits_stay_its_work() {
    check(&[
        ("git switch main", "", ""),
        ("git switch main; echo 2 > theirs", "theirs=1", ""),
        ("git switch old; git merge main", "", ""),
        ("echo 2 > a; ci", "a=0", ""),
        ("echo 2 > a; ci; git switch main", "", ""),
        (
            "echo 2 > a; ci; git switch main, git switch topic",
            "a=0",
            "",
        ),
        ("echo 2 > ours; ci, person: git switch main", "", ""),
        (
            "echo 1 > theirs; ci, git switch main, echo 0 > theirs",
            " | theirs=1",
            "",
        ),
        ("git reset --hard main", "", ""),
        ("git reset --soft old", "", ""),
        (
            "person: echo 2 > a; echo 2 > ours, git reset --hard main",
            "a=2 ours=2",
            "",
        ),
        ("git checkout main -- theirs", "theirs=0", ""),
        ("git revert HEAD", "ours=1", ""),
        (
            "person: git config core.autocrlf true, git switch main",
            "",
            "",
        ),
        ("echo 2 > a, person: git mv a b", "b=0", ""),
    ]);
}

#[test]
fn the_stash_gives_back_whose_it_was() {
    check(&[
        ("person: echo 2 > a; echo 2 > b, git stash -u", "", ""),
        (
            "person: echo 2 > a; echo 2 > b; git stash -u, git stash pop; echo 3 > a",
            "a=2",
            "",
        ),
        ("person: echo 2 > a; git stash, git stash apply", "", ""),
        ("person: echo 2 > a; git stash, git stash drop", "", ""),
        (
            "person: echo 2 > a; git stash, git stash list; echo 3 > a",
            "a=0",
            "",
        ),
        (
            "person: echo 2 > a, git stash; git switch main; git stash pop",
            "",
            "",
        ),
        ("echo 2 > a; git stash, git stash pop", "a=0", ""),
    ]);
}

#[test]
fn a_merge_has_two_sides() {
    let conflict = "person: echo 2 > theirs; ci";
    let resolved = "new/file= theirs=2 | ours=0 theirs=1";
    check(&[
        ("git merge main", "", MERGE),
        ("git merge --no-commit main", "", MERGE),
        ("git merge --squash main, ci", "", MERGE),
        ("git pull --rebase . main", "", MERGE),
        (
            "echo 2 > a; ci; git rebase main",
            "a=0",
            "a=0 new/file= theirs=0 | a=0 ours=0",
        ),
        (
            &format!("{conflict}, ! git merge main, git merge --abort"),
            "",
            "",
        ),
        (
            &format!("{conflict}, ! git rebase main, git rebase --abort"),
            "",
            "",
        ),
        (
            &format!("{conflict}, ! git merge main, echo 3 > theirs, ci"),
            "theirs=<",
            resolved,
        ),
        (
            &format!("{conflict}, git merge main || echo 3 > theirs; ci"),
            "",
            resolved,
        ),
        (
            &format!(
                "{conflict}, ! git rebase main, echo 3 > theirs; git add .; git rebase --continue"
            ),
            "theirs=<",
            resolved,
        ),
    ]);
}

#[test]
fn a_fork_has_the_work_of_its_origin() {
    let project = Project::bare().in_session();
    project.put("mix.exs", "");
    project.run("run_command", serde_json::json!({"argv": ["touch", "new"]}));
    let tools = &project.executor;
    tools.inherit_session("fork", "session", 1).unwrap();
    assert!(tools.has_unchecked_work_of("fork"));
    tools
        .begin_turn("fork", 2, &aiex_contract::Task::Undo { turn: 0 })
        .unwrap();
    assert_eq!(
        tools.base(),
        aiex_tools::BaseTree::whole([("new".to_owned(), None)].into())
    );
}

#[test]
fn the_commits_decide_whose_work_it_is() {
    let pushed = "person: git clone -q . .git/theirs; git remote add origin .git/theirs; cd .git/theirs; echo 2 > theirs; ci";
    let elsewhere = "git worktree add -q --detach .git/other; cd .git/other; echo 2 > a; ci; made=$(git rev-parse HEAD); cd ../..";
    check(&[
        (&format!("{pushed}, git pull -q origin topic"), "", ""),
        (
            &format!("{pushed}, git pull -q origin topic; echo 2 > a; ci"),
            "a=0",
            "",
        ),
        (
            &format!("{pushed}, echo 2 > a; ci; git pull -q --no-rebase origin topic"),
            "a=0",
            "a=0 theirs=0 | a=0",
        ),
        ("echo 2 > a; snapshot", "a=0", ""),
        (
            "echo 2 > a; snapshot; git switch main, git switch topic",
            "a=0",
            "",
        ),
        (
            "echo 2 > a; git add a; GIT_REFLOG_ACTION=pull git commit -qm a",
            "a=0",
            "",
        ),
        (
            &format!("{elsewhere}; git reset -q --hard $made"),
            "a=0",
            "",
        ),
        (
            &format!("{elsewhere}; git switch -q --detach $made"),
            "a=0",
            "",
        ),
        (
            &format!("{elsewhere}; git merge -q --no-ff $made"),
            "a=0",
            "",
        ),
        (
            "git switch -qc fix; echo 2 > a; ci; git switch topic; git merge fix",
            "a=0",
            "",
        ),
        (
            "echo 2 > ours; git commit -qa --amend -m other",
            "ours=1",
            "",
        ),
        (
            "git cherry-pick main",
            "",
            "new/file= theirs=0 | new/file= theirs=0",
        ),
    ]);
}
