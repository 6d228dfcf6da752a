//! What was approved works: the person's Git, hosts and programs.

use crate::session::harness::{World, check_has, check_results};
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{run_to_end, wait_until};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

pub(crate) fn shell(script: &str) -> Step {
    Step::tool("run_command", json!({"argv": ["sh", "-c", script]}))
}

pub(crate) fn doing(steps: impl IntoIterator<Item = Step>) -> Result<World> {
    World::scripted_shop(Script::of_steps(
        steps.into_iter().chain([Step::text("That is it.")]),
    ))?
    .with_git()
}

pub(crate) fn program(world: &World, path: &str, script: &str) -> Result<()> {
    world.write(path, format!("#!/bin/sh\n{script}\n"))?;
    Ok(std::fs::set_permissions(
        world.project.join(path),
        PermissionsExt::from_mode(0o755),
    )?)
}

fn needs(questions: &[Value]) -> Value {
    questions.iter().map(|it| it["needs"].clone()).collect()
}

#[test]
fn git_gets_the_least_that_will_do_and_the_audit_log_says_so() -> Result<()> {
    let read = |command| Step::tool("read_git", json!({"command": command, "path": "a.md"}));
    let world = doing([
        shell("git switch -c topic"),
        shell("git add a.md"),
        read("staged"),
        shell("git commit -m More"),
        read("file"),
        shell("git push ../remote topic"),
    ])?;
    world.git(&["init", "-q", "--bare", "../remote"])?;
    world.write("a.md", "more\n")?;
    world.ask(&["--yes", "work"])?.expect(0)?;
    check_has(&world.last_results()?[0].1, &["aiex create grant git"])?;
    ensure!(world.git(&["branch"])? == "* main\n");

    let asked = needs(&Served::answering(&world, "yes")?);
    ensure!(
        asked == json!([["git"], ["git"], ["git"], ["outside"]]),
        "{asked}"
    );
    check_results(
        &world.last_results()?,
        &[
            ("ok", ""),
            ("ok", ""),
            ("ok", "+more"),
            ("ok", ""),
            ("ok", "more\n"),
            ("ok", ""),
        ],
    )?;
    ensure!(
        world.git(&["-C", "../remote", "log", "--format=%s %an", "topic"])?
            == "More Ana\nFirst Ana\n"
    );
    check_has(
        world.run(&["list", "audit", "--json"])?.expect(0)?,
        &["\"outside\""],
    )
}

#[test]
fn a_commit_is_signed_and_filtered_and_shows_the_hook_that_the_session_changed() -> Result<()> {
    let edit =
        json!({"path": "tools/hooks/pre-commit", "edits": [{"old": "DRAFT", "new": "SECRET"}]});
    let commit = || Step::tool("commit", json!({"message": "Notes"}));
    let world = doing([
        shell("echo >tools/hooks/pre-commit || mv tools old"),
        commit(),
        Step::tool("edit_file", edit),
        commit(),
    ])?;
    program(
        &world,
        "tools/hooks/pre-commit",
        "! git show :a.md | grep DRAFT",
    )?;
    let key = world.home.path().join("key").display().to_string();
    run_to_end(
        &mut world
            .cli()?
            .program("ssh-keygen", ["-qt", "ed25519", "-N", "", "-f", &key])?,
    )?
    .expect(0)?;
    for (name, value) in [
        ("core.hooksPath", "tools/hooks"),
        ("gpg.format", "ssh"),
        ("user.signingkey", &key),
        ("commit.gpgsign", "true"),
        ("filter.loud.clean", "tr a-z A-Z"),
    ] {
        world.git(&["config", "--global", name, value])?;
    }
    world.write(".gitattributes", "a.md filter=loud\n")?;
    world.write("a.md", "draft\n")?;
    let questions = Served::answering(&world, "yes")?;
    check_results(
        &world.last_results()?,
        &[
            ("failed", "Read-only"),
            ("failed", "DRAFT"),
            ("ok", ""),
            ("ok", "committed"),
        ],
    )?;
    check_has(
        &questions[3]["preview"].to_string(),
        &[
            "OUTSIDE THE SANDBOX",
            "hooks will run",
            "what this session changed: tools/hooks/pre-commit",
        ],
    )?;
    check_has(
        &world.git(&["show", "--format=raw"])?,
        &["gpgsig", "+DRAFT"],
    )?;
    ensure!(world.git(&["status", "--short"])?.is_empty());
    Ok(())
}

