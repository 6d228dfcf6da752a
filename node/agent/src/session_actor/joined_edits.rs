//! Records the neighbouring edits of a reply as one call, so that they have one plan, one question and one verdict.
//!
//! That call has the last edit's id. The others are answered in the same append, so any node can go on from the log.

use super::SessionActor;
use super::append_events::Staged;
use super::steps::not_run;
use crate::error::Error;
use aiex_context::JOINED_EDIT_ANSWER;
use aiex_contract::{JOINED_EDIT, JOINED_EDITS_TERM};
use aiex_policy::{Deed, PolicyDecision};
use aiex_session::{Command, ToolCallIntent};
use aiex_tool_calls::EditFiles;

impl SessionActor {
    pub(super) fn stage_edits(
        &mut self,
        staged: &mut Staged,
        mut calls: Vec<ToolCallIntent>,
    ) -> Result<(), Error> {
        let arguments = EditFiles::joining(calls.iter().map(|it| (&*it.name, &*it.arguments)));
        if self.may_join(&calls, &arguments)
            && let Some(last) = calls.pop()
        {
            let whole = ToolCallIntent {
                name: EditFiles::NAME.to_owned(),
                arguments,
                ..last
            };
            for call in std::mem::replace(&mut calls, vec![whole]) {
                let answer = not_run(call.call_id.clone(), "ok", JOINED_EDIT_ANSWER.to_owned());
                let calls = vec![ToolCallIntent {
                    name: JOINED_EDIT.to_owned(),
                    arguments: "{}".to_owned(),
                    ..call
                }];
                self.stage(staged, Command::IntendToolCalls { calls })?;
                self.stage(staged, answer)?;
            }
        }
        calls.truncate(1);
        self.stage(staged, Command::IntendToolCalls { calls })?;
        self.stage_rulings(staged);
        Ok(())
    }

    /// The policy must say of the whole what it says of each part.
    fn may_join(&self, calls: &[ToolCallIntent], arguments: &str) -> bool {
        let executor = self
            .executor_for(EditFiles::NAME)
            .and_then(|it| self.clients.get(&it)?.executor.as_ref());
        executor.is_some_and(|it| it.terms.iter().any(|term| term == JOINED_EDITS_TERM))
            && self.dependencies.enforcer.as_ref().is_none_or(|enforcer| {
                let decide = |name, arguments| {
                    let ruling = enforcer.decide(
                        self.state.access.driver(&self.state.owner),
                        &self.state.project,
                        Deed::of_call(name, arguments),
                    );
                    (ruling.decision, ruling.restrictions)
                };
                let whole = decide(EditFiles::NAME, arguments);
                !matches!(whole.0, PolicyDecision::Deny { .. })
                    && calls
                        .iter()
                        .all(|it| decide(&it.name, &it.arguments) == whole)
            })
    }
}
