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
fn whatever_is_unused_has_a_reason_or_a_hint() {
    let top = tempfile::tempdir().unwrap();
    let servers: serde_json::Map<_, _> = (0..=ASKED_MAX)
        .map(|number| (format!("s{number}"), serde_json::json!({"command": "a"})))
        .collect();
    let read = [
        (SETTINGS[0], r#"{"model": "m"}"#.to_owned()),
        (SERVERS, Value::from(servers).to_string()),
    ];
    let unread = UNUSED.map(|(name, _)| (name, String::new()));
    for (name, text) in read.into_iter().chain(unread) {
        let path = top.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let unused = AgentSetup::of_tree(top.path()).unused;
    assert_eq!(unused.len(), UNUSED.len() + 2, "{unused:?}");
    for (what, hint) in unused {
        assert!(!hint.is_empty(), "{what}");
    }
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
        "Task(review)",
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
        setup.warnings[0].ends_with(": Task(review)")
            && setup
                .unreadable
                .as_ref()
                .unwrap()
                .contains("not valid JSON"),
        "{setup:?}"
    );
}
