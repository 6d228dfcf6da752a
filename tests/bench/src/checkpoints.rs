//! A checkpoint after one edit, by the whole command, in a large project with far more files beside it.

use crate::Bench;
use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use crate::terminal::Terminal;
use std::fs;
use std::path::Path;
use std::time::Instant;

const AREA: &str = "checkpoints";
const FILES: [(&str, usize); 4] = [
    ("lib", 5_000),
    ("deps", 45_000),
    ("_build", 50_000),
    ("assets/node_modules", 150_000),
];
const EDITS: u64 = 30;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let (folder, project) = (bench.folder(AREA)?, bench.folder("large-project")?);
    let source = |number| format!("# {number:037}\n").repeat(100);
    for (top, count) in FILES {
        for number in 0..count {
            let directory = project.join(format!("{top}/{}/{}", number / 400, number / 20));
            fs::create_dir_all(&directory)?;
            fs::write(
                directory.join(format!("{number}.ex")),
                if top == "lib" {
                    source(number)
                } else {
                    String::new()
                },
            )?;
        }
    }
    rustix::fs::syncfs(fs::File::open(&project)?)?;
    let terminal = Terminal::open(bench, &folder)?;
    let timed = || {
        let begun = Instant::now();
        terminal
            .expect(&project, &["create", "checkpoint"])
            .map(|_| begun.elapsed())
    };
    report.add(Line::millis(
        AREA,
        "the first, of 5,000 files and 20 MB",
        timed()?,
    ));
    let (mut times, before) = (Distribution::new()?, stored_bytes(&folder));
    for edit in 0..EDITS as usize {
        fs::write(project.join("lib/0/0/0.ex"), source(10_000 + edit))?;
        times.record(timed()?);
    }
    let line = Line::millis(AREA, "after one edit, 245,000 files beside", times.median());
    report.add(
        line.goal(Goal::at_most(100.0))
            .note(format!("slowest {:.0?}", times.max())),
    );
    report.add(Line::new(
        AREA,
        "stored for a changed file of 4,000 bytes",
        ((stored_bytes(&folder) - before) / EDITS) as f64,
        "bytes",
    ));
    Ok(())
}

fn stored_bytes(folder: &Path) -> u64 {
    let entries = ignore::WalkBuilder::new(folder)
        .standard_filters(false)
        .build()
        .flatten();
    entries
        .flat_map(|entry| entry.metadata())
        .filter(fs::Metadata::is_file)
        .map(|it| it.len())
        .sum()
}
