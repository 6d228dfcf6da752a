//! `--depth`: a project summed up by folder. A folder counts all that is below it.

use super::CodeReport;
use crate::present::table::table;
use crate::theme::Theme;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

const HEADINGS: [&str; 7] = [
    "FOLDER",
    "FILES",
    "LINES",
    "MODULES",
    "FUNCTIONS",
    "COMPLEXITY",
    "FINDINGS",
];

#[derive(Debug, Default, Serialize)]
pub(super) struct FolderLine {
    path: PathBuf,
    /// 0 for what was named.
    depth: usize,
    files: u64,
    lines: u64,
    modules: u64,
    functions: u64,
    complexity: u64,
    findings: u64,
}

/// What was named and the folders below it, each before those that it holds.
pub(super) fn summed(report: &CodeReport, named: &Path, depth_max: usize) -> Vec<FolderLine> {
    let top = PathBuf::from_iter(named.components().filter(|it| *it != Component::CurDir));
    let mut folders: BTreeMap<PathBuf, FolderLine> = BTreeMap::new();
    let mut count = |file: &str, add: &dyn Fn(&mut FolderLine)| {
        let inside = Path::new(file)
            .strip_prefix(&top)
            .ok()
            .and_then(Path::parent);
        let names = Vec::from_iter(inside.into_iter().flatten().take(depth_max));
        for depth in 0..=names.len() {
            let path = PathBuf::from_iter(top.iter().chain(names[..depth].iter().copied()));
            let line = folders.entry(path).or_default();
            line.depth = depth;
            add(line);
        }
    };
    for file in &report.files {
        count(&file.path, &|it| {
            it.files += 1;
            it.lines += u64::from(file.lines);
        });
    }
    for module in report.modules.iter().map(|it| &it.metrics) {
        count(&module.path, &|it| {
            it.modules += 1;
            it.functions += module.functions.len() as u64;
            it.complexity += u64::from(module.complexity());
        });
    }
    for finding in &report.findings {
        count(&finding.path, &|it| it.findings += 1);
    }
    let named = |(path, line): (PathBuf, _)| FolderLine {
        path: if path == Path::new("") {
            ".".into()
        } else {
            path
        },
        ..line
    };
    folders.into_iter().map(named).collect()
}

pub(super) fn text(folders: &[FolderLine], theme: Theme) -> String {
    let row = |it: &FolderLine| {
        let name = it.path.file_name().filter(|_| it.depth > 0);
        let name = name.unwrap_or(it.path.as_os_str()).display();
        let figures = [
            it.files,
            it.lines,
            it.modules,
            it.functions,
            it.complexity,
            it.findings,
        ];
        std::array::from_fn(|column| match column {
            0 => format!("{}{name}", "  ".repeat(it.depth)),
            _ => figures[column - 1].to_string(),
        })
    };
    let rows = Vec::from_iter(folders.iter().map(row));
    let below = theme.faint("Each folder includes its subfolders. --findings lists the findings.");
    format!("{}\n\n{below}", table(HEADINGS, &rows, "no folders", theme))
}
