//! Has texts formatted by their projects' own rules, with one request to Mix for each project.

use std::collections::BTreeMap;

use aiex_project::{WorkspacePath, digest::parts_hash};
use serde::Deserialize;

use crate::{
    MixAnswer, MixRequest, Runner, TextToFormat, VmRequest,
    obstacles::{self, Blocked},
    project_vm::VmStatus,
    telling_line, with_offers,
};

/// What Mix says about a plugin, or about a name in `import_deps`, that the environment does not have.
const ONLY_IN_DEV: [&str; 2] = ["cannot be found", "Unknown dependency"];

/// A text together with the path that decides its rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileText<'t> {
    pub path: &'t str,
    pub text: &'t str,
}

/// Why a text was not formatted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FormatProblem {
    /// The formatter does not accept this text.
    Refused(String),
    /// The formatter formats nothing, because it cannot be loaded or its rules or plugins fail.
    Unavailable(String),
    /// The text would change, but the project does not format this file.
    NoInput,
}

impl FileText<'_> {
    pub(crate) fn hash(self) -> String {
        parts_hash(&[self.path, self.text])
    }
}

/// Formats the texts, and returns one result for each of them in the same order.
///
/// # Errors
/// Fails if no VM can be started.
pub fn format_texts(
    runner: &dyn Runner,
    texts: &[FileText<'_>],
) -> Result<Vec<Result<String, FormatProblem>>, Blocked> {
    let outside = FormatProblem::Unavailable("it is outside the project".to_owned());
    let mut results = vec![Err(outside); texts.len()];

    let mut indexes_by_project: BTreeMap<WorkspacePath, Vec<usize>> = BTreeMap::new();
    for (index, text) in texts.iter().enumerate() {
        if let Ok(path) = WorkspacePath::parse(text.path) {
            let project = project_with_rules(runner, &path);
            indexes_by_project.entry(project).or_default().push(index);
        }
    }

    for (project, indexes) in indexes_by_project {
        let inputs = indexes.iter().map(|index| {
            let FileText { path, text } = texts[*index];
            let inside = path.strip_prefix(project.as_str()).unwrap_or(path);
            TextToFormat {
                path: inside.trim_start_matches('/').to_owned(),
                text: text.to_owned(),
            }
        });
        let answer = ask_formatter(runner, &project, &Vec::from_iter(inputs))?;
        let answered = read_results(&answer, indexes.len());

        for (index, result) in indexes.into_iter().zip(answered) {
            results[index] = result;

            if let Ok(formatted) = &results[index] {
                let (given, mut memory) = (texts[index], runner.memory());
                memory.keep_format(given.hash(), formatted == given.text);
                memory.keep_format(parts_hash(&[given.path, formatted]), true);
            }
        }
    }
    Ok(results)
}

/// Returns why the formatter does not load for this path in an earlier tree, or `None` if that is not known to be so.
pub(crate) fn why_unavailable_in(
    runner: &dyn Runner,
    tree: &aiex_checkpoints::Overlay,
    path: &str,
) -> Option<String> {
    let path = WorkspacePath::parse(path).ok()?;
    let project = project_with_rules(runner, &path);
    let texts = vec![TextToFormat {
        path: path.relative_to(&project).to_owned(),
        text: String::new(),
    }];

    let _lock = runner.lock_build("test").ok()?;
    let copy = runner.copy(crate::CopyKind::Earlier, tree).ok()?;
    let answer = copy
        .ask_mix(&MixRequest::new(&project, VmRequest::Format { texts }))
        .ok()?;

    match read_results(&answer, 1).pop()? {
        Err(FormatProblem::Unavailable(message)) => Some(message),
        Ok(_) | Err(FormatProblem::Refused(_) | FormatProblem::NoInput) => None,
    }
}

/// What `Aiex.Format` answers for one text.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum FormatOutcome {
    Formatted(String),
    NoInput,
    Refused(String),
    Unavailable(String),
}

/// Returns exactly `count` results, whatever the VM has answered.
fn read_results(answer: &MixAnswer, count: usize) -> Vec<Result<String, FormatProblem>> {
    let result = |outcome| match outcome {
        FormatOutcome::Formatted(text) => Ok(text),
        FormatOutcome::NoInput => Err(FormatProblem::NoInput),
        FormatOutcome::Refused(message) => Err(FormatProblem::Refused(message)),
        FormatOutcome::Unavailable(message) => Err(FormatProblem::Unavailable(message)),
    };

    let message = match answer.read_whatever_the_status::<Vec<FormatOutcome>>() {
        Ok(outcomes) if outcomes.len() == count => {
            return outcomes.into_iter().map(result).collect();
        }
        Ok(_) => "the formatter has left out a text".to_owned(),
        Err(output) => telling_line(&output).unwrap_or_else(|| "Mix does not start".to_owned()),
    };
    vec![Err(FormatProblem::Unavailable(message)); count]
}

/// Asks the VM of the tests. If the rules need a dependency that only `dev` has, it asks a VM for `dev` instead.
fn ask_formatter(
    runner: &dyn Runner,
    project: &WorkspacePath,
    texts: &[TextToFormat],
) -> Result<MixAnswer, Blocked> {
    let needs_dev = runner.memory().formats_in_dev.contains(project);

    if !needs_dev {
        let answer = ask_in_environment(runner, project, "test", texts)?;
        let lacks_dependency = matches!(
            read_results(&answer, texts.len()).first(),
            Some(Err(FormatProblem::Unavailable(complaint))) if ONLY_IN_DEV.iter().any(|words| complaint.contains(words))
        );
        if !lacks_dependency {
            return Ok(answer);
        }
        runner.memory().formats_in_dev.insert(project.clone());
    }

    ask_in_environment(runner, project, "dev", texts)
}

fn ask_in_environment(
    runner: &dyn Runner,
    project: &WorkspacePath,
    environment: &str,
    texts: &[TextToFormat],
) -> Result<MixAnswer, Blocked> {
    // This request has the time of a compile, because a plugin may have to be compiled first.
    let request = MixRequest {
        environment,
        ..MixRequest::new(
            project,
            VmRequest::Format {
                texts: texts.to_vec(),
            },
        )
    };
    let _lock = runner.lock_build(environment)?;

    let ask = || {
        let answer = runner.ask_mix(&request);
        let blocked = match &answer {
            Ok(answer) if answer.status == VmStatus::Ended => {
                obstacles::explain(&answer.needs(), &answer.finished.stdout, runner.machine())
            }
            Ok(_) | Err(_) => None,
        };
        (answer, blocked.filter(|blocked| blocked.is_certain))
    };
    let (answer, _) = with_offers(|grants| runner.offer(grants), ask);
    answer
}

/// Returns where `mix format` finds the rules for a file: in its own Mix project, or else in that project's umbrella.
fn project_with_rules(runner: &dyn Runner, path: &WorkspacePath) -> WorkspacePath {
    let projects = runner.mix_projects();
    let own = projects.nearest(path).unwrap_or_else(WorkspacePath::root);
    let has_rules =
        |project: &WorkspacePath| runner.root().kind(&project.child(".formatter.exs")).is_ok();

    match projects.umbrella_of(&own) {
        Some(umbrella) if !has_rules(&own) && has_rules(&umbrella) => umbrella,
        _ => own,
    }
}
