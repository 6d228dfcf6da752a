//! A master key that is given and the backup to restore: what comes before the stores are opened, and right after.

use crate::args::Args;
use crate::config::ClusterConfig;
use crate::data_dir::DataDir;
use crate::{secrets, security, tasks};
use aiex_coordinator::{Handle, Restore, holds_cluster};
use aiex_journal::SessionStore;
use aiex_security::{KEY_FILE_BYTES, MasterKey, MasterKeyStore};
use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// The key that came with a backup cannot be used here.
#[derive(Debug, thiserror::Error)]
#[error("the backup's key cannot be used")]
pub(crate) struct KeyNotTaken;

/// Puts a given key in its place, and says what to restore.
///
/// # Errors
/// A key that cannot be read, a data directory that holds a cluster with another one, a folder without backups.
pub(crate) async fn prepare(
    args: &Args,
    config: &ClusterConfig,
    layout: &DataDir,
    master_keys: &Arc<MasterKeyStore>,
) -> anyhow::Result<Option<Restore>> {
    let (args, setting) = (args.clone(), config.master_key.clone());
    let (place, cluster) = (Arc::clone(master_keys), layout.cluster.clone());
    let prepare = move || {
        let is_taken = holds_cluster(&cluster);
        let given = secrets::optional(setting.as_deref(), secrets::master_key)?;
        let key = match (&args.restore_key, given) {
            (Some(file), _) => secrets::master_key_copy(file, &place)
                .and_then(|key| keep_key(&key, &place, is_taken))
                .context(KeyNotTaken)?,
            (None, Some(key)) => {
                security::make_keys_private(&place);
                keep_key(&key, &place, is_taken).context("cluster.master_key cannot be used")?
            }
            (None, None) => return Ok(None),
        };
        let Some(file) = args.restore else {
            return Ok(None);
        };
        if !is_taken {
            return Ok(Some(Restore {
                file: newest(file, Timestamp::now())?,
                key,
                scope_of: aiex_journal::scope_of,
            }));
        }
        anyhow::ensure!(
            !args.restore_only,
            "nothing was restored: the data directory already contains a cluster"
        );
        // The same command line starts a restored node again, so this is no error.
        tracing::warn!(
            backup = %file.display(),
            "the data directory already contains a cluster, so --restore is ignored; to restore the backup, name an empty directory with --data-dir"
        );
        Ok(None)
    };
    tokio::task::spawn_blocking(prepare).await?
}

/// A split gives each part all blobs of its shard; they go before other nodes copy them. Does nothing without a split.
pub(crate) async fn sort_out_blobs(store: &SessionStore, handle: &Handle) {
    for (shard, _) in handle.table().shards() {
        tasks::collect_garbage_of(store, shard, aiex_journal::GARBAGE_AGE).await;
    }
}

/// Returns a file as it is, and of a folder the last backup or increment that `aiex create backup` named by its time.
fn newest(path: PathBuf, now: Timestamp) -> anyhow::Result<PathBuf> {
    if !path.is_dir() {
        return Ok(path);
    }
    let entries =
        std::fs::read_dir(&path).with_context(|| format!("{} cannot be read", path.display()))?;
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut of_each_cluster = BTreeMap::new();
    for name in names {
        if let Some((cluster, order)) = cluster_and_order(&name) {
            let newest: &mut (String, String) = of_each_cluster.entry(cluster).or_default();
            *newest = (order, name).max(std::mem::take(newest));
        }
    }

    // A backup that was named by a clock far ahead would count as the newest, however many were taken after it.
    let latest_credible = (now + SignedDuration::from_hours(1))
        .strftime("%Y%m%dT%H%M%S")
        .to_string();
    for (order, name) in of_each_cluster.values() {
        anyhow::ensure!(
            *order <= latest_credible,
            "{} is dated in the future, so its clock or this machine's is wrong, and the newest backup is not known; name the file to restore",
            path.join(name).display()
        );
    }

    let newest = of_each_cluster.into_values().map(|(_, name)| name);
    let (newest, folder): (Vec<_>, _) = (newest.collect(), path.display());
    match &newest[..] {
        [only] => Ok(path.join(only)),
        [] => {
            anyhow::bail!("{folder} is a folder without an aiex-TIME-CLUSTER.backup; name the file")
        }
        // The newest may be of an empty cluster that was founded where the wanted one was lost.
        _ => anyhow::bail!(
            "{folder} has backups of several clusters; name one of their newest: {}",
            newest.join(", ")
        ),
    }
}

