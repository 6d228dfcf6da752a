//! People's own tools ask a model through every node, faster than the team's limits allow. The provider keeps count.

use super::Shift;
use super::turns::PROVIDER_PORT;
use crate::history::Charged;
use crate::virtual_network;
use aiex_client::Client;
use aiex_proto::v1::{Budget, SetBudgetRequest, ShowUsageRequest};
use aiex_scripted_provider::{Script, ScriptedProvider, Step};
use anyhow::Result;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

/// Callers, each with one call at a time.
pub(crate) const CALLERS: u64 = 20;
/// Calls that come back in a minute, and that may be made at once.
const PER_MINUTE: u64 = 300;
/// Calls of a day, which the run reaches.
const PER_DAY: u64 = 600;
/// Time between two calls of a caller.
const GAP: Duration = Duration::from_millis(150);
/// Longest that a caller waits; a node that stands still holds its call as long.
const CALL_LIMIT: Duration = Duration::from_secs(30);
/// Longest until the cluster has heard of every call.
const HEARD_WITHIN: Duration = Duration::from_secs(30);

const BODY: &str =
    r#"{"model":"scripted","max_tokens":9,"messages":[{"role":"user","content":"Hi"}]}"#;

/// Somebody's tool in front of one node.
#[derive(Debug)]
pub(crate) struct Caller {
    pub(crate) address: String,
    pub(crate) token: String,
}

/// Starts a provider that always answers.
///
/// # Errors
/// When the port is taken.
pub(crate) async fn provider() -> Result<ScriptedProvider> {
    let address = SocketAddr::from((virtual_network::CLIENT, PROVIDER_PORT));
    let script = Script::of_steps([Step::text("Yes.")]);
    Ok(ScriptedProvider::bind(script, address).await?)
}

/// Sets the limits for everybody.
///
/// # Errors
/// What the cluster refused.
pub(crate) async fn limit(client: &Client) -> Result<()> {
    for (window, amount) in [("minute", PER_MINUTE), ("day", PER_DAY)] {
        let budget = Budget {
            name: format!("requests/{window}/all"),
            amount,
            policy: "floor".to_owned(),
            ..Budget::default()
        };
        let request = SetBudgetRequest {
            budget: Some(budget),
        };
        client.set_budget(request).await?;
    }
    Ok(())
}

/// Calls until the shift ends, whatever the answers are.
pub(crate) async fn call(caller: Caller, shift: Shift) {
    while shift.goes_on() {
        // Refused, cut off or answered: the provider knows what it did.
        let _ = timeout(CALL_LIMIT, once(&caller)).await;
        sleep(GAP).await;
    }
}

/// Makes one call, and tells whether the model's answer came back.
pub(crate) async fn is_answered(caller: &Caller) -> bool {
    let response = timeout(CALL_LIMIT, once(caller)).await;
    matches!(response, Ok(Ok(response)) if response.starts_with(b"HTTP/1.1 200"))
}

async fn once(Caller { address, token }: &Caller) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!(
        "POST /v1/chat/completions HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\
         authorization: Bearer {token}\r\ncontent-length: {}\r\n\r\n{BODY}",
        BODY.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await?;
    Ok(response)
}

/// What the provider counted, beside what the cluster says, once it has heard of all of it.
///
/// # Errors
/// When the cluster does not answer.
pub(crate) async fn charged(client: &Client, provider: &ScriptedProvider) -> Result<Charged> {
    let bill = provider.bill();
    let deadline = Instant::now() + HEARD_WITHIN;
    loop {
        let used = client.show_usage(ShowUsageRequest { days: 2 }).await?;
        let calls: u64 = used.rows.iter().map(|row| row.calls).sum();
        if calls < bill.len() as u64 && Instant::now() < deadline {
            sleep(GAP).await;
            continue;
        }
        return Ok(Charged {
            asked_unix_ms: bill.iter().map(|attempt| attempt.at_unix_ms).collect(),
            per_minute: PER_MINUTE,
            per_day: PER_DAY,
            callers: CALLERS,
            known: calls,
            uncertain: used.rows.iter().map(|row| row.uncertain_calls).sum(),
        });
    }
}
