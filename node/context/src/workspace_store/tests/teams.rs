//! The store under many working trees: who waits for whom, which indexes stay, what an edit leaves on disk.

use super::*;

/// Uploads a project of `parts` equal files and one that says `mine`; it was the workspace `previous` before.
fn tree(store: &WorkspaceStore, parts: usize, mine: usize, previous: &str) -> String {
    let paths: Vec<String> = (0..parts).map(|n| format!("lib/part_{n}.ex")).collect();
    let mine = format!("defmodule Mine do\n  def draft{mine}, do: 1\nend\n");
    let mut files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), CART)).collect();
    files.push(("lib/mine.ex", &mine));
    store
        .sync_after(previous, "shop", &entries(&files))
        .unwrap();
    upload(store, &files)
}

fn is_cached(store: &WorkspaceStore, id: &str) -> bool {
    let id = content_store::from_hex(id).unwrap();
    locked(&store.indexes).get(&id).is_some()
}

/// Stands for a build that takes long: it says that it has begun, and waits to be let go.
struct Slow(std::sync::Barrier);

impl Elsewhere for Slow {
    fn files(&self, _: &str) -> Option<WorkspaceFiles> {
        self.0.wait();
        self.0.wait();
        None
    }

    fn contents(&self, _: &[ContentHash], _: &mut dyn FnMut(ContentHash, &[u8])) {}
}

#[test]
fn one_workspace_is_indexed_while_another_is_under_way() {
    let folder = tempfile::tempdir().unwrap();
    let (store, slow) = (
        store(folder.path()),
        Arc::new(Slow(std::sync::Barrier::new(2))),
    );
    store.look_elsewhere(slow.clone());
    let id = upload(&store, &shop());
    std::thread::scope(|scope| {
        let other = scope.spawn(|| store.index(&"0".repeat(64)).is_ok());
        slow.0.wait();
        assert_eq!(store.index(&id).unwrap().size().files, 5);
        slow.0.wait();
        assert!(!other.join().unwrap());
    });
}

#[test]
fn indexes_are_weighed_and_what_they_share_counts_once() {
    let folder = tempfile::tempdir().unwrap();
    let roomy = store(folder.path());
    roomy.index(&tree(&roomy, 40, 0, "")).unwrap();
    let one = roomy.usage().hot_index_bytes;
    let ids: Vec<String> = (0..30).map(|mine| tree(&roomy, 40, mine, "")).collect();
    for id in &ids {
        roomy.index(id).unwrap();
    }
    assert!(ids.iter().all(|id| is_cached(&roomy, id)));
    let all = roomy.usage().hot_index_bytes;
    assert!(2 * one < all && all < 10 * one, "{one}, {all}");

    for (limit, fewest, most) in [(all / 2, 5, 15), (0, 1, 1)] {
        let tight = WorkspaceStore::open(Config {
            dir: folder.path().into(),
            index_memory_bytes_max: limit,
            ..Config::default()
        })
        .unwrap();
        for id in &ids {
            tight.index(id).unwrap();
        }
        assert!(tight.usage().hot_index_bytes <= limit.max(one + one / 10));
        let kept = ids.iter().rev().take_while(|id| is_cached(&tight, id));
        assert!((fewest..=most).contains(&kept.count()), "{limit}");
    }
}

#[test]
fn the_past_states_of_a_busy_tree_do_not_fill_the_memory() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let colleague = tree(&store, 3, 1_000, "");
    store.index(&colleague).unwrap();
    let mut states = vec![String::new()];
    for edit in 0..20 {
        states.push(tree(&store, 3, edit, &states[edit]));
        store.index(&states[edit + 1]).unwrap();
    }
    assert!(is_cached(&store, &colleague));
    let kept = states[1..].iter().filter(|id| is_cached(&store, id));
    assert_eq!(kept.count(), 9);
}

#[test]
fn an_edit_leaves_its_difference_and_every_list_reads_whole() {
    let folder = tempfile::tempdir().unwrap();
    let entry = |path: usize, text: usize| ManifestEntry {
        path: format!("lib/{path:04}.ex"),
        hash: content_hash(&text.to_le_bytes()),
        size_bytes: 8,
    };
    let mut files: Vec<_> = (0..1_000).map(|n| entry(2 * n, n)).collect();
    let mut writing = store(folder.path());
    let mut states = vec![(
        writing.sync("shop", &files).unwrap().workspace_id,
        files.clone(),
    )];
    let whole = writing.usage().list_disk_bytes;
    for edit in 0..100 {
        match edit % 3 {
            0 => {
                files[edit] = ManifestEntry {
                    path: files[edit].path.clone(),
                    ..entry(0, 5_000 + edit)
                }
            }
            1 => drop(files.remove(7 * edit)),
            _ => files.push(entry(2 * edit + 1, 5_000 + edit)),
        }
        files.sort_by(|a, b| a.path.cmp(&b.path));
        // a client that does not say what was before, and one that does to a node that has restarted
        let mut previous = "";
        if edit % 10 == 9 {
            (writing, previous) = (store(folder.path()), &states[edit].0);
        }
        let synced = writing.sync_after(previous, "shop", &files).unwrap();
        states.push((synced.workspace_id, files.clone()));
    }
    let each = (writing.usage().list_disk_bytes - whole) / 100;
    assert!(each < whole / 15, "{each} bytes of {whole}");
    let reading = store(folder.path());
    for (id, files) in &states {
        assert_eq!(&reading.files(id).unwrap().unwrap().files, files);
    }

    // without its base a list is unknown, until it is sent again
    let base = content_store::from_hex(&states[0].0).unwrap();
    reading.manifests.folder().remove(&base);
    assert_eq!(reading.files(&states[1].0).unwrap(), None);
    reading.sync("other", &states[2].1).unwrap();
    assert_eq!(
        reading.files(&states[2].0).unwrap().unwrap().project,
        "other"
    );
}
