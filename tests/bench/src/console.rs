//! The console: first paint and size of its pages, among few sessions and among many, and what open ones cost a node.

use crate::node_process::NodeProcess;
use crate::report::{Goal, Line, Report};
use crate::{Bench, idle_node};
use aiex_client::{Client, Endpoints, Token};
use aiex_proto::v1::{AddNoteRequest, CreateSessionRequest};
use anyhow::{Context as _, Result, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use std::collections::HashMap;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

const AREA: &str = "console";
const CONSOLES: usize = 200;
const CALLS_AT_ONCE: usize = 128;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    tokio::runtime::Runtime::new()?.block_on(async {
        let home = bench.folder(AREA)?;
        let (node, _) = NodeProcess::start(&bench.binaries.join("aiex-node"), &home).await?;
        let token = std::fs::read_to_string(home.join("token"))?
            .trim()
            .to_owned();
        let client = Client::connect(Endpoints::parse(&node.client)?, Token::new(&token)?).await?;
        let create = |number| {
            client.create(CreateSessionRequest {
                request_id: format!("s{number}"),
                title: format!("Task {number}"),
                project: "shop".to_owned(),
            })
        };
        let long = create(0).await?.session_id;
        let note = |number| {
            client.add_note(AddNoteRequest {
                session_id: long.clone(),
                request_id: format!("n{number}"),
                expected_seq: None,
                text: "A line of a long session. ".repeat(8),
            })
        };
        // the sign-in page reads nothing, so it shows what the browser takes by itself
        let paths = [
            "sign-in",
            "",
            "sessions",
            "sessions?q=nowhere",
            &format!("sessions/{long}"),
            "usage",
            "cluster",
        ];
        for numbers in [1..1000, 1000..100_000] {
            stream::iter(numbers.clone())
                .map(Ok)
                .try_for_each_concurrent(CALLS_AT_ONCE, async |it| {
                    tokio::try_join!(create(it), note(it)).map(drop)
                })
                .await?;
            for (path, it) in paths.iter().zip(paint(&node, &token, &paths).await?) {
                let what = format!("/{path:.11}, {} sessions and events", numbers.end);
                report.add(
                    Line::new(AREA, format!("paint {what}"), it["paint"], "ms")
                        .note(format!("response after {:.0} ms", it["response"])),
                );
                report.add(
                    Line::new(AREA, format!("size {what}"), it["kb"], "kB")
                        .goal(Goal::at_most(150.0)),
                );
            }
        }
        left_open(
            &node,
            &token,
            &[paths[1], paths[2], paths[4], paths[5], paths[6]],
            report,
        )
        .await?;
        node.kill().await
    })
}

async fn paint(
    node: &NodeProcess,
    token: &str,
    paths: &[&str],
) -> Result<Vec<HashMap<String, f64>>> {
    let cache =
        std::env::var_os("AIEX_CACHE").context("AIEX_CACHE is not set; make bench sets it")?;
    let mut script = tokio::process::Command::new("node");
    script
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../console/paint.mjs"))
        .arg(format!("http://{}/console", node.client))
        .args(paths);
    let ran = script
        .env(
            "NODE_PATH",
            std::path::Path::new(&cache).join("browser/node_modules"),
        )
        .env("AIEX_TOKEN", token)
        .output()
        .await?;
    ensure!(
        ran.status.success(),
        "{}",
        String::from_utf8_lossy(&ran.stderr)
    );
    Ok(serde_json::from_slice(&ran.stdout)?)
}

async fn left_open(
    node: &NodeProcess,
    token: &str,
    paths: &[&str],
    report: &mut Report,
) -> Result<()> {
    // Until the writes have left the last minute's metrics, something happens.
    for _ in 0..3 {
        idle_node::watch(node).await?;
    }
    let alone = idle_node::watch(node).await?.percent;
    let mut readers = tokio::task::JoinSet::new();
    for path in paths.iter().cycle().take(CONSOLES) {
        let mut stream = BufReader::new(TcpStream::connect(&node.client).await?);
        stream.write_all(format!("GET /console/{path}?live=0 HTTP/1.0\r\nhost: localhost\r\ncookie: __Host-aiex={token}\r\n\r\n").as_bytes()).await?;
        let mut read = String::new();
        while !read.contains("data:") {
            ensure!(stream.read_line(&mut read).await? > 0, "no stream: {read}");
        }
        readers.spawn(async move { tokio::io::copy(&mut stream, &mut tokio::io::sink()).await });
    }
    idle_node::watch(node).await?;
    let before = log_bytes(node).await?;
    let busy = idle_node::watch(node).await?.percent;
    ensure!(readers.try_join_next().is_none(), "a stream has ended");
    report.add(
        Line::new(
            AREA,
            "200 open consoles, processor",
            busy - alone,
            "% of a core",
        )
        .goal(Goal::at_most(5.0))
        .note(format!("beyond the node's own {alone:.1} %")),
    );
    report.add(
        Line::new(
            AREA,
            "200 open consoles, written to the Raft log",
            log_bytes(node).await? - before,
            "B",
        )
        .goal(Goal::at_most(0.0)),
    );
    Ok(())
}

async fn log_bytes(node: &NodeProcess) -> Result<f64> {
    let metrics = node.get("/metrics").await?;
    let line = metrics
        .lines()
        .find(|it| it.starts_with("aiex_log_bytes_total"));
    Ok(line
        .and_then(|it| it.rsplit(' ').next())
        .context("no aiex_log_bytes_total")?
        .parse()?)
}
