//! How many of the calls that OTP's xref finds in a project's test build are among the graph's callers.

use super::checkout::{executor, sources};
use crate::Bench;
use crate::report::{Goal, Line, Report};
use aiex_analysis::{CodeGraph, analyze_file, read_mix_file};
use anyhow::{Context, Result, ensure};
use std::{collections::HashMap, process::Command, sync::Arc};

const AREA: &str = "xref";

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    for project in &bench.projects {
        let sources = sources(project);
        let (name, _) = read_mix_file(sources.get("mix.exs").context("no mix.exs")?)
            .application
            .context("an umbrella is not measured")?;
        let ran = Command::new("elixir")
            .args(["-e", include_str!("xref.exs")])
            .arg(project.join(format!("_build/test/lib/{name}/ebin")))
            .output()?;
        ensure!(
            ran.status.success(),
            "xref needs `MIX_ENV=test mix compile` first: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
        let mut graph = CodeGraph::build(&Vec::from_iter(
            sources
                .iter()
                .map(|(path, text)| Arc::new(analyze_file(path, text))),
        ));
        let text = String::from_utf8(ran.stdout)?;
        let (_, by_text) = missing(&graph, &text);
        aiex_executor::compiler_facts::add(
            &mut graph,
            &sources,
            &executor(project, &bench.folder(&name)?, Vec::new())?.build_facts(&sources),
        );
        let (all, lacking) = missing(&graph, &text);
        let percent = |lacking: &[&str]| 100.0 * (all - lacking.len()) as f64 / all as f64;
        report.add(
            Line::new(
                AREA,
                format!("{name}: calls that are known"),
                percent(&lacking),
                "%",
            )
            .goal(Goal::at_least(99.0))
            .note(format!(
                "of {all}; {:.1} % without the build",
                percent(&by_text)
            )),
        );
        report.attach(AREA, serde_json::json!(lacking));
    }
    Ok(())
}

/// The number of calls, and those that are not known. A caller without a `def` is known by its module, and so is the
/// caller of a function without one. Calls within one definition do not count: default arguments make them.
fn missing<'t>(graph: &CodeGraph, lines: &'t str) -> (usize, Vec<&'t str>) {
    let (mut all, mut lacking, mut indirect) = (0, Vec::new(), HashMap::new());
    for line in lines.lines() {
        let [from, caller, given, to, name, arity] = Vec::from_iter(line.split('\t'))[..] else {
            continue;
        };
        let [given, arity] = [given, arity].map(|it| it.parse().unwrap_or(u8::MAX));
        let written = graph.function(from, caller, given).map(|it| &it.id);
        if written.is_some() && written == graph.function(to, name, arity).map(|it| &it.id) {
            continue;
        }
        let is_known =
            graph.callers(to, name, arity).iter().any(|it| {
                written.map_or(it.call.from_module == from, |id| *id == it.call.from_chunk)
            }) || indirect
                .entry(to)
                .or_insert_with(|| graph.indirect_calls(to))
                .iter()
                .any(|it| (it.from_module, it.name, it.arity) == (from, name, arity));
        all += 1;
        lacking.extend((!is_known).then_some(line));
    }
    (all, lacking)
}
