//! What a command does to ignored files.

use super::Project;
use crate::{Evidence, Overwritten, Plan, Reason, SessionWork, TakeBackScope};
use aiex_contract::{Event, Writers};
use std::fs;
use std::path::PathBuf;

fn project() -> Project {
    let project = Project::new();
    project.write(".gitignore", ".env*\n*.db\n/tmp\n/.idea\n");
    for path in [
        ".env",
        ".envrc",
        ".idea/in/a.xml",
        "tmp/log",
        "_build/a",
        "deps/a/b",
    ] {
        project.write(path, "mine\n");
    }
    project
}

fn paths(names: &str) -> Vec<PathBuf> {
    names.split_whitespace().map(Into::into).collect()
}

fn run(project: &Project, script: &str, written: &str) -> Overwritten {
    let begun = project.at(0).begin_command("", "c").unwrap();
    let status = std::process::Command::new("sh")
        .args(["-ec", script])
        .current_dir(&project.config.root)
        .status();
    assert!(status.unwrap().success());
    let writers = Writers {
        alone: paths(written).into_iter().collect(),
        ..Writers::default()
    };
    project
        .at(0)
        .finish_command(
            &begun,
            Evidence {
                writers: Some(&writers),
                ..Evidence::default()
            },
        )
        .unwrap()
}

fn work() -> SessionWork {
    let (name, arguments) = Default::default();
    SessionWork::of(&[Event::ToolCallIntended {
        turn: 1,
        call_id: "c".into(),
        tool_use_id: None,
        awaits_plan: false,
        name,
        arguments,
    }])
}

fn undo(project: &Project) -> Plan {
    let mut store = project.at(0);
    let plan = store.plan_undo(&work(), 1, TakeBackScope::Own).unwrap();
    store.carry_out(&plan, "", "").unwrap();
    plan
}

#[test]
fn what_a_command_destroys_comes_back_and_nothing_else_is_kept() {
    let project = project();
    let script = "echo new > .env; rm -r .idea _build deps; echo saved meanwhile > tmp/log";
    let overwritten = run(&project, script, ".env .idea .idea/in .idea/in/a.xml");
    assert_eq!(
        (overwritten.kept, overwritten.lost),
        (paths(".env .idea/in/a.xml"), vec![])
    );
    let before = project.at(0).list().unwrap()[0].before;
    assert_eq!(
        Vec::from_iter(project.at(0).files(before).unwrap()),
        paths(".env .gitignore .idea/in/a.xml")
    );
    assert_eq!(undo(&project).left, []);
    assert_eq!(
        [".env", ".idea/in/a.xml", "tmp/log"].map(|it| project.read(it).unwrap()),
        ["mine\n", "mine\n", "saved meanwhile\n"]
    );
}

#[test]
fn what_is_too_large_is_named_as_lost() {
    let project = project();
    for name in ["dev.db", "other.db", "film"] {
        fs::File::create(project.config.root.join(name))
            .unwrap()
            .set_len(17 << 20)
            .unwrap();
    }
    assert_eq!(
        run(&project, "rm dev.db; echo > film", "dev.db film").lost,
        paths("dev.db film")
    );
    assert_eq!(
        project.at(0).lost_after(&work(), 0).unwrap(),
        ["dev.db", "film"]
    );
    assert_eq!(
        Vec::from_iter(undo(&project).left.iter().map(|it| it.reason)),
        [Reason::Lost; 2]
    );
}

#[test]
fn what_is_too_deep_is_named_as_lost() {
    let project = project();
    let deep = "d/".repeat(crate::scan::DEPTH_MAX) + "file";
    project.write(&deep, "mine\n");
    let overwritten = run(&project, &format!("rm {deep}"), &deep);
    assert_eq!(overwritten.lost, paths(&deep));
}

#[test]
fn a_log_that_went_on_is_no_conflict() {
    let project = project();
    run(&project, "echo one > tmp/log", "tmp/log");
    project.write("tmp/log", "two\n");
    assert_eq!(undo(&project).left[0].reason, Reason::IgnoredChangedSince);
}

#[test]
fn untouched_files_leave_no_checkpoint_and_a_worker_names_them() {
    let project = project();
    assert_eq!(run(&project, "touch .env", ".env"), Overwritten::default());
    let mut store = project.at(0);
    assert_eq!(store.list().unwrap(), []);
    let tree = store.present(None).unwrap();
    assert_eq!(
        Vec::from_iter(store.ignored_beside(tree).unwrap()),
        paths(".env .envrc .idea tmp")
    );
}

#[test]
fn what_tests_overwrite_is_kept_through_a_pruning_and_restored_on_request() {
    let project = project();
    project.write("tmp/CartTest/a/out", "old\n");
    let copies = project
        .at(0)
        .copy_ignored(&Default::default(), &Default::default())
        .unwrap();
    project.at(0).prune(Default::default()).unwrap();
    project.write(".env", "overwritten\n");
    project.write("tmp/CartTest/a/out", "written again\n");
    project.write("tmp/log", "saved meanwhile\n");
    fs::remove_dir_all(project.config.root.join(".idea")).unwrap();
    let overwritten = project
        .at(0)
        .keep_overwritten("c", &copies, |path| !path.ends_with("log"))
        .unwrap();
    assert_eq!(
        (overwritten.kept, overwritten.lost),
        (paths(".env .idea/in/a.xml"), vec![])
    );
    let mut store = project.at(0);
    let unasked = store.plan_undo(&work(), 1, TakeBackScope::Own).unwrap();
    assert!(unasked.changes.is_empty());
    let plan = store
        .plan_undo(&work(), 1, TakeBackScope::AlsoUnknown)
        .unwrap();
    store.carry_out(&plan, "", "").unwrap();
    assert_eq!(
        [".env", ".idea/in/a.xml", "tmp/log"].map(|path| project.read(path).unwrap()),
        ["mine\n", "mine\n", "saved meanwhile\n"]
    );
}

#[test]
fn a_file_that_keeps_changing_is_not_copied_for_ever() {
    let project = project();
    let mut copies = Default::default();
    let mut fates = Vec::new();
    for mib in [12, 13, 14] {
        let database = fs::File::create(project.config.root.join("dev.db")).unwrap();
        database.set_len(mib << 20).unwrap();
        let mut store = project.at(0);
        copies = store.copy_ignored(&copies, &Default::default()).unwrap();
        database.set_len(1).unwrap();
        let overwritten = store.keep_overwritten("c", &copies, |_| true).unwrap();
        fates.push([overwritten.kept.len(), overwritten.lost.len()]);
    }
    assert_eq!(fates, [[1, 0], [1, 0], [0, 1]]);
}
