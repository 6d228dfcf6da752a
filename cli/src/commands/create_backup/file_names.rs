//! The names of backups in a folder, and which of them may go.
//!
//! A whole one is `aiex-TIME-CLUSTER.backup`, and its increments are `aiex-TIME-CLUSTER.NUMBER-TIME.increment`, with their
//! own time second. A restore finds a chain by these names.

use crate::commands::new_file::TIMESTAMP;
use jiff::SignedDuration;
use jiff::civil::DateTime;
use std::collections::BTreeSet;

/// The newest whole backups of a folder that always stay.
const NEWEST_KEPT: usize = 3;

/// The name of a backup of some cluster. Sorts by chain, then by link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BackupName {
    /// When the whole backup of its chain began, in UTC.
    pub(super) whole: DateTime,
    /// Of an increment: its number, from 1, and when it began.
    increment: Option<(u32, DateTime)>,
}

impl BackupName {
    pub(super) fn of_whole(whole: DateTime) -> Self {
        let increment = None;
        Self { whole, increment }
    }

    /// Returns `None` for any other file, and for a backup of another cluster.
    pub(super) fn parse(name: &str, cluster: &str) -> Option<Self> {
        let time = |text| DateTime::strptime(TIMESTAMP, text).ok();
        let (whole, rest) = name.strip_prefix("aiex-")?.split_once('-')?;
        let increment = match rest.strip_prefix(cluster)?.strip_prefix('.')? {
            "backup" => None,
            link => {
                let (number, begun) = link.strip_suffix(".increment")?.split_once('-')?;
                Some((number.parse().ok()?, time(begun)?))
            }
        };
        let whole = time(whole)?;
        Some(Self { whole, increment })
    }

    pub(super) fn text(&self, cluster: &str) -> String {
        let chain = format!("aiex-{}-{cluster}", self.whole.strftime(TIMESTAMP));
        match self.increment {
            None => format!("{chain}.backup"),
            Some((number, begun)) => {
                format!(
                    "{chain}.{number:06}-{}.increment",
                    begun.strftime(TIMESTAMP)
                )
            }
        }
    }

    /// Returns its place in the chain, 0 for the whole backup.
    pub(super) fn number(&self) -> u32 {
        self.increment.map_or(0, |(number, _)| number)
    }

    /// Returns true if its name has a time that lies more than an hour after `now`.
    pub(super) fn is_from_the_future(&self, now: DateTime) -> bool {
        let begun = self.increment.map_or(self.whole, |(_, begun)| begun);

        begun.duration_since(now) > SignedDuration::from_hours(1)
    }

    /// Names the increment after it, which never looks older, whatever the clock did.
    pub(super) fn next(&self, begun: DateTime) -> Self {
        let before = self.increment.map_or(self.whole, |(_, begun)| begun);
        Self {
            whole: self.whole,
            increment: Some((self.number().saturating_add(1), begun.max(before))),
        }
    }
}

/// The backups that may go, but for the chains of `spared`. Only days with a backup count, so a long pause takes none.
///
/// A chain goes as a whole and from its end, so that what an interrupted removal leaves can be restored.
pub(super) fn expired(
    mut names: Vec<BackupName>,
    days: usize,
    spared: &[BackupName],
    now: DateTime,
) -> Vec<BackupName> {
    // A backup that a wrong clock dated in the future stays, and does not take the place of a recent one.
    names.retain(|name| !BackupName::of_whole(name.whole).is_from_the_future(now));
    names.sort_unstable();
    let wholes = names.iter().filter(|name| name.increment.is_none());
    let wholes: Vec<_> = wholes.map(|name| name.whole).collect();
    let daily = wholes
        .chunk_by(|a, b| a.date() == b.date())
        .rev()
        .take(days);
    let mut old: BTreeSet<_> = wholes.iter().rev().skip(NEWEST_KEPT).collect();
    for kept in daily
        .map(|day| &day[0])
        .chain(spared.iter().map(|name| &name.whole))
    {
        old.remove(kept);
    }
    let newest_first = names.into_iter().rev();
    newest_first
        .filter(|name| old.contains(&name.whole))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whole(time: &str) -> BackupName {
        BackupName::parse(&format!("aiex-202701{time}0000Z-ab.backup"), "ab").unwrap()
    }

    #[test]
    fn the_newest_and_the_first_of_each_day_stay() {
        let times = [
            "01T01", "02T01", "02T02", "20T01", "20T02", "20T03", "20T04", "20T05",
        ];
        assert_eq!(
            expired(times.map(whole).into(), 2, &[], whole("21T00").whole),
            ["20T02", "02T02", "01T01"].map(whole)
        );
    }

    #[test]
    fn backups_from_the_future_displace_no_others() {
        let times = ["01T01", "02T01", "03T01", "04T01", "20T01", "21T01"];
        let now = whole("04T01").whole;

        let gone = expired(times.map(whole).into(), 1, &[], now);

        assert_eq!(gone, [whole("01T01")]);
    }

    #[test]
    fn a_chain_stays_or_goes_as_a_whole_and_from_its_end() {
        let chain = |time| {
            let first = whole(time).next(whole("09T01").whole);
            [whole(time), first, first.next(whole("01T01").whole)]
        };
        let names = ["01T01", "02T01", "03T01", "04T01", "05T01"].map(chain);
        let mut gone = expired(names.concat(), 1, &[names[0][2]], whole("21T00").whole);
        gone.reverse();
        assert_eq!(gone, names[1]);
    }

    #[test]
    fn only_the_backups_of_this_cluster_have_names() {
        let name = "aiex-20270101T000000Z-ab.000017-20270101T000540Z.increment";
        assert_eq!(BackupName::parse(name, "ab").unwrap().text("ab"), name);
        for other in [
            "aiex-20260101T000000Z-cd.backup",
            "aiex-20260101T000000Z-abc.backup",
            "aiex-20260101T000000Z-ab.backup.gz",
            "notes",
        ] {
            assert_eq!(BackupName::parse(other, "ab"), None, "{other}");
        }
    }
}
