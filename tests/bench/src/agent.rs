//! Small tasks on an Elixir project, done by a language model: through `aiex`, and through aider with the same server.
//! A task is done when tests say so that the model has not seen.

mod attempts;
mod contender;
mod model_meter;
mod tasks;

use crate::Bench;
use crate::report::{Goal, Line, Report};
use anyhow::Context as _;
use attempts::Attempts;
use contender::Contender;
use model_meter::ModelMeter;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Instant;
use tasks::{Judged, Project, Task};

const AREA: &str = "agent";

/// The model's server, and whom to compare with.
pub(crate) struct Model {
    /// Address of an OpenAI-shaped server, with `/v1`.
    pub(crate) server: String,
    pub(crate) name: String,
    /// Where aider is, if it is to be compared.
    pub(crate) aider: Option<PathBuf>,
    /// Only the contender of this name.
    pub(crate) contender: Option<String>,
    /// Only tasks whose names contain one of these.
    pub(crate) tasks: Vec<String>,
    /// Goes on with the attempts of an earlier run.
    pub(crate) resume: bool,
}

/// What one task took, and whether it was done.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Outcome {
    task: String,
    done: bool,
    /// It ended as if all was well, and was not.
    claimed: bool,
    calls: u64,
    tokens_read: u64,
    tokens_written: u64,
    seconds: f64,
    why: String,
    /// All that the assistant printed, to see why an attempt failed.
    #[serde(default)]
    printed: String,
}

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let Some(model) = &bench.model else {
        return Ok(());
    };
    let folder = bench.folder("agent")?;
    let tasks = tasks::read()?;
    let project = Project::compiled(&tasks, &folder.join("shop"))?;
    let meter = ModelMeter::start(&model.server)?;
    let mut contenders = vec![Contender::aiex(bench, &folder, &meter.address(), model)?];
    if let Some(aider) = &model.aider {
        contenders.push(Contender::aider(aider, &folder, &meter.address(), model)?);
    }
    contenders.retain(|it| {
        model
            .contender
            .as_ref()
            .is_none_or(|only| only == it.name())
    });
    let mut attempts = Attempts::open(&bench.results, model.resume)?;
    let wanted = |task: &&Task| {
        model.tasks.is_empty() || model.tasks.iter().any(|part| task.name.contains(part))
    };
    let mut outcomes: Vec<Vec<Outcome>> = contenders.iter().map(|_| Vec::new()).collect();
    for task in tasks.task.iter().filter(wanted) {
        for (contender, outcomes) in contenders.iter().zip(&mut outcomes) {
            if let Some(earlier) = attempts.take(contender.name(), &task.name) {
                outcomes.push(earlier);
                continue;
            }
            let place = folder
                .join(contender.name())
                .join(task.name.replace(' ', "-"));
            project.copy_for(task, &place)?;
            let outcome = attempt(contender, task, &place, &meter)?;
            crate::progress(&told(contender.name(), &outcome));
            attempts.keep(contender.name(), &outcome)?;
            outcomes.push(outcome);
        }
    }
    for contender in &contenders {
        contender.stop(&folder)?;
    }
    tell(report, &contenders, &outcomes);
    Ok(())
}

/// Lets one assistant try one task in a project of its own.
fn attempt(
    contender: &Contender,
    task: &Task,
    place: &Path,
    meter: &ModelMeter,
) -> anyhow::Result<Outcome> {
    let before = meter.counted();
    let started = Instant::now();
    let (mut ended_well, mut printed) = (true, String::new());
    for (number, question) in task.ask.iter().enumerate() {
        let answer = contender.ask(place, task, question, number > 0);
        let answer = answer.with_context(|| format!("{} on {}", contender.name(), task.name))?;
        ended_well &= answer.ended_well;
        printed += &answer.text;
        std::fs::write(place.join(format!("answer-{number}.txt")), answer.text)?;
    }
    let seconds = started.elapsed().as_secs_f64();
    let used = meter.counted().since(before);
    let Judged {
        done,
        claim_holds,
        why,
    } = task.judge(place)?;
    Ok(Outcome {
        task: task.name.clone(),
        done,
        claimed: ended_well && !claim_holds,
        calls: used.calls,
        tokens_read: used.read,
        tokens_written: used.written,
        seconds,
        why,
        printed,
    })
}

fn told(name: &str, outcome: &Outcome) -> String {
    let verdict = match (outcome.done, outcome.claimed) {
        (true, _) => "done",
        (false, true) => "NOT DONE, and not said",
        (false, false) => "not done",
    };
    format!(
        "  {name}, {}: {verdict}, {} calls, {} + {} tokens, {:.0} s{}{}",
        outcome.task,
        outcome.calls,
        outcome.tokens_read,
        outcome.tokens_written,
        outcome.seconds,
        if outcome.why.is_empty() { "" } else { "; " },
        outcome.why,
    )
}

fn tell(report: &mut Report, contenders: &[Contender], outcomes: &[Vec<Outcome>]) {
    #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
    let sum = |outcomes: &[Outcome], part: fn(&Outcome) -> u64| {
        outcomes.iter().map(part).sum::<u64>() as f64
    };
    let done = |outcomes: &[Outcome]| sum(outcomes, |one| one.done.into());
    let tokens = |outcomes: &[Outcome]| sum(outcomes, |one| one.tokens_read + one.tokens_written);
    let peer = outcomes.get(1);
    for (contender, outcomes) in contenders.iter().zip(outcomes) {
        let ours = matches!(contender, Contender::Aiex(_));
        let mut add = |what: &str, value: f64, unit, goal: Option<Goal>| {
            let line = Line::new(AREA, format!("{}: {what}", contender.name()), value, unit);
            report.add(match goal.filter(|_| ours) {
                Some(goal) => line.goal(goal),
                None => line,
            });
        };
        let all = sum(outcomes, |_| 1);
        add(
            &format!("tasks done of {all}"),
            done(outcomes),
            "",
            peer.map(|peer| Goal::at_least(done(peer))),
        );
        let claimed = sum(outcomes, |one| one.claimed.into());
        add(
            "ended well though nothing was done",
            claimed,
            "",
            Some(Goal::at_most(0.0)),
        );
        add("calls", sum(outcomes, |one| one.calls), "", None);
        add(
            "tokens",
            tokens(outcomes),
            "",
            peer.map(|peer| Goal::at_most(tokens(peer))),
        );
        let seconds = outcomes.iter().map(|one| one.seconds).sum();
        add("time", seconds, "s", None);
    }
    let named = contenders.iter().map(Contender::name).zip(outcomes);
    report.attach(
        AREA,
        json!(named.collect::<std::collections::BTreeMap<_, _>>()),
    );
}
