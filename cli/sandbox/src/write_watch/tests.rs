//! In these tests the command is a shell. It waits at `pause` while another shell, which plays the person, changes
//! files.

use std::{
    collections::BTreeSet,
    io::{BufRead, BufReader, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::{WriteWatch, announce_writes};

fn shell(project: &Path, script: &str) -> Command {
    let mut shell = Command::new("sh");
    let script = format!("pause() {{ echo; read _; }}; {script}");
    shell.args(["-ec", &script]).current_dir(project);
    shell
}

/// The paths that the command wrote alone, and after a `|` those that it shares.
fn check(command: &str, person: &str, expected: &str) {
    let place = tempfile::tempdir().unwrap();
    let project = place.path().canonicalize().unwrap();
    let files = "mkdir lib deps; echo 1 > a; echo 1 > lib/b; echo 1 > lib/c; ln -s a link";
    assert!(shell(&project, files).status().unwrap().success());
    let watch = WriteWatch::start(&project).unwrap();
    // files get their times from a clock that ticks in milliseconds
    let tick = "touch deps/t; until touch deps/u; [ deps/u -nt deps/t ]; do :; done";
    let mut running = shell(&project, command);
    announce_writes(&mut running, watch.socket());
    let mut running = running
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    for _pause in BufReader::new(running.stdout.take().unwrap()).lines() {
        let saved = shell(&project, &format!("{tick}; {tick}; {person}")).status();
        assert!(saved.unwrap().success());
        writeln!(running.stdin.as_ref().unwrap()).unwrap();
    }
    assert!(running.wait().unwrap().success(), "{command}");
    let writers = watch.finish().unwrap();
    let (alone, shared) = expected.split_once('|').unwrap();
    let paths = |text: &str| BTreeSet::from_iter(text.split_whitespace().map(PathBuf::from));
    assert_eq!(
        (writers.alone, writers.shared, writers.has_gaps),
        (paths(alone), paths(shared), false),
        "{command} while {person}"
    );
}

#[test]
fn what_a_command_does_by_itself_is_its_own() {
    for (command, expected) in [
        ("echo 2 > a; echo 3 >> a; echo 1 > new", "a new |"),
        ("echo 2 > link", "a |"),
        ("sed -i s/1/2/ lib/b", "lib/b |"),
        ("rm -r lib", "lib lib/b lib/c |"),
        (
            "mkdir -p lib/x/y; cd lib/x; cp ../b y",
            "lib/x lib/x/y lib/x/y/b |",
        ),
        ("chmod +x a; ln -sf lib link", "a link |"),
        (
            "touch -c a; chgrp $(id -g) lib/b; touch -m a; chmod +x a lib/b",
            "a lib/b |",
        ),
        ("exec 3> new; mv new a; echo 2 >&3", "a |"),
        (
            "mv lib src; echo 2 > src/b",
            "lib lib/b lib/c src src/b src/c |",
        ),
        (
            "echo 1 > deps/x; echo 1 > /dev/null; cat a > t; rm t; rm -f no",
            "|",
        ),
    ] {
        check(command, "", expected);
    }
}

#[test]
fn a_save_of_the_person_is_never_the_commands() {
    for (command, person, expected) in [
        (
            "echo 2 > a; pause",
            "echo 2 > new; echo 2 > lib/b; rm lib/c",
            "a |",
        ),
        ("echo 2 > a; pause", "echo 3 >> a", "| a"),
        ("echo 2 > a; pause", "echo 3 > t; mv t a", "| a"),
        ("pause; echo 2 >> a", "echo 3 >> a", "| a"),
        ("exec 3>> a; pause; echo 2 >&3", "echo 3 >> a", "| a"),
        ("rm a; pause", "echo 3 > a", "| a"),
        ("mv a b; pause", "echo 3 > a", "| a b"),
        ("pause; mv a b", "echo 3 >> a", "| a b"),
        (
            "mv lib src; pause",
            "echo 3 >> src/b",
            "lib lib/b lib/c src src/c | src/b",
        ),
        (
            "echo 2 > lib/b; pause",
            "mv lib old; mkdir lib; echo 3 > lib/b",
            "| lib/b",
        ),
    ] {
        check(command, person, expected);
    }
}

#[test]
fn of_a_command_that_ran_unwatched_nothing_is_known() {
    let place = tempfile::tempdir().unwrap();
    assert_eq!(WriteWatch::start(place.path()).unwrap().finish(), None);
}
