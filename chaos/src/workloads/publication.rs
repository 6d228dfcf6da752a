//! Tasks that end in a pull request at a real Gitea, while their session's owner is killed.

use crate::history::PublishedTask;
use crate::virtual_network::CLIENT;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, Gitea, read_lines};
use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// An owner dies when its session has shown one of these.
const POINTS: [&str; 4] = [
    "turn_finished",
    r#""job":"publish""#,
    "publish_intended",
    "opening the pull request",
];
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub(crate) fn script() -> Script {
    Script::of_steps([
        Step::tool("run_command", json!({"argv": ["sh", "step.sh"]})),
        Step::text("Done."),
    ])
}

/// A repository at Gitea, and a checkout of it.
pub(crate) struct ForgeProject {
    gitea: Gitea,
    pub(crate) checkout: PathBuf,
    pub(crate) node_config: String,
}

impl ForgeProject {
    pub(crate) fn start(disks: &Path) -> Result<Self> {
        let gitea = Gitea::start_on(CLIENT)?;
        let (checkout, token) = (disks.join("project"), disks.join("forge.token"));
        fs::create_dir_all(&checkout)?;
        fs::write(&token, &gitea.token)?;
        fs::write(checkout.join(".aiex.toml"), "")?;
        fs::write(checkout.join("step.sh"), "echo step >> steps; sleep 1")?;
        let node_config = format!(
            "[[workers.forge]]\nurl = \"{}/acme\"\nkind = \"gitea\"\ntoken = \"file:{}\"\n",
            gitea.url,
            token.display()
        );
        let remote = format!("remote add origin {}.git", gitea.create_repository("shop")?);
        let forge = Self {
            gitea,
            checkout,
            node_config,
        };
        for line in ["init -b main", &remote, "add .", "commit -m First"] {
            forge.git(line)?;
        }
        forge.gitea.push(&forge.checkout, "shop")?;
        forge.git("fetch origin").map(|_| forge)
    }

    /// Sends a task, calls `kill` with its session at the point that `number` picks, and waits for its end.
    pub(crate) fn task(
        &self,
        person: &CommandLine,
        number: usize,
        kill: impl FnOnce(&str) -> Result<()>,
    ) -> Result<PublishedTask> {
        let sent = person
            .run("ask --background --pull-request --yes --json --model scripted work".split(' '))?
            .document()?;
        let session = sent["session_id"]
            .as_str()
            .with_context(|| sent.to_string())?;
        let mut watching = person.spawn(["attach", "session", session, "--json"])?;
        let (lines, point) = (read_lines(&mut watching)?, POINTS[number % POINTS.len()]);
        let reached = std::iter::from_fn(|| lines.recv_timeout(SILENCE_MAX).ok())
            .find(|it| it.contains(point));
        watching.kill().and_then(|()| watching.wait())?;
        reached.with_context(|| format!("task {session} did not reach {point}"))?;
        kill(session)?;
        person.run(["show", "worker", session, "--wait"])?;
        let shown = person
            .run(["show", "worker", session, "--json"])?
            .document()?;
        self.git("fetch origin")?;
        let branch = format!("aiex/{session}");
        let lines = |command| {
            Vec::from_iter(
                self.git(command)
                    .unwrap_or_default()
                    .lines()
                    .map(str::to_owned),
            )
        };
        let pulls = self
            .gitea
            .api("GET", "/repos/acme/shop/pulls?state=all", Value::Null)?;
        let own = pulls
            .as_array()
            .into_iter()
            .flatten()
            .filter(|it| it["head"]["ref"] == *branch);
        let text = |it: &Value| it.as_str().unwrap_or_default().to_owned();
        let (log, file) = (
            format!("rev-list main..origin/{branch}"),
            format!("show origin/{branch}:steps"),
        );
        Ok(PublishedTask {
            session: session.to_owned(),
            state: text(&shown["state"]),
            commit: text(&shown["commit"]),
            pull_request: text(&shown["pull_request"]),
            commits: lines(&log),
            pull_requests: own.map(|it| text(&it["html_url"])).collect(),
            effects: lines(&file).len(),
        })
    }

    fn git(&self, line: &str) -> Result<String> {
        self.gitea
            .git(&self.checkout, &Vec::from_iter(line.split(' ')))
    }
}
