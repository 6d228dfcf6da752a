//! New Mix projects from templates: what `mix new` makes, with documentation whose example is tested.
//!
//! Decides names and texts; writes nothing.

mod names;
mod templates;

pub use names::camelize;

use crate::error::Error;
use aiex_graph::module_path::check_name;
use aiex_syntax::names::underscore;
use serde::{Deserialize, Serialize};

/// What a project is made of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProjectShape {
    /// Modules and tests.
    Library,
    /// The same with an application that starts a supervisor.
    Supervised,
    /// A place for several applications.
    Umbrella,
    /// A supervised application that serves HTTP with Plug.
    Web,
}

/// What is asked for.
#[derive(Debug, Clone, Copy)]
pub struct ProjectRequest<'a> {
    /// Name of the application, which is that of its directory: `shop`.
    pub app: &'a str,
    /// Its first module; made of the application's name if absent.
    pub module: Option<&'a str>,
    pub shape: ProjectShape,
    /// The way up to the umbrella that it becomes an application of: `../..`.
    pub umbrella: Option<&'a str>,
}

/// A project, ready to be written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratedProject {
    pub app: String,
    pub module: String,
    /// In the order in which a person reads them.
    pub files: Vec<GeneratedFile>,
    /// Directories that begin empty.
    pub directories: Vec<String>,
}

/// A file below the project's directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratedFile {
    pub path: String,
    pub content: String,
}

/// Generates a project.
///
/// # Errors
/// [`Error::BadApplicationName`], [`Error::NewModule`]: what Mix refuses as well.
pub fn create(wanted: &ProjectRequest<'_>) -> Result<GeneratedProject, Error> {
    names::check_application(wanted.app)?;
    let module = wanted
        .module
        .map_or_else(|| camelize(wanted.app), str::to_owned);
    check_name(&module)?;
    let fill = |template: &str| {
        // the module last: its name may hold `my_app`, while that of an application has no capitals
        template
            .replace("my_app", wanted.app)
            .replace("MyApp", &module)
    };
    let path = underscore(&module);
    let files = match wanted.shape {
        ProjectShape::Umbrella => templates::umbrella(),
        ProjectShape::Web => templates::web(&path, wanted.umbrella),
        ProjectShape::Library => templates::application(&path, wanted.umbrella, false),
        ProjectShape::Supervised => templates::application(&path, wanted.umbrella, true),
    };
    let files = files.into_iter().map(|(path, text)| GeneratedFile {
        path,
        content: fill(&text),
    });
    Ok(GeneratedProject {
        app: wanted.app.to_owned(),
        files: files.collect(),
        directories: match wanted.shape {
            ProjectShape::Umbrella => vec!["apps".to_owned()],
            ProjectShape::Library | ProjectShape::Supervised | ProjectShape::Web => Vec::new(),
        },
        module,
    })
}

#[cfg(test)]
mod tests;
