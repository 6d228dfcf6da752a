//! `aiex analyze code PATH`: structure, metrics and findings, on this machine alone.

mod folders;
mod page;
mod page_file;
mod sources;
mod text;

use crate::args::AnalyzeCode;
use crate::code_graph::{in_parallel, processors};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_analysis::dependencies::between_modules;
use aiex_analysis::findings::{self, Finding};
use aiex_analysis::metrics::{ModuleMetrics, measure};
use aiex_analysis::{
    CodeGraph, FileAnalysis, ParserUsed, analyze_file, applications, mix_file_above, parse,
    syntax_errors,
};
use page_file::PageFile;
use serde::Serialize;
pub(super) use sources::Sources;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Files that do not parse and are named; the rest is counted.
const BROKEN_NAMED_MAX: usize = 5;

/// Everything the command found out; `--json` prints it as it is.
#[derive(Debug, Serialize)]
struct CodeReport {
    totals: Totals,
    files: Vec<FileLine>,
    modules: Vec<ModuleLine>,
    findings: Vec<Finding>,
    /// With `--depth`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    folders: Vec<folders::FolderLine>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stats: Option<Stats>,
    /// Where the report was written as a page.
    #[serde(skip_serializing_if = "Option::is_none")]
    page: Option<PathBuf>,
}

#[derive(Debug, Default, Serialize)]
struct Totals {
    files: usize,
    size_bytes: u64,
    lines: u64,
    chunks: usize,
    modules: usize,
    functions: usize,
    calls: usize,
    findings: usize,
    /// Files read by the simpler scanner because they do not parse.
    broken_files: usize,
}

#[derive(Debug, Serialize)]
struct FileLine {
    path: String,
    /// The Mix application it belongs to.
    application: Option<String>,
    size_bytes: u32,
    lines: u32,
    parser: ParserUsed,
    has_error: bool,
    modules: Vec<String>,
    chunks: usize,
}

/// A module's figures with the Mix application it belongs to.
#[derive(Debug, Serialize)]
struct ModuleLine {
    application: Option<String>,
    #[serde(flatten)]
    metrics: ModuleMetrics,
}

/// How fast it went, beside plain parsing of the same texts with the same threads.
#[derive(Debug, Serialize)]
struct Stats {
    threads: usize,
    analysis_ms: f64,
    parse_ms: f64,
    analysis_mib_per_s: f64,
    parse_mib_per_s: f64,
    /// Throughput of the analysis as a share of that of parsing.
    ratio: f64,
    graph_ms: f64,
    metrics_and_findings_ms: f64,
}

pub(super) fn run(invocation: &Invocation, args: &AnalyzeCode) -> Result<Exit, Error> {
    let output = &invocation.output;
    let cwd = &invocation.environment.cwd;
    // Before anything is read: who waits for a page should not wait for a refusal.
    let page_file = args.html.as_ref().map(|path| PageFile::new(path, cwd));
    let page_file = page_file.transpose()?;
    output.progress("reading");
    let sources = Sources::read(args.path(), cwd)?;
    for skipped in &sources.skipped {
        output.warn(&format!("skipped {}: {}", skipped.path, skipped.reason));
    }
    output.progress(&format!("analysing {} files", sources.files.len()));
    let threads = args.threads.map_or_else(processors, usize::from);
    let (mut report, graph) = analyse(&sources, threads, args.stats);
    if let Some(depth) = args.depth {
        report.folders = folders::summed(&report, args.path(), depth.into());
    }
    if let Some(file) = &page_file {
        let dependencies = between_modules(&graph, &sources.files);
        let subject = page_file::subject(args.path(), &invocation.environment);
        file.write(&page::page(&subject, &report, &dependencies))?;
        report.page = Some(file.path.clone());
    }
    output.rest();
    tell_broken(invocation, &report, &sources);
    let wrote = page_file.map_or_else(String::new, |file| format!("\n\n{}", file.told()));
    if args.findings {
        let mut only = serde_json::json!({"totals": report.totals, "findings": report.findings, "stats": report.stats});
        if let Some(page) = &report.page {
            only["page"] = serde_json::json!(page);
        }
        output.either(&only, |theme| text::findings_only(&report, theme) + &wrote)?;
    } else {
        output.either(&report, |theme| text::whole(&report, theme) + &wrote)?;
    }
    Ok(if report.totals.broken_files > 0 && sources.is_single {
        Exit::VerificationFailed
    } else {
        Exit::Done
    })
}

