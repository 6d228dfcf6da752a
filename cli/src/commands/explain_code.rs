//! `aiex explain code TARGET`

use super::analyze_code::Sources;
use crate::args::ExplainCode;
use crate::code_graph::{graph_of, remember_compiler_facts};
use crate::code_target;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::project::Project;
use crate::turn::{self, Order};
use aiex_analysis::refactor::target_at;
use aiex_analysis::{Explanation, Target, TracedCalls, explain};
use aiex_contract::{ErrorCode, Task};
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::Path;

pub(super) fn run(invocation: &Invocation, args: ExplainCode) -> Result<Exit, Error> {
    let project = Project::find(&invocation.environment)?;
    let cwd = &invocation.environment.cwd;
    let target = if code_target::is_place(&args.target) {
        code_target::resolve_place(&args.target, cwd, &project.root)?
    } else {
        code_target::resolve(&args.target, cwd, &project.root)?
    };
    check_not_excluded(invocation, &project.root, &target)?;
    let compiled = if project.has_mix() {
        remember_compiler_facts(invocation, &invocation.workplace()?, Some(&target))?
    } else {
        TracedCalls::new()
    };
    if invocation.output.json && !invocation.output.text {
        tell_facts(invocation, &project.root, &target, &compiled)?;
    }
    let order = Order {
        notes: Vec::new(),
        task: Task::Explain { target },
        place: invocation.place()?,
        model: args.turn.model,
        change: Default::default(),
    };
    turn::run(invocation, order)
}

/// A node never sees an excluded file, and would take `Cart` for `Shop.Cart`.
fn check_not_excluded(invocation: &Invocation, root: &Path, target: &str) -> Result<(), Error> {
    let excluded = invocation.workplace()?.excluded()?;
    if excluded.is_empty() {
        return Ok(());
    }
    let sources = match Sources::read(Path::new("."), root) {
        Ok(sources) => sources,
        Err(Error::Refused {
            code: ErrorCode::NotFound,
            ..
        }) => return Ok(()),
        // `exclude` is also how a tree that is too large to read becomes usable
        Err(error) => {
            let warning = format!(
                "could not check whether {target} is in an excluded file, so the answer may be about another module of a similar name: {error}"
            );
            invocation.output.warn(&warning);
            return Ok(());
        }
    };
    let (left_out, sent): (BTreeMap<_, _>, BTreeMap<_, _>) = sources
        .files
        .into_iter()
        .partition(|(path, _)| excluded.covers(Path::new(path)));
    let graph = graph_of(&left_out);
    let Ok(Target::Module { name: module } | Target::Function { module, .. }) =
        graph.resolve(target)
    else {
        return Ok(());
    };
    let only_there = graph
        .module(&module)
        .filter(|_| target.contains(&module) && graph_of(&sent).module(&module).is_none());
    only_there.map_or(Ok(()), |(_, file)| {
        Err(Error::refused(
            ErrorCode::NotFound,
            format!(
                "{module} is defined in {}, which is not sent to a node",
                file.path
            ),
            "see exclude in .aiex.toml, and the deny and ask lists in .claude/settings.json",
        ))
    })
}

/// The line that programs read statements from, each with its places.
#[derive(Serialize)]
struct Facts {
    r#type: &'static str,
    #[serde(flatten)]
    explanation: Explanation,
}

/// Says what the code shows as data, before the turn puts it into words. Of an unknown target the turn speaks.
fn tell_facts(
    invocation: &Invocation,
    root: &Path,
    target: &str,
    compiled: &TracedCalls,
) -> Result<(), Error> {
    let sources = Sources::read(Path::new("."), root)?;
    let mut graph = graph_of(&sources.files);
    graph.add_compiled(compiled.iter());
    let found = target_at(&graph, &sources.files, target);
    let Some(target) = found.or_else(|| graph.resolve_any(target).ok()) else {
        return Ok(());
    };
    invocation.output.line(&Facts {
        r#type: "facts",
        explanation: explain(&graph, &sources.files, &target),
    })
}
