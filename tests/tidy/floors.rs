//! A crate imports only from a strictly lower floor, and each outside package has one door.

use crate::tidy::repository::packages;
use anyhow::Result;

/// Where a crate stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Side {
    People,
    Node,
    Cluster,
    /// Suites and tools that may look at everything.
    Outside,
}

/// The house of `docs/architecture.md`: crate, side, floor, pure.
const HOUSE: &[(&str, Side, u8, bool)] = &[
    ("aiex-contract", Side::People, 0, true),
    ("aiex-proto", Side::People, 1, false),
    ("aiex-secret", Side::Node, 0, true),
    ("aiex-session", Side::Node, 1, true),
    ("aiex-syntax", Side::Node, 0, true),
    ("aiex-reading", Side::Node, 1, true),
    ("aiex-graph", Side::Node, 2, true),
    ("aiex-findings", Side::Node, 3, true),
    ("aiex-refactorings", Side::Node, 3, true),
    ("aiex-testing", Side::Node, 4, true),
    ("aiex-generation", Side::Node, 3, true),
    ("aiex-explanation", Side::Node, 4, true),
    ("aiex-analysis", Side::Node, 5, true),
    ("aiex-dialect", Side::Node, 0, true),
    ("aiex-tool-calls", Side::Node, 1, true),
    ("aiex-project", Side::People, 3, false),
    ("aiex-sandbox", Side::People, 4, false),
    ("aiex-verify", Side::People, 5, false),
    ("aiex-tools", Side::People, 6, false),
    ("aiex-checkpoints", Side::People, 1, false),
    ("aiex-project-files", Side::Node, 0, false),
    ("aiex-destination", Side::Node, 0, false),
    ("aiex-forge", Side::Node, 1, false),
    ("aiex-mcp", Side::Node, 6, false),
    ("aiex-audit", Side::Node, 0, true),
    ("aiex-redaction", Side::Node, 0, true),
    ("aiex-policy", Side::Node, 2, true),
    ("aiex-identity", Side::Node, 2, false),
    ("aiex-audit-trail", Side::Node, 4, false),
    ("aiex-security", Side::Node, 1, false),
    ("aiex-profile", Side::Node, 0, false),
    ("aiex-telemetry", Side::Node, 0, false),
    ("aiex-atomic-file", Side::Cluster, 0, false),
    ("aiex-placement", Side::Cluster, 0, true),
    ("aiex-quota", Side::Cluster, 0, true),
    ("aiex-storage", Side::Cluster, 0, false),
    ("aiex-context", Side::Node, 3, false),
    ("aiex-radar", Side::Node, 3, true),
    ("aiex-llm", Side::Node, 2, false),
    ("aiex-consensus", Side::Cluster, 1, false),
    ("aiex-membership", Side::Cluster, 1, false),
    ("aiex-coordinator", Side::Cluster, 2, false),
    ("aiex-agent", Side::Node, 6, false),
    ("aiex-journal", Side::Node, 3, false),
    ("aiex-budget", Side::Node, 3, false),
    ("aiex-client", Side::People, 4, false),
    ("aiex-executor", Side::People, 7, false),
    ("aiex-code-map", Side::Node, 0, true),
    ("aiex-display", Side::Node, 2, true),
    ("aiex-recent-metrics", Side::Node, 2, false),
    ("aiex-console", Side::Node, 3, false),
    ("aiex-governance", Side::Node, 7, false),
    ("aiex-api", Side::Node, 8, false),
    ("aiex-launcher", Side::Node, 4, false),
    ("aiex-worker", Side::People, 8, false),
    ("aiex", Side::People, 9, false),
    ("aiex-node", Side::Node, 9, false),
    ("aiex-tests", Side::Outside, 9, false),
    ("aiex-scripted-dialects", Side::Outside, 0, true),
    ("aiex-scripted-provider", Side::Outside, 0, false),
    ("aiex-soak", Side::Outside, 0, false),
    ("aiex-retrieval", Side::Outside, 2, false),
    ("aiex-behaviour", Side::Outside, 1, false),
    ("aiex-bench", Side::Outside, 9, false),
    ("aiex-chaos", Side::Outside, 9, false),
];

