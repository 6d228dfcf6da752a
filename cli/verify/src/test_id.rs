//! The identity of a test, as ExUnit gives it.

use serde::Deserialize;

/// Tells one test from all others of a Mix project.
///
/// A name is not enough: a file may define several modules with the same tests, and a module with the option
/// `parameterize` runs each of its tests once for every set of parameters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct TestId {
    /// The path of the test's file, relative to the Mix project.
    pub file: Option<String>,
    /// The module's name. It is empty for a test that is only known from the test map.
    pub module: String,
    /// The name with the test's kind in front, such as `test adds` or `doctest Cart.sum/1 (1)`.
    pub name: String,
    /// The parameters as `inspect/1` prints them, if the module has any.
    pub parameters: Option<String>,
}

impl TestId {
    /// Returns true if both are the same test, possibly in two versions of the project.
    ///
    /// Within one version, compare with `==`, which also tells the doctests of one function apart.
    pub fn is_same_across_versions(&self, other: &Self) -> bool {
        self.title() == other.title()
            && self.file == other.file
            && self.module == other.module
            && self.parameters == other.parameters
    }

    /// Returns the name without a doctest's number, which changes when another doctest is added before it.
    pub(crate) fn title(&self) -> &str {
        match self.name.rsplit_once(" (") {
            Some((title, _number)) if self.is_doctest() => title,
            _ => &self.name,
        }
    }

    /// Returns the first word of the name: `test`, `doctest`, `property`, or a kind that the project has registered.
    pub(crate) fn kind(&self) -> &str {
        self.name.split(' ').next().unwrap_or_default()
    }

    pub(crate) fn is_doctest(&self) -> bool {
        self.kind() == "doctest"
    }

    /// Returns true if the names agree after their last slash, as `sum/1 adds` and `total/1 adds` do.
    ///
    /// That is what remains of a name when the tested function is renamed. Tests of two different functions can agree
    /// in the same way, so this alone never shows that a test was renamed.
    pub(crate) fn has_same_description(&self, other: &Self) -> bool {
        self.name.rsplit('/').next() == other.name.rsplit('/').next()
    }
}
