//! What may be overwritten, and what may not.

use super::*;
use std::os::unix::fs::PermissionsExt as _;

#[test]
fn a_page_is_private_and_can_be_written_again() {
    let dir = tempfile::tempdir().expect("a directory");
    let write = |text: &str| {
        let file = PageFile::new(Path::new("report.html"), dir.path())?;
        file.write(&format!("<html>{GENERATOR}0\">{text}"))
    };
    write("one").expect("new");
    write("two").expect("again");
    let path = dir.path().join("report.html");
    let text = fs::read_to_string(&path).expect("the page");
    assert!(text.ends_with("two"), "{text}");
    let mode = fs::metadata(&path).expect("a file").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert_eq!(fs::read_dir(dir.path()).expect("a listing").count(), 1);
}

#[test]
fn what_is_somebody_elses_stays() {
    let dir = tempfile::tempdir().expect("a directory");
    let top = dir.path();
    fs::write(top.join("index.html"), "<html>mine</html>").expect("a file");
    fs::write(top.join("empty.html"), "").expect("a file");
    fs::create_dir(top.join("doc")).expect("a directory");
    std::os::unix::fs::symlink("index.html", top.join("link.html")).expect("a link");
    for (name, needle) in [
        ("index.html", "is not a report written by"),
        ("empty.html", "is not a report written by"),
        ("link.html", "is not a report written by"),
        ("/dev/null", "is not a report written by"),
        ("doc", "is a directory"),
        ("absent/report.html", "cannot write into"),
        ("index.html/report.html", "cannot write"),
        ("doc/..", "is a directory"),
    ] {
        let error = PageFile::new(Path::new(name), top).expect_err(name);
        assert!(error.to_string().contains(needle), "{name}: {error}");
        assert_eq!(error.exit().code(), 1, "{name}");
        assert!(!error.hint().is_empty(), "{name}");
    }
    let kept = fs::read_to_string(top.join("index.html")).expect("the file");
    assert_eq!(kept, "<html>mine</html>");
}
