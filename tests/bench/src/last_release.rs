//! Today's programs against those of the last release, in turns: what each costs now, as a multiple of what it did.

use crate::Bench;
use crate::cluster::aiex::Aiex;
use crate::cluster::driver::{Calls, Cluster as _};
use crate::node_process::NodeProcess;
use crate::report::{Goal, Line, Report};
use futures_util::future::try_join_all;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

const AREA: &str = "against the last release";
/// What counts as worse, and not as noise.
const RATIO_MAX: f64 = 1.25;
const STARTS: usize = 200;

type Costs = BTreeMap<&'static str, f64>;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let Some(earlier) = &bench.earlier else {
        return Ok(());
    };
    let runtime = tokio::runtime::Runtime::new()?;
    let mut ratios: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for round in 0..bench.rounds {
        let mut both = [(earlier, Costs::new()), (&bench.binaries, Costs::new())];
        for side in [round % 2, 1 - round % 2] {
            let home = bench.folder(&format!("release-{round}-{side}"))?;
            both[side].1 = runtime.block_on(costs(both[side].0, &home))?;
            let call = crate::gateway::processor_us(bench, both[side].0)?;
            both[side].1.insert("a call of the gateway", call);
            std::fs::remove_dir_all(home)?;
        }
        let [(_, then), (_, now)] = both;
        for (what, cost) in now {
            ratios.entry(what).or_default().push(cost / then[what]);
        }
    }
    for (what, mut ratios) in ratios {
        ratios.sort_by(f64::total_cmp);
        let line = Line::new(AREA, what, ratios[ratios.len() / 2], "×");
        report.add(
            line.goal(Goal::at_most(RATIO_MAX))
                .note(format!("median of {ratios:.2?}")),
        );
    }
    Ok(())
}

async fn costs(binaries: &Path, home: &Path) -> anyhow::Result<Costs> {
    let mut costs = Costs::new();
    let begun = Instant::now();
    for _ in 0..STARTS {
        let ran = Command::new(binaries.join("aiex"))
            .arg("--version")
            .output()?;
        anyhow::ensure!(ran.status.success(), "aiex --version fails");
    }
    costs.insert("start of aiex", begun.elapsed().as_secs_f64());

    let alone = home.join("alone");
    std::fs::create_dir(&alone)?;
    let (node, start) = NodeProcess::start(&binaries.join("aiex-node"), &alone).await?;
    costs.insert("start of a node", start.as_secs_f64());
    costs.insert("memory of a new node", node.resident_mib()?);
    node.stop().await?;

    let cluster = Aiex::start(binaries, home).await?;
    for (what, clients, writes) in [
        ("a write, 1 client", 1, 1_000),
        ("a write, 128 clients", 128, 100),
    ] {
        let (driver, begun) = (
            &cluster.connect(clients, Calls::PerWrite).await?,
            Instant::now(),
        );
        let write = async |client| {
            for _ in 0..writes {
                driver.append(client).await?;
            }
            anyhow::Ok(())
        };
        try_join_all((0..clients).map(write)).await?;
        costs.insert(what, begun.elapsed().as_secs_f64());
    }
    Ok(costs)
}
