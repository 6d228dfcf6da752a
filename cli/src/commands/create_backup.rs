//! `aiex create backup FILE`

mod file_names;
mod folder;

use super::incomplete::MissingShards;
use super::new_file;
use crate::args::CreateBackup;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::interrupt::Interrupt;
use crate::invocation::Invocation;
use crate::route::Route;
use crate::runtime::to_end;
use aiex_client::BackupEnd;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{BackupRequest, ShowNodeRequest};
use bytes::Bytes;
use folder::{BackupFolder, ChainEnd};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Where a backup is written until it is complete. A whole one and an increment may be under way together.
const PARTIAL: &str = ".aiex-backup.partial";
const PARTIAL_INCREMENT: &str = ".aiex-increment.partial";

/// The cluster, as any thread can reach it.
struct BackupSource {
    route: Route,
    interrupt: Interrupt,
    allows_incomplete: bool,
}

/// A backup that is on the disk.
struct TakenBackup {
    file: PathBuf,
    size_bytes: usize,
    /// When it began.
    begun: jiff::Timestamp,
    end: BackupEnd,
}

pub(super) fn run(invocation: &Invocation, args: &CreateBackup) -> Result<Exit, Error> {
    let path = invocation.environment.cwd.join(&args.file);
    if !path.is_dir() && (args.keep_days.is_some() || args.incremental) {
        let flag = args.keep_days.map_or("--incremental", |_| "--keep-days");
        return Err(Error::usage(
            format!("{flag} needs a folder, and {} is not one", path.display()),
            "create the folder first",
        ));
    }
    if path.is_dir() && args.allow_incomplete {
        return Err(Error::usage(
            "--allow-incomplete needs a file name, so that the backup is not taken for a complete one",
            "name a file that does not exist",
        ));
    }
    if let Some(seconds) = args.every {
        return repeat(invocation, &path, args, Duration::from_secs(seconds.into()));
    }
    if path.is_dir() {
        into_folder(invocation, &path, args)?;
    } else {
        let source = BackupSource {
            allows_incomplete: args.allow_incomplete,
            ..BackupSource::of(invocation)?
        };
        tell(invocation, &source.take(path, None)?)?;
    }
    invocation.output.note(
        "store the master key separately (cluster.master_key, or keys/master.key of any node): the backup cannot be read without it",
    );
    Ok(Exit::Done)
}

/// Ends when it is interrupted, or by a failure that waiting does not mend.
fn repeat(
    invocation: &Invocation,
    folder: &Path,
    args: &CreateBackup,
    every: Duration,
) -> Result<Exit, Error> {
    loop {
        let next = Instant::now() + every;
        unless_passing(invocation, into_folder(invocation, folder, args))?;
        invocation.block_on(async {
            tokio::time::sleep_until(next.into()).await;
            Ok(())
        })?;
    }
}

/// Shows a failure that waiting mends, and returns any other.
fn unless_passing(invocation: &Invocation, result: Result<(), Error>) -> Result<(), Error> {
    match result {
        Err(error)
            if error.exit() == Exit::Unreachable
                || error.code() == ErrorCode::Conflict.as_str() =>
        {
            invocation.output.error(&error);
            Ok(())
        }
        other => other,
    }
}

fn tell(invocation: &Invocation, taken: &TakenBackup) -> Result<(), Error> {
    let TakenBackup {
        file, size_bytes, ..
    } = taken;
    let mut document = json!({"file": file.to_string_lossy(), "size_bytes": size_bytes});
    let missing = MissingShards(&taken.end.missing);
    if taken.end.incremental {
        missing.refuse(&format!(
            "{} has only the changes of the available shards",
            file.display()
        ))?;
        document["incremental"] = true.into();
    }
    missing.tell(invocation, "backup");
    invocation.output.either(&missing.marked(document), |_| {
        format!("{} ({size_bytes} bytes)", file.display())
    })
}

impl BackupSource {
    fn of(invocation: &Invocation) -> Result<Self, Error> {
        Ok(Self {
            route: invocation.route(&invocation.settings(None)?)?,
            interrupt: invocation.interrupt.clone(),
            allows_incomplete: false,
        })
    }

