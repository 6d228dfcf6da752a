//! `evaluate`: code as the body of a test, in a VM with its own copy of the project, its own build and its own database.
//!
//! That VM never compiles twice: any change of the project, or of its copy, replaces it.

use std::{
    sync::{MutexGuard, PoisonError},
    time::Duration,
};

use aiex_project::{Lock, WalkFilter, WorkspacePath, listing::signature, walk};
use aiex_sandbox::output_sanitizing::{clip, without_controls};
use aiex_tool_calls::Evaluate;
use aiex_verify::{
    COMPILE_LIMIT, MixAnswer, MixRequest, VmRequest, inputs::FileHashes, is_compiled,
    is_source_error, obstacles, project_vm::VmStatus,
};

use super::{
    super::Executor,
    mix::{ProjectVm, ended},
    project_copy::{Copy, CopyPurpose, EVALUATIONS, LEFT_OUT},
    test_databases::DATABASE_VARIABLES,
};
use crate::{
    ToolStatus, Verdict,
    access_log::AccessLog,
    error::{Error, Result},
};

const TIME_DEFAULT: Duration = Duration::from_secs(30);
const TIME_MAX: Duration = Duration::from_secs(180);
/// For compiling the code, and for the setup of its test.
const TIME_AROUND: Duration = Duration::from_secs(20);
const OUTPUT_BYTES_MAX: usize = 8_000;
const LINE: &str = "evaluate";

/// Its fields are dropped in this order.
pub(crate) struct EvaluationVm {
    vm: ProjectVm,
    copy: Copy,
    made_for: (FileHashes, String),
    /// Of the copy, once the application had started.
    files: String,
    _only_user: Lock,
}

impl Executor {
    pub(in crate::executor) fn evaluate_code(
        &self,
        wanted: &Evaluate,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let (evaluated, blocked) = self.with_offers(|| {
            let evaluated = self.evaluate_once(wanted, trail);
            let failed = evaluated
                .as_ref()
                .ok()
                .filter(|(answer, text)| answer.status != VmStatus::Ok && !is_source_error(text));
            // the model's code chooses where it connects, so only the start of the application leads to a question
            let blocked = failed
                .filter(|it| it.0.is_first)
                .and_then(|(answer, text)| obstacles::explain(&answer.needs(), text, self));
            (evaluated, blocked)
        });
        let (answer, mut text) =
            evaluated.inspect_err(|error| trail.refused("execute", LINE, error))?;
        trail.allowed_with("execute", LINE, self.tier_note(), text.len() as u64);
        trail.extend(&answer.finished.accesses);
        let has_not_started = answer.status != VmStatus::Ok && answer.is_first && blocked.is_none();
        text.extend(blocked.map(|it| format!("\n{}; {}", it.obstacle.cause, it.obstacle.remedy)));
        text.extend(
            self.remarks_on_hidden("", has_not_started)
                .iter()
                .map(|remark| format!("\n[{remark}]")),
        );
        let project = WorkspacePath::parse(wanted.project.as_deref().unwrap_or("."))?;
        let loaded = if has_not_started && !is_source_error(&text) {
            self.secrets_of_configuration(&project)
        } else {
            Vec::new()
        };
        if self.is_granted_on_offer(&loaded) {
            text += "\n[the user has now granted that; call it again]";
        } else {
            text.extend(
                loaded.iter().map(|grant| {
                    format!("\n[the user can allow it with: aiex create grant {grant}]")
                }),
            );
        }
        Ok((
            if answer.status == VmStatus::Ok {
                ToolStatus::Ok
            } else {
                ToolStatus::Failed
            },
            text,
            None,
        ))
    }

    /// Its application may hold ports and connections that others need.
    pub(in crate::executor) fn end_evaluation(&self) {
        *self.evaluation() = None;
    }

    fn evaluation(&self) -> MutexGuard<'_, Option<EvaluationVm>> {
        self.background
            .evaluation
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn evaluate_once(
        &self,
        wanted: &Evaluate,
        trail: &mut AccessLog,
    ) -> Result<(MixAnswer, String)> {
        let place = WorkspacePath::parse(wanted.project.as_deref().unwrap_or("."))?;
        self.workspace.project().kind(&place)?;
        let project = &self.mix_projects().nearest(&place).ok_or_else(|| {
            Evaluate::unusable("there is no mix.exs here; name its directory as `project`")
        })?;
        let time = self
            .config
            .policy
            .command_limit(wanted.timeout_ms, TIME_DEFAULT)
            .min(TIME_MAX);
        let request = |body, limit| MixRequest {
            project,
            environment: "test",
            body,
            limit,
        };
        let code = request(evaluation_request(wanted, time), time + TIME_AROUND);
        let (mut slot, made_for) = (self.evaluation(), self.evaluation_inputs(project)?);
        let kept = slot.take().filter(|it| {
            it.made_for == made_for
                && it.vm.has_room()
                && self
                    .follow(
                        project,
                        it.copy.build_name(),
                        Some(self.build_directory(project, "test")),
                        true,
                    )
                    .is_ok_and(|has_changed| !has_changed)
        });
        let asked = kept
            .map(|mut warm| {
                self.ask_vm(&mut warm.vm, &code, LINE)
                    .map(|answer| Some((answer?, warm)))
            })
            .transpose()?;
        let (answer, warm) = if let Some(asked) = asked
            .flatten()
            .filter(|it| it.0.status != VmStatus::Outdated)
        {
            asked
        } else {
            let (started, mut warm) = self.start_evaluation(
                &request(VmRequest::StartEvaluation, COMPILE_LIMIT),
                made_for,
                trail,
            )?;
            if started.status != VmStatus::Ok {
                let text = format!(
                    "the code did not run, as the application does not start in this copy ({}):\n{}",
                    started.finished.end(),
                    clip(started.finished.combined(), OUTPUT_BYTES_MAX)
                );
                return Ok((started, text));
            }
            trail.extend(&started.finished.accesses);
            (
                self.ask_vm(&mut warm.vm, &code, LINE)?.ok_or_else(ended)?,
                warm,
            )
        };
        let mut text = told(&answer);
        if warm.copy.signature() != warm.files {
            text += "\n\n[the code changed files in a copy of the project; that was discarded]";
        } else if evaluated(&answer).is_some_and(|evaluated| !evaluated.has_changed_vm) {
            *slot = Some(warm);
        }
        Ok((answer, text))
    }

