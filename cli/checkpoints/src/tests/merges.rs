//! A tree goes to a worker through packs, both sides change it, and it is merged back.
//!
//! `PROPTEST_CASES=10000` runs more than the usual 256 merges.

use super::Project;
use super::fidelity::{Action, Picture, act, picture};
use crate::tree::{self, Entries};
use crate::{Error, MergeSide, ObjectId, TreeEntry};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

type Actions = Vec<(PathBuf, Action)>;

fn carry(from: &Project, to: &Project, known: Option<ObjectId>, tree: ObjectId) {
    let (from, mut to) = (from.at(0), to.at(0));
    let mut objects = from.objects_beyond(known, tree).unwrap();
    while let Some(pack) = from.next_pack(&mut objects).unwrap() {
        to.unpack(&pack).unwrap();
    }
    to.check_received(tree).unwrap();
}

fn send(home: &Project) -> (Project, ObjectId) {
    let (worker, base) = (
        Project::new(),
        home.at(0)
            .tree_to_send(&BTreeSet::new(), &|path| path.ends_with(".env"))
            .unwrap(),
    );
    carry(home, &worker, None, base);
    std::fs::remove_dir(&worker.config.root).unwrap();
    worker.at(0).export(base, &worker.config.root).unwrap();
    (worker, base)
}

fn back(worker: &Project, home: &Project, base: ObjectId) -> [ObjectId; 2] {
    let (theirs, _) = worker
        .at(0)
        .follow_disk(base, &BTreeSet::new(), &|_| false)
        .unwrap();
    carry(worker, home, Some(base), theirs);
    [base, theirs]
}

fn play(project: &Project, actions: &Actions) -> Picture {
    let root = &project.config.root;
    for (path, action) in actions {
        act(root, path, action).ok();
    }
    picture(root)
        .into_iter()
        .map(|(path, it)| (path.strip_prefix(root).unwrap().to_owned(), it))
        .collect()
}

/// Nine lines, of which one is this side's own.
fn text(side: &str, own: usize) -> String {
    (0..9)
        .map(|line| format!("{} {line}\n", if line == own { side } else { "line" }))
        .collect()
}

fn actions(side: &'static str) -> impl Strategy<Value = Actions> {
    let path =
        prop::collection::vec(select(&["a", "b", "c"][..]), 1..3).prop_map(PathBuf::from_iter);
    let action = prop_oneof![
        8 => (0..9_usize).prop_map(move |own| Action::Write(text(side, own).into())),
        2 => any::<u8>().prop_map(|byte| Action::Write(vec![0, byte])),
        1 => Just(Action::MakeDirectory),
        2 => select(&["a", "../outside"][..]).prop_map(Action::Link),
        2 => Just(Action::Remove),
        2 => select(&[0o700, 0o755][..]).prop_map(Action::Chmod),
    ];
    prop::collection::vec((path, action), 0..8)
}

/// All texts are alike, so one that goes and one that comes can be a move.
fn is_move(base: &Picture, side: &Picture, from: &Path, to: &Path) -> bool {
    let is_text = |picture: &Picture, path: &Path| {
        picture.get(path).is_some_and(|it| it.1.ends_with(b" 8\n"))
    };
    is_text(base, from) && !is_text(side, from) && is_text(side, to) && !is_text(base, to)
}

/// The paths whose content a side has changed, and whose change `merged` lacks.
fn lost<'p>(base: &Picture, side: &'p Picture, merged: &Picture) -> Vec<&'p PathBuf> {
    let lines = |picture: &Picture, path: &Path| {
        BTreeSet::from_iter(picture.get(path).into_iter().flat_map(|it| {
            it.1.split_inclusive(|byte| *byte == b'\n')
                .map(<[u8]>::to_vec)
        }))
    };
    side.keys()
        .filter(|path| {
            // a new file may be one that this side has moved
            let sources = base
                .keys()
                .filter(|it| it == path || is_move(base, side, it, path));
            let added = sources.fold(lines(side, path), |left, it| &left - &lines(base, it));
            // the other side may have moved the file
            let elsewhere = merged.keys().filter(|it| {
                base.contains_key(*path)
                    && merged.get(*it) != base.get(*it)
                    && merged.get(*it) != side.get(*it)
            });
            !elsewhere
                .chain([*path])
                .any(|it| added.is_subset(&lines(merged, it)))
        })
        .collect()
}

proptest! {
    #[test]
    fn no_byte_of_the_user_is_lost_and_a_merge_can_be_undone(first in actions("line"), mine in actions("mine"), theirs in actions("theirs"), markers: bool) {
        let home = Project::new();
        home.write("../outside/a", "not ours");
        let sent = play(&home, &first);
        let (worker, base) = send(&home);
        let (ours, theirs) = (play(&home, &mine), play(&worker, &theirs));
        let (trees, mut store, mut told) = (back(&worker, &home, base), home.at(0), Vec::new());
        let plan = store.plan_merge(trees, &mut |conflict| {
            told.push(conflict.path);
            if markers { MergeSide::Markers } else { MergeSide::Ours }
        }).unwrap();
        told.extend(plan.left.iter().map(|it| it.path.clone()));
        let written = store.carry_out(&plan, "", "").unwrap();
        let merged = play(&home, &Vec::new());
        prop_assert!(written.left.is_empty(), "{:?}", written.left);
        prop_assert_eq!(lost(&sent, &ours, &merged), Vec::<&PathBuf>::new());
        // a conflict in a file that we have moved has its new path
        prop_assert!(lost(&sent, &theirs, &merged).into_iter().all(|path| told.iter().any(|it| it == path || is_move(&sent, &ours, path, it))));
        prop_assert!(ours != sent || merged == theirs);
        if let Some(step) = written.checkpoint {
            store.restore(step.before, "").unwrap();
        }
        prop_assert_eq!(play(&home, &Vec::new()), ours);
        prop_assert_eq!(home.read("../outside/a").unwrap(), "not ours");
    }

    #[test]
    fn any_pack_is_stored_or_refused(plain in prop::collection::vec(prop_oneof![0..4_u8, any::<u8>()], 0..20)) {
        use base64::Engine as _;
        let unpacked = Project::new().at(0).unpack(&base64::prelude::BASE64_STANDARD.encode(zstd::bulk::compress(&plain, 0).unwrap()));
        prop_assert_eq!(unpacked.is_ok(), postcard::from_bytes::<Vec<Vec<u8>>>(&plain).is_ok());
    }
}

