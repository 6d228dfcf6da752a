//! Places, traces and the report; a real project is made in the `session` suite.

use super::report::Checked;
use super::*;
use crate::theme::Theme;
use std::fs;
use std::path::{Path, PathBuf};

/// What a place is refused for.
fn check_taken(above: &Path, name: &str, says: &str) {
    let error = TargetDirectory::find(above, Path::new(name)).expect_err(name);
    assert_eq!(error.code(), "conflict");
    assert!(error.to_string().ends_with(says), "{error}");
}

#[test]
fn a_project_begins_where_nothing_is() {
    let dir = tempfile::tempdir().expect("a directory");
    let top = dir.path().canonicalize().expect("a real path");
    fs::create_dir_all(top.join("empty/.git")).expect("directories");
    fs::create_dir_all(top.join("full/lib")).expect("directories");
    fs::write(top.join("file"), "").expect("a file");
    check_taken(&top, "full", "is not empty");
    check_taken(&top, "file", "is a file");
    let found =
        |cwd: &Path, typed: &str| TargetDirectory::find(cwd, Path::new(typed)).expect(typed);
    let new = found(&top, "work/../work/my_shop/");
    assert_eq!(
        (new.directory, new.app.as_str()),
        (top.join("work/my_shop"), "my_shop")
    );
    let here = found(&top.join("empty"), ".");
    assert_eq!((here.app.as_str(), here.is_here), ("empty", true));
}

#[test]
fn an_umbrella_takes_its_applications_in() {
    let dir = tempfile::tempdir().expect("a directory");
    let top = dir.path().canonicalize().expect("a real path");
    for (apps_path, way_up) in [("apps", "../.."), ("src/elixir", "../../.."), (".", "..")] {
        let mix = format!("defmodule M do\n  def project, do: [apps_path: \"{apps_path}\"]\nend\n");
        fs::write(top.join("mix.exs"), mix).expect("a file");
        let inside = TargetDirectory::find(&top, &Path::new(apps_path).join("shop")).expect("free");
        assert_eq!(inside.umbrella, Some(top.clone()));
        assert_eq!(inside.way_up().as_deref(), Some(way_up));
    }
    fs::remove_file(top.join("mix.exs")).expect("gone");
    let beside = TargetDirectory::find(&top, Path::new("shop")).expect("free");
    assert_eq!(beside.umbrella, None);
}

#[test]
fn traces_go_with_what_failed_and_nothing_else() {
    let dir = tempfile::tempdir().expect("a directory");
    let top = dir.path();
    let write = |keeps: bool| {
        let mut traces = Traces::default();
        let file = top.join("a/shop/lib/shop.ex");
        traces.expect_file(file.clone()).expect("directories");
        traces
            .expect_file(top.join("a/shop/never_written"))
            .expect("directories");
        fs::write(file, "").expect("written");
        if keeps {
            traces.keep();
        }
    };
    write(false);
    assert!(!top.join("a").exists());
    fs::create_dir(top.join("a")).expect("a directory");
    fs::write(top.join("a/mine"), "").expect("written");
    write(false);
    let left: Vec<PathBuf> = fs::read_dir(top.join("a"))
        .expect("a listing")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    assert_eq!(left, [top.join("a/mine")]);
    write(true);
    assert!(top.join("a/shop/lib/shop.ex").is_file());
}

#[test]
fn a_project_that_nobody_compiled_says_so() {
    let report = ProjectReport {
        generator: ProjectGenerator::Mix,
        path: "my shop".into(),
        app: "shop".into(),
        module: "Shop".into(),
        files: Vec::new(),
        checked: Some(Checked::NotRun("Elixir was not found".into())),
        next: vec![format!("cd {}", quoted("my shop"))],
    };
    let text = report.text(Theme { enabled: false });
    assert!(
        text.contains("Not compiled or tested: Elixir was not found"),
        "{text}"
    );
    assert!(text.ends_with("Next:\n  cd 'my shop'"), "{text}");
}
