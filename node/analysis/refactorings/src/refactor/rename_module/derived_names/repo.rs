//! An Ecto repo has its migrations in `priv/` under the last part of its name, and its telemetry events begin with all parts.
//!
//! The folder does not move: it may hold files that no plan can carry, and scripts and releases name it.

use super::{Kept, Renamed, refuse, word};
use crate::error::Error;
use crate::refactor::call_options::{option_of, with_option};
use crate::refactor::indentation::end_of_line;
use crate::refactor::module_references::{ModuleReferences, last};
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::{Splice, text_of};
use aiex_graph::module_path::application;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::names::underscore;
use aiex_syntax::{argument_nodes, call_name, keyword_value, named_children};
use tree_sitter::Node;

/// What makes a module a repo.
const REPOS: [&str; 3] = ["Ecto.Repo", "AshPostgres.Repo", "AshSqlite.Repo"];

/// An option whose default changes with the name.
struct Setting {
    key: &'static str,
    value: String,
    /// The project is seen to depend on the default.
    is_used: bool,
}

impl Setting {
    fn written(&self) -> String {
        format!("{}: {}", self.key, self.value)
    }

    fn stands_in(&self, text: &str) -> bool {
        text.contains(&format!("{}: ", self.key)) || text.contains(&format!(", :{},", self.key))
    }
}

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    let used = renamed.graph.uses_of(renamed.old);
    let used = used.iter().find(|it| REPOS.contains(&it.module.as_str()));
    let (Some(used), Some((module, home))) = (used, renamed.graph.module(renamed.old)) else {
        return Ok(());
    };
    let own = text_of(renamed.sources, &home.path)?;
    let naming = files_naming(renamed)?;
    let is_set = |setting: &Setting| naming.iter().any(|(_, text)| setting.stands_in(text));
    let mut settings = settings(renamed, home)?;
    // The repo's own `init/2` has the last word.
    settings.retain(|it| !it.stands_in(&own) && (it.is_used || !is_set(it)));
    let otp_app = option_of(used, "otp_app").filter(|name| name.starts_with(':'));
    if let Some(path) = configuration(renamed, home, &naming)
        && configure(renamed, (&path, otp_app), &settings, kept)?
    {
        return Ok(());
    }
    match settings.iter().find(|it| it.is_used && !is_set(it)) {
        None => Ok(()),
        Some(setting) => Err(refuse(
            (&home.path, &own, module.span.start_byte as usize),
            format!(
                "Ecto derives `{}` from this name, and no config.exs configures the repo",
                setting.written()
            ),
            "set that option where the repo is configured, then rename it",
        )),
    }
}

fn settings(renamed: Renamed<'_>, home: &FileAnalysis) -> Result<Vec<Setting>, Error> {
    let mut settings = Vec::new();
    if renamed.lost_word().is_some() {
        let folder = format!("priv/{}", word(renamed.old));
        let below = format!("{}{folder}/", application(&home.path));
        settings.push(Setting {
            key: "priv",
            value: format!("\"{folder}\""),
            is_used: renamed.graph.files().any(|it| it.path.starts_with(&below)),
        });
    }
    let prefix = underscore(renamed.old);
    let atoms = format!("[:{}", prefix.replace('/', ",:"));
    let signs = [
        format!("\"{}.", prefix.replace('/', ".")),
        format!("{atoms},"),
        format!("{atoms}]"),
    ];
    let last_word = word(renamed.old);
    for file in renamed.graph.files() {
        let text = text_of(renamed.sources, &file.path)?;
        let dense = text.contains(&last_word).then(|| text.split_whitespace());
        let dense: String = dense.into_iter().flatten().collect();
        if signs.iter().any(|sign| dense.contains(sign)) {
            settings.push(Setting {
                key: "telemetry_prefix",
                value: format!("[:{}]", prefix.replace('/', ", :")),
                is_used: true,
            });
            break;
        }
    }
    Ok(settings)
}

/// Path and text of the scripts that name the repo.
fn files_naming(renamed: Renamed<'_>) -> Result<Vec<(String, String)>, Error> {
    let mut found = Vec::new();
    let is_setup = |path: &str| path.ends_with(".exs") && !path.ends_with("_test.exs");
    for file in renamed.graph.files().filter(|it| is_setup(&it.path)) {
        let text = text_of(renamed.sources, &file.path)?;
        let names = || ModuleReferences::read(&file.path, &text).found;
        if text.contains(last(renamed.old)) && names().iter().any(|it| it.full == renamed.old) {
            found.push((file.path.clone(), text.into_owned()));
        }
    }
    Ok(found)
}

/// The nearest `config/config.exs` above the repo in whose folder the repo is named.
fn configuration(
    renamed: Renamed<'_>,
    home: &FileAnalysis,
    naming: &[(String, String)],
) -> Option<String> {
    let roots = naming.iter().filter_map(|(path, _)| {
        let (root, _) = path.rsplit_once("config/")?;
        home.path.starts_with(root).then_some(root)
    });
    let paths = roots.map(|root| format!("{root}config/config.exs"));
    let paths = paths.filter(|path| renamed.graph.file(path).is_some());
    paths.max_by_key(String::len)
}

/// Adds the settings ahead of whatever an environment sets. Says whether there was a place for them.
fn configure(
    renamed: Renamed<'_>,
    (path, otp_app): (&str, Option<String>),
    settings: &[Setting],
    kept: &mut Kept,
) -> Result<bool, Error> {
    let text = text_of(renamed.sources, path)?;
    let file = ParsedFile::new(path, &text).ok_or_else(|| Error::BrokenFile {
        path: path.to_owned(),
    })?;
    let names = ModuleReferences::read(path, &text);
    let statements = named_children(file.root());
    let is_call = |node: &Node<'_>, name| call_name(*node, &text) == Some(name);
    let is_own = |node: &&Node<'_>| {
        let key = argument_nodes(**node).get(1).map(Node::start_byte);
        is_call(node, "config") && key.and_then(|at| names.at(at)) == Some(renamed.old)
    };
    let missing = settings.iter().filter(|setting| {
        let mut own = statements.iter().filter(is_own);
        !own.any(|node| keyword_value(*node, setting.key, &text).is_some())
    });
    let options: Vec<String> = missing.map(Setting::written).collect();
    if options.is_empty() {
        return Ok(true);
    }
    let options = options.join(", ");
    let is_plain = |node: &&Node<'_>| {
        let mut plain = ["import", "use", "alias", "config"].into_iter();
        plain.any(|name| is_call(node, name))
    };
    let early: Vec<&Node<'_>> = statements.iter().take_while(is_plain).collect();
    let own = early.iter().copied().find(is_own);
    let added = own.and_then(|node| with_option(*node, 2, &text, &options));
    let statement = || {
        let lists = |node: &&&Node<'_>| keyword_value(***node, "ecto_repos", &text).is_some();
        let listing = early.iter().find(lists);
        let first = listing.and_then(|node| argument_nodes(**node).into_iter().next());
        let otp_app = otp_app.or(first.map(|node| file.slice(node).to_owned()))?;
        let at = end_of_line(&file, **listing.or(early.first())?);
        let statement = format!("\n\nconfig {otp_app}, {}, {options}", renamed.new);
        Some(Splice::new(at, at, statement))
    };
    let splice = added.or_else(statement);
    Ok(splice.map(|splice| kept.add(path, splice)).is_some())
}
