//! Which spellings of a path a policy may hold.
//!
//! Every node reads the stored policy, also one of the previous release, and sends its patterns to executors of either
//! release. A spelling that one of them would read differently is therefore refused when the policy is set.

use crate::path_entry::{PathEntry, PathFlaw, PathList, normalise, trim, unanchored};

/// The most `**/` in a path.
const ANY_DEPTHS_MAX: usize = 3;
/// An entry that begins like this was meant as an absolute path.
const SYSTEM_FOLDERS: [&str; 4] = ["/etc/", "/home/", "/root/", "/Users/"];

/// Says why the path cannot stand in a policy, with the spelling to use where there is one.
pub(crate) fn refusal(path: &str) -> Option<String> {
    if is_accepted(path) {
        return None;
    }

    let with_slashes = trim(path).replace('\\', "/");
    let (levels_up, names) = normalise(&with_slashes);
    let plain = format!("/{}", names.join("/"));
    let has_flaw = PathEntry::read(path, PathList::Rule, None).flaw().is_some();

    let advice = if levels_up == 0 && !has_flaw && is_accepted(&plain) {
        format!("write it as {plain:?}")
    } else {
        "a path is relative to the project, without `..`; its only wildcards are `*`, which also crosses `/`, and up to three `**/`".to_owned()
    };
    Some(format!("{path:?} is invalid: {advice}"))
}

/// Says why an accepted path is hardly what its author meant.
pub(crate) fn doubt(path: &str) -> Option<&'static str> {
    const OUTSIDE: &str =
        "is read as a file name in the project; rules cover only the project's own files";

    match PathEntry::read(path, PathList::Rule, None).flaw() {
        Some(PathFlaw::Negated) => {
            Some("is read as a file name in the project; exceptions belong in `except`")
        }
        Some(PathFlaw::Empty) => Some("matches nothing"),
        Some(_) => Some(OUTSIDE),
        None if SYSTEM_FOLDERS.iter().any(|start| path.starts_with(start)) => Some(OUTSIDE),
        None => (trim(path) != path).then_some(
            "has spaces or quotes around it; remove them, because `except` and nodes before 0.6.0 take them for a part of the name",
        ),
    }
}

/// True for a path that nodes before 0.3.0 would read differently.
pub(crate) fn is_new_syntax(path: &str) -> bool {
    unanchored(path) != path || path.contains("**")
}

fn is_accepted(path: &str) -> bool {
    let path = unanchored(path);
    let mut names = path.strip_suffix('/').unwrap_or(path).split('/');
    !path.contains(['\\', '?', '{', '['])
        && path.matches("**/").count() <= ANY_DEPTHS_MAX
        && names.all(|name| !matches!(name, "" | "." | ".."))
}