    /// Writes a backup to `file`; with `after`, as a link of a chain.
    fn take(&self, file: PathBuf, after: Option<Bytes>) -> Result<TakenBackup, Error> {
        let (begun, mut end) = (jiff::Timestamp::now(), BackupEnd::default());
        let size_bytes = new_file::write(&file, |write| {
            let mut failure = None;
            let sink = new_file::sink(write, &mut failure);
            let taken = to_end(self.interrupt.or(async {
                let client = self.route.connect().await?;
                let wanted = BackupRequest {
                    chained: after.is_some(),
                    // a chain keeps what it has of a shard, and catches up later
                    allow_incomplete: self.allows_incomplete || after.is_some(),
                    after: after.unwrap_or_default(),
                };
                end = client.stream_backup(wanted, sink).await?;
                Ok(())
            }));
            failure.map_or(taken, Err)
        })?;
        Ok(TakenBackup {
            file,
            size_bytes,
            begun,
            end,
        })
    }
}

/// A backup gets its name when it is complete, and older ones go only after that.
fn into_folder(invocation: &Invocation, path: &Path, args: &CreateBackup) -> Result<(), Error> {
    let node =
        invocation.call(async |client| Ok(client.show_node(ShowNodeRequest::default()).await?))?;
    let folder = BackupFolder::lock(path, &node.cluster_id)?;
    let chain = folder.chain()?.filter(|_| args.incremental);
    let source = BackupSource::of(invocation)?;
    let whole = || {
        let after = args.incremental.then(Bytes::new);
        source.take(folder.partial(PARTIAL), after)
    };
    let (mut taken, chain) = match (chain, args.every) {
        (Some(chain), _) if chain.is_of_today() => {
            (increment(invocation, &folder, &chain)?, Some(chain))
        }
        (Some(_), Some(seconds)) => {
            let every = Duration::from_secs(seconds.into());
            (beside_increments(invocation, &folder, every, whole)?, None)
        }
        _ => (whole()?, None),
    };
    folder.add(&mut taken, chain.as_ref())?;
    if let (Some(days), false) = (args.keep_days, taken.end.incremental) {
        folder.prune(days.into(), &taken.file)?;
    }
    if !taken.end.incremental
        && let Some(name) = folder.backup_from_the_future()?
    {
        invocation.output.note(&format!(
            "{name} is dated in the future, so a restore cannot tell which backup is the newest; correct this machine's clock, or move that file and its increments out of the folder"
        ));
    }
    if args.incremental && taken.end.cursor.is_empty() {
        let note = "this is a full backup: incremental backups need feature level 4 (aiex set cluster --feature-level)";
        invocation.output.note(note);
    }
    tell(invocation, &taken)
}

fn increment(
    invocation: &Invocation,
    folder: &BackupFolder,
    chain: &ChainEnd,
) -> Result<TakenBackup, Error> {
    let partial = folder.partial(PARTIAL_INCREMENT);
    BackupSource::of(invocation)?.take(partial, Some(chain.cursor.clone()))
}

/// Takes a `whole` backup, and goes on with the chain before it meanwhile: that of a large cluster takes many minutes.
fn beside_increments(
    invocation: &Invocation,
    folder: &BackupFolder,
    every: Duration,
    whole: impl FnOnce() -> Result<TakenBackup, Error> + Send,
) -> Result<TakenBackup, Error> {
    let go_on = || {
        let Some(chain) = folder.chain()? else {
            return Ok(());
        };
        let mut taken = increment(invocation, folder, &chain)?;
        folder.add(&mut taken, Some(&chain))?;
        tell(invocation, &taken)
    };
    std::thread::scope(|threads| {
        let (sender, ended) = mpsc::channel();
        threads.spawn(move || drop(sender.send(whole())));
        loop {
            let next = Instant::now() + every;
            unless_passing(invocation, go_on())?;
            match ended.recv_timeout(next.saturating_duration_since(Instant::now())) {
                Ok(taken) => return taken,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Error::internal("the full backup ended without a result"));
                }
            }
        }
    })
}
