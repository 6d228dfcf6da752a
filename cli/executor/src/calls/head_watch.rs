//! Git's `HEAD` during a turn. Every move is told; after a change of branch, nothing runs until the model knows of it.

use aiex_project_files::Head;

#[derive(Debug, Default)]
pub(super) struct HeadWatch {
    head: Option<Head>,
    /// For the model, with the next outcome.
    untold: Option<String>,
    /// Why the calls of the present reply do not run.
    pub(super) refusal: Option<String>,
}

impl HeadWatch {
    /// Gives what the person is told. The session's own commits are no news.
    pub(super) fn look(&mut self, now: Head, is_committing: bool) -> Option<String> {
        let before = self.head.replace(now.clone()).filter(|it| *it != now)?;
        if is_committing {
            // a summary keeps this line, and not the command
            if let Some(branch) = now
                .branch
                .filter(|branch| before.branch.as_ref() != Some(branch))
            {
                self.untold = Some(format!(
                    "Git's HEAD moved to the branch {}",
                    branch.escape_debug()
                ));
            }
            return None;
        }
        let told = format!("Git's HEAD moved during this turn, from {before} to {now}");
        if before.branch != now.branch || now.branch.is_none() {
            self.refusal = Some(format!(
                "not run: it was asked for on {before}\nhint: read the files again; if the work does not belong here ({now}), stop and ask the user"
            ));
        }
        self.untold = Some(told.clone());
        Some(told)
    }

    pub(super) fn tell_with(&mut self, output: &mut String) {
        // a test report is read as JSON
        if let Some(told) = self.untold.take_if(|_| {
            !output.starts_with('{') && aiex_contract::text_and_image(output).is_none()
        }) {
            *output += &format!("\n[{told}]\n");
        }
    }

    pub(super) fn model_is_asked(&mut self) {
        self.refusal.take_if(|_| self.untold.is_none());
    }
}
