//! Draws programs and refactorings, and judges them in several Elixir VMs side by side.

use crate::findings::{Findings, Trial};
use crate::program::Program;
use crate::shrink::{Smallest, shrink};
use crate::targeted_requests::Aim;
use crate::verdict::{Difference, Verdict, forced, judge};
use crate::vm::Vm;
use aiex_analysis::{CodeGraph, analyze_file};
use anyhow::{Context as _, ensure};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// Requests to one program.
const REQUESTS: usize = 30;
/// Of this many programs one has its refused refactorings done by force.
const FORCED: u64 = 3;
/// Silent changes of an operation for which the smallest program is looked for.
const SHRUNK: usize = 6;

/// What is asked for.
#[derive(Debug, Clone, Copy)]
pub struct Config<'c> {
    /// Where programs are written; each VM has a folder of its own in it.
    pub folder: &'c Path,
    /// The same seed gives the same programs and refactorings.
    pub seed: u64,
    /// How many are applied. Refused ones come on top.
    pub refactorings: usize,
    /// Elixir VMs side by side. They change no result.
    pub vms: usize,
    /// Hears from time to time how far it is.
    pub progress: fn(&str),
}

/// Applies random refactorings to random programs, and compares what these do.
///
/// # Errors
/// When Elixir cannot be run, or a program does not compile as it was drawn.
pub fn run(config: &Config<'_>) -> anyhow::Result<Findings> {
    let trials = refactor_many(config)?;
    let smallest = smallest(config, &trials)?;
    Ok(Findings::new(config.seed, trials, smallest))
}

/// Refactors programs until so many refactorings were applied.
fn refactor_many(config: &Config<'_>) -> anyhow::Result<Vec<Trial>> {
    let (seed, wanted) = (config.seed, config.refactorings);
    let next = AtomicU64::new(0);
    let applied = AtomicUsize::new(0);
    let mut trials = side_by_side(config, |vm| {
        if applied.load(Ordering::Relaxed) >= wanted {
            return Ok(None);
        }
        let program = next.fetch_add(1, Ordering::Relaxed);
        let found = refactor(vm, seed, program)
            .with_context(|| format!("program {program} of seed {seed}"))?;
        let changes = found.iter().filter(|trial| trial.is_applied()).count();
        let total = applied.fetch_add(changes, Ordering::Relaxed) + changes;
        for trial in found.iter().filter(|trial| trial.is_silent()) {
            let request = &trial.request;
            let (operation, target) = (request.operation.phrase(), &request.target);
            let name = &request.name;
            (config.progress)(&format!(
                "  silent in program {program}: {operation} {target} {name}"
            ));
        }
        if program.is_multiple_of(20) {
            (config.progress)(&format!("  program {program}: {total} applied"));
        }
        Ok(Some(found))
    })?;
    // the same ones each time, however the VMs shared them
    trials.sort_by_key(|trial| trial.program);
    let mut left = wanted;
    let enough = trials.iter().position(|trial| {
        left -= usize::from(trial.is_applied());
        left == 0
    });
    trials.truncate(enough.map_or(trials.len(), |last| last + 1));
    Ok(trials)
}

/// Lets each VM work until there is nothing more to do, and gives everything they found.
fn side_by_side<T: Send>(
    config: &Config<'_>,
    work: impl Fn(&mut Vm) -> anyhow::Result<Option<Vec<T>>> + Sync,
) -> anyhow::Result<Vec<T>> {
    let one = |number: usize| -> anyhow::Result<Vec<T>> {
        let mut vm = Vm::start(config.folder.join(format!("vm-{number}")))?;
        let mut all = Vec::new();
        while let Some(found) = work(&mut vm)? {
            all.extend(found);
        }
        Ok(all)
    };
    let one = &one;
    let mut all = Vec::new();
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..config.vms)
            .map(|number| scope.spawn(move || one(number)))
            .collect();
        for thread in threads {
            let found = thread
                .join()
                .map_err(|_| anyhow::anyhow!("a thread panicked"))?;
            all.extend(found?);
        }
        anyhow::Ok(())
    })?;
    Ok(all)
}

/// The smallest programs that show silent changes, some for each operation.
fn smallest(config: &Config<'_>, trials: &[Trial]) -> anyhow::Result<Vec<Smallest>> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let silent = trials.iter().filter_map(|trial| match &trial.verdict {
        Verdict::Silent(difference) => Some((trial, difference.clone())),
        _ => None,
    });
    let chosen: Vec<(&Trial, Difference)> = silent
        .filter(|(trial, _)| {
            let count = counts.entry(trial.request.operation.phrase()).or_default();
            *count += 1;
            *count <= SHRUNK
        })
        .collect();
    let next = AtomicUsize::new(0);
    side_by_side(config, |vm| {
        let Some((trial, difference)) = chosen.get(next.fetch_add(1, Ordering::Relaxed)) else {
            return Ok(None);
        };
        let program = Program::draw(config.seed, trial.program);
        vm.add_library(&program.library)?;
        let found = Smallest {
            program: trial.program,
            sources: program.sources,
            request: trial.request.clone(),
            difference: difference.clone(),
        };
        Ok(Some(vec![shrink(vm, found)?]))
    })
}

/// Tries requests on one program, each on the program as it was.
fn refactor(vm: &mut Vm, seed: u64, number: u64) -> anyhow::Result<Vec<Trial>> {
    let program = Program::draw(seed, number);
    let sources = &program.sources;
    vm.add_library(&program.library)?;
    let before = vm.run(sources, &[])?;
    ensure!(
        before.errors.is_empty(),
        "does not compile: {:?}",
        before.errors
    );
    let files: Vec<_> = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    let graph = CodeGraph::build(&files);
    let mut aim = Aim::new(seed, number);
    let mut trials = Vec::new();
    for _ in 0..REQUESTS {
        let Some(request) = aim.request(&graph, sources) else {
            continue;
        };
        let mut verdict = judge(vm, &graph, sources, &before, &request)?;
        if let Verdict::Refused {
            kept_the_values, ..
        } = &mut verdict
            && number.is_multiple_of(FORCED)
        {
            *kept_the_values = forced(vm, sources, &before, &request)?;
        }
        trials.push(Trial {
            program: number,
            request,
            verdict,
        });
    }
    Ok(trials)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A small run that is known to find nothing. What it tells is worth a look with other seeds, too.
    #[test]
    fn random_refactorings_change_no_behaviour_silently() {
        let seed = 31;
        let folder = tempfile::tempdir().unwrap();
        let findings = run(&Config {
            folder: folder.path(),
            seed,
            refactorings: 80,
            vms: 2,
            progress: |text| println!("{text}"),
        });
        let silent = findings.unwrap().silent_changes();
        assert!(silent.is_empty(), "seed {seed}:\n{}", silent.join("\n"));
    }
}
