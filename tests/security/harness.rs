//! Nodes, a project and its people.

use aiex_tests::{Cluster, CommandLine, mix_project, read_lines, run_to_end};
use anyhow::{Context, Result};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;
use tempfile::TempDir;

pub(crate) const WITHIN: Duration = Duration::from_secs(90);

pub(crate) struct Company {
    pub(crate) cluster: Cluster,
    /// Has every role.
    pub(crate) admin: CommandLine,
    pub(crate) project: PathBuf,
    pub(crate) home: TempDir,
}

impl Company {
    pub(crate) fn start(nodes: usize, config: &str) -> Result<Self> {
        Self::start_as(&aiex_tests::binary("aiex-node")?, nodes, config)
    }

    pub(crate) fn start_as(program: &Path, nodes: usize, config: &str) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let (project, cluster) = (
            mix_project(home.path(), "shop")?,
            Cluster::start_as(program, home.path(), nodes, Some(config))?,
        );
        let admin = CommandLine::new(home.path(), &project, cluster.nodes.first())?;
        admin.copy_compiled_scripts()?;
        aiex_tests::wait_until("every node has every shard", WITHIN, || {
            let shards = admin.json("list shards")?;
            Ok(items(&shards["shards"])
                .iter()
                .all(|shard| items(&shard["replicas"]).len() == nodes))
        })?;
        let token = text(
            &admin.json("create token --role lead --role operator --role auditor --role admin")?["token"],
        )?;
        Ok(Self {
            cluster,
            admin: admin.with_token(Some(&token)),
            project,
            home,
        })
    }

    pub(crate) fn token(&self, user: &str, role: &str) -> Result<String> {
        text(
            &self
                .admin
                .json(&format!("create token --user {user} --role {role}"))?["token"],
        )
    }

    pub(crate) fn person(&self, user: &str, role: &str) -> Result<CommandLine> {
        Ok(self
            .admin
            .clone()
            .with_token(Some(&self.token(user, role)?)))
    }

    /// Writes into the project.
    pub(crate) fn write(&self, path: &str, text: impl AsRef<[u8]>) -> Result<()> {
        let path = self.project.join(path);
        std::fs::create_dir_all(path.with_file_name(""))?;
        Ok(std::fs::write(path, text)?)
    }

    pub(crate) fn read(&self, path: &str) -> Result<String> {
        Ok(std::fs::read_to_string(self.project.join(path))?)
    }

    pub(crate) fn records(&self, filter: &str) -> Result<Vec<Value>> {
        Ok(items(
            &self
                .admin
                .json(&format!("list audit --limit 1000 {filter}"))?["records"],
        )
        .to_vec())
    }

    /// Status and body; a POST when there is something to send.
    pub(crate) fn http(
        &self,
        node: usize,
        token: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, String)> {
        let mut curl = self.curl(node, token, path);
        curl.args(["-w", "%{http_code}"]).args(
            body.iter()
                .flat_map(|body| ["--json".to_owned(), body.to_string()]),
        );
        let mut answer = run_to_end(&mut curl)?.stdout;
        Ok((answer.split_off(answer.len() - 3).parse()?, answer))
    }

    pub(crate) fn curl(&self, node: usize, token: &str, path: &str) -> Command {
        let mut curl = Command::new("curl");
        curl.args(["-sg", "--noproxy", "*", "--oauth2-bearer", token])
            .arg(format!("http://{}{path}", self.cluster.nodes[node].address));
        curl
    }
}

/// Command lines whose words have no spaces.
pub(crate) trait Words {
    /// All that it printed, once it has ended with this code.
    fn ends(&self, code: i32, line: &str) -> Result<String>;
    fn json(&self, line: &str) -> Result<Value>;
    /// The id of the session that was changed last.
    fn last_session(&self) -> Result<String> {
        text(&self.json("list sessions")?["sessions"][0]["session_id"])
    }
}

impl Words for CommandLine {
    fn ends(&self, code: i32, line: &str) -> Result<String> {
        let ran = self.run(line.split_whitespace())?;
        Ok(format!(
            "{}{}",
            ran.expect(code).context(line.to_owned())?,
            ran.stderr
        ))
    }

    fn json(&self, line: &str) -> Result<Value> {
        let ran = self.run(line.split_whitespace().chain(["--json"]))?;
        Ok(serde_json::from_str(
            ran.expect(0).context(line.to_owned())?,
        )?)
    }
}

/// A program beside the test; killed when dropped.
pub(crate) struct Background(pub(crate) Child, Receiver<String>);

impl Background {
    pub(crate) fn start(command: &mut Command) -> Result<Self> {
        let mut child = command.stdout(Stdio::piped()).spawn()?;
        let lines = read_lines(&mut child)?;
        Ok(Self(child, lines))
    }

    /// Its next line that has this text.
    pub(crate) fn line_with(&self, text: &str) -> Result<String> {
        let mut others = Vec::new();
        loop {
            match self
                .1
                .recv_timeout(WITHIN)
                .with_context(|| format!("no line has {text:?}: {others:#?}"))?
            {
                line if line.contains(text) => return Ok(line),
                line => others.push(line),
            }
        }
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _may_have_ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn text(value: &Value) -> Result<String> {
    value
        .as_str()
        .map(str::to_owned)
        .context("a text is missing")
}

/// The contents of all files below a directory.
pub(crate) fn contents(path: &Path) -> Result<Vec<Vec<u8>>> {
    if !path.is_dir() {
        return Ok(std::fs::read(path).into_iter().collect());
    }
    Ok(std::fs::read_dir(path)?
        .map(|entry| contents(&entry?.path()))
        .collect::<Result<Vec<_>>>()?
        .concat())
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}
