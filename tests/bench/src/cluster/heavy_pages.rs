//! Twenty people open the diff of a reordered file and the map of the corpus, at the node that leads the writes.

use super::aiex::{Aiex, create_session};
use super::driver::{Calls, Cluster as _};
use super::overload::{SETTLING, latency};
use crate::report::{Goal, Line, Report};
use crate::turns::provider;
use crate::turns::worker::{QUICK, Work, Worker};
use crate::{Bench, corpus};
use aiex_client::Client;
use aiex_proto::v1::{FileContent, FileEntry, SyncRequest};
use anyhow::{Result, ensure};
use futures_util::future::try_join_all;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const AREA: &str = "pages";
const PEOPLE: usize = 20;
const LINES: usize = 15_000;
/// Between two pages of one person.
const READING: Duration = Duration::from_secs(2);

pub(super) async fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    let aiex = Aiex::configured(
        &bench.binaries,
        &bench.folder("heavy-pages")?,
        &provider::start()?,
    )
    .await?;
    let client = aiex.any().await?;
    let session = create_session(&client).await?;
    let mut worker = Worker::attach(&client, session, 0).await?;
    worker.workspace_id = upload_corpus(bench, &client).await?;
    worker.texts = [1, 7_919].map(messages);
    worker.turn(QUICK, Work::Edit, 0).await?;
    tokio::time::sleep_until(tokio::time::Instant::now() + SETTLING).await;
    let (driver, terms, address) = (
        aiex.connect(1, Calls::PerWrite).await?,
        aiex.terms().await?,
        &aiex.addresses[aiex.leader().await?],
    );
    // the first writes wait for their session to open, and would set the baseline
    latency(&driver, Duration::from_secs(1)).await?;
    let calm = latency(&driver, bench.window).await?.percentile(99.0);
    let (began, pages) = (
        Instant::now(),
        [
            (format!("sessions/{session}/changes"), "msgid"),
            (format!("code/{session}"), "canvas-scroll"),
        ],
    );
    let people = try_join_all((0..PEOPLE).map(async |person| {
        let mut times = Vec::new();
        for (page, sign) in pages.iter().cycle().skip(person).take_while(|_| began.elapsed() < bench.window) {
            let (asked, mut stream, mut text) = (Instant::now(), tokio::net::TcpStream::connect(address).await?, String::new());
            stream.write_all(format!("GET /console/{page} HTTP/1.0\r\nhost: localhost\r\ncookie: __Host-aiex={}\r\n\r\n", aiex.token).as_bytes()).await?;
            stream.read_to_string(&mut text).await?;
            ensure!(text.contains(sign), "{page}: {text:.200}");
            times.push(asked.elapsed().as_secs_f64());
            tokio::time::sleep_until(tokio::time::Instant::now() + READING).await;
        }
        Ok(times)
    }));
    let (busy, times) = tokio::try_join!(latency(&driver, bench.window), people)?;
    let (busy, times) = (busy.percentile(99.0), times.concat());
    let note = format!(
        "{busy:.1?} against {calm:.1?}; {} pages, median {:.1} s",
        times.len(),
        crate::distribution::median(&times)
    );
    report.add(
        Line::new(
            AREA,
            "p99 of a write beside heavy pages",
            busy.div_duration_f64(calm),
            "×",
        )
        .goal(Goal::at_most(3.0))
        .note(note),
    );
    report.add(
        Line::new(
            AREA,
            "elections beside heavy pages",
            aiex.terms().await?.saturating_sub(terms) as f64,
            "",
        )
        .goal(Goal::at_most(0.0)),
    );
    Ok(())
}

/// The same lines for every `step`, in another order.
fn messages(step: usize) -> String {
    Vec::from_iter((0..LINES).map(|it| format!("msgid \"Text number {}\"", it * step % LINES)))
        .join("\n")
}

async fn upload_corpus(bench: &Bench, client: &Client) -> Result<String> {
    let (files, contents) = corpus::read(&bench.corpus)?
        .into_iter()
        .map(|it| {
            let hash = bytes::Bytes::copy_from_slice(blake3::hash(it.text.as_bytes()).as_bytes());
            (
                FileEntry {
                    path: it.path,
                    hash: hash.clone(),
                    size_bytes: it.text.len() as u64,
                },
                FileContent {
                    hash,
                    content: it.text.to_string().into(),
                },
            )
        })
        .unzip();
    let workspace = client
        .sync(SyncRequest {
            project: "bench".to_owned(),
            files,
        })
        .await?
        .workspace_id;
    client.upload(contents).await?;
    Ok(workspace)
}
