//! Masks, limits and probes again without privileges; in a suite not run by root that is already so.

use std::{
    fs,
    os::unix::{fs::chown, process::CommandExt},
    process::Command,
};

const NOBODY: u32 = 65_534;

#[test]
fn all_holds_without_privileges() {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let program = home.path().join("program");
    // by another process: one that is forked here meanwhile would keep the file open, and so busy
    let own = fs::read_link("/proc/self/exe").unwrap();
    assert!(
        Command::new("cp")
            .arg(own)
            .arg(&program)
            .status()
            .unwrap()
            .success()
    );
    chown(home.path(), Some(NOBODY), Some(NOBODY)).unwrap();
    let output = Command::new(&program)
        .args(["limits::", "thirty_six_probes", "commands_neither_see"])
        .env("TMPDIR", home.path())
        .current_dir(home.path())
        .gid(NOBODY)
        .uid(NOBODY)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("ok. 6 passed"), "{text}");
}
