//! Single cases of undo, rewind and restore.

use super::session::{Kind, Session};
use crate::{Error, Plan, Retention, TakeBackScope};
use aiex_contract::Writers;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

/// Each change with whose work goes, then what stays with the reason.
fn told(plan: &Plan) -> String {
    let changes = plan
        .changes
        .iter()
        .map(|it| format!("{} {:?}", it.change.path.display(), it.takes_from));
    let left = plan
        .left
        .iter()
        .map(|it| format!("{} {:?}", it.path.display(), it.reason));
    Vec::from_iter(changes.chain(left)).join(", ")
}

#[test]
fn saves_before_between_and_after_edits_stay() {
    let mut session = Session::new();
    session.project.write("a", "1\r\n2\n3\n4\n5\n6\n7");
    session.edit(&[
        ("a", Some("one\r\n2\n3\n4\n5\n6\n7")),
        ("same", Some("aiex\n")),
    ]);
    session.project.write("a", "one\r\n2\nmine\n4\n5\n6\n7");
    session.edit(&[("a", Some("one\r\n2\nmine\n4\nfive\n6\n7"))]);
    session
        .project
        .write("a", "one\r\n2\nmine\n4\nfive\n6\nmine");
    session.project.write("same", "mine\n");
    session.project.write("new", "mine\n");
    let plan = session.rewind(1, TakeBackScope::Own);
    assert_eq!(told(&plan), "a Aiex, same ChangedSince");
    assert_eq!(
        told(&session.rewind(1, TakeBackScope::WholeTree)),
        "a Others, new Others, same Others"
    );
    session.carry_out(&plan);
    assert_eq!(
        session.project.read("a").unwrap(),
        "1\r\n2\nmine\n4\n5\n6\nmine"
    );
}

#[test]
fn ignored_files_come_back_with_their_modes_and_made_directories_go() {
    for scope in [TakeBackScope::Own, TakeBackScope::WholeTree] {
        let mut session = Session::new();
        let secret = session.project.config.root.join("local/secret");
        session.project.write(".gitignore", "/local\n");
        session.project.write("local/secret", "old");
        session.project.write("local/other", "old");
        fs::set_permissions(&secret, Permissions::from_mode(0o600)).unwrap();
        session.edit(&[("lib/new/a", Some("a"))]);
        session.edit(&[("local/secret", None), ("local/new", Some("new"))]);
        session.project.write("local/other", "mine");
        let plan = session.rewind(1, scope);
        assert_eq!(
            told(&plan),
            "lib Aiex, lib/new Aiex, lib/new/a Aiex, local/new Aiex, local/secret Aiex"
        );
        session.carry_out(&plan);
        assert_eq!(secret.metadata().unwrap().mode() & 0o777, 0o600);
        assert_eq!(session.project.read("local/other").unwrap(), "mine");
    }
}

#[test]
fn what_changed_during_a_command_is_its_work_only_where_that_is_known() {
    let watched = Writers {
        alone: ["gone", "made", "out/log"].map(Into::into).into(),
        shared: ["both".into()].into(),
        has_gaps: false,
    };
    for (writers, own, also_unknown) in [
        (
            Some(watched),
            "gone Aiex, made Aiex, both AuthorUnknown, mine SavedMeanwhile, out NotKept",
            "both Unknown, gone Aiex, made Aiex, mine SavedMeanwhile, out NotKept",
        ),
        (
            None,
            "gone Aiex, both AuthorUnknown, made AuthorUnknown, mine AuthorUnknown",
            "both Unknown, gone Aiex, made Unknown, mine Unknown",
        ),
    ] {
        let mut session = Session::new();
        session.project.write(".gitignore", "out\n");
        session.project.write("gone", "\0");
        session.step(&[], |project| {
            project.change("gone", None);
            for path in ["made", "both", "mine", "out/log"] {
                project.write(path, "\0");
            }
            (Kind::Command(writers), Vec::new())
        });
        assert_eq!(told(&session.rewind(1, TakeBackScope::Own)), own);
        assert_eq!(
            told(&session.rewind(1, TakeBackScope::AlsoUnknown)),
            also_unknown
        );
    }
}

#[test]
fn turns_that_undo_skips_are_named_until_they_are_taken_back() {
    let mut session = Session::new();
    session.edit(&[("a", Some("a"))]);
    // an unwatched command, a save beside a watched one, and a command that is killed
    for (turn, writers) in [(2, None), (3, Some(Writers::default()))] {
        session.turn = turn;
        session.step(&[], |project| {
            project.write(&format!("made-{turn}"), "\0");
            (Kind::Command(writers), Vec::new())
        });
    }
    session.turn = 4;
    let killed = format!("call-{}", session.events.len());
    session.step(&[], |_| (Kind::Command(None), Vec::new()));
    session
        .project
        .at(0)
        .begin("", &killed, &[].into())
        .unwrap();
    session.project.write("a", "half");

    let work = session.work();
    let skipped = || session.project.at(0).unknown_after(&work, 1).unwrap();
    let chosen = session
        .project
        .at(0)
        .turn_to_undo(&work, TakeBackScope::Own)
        .unwrap();
    assert_eq!((chosen, skipped()), (Some(1), vec![4, 2]));
    session.carry_out(&session.rewind(4, TakeBackScope::AlsoUnknown));
    assert_eq!(session.project.read("a").unwrap(), "a");
    assert_eq!(skipped(), [2]);
}

