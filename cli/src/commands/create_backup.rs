//! `aiex create backup FILE`

use super::new_file;
use crate::args::CreateBackup;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::ShowNodeRequest;
use jiff::civil::DateTime;
use serde_json::json;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The newest backups of a folder that always stay.
const NEWEST_KEPT: usize = 3;

pub(super) fn run(invocation: &Invocation, args: &CreateBackup) -> Result<Exit, Error> {
    let path = invocation.environment.cwd.join(&args.file);
    if !path.is_dir() && args.keep_days.is_some() {
        return Err(Error::usage(
            format!(
                "--keep-days is for a folder, and {} is none",
                path.display()
            ),
            "make the folder first",
        ));
    }
    if let Some(seconds) = args.every {
        return repeat(invocation, &path, args, Duration::from_secs(seconds.into()));
    }
    let (size_bytes, path) = match path.is_dir() {
        true => into_folder(invocation, &path, args)?,
        false => (into_file(invocation, &path)?, path),
    };
    tell(invocation, &path, size_bytes)?;
    invocation.output.note(
        "keep the master key apart from it (cluster.master_key, or keys/master.key of any node): nothing in it can be read without",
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
        match into_folder(invocation, folder, args) {
            Ok((size_bytes, path)) => tell(invocation, &path, size_bytes)?,
            Err(error)
                if error.exit() == Exit::Unreachable
                    || error.code() == ErrorCode::Conflict.as_str() =>
            {
                invocation.output.error(&error);
            }
            Err(error) => return Err(error),
        }
        invocation.block_on(async {
            tokio::time::sleep_until(next.into()).await;
            Ok(())
        })?;
    }
}

fn tell(invocation: &Invocation, path: &Path, size_bytes: usize) -> Result<(), Error> {
    let document = json!({"file": path.to_string_lossy(), "size_bytes": size_bytes});
    invocation.output.either(&document, |_| {
        format!("{} ({size_bytes} bytes)", path.display())
    })
}

fn into_file(invocation: &Invocation, path: &Path) -> Result<usize, Error> {
    new_file::write(path, |write| {
        let mut failure = None;
        let sink = new_file::sink(write, &mut failure);
        let taken = invocation.call(async |client| Ok(client.backup(sink).await?));
        failure.map_or(taken, Err)
    })
}

/// A backup gets its name when it is whole, and older ones go only after that.
fn into_folder(
    invocation: &Invocation,
    folder: &Path,
    args: &CreateBackup,
) -> Result<(usize, PathBuf), Error> {
    let failed = |error| Error::file("write to", folder, &error);
    let lock = File::create(folder.join(".aiex-backup.lock")).map_err(failed)?;
    lock.try_lock().map_err(|error| match error {
        TryLockError::Error(error) => failed(error),
        TryLockError::WouldBlock => Error::refused(
            ErrorCode::Conflict,
            format!("another backup is being written to {}", folder.display()),
            "wait for its end",
        ),
    })?;
    let partial = folder.join(".aiex-backup.partial");
    let _left_by_a_crash = fs::remove_file(&partial);
    let node =
        invocation.call(async |client| Ok(client.show_node(ShowNodeRequest::default()).await?))?;
    let cluster: String = node
        .cluster_id
        .chars()
        .filter(char::is_ascii_hexdigit)
        .take(8)
        .collect();
    let path = folder.join(format!("aiex-{}-{cluster}.backup", new_file::timestamp()));
    let size_bytes = into_file(invocation, &partial)?;
    fs::rename(&partial, &path)
        .and_then(|()| File::open(folder)?.sync_all())
        .map_err(failed)?;
    if let Some(days) = args.keep_days {
        let names = fs::read_dir(folder)
            .map_err(failed)?
            .filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let expired = expired(names, &cluster, days.into())
            .into_iter()
            .map(|name| folder.join(name));
        // After a clock was put back, the new one looks old.
        for old in expired.filter(|old| *old != path) {
            fs::remove_file(&old).map_err(|error| Error::file("remove", &old, &error))?;
        }
    }
    Ok((size_bytes, path))
}

/// The backups that may go. Only days with a backup count, so a long pause takes none. Those of another
/// cluster stay: this one may be empty, and stand where that one was lost.
fn expired(names: impl Iterator<Item = String>, cluster: &str, days: usize) -> Vec<String> {
    let pattern = format!("aiex-{}-{cluster}.backup", new_file::TIMESTAMP);
    let mut backups: Vec<_> = names
        .filter_map(|name| Some((DateTime::strptime(&pattern, &name).ok()?.date(), name)))
        .collect();
    backups.sort();
    let daily: Vec<_> = backups
        .chunk_by(|a, b| a.0 == b.0)
        .rev()
        .take(days)
        .map(|day| &day[0])
        .collect();
    let older = backups.iter().rev().skip(NEWEST_KEPT);
    older
        .filter(|backup| !daily.contains(backup))
        .map(|(_, name)| name.clone())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_and_the_first_of_each_day_stay_and_so_do_other_files() {
        let name = |time: &str| format!("aiex-202701{time}0000Z-ab.backup");
        let times = [
            "01T01", "02T01", "02T02", "20T01", "20T02", "20T03", "20T04", "20T05",
        ];
        let names = times.map(name).into_iter().chain([
            "aiex-20260101T000000Z-cd.backup".to_owned(),
            "notes".to_owned(),
        ]);
        assert_eq!(
            expired(names, "ab", 2),
            ["20T02", "02T02", "01T01"].map(name)
        );
    }
}
