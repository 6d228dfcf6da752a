//! Git commands that write, with the real Git: what is kept of them, and what the question about a push says.

use aiex_contract::Need;
use aiex_tools::{Attendance, Policy, ToolOutcome, ToolStatus};
use serde_json::json;

use super::git::git;
use crate::project::{Project, check_outcome};

fn repository() -> Project {
    let project = Project::bare_with(|_| Policy {
        attendance: Attendance::Asked,
        ..Policy::default()
    })
    .in_session();
    project.put("a.txt", "one\n");
    for line in [
        "init -b main",
        "config user.name Tester",
        "config user.email tester@example.com",
        "add .",
        "commit -m Begin",
    ] {
        own_git(&project, line);
    }
    project
}

fn own_git(project: &Project, line: &str) -> String {
    git(&project.path("."), &Vec::from_iter(line.split(' ')))
}

fn with_origin(project: Project) -> Project {
    for line in [
        "init --bare -b main ../origin.git",
        "remote add origin ../origin.git",
        "push -u origin main",
        "push origin main:other",
    ] {
        own_git(&project, line);
    }
    project
}

/// Runs a script on a copy of Git's directory, which auto mode could also try without a question.
#[track_caller]
fn inside(project: &Project, script: &str) -> ToolOutcome {
    let (call, prepared) = project
        .prepare(
            "run_command",
            json!({"argv": ["sh", "-c", script], "needs": ["git"]}),
        )
        .unwrap();
    assert_eq!(
        (prepared.effect.needs(), prepared.is_confined),
        (&[Need::Git][..], true),
        "{script}"
    );
    project.run_prepared(&call, prepared)
}

fn notes(project: &Project, script: &str) -> String {
    let (_, prepared) = project
        .prepare("run_command", json!({"argv": ["sh", "-c", script]}))
        .unwrap();
    assert!(
        prepared.effect.needs() == [Need::Outside] && !prepared.is_confined,
        "{script}"
    );
    prepared.effect.access().unwrap().notes.join("\n")
}

#[test]
fn a_day_of_local_git_ends_as_with_the_persons_own() {
    let project = with_origin(repository());
    for script in [
        "git switch -c work && echo two >a.txt && git commit -qam Two && echo b >b.txt && git add -A && git commit -qm Three",
        "echo dirty >a.txt && git stash && git switch main && echo c >c.txt && git add . && git commit -qm Four",
        "git switch work && git rebase main && git stash pop && git checkout -- a.txt && git tag v1",
        "git bisect start HEAD main && git bisect run sh -c '! test -f b.txt' | grep Three && git bisect reset",
        "git switch other && git branch -D main && g=git && $g pack-refs --all && git switch work",
    ] {
        let outcome = inside(&project, script);
        assert!(
            outcome.status == ToolStatus::Ok && !outcome.output.contains("discarded"),
            "{script}: {outcome:?}"
        );
    }
    assert_eq!(
        own_git(&project, "log --format=%s v1"),
        "Three\nTwo\nFour\nBegin"
    );
    assert_eq!(
        own_git(
            &project,
            "branch --format=%(refname:short):%(upstream:short)"
        ),
        "other:origin/other\nwork:"
    );
    assert_eq!(own_git(&project, "status --short --branch"), "## work");
    assert_eq!(own_git(&project, "stash list"), "");
    own_git(&project, "fsck --strict");
}

#[test]
fn a_branch_of_any_name_gets_its_upstream() {
    let project = with_origin(repository());
    for name in ["fix/#12", "größe", "limit=3"] {
        own_git(&project, &format!("push origin main:{name}"));
        let outcome = inside(&project, &format!("git switch '{name}'"));
        assert!(!outcome.output.contains("discarded"), "{outcome:?}");
        let upstream = own_git(&project, "rev-parse --abbrev-ref @{upstream}");
        assert_eq!(upstream, format!("origin/{name}"));
    }
}

#[test]
fn a_conflict_waits_for_the_next_command() {
    let project = repository();
    let script = "git switch -c b && echo b >a.txt && git commit -qam B && git switch main && echo c >a.txt && git commit -qam C && git rebase b";
    check_outcome(&inside(&project, script), ToolStatus::Failed, "CONFLICT");
    assert_eq!(own_git(&project, "status --short"), "UU a.txt");
    let outcome = inside(
        &project,
        "echo d >a.txt && git add a.txt && git rebase --continue",
    );
    check_outcome(&outcome, ToolStatus::Ok, "Successfully rebased");
    assert!(!project.path(".git/rebase-merge").exists());
    assert_eq!(own_git(&project, "log --format=%s"), "C\nB\nBegin");
}