/// What the terminal program may see of our own crates.
const PEOPLE_MAY_SEE: &[&str] = &[
    "aiex-atomic-file",
    "aiex-worker",
    "aiex-code-map",
    "aiex-display",
    "aiex-contract",
    "aiex-proto",
    "aiex-client",
    "aiex-tool-calls",
    "aiex-tools",
    "aiex-project",
    "aiex-sandbox",
    "aiex-verify",
    "aiex-executor",
    "aiex-checkpoints",
    "aiex-project-files",
    "aiex-forge",
    "aiex-mcp",
    "aiex-analysis",
    "aiex-syntax",
    "aiex-reading",
    "aiex-graph",
    "aiex-destination",
    "aiex-secret",
    "aiex-audit",
    "aiex-policy",
    "aiex-session",
];

/// Outside package and the only crates that may name it.
const DOORS: &[(&str, &[&str])] = &[
    (
        "prost",
        &["aiex-proto", "aiex-client", "aiex-consensus", "aiex-bench"],
    ),
    (
        "tree-sitter",
        &[
            "aiex-syntax",
            "aiex-reading",
            "aiex-graph",
            "aiex-findings",
            "aiex-refactorings",
            "aiex-testing",
            "aiex-analysis",
            "aiex-bench",
        ],
    ),
    ("tree-sitter-elixir", &["aiex-syntax", "aiex-bench"]),
    ("icu_normalizer", &["aiex-refactorings"]),
    ("icu_properties", &["aiex-refactorings"]),
    ("ratatui", &["aiex"]),
    ("aws-config", &["aiex-llm"]),
    ("aws-sigv4", &["aiex-llm"]),
    ("pulldown-cmark", &["aiex", "aiex-console"]),
    ("maud", &["aiex-code-map", "aiex-console"]),
    ("landlock", &["aiex-sandbox"]),
    ("seccompiler", &["aiex-sandbox"]),
    ("aes-gcm", &["aiex-security"]),
    ("rcgen", &["aiex-security"]),
    ("metrics-exporter-prometheus", &["aiex-telemetry"]),
    ("tracing-opentelemetry", &["aiex-telemetry"]),
    ("pprof", &["aiex-profile"]),
    ("backtrace", &["aiex-profile"]),
    ("tiktoken", &["aiex-context"]),
    ("rmcp", &["aiex-mcp"]),
    ("rusty-s3", &["aiex-audit-trail"]),
    ("kube", &["aiex-launcher"]),
    ("ring", &["aiex-launcher", "aiex-audit", "aiex-identity"]),
    (
        "reqwest",
        &[
            // asks for a provider's models before there is a node
            "aiex",
            "aiex-tools",
            "aiex-launcher",
            "aiex-llm",
            "aiex-identity",
            "aiex-audit-trail",
            "aiex-forge",
            "aiex-mcp",
            "aiex-telemetry",
            "aiex-tests",
        ],
    ),
    ("minijinja", &["aiex-llm"]),
    (
        "axum",
        &["aiex-console", "aiex-api", "aiex-scripted-provider"],
    ),
    ("chitchat", &["aiex-membership"]),
    ("hashring", &["aiex-placement"]),
    ("rocksdb", &["aiex-storage"]),
    ("openraft", &["aiex-consensus"]),
    ("openraft-rt-tokio", &["aiex-consensus"]),
    (
        "tonic",
        &[
            "aiex-api",
            "aiex-governance",
            "aiex-console",
            "aiex-client",
            "aiex-consensus",
            "aiex-proto",
            "aiex-bench",
            "aiex-chaos",
            "aiex-tests",
        ],
    ),
    (
        "clap",
        &[
            "aiex",
            "aiex-node",
            "aiex-scripted-provider",
            "aiex-retrieval",
            "aiex-bench",
            "aiex-chaos",
            "aiex-behaviour",
        ],
    ),
];

