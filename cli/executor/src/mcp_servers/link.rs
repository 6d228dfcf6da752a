//! The connection to one server, on a thread of its own. It ends with its last handle, or when the server stops answering.

use super::McpTransport;
use crate::tool_host::ExecutorLocation;
use aiex_contract::{ExternalTool, Restrictions};
use aiex_mcp::{Error, McpAnswer, McpClient};
use aiex_tools::{Cancellation, Executor, sandbox::ServerProcess};
use serde_json::{Map, Value};
use std::io::{self, Read as _};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;
use tokio::sync::mpsc;

/// `npx` may have to download it.
const START_WITHIN: Duration = Duration::from_secs(60);
const LIST_WITHIN: Duration = Duration::from_secs(30);
const CALL_WITHIN: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(50);
const WAITING_MAX: usize = 16;

type AnswerSender<T> = SyncSender<Result<T, Error>>;

enum LinkRequest {
    Tools(AnswerSender<Vec<ExternalTool>>),
    Call(
        String,
        Map<String, Value>,
        Cancellation,
        AnswerSender<McpAnswer>,
    ),
}

#[derive(Debug, Clone)]
pub(super) struct ServerLink(mpsc::Sender<LinkRequest>);

impl ServerLink {
    /// Does not wait for the server. If it does not start, the first request says why.
    pub(super) fn open(
        executor: &Executor,
        place: &ExecutorLocation,
        transport: &McpTransport,
        file_rules: &Restrictions,
    ) -> Result<Self, Error> {
        let expand = |text: &String| place.variables.expand(text);
        let pairs = |pairs: &[(String, String)]| {
            pairs
                .iter()
                .map(|(name, value)| Ok((name.clone(), expand(value)?)))
                .collect::<Result<Vec<_>, Error>>()
        };
        let (launch, headers) = match transport {
            McpTransport::Url(_) => (None, Vec::new()),
            McpTransport::Http { headers, .. } => (None, pairs(headers)?),
            McpTransport::Command {
                program,
                arguments,
                env,
                hosts,
            } => {
                let program = expand(&program.display().to_string())?;
                let words: Vec<_> = arguments.iter().map(expand).collect::<Result<_, _>>()?;
                let env = pairs(env)?;
                let launch =
                    executor.server_launch(program.as_ref(), &words, env, hosts, file_rules);
                (Some(launch.map_err(other)?), Vec::new())
            }
        };
        let (url, login) = (
            expand(&transport.address())?,
            place.state.login_file(&transport.address()),
        );
        let (sender, mut requests) = mpsc::channel(WAITING_MAX);
        let work = move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(other);
            let served = runtime.and_then(|runtime| match launch {
                Some(launch) => launch
                    .run(|process| runtime.block_on(serve_process(process, &mut requests)))
                    .map_err(other)?,
                None => runtime.block_on(async {
                    serve(
                        within(LIST_WITHIN, McpClient::over_http(&url, &headers, &login)).await?,
                        &mut requests,
                    )
                    .await;
                    Ok(())
                }),
            });
            if let Err(error) = served
                && let Some(LinkRequest::Tools(reply)) = requests.blocking_recv()
            {
                let _may_have_left = reply.send(Err(error));
            }
        };
        std::thread::Builder::new()
            .name("aiex-mcp-server".to_owned())
            .spawn(work)
            .map_err(other)?;
        Ok(Self(sender))
    }

    pub(super) fn tools(&self, cancelled: &Cancellation) -> Result<Vec<ExternalTool>, Error> {
        self.ask(LinkRequest::Tools, cancelled)
    }

    pub(super) fn call(
        &self,
        tool: &str,
        arguments: Map<String, Value>,
        cancelled: &Cancellation,
    ) -> Result<McpAnswer, Error> {
        self.ask(
            |reply| LinkRequest::Call(tool.to_owned(), arguments, cancelled.clone(), reply),
            cancelled,
        )
    }

    fn ask<T>(
        &self,
        request: impl FnOnce(AnswerSender<T>) -> LinkRequest,
        cancelled: &Cancellation,
    ) -> Result<T, Error> {
        let (reply, answered) = sync_channel(1);
        // one that is not taken drops its way back
        drop(self.0.try_send(request(reply)));
        while !cancelled.is_wanted() {
            match answered.recv_timeout(LOOK_EVERY) {
                Ok(answer) => return answer,
                Err(RecvTimeoutError::Disconnected) if !cancelled.is_wanted() => {
                    return Err(other("the connection has ended"));
                }
                Err(_) => {}
            }
        }
        Err(other(
            "the call was cancelled; the MCP server may or may not have completed it",
        ))
    }
}

async fn serve(client: McpClient, requests: &mut mpsc::Receiver<LinkRequest>) {
    while let Some(request) = requests.recv().await {
        match request {
            LinkRequest::Tools(reply) => {
                drop(reply.send(within(LIST_WITHIN, client.tools()).await));
            }
            LinkRequest::Call(tool, arguments, cancelled, reply) => {
                let mut call = std::pin::pin!(within(CALL_WITHIN, client.call(&tool, arguments)));
                let answer = loop {
                    // ending the server is the only sure way to stop its work
                    if cancelled.is_wanted() {
                        return;
                    }
                    if let Ok(answer) = tokio::time::timeout(LOOK_EVERY, &mut call).await {
                        break answer;
                    }
                };
                let _may_have_left = reply.send(answer);
            }
        }
    }
}

async fn serve_process(
    mut process: ServerProcess,
    requests: &mut mpsc::Receiver<LinkRequest>,
) -> Result<(), Error> {
    let pipes = process
        .0
        .stdin
        .take()
        .zip(process.0.stdout.take())
        .zip(process.0.stderr.take());
    let ((stdin, stdout), mut stderr) = pipes.ok_or_else(|| {
        other("internal error: the MCP server's stdin and stdout are not connected")
    })?;
    // read to its end, or a server that logs would stall
    let (tell, complaint) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || {
        let mut first = Vec::new();
        stderr.by_ref().take(1_024).read_to_end(&mut first)?;
        let _only_wanted_after_a_failure = tell.send(first);
        io::copy(&mut stderr, &mut io::sink())
    });
    match within(START_WITHIN, McpClient::over_pipes(stdin, stdout)).await {
        Ok(client) => {
            serve(client, requests).await;
            Ok(())
        }
        Err(reason) => {
            drop(process);
            let said = within(Duration::from_secs(1), async {
                complaint.await.map_err(other)
            })
            .await
            .unwrap_or_default();
            Err(other(
                format!("{reason}\n{}", String::from_utf8_lossy(&said)).trim_end(),
            ))
        }
    }
}

async fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    tokio::time::timeout(limit, work)
        .await
        .map_err(|_| other(format!("no answer within {} s", limit.as_secs())))?
}

fn other(cause: impl ToString) -> Error {
    Error::Other(cause.to_string())
}
