//! Another machine at another time, as far as a program can tell: what a test finds there too, it does not owe to this one.
//!
//! Other are the home, the user, the host, the temporary folder, the time zone, the language, the number of processors and
//! the clock, by the environment and a small library before the C library; the versions of Elixir and the project, and
//! what unset variables hold, by a Mix task. The folder is up to the caller. Nothing is run here.

use std::{fs, io, path::Path};

/// What is loaded before the C library; empty where that is not possible.
const CLOCK: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/clock.so"));
/// The Mix task that runs tests there.
const PRETEND: &str = concat!(
    include_str!("fake_environment/map_order.exs"),
    "\n",
    include_str!("fake_environment/pretend.exs")
);
/// Its name.
pub(crate) const TASK: &str = "aiex.elsewhere";
const DAY_S: i64 = 24 * 60 * 60;

/// Variables for the environment of a program.
pub(crate) type Variables = Vec<(String, String)>;

/// A machine and a moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FakeMachine {
    /// Of the user, the home and the host.
    name: &'static str,
    /// As POSIX writes it: without a table of zones, and at an hour and minute that no real one has.
    zone: &'static str,
    language: &'static str,
    /// As many more than there are here.
    /// Of atoms in maps. Any order that was recorded differs from one of the two.
    key_order: &'static str,
    more_processors: usize,
    days_ahead: i64,
    hours_ahead: i64,
    /// The day of the week, from that of today; 0 is Monday.
    weekday: fn(i64) -> i64,
}

/// The project is built at the first: in the other half of the day, the week and the year.
const PLACES: [FakeMachine; 2] = [
    FakeMachine {
        name: "away",
        zone: "AWY-13:37",
        language: "tr_TR.UTF-8",
        key_order: "desc",
        more_processors: 3,
        days_ahead: 2 * 365 + 182,
        hours_ahead: 12,
        weekday: |today| if today < 5 { 5 } else { 2 },
    },
    FakeMachine {
        name: "yonder",
        zone: "YND+9:23",
        language: "ja_JP.UTF-8",
        key_order: "asc",
        more_processors: 1,
        days_ahead: 9 * 365 + 91,
        hours_ahead: 6,
        weekday: |today| (today + 1) % 7,
    },
];

impl FakeMachine {
    /// The place of a run after the first, which is made here; further runs take turns.
    pub(crate) fn of_run(number: usize) -> Self {
        PLACES[(number + 1) % PLACES.len()]
    }

    /// Seconds from now, given since 1970, to the moment of this place.
    fn ahead_s(self, now_s: i64) -> i64 {
        let today = weekday(now_s);
        let moment_s = now_s + self.days_ahead * DAY_S + self.hours_ahead * 3_600;
        let later_days = ((self.weekday)(today) - weekday(moment_s)).rem_euclid(7);
        moment_s + later_days * DAY_S - now_s
    }

    /// Lays out in `side` what the place needs; gives the variables that lead there.
    pub(crate) fn prepare(self, side: &Path, now_s: i64) -> io::Result<Variables> {
        let (home, temporary) = (side.join(self.name), side.join("temporary"));
        fs::create_dir_all(&home)?;
        fs::create_dir_all(&temporary)?;
        fs::write(side.join(SCRIPT), PRETEND)?;
        let here = std::thread::available_parallelism().map_or(1, usize::from);
        let mut variables = clock(side, self.ahead_s(now_s))?;
        let shown = |path: &Path| path.display().to_string();
        let others = [
            ("HOME", shown(&home)),
            ("TMPDIR", shown(&temporary)),
            ("USER", self.name.to_owned()),
            ("LOGNAME", self.name.to_owned()),
            ("HOSTNAME", self.name.to_owned()),
            ("TZ", self.zone.to_owned()),
            ("LANG", self.language.to_owned()),
            // letters stay what they are
            ("AIEX_KEY_ORDER", self.key_order.to_owned()),
            ("LC_CTYPE", "C.UTF-8".to_owned()),
            (
                "ELIXIR_ERL_OPTIONS",
                format!("+S {0}:{0} +fnu", here + self.more_processors),
            ),
        ];
        variables.extend(others.map(|(name, value)| (name.to_owned(), value)));
        Ok(variables)
    }
}

/// File of the Mix task in `side`.
pub(crate) const SCRIPT: &str = "pretend.exs";

/// Lays out a clock that is ahead; the program may move it by writing to the file that `AIEX_CLOCK` names.
pub(crate) fn clock(side: &Path, ahead_s: i64) -> io::Result<Variables> {
    if CLOCK.is_empty() {
        return Ok(Vec::new());
    }
    let (library, ahead) = (side.join("clock.so"), side.join("clock"));
    fs::write(&library, CLOCK)?;
    fs::write(&ahead, ahead_s.to_ne_bytes())?;
    let named = [("LD_PRELOAD", library), ("AIEX_CLOCK", ahead)];
    let variables = named.map(|(name, path)| (name.to_owned(), path.display().to_string()));
    Ok(variables.into())
}

/// 0 is Monday; 1970 began on a Thursday.
fn weekday(moment_s: i64) -> i64 {
    (moment_s.div_euclid(DAY_S) + 3).rem_euclid(7)
}

/// Makes the tree a Git checkout of a commit that nobody has.
pub(crate) fn other_commit(tree: &Path) -> io::Result<()> {
    let git = tree.join(".git");
    fs::create_dir_all(git.join("objects"))?;
    fs::create_dir_all(git.join("refs"))?;
    fs::write(git.join("HEAD"), format!("{}\n", "5ea1ab1e".repeat(5)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_project_is_built_in_the_other_half_of_day_and_week() {
        for now_s in (0..400).map(|day| 1_790_000_000 + day * (DAY_S + 1_234)) {
            let moment_s = now_s + FakeMachine::of_run(1).ahead_s(now_s);
            let is_weekend = |moment_s| weekday(moment_s) >= 5;
            assert_ne!(is_weekend(now_s), is_weekend(moment_s), "from {now_s}");
            let is_morning = |moment_s: i64| moment_s.rem_euclid(DAY_S) < DAY_S / 2;
            assert_ne!(is_morning(now_s), is_morning(moment_s), "from {now_s}");
            assert!(moment_s - now_s > 2 * 365 * DAY_S);
        }
    }
}
