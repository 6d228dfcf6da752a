//! The time from a report to its notice on three nodes. All sessions change one file, so each report is merged with all.

use super::AREA;
use crate::Bench;
use crate::cluster::aiex::{Aiex, create_session};
use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use aiex_proto::v1::{FootprintEntry, ReportFootprintRequest};
use anyhow::{Result, ensure};
use std::time::Instant;

const SESSIONS: usize = 200;
const OWN_FILES: usize = 9;
const NOTICES: usize = 50;

pub(super) async fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    let aiex = Aiex::configured(&bench.binaries, &bench.folder("radar-nodes")?, "").await?;
    let (mut sessions, mut times) = (Vec::new(), Distribution::new()?);
    for number in 0..SESSIONS {
        let client = aiex.any().await?;
        let own = (0..OWN_FILES).map(|it| edited(&format!("Own{number}x{it}"), 20, 0, number));
        let request = ReportFootprintRequest {
            session_id: create_session(&client).await?.to_string(),
            project: "bench".to_owned(),
            executor_id: number.to_string(),
            files: own
                .chain([edited("Shared", SESSIONS, number, number)])
                .collect(),
            ..Default::default()
        };
        ensure!(
            client
                .report_footprint(request.clone())
                .await?
                .conflicts
                .is_empty()
        );
        sessions.push((client, request));
    }
    for (number, (client, mut request)) in sessions.into_iter().enumerate().take(NOTICES) {
        request.files[OWN_FILES] = edited("Shared", SESSIONS, number + NOTICES, number);
        let began = Instant::now();
        let told = client.report_footprint(request).await?;
        times.record(began.elapsed());
        ensure!(
            told.conflicts.len() == 1 && told.compared_trees as usize >= SESSIONS - 2,
            "{told:?}"
        );
    }
    let line = Line::millis(
        AREA,
        "slowest of 50 notices among 200 live sessions",
        times.max(),
    );
    report.add(
        line.goal(Goal::at_most(1000.0))
            .note(format!("median {:.0?}", times.median())),
    );
    Ok(())
}

/// A module of so many functions, of which a session changes one.
fn edited(module: &str, functions: usize, changed: usize, session: usize) -> FootprintEntry {
    let body = (0..functions).map(|it| {
        format!("  def column_{it}(rows) do\n    Enum.map(rows, &elem(&1, {it}))\n  end\n")
    });
    let before = format!(
        "defmodule {module} do\n{}end\n",
        Vec::from_iter(body).join("\n")
    );
    FootprintEntry {
        versions: Vec::new(),
        path: format!("lib/{module}.ex"),
        digest: changed.to_string(),
        after: Some(before.replace(
            &format!("&1, {changed})"),
            &format!("&1, {changed} + {session})"),
        )),
        before: Some(before),
    }
}
