//! Starts a project's VM while the model thinks, so that the first verdict does not wait for it.

use std::{sync::Arc, thread};

use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::Tier;
use aiex_verify::{COMPILE_LIMIT, CompileRequest, MixRequest, VmRequest, is_compiled};

use super::super::Executor;
use crate::{ToolOutcome, access_log::AccessLog, error::Result};

impl Executor {
    /// After a call that wrote a source file, under that call's restrictions; its outcome gets the record.
    /// The thread ends with its request, or by cancellation.
    pub(in crate::executor) fn warm_up(&self, outcome: &mut ToolOutcome) {
        let files = outcome
            .accesses
            .iter()
            .filter(|it| it.decision == "allowed" && ["create", "write"].contains(&&*it.operation));
        let sources = files
            .filter(|it| is_compiled(&it.path) && !it.path.split('/').any(|name| name == "deps"));
        let mut projects = sources.filter_map(|it| {
            self.mix_projects()
                .nearest(&WorkspacePath::parse(&it.path).ok()?)
        });
        let can = self.warms_up && self.has_elixir() && self.sandbox().tier() != Tier::None;
        let Some(project) = (can && !self.has_vm()).then(|| projects.next()).flatten() else {
            return;
        };
        let silent = Self {
            progress: Arc::new(|_| {}),
            ..self.clone()
        };
        let work = move || {
            // the verdict meets the same failure, and tells it
            Lock::wait_unless(&silent.build_lock("test"), &silent.cancellation)
                .map_err(crate::Error::from)
                .and_then(|_build| {
                    silent.prepare_vm(
                        &silent.mix_projects().owner_of(&project),
                        &mut AccessLog::default(),
                    )
                })
        };
        if thread::Builder::new()
            .name("warm-up".into())
            .spawn(work)
            .is_ok()
        {
            let mut trail = AccessLog::default();
            trail.allowed_with("execute", "mix prepare", self.tier_note(), 0);
            outcome.accesses.extend(trail.into_records());
        }
    }

    /// Compiles the project at the root for tests. Gives whether it did, and what Mix said.
    ///
    /// # Errors
    /// Without a sandbox or an Elixir.
    pub fn compile_ahead(&self, restrictions: &crate::Restrictions) -> Result<(bool, String)> {
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let request = MixRequest {
            project: &WorkspacePath::root(),
            environment: "test",
            body: VmRequest::Compile(CompileRequest::whole()),
            limit: crate::Policy::COMMAND_MAX,
        };
        let answer = self
            .under(restrictions)
            .run_mix(&request, None, &mut AccessLog::default())?;
        Ok((
            answer.status == aiex_verify::project_vm::VmStatus::Ok,
            answer.finished.combined(),
        ))
    }

    /// Has the dependencies compiled, in the project itself. Needs the build lock.
    pub(super) fn prepare_vm(&self, project: &WorkspacePath, trail: &mut AccessLog) -> Result<()> {
        let request = MixRequest {
            project,
            environment: "test",
            body: VmRequest::Prepare,
            limit: COMPILE_LIMIT,
        };
        self.run_mix(&request, None, trail).map(drop)
    }
}
