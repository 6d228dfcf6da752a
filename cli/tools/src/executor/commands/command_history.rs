//! What a sandboxed command gets of Git: nothing, the repository to read, or with the need `git` a copy to write.

use aiex_contract::Need;
use aiex_sandbox::{Finished, Job};
use aiex_tool_calls::RunCommand;

use super::{
    super::{Executor, unasked_run::Objection},
    exchange::Exchange,
    git_write::LentGit,
};
use crate::error::Result;

const NO_HISTORY: &str = "the policy hides files, or a deny list does, so this command cannot see .git; use read_git, or plain git status, log or branch";
const BELOW_TOP: &str = "uncommitted changes outside of the project were not looked at";

/// Lives as long as the command, and ends with [`Self::finish`].
pub(super) struct CommandHistory<'h> {
    tools: &'h Executor,
    line: String,
    remark: Option<&'static str>,
    writable: Option<LentGit>,
    _index: Option<Exchange>,
}

impl<'h> CommandHistory<'h> {
    pub(super) fn lend(tools: &'h Executor, wanted: &RunCommand, job: &mut Job) -> Result<Self> {
        let mut history = Self {
            tools,
            line: wanted.argv.join(" "),
            remark: None,
            writable: None,
            _index: None,
        };
        if tools.approved().needs.contains(&Need::Git) {
            history.writable = Some(tools.git().lend_writable(job)?);
        } else if wanted.parts().iter().any(|words| words[0] == "git") {
            if tools.hides_history() {
                history.remark = Some(NO_HISTORY);
            } else {
                history._index = tools.git().lend_for_reading(job)?;
                let reads_tree = ["status", "diff"]
                    .iter()
                    .any(|word| history.line.contains(word));
                history.remark = history._index.as_ref().and(reads_tree.then_some(BELOW_TOP));
            }
        }
        Ok(history)
    }

    /// Takes over what Git did, and says what the command could not see.
    pub(super) fn finish(
        self,
        finished: Result<Finished>,
        objections: &mut Vec<Objection>,
    ) -> Result<Finished> {
        let settled = self
            .writable
            .map(|lent| lent.settle(&self.tools.git(), true, objections));
        let mut finished = finished?;
        finished.broke_rules |= matches!(settled, Some(Err(_)));
        let mut remarks = settled
            .map(|settled| settled.unwrap_or_else(|failure| vec![failure]))
            .unwrap_or_default();
        remarks.extend(self.remark.map(str::to_owned));
        let has_failed = !finished.succeeded() && !finished.was_cancelled && self.remark.is_none();
        remarks.extend(self.tools.remarks_on_hidden(&self.line, has_failed));
        remarks.iter().for_each(|remark| finished.remark(remark));
        Ok(finished)
    }
}
