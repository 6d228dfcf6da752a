//! What a `mix.exs` says of its project, read from its text: it is never run. And which one a file belongs to.

use crate::graph::CodeGraph;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{
    argument_nodes, call_name, keyword_pairs, kinds, line, named_children, operand, operator,
    parse, slice, string_value, walk,
};
use std::collections::BTreeMap;
use tree_sitter::Node;

/// Name of the file, in the top directory of every Mix project.
pub const MIX_FILE: &str = "mix.exs";

/// What is written down in a `mix.exs`; what is computed there is absent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MixFile {
    /// `app: :shop` and its line; an umbrella has none.
    pub application: Option<(String, u32)>,
    /// `apps_path: "apps"`: where an umbrella has its applications.
    pub apps_path: Option<String>,
    /// `build_path: "../../_build"`.
    pub build_path: Option<String>,
    /// By task, from `preferred_envs` or `preferred_cli_env`.
    pub preferred_environments: BTreeMap<String, String>,
    /// `elixir: "~> 1.14"`.
    pub elixir: Option<String>,
    /// Names of the dependencies that are packages: neither a directory nor an application of the umbrella.
    pub packages: Vec<String>,
    /// Dependencies that are directories: `{:core, path: "../core"}`.
    pub path_dependencies: Vec<PathDependency>,
}

/// A dependency in a directory, as written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathDependency {
    pub name: String,
    /// From the directory of the `mix.exs`.
    pub path: String,
    pub line: u32,
}

/// Reads the text of a `mix.exs`. Comments and strings that look like options do not count.
///
/// ```
/// let shop = aiex_graph::mix_file::read_mix_file("defmodule Shop.MixProject do\n  def project, do: [app: :shop]\nend\n");
/// assert_eq!(shop.application, Some(("shop".to_owned(), 2)));
/// ```
pub fn read_mix_file(text: &str) -> MixFile {
    let tree = parse(text);
    let (root, text) = (tree.root(), tree.text());
    let mut mix = MixFile::default();
    walk(root, |node| {
        if defines(node, "project", text) {
            let value = |key: &str| option(node, key, text).map(|it| written(root, it, text));
            mix.application = value("app")
                .filter(|it| it.kind_id() == kinds().atom)
                .map(|it| (atom_name(it, text), line(it)));
            // these may also be in a list that `project` only joins to its own
            let path = |key: &str| {
                let found = value(key).or_else(|| option(root, key, text))?;
                string_value(written(root, found, text), text)
            };
            mix.apps_path = path("apps_path");
            mix.build_path = path("build_path");
            mix.elixir = value("elixir").and_then(|it| string_value(it, text));
        } else if node.kind_id() == kinds().tuple {
            mix.path_dependencies
                .extend(path_dependency(root, node, text));
            mix.packages.extend(package(node, text));
        } else if node.kind_id() == kinds().keywords {
            mix.preferred_environments
                .extend(preferred_environments(root, node, text));
        }
        true
    });
    mix
}

/// Finds the `mix.exs` of the Mix project that a file belongs to: the nearest one above it.
pub fn mix_file_above<'g>(graph: &'g CodeGraph, path: &str) -> Option<&'g str> {
    let mut directory = path;
    loop {
        let above = directory.rsplit_once('/').map(|(above, _)| above);
        let candidate = above.map_or_else(
            || MIX_FILE.to_owned(),
            |above| format!("{above}/{MIX_FILE}"),
        );
        if let Some(file) = graph.file(&candidate) {
            return Some(&file.path);
        }
        directory = above?;
    }
}

/// Names the Mix application of each file of a graph by the file's path; files of no application are absent.
pub fn applications<'g>(
    graph: &'g CodeGraph,
    sources: &dyn SourceText,
) -> BTreeMap<&'g str, String> {
    let mut known: BTreeMap<&str, Option<String>> = BTreeMap::new();
    let mut found = BTreeMap::new();
    for file in graph.files() {
        let Some(mix) = mix_file_above(graph, &file.path) else {
            continue;
        };
        let name = known.entry(mix).or_insert_with(|| {
            let (name, _) = read_mix_file(&sources.text(mix)?).application?;
            Some(name)
        });
        if let Some(name) = name {
            found.insert(file.path.as_str(), name.clone());
        }
    }
    found
}

/// Finds dependencies by `path:` that lie outside of the project, with the `mix.exs` that names them.
pub fn outside_dependencies<'g>(
    graph: &'g CodeGraph,
    sources: &dyn SourceText,
) -> Vec<(&'g str, PathDependency)> {
    let mix_files = graph.files().filter(|file| is_mix_file(&file.path));
    let dependencies = mix_files.flat_map(|file| {
        let text = sources.text(&file.path).unwrap_or_default();
        let all = read_mix_file(&text).path_dependencies.into_iter();
        all.map(|dependency| (file.path.as_str(), dependency))
    });
    dependencies
        .filter(|(mix, dependency)| leaves(mix, &dependency.path))
        .collect()
}

