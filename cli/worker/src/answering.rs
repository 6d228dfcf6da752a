//! Answers a follow-up on its pull request, once for each turn.

use crate::forge_jobs::{OpenForge, StepError};
use crate::pull_text;
use crate::worker::WorkerRun;
use aiex_contract::background::{Publication, WorkerNews};
use aiex_forge::ForgeFailure;

impl WorkerRun {
    /// `pushed` is `None` if that was refused. Gives the reason if the forge did not take the answer.
    pub(crate) async fn answer(
        &self,
        forge: &OpenForge,
        pushed: Option<&Publication>,
    ) -> Result<Option<String>, StepError> {
        let Some((number, key)) = self.status.owed_answer(&self.link.session_id) else {
            return Ok(None);
        };
        let posted = async {
            if !forge.repository.has_answer(number, &key).await? {
                // a worker that was replaced meanwhile ends here
                self.link.tell(WorkerNews::Alive).await?;
                let text =
                    pull_text::answer(&self.status, &self.link.session_id, &forge.access, pushed);
                forge.repository.post_answer(number, &key, &text).await?;
            }
            Ok(())
        };
        match posted.await {
            Err(StepError::Forge(error)) if error.kind == ForgeFailure::Refused => {
                let needs = forge.repository.permission_to_answer();
                Ok(Some(format!("the token needs {needs} ({error})")))
            }
            posted => posted.map(|()| None),
        }
    }
}
