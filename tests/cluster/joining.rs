//! A node that wants to join and is not taken in: the person hears why within seconds, and can stop it.

use aiex_tests::{Node, binary, node_command, run_to_end, terminate, wait_for_exit, wait_until};
use anyhow::{Context, Result, ensure};
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::Write as _;
use std::net::TcpListener;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Longest wait for a reason, and for the end after a signal.
const SOON: Duration = Duration::from_secs(15);
/// Longest that a node may take to join a cluster that is there.
const JOINS_WITHIN: Duration = Duration::from_secs(60);

/// A folder for nodes, and the secrets of two clusters.
struct Site {
    home: TempDir,
    secret: PathBuf,
    other_secret: PathBuf,
}

impl Site {
    fn new() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let [secret, other_secret] = ["secret", "other-secret"].map(|name| home.path().join(name));
        std::fs::write(&secret, "known to the members of one cluster")?;
        std::fs::write(&other_secret, "known to the members of another one")?;
        Ok(Self {
            home,
            secret,
            other_secret,
        })
    }

    /// A member that founds a cluster, and where it takes in others.
    fn founder(&self) -> Result<(Node, String)> {
        let node = Node::member(
            &binary("aiex-node")?,
            self.home.path(),
            &self.secret,
            &[],
            None,
        )?;
        let address = node.peer_address().context("a member has one")?.to_owned();
        Ok((node, address))
    }

    /// A node on free ports and in the directory `name`, which is to join at `member`.
    fn joining(&self, name: &str, secret: &Path, member: &str) -> Result<Command> {
        let mut command = node_command()?;
        command.arg("--data-dir").arg(self.home.path().join(name));
        for port in ["client", "operations", "peer", "gossip"] {
            command.args([&format!("--{port}-address"), "127.0.0.1:0"]);
        }
        let secret = format!("file:{}", secret.display());
        command.args(["--cluster-secret", &secret, "--join", member]);
        Ok(command)
    }

    /// Starts a node and waits until it has said `words`; gives all that it said.
    fn until_it_says(
        &self,
        mut command: Command,
        words: &str,
        limit: Duration,
    ) -> Result<(Child, String)> {
        let log = self.home.path().join("joining.log");
        let mut child = command.stderr(File::create(&log)?).spawn()?;
        let mut said = String::new();
        let waited = wait_until(words, limit, || {
            said = std::fs::read_to_string(&log)?;
            Ok(said.contains(words))
        });
        if waited.is_err() {
            child.kill()?;
            child.wait()?;
        }
        waited.with_context(|| said.clone())?;
        Ok((child, said))
    }
}

#[test]
fn a_node_that_still_joins_ends_at_a_signal_and_joins_another_time() -> Result<()> {
    let site = Site::new()?;
    // Takes connections and says nothing: the signal comes in the middle of a question.
    let silent = TcpListener::bind("127.0.0.1:0")?;
    let silent_address = silent.local_addr()?.to_string();
    for (member, reason) in [
        (
            "127.0.0.1:1",
            "nothing is listening there (connection refused)",
        ),
        (
            &silent_address,
            "it accepts connections but does not respond",
        ),
    ] {
        let command = site.joining("late", &site.secret, member)?;
        let (mut child, said) = site.until_it_says(command, reason, SOON)?;
        let is_whole = said.contains(&format!("{member}: {reason}"))
            && said.contains("check that cluster.join names a running member");
        let asked = Instant::now();
        terminate(child.id())?;
        let code = wait_for_exit(&mut child, SOON)?;
        println!("{member}: it ended {:?} after the signal", asked.elapsed());
        ensure!(code == Some(0), "{member}: exit {code:?}");
        ensure!(is_whole, "no address or no hint: {said}");
    }
    let (_founder, there) = site.founder()?;
    let command = site.joining("late", &site.secret, &there)?;
    let (mut child, _) = site.until_it_says(command, "\"serving\"", JOINS_WITHIN)?;
    terminate(child.id())?;
    let code = wait_for_exit(&mut child, JOINS_WITHIN)?;
    let said = std::fs::read_to_string(site.home.path().join("joining.log"))?;
    ensure!(code == Some(0), "exit {code:?}: {said}");
    Ok(())
}

/// What no waiting changes ends the start.
#[test]
fn a_node_that_is_never_taken_in_ends_with_the_cause() -> Result<()> {
    let site = Site::new()?;
    let (founder, there) = site.founder()?;
    let keys = site.home.path().join("used/keys");
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&keys)?;
    let mut key = OpenOptions::new();
    let key = key.write(true).create_new(true).mode(0o600);
    key.open(keys.join("master.key"))?.write_all(&[7; 32])?;
    for (name, secret, member, says) in [
        (
            "stranger",
            &site.other_secret,
            &there,
            format!(
                "could not join the cluster through any member ({there}: its cluster.secret is different: each side rejects the other's certificate)"
            ),
        ),
        (
            "used",
            &site.secret,
            &there,
            "master.key contains the key of another cluster; give the node an empty data directory"
                .to_owned(),
        ),
    ] {
        let asked = Instant::now();
        let ran = run_to_end(&mut site.joining(name, secret, member)?)?;
        let took = asked.elapsed();
        ran.expect(1)?;
        let last: Vec<&str> = ran.stderr.lines().rev().take(2).collect();
        let is_told = matches!(last[..], [hint, error] if hint.starts_with("hint: ") && error.ends_with(&says));
        ensure!(is_told, "not {says:?} and a hint, but {}", ran.transcript());
        ensure!(took < SOON, "{name}: it took {took:?}");
    }
    // The other side of the same story, for who looks there first.
    wait_until("the member names whom it turned away", SOON, || {
        let log = founder.log()?;
        Ok(log.contains("rejected a connection at the peer port"))
    })
}

#[test]
fn a_directory_of_another_cluster_or_format_is_no_new_member() -> Result<()> {
    let site = Site::new()?;
    let (mut founder, there) = site.founder()?;
    let own = founder.data_dir().to_owned();
    founder.stop()?;
    let command = site.joining("node", &site.secret, "127.0.0.1:1")?;
    let (mut child, _) = site.until_it_says(
        command,
        "belongs to a single-node cluster, so cluster.join has no effect; to join another cluster, use an empty directory",
        JOINS_WITHIN,
    )?;
    terminate(child.id())?;
    wait_for_exit(&mut child, JOINS_WITHIN)?;

    let marker = own.join("cluster/NODE");
    let text = std::fs::read_to_string(&marker)?;
    let newer = text.replacen("format = 2", "format = 3", 1);
    ensure!(newer != text, "another marker than expected: {text}");
    std::fs::write(&marker, newer)?;
    let ran = run_to_end(&mut site.joining("node", &site.secret, &there)?)?;
    ran.expect(1)?;
    for words in [
        "has another format (format 3); this program reads format 2",
        "hint: start the release that wrote it",
    ] {
        ensure!(ran.stderr.contains(words), "{}", ran.transcript());
    }
    // Nothing was changed: with its marker the directory is what it was.
    std::fs::write(&marker, text)?;
    founder.restart()
}
