//! Small edits of large files, and the version of records.

use super::*;

/// Text that hardly compresses.
fn large(lines: u32) -> String {
    (0..lines)
        .map(|it| format!("{}\n", blake3::hash(&it.to_le_bytes())))
        .collect()
}

fn content(project: &Project, text: &str) -> Result<Vec<u8>, Error> {
    project.at(0).content(ObjectId::of(text.as_bytes()))
}

fn keep_newest(project: &Project, now_unix_ms: i64) {
    project
        .at(now_unix_ms)
        .prune(Retention {
            count_max: 1,
            ..Retention::default()
        })
        .unwrap();
}

fn stored(project: &Project, folder: &str) -> Vec<(std::path::PathBuf, u64)> {
    let entries = fs::read_dir(project.config.store.join(folder))
        .unwrap()
        .flatten();
    entries
        .map(|it| (it.path(), it.metadata().unwrap().len()))
        .collect()
}

#[test]
fn an_edit_costs_its_difference_and_outlives_the_checkpoint_of_its_base() {
    for lines in [2_000, 250_000] {
        let (project, mut text) = (Project::new(), large(lines));
        let kept = [2, 3, 5, 7].map(|part| {
            text.insert_str(text.len() / part, "a new line\n");
            project.write("priv/de.po", &text);
            (project.keep(), text.clone())
        });
        for folder in ["objects", "deltas"] {
            let bytes: u64 = stored(&project, folder).iter().map(|it| it.1).sum();
            assert!(bytes < text.len() as u64 + 16_000, "{folder}: {bytes}");
        }
        keep_newest(&project, 0);
        assert!(content(&project, &kept[1].1).is_err());
        project.at(0).check_received(kept[2].0.tree()).unwrap();
        // as the pruning of an older `aiex` does
        let base = project
            .at(0)
            .objects
            .path(ObjectId::of(kept[0].1.as_bytes()));
        fs::remove_file(base).unwrap();
        project.at(0).restore(kept[2].0.tree(), "").unwrap();
        assert!(project.read("priv/de.po").unwrap() == kept[2].1);

        // the latest plan keeps its contents, too
        fs::remove_file(project.config.store.join(crate::history::PLANNED)).unwrap();
        project.write("priv/de.po", "");
        project.keep();
        project.keep();
        keep_newest(&project, LATER_MS);
        assert_eq!(stored(&project, "deltas"), []);
    }
}

#[test]
fn a_damaged_base_is_named_and_not_used_again() {
    let (project, texts) = (Project::new(), [2_000, 2_001, 2_002].map(large));
    for text in &texts[..2] {
        project.write("a", text);
        project.keep();
    }
    let (base, _) = stored(&project, "deltas")
        .into_iter()
        .max_by_key(|it| it.1)
        .unwrap();
    fs::write(&base, texts[0].to_uppercase()).unwrap();
    assert!(matches!(content(&project, &texts[1]), Err(Error::Damaged { path }) if path == base));
    project.write("a", &texts[2]);
    project.keep();
    assert!(content(&project, &texts[2]).is_ok());
}

#[test]
fn a_crash_at_any_point_loses_no_content() {
    let texts = [1_100, 1_101, 1_102, 1_103].map(large);
    let ended = (0..1_000).position(|operations| {
        let project = Project::new();
        let keep = |text| {
            project.write("a", text);
            project.keep();
        };
        CRASH_AFTER.set(Some(operations));
        let ended = std::panic::catch_unwind(|| {
            texts.iter().for_each(|it| keep(it));
            keep_newest(&project, 0);
        });
        CRASH_AFTER.set(None);
        keep(&texts[1]);
        let store = project.at(0);
        for it in store.list().unwrap() {
            store
                .export(it.tree(), &project.home.path().join(it.number.to_string()))
                .unwrap();
        }
        ended.is_ok()
    });
    assert!(ended > Some(20));
}

#[test]
fn a_record_without_a_version_opens_and_a_newer_one_is_not_pruned() {
    let project = Project::new();
    let (kept, path) = (project.keep(), project.config.store.join("records/1"));
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, text.replace("\"version\":1,", "")).unwrap();
    assert_eq!(project.at(0).list().unwrap(), [kept]);
    fs::write(&path, text.replace("\"version\":1,", "\"version\":2,")).unwrap();
    assert!(matches!(
        project.at(0).prune(Retention::default()),
        Err(Error::Newer { .. })
    ));
}
