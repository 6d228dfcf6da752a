//! The modules in the order in which they need attention, and how to point at them.

use crate::commands::analyze_code::CodeReport;
use crate::present::html_escape::escape;
use aiex_analysis::dependencies::Dependency;
use aiex_analysis::findings::Severity;
use aiex_analysis::metrics::ModuleMetrics;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Modules that have a row; the rest is counted.
pub(super) const ROWS_MAX: usize = 3_000;

/// One module of the table.
#[derive(Debug)]
pub(super) struct ModuleRow<'a> {
    pub(super) metrics: &'a ModuleMetrics,
    /// Errors, warnings and hints.
    pub(super) findings: [usize; 3],
    pub(super) is_test: bool,
    /// Tests and `mix.exs` need the others, but nothing is built on them.
    pub(super) is_drawn: bool,
    /// Modules that it calls or uses, and those that do so with it, as far as they are drawn.
    pub(super) uses: BTreeSet<&'a str>,
    pub(super) used_by: BTreeSet<&'a str>,
}

/// All modules, those first that need attention, tests last.
#[derive(Debug)]
pub(super) struct Listing<'a> {
    pub(super) rows: Vec<ModuleRow<'a>>,
    /// Places in `rows`; of several modules with one name the first.
    places: BTreeMap<&'a str, usize>,
}

impl<'a> Listing<'a> {
    pub(super) fn new(report: &'a CodeReport, dependencies: &'a [Dependency], root: &str) -> Self {
        let mut findings: BTreeMap<(&str, &str), [usize; 3]> = BTreeMap::new();
        for finding in &report.findings {
            let counts = findings
                .entry((&finding.path, &finding.module))
                .or_default();
            counts[match finding.severity {
                Severity::Error => 0,
                Severity::Warning => 1,
                Severity::Hint => 2,
            }] += 1;
        }
        let modules = report.modules.iter().map(|line| &line.metrics);
        let rows = modules.map(|metrics| ModuleRow {
            is_drawn: !is_test(&metrics.path, root) && !metrics.path.ends_with("mix.exs"),
            findings: findings
                .get(&(metrics.path.as_str(), metrics.module.as_str()))
                .copied()
                .unwrap_or_default(),
            is_test: is_test(&metrics.path, root),
            metrics,
            uses: BTreeSet::new(),
            used_by: BTreeSet::new(),
        });
        let mut rows: Vec<ModuleRow<'a>> = rows.collect();
        rows.sort_by_key(|row| {
            let [errors, warnings, _] = row.findings;
            (
                row.is_test,
                Reverse((errors, warnings, row.metrics.complexity())),
            )
        });
        let mut places = BTreeMap::new();
        for (place, row) in rows.iter().enumerate() {
            places.entry(row.metrics.module.as_str()).or_insert(place);
        }
        for dependency in dependencies {
            let ends = [&dependency.from, &dependency.to].map(|name| places.get(name.as_str()));
            if let [Some(&from), Some(&to)] = ends {
                if rows[to].is_drawn {
                    rows[from].uses.insert(&dependency.to);
                }
                if rows[from].is_drawn {
                    rows[to].used_by.insert(&dependency.from);
                }
            }
        }
        Self { rows, places }
    }

    /// The row of a module by its name.
    pub(super) fn row(&self, module: &str) -> Option<&ModuleRow<'a>> {
        self.rows.get(*self.places.get(module)?)
    }

    /// Where a click on a module leads; empty when it has no row.
    pub(super) fn target(&self, module: &str) -> String {
        match self.places.get(module) {
            Some(place) if *place < ROWS_MAX => format!("#m{place}"),
            _ => String::new(),
        }
    }

    /// A module's name, as a link to its row.
    pub(super) fn link(&self, module: &str) -> String {
        match self.target(module).as_str() {
            "" => format!("<code>{}</code>", escape(module)),
            target => format!("<a href=\"{target}\"><code>{}</code></a>", escape(module)),
        }
    }

    /// Several names with commas between.
    pub(super) fn links<'n>(&self, modules: impl IntoIterator<Item = &'n str>) -> String {
        let links = modules.into_iter().map(|module| self.link(module));
        links.collect::<Vec<_>>().join(", ")
    }
}

/// Whether a file holds tests or what only they need. A directory above the analysed path says nothing.
fn is_test(path: &str, root: &str) -> bool {
    let inside = path.strip_prefix(root).unwrap_or(path);
    let mut parts = inside.split('/');
    path.ends_with("_test.exs") || parts.any(|part| part == "test" || part == "test_helper.exs")
}
