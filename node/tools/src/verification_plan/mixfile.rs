//! Reads from the text of a mix.exs what it says of other projects. Runs nothing, so it sees literal values only.

/// The directory of an umbrella's applications; `None` when the text is of another project.
pub(crate) fn apps_path(mixfile: &str) -> Option<&str> {
    values(mixfile, "apps_path:").next()
}

/// Where the project builds, if it says so.
pub(crate) fn build_path(mixfile: &str) -> Option<&str> {
    values(mixfile, "build_path:").next()
}

/// Says whether it starts Git, as for its version.
pub(crate) fn runs_git(mixfile: &str) -> bool {
    ["\"git\"", "\"git ", "'git "]
        .iter()
        .any(|it| mixfile.contains(it))
}

/// The environment that `preferred_envs` or `preferred_cli_env` gives a task.
pub(crate) fn preferred_environment<'t>(mixfile: &'t str, task: &str) -> Option<&'t str> {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    let keys = [format!("{task}: :"), format!("\"{task}\": :")];
    let lines = mixfile
        .lines()
        .filter(|it| !it.trim_start().starts_with('#'));
    let mut found = lines.flat_map(|line| {
        keys.iter().filter_map(move |key| {
            let (before, rest) = line.split_once(key)?;
            let name = rest.split(|c| !is_name(c)).next()?;
            (!before.ends_with(is_name)).then_some(name)
        })
    });
    found.next().filter(|_| mixfile.contains("preferred_"))
}

/// Says whether a dependency by `path:` leads from one directory to another; both are relative to the workspace.
pub(crate) fn leads_to(mixfile: &str, from: &str, to: &str) -> bool {
    values(mixfile, "path:").any(|path| beneath(from, path).is_some_and(|place| place == to))
}

/// The string behind each occurrence of a key, comments left out.
fn values<'t>(mixfile: &'t str, key: &'t str) -> impl Iterator<Item = &'t str> {
    mixfile
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .flat_map(move |line| line.split(key).skip(1))
        .filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next())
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
    fn reads_preferred_environments() {
        let text = "precommit: [\"test\"],\n[preferred_envs: [precommit: :test, \"test.ci\": :ci]]";
        for (task, expected) in [
            ("precommit", Some("test")),
            ("test.ci", Some("ci")),
            ("commit", None),
            ("ci", None),
        ] {
            assert_eq!(preferred_environment(text, task), expected, "{task}");
        }
    }

    #[test]
    fn reads_umbrellas_and_paths() {
        assert_eq!(
            apps_path("[apps_path: \"packages/elixir\"]"),
            Some("packages/elixir")
        );
        assert_eq!(apps_path("  # apps_path: \"apps\"\n app: :a"), None);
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
