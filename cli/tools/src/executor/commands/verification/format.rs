//! The format step, and the formatting of texts before they are written: one request to Mix for all of a project.

use std::collections::BTreeMap;

use aiex_contract::StepStatus;
use aiex_project::{Lock, WorkspacePath, clock::Stopwatch, digest::parts_hash};
use aiex_verify::{
    is_elixir, obstacles,
    project_vm::{Verb, VmStatus},
    step, telling_line,
};

use super::{
    super::{
        super::{Executor, plan_writes::WritePlan},
        mix::{MixAnswer, MixRequest},
    },
    compile::COMPILE_LIMIT,
};
use crate::{FileChange, VerdictStep, access_log::AccessLog, error::Result};

/// What Mix says of a plugin, or of a name in `import_deps`, that the environment does not have.
const ONLY_IN_DEV: [&str; 2] = ["cannot be found", "Unknown dependency"];

/// What decides how files are formatted.
const RULES: [&str; 2] = [".formatter.exs", "mix.exs"];

/// A path with a text for it.
type PathAndText<'t> = (&'t str, &'t str);

/// Why a text has no format.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Complaint {
    /// The formatter does not take this text.
    Text(String),
    /// The formatter formats nothing: it cannot be loaded, or its rules or plugins fail.
    Formatter(String),
    /// The text would change, but the project does not format this file.
    NoInput,
}

type Formatted<T> = std::result::Result<T, Complaint>;

/// What the format step says of one file.
enum FormatObjection {
    Failure(String),
    Remark(String),
}

/// The project's own formatter.
pub(in crate::executor) struct MixFormatter<'t> {
    pub(in crate::executor) tools: &'t Executor,
}

