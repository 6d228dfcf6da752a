//! The result of `aiex test` and `aiex verify changes`: as JSON, as text and as an exit code.

use aiex_contract::{Verdict, VerdictOutcome};
use serde::Serialize;

use crate::{
    exit_code::Exit,
    output::printable,
    present::{plan::one_line, verification_line::ladder},
    theme::Theme,
};

#[derive(Debug, Serialize)]
pub(super) struct Report {
    /// Says which changes were verified. `aiex test` has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) scope: Option<String>,
    pub(super) files: Vec<String>,
    /// The staged content of these files differs from the working tree, and was not verified.
    pub(super) partly_staged: Vec<String>,
    /// One of those files has a staged change, but is the same as in the last commit in the working tree.
    #[serde(skip)]
    pub(super) has_only_staged_change: bool,
    /// The paths and options for `mix test`. If there are any, the verdict may not be about the whole suite.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) test_arguments: Vec<String>,
    pub(super) verdict: Verdict,
}

impl Report {
    pub(super) fn exit(&self) -> Exit {
        match self.verdict.outcome() {
            VerdictOutcome::Passed | VerdictOutcome::NothingToCheck
                if self.has_only_staged_change =>
            {
                Exit::NotChecked
            }
            // The change has Elixir sources that belong to no Mix project.
            VerdictOutcome::NothingToCheck if self.verdict.applies() => Exit::NotChecked,
            outcome => Exit::from(&outcome),
        }
    }

    pub(super) fn text(&self, theme: Theme) -> String {
        let subject = self.subject();
        if !self.verdict.applies() {
            let reason = "none of them belongs to a Mix project, so nothing was verified";
            return format!("{}\n  {reason}", theme.strong(&subject));
        }

        let headline = match self.exit() {
            Exit::NotChecked => "not checked".to_owned(),
            _ => self.verdict.headline(),
        };
        let heading = theme.strong(&printable(&format!("{headline} · {subject}")));

        let mut text = format!("{heading}\n{}", ladder(&self.verdict, theme));
        if let Some(obstacle) = self.verdict.obstacle() {
            text += &format!("\n    {}", printable(&obstacle.remedy));
        }
        text
    }

    fn subject(&self) -> String {
        let scope = one_line(self.scope.as_deref().unwrap_or_default());

        match self.files.len() {
            0 if !self.test_arguments.is_empty() => "the chosen tests".to_owned(),
            0 => "the whole project".to_owned(),
            1 => format!("changes {scope}: 1 file"),
            count => format!("changes {scope}: {count} files"),
        }
    }
}
