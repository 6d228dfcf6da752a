//! What a mix.exs means for a command: whether it needs Git, and which projects it depends on.

use aiex_graph::mix_file::read_mix_file;

/// Says whether it starts Git, as for its version.
pub fn runs_git(mixfile: &str) -> bool {
    ["\"git\"", "\"git ", "'git "]
        .iter()
        .any(|it| mixfile.contains(it))
}

/// Says whether a dependency by `path:` leads from one directory to another; both are relative to the workspace.
pub fn leads_to(mixfile: &str, from: &str, to: &str) -> bool {
    read_mix_file(mixfile)
        .path_dependencies
        .iter()
        .any(|it| beneath(from, &it.path).is_some_and(|place| place == to))
}

/// Follows a relative path; `None` when it leaves the workspace.
fn beneath(from: &str, path: &str) -> Option<String> {
    let mut names: Vec<&str> = from.split('/').filter(|name| !name.is_empty()).collect();
    if path.starts_with('/') {
        return None;
    }
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => {
                names.pop()?;
            }
            name => names.push(name),
        }
    }
    Some(names.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_path_dependencies() {
        for (deps, from, to, expected) in [
            ("{:core, path: \"../core\"}", "web", "core", true),
            (
                "{:core, path: \"../core\", only: :test}",
                "web",
                "other",
                false,
            ),
            ("{:core, path: \"../../core\"}", "web", "core", false),
            (
                "{:core, [path: \".\"]}, {:b, path: \"./b/\"}",
                "",
                "b",
                true,
            ),
            ("# {:core, path: \"../core\"}", "web", "core", false),
        ] {
            assert_eq!(leads_to(deps, from, to), expected, "{deps}");
        }
    }
}
