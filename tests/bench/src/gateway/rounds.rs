//! Rounds of calls: in each, every gateway meets the same machine within a minute, next to direct calls.

use crate::Bench;
use crate::distribution::{Distribution, median};
use crate::gateway::caller::{Answered, Caller, Target};
use crate::gateway::peers::{Gateway, Lane, Running};
use crate::gateway::provider::Provider;
use anyhow::Context as _;
use serde::Serialize;
use std::time::{Duration, Instant};

/// Callers side by side, each with one question under way.
pub(crate) const CALLERS: usize = 64;
/// Questions before anything is counted: connections and caches are made by them.
const WARM_UP: usize = 20;

/// What is timed of one caller's answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Timed {
    /// A whole answer in one piece.
    Whole,
    /// The first word of a stream.
    FirstWord,
}

impl Timed {
    pub(crate) const ALL: [Self; 2] = [Self::Whole, Self::FirstWord];

    const fn of(self, answered: Answered) -> Duration {
        match self {
            Self::Whole => answered.whole,
            Self::FirstWord => answered.first,
        }
    }
}

/// One caller through a gateway, and the same caller without it.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Latency {
    pub(crate) gateway: Gateway,
    pub(crate) lane: Lane,
    pub(crate) timed: Timed,
    direct_p50_us: f64,
    pub(crate) direct_p99_us: f64,
    pub(crate) added_p50_us: f64,
    pub(crate) added_p99_us: f64,
    calls: u64,
}

/// Many callers at once; no gateway means straight to the provider.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Load {
    pub(crate) gateway: Option<Gateway>,
    pub(crate) per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
    /// Processor time of the gateway for each call.
    pub(crate) processor_us: f64,
}

#[derive(Debug, Default, Serialize)]
struct Round {
    latencies: Vec<Latency>,
    loads: Vec<Load>,
}

/// Everything measured.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Rounds {
    rounds: Vec<Round>,
}

impl Rounds {
    pub(crate) fn run(
        bench: &Bench,
        provider: &Provider,
        gateways: &[Running],
    ) -> anyhow::Result<Self> {
        let direct = Target {
            address: provider.address(),
            headers: String::new(),
            model: "m".to_owned(),
        };
        let mut rounds = Self::default();
        for number in 1..=bench.rounds {
            let mut round = Round::default();
            round.loads.push(load(None, &direct, bench.window)?);
            for running in gateways {
                let gateway = running.gateway;
                crate::progress(&format!("  round {number}: {gateway} …"));
                for (lane, timed) in Lane::ALL
                    .into_iter()
                    .flat_map(|lane| Timed::ALL.map(|timed| (lane, timed)))
                {
                    let latency = latency(running, lane, timed, &direct, bench.window);
                    round
                        .latencies
                        .push(latency.with_context(|| gateway.to_string())?);
                }
                let loaded = load(Some(running), running.target(Lane::Same), bench.window);
                round
                    .loads
                    .push(loaded.with_context(|| gateway.to_string())?);
            }
            rounds.rounds.push(round);
        }
        Ok(rounds)
    }

    /// The middle of a latency's figure over all rounds.
    pub(crate) fn latency(
        &self,
        gateway: Gateway,
        lane: Lane,
        timed: Timed,
        figure: fn(&Latency) -> f64,
    ) -> Option<f64> {
        self.middle(|round| round.latency(gateway, lane, timed).map(figure))
    }

    /// The middle of a load's figure over all rounds.
    pub(crate) fn load(&self, gateway: Option<Gateway>, figure: fn(&Load) -> f64) -> Option<f64> {
        self.middle(|round| round.load(gateway).map(figure))
    }

    /// How many times as long a peer takes as Aiex, in the middle of all rounds.
    pub(crate) fn slower(&self, peer: Gateway, lane: Lane, timed: Timed) -> Option<f64> {
        // what is lost in the noise counts as a microsecond
        let added = |round: &Round, gateway| {
            Some(round.latency(gateway, lane, timed)?.added_p50_us.max(1.0))
        };
        self.middle(|round| Some(added(round, peer)? / added(round, Gateway::Aiex)?))
    }

    /// How many times as many calls Aiex answers as a peer, in the middle of all rounds.
    pub(crate) fn busier(&self, peer: Gateway) -> Option<f64> {
        let rate = |round: &Round, gateway| Some(round.load(Some(gateway))?.per_second);
        self.middle(|round| Some(rate(round, Gateway::Aiex)? / rate(round, peer)?))
    }

    fn middle(&self, figure: impl Fn(&Round) -> Option<f64>) -> Option<f64> {
        let figures: Vec<f64> = self.rounds.iter().filter_map(figure).collect();
        (!figures.is_empty()).then(|| median(&figures))
    }
}