    /// With the sources and settings that Git ignores.
    fn evaluation_inputs(&self, project: &WorkspacePath) -> Result<(FileHashes, String)> {
        let root = self.workspace.project();
        let files = walk(root, &WorkspacePath::root(), WalkFilter::AllBut(LEFT_OUT))?.files;
        let sources = signature(
            files
                .iter()
                .filter(|it| is_compiled(it.as_str()))
                .map(|it| root.location().join(it.as_str())),
        );
        let settings = format!(
            "{project} {sources} {:?} {:?} {:?}",
            self.rules.restrictions,
            self.config.policy.outside,
            self.grants().granted
        );
        Ok((self.file_hashes(), settings))
    }

    fn start_evaluation(
        &self,
        request: &MixRequest<'_>,
        made_for: (FileHashes, String),
        trail: &mut AccessLog,
    ) -> Result<(MixAnswer, EvaluationVm)> {
        let free = EVALUATIONS.iter().enumerate().find_map(|(number, name)| {
            Some((number, Lock::attempt(&self.build_lock(name)).ok()??))
        });
        let (number, lock) = free.ok_or_else(|| Error::Blocked {
            said: format!(
                "{} other aiex programs evaluate code in this project; end one of them",
                EVALUATIONS.len()
            ),
        })?;
        (self.progress)("starting the application");
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        if self.follow_build(request.project, "test")? {
            self.end_vms();
            // what dependencies write into their own folders while they compile has to last
            self.prepare_vm(request.project, trail)?;
        }
        let copy = self.copy_beneath(CopyPurpose::Evaluation(number))?;
        let start = || -> Result<_> {
            let mut job = self.copied_job(&copy, &super::mix::start_of(request))?;
            for (_, value) in job.env.iter_mut().filter(|it| {
                !self.config.policy.share_test_database && DATABASE_VARIABLES.contains(&&*it.0)
            }) {
                *value = format!("{}{value}", number + 1);
            }
            let mut vm = self.start_vm(request, self.masked(job)?, String::new())?;
            Ok((self.ask_vm(&mut vm, request, LINE)?.ok_or_else(ended)?, vm))
        };
        let (answer, vm) = match start()? {
            (answer, _)
                if !answer.status.goes_on()
                    && self.lend_own_dependencies(
                        &copy,
                        request.project,
                        &answer.finished.stdout,
                    ) =>
            {
                start()?
            }
            started => started,
        };
        Ok((
            answer,
            EvaluationVm {
                vm,
                files: copy.signature(),
                copy,
                made_for,
                _only_user: lock,
            },
        ))
    }
}

fn evaluation_request(wanted: &Evaluate, limit: Duration) -> VmRequest {
    VmRequest::Evaluate {
        code: wanted.code.clone(),
        template: wanted.case.clone(),
        tags: wanted.tag_sources(),
        limit_ms: limit.as_millis(),
    }
}

/// The answer of `Aiex.Evaluation`.
#[derive(serde::Deserialize)]
struct Evaluated {
    text: String,
    /// The code has changed the VM, which must then be replaced.
    has_changed_vm: bool,
}

fn evaluated(answer: &MixAnswer) -> Option<Evaluated> {
    answer
        .read_whatever_the_status()
        .ok()
        .filter(|_| answer.status.goes_on())
}

fn told(answer: &MixAnswer) -> String {
    let text = match evaluated(answer) {
        Some(Evaluated { text, .. }) => without_controls(&clip(text, 4 * OUTPUT_BYTES_MAX)),
        None if answer.finished.timed_out => answer.finished.end(),
        None => "the VM ended before the code did".to_owned(),
    };
    match answer.finished.combined().trim() {
        "" => text,
        output => format!(
            "{text}\n\noutput:\n{}",
            clip(output.to_owned(), OUTPUT_BYTES_MAX)
        ),
    }
}
