//! What the person's own set-up says of a call before it runs: deny lists, `permissions.ask`, and `PreToolUse` hooks.

use aiex_contract::{Need, PathRule, PlannedEffect};
use aiex_tool_calls::{Access, Tool};

use super::{Executor, agent_settings::is_agent_setting};
use crate::{
    Attendance, FileChange, HookEvent, ToolCall,
    access_log::AccessLog,
    error::{Error, Result},
};

/// Of guards that do not refuse the call.
#[derive(Debug, Default)]
pub(super) struct GuardNotes {
    /// Why it takes a yes of its own.
    pub(super) cautions: Vec<String>,
    /// What hooks add to its result.
    pub(super) for_model: Vec<String>,
}

impl Executor {
    /// True when a call that needs no approval may take one after all. It then has to be prepared first.
    #[must_use]
    pub fn has_guards_for(&self, call: &ToolCall) -> bool {
        !self.asked_entries(call, &[]).is_empty() || self.has_hooks(HookEvent::PreToolUse, call)
    }

    /// Fails when a hook objects, or a yes is needed that nobody can give. A call without an `effect` has no question.
    pub(super) fn pass_guards(
        &self,
        call: &ToolCall,
        changes: &[FileChange],
        effect: Option<&PlannedEffect>,
        trail: &mut AccessLog,
    ) -> Result<GuardNotes> {
        let mut notes = self.hooks_before(call, changes, trail)?;
        notes.cautions.extend(self.asked_entries(call, changes));
        // undo and the like write what the person asked for
        let is_of_model = self.session_record().is_none() || self.memory().is_free_request;
        let settings = changes
            .iter()
            .filter(|change| is_of_model && is_agent_setting(change));
        notes
            .cautions
            .extend(settings.map(|change| format!("{} tells an agent what to run", change.path)));
        for need in effect.map_or(&[][..], PlannedEffect::needs) {
            if let Need::Folder(folder) = need {
                notes.cautions.extend(
                    self.lifted_by(folder)
                        .map(|rule| format!("this lets it read what is {}", rule.explanation)),
                );
            }
        }
        let is_unattended = effect.is_none() || self.config.policy.attendance == Attendance::Nobody;
        if is_unattended && !notes.cautions.is_empty() {
            return Err(Error::Blocked {
                said: format!(
                    "this needs the user's yes, and nobody can be asked: {}",
                    notes.cautions.join("; ")
                ),
            });
        }
        Ok(notes)
    }

    /// For a call without a plan, which nobody is asked about. Gives what hooks add to its result.
    pub(super) fn pass_guards_unasked(
        &self,
        call: &ToolCall,
        trail: &mut AccessLog,
    ) -> Result<Vec<String>> {
        self.check_private(call)?;
        let named = |path| FileChange {
            path,
            before: None,
            after: None,
        };
        let writes = aiex_tool_calls::effect_of(&call.name) == Some(aiex_tool_calls::Effect::Write);
        let paths = if writes {
            self.paths_to_write(call)
        } else {
            Vec::new()
        };
        let changes = Vec::from_iter(paths.into_iter().map(named));
        Ok(self.pass_guards(call, &changes, None, trail)?.for_model)
    }

    fn asked_entries(&self, call: &ToolCall, changes: &[FileChange]) -> Vec<String> {
        let list = &self.config.policy.ask_list;
        let covering = |rules: &[PathRule], path: &str| {
            rules
                .iter()
                .find(|rule| rule.covers(path))
                .map(|rule| rule.explanation.clone())
        };
        let mut entries =
            Vec::from_iter(list.refusal(&call.name, &call.arguments).map(str::to_owned));
        let accesses = Tool::of(call)
            .map(|tool| tool.accesses())
            .unwrap_or_default();
        for access in accesses.iter().filter(|_| !list.unreadable.is_empty()) {
            if let Access::Read(path) = access {
                // an absolute path has lost its first slash
                let places = [path.clone(), format!("/{path}")]
                    .map(|text| self.workspace.place(&text).map(|place| place.shown));
                entries.extend(
                    places
                        .into_iter()
                        .flatten()
                        .find_map(|shown| covering(&list.unreadable, &shown)),
                );
            }
        }
        // an edit's result quotes its file
        for change in changes {
            entries.extend(
                covering(&list.unwritable, &change.path)
                    .or_else(|| covering(&list.unreadable, &change.path)),
            );
        }
        entries.dedup();
        entries
    }

    /// An entry of the deny list about this folder, one in it, or one above it.
    fn lifted_by(&self, folder: &str) -> Option<&PathRule> {
        let home = self.config.variables.get("HOME");
        let in_home =
            home.and_then(|home| Some(format!("~{}", folder.strip_prefix(home.as_str())?)));
        let names = Vec::from_iter(
            in_home
                .into_iter()
                .chain([folder.trim_start_matches('/').to_owned()]),
        );
        self.config.policy.deny_list.unreadable.iter().find(|rule| {
            names.iter().any(|name| {
                rule.covers(&format!("{name}/"))
                    || rule
                        .paths
                        .iter()
                        .any(|pattern| pattern.starts_with(&format!("{name}/")))
            })
        })
    }
}
