//! A look inside this node for an operator: profiles, memory by part, slow calls, metrics.

use crate::services::Services;
use crate::{slow_calls, status_metrics};
use aiex_governance::Refusal;
use aiex_profile::{CpuProfiler, Stacks};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1;
use std::cmp::Reverse;
use std::time::Duration;

/// Longest processor profile; a client waits 30 s for a reply.
const CPU_SECONDS_MAX: u32 = 20;
/// Most bytes of names in one profile; the lightest stacks are added up beyond.
const PROFILE_BYTES_MAX: usize = 12 << 20;

pub(crate) async fn inspect(
    services: &Services,
    cpu_seconds: u32,
) -> Result<v1::InspectNodeReply, Refusal> {
    if cpu_seconds > CPU_SECONDS_MAX {
        return Err(Refusal::invalid(
            format!("a profile takes at most {CPU_SECONDS_MAX} seconds"),
            "take several shorter profiles",
        ));
    }
    status_metrics::refresh(services).await;
    let resident = services.vitals().rss_bytes;
    let heap = blocking(|| Ok(aiex_profile::live_heap())).await?;
    let heap_undercounted = aiex_profile::is_heap_undercounted();
    let mut cpu = Stacks::new();
    if cpu_seconds > 0 {
        let profiler = blocking(CpuProfiler::start).await?;
        let sampled = tokio::time::sleep(Duration::from_secs(cpu_seconds.into()));
        services.stopping.run_until_cancelled(sampled).await;
        cpu = blocking(|| profiler.finish()).await?;
    }
    Ok(v1::InspectNodeReply {
        node_id: services.node_id(),
        memory: memory(&heap, resident),
        cpu: to_wire(cpu),
        heap: to_wire(heap),
        heap_undercounted,
        slow_calls: slow_calls::list(),
        metrics: services.metrics.render(),
    })
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, aiex_profile::Error> + Send + 'static,
) -> Result<T, Refusal> {
    let failed = |message: String| {
        tracing::error!(error = message, "could not take a profile");
        Refusal::new(ErrorCode::Internal, message, "see the node's log")
    };
    match tokio::task::spawn_blocking(work).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(busy @ aiex_profile::Error::Busy)) => Err(Refusal::new(
            ErrorCode::Conflict,
            busy.to_string(),
            "try again in a few seconds",
        )),
        Ok(Err(error)) => Err(failed(error.to_string())),
        Err(error) => Err(failed(error.to_string())),
    }
}

fn memory(heap: &Stacks, resident: u64) -> Vec<v1::MemoryPart> {
    let mut parts = aiex_profile::by_crate(heap);
    parts.insert(
        "RocksDB, code and free pages",
        resident.saturating_sub(heap.values().sum()),
    );
    let mut parts: Vec<_> = parts
        .into_iter()
        .map(|(name, bytes)| v1::MemoryPart {
            name: name.to_owned(),
            bytes,
        })
        .collect();
    parts.sort_by_key(|part| Reverse(part.bytes));
    parts
}

fn to_wire(stacks: Stacks) -> Vec<v1::ProfileStack> {
    let mut stacks: Vec<_> = stacks
        .into_iter()
        .map(|(functions, weight)| v1::ProfileStack { functions, weight })
        .collect();
    stacks.sort_by_key(|stack| Reverse(stack.weight));
    let mut bytes = 0;
    let beyond = stacks.iter().position(|stack| {
        bytes += stack.functions.iter().map(String::len).sum::<usize>();
        bytes > PROFILE_BYTES_MAX
    });
    if let Some(beyond) = beyond {
        let weight = stacks.drain(beyond..).map(|stack| stack.weight).sum();
        stacks.push(v1::ProfileStack {
            functions: vec!["(rare stacks)".to_owned()],
            weight,
        });
    }
    stacks
}
