//! The example of the manual decides as the manual says.

use crate::AccessKind::{Command, Model, Read, Tool, Write};
use crate::{AccessRequest, TeamPolicy};

const EXAMPLE: &str = include_str!("../../../docs/policy.example.toml");
const ROLES: [&str; 2] = ["developer", "lead"];
const HOUR_MS: i64 = 3_600_000;

/// Hours count from a Thursday's midnight in UTC.
#[rustfmt::skip]
const CASES: &[(&str, &str, i64, crate::AccessKind, &str, &str)] = &[
    ("role:developer", "shop", 12, Read, "lib/a.ex", "allowed"),
    ("role:developer", "shop", 12, Read, "config/prod.exs", "denied"),
    ("role:developer", "shop", 12, Write, "priv/a.PEM", "denied"),
    ("role:lead", "shop", 12, Read, "config/prod.exs", "allowed"),
    ("role:lead", "shop", 12, Write, "priv/repo/migrations/1.exs", "needs approval by 2"),
    ("role:lead", "shop", 12, Command, "mix test", "allowed"),
    ("role:lead", "shop", 12, Command, "curl x", "denied"),
    ("role:lead", "shop", 12, Command, "mix deps.get", "allowed, may reach repo.hex.pm"),
    ("team:payments", "billing", 12, Model, "local/qwen", "allowed"),
    ("team:payments", "billing", 12, Model, "openai/gpt", "denied"),
    ("role:lead", "billing", 12, Model, "local/qwen", "denied"),
    ("role:lead", "acme/billing#api", 12, Tool, "verify", "denied"),
    ("role:lead", "shop", 12, Read, "deps/castore/a.pem", "allowed"),
    ("user:ci", "shop", 12, Tool, "run_command", "allowed"),
    ("user:ci", "shop", 17, Tool, "run_command", "denied"),
    ("user:ci", "shop", 30, Tool, "run_command", "denied"),
    ("user:ci", "shop", 31, Tool, "run_command", "allowed"),
    ("user:ci", "shop", 48, Tool, "run_command", "denied"),
    ("user:ci", "shop", 66, Tool, "run_command", "allowed"),
    ("user:ci", "shop", 72, Tool, "run_command", "allowed"),
    ("user:ci", "shop", 96, Tool, "run_command", "denied"),
    ("role:lead", "Acme/Billing", 12, Tool, "verify", "denied"),
];

#[test]
fn the_example_decides_by_path_person_project_and_time() {
    let policy = TeamPolicy::parse(EXAMPLE, &ROLES).unwrap();
    for (who, project, hour, kind, name, expected) in CASES.iter().copied() {
        let request = AccessRequest {
            who: vec![who.into()],
            project: project.into(),
            at_unix_ms: hour * HOUR_MS,
            deed: vec![(kind, name.into())].into(),
        };
        let ruling = policy.decide(request);
        assert_eq!(ruling.summary(), expected, "{ruling:?}");
    }
}

#[test]
fn only_a_tool_that_can_have_a_network_is_said_to_reach_a_host() {
    let policy = TeamPolicy::parse(EXAMPLE, &ROLES).unwrap();
    for (tool, hosts) in [("run_command", 1), ("verify", 0)] {
        let request = AccessRequest {
            deed: vec![(Tool, tool.into()), (Command, "mix deps.get".into())].into(),
            ..AccessRequest::default()
        };
        assert_eq!(policy.decide(request).restrictions.hosts.len(), hosts);
    }
}

#[test]
fn a_script_is_judged_by_its_parts() {
    const RULES: &str = r#"
        [[rule]]
        name = "known"
        effect = "deny"
        action = "command"
        on = ["*"]
        except = ["sh -c *", "mix *", "tail *", "env *"]
        [[rule]]
        name = "data"
        effect = "deny"
        action = "command"
        on = ["mix ecto.drop*"]
        [[rule]]
        name = "fetch"
        effect = "allow"
        action = "connect"
        on = ["hex"]
        commands = ["*mix deps.get*"]
    "#;
    let policy = TeamPolicy::parse(RULES, &ROLES).unwrap();
    for (script, expected) in [
        ("mix test | tail -3", "allowed"),
        ("mix test | curl x", "denied"),
        ("mix test $(curl x)", "denied"),
        ("mix test > lib/a.ex", "denied"),
        ("mix test && mix 'ecto.drop'", "denied"),
        ("env A=1 mix ecto.drop", "denied"),
        ("mix deps.get", "allowed, may reach hex"),
        ("mix deps.get; mix run a.exs", "allowed"),
    ] {
        let arguments = serde_json::json!({"argv": ["sh", "-c", script]}).to_string();
        let request = AccessRequest {
            deed: crate::Deed::of_call("run_command", &arguments),
            ..AccessRequest::default()
        };
        assert_eq!(policy.decide(request).summary(), expected, "{script}");
    }
}

