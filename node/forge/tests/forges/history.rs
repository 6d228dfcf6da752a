//! What a worker's Git shows of a checkout's history.

use aiex_forge::history;
use std::{path::Path, process::Command};

fn shell(directory: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(directory)
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn the_merge_of_an_old_branch_does_not_end_the_history() {
    let [checkout, sent, worker] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let head = shell(
        checkout.path(),
        r#"git init -qb main; git config user.name a; git config user.email a@a.test
        commit() { GIT_COMMITTER_DATE="$((1700000000 + $1)) +0000" git commit -q --allow-empty -m "$1"; }
        commit 0; git switch -qc old; commit 1; git switch -q main
        for number in $(seq 2 110); do commit "$number"; done
        git tag v1 HEAD~2; git merge -q --no-ff -m merge old; git rev-parse HEAD"#,
    );
    history::of_checkout(checkout.path(), &head, true, sent.path()).unwrap();
    history::install(sent.path(), &head, worker.path()).unwrap();
    let seen =
        "git fsck >&2; git rev-list --count --first-parent HEAD; git describe --tags --abbrev=0";
    assert_eq!(shell(worker.path(), seen), "100\nv1");
}
