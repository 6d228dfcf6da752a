//! Which remotes get the token.

use aiex_forge::{repository_url, without_credentials};

#[test]
fn every_form_of_a_remote_gives_the_same_url() {
    for remote in [
        "https://git.test/acme/app",
        "https://ann:p@ss@GIT.test:443/Acme/app.git/",
        "http://git.test/acme/app",
        "ssh://git@git.test:2222/acme/app.git",
        "git@git.test:acme/app.git",
        "git.test:/acme/app",
    ] {
        for forge in ["https://git.test/acme/", "https://git.test/acme/app.git"] {
            assert_eq!(
                repository_url(remote, forge).as_deref(),
                Some("https://git.test/acme/app"),
                "{remote}"
            );
        }
    }
    let nested = "http://git.test:3000/a/b/c";
    assert_eq!(
        repository_url(nested, "http://git.test:3000").as_deref(),
        Some(nested)
    );
}

#[test]
fn a_remote_outside_the_prefix_gives_none() {
    let paths = [
        "acme",
        "acme2/app",
        "acme/../b/app",
        "acme/...git",
        "acme/%2e%2e/app",
        "acme//app",
        "acme/app?x",
        "acme/app#x",
        "acme/a\\b",
        "acme/app\n",
    ];
    let origins = [
        "https://git.test.other.test",
        "https://git.test@other.test",
        "https://other.test#@git.test",
        "https://git.test:8443",
        "file://git.test",
        "ext::git.test:",
        "",
    ];
    let paths = paths.map(|path| format!("https://git.test/{path}"));
    for remote in paths
        .into_iter()
        .chain(origins.map(|origin| format!("{origin}/acme/app")))
    {
        assert_eq!(
            repository_url(&remote, "https://git.test/acme"),
            None,
            "{remote}"
        );
    }
}

#[test]
fn credentials_are_removed() {
    for (remote, expected) in [
        (
            "https://ann:p/s@s@git.test/a/b.git",
            "https://git.test/a/b.git",
        ),
        ("https://git.test/a/b?token=x", "https://git.test/a/b"),
        ("git@git.test:a/b", "git.test:a/b"),
        ("/srv/a@b", "/srv/a@b"),
    ] {
        assert_eq!(without_credentials(remote), expected);
    }
}
