//! Random edits, modes, links, commands and crashes: every checkpoint gives its tree back, and nothing else is touched.
//!
//! `PROPTEST_CASES=10000` runs more than the usual 256 histories; a failure prints its seed.

use super::{CRASH_AFTER, Project};
use crate::{Evidence, ObjectId, Retention};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, Permissions};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Mode with the kind of file, and content or target, by path.
pub(super) type Picture = BTreeMap<PathBuf, (u32, Vec<u8>)>;

#[derive(Debug, Clone)]
pub(super) enum Action {
    Write(Vec<u8>),
    MakeDirectory,
    Link(&'static str),
    Remove,
    Chmod(u32),
    /// A line for the shell, with the path as `$0`.
    Run(&'static str),
}

#[derive(Debug, Clone)]
enum Move {
    Change(Vec<(PathBuf, Action)>),
    Restore(Index),
    Prune,
}

fn moves() -> impl Strategy<Value = Vec<(Move, Option<u32>)>> {
    let name = select(vec![&b"a"[..], b"b", b"c d\n\xff"]).prop_map(OsStr::from_bytes);
    let path = prop::collection::vec(name, 1..4).prop_map(PathBuf::from_iter);
    let commands = &[
        r#"mv -T "$0" moved"#,
        r#"cp -aT --remove-destination "$0" copy"#,
        r#"ln "$0" hard"#,
        r#"echo x >> "$0""#,
    ];
    let action = prop_oneof![
        6 => prop::collection::vec(any::<u8>(), 0..3).prop_map(Action::Write),
        2 => Just(Action::MakeDirectory),
        3 => select(&["a", "nowhere", ".git", "../.git", "../outside"][..]).prop_map(Action::Link),
        2 => Just(Action::Remove),
        3 => select(&[0o500, 0o700, 0o755, 0o2775][..]).prop_map(Action::Chmod),
        2 => select(&commands[..]).prop_map(Action::Run),
    ];
    let any_move = prop_oneof![
        6 => prop::collection::vec((path, action), 1..5).prop_map(Move::Change),
        3 => any::<Index>().prop_map(Move::Restore),
        1 => Just(Move::Prune),
    ];
    prop::collection::vec((any_move, prop::option::weighted(0.4, 0..90_u32)), 3..9)
}

/// What cannot be done with this tree is simply not done.
pub(super) fn act(root: &Path, path: &Path, action: &Action) -> std::io::Result<()> {
    let mut path = root.join(path);
    // the test itself never writes through a link
    let in_the_way = |above: &&Path| above.is_symlink() || above.is_file();
    if let Some(above) = path
        .ancestors()
        .take_while(|above| *above != root)
        .filter(in_the_way)
        .last()
    {
        path = above.to_owned();
    }
    fs::create_dir_all(path.parent().unwrap())?;
    let keeps = matches!(action, Action::Chmod(_) | Action::Run(_))
        || (matches!(action, Action::Write(_)) && path.is_file());
    if !keeps || path.is_symlink() {
        fs::remove_file(&path)
            .or_else(|_| fs::remove_dir_all(&path))
            .ok();
    }
    match action {
        Action::Write(bytes) => fs::write(path, bytes),
        Action::MakeDirectory => fs::create_dir(path),
        Action::Link(target) => symlink(target, path),
        Action::Remove => Ok(()),
        Action::Chmod(mode) => fs::set_permissions(path, Permissions::from_mode(*mode)),
        Action::Run(line) => Command::new("sh")
            .args(["-c", line])
            .arg(path)
            .current_dir(root)
            .output()
            .map(drop),
    }
}

pub(super) fn picture(directory: &Path) -> Picture {
    let mut all = Picture::new();
    for entry in fs::read_dir(directory).unwrap().flatten() {
        let (path, metadata) = (entry.path(), entry.metadata().unwrap());
        let bytes = match fs::read_link(&path) {
            Ok(target) => target.into_os_string().into_vec(),
            Err(_) if metadata.is_dir() => {
                all.extend(picture(&path));
                Vec::new()
            }
            Err(_) => fs::read(&path).unwrap(),
        };
        all.insert(path, (metadata.mode(), bytes));
    }
    all
}

fn play(
    project: &Project,
    known: &mut Vec<(ObjectId, Picture)>,
    (next, crash): &(Move, Option<u32>),
    hour: i64,
) {
    let root = &project.config.root;
    let (before, open) = (picture(root), || project.at(hour * 3_600_000));
    let target = match next {
        Move::Restore(which) => Some(which.get(known).clone()),
        _ => None,
    };
    let recorded = open().list().unwrap().len();
    CRASH_AFTER.set(*crash);
    let played = catch_unwind(AssertUnwindSafe(|| match (next, &target) {
        (Move::Change(actions), _) => {
            let begun = open().begin("", "", &BTreeSet::new()).unwrap();
            for (path, action) in actions {
                act(root, path, action).ok();
            }
            open().finish(&begun, Evidence::default()).unwrap();
        }
        (_, Some((tree, _))) => drop(open().restore(*tree, "").unwrap()),
        _ => open().prune(Retention::default()).unwrap(),
    }));
    CRASH_AFTER.set(None);
    assert!(played.as_ref().err().is_none_or(|cause| cause.is::<()>()));
    let step = open().list().unwrap().get(recorded).cloned();
    match step {
        Some(step) => {
            known.push((step.before, before));
            known.extend(step.after.map(|after| (after, picture(root))));
        }
        None => assert_eq!(picture(root), before, "a change without a checkpoint"),
    }
    if let Some((tree, expected)) = target {
        if played.is_err() {
            open().restore(tree, "").unwrap();
        }
        assert_eq!(picture(root), expected);
    }
}

proptest! {
    #[test]
    fn every_checkpoint_gives_its_tree_back(moves in moves()) {
        let project = Project::new();
        let root = &project.config.root;
        project.write(".git/a", "Git's");
        project.write("../outside/a", "not ours");
        let untouched = || [".git", ".git/a", "../outside", "../outside/a"].map(|path| {
            let found = root.join(path).metadata().unwrap();
            (found.ino(), found.len(), found.ctime(), found.ctime_nsec())
        });
        let (at_first, mut known) = (untouched(), vec![(project.keep().tree(), picture(root))]);
        for (next, hour) in moves.iter().zip(0..) {
            play(&project, &mut known, next, hour);
        }
        for (tree, expected) in known.iter().rev() {
            project.at(0).restore(*tree, "").unwrap();
            prop_assert_eq!(&picture(root), expected);
        }
        prop_assert_eq!(untouched(), at_first);
    }
}