#[test]
fn a_worktree_commits_into_its_repository() {
    let project = repository();
    std::fs::rename(project.path(""), project.outside("first")).unwrap();
    git(
        &project.outside("first"),
        &["worktree", "add", "-b", "work", "../demo"],
    );
    let project = project.reopened(Policy {
        attendance: Attendance::Asked,
        ..Policy::default()
    });
    check_outcome(
        &inside(&project, "echo two >a.txt && git commit -am Two"),
        ToolStatus::Ok,
        "Two",
    );
    assert_eq!(
        git(&project.outside("first"), &["log", "--format=%s", "work"]),
        "Two\nBegin"
    );
    assert_eq!(own_git(&project, "status --short"), "");
}

#[test]
fn nothing_that_git_would_run_is_kept_and_no_object_is_lost() {
    let project = repository();
    let config = project.text(".git/config");
    let script = "echo x >.git/hooks/pre-commit; echo .. >.git/commondir; echo x >.git/config.worktree; echo x >.git/info/attributes
        printf '[core]\\nfsmonitor = x\\n' >>.git/config; rm -rf .git/objects; ln -s /etc/passwd .git/ORIG_HEAD
        mkdir .git/rebase-merge; printf 'noop\\nexec x\\n' >.git/rebase-merge/git-rebase-todo";
    check_outcome(
        &inside(&project, script),
        ToolStatus::Ok,
        "they need `outside`: core.fsmonitor",
    );
    for name in [
        "hooks/pre-commit",
        "commondir",
        "config.worktree",
        "info/attributes",
        "ORIG_HEAD",
    ] {
        assert!(!project.path(".git").join(name).exists(), "{name}");
    }
    assert_eq!(project.text(".git/config"), config);
    assert_eq!(project.text(".git/rebase-merge/git-rebase-todo"), "noop\n");
    own_git(&project, "fsck --strict");
}

#[test]
fn a_damaged_head_or_index_is_not_taken_over() {
    let project = repository();
    for (script, cause) in [
        ("echo x >.git/HEAD", "its HEAD is damaged"),
        ("echo x >.git/index", "its index is damaged"),
    ] {
        let outcome = inside(&project, script);
        assert!(
            outcome.status != ToolStatus::Ok && outcome.output.contains(cause),
            "{outcome:?}"
        );
        assert_eq!(own_git(&project, "status --short --branch"), "## main");
    }
}

#[test]
fn the_question_about_a_push_names_its_address_its_commits_and_what_is_lost() {
    let project = with_origin(repository());
    own_git(&project, "commit --allow-empty -m Second");
    let plain = notes(&project, "git push");
    assert!(
        plain.contains("It pushes to ../origin.git.\nIt adds to main:")
            && plain.contains("Tester: Second"),
        "{plain}"
    );
    assert!(
        !plain.contains("OVERWRITES") && !plain.contains("session"),
        "{plain}"
    );
    assert!(
        notes(&project, "git push -u origin HEAD:new 2>&1 | tail -3").contains("It creates new.")
    );
    assert!(notes(&project, "git push origin :other").contains("It DELETES other."));
    own_git(&project, "push");
    own_git(&project, "commit --amend --allow-empty -m Rewritten");
    let forced = notes(&project, "git push --force");
    let marked = |mark, subject| {
        forced
            .lines()
            .any(|line| line.trim_start().starts_with(mark) && line.ends_with(subject))
    };
    assert!(
        forced.contains("It OVERWRITES main") && marked('-', "Second") && marked('+', "Rewritten"),
        "{forced}"
    );
    assert_eq!(
        notes(&project, "git fetch origin"),
        "The fetch only downloads: your branches and files stay as they are."
    );
    assert_eq!(
        git(
            &project.outside("origin.git"),
            &["log", "-1", "--format=%s"]
        ),
        "Second"
    );
}

#[test]
fn the_question_about_a_push_says_that_the_work_is_unchecked() {
    let project = with_origin(repository()).in_session();
    project.put("mix.exs", "");
    let is_warned = || notes(&project, "git push").contains("have not passed a whole check");
    assert!(!is_warned());
    project.run("run_command", json!({"argv": ["touch", "new.ex"]}));
    assert!(is_warned());
}
