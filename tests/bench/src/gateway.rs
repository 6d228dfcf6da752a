//! What a gateway adds to a call: a node beside Portkey and LiteLLM, before the same provider on loopback.
//!
//! Every call through a gateway is followed by a direct one, so that both meet the same machine; what counts is what lies
//! between them, and ratios made inside a round.

mod caller;
mod peers;
mod plot;
mod provider;
mod real_size;
mod rounds;
mod verdict;

use crate::Bench;
use crate::report::Report;
use provider::Provider;
use rounds::Rounds;
use std::path::Path;

const AREA: &str = "gateway";

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let provider = Provider::start()?;
    let runtime = tokio::runtime::Runtime::new()?;
    // the processes are watched by the runtime; callers are threads of their own
    let _entered = runtime.enter();
    let mut gateways = Vec::new();
    for gateway in peers::Gateway::ALL {
        crate::progress(&format!("  starting {gateway} …"));
        match runtime.block_on(gateway.start(bench, &bench.binaries, provider.address())) {
            Ok(running) => gateways.push(running),
            Err(error) => report.fail(AREA, &format!("{gateway}: {error:#}")),
        }
    }
    let rounds = Rounds::run(bench, &provider, &gateways)?;
    verdict::tell(&rounds, report);
    report.attach(AREA, serde_json::to_value(&rounds)?);
    let earlier = bench
        .earlier
        .as_ref()
        .map(|binaries| peers::Gateway::Aiex.start(bench, binaries, provider.address()));
    let earlier = earlier.map(|start| runtime.block_on(start)).transpose()?;
    real_size::measure(bench, &gateways, earlier.as_ref(), report)?;
    plot::draw(&rounds, &bench.results.join("gateway.png"))
}

/// Processor time for one call of a busy node of these binaries, in microseconds.
pub(crate) fn processor_us(bench: &Bench, binaries: &Path) -> anyhow::Result<f64> {
    let provider = Provider::start()?;
    let runtime = tokio::runtime::Runtime::new()?;
    let _entered = runtime.enter();
    let gateway = peers::Gateway::Aiex;
    let node = runtime.block_on(gateway.start(bench, binaries, provider.address()))?;
    let load = rounds::load(Some(&node), node.target(peers::Lane::Same), bench.window)?;
    Ok(load.processor_us)
}