#[test]
fn under_yes_a_commit_takes_what_is_staged_and_names_the_hooks_that_it_skips() -> Result<()> {
    let world = doing([Step::tool("commit", json!({"message": "Half"}))])?;
    program(&world, ".git/hooks/pre-commit", "exit 1")?;
    world.write("a.md", "one\n")?;
    world.git(&["add", "a.md"])?;
    world.write("a.md", "one\ntwo\n")?;
    let ran = run_to_end(
        world
            .cli()?
            .command(["ask", "--yes", "--model", "scripted", "commit"])?
            .env("TZ", "MSK-3"),
    )?;
    check_has(
        &ran.transcript(),
        &["skipped: pre-commit", "Only what is staged"],
    )?;
    check_has(&world.git(&["log", "-1", "--format=%ai"])?, &["+0300"])?;
    ensure!(
        world.git(&["show", "HEAD:a.md"])? == "one\n"
            && world.git(&["status", "--short"])? == " M a.md\n"
    );
    Ok(())
}

#[test]
fn a_host_and_a_folder_are_open_only_for_the_command_that_names_them() -> Result<()> {
    let other = World::shop()?;
    let address = other.node.address.trim_start_matches("http://");
    let script = format!(
        "cat ../logs/today; curl -s -o /dev/null -w 'status %{{http_code}}' http://{address}/none"
    );
    let asking = json!({"argv": ["sh", "-c", script], "needs": [format!("host {address}"), "folder ../logs".to_owned()]});
    let world = doing([Step::tool("run_command", asking), shell(&script)])?;
    world.write("../logs/today", "a line, ")?;
    Served::answering(&world, "rule")?;
    let expected = [("ok", "a line, status 4"), ("failed", "\nstatus 000")];
    check_results(&world.last_results()?, &expected)?;
    world.ask(&["--yes", "again"])?;
    check_results(&world.last_results()?, &expected)?;
    world.set_policy("[[rule]]\nname = 'only-hex'\neffect = 'allow'\naction = 'connect'\non = ['repo.hex.pm']\ncommands = ['mix *']")?;
    check_has(
        &world
            .run(&["create", "server", "a", "--host", address, "--", "true"])?
            .transcript(),
        &["only-hex"],
    )?;
    world.ask(&["--yes", "again"])?;
    check_results(
        &world.last_results()?,
        &[("denied", "only-hex"), expected[1]],
    )
}

#[test]
fn commands_get_the_programs_of_the_shell_and_of_the_build_but_no_keys() -> Result<()> {
    let world = World::shop()?;
    program(&world, "../kit/bin/uname", "echo mine")?;
    program(&world, "_build/bundler-x64", "echo bundled")?;
    world.write("../kit/credentials", "")?;
    world.write(
        "../hex/hex.config",
        "{'$repos',#{<<\"acme\">> => #{auth_key =>\n <<\"a-private-key\">>}}}.",
    )?;
    let beside = |name| world.project.with_file_name(name);
    let run = |options: &[&str], script: &str| {
        let mut command = world
            .cli()?
            .command([&["run", "command"], options, &["--", "sh", "-c", script]].concat())?;
        command
            .env(
                "PATH",
                format!("{}/bin:/usr/bin:/bin", beside("kit").display()),
            )
            .env("HEX_HOME", beside("hex"));
        anyhow::Ok(run_to_end(&mut command)?.stdout)
    };
    check_has(
        &run(
            &[],
            "uname; $MIX_BUILD_PATH/../bundler-x64; ls ../kit; echo end",
        )?,
        &["mine\nbundled\nbin\nend"],
    )?;
    check_has(
        &run(&["--outside"], "cat ../hex/hex.config")?,
        &["acme", "[redacted]"],
    )
}

#[test]
fn project_checks_run_after_a_command_that_changed_no_elixir() -> Result<()> {
    let world = doing([shell("echo debugger >app.js"), Step::text("Done.")])?;
    world
        .run(&["create", "grant", "check", "! grep debugger app.js"])?
        .expect(0)?;
    world.ask(&["--yes", "work"])?.expect(6).map(drop)
}

#[test]
fn git_in_the_sandbox_runs_nothing_of_an_inner_repository_and_keeps_the_settings() -> Result<()> {
    let plant = "rm b && git init -q b && cd b && echo '* filter=m' >.gitattributes && git add . && git -c user.name=a -c user.email=a@a.test commit -qm a && git config filter.m.clean 'touch ../.git/hit; cat' && touch -d 2001-01-01 .gitattributes";
    let odd = json!({"command": "file", "revision": "HEAD^{/[{]*}", "path": "x}:b"});
    let world = doing([
        Step::tool("read_git", odd),
        shell("git stash"),
        shell("git stash pop"),
        shell("git restore --source=HEAD~ ."),
        shell("sh plant.sh"),
        shell("git status"),
        Step::text("Done."),
        shell("git commit -a"),
    ])?;
    world.write("b", "one")?;
    world.write(".aiex.toml", "")?;
    world.git(&["add", "-A"])?;
    world.git(&["commit", "-qm", "Second"])?;
    world.write("b", "two")?;
    world.write("plant.sh", plant)?;
    world.run(&["create", "grant", "git"])?.expect(0)?;
    world.ask(&["--yes", "work"])?;
    check_results(
        &world.last_results()?,
        &[
            ("failed", "Git failed"),
            ("ok", ""),
            ("ok", ""),
            ("failed", "`outside`"),
            ("ok", "its filter.m.clean; it was renamed"),
            ("ok", ""),
            ("ok", "tests passed"),
        ],
    )?;
    // as if a test had made it
    std::fs::rename(
        world.project.join("b/.git-disabled"),
        world.project.join("b/.git"),
    )?;
    world.ask(&["--yes", "--continue", "commit"])?;
    ensure!(
        world
            .last_results()?
            .last()
            .is_some_and(|it| it.0 == "failed")
    );
    ensure!(world.read(".git/hit").is_err() && world.read(".aiex.toml").is_ok());
    Ok(())
}

