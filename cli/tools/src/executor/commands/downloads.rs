//! What fetching dependencies and asset tools needs. Hex is asked for its repositories; Git addresses are read from the
//! text, as `mix.exs` may not run before a yes. A host that is missed here is named when the proxy refuses it.

use std::{path::Path, sync::LazyLock};

use aiex_contract::Need;
use aiex_project::{WalkFilter, WorkspacePath, walk};
use aiex_verify::obstacles::HostMachine;
use regex::bytes::Regex;

use super::super::Executor;
use crate::{egress::HexRepository, git_words::has};

const QUESTION: &str = include_str!("hex_repositories.exs");
const FETCHING_TASKS: &str =
    "deps.get deps.update setup igniter.install igniter.add igniter.upgrade";
const NPM: &str = "registry.npmjs.org";
/// The packages that download a program, and from where.
const ASSET_TOOLS: [(&str, &[&str]); 2] = [
    ("esbuild", &[NPM]),
    (
        "tailwind",
        &["github.com", "release-assets.githubusercontent.com"],
    ),
];
static DECLARED: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"(?m-u)^[^#\n]*?\bgit(hub|):\s*"([^"]+)""#).ok());

/// True when one of the commands moves the checkouts of Git dependencies.
pub(super) fn fetches_dependencies(parts: &[Vec<String>]) -> bool {
    runs_task(parts, FETCHING_TASKS)
}

fn runs_task(parts: &[Vec<String>], tasks: &str) -> bool {
    parts.iter().any(|words| match &words[..] {
        [mix, task, rest @ ..] if mix == "mix" => {
            has(tasks, task)
                || task == "do" && rest.iter().any(|it| has(tasks, it.trim_end_matches(',')))
        }
        _ => false,
    })
}

impl Executor {
    pub(super) fn download_needs(&self, parts: &[Vec<String>]) -> Vec<Need> {
        let mut needs = Vec::new();
        if self.has_network() {
            return needs;
        }
        let declared = std::cell::LazyCell::new(|| self.texts_named("mix.exs"));
        let fetches = fetches_dependencies(parts);
        if fetches || runs_task(parts, "hex.outdated hex.audit") {
            let locked = self.texts_named("mix.lock");
            needs.extend(self.hex_needs(&format!("{}{locked}", *declared)));
            let addresses = self
                .git_addresses(&declared, &locked, runs_task(parts, "deps.update"))
                .into_iter()
                .filter(|_| fetches);
            // SSH needs the person's keys
            needs.extend(addresses.map(|it| Need::host_of_url(&it).unwrap_or(Need::Outside)));
        }
        needs.extend(Need::host("hex.pm").filter(|_| runs_task(parts, "hex.info hex.search")));
        for (tool, hosts) in ASSET_TOOLS {
            let is_missing =
                || declared.contains(&format!(":{tool}")) && !self.has_build_tool(tool);
            if runs_task(parts, &format!("{tool}.install"))
                || runs_task(
                    parts,
                    &format!("{tool} setup assets.setup assets.build assets.deploy"),
                ) && is_missing()
            {
                needs.extend(hosts.iter().filter_map(|it| Need::host(it)));
            }
        }
        let installs = |words: &Vec<String>| {
            has("npm pnpm bun", &words[0])
                && words.iter().any(|it| has("install i ci add update", it))
        };
        needs.extend(Need::host(NPM).filter(|_| parts.iter().any(installs)));
        needs
    }

    fn hex_needs(&self, project: &str) -> Vec<Need> {
        let mut repositories = self.hex_repositories();
        repositories.retain(|it| {
            it.name == "hexpm"
                || it
                    .name
                    .rsplit(':')
                    .next()
                    .is_some_and(|name| project.contains(name))
        });
        // after `mix hex.user auth`, Hex renews its own tokens
        let has_key = repositories
            .iter()
            .any(|it| it.name.starts_with("hexpm:") && it.has_key());
        if !has_key && (project.contains("\"hexpm:") || project.contains(", organization:")) {
            return vec![Need::Outside];
        }
        let hosts = repositories
            .iter()
            .filter_map(|it| Need::host_of_url(&it.url));
        hosts
            .chain(
                repositories
                    .iter()
                    .any(|it| !it.is_public_hexpm())
                    .then_some(Need::Hex),
            )
            .collect()
    }

    /// Empty without Hex. Asked far from the project, whose files the VM would otherwise load.
    pub(super) fn hex_repositories(&self) -> Vec<HexRepository> {
        let Ok(toolchain) = self.toolchain() else {
            return Vec::new();
        };
        let places = toolchain
            .places
            .iter()
            .map(|(name, place)| format!("{name}={}", place.display()));
        let words = Vec::from_iter(places.chain([format!("PATH={}", self.path_inside().text())]));
        let words = Vec::from_iter(
            words
                .iter()
                .map(String::as_str)
                .chain(["elixir", "-e", QUESTION]),
        );
        let answer = self.ask_machine_in(Path::new("/"), Path::new("/usr/bin/env"), &words);
        answer
            .iter()
            .flat_map(|it| it.stdout.lines())
            .filter_map(HexRepository::read)
            .collect()
    }

    /// Without those that are checked out at their locked commit, unless they are to be updated or `mix.exs` wants another.
    fn git_addresses(&self, declared: &str, locked: &str, updates: bool) -> Vec<String> {
        let found = DECLARED
            .iter()
            .flat_map(|it| it.captures_iter(declared.as_bytes()));
        let mut addresses = Vec::from_iter(found.map(|it| match String::from_utf8_lossy(&it[2]) {
            address if it[1].is_empty() => address.into_owned(),
            name => format!("https://github.com/{name}.git"),
        }));
        for line in locked.lines().filter(|it| it.contains("{:git,")) {
            let [name, address, commit, options @ ..] =
                &Vec::from_iter(line.split('"').skip(1).step_by(2))[..]
            else {
                continue;
            };
            let head = WorkspacePath::parse(&format!("deps/{name}/.git/HEAD"))
                .and_then(|it| self.workspace.project().read_text(&it));
            let is_redeclared = addresses.iter().any(|it| it == address)
                && !options
                    .iter()
                    .all(|it| declared.contains(&format!("\"{it}\"")));
            addresses.retain(|it| it != address);
            if updates || is_redeclared || !head.is_ok_and(|it| it.content.trim() == *commit) {
                addresses.push((*address).to_owned());
            }
        }
        addresses
    }

    fn texts_named(&self, name: &str) -> String {
        let root = self.workspace.project();
        let files = walk(root, &WorkspacePath::root(), WalkFilter::Sources)
            .unwrap_or_default()
            .files;
        let named = files.iter().filter(|it| {
            Path::new(it.as_str()).ends_with(name) && !it.as_str().starts_with("test/")
        });
        named
            .flat_map(|it| root.read_text(it))
            .map(|it| it.content + "\n")
            .collect()
    }
}
