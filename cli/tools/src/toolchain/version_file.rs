//! The other tools that asdf or mise give a project, such as Node.js for its assets.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

const FILES: [&str; 3] = ["mise.toml", ".mise.toml", ".tool-versions"];
const FILE_BYTES_MAX: u64 = 64 << 10;

/// The installations that version files name, beside that of Elixir in `installs/TOOL/VERSION`. The nearest file wins.
pub(super) fn installations(elixir: &Path, project: &Path, home: Option<&Path>) -> Vec<PathBuf> {
    let Some(installs) = elixir
        .ancestors()
        .nth(2)
        .filter(|it| it.ends_with("installs"))
    else {
        return Vec::new();
    };
    let directories = project.ancestors().chain(home);
    let files = directories.flat_map(|directory| FILES.map(|name| directory.join(name)));
    let is_small = |file: &PathBuf| {
        let found = file.metadata();
        found.is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)
    };
    let mut found = BTreeMap::new();
    for text in files
        .filter(is_small)
        .filter_map(|file| fs::read_to_string(file).ok())
    {
        for (tool, version) in text.split(['\n', '\r']).filter_map(tool_and_version) {
            // mise reads asdf's names, and installs under its own
            let names = [tool, tool.trim_end_matches("js").trim_end_matches("lang")];
            let real = names
                .iter()
                .find_map(|it| installs.join(it).join(version).canonicalize().ok());
            let real = real.filter(|it| it.ancestors().nth(2) == Some(installs));
            if let Some(real) = real.filter(|it| it.join("bin").is_dir()) {
                found.entry(tool.to_owned()).or_insert(real);
            }
        }
    }
    found.retain(|tool, _| tool != "elixir" && tool != "erlang");
    found.into_values().collect()
}

/// Of `nodejs 22.1` and of `node = "22"`.
fn tool_and_version(line: &str) -> Option<(&str, &str)> {
    let words = line.split([' ', '\t', '=', '"', '\'', '\u{feff}']);
    let mut words = words.filter(|word| !word.is_empty());
    words.next().zip(words.next())
}