/// The report, and the graph it was made from.
fn analyse(sources: &Sources, threads: usize, with_stats: bool) -> (CodeReport, CodeGraph) {
    let texts: Vec<(&String, &String)> = sources.files.iter().collect();
    let (files, analysis) = timed(|| {
        in_parallel(&texts, threads, |(path, text)| {
            Arc::new(analyze_file(path, text))
        })
    });
    let parsing = with_stats.then(|| {
        let parse_one = |(_, text): &(&String, &String)| parse(text).has_error();
        timed(|| in_parallel(&texts, threads, parse_one)).1
    });
    let (graph, building) = timed(|| CodeGraph::build(&files));
    let ((modules, findings), judging) = timed(|| {
        (
            measure(&graph, &sources.files),
            findings::of_project(&graph, sources),
        )
    });
    let totals = Totals {
        files: files.len(),
        size_bytes: files.iter().map(|file| u64::from(file.size_bytes)).sum(),
        lines: files.iter().map(|file| u64::from(file.lines)).sum(),
        chunks: files.iter().map(|file| file.chunks.len()).sum(),
        modules: modules.len(),
        functions: modules.iter().map(|module| module.functions.len()).sum(),
        calls: files.iter().map(|file| file.calls.len()).sum(),
        findings: findings.len(),
        broken_files: files.iter().filter(|file| file.has_error).count(),
    };
    let stats = parsing.map(|parsing| {
        stats(
            totals.size_bytes,
            threads,
            [analysis, parsing, building, judging],
        )
    });
    let applications = applications(&graph, &sources.files);
    let application = |path: &str| {
        let known = applications.get(path).cloned();
        let is_above = || mix_file_above(&graph, path).is_none();
        known.or_else(|| sources.application.clone().filter(|_| is_above()))
    };
    let files = files
        .iter()
        .map(|file| file_line(file, application(&file.path)))
        .collect();
    let modules = modules
        .into_iter()
        .map(|metrics| ModuleLine {
            application: application(&metrics.path),
            metrics,
        })
        .collect();
    (
        CodeReport {
            totals,
            files,
            modules,
            findings,
            folders: Vec::new(),
            stats,
            page: None,
        },
        graph,
    )
}

fn stats(size_bytes: u64, threads: usize, times: [Duration; 4]) -> Stats {
    let [analysis, parsing, building, judging] = times;
    let ms = |time: Duration| (time.as_secs_f64() * 1e5).round() / 1e2;
    let speed = |time: Duration| {
        let mib = size_bytes as f64 / f64::from(1 << 20);
        (mib / time.as_secs_f64().max(1e-9) * 1e2).round() / 1e2
    };
    let ratio = parsing.as_secs_f64() / analysis.as_secs_f64().max(1e-9);
    Stats {
        threads,
        analysis_ms: ms(analysis),
        parse_ms: ms(parsing),
        analysis_mib_per_s: speed(analysis),
        parse_mib_per_s: speed(parsing),
        ratio: (ratio * 1e3).round() / 1e3,
        graph_ms: ms(building),
        metrics_and_findings_ms: ms(judging),
    }
}

fn file_line(file: &FileAnalysis, application: Option<String>) -> FileLine {
    FileLine {
        path: file.path.clone(),
        application,
        size_bytes: file.size_bytes,
        lines: file.lines,
        parser: file.parser,
        has_error: file.has_error,
        modules: file
            .modules
            .iter()
            .map(|module| module.name.clone())
            .collect(),
        chunks: file.chunks.len(),
    }
}

/// Names where files do not parse: what follows about them comes from the simpler scanner.
fn tell_broken(invocation: &Invocation, report: &CodeReport, sources: &Sources) {
    let output = &invocation.output;
    let broken: Vec<&FileLine> = report.files.iter().filter(|file| file.has_error).collect();
    for file in broken.iter().take(BROKEN_NAMED_MAX) {
        let text = sources.files.get(&file.path).map_or("", String::as_str);
        let place = syntax_errors(text)
            .first()
            .map_or_else(String::new, |error| {
                format!(":{}:{}: {}", error.line, error.column, error.message)
            });
        output.warn(&format!("does not parse: {}{place}", file.path));
    }
    if broken.len() > BROKEN_NAMED_MAX {
        output.warn(&format!(
            "{} more files do not parse",
            broken.len() - BROKEN_NAMED_MAX
        ));
    }
    if !broken.is_empty() {
        output.note(
            "hint: fix the first error listed; results for these files come from a simpler scanner",
        );
    }
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let started = Instant::now();
    let result = work();
    (result, started.elapsed())
}

#[cfg(test)]
mod tests;