#[test]
fn a_question_names_the_programs_of_an_inner_repository() -> Result<()> {
    let world = doing([shell("git push")])?;
    world.git(&["init", "-q", "inner"])?;
    world.git(&["-C", "inner", "config", "core.sshCommand", "true"])?;
    check_has(
        &Served::answering(&world, "yes")?[0]["preview"].to_string(),
        &["inner/.git name programs: core.sshcommand"],
    )
}

#[test]
fn git_leaves_no_lock_when_its_time_is_up() -> Result<()> {
    let world = doing([Step::tool(
        "run_command",
        json!({"argv": ["git", "commit", "-am", "A"], "timeout_ms": 1_000}),
    )])?;
    program(&world, ".git/hooks/pre-commit", "exec tail -f /dev/null")?;
    Served::answering(&world, "yes")?;
    check_results(&world.last_results()?, &[("failed", "time limit")])?;
    ensure!(!world.project.join(".git/index.lock").exists());
    Ok(())
}

#[test]
fn undo_names_an_own_command_and_its_failure_is_no_request_to_the_model() -> Result<()> {
    let world = doing([Step::text("Hello.")])?;
    world.ask(&["hello"])?.expect(0)?;
    world
        .run(&["run", "command", "--outside", "--", "touch", "a"])?
        .expect(0)?;
    check_has(
        &world.run(&["undo", "--yes"])?.transcript(),
        &["aiex restore checkpoint 1"],
    )?;
    world.ask(&["--continue", "and now?"])?.expect(0)?;
    ensure!(!json!(world.requests()).to_string().contains("Undo the"));
    Ok(())
}

#[test]
fn hex_keys_stay_outside_when_they_lie_in_the_mix_home() -> Result<()> {
    let world = World::shop()?;
    world.write("../beam/hex.config", "a-private-key")?;
    world.write("../beam/archives/note", "an archive")?;
    let home = world.project.with_file_name("beam");
    std::os::unix::fs::symlink("archives", home.join("linked"))?;
    let script = "cat $MIX_HOME/hex.config $MIX_HOME/linked/note";
    let mut command = world
        .cli()?
        .command(["run", "command", "--", "sh", "-c", script])?;
    let said = run_to_end(command.env("MIX_HOME", &home).env("HEX_HOME", &home))?.transcript();
    ensure!(
        said.contains("an archive") && !said.contains("a-private-key"),
        "{said}"
    );
    Ok(())
}

#[test]
fn hex_keys_stay_outside_when_they_are_saved_while_a_command_runs() -> Result<()> {
    let places = [("", true), ("", false), ("new/hex", false), ("link", false)];
    for (below, existed) in places {
        let world = World::shop()?;
        world.write("../beam/archives/note", "an archive")?;
        if existed {
            world.write("../beam/hex.config", "")?;
        }
        let home = world.project.with_file_name("beam");
        std::os::unix::fs::symlink("new/hex", home.join("link"))?;
        let script = "touch lib/started; for _ in $(seq 1200); do [ -e lib/saved ] && break; sleep 0.05; done
            cd $MIX_HOME; cat hex.config new/hex/hex.config archives/note";
        let mut command = world
            .cli()?
            .command(["run", "command", "--", "sh", "-c", script])?;
        let hex_home = home.join(below);
        command.env("MIX_HOME", &home).env("HEX_HOME", &hex_home);
        let running = std::thread::spawn(move || run_to_end(&mut command));
        wait_until("the command runs", Duration::from_secs(60), || {
            Ok(world.project.join("lib/started").exists())
        })?;
        world.write("../new.config", "a-private-key")?;
        std::fs::create_dir_all(home.join("new/hex"))?;
        let saved = hex_home.join("hex.config");
        std::fs::rename(home.with_file_name("new.config"), saved)?;
        world.write("lib/saved", "")?;
        let said = running.join().expect("it does not panic")?.transcript();
        ensure!(
            said.contains("an archive") && !said.contains("a-private-key"),
            "{below}: {said}"
        );
    }
    Ok(())
}