impl Round {
    fn latency(&self, gateway: Gateway, lane: Lane, timed: Timed) -> Option<&Latency> {
        let wanted = (gateway, lane, timed);
        self.latencies
            .iter()
            .find(|one| (one.gateway, one.lane, one.timed) == wanted)
    }

    fn load(&self, gateway: Option<Gateway>) -> Option<&Load> {
        self.loads.iter().find(|load| load.gateway == gateway)
    }
}

/// Asks through the gateway and directly, in turns.
fn latency(
    running: &Running,
    lane: Lane,
    timed: Timed,
    direct: &Target,
    window: Duration,
) -> anyhow::Result<Latency> {
    let streamed = timed == Timed::FirstWord;
    let mut through = Caller::open(running.target(lane), streamed)?;
    let mut direct = Caller::open(direct, streamed)?;
    for _ in 0..WARM_UP {
        through.ask()?;
        direct.ask()?;
    }
    let (mut with, mut without) = (Distribution::new()?, Distribution::new()?);
    let end = Instant::now() + window;
    while Instant::now() < end {
        with.record(timed.of(through.ask()?));
        without.record(timed.of(direct.ask()?));
    }
    let micros = |times: &Distribution, percent| times.percentile(percent).as_secs_f64() * 1e6;
    let added = |percent| micros(&with, percent) - micros(&without, percent);
    Ok(Latency {
        gateway: running.gateway,
        lane,
        timed,
        direct_p50_us: micros(&without, 50.0),
        direct_p99_us: micros(&without, 99.0),
        added_p50_us: added(50.0),
        added_p99_us: added(99.0),
        calls: with.count(),
    })
}

/// Asks from many threads at once, whole answers in the client's own dialect.
pub(super) fn load(
    running: Option<&Running>,
    target: &Target,
    window: Duration,
) -> anyhow::Result<Load> {
    let spent = || running.map_or(Ok(Duration::ZERO), Running::processor_time);
    let mut callers = Vec::with_capacity(CALLERS);
    for _ in 0..CALLERS {
        let mut caller = Caller::open(target, false)?;
        caller.ask()?;
        callers.push(caller);
    }
    let (before, begun) = (spent()?, Instant::now());
    let end = begun + window;
    let ask = |mut caller: Caller| {
        let mut times = Distribution::new()?;
        while Instant::now() < end {
            times.record(caller.ask()?.whole);
        }
        anyhow::Ok(times)
    };
    let mut times = Distribution::new()?;
    std::thread::scope(|scope| {
        let threads: Vec<_> = callers
            .into_iter()
            .map(|caller| scope.spawn(move || ask(caller)))
            .collect();
        for thread in threads {
            let asked = thread.join().ok().context("a caller panicked")?;
            times.add(&asked?)?;
        }
        anyhow::Ok(())
    })?;
    let took = begun.elapsed().as_secs_f64();
    let calls = times.count() as f64;
    Ok(Load {
        gateway: running.map(|running| running.gateway),
        per_second: calls / took,
        p50_ms: times.median().as_secs_f64() * 1e3,
        p99_ms: times.percentile(99.0).as_secs_f64() * 1e3,
        processor_us: spent()?.saturating_sub(before).as_secs_f64() * 1e6 / calls,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_are_made_inside_rounds() {
        let latency = |gateway, added_p50_us| Latency {
            gateway,
            lane: Lane::Same,
            timed: Timed::Whole,
            direct_p50_us: 50.0,
            direct_p99_us: 90.0,
            added_p50_us,
            added_p99_us: 200.0,
            calls: 1,
        };
        let load = |gateway, per_second| Load {
            gateway: Some(gateway),
            per_second,
            p50_ms: 1.0,
            p99_ms: 2.0,
            processor_us: 3.0,
        };
        let round = |own: f64, peer: f64| Round {
            latencies: vec![latency(Gateway::Aiex, own), latency(Gateway::Portkey, peer)],
            loads: vec![load(Gateway::Aiex, peer), load(Gateway::Portkey, own)],
        };
        // a quiet round, a busy one, and one in which the gateway was lost in the noise
        let rounds = Rounds {
            rounds: vec![
                round(100.0, 2_000.0),
                round(1_000.0, 9_000.0),
                round(-3.0, 50.0),
            ],
        };
        assert_eq!(
            rounds.slower(Gateway::Portkey, Lane::Same, Timed::Whole),
            Some(20.0)
        );
        assert_eq!(rounds.busier(Gateway::Portkey), Some(9.0));
        assert_eq!(rounds.busier(Gateway::Litellm), None);
        let added = |latency: &Latency| latency.added_p50_us;
        assert_eq!(
            rounds.latency(Gateway::Aiex, Lane::Same, Timed::Whole, added),
            Some(100.0)
        );
        assert_eq!(rounds.load(None, |load| load.per_second), None);
    }
}
