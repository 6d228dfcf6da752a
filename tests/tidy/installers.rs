//! The set-up on a machine without `apt-get`, and the record of installed programs.

use crate::tidy::repository::root;
use aiex_tests::run_to_end;
use anyhow::Result;
use std::process::Command;

#[test]
fn without_apt_present_tools_suffice_and_missing_ones_are_named() -> Result<()> {
    let path = tempfile::tempdir()?;
    std::os::unix::fs::symlink("/bin/sh", path.path().join("cc"))?;
    let check = |tools: &[&str]| {
        let script = root().join("tests/installers/tools");
        run_to_end(
            Command::new("/bin/bash")
                .arg(script)
                .args(tools)
                .env("PATH", path.path()),
        )
    };
    check(&["cc"])?.expect(0)?;
    let refused = check(&["cc", "no-such-tool", "nor-this", "no-such-tool"])?;
    refused.expect(1)?;
    assert!(
        refused.stderr.contains("machine: no-such-tool nor-this\n"),
        "{}",
        refused.stderr
    );
    Ok(())
}

#[test]
fn the_demo_takes_installed_programs_only_of_the_same_commit() -> Result<()> {
    const RECORD: &str = "tests/installed_programs record ../bin aiex aiex-node";
    const COMMIT: &str = "git add . && git -c user.name=a -c user.email=a@a.test commit -qm a";
    let home = tempfile::tempdir()?;
    let (checkout, script) = (home.path().join("checkout"), "tests/installed_programs");
    std::fs::create_dir_all(checkout.join("tests"))?;
    std::fs::copy(root().join(script), checkout.join(script))?;
    let run = |line: &str| {
        let variables = ["HOME", "XDG_CONFIG_HOME", "AIEX_CACHE"].map(|it| (it, home.path()));
        run_to_end(
            Command::new("sh")
                .args(["-c", line])
                .current_dir(&checkout)
                .envs(variables),
        )
    };
    for (step, is_found) in [
        (
            "git init -q && mkdir ../bin && touch ../bin/aiex ../bin/aiex-node",
            false,
        ),
        (RECORD, false),
        (COMMIT, false),
        (RECORD, true),
        ("echo other > ../bin/aiex", false),
        (RECORD, true),
        ("touch new", false),
        (COMMIT, false),
        ("tests/installed_programs record ../bin aiex", false),
    ] {
        run(step)?.expect(0)?;
        let found = run("tests/installed_programs find")?;
        assert_eq!(found.code == Some(0), is_found, "after {step}");
        assert_eq!(found.stdout.ends_with("/bin\n"), is_found);
    }
    Ok(())
}
