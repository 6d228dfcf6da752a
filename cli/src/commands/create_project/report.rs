//! What was made, and what to do next; `--json` prints it as it is.

use crate::output::printable;
use crate::present::diff::unified;
use crate::theme::Theme;
use aiex_analysis::project_gen::GeneratedFile;
use serde::Serialize;

/// See the module.
#[derive(Debug, Serialize)]
pub(super) struct ProjectReport {
    /// As it was typed.
    pub(super) path: String,
    pub(super) app: String,
    pub(super) module: String,
    pub(super) files: Vec<GeneratedFile>,
    /// Missing when nothing was written.
    pub(super) checked: Option<Checked>,
    /// Command lines to go on with.
    pub(super) next: Vec<String>,
}

/// What Mix said; a project that it refuses does not stay.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Checked {
    /// With the tests that ran, if there are any.
    Passed(String),
    /// And why.
    NotRun(String),
}

impl ProjectReport {
    pub(super) fn text(&self, theme: Theme) -> String {
        let path = printable(&self.path);
        let count = self.files.len();
        let checked = match &self.checked {
            None => {
                return format!(
                    "{}\n\nA dry run: {count} files would be written to {path}, and nothing was.",
                    self.contents(theme)
                );
            }
            Some(Checked::Passed(tests)) => {
                let tested = if tests.is_empty() {
                    ""
                } else {
                    " and tested: "
                };
                format!(
                    "{} formatted, compiled without a warning{tested}{tests}",
                    theme.good("✓")
                )
            }
            Some(Checked::NotRun(reason)) => theme.warning(&format!(
                "Nobody compiled it or ran its tests: {}",
                printable(reason)
            )),
        };
        let head = theme.strong(&format!("Created {} in {path}: {count} files", self.module));
        let next = self.next.iter().map(|line| format!("\n  {line}"));
        format!("{head}\n{checked}\n\nNext:{}", next.collect::<String>())
    }

    fn contents(&self, theme: Theme) -> String {
        let files = self.files.iter();
        let shown = files.filter_map(|it| unified(&it.path, "", &it.content, "new file", theme));
        shown.collect::<Vec<_>>().join("\n")
    }
}
