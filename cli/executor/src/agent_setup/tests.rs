//! What is taken from the settings of other agents.

use super::*;

#[test]
fn a_managed_deny_list_holds_and_is_not_one_that_a_worker_gets() {
    let top = tempfile::tempdir().unwrap();
    std::fs::create_dir(top.path().join(".claude")).unwrap();
    let managed = top.path().join("managed-settings.json");
    for file in [&managed, &top.path().join(SETTINGS[0])] {
        let name = file.file_name().unwrap().display();
        let settings =
            serde_json::json!({"permissions": {"deny": [format!("Read(./keys/{name})")]}});
        std::fs::write(file, settings.to_string()).unwrap();
    }
    let mut setup = AgentSetup::of_tree(top.path());
    setup.add_managed(&managed, top.path(), None);
    let is_denied = |path: &str| {
        setup
            .deny_list
            .unreadable
            .iter()
            .any(|rule| rule.covers(path))
    };
    assert!(is_denied("keys/managed-settings.json") && is_denied("keys/settings.json"));
    assert_eq!(setup.list_files, [SETTINGS[0], managed.to_str().unwrap()]);
}

#[test]
fn every_unused_setting_is_named() {
    let file = serde_json::json!({"model": "m", "theme": "dark", "permissions": {
        "allow": [], "deny": [], "defaultMode": "plan", "disableAutoMode": "disable",
    }});
    let mut setup = AgentSetup::default();
    setup.add_unused_settings("s", &file);
    assert_eq!(
        Vec::from_iter(setup.unused.iter().map(|(what, _)| what.as_str())),
        [
            "s: permissions.defaultMode",
            "s: model, permissions.disableAutoMode"
        ]
    );
}

#[test]
fn denied_paths_are_those_of_the_project_below_the_settings() {
    let top = tempfile::tempdir().unwrap();
    for folder in [".git", ".claude", "shop"] {
        std::fs::create_dir(top.path().join(folder)).unwrap();
    }
    let deny = [
        "Read(./shop/keys/**)",
        "Read(./.env)",
        "Read(//**/*.pem)",
        "Read(dump.sql)",
        "Read(~/.ssh/**)",
        "Read(a[bc])",
    ];
    std::fs::write(
        top.path().join(SETTINGS[0]),
        format!(
            "\u{feff}{}\r\n",
            serde_json::json!({"permissions": {"deny": deny}})
        ),
    )
    .unwrap();
    std::fs::write(top.path().join(SETTINGS[1]), "{deny}").unwrap();
    let setup = AgentSetup::read(&top.path().join("shop"), Some(Path::new("/nowhere")));
    let is_denied = |path: &str| setup.deny_list.unreadable.iter().any(|it| it.covers(path));
    assert_eq!(
        [
            "keys/a/b",
            ".env",
            "a.pem",
            "priv/a.pem",
            "priv/dump.sql",
            "lib/keys/a",
            ".env.example"
        ]
        .map(is_denied),
        [true, true, true, true, true, false, false]
    );
    assert!(
        setup.warnings[0].ends_with(": Read(a[bc])")
            && setup
                .unreadable
                .as_ref()
                .unwrap()
                .contains("not valid JSON"),
        "{setup:?}"
    );
}
