//! The restore drill: a cluster with much data is backed up and ended, and a new one is made of the backup.

use crate::Bench;
use crate::cluster::aiex::Aiex;
use crate::cluster::resize::fill;
use crate::report::{Goal, Line, Report};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::ListSessionsRequest;
use anyhow::ensure;
use std::collections::BTreeSet;
use std::io::Write as _;
use std::time::{Duration, Instant};

const AREA: &str = "restore";
/// Five minutes for 10 GiB.
const SECONDS_PER_GIB: f64 = 30.0;

pub(crate) async fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let (before, after) = (bench.folder("backed-up")?, bench.folder("restored")?);
    let aiex = Aiex::start(&bench.binaries, &before).await?;
    fill(&aiex).await?;
    let written = heads(&aiex).await?;

    let (backup, begun) = (before.join("backup"), Instant::now());
    let mut file = std::fs::File::create(&backup)?;
    let failed =
        |error: std::io::Error| aiex_client::Error::new(ErrorCode::Internal, error.to_string(), "");
    aiex.any()
        .await?
        .backup(|piece| file.write_all(&piece).map_err(failed))
        .await?;
    file.sync_all()?;
    let gib = file.metadata()?.len() as f64 / f64::from(1 << 30);
    let line = |what, took: Duration| {
        Line::new(AREA, what, took.as_secs_f64() / gib, "s/GiB").note(format!("of {gib:.2} GiB"))
    };
    report.add(line("taking a backup", begun.elapsed()));

    let begun = Instant::now();
    let restored = aiex.restore(&backup, &bench.binaries, &after).await?;
    report.add(
        line(
            "from it to a node that serves",
            restored.serving_since - begun,
        )
        .goal(Goal::at_most(SECONDS_PER_GIB)),
    );
    report.add(
        line("from it to three nodes with all copies", begun.elapsed())
            .goal(Goal::at_most(SECONDS_PER_GIB)),
    );
    ensure!(
        !written.is_empty() && written.is_subset(&heads(&restored).await?),
        "sessions are missing or shorter"
    );
    drop(restored);
    Ok([before, after]
        .iter()
        .try_for_each(std::fs::remove_dir_all)?)
}

/// Every session, with its last event.
async fn heads(aiex: &Aiex) -> anyhow::Result<BTreeSet<(String, u64)>> {
    let request = ListSessionsRequest {
        limit: 100,
        ..ListSessionsRequest::default()
    };
    let sessions = aiex.any().await?.list(request).await?.sessions;
    Ok(sessions
        .into_iter()
        .map(|it| (it.session_id, it.head_seq))
        .collect())
}