#[test]
fn texts_merge_as_git_merges_them() {
    for line in 0..9 {
        let home = Project::new();
        home.write("a", &text("line", 0));
        home.write("base", &text("line", 0));
        let (worker, base) = send(&home);
        home.write("a", &text("mine", 4));
        worker.write("a", &text("theirs", line));
        let git = Command::new("git")
            .args("merge-file -p -L yours -L base -L worker a base".split(' '))
            .arg(worker.config.root.join("a"))
            .current_dir(&home.config.root)
            .output()
            .unwrap();
        let (trees, mut store) = (back(&worker, &home, base), home.at(0));
        let plan = store
            .plan_merge(trees, &mut |_| MergeSide::Markers)
            .unwrap();
        store.carry_out(&plan, "", "").unwrap();
        assert_eq!(
            home.read("a").unwrap(),
            String::from_utf8(git.stdout).unwrap()
        );
    }
}

#[test]
fn an_unsafe_tree_is_refused() {
    let home = Project::new();
    home.write("readme", "");
    let (base, mut store) = (send(&home).1, home.at(0));
    let names = [
        "..",
        ".",
        "",
        "a/b",
        "a/",
        "/etc",
        ".git",
        ".GIT",
        ".g\u{200c}it",
        ".aiex.toml",
        "README",
    ];
    for (name, mode) in names
        .map(|it| (it, 0o644))
        .into_iter()
        .chain([("run", 0o4755)])
    {
        let mut entries: Entries = tree::read(&store.objects, Some(base)).unwrap();
        entries.insert(
            name.into(),
            TreeEntry::File {
                mode,
                content: ObjectId::of(b""),
            },
        );
        let theirs = tree::write(&mut store.objects, &entries).unwrap();
        assert!(
            matches!(
                store.plan_merge([base, theirs], &mut |_| MergeSide::Theirs),
                Err(Error::Untrusted { .. })
            ),
            "{name}"
        );
    }
}

#[test]
fn a_forbidden_change_is_put_back_and_a_file_that_stayed_is_not_replaced() {
    let home = Project::new();
    home.write(".env", "secret");
    home.write("locked", "old");
    let (worker, base) = send(&home);
    assert_eq!(worker.read(".env"), None);
    worker.write(".env", "other");
    worker.write("locked", "new");
    let followed = worker
        .at(0)
        .follow_disk(base, &[".env".into()].into(), &|path| {
            path.ends_with("locked")
        })
        .unwrap();
    assert_eq!(followed, (base, vec![".env".into(), "locked".into()]));
    assert_eq!(worker.read("locked").unwrap(), "old");
}

#[test]
fn an_edit_follows_a_move_of_either_side() {
    for (mine, theirs) in [("new", "a"), ("a", "new"), ("new", "new")] {
        let (home, text) = (Project::new(), "1\n2\n3\n4\n5\n6\n");
        home.write("a", text);
        let (worker, base) = send(&home);
        for (side, path, line) in [(&home, mine, "1"), (&worker, theirs, "6")] {
            std::fs::remove_file(side.config.root.join("a")).unwrap();
            side.write(path, &text.replace(line, "x"));
        }
        let (trees, mut store) = (back(&worker, &home, base), home.at(0));
        let plan = store.plan_merge(trees, &mut |it| panic!("{it:?}")).unwrap();
        store.carry_out(&plan, "", "").unwrap();
        assert_eq!(home.read("new").unwrap(), "x\n2\n3\n4\n5\nx\n");
        assert!(!home.config.root.join("a").exists());
    }
}

#[test]
fn an_edit_stays_when_its_file_moves_to_a_place_that_we_removed() {
    for to in ["a", "a/a"] {
        let home = Project::new();
        home.write("b", &text("line", 0));
        play(&home, &vec![("a".into(), Action::MakeDirectory)]);
        let (worker, base) = send(&home);
        play(&home, &vec![("a".into(), Action::Remove)]);
        home.write("b", &text("mine", 0));
        play(
            &worker,
            &vec![
                ("b".into(), Action::Remove),
                (to.into(), Action::Write(text("line", 0).into())),
            ],
        );
        let (trees, mut store) = (back(&worker, &home, base), home.at(0));
        let plan = store.plan_merge(trees, &mut |_| MergeSide::Ours).unwrap();
        store.carry_out(&plan, "", "").unwrap();
        assert_eq!(home.read("b").unwrap(), text("mine", 0));
    }
}
