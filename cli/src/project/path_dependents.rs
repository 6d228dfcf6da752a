//! Mix projects beside this one that use it by `path:`, and are not part of it.
//!
//! Of what lies outside the project only `mix.exs` files directly beside it are looked at, on this machine; nothing of them is sent.

use super::read_small;
use crate::config::PROJECT_FILE;
use crate::output::{Output, printable};
use aiex_analysis::{MIX_FILE, read_mix_file};
use std::fs;
use std::path::{Path, PathBuf};

/// Most Mix projects beside the project whose `mix.exs` is read.
const NEIGHBOURS_MAX: usize = 200;
/// Dependents that are named; the rest is counted.
const NAMED_MAX: usize = 3;

/// A project that uses this one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Dependent {
    directory: PathBuf,
    /// Line of its `mix.exs` that says so.
    line: u32,
}

/// Warns of projects that use this one: what is renamed or moved here is not followed there.
pub(crate) fn warn_of_dependents(root: &Path, home: Option<&Path>, output: &Output) {
    let (found, unread) = dependents(root);
    if unread > 0 {
        output.warn(&format!(
            "only {NEIGHBOURS_MAX} of the {} Mix projects beside this one were checked for a dependency on it",
            NEIGHBOURS_MAX + unread
        ));
    }
    for dependent in found.iter().take(NAMED_MAX) {
        let place = dependent.directory.join(MIX_FILE);
        output.warn(&printable(&format!(
            "{} depends on this project ({}:{}); its code is not updated",
            name(&dependent.directory),
            place.display(),
            dependent.line
        )));
    }
    if found.len() > NAMED_MAX {
        let more = found.len() - NAMED_MAX;
        output.warn(&format!("{more} more projects use this one"));
    }
    if let (false, Some(above)) = (found.is_empty(), root.parent()) {
        output.note(&printable(&format!("hint: {}", advice(root, above, home))));
    }
}

/// How to make one project of all.
fn advice(root: &Path, above: &Path, home: Option<&Path>) -> String {
    if home.is_some_and(|home| fs::canonicalize(home).is_ok_and(|home| home == above)) {
        return format!(
            "move them into a directory of their own with an empty {PROJECT_FILE} to treat them as one project"
        );
    }
    let common = above.join(PROJECT_FILE);
    let own = root.join(PROJECT_FILE);
    match (common.is_file(), own.is_file()) {
        (true, true) => format!(
            "remove {}, so that {} treats them as one project",
            own.display(),
            common.display()
        ),
        (false, true) => format!(
            "move {} to {} to treat them as one project",
            own.display(),
            common.display()
        ),
        _ => format!(
            "create an empty {} to treat them as one project",
            common.display()
        ),
    }
}

/// Also gives the number of projects beyond the limit.
fn dependents(root: &Path) -> (Vec<Dependent>, usize) {
    let Some(entries) = root.parent().and_then(|above| fs::read_dir(above).ok()) else {
        return (Vec::new(), 0);
    };
    // Links are not followed: `file_type` is that of the entry itself.
    let mut projects = entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .filter(|directory| directory != root && directory.join(MIX_FILE).exists());
    let mut found: Vec<Dependent> = projects
        .by_ref()
        .take(NEIGHBOURS_MAX)
        .filter_map(|directory| dependent(directory, root))
        .collect();
    found.sort();
    (found, projects.count())
}

fn dependent(directory: PathBuf, root: &Path) -> Option<Dependent> {
    let mix = directory.join(MIX_FILE);
    let is_plain = fs::symlink_metadata(&mix).is_ok_and(|metadata| metadata.is_file());
    let text = read_small(&mix).filter(|text| is_plain && text.contains("path:"))?;
    let mut dependencies = read_mix_file(&text).path_dependencies.into_iter();
    let used = dependencies.find(|dependency| {
        fs::canonicalize(directory.join(&dependency.path))
            .is_ok_and(|place| place.starts_with(root))
    })?;
    Some(Dependent {
        directory,
        line: used.line,
    })
}

fn name(directory: &Path) -> String {
    let name = directory.file_name().unwrap_or(directory.as_os_str());
    name.to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_uses_a_project_by_its_path_is_found() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        let put = |path: &str, dependency: &str| {
            fs::create_dir_all(top.join(path)).expect("a directory");
            let text = format!(
                "defmodule M do\n  def project do\n    [app: :m, deps: [{dependency}]]\n  end\nend\n"
            );
            fs::write(top.join(path).join(MIX_FILE), text).expect("a file");
        };
        put("core", "");
        put("web", "{:core, path: \"../core\"}");
        put(
            "till",
            "{:plug, \"~> 1.0\"}, {:core, \"~> 1.0\", path: \"../core/\"}",
        );
        put("apart", "{:other, path: \"../other\"}");
        put("written", "# {:core, path: \"../core\"}\n");
        std::os::unix::fs::symlink(top.join("web"), top.join("linked")).expect("a link");
        let (found, _) = dependents(&top.join("core"));
        let names: Vec<String> = found.iter().map(|it| name(&it.directory)).collect();
        assert_eq!(names, ["till", "web"]);
        assert_eq!(found[0].line, 3);
        assert_eq!(dependents(&top.join("web")), (Vec::new(), 0));
        for number in 0..NEIGHBOURS_MAX {
            put(&format!("more{number}"), "");
        }
        fs::create_dir(top.join("no_project")).expect("a directory");
        assert_eq!(dependents(&top.join("core")).1, 4);
    }

    #[test]
    fn the_advice_names_what_is_in_the_way() {
        let dir = tempfile::tempdir().expect("a directory");
        let above = dir.path().canonicalize().expect("a real path");
        let root = above.join("core");
        fs::create_dir(&root).expect("a directory");
        let advice = |home| advice(&root, &above, home);
        assert!(advice(None).starts_with("create an empty "));
        assert!(advice(Some(&above)).starts_with("move them into a directory"));
        fs::write(root.join(PROJECT_FILE), "").expect("a file");
        let (from, to) = (root.join(PROJECT_FILE), above.join(PROJECT_FILE));
        let moved = format!("move {} to {} ", from.display(), to.display());
        assert!(advice(None).starts_with(&moved));
        fs::write(above.join(PROJECT_FILE), "").expect("a file");
        assert!(advice(None).starts_with("remove "));
    }
}
