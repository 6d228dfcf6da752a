//! The commands of an operator and an auditor, run as the real `aiex`.

use aiex_tests::{CommandLine, Node, Ran};
use anyhow::{Context as _, Result};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// How long a command is repeated while it fails.
const TRY_LIMIT: Duration = Duration::from_secs(120);
const RETRY_AFTER: Duration = Duration::from_millis(500);
const BACKUPS: &str = "backups";

/// Has every role, and works in one folder.
#[derive(Clone)]
pub(crate) struct Operator {
    terminal: CommandLine,
    folder: PathBuf,
    binaries: PathBuf,
}

impl Operator {
    pub(crate) fn new(
        folder: &Path,
        binaries: &Path,
        endpoint: &str,
        first_token: &str,
    ) -> Result<Self> {
        std::fs::create_dir_all(folder.join(BACKUPS))?;
        let terminal = CommandLine::new(folder, folder, None)?
            .with_aiex(&binaries.join("aiex"))
            .with_endpoint(Some(endpoint))
            .with_token(Some(first_token));
        let mut operator = Self {
            terminal,
            folder: folder.to_owned(),
            binaries: binaries.to_owned(),
        };

        let made = operator.insist("create token --role admin --role operator --role auditor")?;
        operator.terminal = operator.terminal.with_token(made["token"].as_str());
        Ok(operator)
    }

    /// The same person, whose commands go to another node.
    pub(crate) fn through(&self, endpoint: &str) -> Self {
        Self {
            terminal: self.terminal.clone().with_endpoint(Some(endpoint)),
            ..self.clone()
        }
    }

    /// Repeats a command until it succeeds, and returns its JSON.
    pub(crate) fn insist(&self, line: &str) -> Result<Value> {
        let deadline = Instant::now() + TRY_LIMIT;
        loop {
            let ran = self.run(line)?;
            if ran.code == Some(0) || Instant::now() > deadline {
                ran.expect(0).with_context(|| line.to_owned())?;
                return ran.document();
            }
            sleep(RETRY_AFTER);
        }
    }

    /// Returns true if the backup is an increment.
    pub(crate) fn back_up(&self) -> Result<bool> {
        let taken = self.insist(&format!("create backup {BACKUPS} --incremental"))?;
        Ok(taken["incremental"] == true)
    }

    /// Starts a node of its own from the newest backup.
    pub(crate) fn restore_backup(&self, home: &Path, master_key: &Path) -> Result<Node> {
        let backups = self.folder.join(BACKUPS);
        let arguments = [
            "--restore".as_ref(),
            backups.as_os_str(),
            "--restore-key".as_ref(),
            master_key.as_os_str(),
        ];
        Node::start_as(&self.binaries.join("aiex-node"), home, None, &arguments)
    }

    /// Waits for up to `limit` until a rotation has ended, and returns how many keys there are then.
    pub(crate) fn keys_left(&self, limit: Duration) -> Result<usize> {
        let deadline = Instant::now() + limit;
        loop {
            let versions = self.insist("show keys")?["versions"]
                .as_array()
                .map_or(0, Vec::len);
            if versions == 1 || Instant::now() > deadline {
                return Ok(versions);
            }
            sleep(RETRY_AFTER);
        }
    }

    /// Writes a compliance report into the folder `name`, and returns the session of each erasure in it.
    pub(crate) fn reported_erasures(&self, name: &str) -> Result<Vec<String>> {
        self.run(&format!("report compliance {name}"))?.document()?;
        let rows: Vec<Value> = serde_json::from_slice(&std::fs::read(
            self.folder.join(name).join("erasures.json"),
        )?)?;

        let erasures = rows.iter().filter(|row| row["action"] == "session.erased");
        Ok(erasures
            .filter_map(|row| Some(row["session"].as_str()?.to_owned()))
            .collect())
    }

    /// Verifies an export against an earlier one, and accepts the losses that the hint names.
    pub(crate) fn verify_with_loss(&self, export: &str, earlier: &str) -> Result<()> {
        let line = format!("verify audit {export} --keys {export}/keys --against {earlier}");
        let refusal: Value = serde_json::from_str(self.run(&line)?.expect(6)?)?;
        let hint = refusal["error"]["hint"].as_str().unwrap_or_default();
        let flags = hint
            .find("--accept-loss")
            .with_context(|| refusal["error"]["message"].to_string())?;

        self.run(&format!("{line} {}", &hint[flags..]))?
            .expect(0)
            .map(drop)
    }

    fn run(&self, line: &str) -> Result<Ran> {
        self.terminal.run(line.split(' ').chain(["--json"]))
    }
}