/// Packages a pure crate may never name.
const IMPURE: &[&str] = &[
    "tokio",
    "tokio-stream",
    "tokio-util",
    "rand",
    "reqwest",
    "tonic",
    "rustix",
];

fn place(name: &str) -> Option<(Side, u8, bool)> {
    HOUSE
        .iter()
        .find(|(crate_name, ..)| *crate_name == name)
        .map(|(_, side, floor, pure)| (*side, *floor, *pure))
}

#[test]
fn every_crate_has_a_place() -> Result<()> {
    let homeless: Vec<String> = packages()?
        .into_iter()
        .map(|package| package.name)
        .filter(|name| place(name).is_none())
        .collect();
    assert!(
        homeless.is_empty(),
        "add to the house in tests/tidy/floors.rs: {homeless:?}"
    );
    Ok(())
}

#[test]
fn arrows_point_down() -> Result<()> {
    let mut wrong = Vec::new();
    for package in packages()? {
        let Some((side, floor, _)) = place(&package.name) else {
            continue;
        };
        for target in package
            .dependencies
            .iter()
            .filter(|name| name.starts_with("aiex"))
        {
            let Some((to_side, to_floor, _)) = place(target) else {
                continue;
            };
            if let Some(reason) = forbidden(side, floor, target, to_side, to_floor) {
                wrong.push(format!("{} -> {target}: {reason}", package.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn the_server_imports_nothing_from_cli() -> Result<()> {
    let packages = packages()?;
    let below = |top: &'static str| {
        packages
            .iter()
            .filter(move |it| it.manifest.starts_with(top))
    };
    let of_cli: Vec<_> = below("cli").map(|it| it.name.as_str()).collect();
    assert!(of_cli.contains(&"aiex-tools"), "{of_cli:?}");
    for package in below("node").chain(below("coordinator")) {
        for name in package.dependencies.iter().chain(&package.dev_dependencies) {
            assert!(
                !of_cli.contains(&name.as_str()),
                "{} -> {name}",
                package.name
            );
        }
    }
    Ok(())
}

fn forbidden(
    side: Side,
    floor: u8,
    target: &str,
    to_side: Side,
    to_floor: u8,
) -> Option<&'static str> {
    match (side, to_side) {
        (Side::Outside, _) => None,
        (_, Side::Outside) => Some("the product never stands on a suite"),
        (Side::Cluster, to) if to != Side::Cluster => Some("the cluster knows nothing of the node"),
        (Side::People, _) if !PEOPLE_MAY_SEE.contains(&target) => Some(
            "the people side sees the contract, the client, the tools, checkpoints, MCP, the analysis, the audit formats and how secrets are saved only",
        ),
        _ if to_floor >= floor => Some("not a strictly lower floor"),
        _ => None,
    }
}

#[test]
fn each_outside_package_has_one_door() -> Result<()> {
    let mut wrong = Vec::new();
    for package in packages()? {
        for (outside, doors) in DOORS {
            let uses = package.dependencies.iter().any(|name| name == outside);
            if uses && !doors.contains(&package.name.as_str()) {
                wrong.push(format!(
                    "{} uses {outside}; its door is {doors:?}",
                    package.name
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn a_crate_has_one_integration_executable() -> Result<()> {
    // The first replaces the C library's clock; the second needs its own `main`.
    const APART: [&str; 2] = ["simulation", "relaunched"];
    for package in packages()? {
        let mut tests = package.integration_tests;
        tests.retain(|it| !APART.contains(&it.as_str()));
        assert!(
            tests.len() <= 1,
            "{}: make these modules of one executable: {tests:?}",
            package.name
        );
    }
    Ok(())
}

#[test]
fn pure_crates_stay_pure() -> Result<()> {
    let mut wrong = Vec::new();
    for package in packages()? {
        if !matches!(place(&package.name), Some((_, _, true))) {
            continue;
        }
        for name in package
            .dependencies
            .iter()
            .filter(|name| IMPURE.contains(&name.as_str()))
        {
            wrong.push(format!("{} is pure and uses {name}", package.name));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    Ok(())
}
