//! A list of paths that is too long, as folders with counts. No part of the tree is left out.

use std::collections::BTreeMap;

/// At most `lines_max` lines, sorted; more only if the top level alone has more entries. Large folders are opened first.
pub fn folder_listing(paths: &[&str], lines_max: usize) -> Vec<String> {
    let mut shown = entries_of("", paths);
    while let Some((folder, inner)) = next_to_open(&shown, lines_max.saturating_sub(shown.len())) {
        shown.remove(folder);
        shown.extend(inner);
    }
    let line = |(entry, files): (&str, Vec<&str>)| match files[..] {
        [only] => only.to_owned(),
        _ => format!("{entry} ({} files)", files.len()),
    };
    shown.into_iter().map(line).collect()
}

/// Files and folders, each with the paths that it stands for.
type Entries<'p> = BTreeMap<&'p str, Vec<&'p str>>;

fn entries_of<'p>(folder: &str, paths: &[&'p str]) -> Entries<'p> {
    let mut entries = Entries::new();
    for path in paths {
        let end = path[folder.len()..]
            .find('/')
            .map_or(path.len(), |at| folder.len() + at + 1);
        entries.entry(&path[..end]).or_default().push(path);
    }
    entries
}

fn next_to_open<'p>(shown: &Entries<'p>, room: usize) -> Option<(&'p str, Entries<'p>)> {
    let mut folders = Vec::from_iter(
        shown
            .iter()
            .filter(|(entry, files)| entry.ends_with('/') && files.len() > 1),
    );
    folders.sort_by_key(|(_, files)| std::cmp::Reverse(files.len()));
    let mut opened = folders
        .into_iter()
        .map(|(folder, files)| (*folder, entries_of(folder, files)));
    opened.find(|(_, inner)| inner.len() <= room + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_folder_is_there_at_any_length() {
        let paths = [
            "lib/shop/a.ex",
            "lib/shop/b.ex",
            "lib/shop/c.ex",
            "lib/web/a.ex",
            "mix.exs",
            "test/a.exs",
            "test/b.exs",
        ];
        assert_eq!(
            folder_listing(&paths, 1),
            ["lib/ (4 files)", "mix.exs", "test/ (2 files)"]
        );
        assert_eq!(
            folder_listing(&paths, 4),
            [
                "lib/shop/ (3 files)",
                "lib/web/a.ex",
                "mix.exs",
                "test/ (2 files)"
            ]
        );
        assert_eq!(folder_listing(&paths, 7), paths);
    }
}
