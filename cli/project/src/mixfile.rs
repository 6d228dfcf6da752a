//! Reads from the text of a `mix.exs` whether the project needs Git, and which other projects it depends on.

use aiex_graph::mix_file::read_mix_file;

/// Returns true if the text of a `mix.exs` appears to start Git, for example to compute the project's version.
pub fn runs_git(mixfile: &str) -> bool {
    ["\"git\"", "\"git ", "'git "]
        .iter()
        .any(|spelling| mixfile.contains(spelling))
}

/// Returns true if the `mix.exs` of the project in `from` has a `path:` dependency on the directory `to`. Both
/// directories are relative to the workspace.
pub fn leads_to(mixfile: &str, from: &str, to: &str) -> bool {
    read_mix_file(mixfile)
        .path_dependencies
        .iter()
        .any(|dependency| beneath(from, &dependency.path).is_some_and(|place| place == to))
}

/// Follows a relative path from the directory `from`. Returns `None` if the path is absolute or leaves the workspace.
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
