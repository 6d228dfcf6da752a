//! The arguments and settings under which Git only reads: it runs no program that a repository names, and shows no
//! file that is left out.

use aiex_tool_calls::GitQuery;

/// A log shows at most this many commits.
pub const COMMITS_MAX: usize = 50;

const FILTER_KEY: &str = r"^filter\.";
/// Lists the repository's filters, which Git would run on files whose time has changed. A Git before 2.31, which would
/// ignore [`variables`], refuses the first word.
pub const LIST_FILTERS: [&str; 5] = [
    "--config-env=core.hooksPath=GIT_CONFIG_GLOBAL",
    "config",
    "--name-only",
    "--get-regexp",
    FILTER_KEY,
];
/// Succeeds if a filter has a name that Git would print in another form, so that it could not be turned off.
pub const FIND_ODD_FILTERS: [&str; 4] = [
    "config",
    "--name-only",
    "--get-regexp",
    r"^filter\..*[^ -~]",
];

const SETTINGS: [(&str, &str); 7] = [
    ("core.fsmonitor", "false"),
    ("core.hooksPath", "/dev/null"),
    ("core.quotePath", "false"),
    ("log.showSignature", "false"),
    ("log.follow", "false"),
    ("mailmap.blob", ""),
    ("status.relativePaths", "true"),
];
const VARIABLES: [(&str, &str); 7] = [
    ("GIT_CONFIG_GLOBAL", "/dev/null"),
    ("GIT_CONFIG_NOSYSTEM", "1"),
    // A partial clone would otherwise fetch, through a program that its settings name.
    ("GIT_ALLOW_PROTOCOL", "none"),
    ("GIT_OPTIONAL_LOCKS", "0"),
    ("GIT_PAGER", "cat"),
    ("GIT_TERMINAL_PROMPT", "0"),
    ("LC_ALL", "C"),
];
const PATCH: [&str; 8] = [
    "--no-ext-diff",
    "--no-textconv",
    "--no-color",
    "--relative",
    "--submodule=short",
    "--ignore-submodules=dirty",
    "--stat=200",
    "--patch",
];

/// Returns Git's environment. `filter_keys` is the output of [`LIST_FILTERS`].
pub fn variables(filter_keys: &str) -> Vec<(String, String)> {
    let settings = SETTINGS.into_iter();
    // Git takes an empty value for no program, and for false.
    let settings = Vec::from_iter(settings.chain(filter_keys.lines().map(|key| (key, ""))));
    let mut variables =
        Vec::from(VARIABLES.map(|(name, value)| (name.to_owned(), value.to_owned())));
    variables.push(("GIT_CONFIG_COUNT".to_owned(), settings.len().to_string()));
    for (at, (key, value)) in settings.into_iter().enumerate() {
        variables.push((format!("GIT_CONFIG_KEY_{at}"), key.to_owned()));
        variables.push((format!("GIT_CONFIG_VALUE_{at}"), value.to_owned()));
    }
    variables
}

/// Adds one more setting to what [`variables`] gave.
pub fn add_setting(variables: &mut Vec<(String, String)>, key: &str, value: String) {
    let is_key = |(name, _): &&(String, String)| name.starts_with("GIT_CONFIG_KEY_");
    let at = variables.iter().filter(is_key).count();
    variables.retain(|(name, _)| name != "GIT_CONFIG_COUNT");
    variables.extend([
        ("GIT_CONFIG_COUNT".to_owned(), (at + 1).to_string()),
        (format!("GIT_CONFIG_KEY_{at}"), key.to_owned()),
        (format!("GIT_CONFIG_VALUE_{at}"), value),
    ]);
}

/// Returns the arguments of a query that come before its paths.
pub fn arguments(query: GitQuery, revision: Option<&str>) -> Vec<String> {
    let count = format!("--max-count={}", COMMITS_MAX + 1);
    let options = match query {
        GitQuery::Status => vec!["--short", "--branch", "--ignore-submodules=dirty"],
        GitQuery::Diff => PATCH.to_vec(),
        GitQuery::Staged => [&PATCH[..], &["--cached"]].concat(),
        GitQuery::File => return vec!["cat-file".to_owned(), "blob".to_owned()],
        GitQuery::Log => vec!["--format=%h %as %an:%d %s", "--no-color", &count],
        GitQuery::Show => [
            &PATCH[..],
            &["--format=medium", "--diff-merges=first-parent"],
        ]
        .concat(),
        GitQuery::Blame => vec!["--no-textconv", "--date=short"],
    };
    let default = (query == GitQuery::Diff).then_some("HEAD");
    let words = [query.name()].into_iter().chain(options).map(str::to_owned);
    words
        .chain(revision.or(default).map(commits_only))
        .collect()
}

/// Returns `--` and the pathspecs for `path`, without the files that the patterns of a rule cover.
pub fn pathspecs<'p>(path: &str, left_out: impl Iterator<Item = &'p str>) -> Vec<String> {
    let path = if path.is_empty() { "." } else { path };
    let mut words = vec!["--".to_owned(), format!(":(literal){path}")];
    words.extend(matching(left_out, "exclude,icase"));
    words
}

/// Returns pathspecs with this magic for all the files that the patterns of a rule cover.
pub fn matching<'p>(
    patterns: impl Iterator<Item = &'p str>,
    magic: &'static str,
) -> impl Iterator<Item = String> {
    patterns.flat_map(move |pattern| {
        // Git reads classes and escapes in its own way, and ignores the case of ASCII only.
        let pattern = aiex_contract::with_stars_only(pattern.trim_end_matches('/'))
            .replace(|character: char| !character.is_ascii(), "*");
        ["", "/*"].map(|below| format!(":({magic}){pattern}{below}"))
    })
}

/// Restricts a revision or a range to commits. Git would show a blob or a tree without the path that a rule may close.
pub fn commits_only(revision: &str) -> String {
    let commit = |name: &str| match name {
        "" => "HEAD".to_owned(),
        name => format!("{name}^{{commit}}"),
    };
    let range = ["...", ".."].into_iter().find_map(|dots| {
        let (from, to) = revision.split_once(dots)?;
        Some(format!("{}{dots}{}", commit(from), commit(to)))
    });
    range.unwrap_or_else(|| commit(revision))
}