/// Whether a path is that of a `mix.exs`.
pub fn is_mix_file(path: &str) -> bool {
    path.rsplit('/').next() == Some(MIX_FILE)
}

/// Whether a path from the directory of a file leads above the project. Of an absolute one that cannot be told here.
fn leaves(file: &str, path: &str) -> bool {
    if path.starts_with('/') {
        return false;
    }
    let mut depth = file.matches('/').count();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if depth == 0 => return true,
            ".." => depth -= 1,
            _ => depth += 1,
        }
    }
    false
}

/// `def name do … end`.
fn defines(node: Node<'_>, name: &str, text: &str) -> bool {
    let head = || argument_nodes(node).first().copied();
    matches!(call_name(node, text), Some("def" | "defp"))
        && head()
            .is_some_and(|head| call_name(head, text).unwrap_or_else(|| slice(head, text)) == name)
}

/// The first value under a key, not counting what stands in tuples: those are dependencies.
fn option<'t>(function: Node<'t>, key: &str, text: &str) -> Option<Node<'t>> {
    let mut found = None;
    walk(function, |node| {
        if found.is_none() && node.kind_id() == kinds().keywords {
            let mut pairs = keyword_pairs(node, text).into_iter();
            found = pairs.find(|(name, _)| *name == key).map(|(_, value)| value);
        }
        found.is_none() && node.kind_id() != kinds().tuple
    });
    found
}

/// The value itself, or that of the module attribute it reads.
fn written<'t>(root: Node<'t>, value: Node<'t>, text: &str) -> Node<'t> {
    let Some(name) = attribute(value, text).map(|named| slice(named, text)) else {
        return value;
    };
    let mut set = None;
    walk(root, |node| {
        if set.is_none()
            && let Some(call) = attribute(node, text)
            && call_name(call, text) == Some(name)
        {
            set = argument_nodes(call).first().copied();
        }
        set.is_none()
    });
    set.unwrap_or(value)
}

/// The list may be written in place, in a module attribute, or in a function of its own.
fn preferred_environments(root: Node<'_>, options: Node<'_>, text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (key, value) in keyword_pairs(options, text) {
        if !matches!(key, "preferred_envs" | "preferred_cli_env") {
            continue;
        }
        let mut list = written(root, value, text);
        if let Some(name) = call_name(list, text) {
            walk(root, |node| {
                if defines(node, name, text) {
                    list = node;
                }
                true
            });
        }
        walk(list, |node| {
            if node.kind_id() == kinds().keywords {
                let pairs = keyword_pairs(node, text).into_iter();
                let atoms = pairs.filter(|(_, it)| it.kind_id() == kinds().atom);
                found.extend(atoms.map(|(task, it)| (task.to_owned(), atom_name(it, text))));
            }
            true
        });
    }
    found
}

/// What follows the `@` of a module attribute.
fn attribute<'t>(node: Node<'t>, text: &str) -> Option<Node<'t>> {
    let is_attribute = node.kind_id() == kinds().unary_operator && operator(node, text) == "@";
    operand(node).filter(|_| is_attribute)
}

fn path_dependency(root: Node<'_>, tuple: Node<'_>, text: &str) -> Option<PathDependency> {
    let parts = named_children(tuple);
    let (name, rest) = parts.split_first()?;
    let mut options = rest.iter().flat_map(|part| keyword_pairs(*part, text));
    let (_, path) = options.find(|(key, _)| *key == "path")?;
    (name.kind_id() == kinds().atom).then_some(PathDependency {
        name: atom_name(*name, text),
        path: string_value(written(root, path, text), text)?,
        line: line(path),
    })
}

/// `{:jason, "~> 1.0"}` or `{:jason, git: "…"}`.
fn package(tuple: Node<'_>, text: &str) -> Option<String> {
    let parts = named_children(tuple);
    let (name, rest) = parts.split_first()?;
    let mut options = rest.iter().flat_map(|part| keyword_pairs(*part, text));
    let is_near = options.any(|(key, _)| matches!(key, "path" | "in_umbrella"));
    let is_package = name.kind_id() == kinds().atom && !rest.is_empty() && !is_near;
    is_package.then(|| atom_name(*name, text))
}

fn atom_name(atom: Node<'_>, text: &str) -> String {
    slice(atom, text)
        .trim_start_matches(':')
        .trim_matches('"')
        .to_owned()
}

#[cfg(test)]
mod tests;