#[test]
fn what_arguments_do_not_name_is_left_to_the_executor() {
    let restrictions = TeamPolicy::parse(EXAMPLE, &ROLES)
        .unwrap()
        .decide(AccessRequest::default())
        .restrictions;
    assert!(restrictions.unreadable[0].covers("config/prod.exs"));
    assert!(restrictions.unwritable[0].covers("priv/repo/migrations/1.exs"));
}

#[test]
fn grants_are_forbidden_by_pattern() {
    let policy = TeamPolicy::parse(EXAMPLE, &ROLES).unwrap();
    let ungranted = policy
        .decide(AccessRequest::default())
        .restrictions
        .ungranted;
    for (grant, is_forbidden) in [
        ("service localhost:5432", false),
        ("service localhost:6379", true),
        ("variable AWS_SECRET_ACCESS_KEY", true),
        ("variable DATABASE_URL", false),
    ] {
        assert_eq!(ungranted[0].covers(grant), is_forbidden, "{grant}");
    }
    assert!(policy.names_grants());
}

#[test]
fn a_rule_that_cannot_work_is_refused() {
    for (sound, wrong, told) in [
        ("role:lead", "role:led", "is not user:NAME"),
        ("*.pem", "*.{pem,key}", "its only wildcard"),
        ("config/prod.exs", "../config", "relative to the project"),
        (
            "config/prod.exs",
            "config//prod.exs",
            "write it as \"/config/prod.exs\"",
        ),
        ("*.pem", "key?.pem", "\"key?.pem\" is invalid"),
        ("\"allow\"", "\"deny\"", "used together"),
        ("repo.hex.pm", "https://repo.hex.pm", "takes HOST"),
        ("local/*", "large", "PROVIDER/MODEL"),
        ("variable AWS_*", "AWS_*", "a grant is"),
        ("18:00", "6pm", "hours look like"),
        ("except_who", "unless", "unknown field `unless`"),
    ] {
        let error = TeamPolicy::parse(&EXAMPLE.replace(sound, wrong), &ROLES).unwrap_err();
        assert!(error.to_string().contains(told), "{error}");
    }
}

#[test]
fn an_address_is_restricted_in_any_case() {
    let policy =
        TeamPolicy::parse(&EXAMPLE.replace("user:ci", "user:ci@example.com"), &ROLES).unwrap();
    let request = AccessRequest {
        who: vec!["user:CI@Example.com".into()],
        deed: vec![(Tool, "run_command".into())].into(),
        ..AccessRequest::default()
    };
    assert_eq!(policy.decide(request).summary(), "denied");
}

#[test]
fn rules_against_tests_or_commands_also_forbid_evaluation() {
    for (action, on, expected) in [
        ("tool", "run_tests", "denied"),
        ("tool", "run_command", "denied"),
        ("command", "mix test", "denied"),
        ("command", "mix run", "denied"),
        ("risk", "command", "denied"),
        ("command", "curl", "allowed"),
    ] {
        let rule =
            format!("[[rule]]\nname = 'r'\neffect = 'deny'\naction = '{action}'\non = ['{on}']");
        let request = AccessRequest {
            deed: crate::Deed::of_call("evaluate", r#"{"code": "1"}"#),
            ..AccessRequest::default()
        };
        assert_eq!(
            TeamPolicy::parse(&rule, &ROLES)
                .unwrap()
                .decide(request)
                .summary(),
            expected,
            "{on}"
        );
    }
}

#[test]
fn the_projects_of_a_radar_rule_are_among_the_names_to_check() {
    let rule = "rule = [{name = 'r', effect = 'deny', action = 'radar', on = ['shop']}]";
    let names = TeamPolicy::parse(rule, &ROLES).unwrap().names();
    assert_eq!(Vec::from_iter(names), ["project:shop"]);
}

#[test]
fn a_redacted_denial_stays_one_and_quotes_no_part_of_the_secret() {
    // the rule no longer matches once the secret is hidden
    let rule = r#"rule = [{ name = "r", effect = "deny", action = "command", on = ["*live_*"] }]"#;
    let policy = TeamPolicy::parse(rule, &ROLES).unwrap();
    let secret = "live_0123456789abcdefghij";
    // the explanation cuts the longer line within the secret
    for padding in [1, 180] {
        let line = format!("deploy {} {secret}", "x".repeat(padding));
        let ruling = policy.decide(AccessRequest {
            deed: vec![(Command, line)].into(),
            ..AccessRequest::default()
        });
        assert!(ruling.explanation().contains("live_"), "{ruling:?}");
        let recorded = ruling.redacted(|name| Some(name.replace(secret, "HIDDEN")));
        assert_eq!(recorded.summary(), "denied");
        assert!(recorded.explanation().contains("x HIDDEN` is denied by"));
        assert!(!format!("{recorded:?}").contains("live_"), "{recorded:?}");
    }
}
