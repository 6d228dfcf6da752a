//! Where a module belongs: `Macro.underscore` rules and the application its neighbours live in.

use aiex_syntax::names::{is_standard, underscore};
use std::collections::{BTreeMap, BTreeSet};

/// Longest segment of a module name, so that no generated line outgrows the formatter's width.
const MAX_SEGMENT: usize = 36;
/// Longest module name.
const MAX_NAME: usize = 72;

/// Why a new module cannot have its name, or has no path.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{name:?} is not a valid module name: {reason}")]
    BadModuleName { name: String, reason: &'static str },
    #[error("{module} already exists in {path}")]
    ModuleExists { module: String, path: String },
    #[error("{path} already exists and defines another module")]
    PathTaken { path: String },
    #[error("cannot tell which umbrella application {module} belongs in; start its name with the namespace of one of: {}", .applications.join(", "))]
    AmbiguousApplication {
        module: String,
        applications: Vec<String>,
    },
}

impl Error {
    /// What the person can do about it.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::BadModuleName { .. } | Self::ModuleExists { .. } => "choose another name",
            Self::PathTaken { .. } | Self::AmbiguousApplication { .. } => {
                "choose another name; an existing file is never overwritten"
            }
        }
    }
}

/// A module that exists already: name and path from the project's root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Neighbour {
    pub module: String,
    pub path: String,
}

/// Source and test path of a module.
pub struct ModulePaths {
    pub source: String,
    pub test: String,
}

/// Where a new module and its test belong.
pub fn place_of(name: &str, neighbours: &[Neighbour]) -> Result<ModulePaths, Error> {
    check_name(name)?;
    if let Some(same) = neighbours.iter().find(|n| n.module == name) {
        return Err(Error::ModuleExists {
            module: name.to_owned(),
            path: same.path.clone(),
        });
    }
    let place = place(name, neighbours)?;
    if neighbours
        .iter()
        .any(|n| n.path == place.source || n.path == place.test)
    {
        return Err(Error::PathTaken { path: place.source });
    }
    Ok(place)
}

/// Refuses what cannot name a module of a project.
pub fn check_name(name: &str) -> Result<(), Error> {
    let refuse = |reason| {
        Err(Error::BadModuleName {
            name: name.to_owned(),
            reason,
        })
    };
    if name.len() > MAX_NAME || name.split('.').any(|segment| segment.len() > MAX_SEGMENT) {
        return refuse("it is longer than 72 characters, or one part is longer than 36");
    }
    for segment in name.split('.') {
        if !segment.starts_with(|c: char| c.is_ascii_uppercase()) {
            return refuse("every part must start with a capital letter, as in Shop.Cart");
        }
        if !segment
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '_')
        {
            return refuse("only letters, digits and underscores are allowed between the dots");
        }
    }
    if name == "Elixir" || name.starts_with("Elixir.") {
        return refuse("the prefix Elixir is added by the compiler");
    }
    if is_standard(name) {
        return refuse("Elixir itself has a module of this name");
    }
    Ok(())
}

/// Where `lib` and `test` of an application begin: `apps/shop/lib/a.ex` → `apps/shop/`.
pub fn application(path: &str) -> &str {
    let places = ["lib/", "test/"].into_iter().filter_map(|top| {
        if path.starts_with(top) {
            return Some(0);
        }
        path.find(&format!("/{top}")).map(|at| at + 1)
    });
    places.min().map_or("", |at| &path[..at])
}

fn place(module: &str, neighbours: &[Neighbour]) -> Result<ModulePaths, Error> {
    let root = root(module, neighbours)?;
    let below = below_siblings(module, &root, neighbours).unwrap_or_else(|| underscore(module));
    let application = root.strip_suffix("lib/").unwrap_or("");
    Ok(ModulePaths {
        source: format!("{root}{below}.ex"),
        test: format!("{application}test/{below}_test.exs"),
    })
}

/// The directory in which most siblings stand: `EEx.Engine` is lib/eex/engine.ex, whatever the name underscores to.
fn below_siblings(module: &str, root: &str, neighbours: &[Neighbour]) -> Option<String> {
    let (parent, leaf) = module.rsplit_once('.')?;
    let mut directories: BTreeMap<&str, usize> = BTreeMap::new();
    for sibling in neighbours {
        let same_parent = sibling
            .module
            .rsplit_once('.')
            .is_some_and(|(above, name)| {
                above == parent && sibling.path.ends_with(&format!("/{}.ex", underscore(name)))
            });
        let below = sibling
            .path
            .strip_prefix(root)
            .and_then(|path| path.rsplit_once('/'));
        if let (true, Some((directory, _))) = (same_parent, below) {
            *directories.entry(directory).or_default() += 1;
        }
    }
    let (directory, _) = directories.into_iter().max_by_key(|(_, count)| *count)?;
    Some(format!("{directory}/{}", underscore(leaf)))
}

/// The source root of the neighbour whose name shares most, ending in a slash.
fn root(module: &str, neighbours: &[Neighbour]) -> Result<String, Error> {
    let nearest = neighbours
        .iter()
        .filter_map(|n| Some((shared_segments(module, &n.module), root_of(n)?)))
        .filter(|(shared, _)| *shared > 0)
        .max_by(|(a, left), (b, right)| a.cmp(b).then_with(|| right.cmp(left)));
    if let Some((_, root)) = nearest {
        return Ok(root);
    }
    let roots: BTreeSet<String> = neighbours
        .iter()
        .filter_map(root_of)
        .filter(|root| root.ends_with("lib/"))
        .collect();
    let first = underscore(module.split('.').next().unwrap_or(module));
    // An application of an umbrella that has no module of this name space yet.
    if let Some(root) = roots.iter().find(|root| {
        root.strip_suffix("/lib/")
            .is_some_and(|app| app.ends_with(&format!("/{first}")))
    }) {
        return Ok(root.clone());
    }
    match roots.len() {
        0 => Ok("lib/".to_owned()),
        1 => Ok(roots.into_iter().next().unwrap_or_default()),
        _ if roots.contains("lib/") => Ok("lib/".to_owned()),
        _ => Err(Error::AmbiguousApplication {
            module: module.to_owned(),
            applications: roots
                .iter()
                .filter_map(|r| r.strip_suffix("/lib/"))
                .map(str::to_owned)
                .collect(),
        }),
    }
}

fn shared_segments(a: &str, b: &str) -> usize {
    a.split('.')
        .zip(b.split('.'))
        .take_while(|(x, y)| x == y)
        .count()
}

/// What stands before the mirrored path of a module, or before and with `lib/` when it is not mirrored.
fn root_of(neighbour: &Neighbour) -> Option<String> {
    let path = neighbour.path.strip_suffix(".ex")?;
    if let Some(root) = path.strip_suffix(&underscore(&neighbour.module))
        && (root.is_empty() || root.ends_with('/'))
    {
        return Some(root.to_owned());
    }
    if path.starts_with("lib/") {
        return Some("lib/".to_owned());
    }
    path.find("/lib/")
        .map(|at| path[..at + "/lib/".len()].to_owned())
}