/// Returns the cluster of `aiex-TIME-CLUSTER.backup` or `aiex-TIME-CLUSTER.NUMBER-TIME.increment`, and a text that sorts
/// the files by when they began: while a new whole backup is taken, increments of the chain before it go on.
fn cluster_and_order(name: &str) -> Option<(String, String)> {
    let (whole_time, rest) = name.strip_prefix("aiex-")?.split_once("Z-")?;
    let (cluster, rest) = rest.split_once('.')?;
    let (number, time) = match rest {
        "backup" => ("", whole_time),
        _ => rest.strip_suffix("Z.increment")?.split_once('-')?,
    };
    let order = format!("{} {whole_time} {number:0>10}", time.max(whole_time));
    Some((cluster.to_owned(), order))
}

/// Writes `key` to its `place` and returns its name. One that an earlier try left there belongs to nothing.
fn keep_key(
    key: &[u8; KEY_FILE_BYTES],
    place: &MasterKeyStore,
    is_taken: bool,
) -> anyhow::Result<String> {
    let key = MasterKey::from_bytes(key)?;
    let is_it = |known: &MasterKey| known.id() == key.id();
    match place.load()? {
        Some(known) if is_it(&known) || is_taken && place.staged()?.iter().any(is_it) => {}
        Some(_) if is_taken && place.was_retired(&key) => tracing::warn!(
            "this node's configured master key was replaced; configure the new one, which new nodes and backups need"
        ),
        Some(_) if is_taken => anyhow::bail!(
            "the data directory contains a cluster with another master key; use that key, or give --data-dir an empty directory"
        ),
        _ => place.install(&key)?,
    }
    Ok(key.id())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now() -> Timestamp {
        "2027-01-05T00:00:00Z".parse().unwrap()
    }

    #[test]
    fn a_backup_from_the_future_is_not_taken_for_the_newest() {
        let home = tempfile::tempdir().unwrap();
        let misdated = "aiex-20310101T000000Z-ab.backup";
        for name in [misdated, "aiex-20270104T000000Z-ab.backup"] {
            std::fs::write(home.path().join(name), "").unwrap();
        }

        let refusal = newest(home.path().into(), now()).unwrap_err().to_string();

        assert!(refusal.contains(misdated), "{refusal}");
    }

    #[test]
    fn of_a_folder_the_newest_whole_backup_is_restored() {
        let home = tempfile::tempdir().unwrap();
        assert!(newest(home.path().into(), now()).is_err());
        let names = [
            "aiex-20270102T000000Z-ab.backup",
            "aiex-20270101T235959Z-ab.backup",
            "aiex-20270103T000000Z-ab.partial",
            "mine.backup",
        ];
        for name in names {
            std::fs::write(home.path().join(name), "").unwrap();
        }
        assert_eq!(
            newest(home.path().into(), now()).unwrap(),
            home.path().join(names[0])
        );
        std::fs::write(home.path().join("aiex-20270104T000000Z-cd.backup"), "").unwrap();
        assert!(
            newest(home.path().into(), now())
                .unwrap_err()
                .to_string()
                .contains(names[0])
        );
    }

    #[test]
    fn the_file_that_began_last_is_restored_whatever_its_chain() {
        let home = tempfile::tempdir().unwrap();
        for name in [
            "aiex-20270101T000000Z-ab.backup",
            "aiex-20270101T000000Z-ab.000001-20270101T000000Z.increment",
            "aiex-20270101T000000Z-ab.000002-20270101T000000Z.increment",
            "aiex-20270102T000000Z-ab.backup",
            "aiex-20270101T000000Z-ab.000003-20270102T000020Z.increment",
            "aiex-20270102T000000Z-ab.000001-20270102T000040Z.increment",
        ] {
            std::fs::write(home.path().join(name), "").unwrap();
            assert_eq!(
                newest(home.path().into(), now()).unwrap(),
                home.path().join(name)
            );
        }
    }

    #[test]
    fn a_wrong_key_of_an_earlier_try_is_replaced_until_there_is_a_cluster() {
        let home = tempfile::tempdir().unwrap();
        let (wrong, right, place) = (
            [1; 32],
            [2; 32],
            MasterKeyStore::new(home.path().join("master.key"), None),
        );
        let first = keep_key(&wrong, &place, false).unwrap();
        assert_ne!(keep_key(&right, &place, false).unwrap(), first);
        assert!(keep_key(&right, &place, true).is_ok());
        let refused = keep_key(&wrong, &place, true).unwrap_err();
        assert!(refused.to_string().contains("--data-dir"), "{refused}");
    }
}