#[test]
fn the_unknown_rest_of_an_undone_turn_comes_before_an_earlier_turn() {
    let mut session = Session::new();
    session.edit(&[("kept", Some("aiex")), ("gone", Some("aiex"))]);
    session.turn = 2;
    session.step(&[], |project| {
        project.change("gone", None);
        project.write("made", "\0");
        (Kind::Command(None), Vec::new())
    });
    let work = session.work();
    let next = |scope| session.project.at(0).turn_to_undo(&work, scope).unwrap();
    let undo = |scope| {
        let plan = session.project.at(0).plan_undo(&work, 2, scope).unwrap();
        session.carry_out(&plan);
    };
    undo(TakeBackScope::Own);
    assert_eq!(next(TakeBackScope::Own), Some(1));
    assert_eq!(next(TakeBackScope::AlsoUnknown), Some(2));
    undo(TakeBackScope::AlsoUnknown);
    assert_eq!(session.project.read("made"), None);
    assert_eq!(next(TakeBackScope::AlsoUnknown), Some(1));
}

#[test]
fn a_renamed_file_stays_when_its_old_name_is_taken() {
    let mut session = Session::new();
    session.project.write("old", "mine");
    session.edit(&[("old", None), ("new", Some("mine, renamed"))]);
    session.project.write("old", "also mine");
    assert_eq!(
        told(&session.rewind(1, TakeBackScope::Own)),
        "old ChangedSince, new MayBeRenamed"
    );
}

#[test]
fn a_save_while_the_person_is_asked_stays_and_pruning_spares_the_plan() {
    let mut session = Session::new();
    session.project.write("b", "1\n2\n3\n");
    session.edit(&[("a", Some("aiex")), ("b", Some("aiex\n2\n3\n"))]);
    session.project.write("b", "aiex\n2\nmine\n");
    let plan = session.rewind(1, TakeBackScope::Own);
    session.project.write("a", "mine");
    let mut store = session.project.at(0);
    store.prune(Retention::default()).unwrap();
    assert_eq!(store.carry_out(&plan, "", "").unwrap().left.len(), 1);
    assert_eq!(
        ["a", "b"].map(|path| session.project.read(path).unwrap()),
        ["mine", "1\n2\nmine\n"]
    );
}

#[test]
fn a_restore_tells_whose_work_goes_and_that_head_has_moved() {
    let mut session = Session::new();
    session.project.write(".git/HEAD", &"1".repeat(40));
    let start = session.project.keep();
    session.edit(&[("a", Some("aiex"))]);
    assert_eq!(session.rewind(1, TakeBackScope::Own).head_moved, None);
    session.project.write("pulled", "theirs");
    session.project.write(".git/HEAD", &"2".repeat(40));
    let plan = session.project.at(0).plan_restore(&start, false).unwrap();
    assert_eq!(told(&plan), "a Aiex, pulled Others");
    assert_eq!(
        plan.head_moved.unwrap().to.to_string(),
        "no branch at 2222222"
    );
}

#[test]
fn without_checkpoints_the_record_serves_but_never_for_gits_files() {
    let mut session = Session::new();
    session.project.write(".git/config", "planted");
    session.edit(&[("a", Some("aiex")), (".git/config", None)]);
    for directory in [
        &session.project.config.store,
        &session.project.config.root.join(".git"),
    ] {
        fs::remove_dir_all(directory).unwrap();
    }
    assert_eq!(
        told(&session.rewind(1, TakeBackScope::Own)),
        "a Aiex, .git/config NotKept"
    );
    let whole = session
        .project
        .at(0)
        .plan_rewind(&session.work(), 1, TakeBackScope::WholeTree);
    assert!(matches!(whole, Err(Error::NoTree)));
}

#[test]
fn undo_passes_over_a_turn_that_a_rewind_took_back() {
    let mut session = Session::new();
    session.edit(&[("a", Some("1"))]);
    session.turn += 1;
    session.edit(&[("a", Some("2"))]);
    let next = || {
        session
            .project
            .at(0)
            .turn_to_undo(&session.work(), TakeBackScope::Own)
            .unwrap()
    };
    let rewind = session
        .carry_out(&session.rewind(2, TakeBackScope::Own))
        .unwrap();
    assert_eq!(next(), Some(1));
    let back = session
        .project
        .at(0)
        .plan_return(&rewind, TakeBackScope::Own)
        .unwrap();
    session.carry_out(&back);
    assert_eq!(next(), Some(2));
}
