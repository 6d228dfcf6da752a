//! A real directory with its store, and single cases; `fidelity` and `whose_work` have the random histories.

mod deltas;
mod fidelity;
mod ignored_files;
mod merges;
mod session;
mod take_back;
mod whose_work;

use crate::{
    Checkpoint, Checkpoints, Config, Error, Evidence, ObjectId, Restored, Retention, TreeEntry,
};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;

/// So late that every file counts as settled.
const LATER_MS: i64 = 1 << 50;

thread_local! {
    /// File operations until this thread dies.
    static CRASH_AFTER: Cell<Option<u32>> = const { Cell::new(None) };
}

/// Unwinds without a message. No destructor of the crate writes, so the disk is as after `kill -9`.
pub(crate) fn crash_point() {
    if CRASH_AFTER.replace(CRASH_AFTER.get().and_then(|left| left.checked_sub(1))) == Some(0) {
        std::panic::resume_unwind(Box::new(()));
    }
}

struct Project {
    config: Config,
    home: tempfile::TempDir,
}

impl Project {
    fn new() -> Self {
        // syncs cost nothing there
        let home = tempfile::tempdir_in("/dev/shm")
            .or_else(|_| tempfile::tempdir())
            .unwrap();
        let config = Config {
            root: home.path().join("tree"),
            store: home.path().join("store"),
            hidden: Vec::new(),
        };
        fs::create_dir(&config.root).unwrap();
        Self { config, home }
    }

    fn at(&self, now_unix_ms: i64) -> Checkpoints<'_> {
        Checkpoints::open(&self.config, now_unix_ms).unwrap()
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.config.root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, path: &str) -> Option<String> {
        fs::read_to_string(self.config.root.join(path)).ok()
    }

    fn keep(&self) -> Checkpoint {
        self.at(0).create("", None).unwrap()
    }

    fn objects(&self) -> usize {
        fs::read_dir(self.config.store.join("objects"))
            .unwrap()
            .count()
    }
}

impl Checkpoints<'_> {
    /// Makes the working tree what `tree` was, and tells all that stays.
    fn restore(&mut self, tree: ObjectId, label: &str) -> Result<Restored, Error> {
        let plan = self.plan_restore(&self.next(label, "", tree)?, true)?;
        let mut restored = self.carry_out(&plan, label, "")?;
        restored.left.extend(plan.left);
        Ok(restored)
    }
}

#[test]
fn what_no_checkpoint_has_is_never_lost() {
    let project = Project::new();
    project.write(".gitignore", ".env\n");
    project.write(".env", "secret");
    project.write("notes", "first");
    let first = project.keep();
    project.write(".gitignore", "notes\n");
    project.write("notes", "second");
    project.write("vendor/.git/HEAD", "main");
    let restored = project.at(0).restore(first.tree(), "").unwrap();
    assert_eq!(
        Vec::from_iter(restored.left.iter().flat_map(|it| it.path.to_str())),
        ["vendor"]
    );
    assert_eq!(
        [".env", "notes", "vendor/.git/HEAD"].map(|path| project.read(path).unwrap()),
        ["secret", "first", "main"]
    );
    project
        .at(0)
        .restore(restored.checkpoint.unwrap().before, "")
        .unwrap();
    assert_eq!(project.read("notes").unwrap(), "second");
}

#[test]
fn a_change_stores_its_file_and_the_directories_above() {
    let project = Project::new();
    for number in 0..200 {
        project.write(
            &format!("lib/{}/{number}", number % 10),
            &number.to_string(),
        );
    }
    let begun = project
        .at(LATER_MS)
        .begin("", "", &BTreeSet::new())
        .unwrap();
    project.write("_build/a.beam", "");
    assert_eq!(
        project
            .at(LATER_MS)
            .finish(&begun, Evidence::default())
            .unwrap(),
        None
    );
    let (begun, known) = (
        project
            .at(LATER_MS)
            .begin("", "", &BTreeSet::new())
            .unwrap(),
        project.objects(),
    );
    project.write("lib/7/7", "seven");
    project
        .at(LATER_MS)
        .finish(&begun, Evidence::default())
        .unwrap()
        .unwrap();
    assert_eq!(project.objects() - known, 4);
}

#[test]
fn the_stat_cache_does_not_outlive_its_contents() {
    let project = Project::new();
    project.write("large", &"x".repeat(1 << 20));
    let mut store = project.at(LATER_MS);
    store.present(None).unwrap();
    store.prune(Retention::default()).unwrap();
    assert_eq!(project.objects(), 0);
    let tree = store.create("", None).unwrap().tree();
    store
        .export(tree, &project.home.path().join("copy"))
        .unwrap();
}

#[test]
fn count_and_size_each_remove_the_oldest_without_a_tag() {
    let usual = Retention::default();
    for (retention, now, left) in [
        (usual, 0, &[1, 2, 3, 4, 5][..]),
        (
            Retention {
                count_max: 3,
                ..usual
            },
            0,
            &[1, 3, 4, 5],
        ),
        (
            Retention {
                mib_max: 1,
                ..usual
            },
            0,
            &[1, 4, 5],
        ),
    ] {
        let project = Project::new();
        for number in 1..=5 {
            // nothing in common, or each would be stored as a difference
            let noise: String = (0..1 << 14)
                .map(|it| blake3::hash(format!("{number} {it}").as_bytes()).to_string())
                .collect();
            project.write("a", &format!("{number}{noise}"));
            project.keep();
        }
        let mut store = project.at(now);
        let tagged = store.tag(1, "first").unwrap();
        store.prune(retention).unwrap();
        assert_eq!(
            Vec::from_iter(store.list().unwrap().iter().map(|it| it.number)),
            left
        );
        store.restore(tagged.tree(), "").unwrap();
        assert!(project.read("a").unwrap().starts_with('1'));
    }
}

#[test]
fn old_checkpoints_go_only_when_a_new_date_has_held_for_a_day() {
    const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
    let project = Project::new();
    let create_at = |time| {
        let mut store = project.at(time);
        let begun = store.begin("", "", &BTreeSet::new()).unwrap();
        project.write("a", &time.to_string());
        store.finish(&begun, Evidence::default()).unwrap();
    };
    let left_at = |time| {
        let store = project.at(time);
        store.prune(Retention::default()).unwrap();
        Vec::from_iter(store.list().unwrap().iter().map(|it| it.number))
    };

    create_at(0);
    create_at(1);
    project.at(1).tag(1, "first").unwrap();

    let after_jump = 1_000 * DAY_MS;
    create_at(after_jump);
    create_at(after_jump + 1);

    assert_eq!(left_at(after_jump + 1), [1, 2, 3, 4]);
    assert_eq!(left_at(after_jump + DAY_MS), [1, 3, 4]);
}

#[test]
fn a_damaged_content_changes_no_file() {
    let project = Project::new();
    let [first, second] = ["old", "new"].map(|age| {
        project.write("a", age);
        project.write("b", &age.repeat(2));
        project.keep().tree()
    });
    let mut store = project.at(0);
    let Some(TreeEntry::File { content, .. }) = store.changes(first, second).unwrap()[1].before
    else {
        panic!("b changed")
    };
    fs::write(
        project
            .config
            .store
            .join("objects")
            .join(String::from(content)),
        "rot",
    )
    .unwrap();
    assert!(matches!(
        store.restore(first, ""),
        Err(Error::Damaged { .. })
    ));
    assert_eq!(project.read("a").unwrap(), "new");
}