impl MixFormatter<'_> {
    /// Formats the new texts of a plan, where the project's files are formatted at all.
    pub(in crate::executor) fn formatted(
        &self,
        mut plan: WritePlan,
        trail: &mut AccessLog,
    ) -> Result<WritePlan> {
        if !plan.verify {
            return Ok(plan);
        }
        let parses = |path: &str, text: &str| {
            let check = self.tools.config.syntax.as_deref();
            check.is_none_or(|check| check.check(path, text).is_empty())
        };
        let mut texts: Vec<PathAndText<'_>> = Vec::new();
        for file in plan.files.iter().filter(|file| is_elixir(&file.path)) {
            match &file.after {
                // the formatter knows one line ending only
                Some(after) if !after.contains('\r') && parses(&file.path, after) => {
                    texts.extend(file.before.as_deref().map(|text| (&*file.path, text)));
                    texts.push((&file.path, after));
                }
                _ => {}
            }
        }
        let Ok(formatted) = self.format_texts(&texts, trail) else {
            return Ok(plan); // the format step says why
        };
        let mut after = BTreeMap::new();
        for file in &plan.files {
            let of = |text: &Option<String>| {
                let text = text.as_deref()?;
                let place = texts.iter().position(|it| *it == (&*file.path, text))?;
                // a text that does not format is written as it is; the ladder then says why
                formatted[place].as_ref().ok()
            };
            // a text that did not parse has no format to keep
            let was_formatted =
                of(&file.before).is_none_or(|text| Some(text) == file.before.as_ref());
            if let Some(text) = of(&file.after).filter(|_| was_formatted) {
                after.insert(file.path.clone(), text.clone());
            }
        }
        for file in &mut plan.files {
            if let Some(text) = after.remove(&file.path) {
                file.after = Some(text);
            }
        }
        Ok(plan)
    }

    pub(super) fn format_step(&self, changes: &[FileChange], trail: &mut AccessLog) -> VerdictStep {
        let stopwatch = Stopwatch::start();
        let moved = aiex_contract::pair_moves(changes.to_vec());
        let (mut wrong, mut remarks) = (Vec::new(), Vec::new());
        let mut files = Vec::new();
        for change in moved.values().filter(|change| is_elixir(&change.path)) {
            match &change.after {
                Some(after) if after.contains('\r') => remarks.push(format!(
                    "{} has carriage returns and is left as it is",
                    change.path
                )),
                Some(after) => files.push((change, after)),
                None => {}
            }
        }
        let texts: Vec<PathAndText<'_>> = files
            .iter()
            .flat_map(|(change, after)| {
                let before = change.before.as_ref().filter(|before| before != after);
                [Some(*after), before].map(|text| Some((&*change.path, &**text?)))
            })
            .flatten()
            .collect();
        let known = match self.are_formatted(&texts, trail) {
            Ok(known) => known,
            Err(error) => {
                return step(
                    "format",
                    StepStatus::Skipped,
                    error.to_string(),
                    stopwatch.elapsed_ms(),
                );
            }
        };
        let are_rules = |path: &str| RULES.iter().any(|rules| path.ends_with(rules));
        let rules_stand = !changes.iter().any(|change| are_rules(&change.path));
        for (change, after) in files {
            let is_formatted = |text: &str| known.get(&parts_hash(&[&change.path, text]));
            let before = change.before.as_deref().and_then(is_formatted);
            let is_only_named = change.before == change.after && moved.contains_key(&change.path);
            match objection(
                &change.path,
                [
                    before.filter(|was| !is_only_named || was.is_err()),
                    is_formatted(after),
                ],
                rules_stand,
            ) {
                Some(FormatObjection::Failure(text)) => wrong.push(text),
                Some(FormatObjection::Remark(text)) => remarks.push(text),
                None => {}
            }
        }
        let status = match (wrong.is_empty(), remarks.is_empty()) {
            (false, _) => StepStatus::Failed,
            (true, false) => StepStatus::Skipped,
            (true, true) => StepStatus::Passed,
        };
        remarks.dedup();
        wrong.extend(remarks);
        step("format", status, wrong.join("\n"), stopwatch.elapsed_ms())
    }

    /// Says of each text, by the hash of its path and content, whether it is formatted, or what the formatter complains of.
    fn are_formatted(
        &self,
        texts: &[PathAndText<'_>],
        trail: &mut AccessLog,
    ) -> Result<BTreeMap<String, Formatted<bool>>> {
        let hash = |(path, text): &PathAndText<'_>| parts_hash(&[path, text]);
        let unknown: Vec<PathAndText<'_>> = {
            let known = self.tools.formatted_texts();
            let asked = texts.iter().filter(|text| !known.contains_key(&hash(text)));
            asked.copied().collect()
        };
        let told = self.format_texts(&unknown, trail)?;
        let refused = unknown.iter().zip(told);
        let mut answers: BTreeMap<_, _> = refused
            .filter_map(|(text, told)| Some((hash(text), Err(told.err()?))))
            .collect();
        let known = self.tools.formatted_texts();
        for text in texts.iter().map(hash) {
            if let Some(is) = known.get(&text) {
                answers.insert(text, Ok(*is));
            }
        }
        Ok(answers)
    }

    /// Formats texts by their projects' own rules.
    fn format_texts(
        &self,
        texts: &[PathAndText<'_>],
        trail: &mut AccessLog,
    ) -> Result<Vec<Formatted<String>>> {
        let outside = Complaint::Formatter("it is outside the project".to_owned());
        let mut answers = vec![Err(outside); texts.len()];
        let mut projects: BTreeMap<WorkspacePath, Vec<usize>> = BTreeMap::new();
        for (index, (path, _)) in texts.iter().enumerate() {
            if let Ok(path) = WorkspacePath::parse(path) {
                let project = self.formatting_project(&path);
                projects.entry(project).or_default().push(index);
            }
        }
        for (project, members) in projects {
            let mut fields = Vec::new();
            for (path, text) in members.iter().map(|index| texts[*index]) {
                let inside = path.strip_prefix(project.as_str()).unwrap_or(path);
                fields.extend([inside.trim_start_matches('/').to_owned(), text.to_owned()]);
            }
            let told = self.ask_formatter(&project, &fields, trail)?;
            let output = told.finished.combined();
            let mut known = self.tools.formatted_texts();
            for (number, index) in members.iter().enumerate() {
                let (path, text) = texts[*index];
                let answer = match told.text(&format!("{number}.formatted")) {
                    Some(formatted) => {
                        known.insert(parts_hash(&[path, text]), formatted == text);
                        known.insert(parts_hash(&[path, &formatted]), true);
                        Ok(formatted)
                    }
                    None if told.text(&format!("{number}.no_input")).is_some() => {
                        Err(Complaint::NoInput)
                    }
                    None => Err(match told.text(&format!("{number}.refused")) {
                        Some(message) => Complaint::Text(message),
                        None => Complaint::Formatter(
                            told.text(&format!("{number}.unavailable"))
                                .unwrap_or_else(|| {
                                    telling_line(&output)
                                        .unwrap_or_else(|| "Mix does not start".to_owned())
                                }),
                        ),
                    }),
                };
                answers[*index] = answer;
            }
        }
        Ok(answers)
    }

    /// In the VM of the tests; in one for `dev` where the rules need a dependency that only `dev` has.
    fn ask_formatter(
        &self,
        project: &WorkspacePath,
        fields: &[String],
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        let mut ask = |environment| {
            let request = MixRequest {
                project,
                environment,
                verb: Verb::Format,
                fields: fields.to_vec(),
                // a plugin may have to be compiled first
                limit: COMPILE_LIMIT,
            };
            let _build = Lock::wait_unless(
                &self.tools.build_lock(environment),
                &self.tools.cancellation,
            )?;
            let (answer, _) = self.tools.with_offers(|| {
                let answer = self.tools.run_mix(&request, None, trail);
                let failed = answer
                    .as_ref()
                    .ok()
                    .filter(|it| it.status == VmStatus::Ended);
                let blocked = failed.and_then(|it| {
                    obstacles::explain(&it.needs(), &it.finished.stdout, self.tools)
                });
                (answer, blocked.filter(|it| it.is_certain))
            });
            answer
        };
        if !self.tools.memory().formats_in_dev.contains(project) {
            let answer = ask("test")?;
            let complaint = answer.text("0.unavailable").unwrap_or_default();
            if !ONLY_IN_DEV.iter().any(|said| complaint.contains(said)) {
                return Ok(answer);
            }
            self.tools.memory().formats_in_dev.insert(project.clone());
        }
        ask("dev")
    }

    /// Where `mix format` finds the rules for a file: its Mix project, or one above that has the rules for it.
    fn formatting_project(&self, path: &WorkspacePath) -> WorkspacePath {
        let root = self.tools.workspace.project();
        let own = self
            .tools
            .mix_project(path)
            .unwrap_or_else(WorkspacePath::root);
        let has_rules = |place: &WorkspacePath| root.kind(&place.child(".formatter.exs")).is_ok();
        match self.tools.umbrella(&own) {
            Some(umbrella) if !has_rules(&own) && has_rules(&umbrella) => umbrella,
            _ => own,
        }
    }
}

/// By whether the file was formatted before the change, and is after it.
fn objection(
    path: &str,
    [before, after]: [Option<&Formatted<bool>>; 2],
    rules_stand: bool,
) -> Option<FormatObjection> {
    use FormatObjection::{Failure, Remark};

    Some(match (after?, before) {
        (Ok(true), _) => return None,
        (Ok(false), Some(Ok(false))) => Remark(format!(
            "{path} was not formatted before and is left as it is"
        )),

        (Ok(false), _) => Failure(format!("{path} is not formatted; run mix format on it")),
        (Err(Complaint::NoInput), _) => {
            Remark(format!("{path} is not among the inputs of .formatter.exs"))
        }
        (Err(Complaint::Formatter(message)), _) if rules_stand => Remark(message.clone()),
        (
            Err(Complaint::Text(message)),
            Some(Err(Complaint::Text(_) | Complaint::Formatter(_))),
        ) => Remark(format!("existing problem in {path}: {message}")),
        (Err(Complaint::Text(message) | Complaint::Formatter(message)), _) => {
            Failure(format!("{path}: {message}"))
        }
    })
}
