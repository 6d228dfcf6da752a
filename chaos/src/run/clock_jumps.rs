//! The scenario `clocks`: sets each node's clock ahead and back by years, one at a time, and then lets a day pass for all.

use super::Run;
use crate::faults::Class;
use crate::faults::interposer::Orders;
use crate::history::{Bite, ClockJump, NextDay, Record};
use crate::seed::Random;
use crate::workloads::clocks::{self, CALLS_PER_DAY, Developer};
use crate::workloads::{calls, governance};
use anyhow::{Context as _, Result};
use futures_util::future::join_all;
use std::time::{Duration, UNIX_EPOCH};
use tokio::time::{Instant, sleep, sleep_until};

const DAY_S: i64 = 86_400;
/// Longer than a node takes to look at the calendar, and for old data.
const JUMP_LASTS: Duration = Duration::from_secs(18);
/// Long enough for the nodes to look for old data again, now that what they dated during the jump may look old.
const CHECK_AFTER: Duration = Duration::from_secs(9);
const NEXT_DAY_WITHIN: Duration = Duration::from_secs(45);
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// What the jumps so far have left behind.
struct Traces {
    /// Has no budget, so that calls through a node with a wrong clock reach the usage history.
    unlimited: Developer,
    /// Each jump adds one developer whose budget is used up.
    limited: Vec<Developer>,
    calls_answered: u64,
    archived_sessions: Vec<String>,
}

impl Run<'_> {
    pub(super) fn disturb_clocks(&mut self, token: &str) -> Result<()> {
        let provider = self.runtime.block_on(calls::provider())?;
        let mut next_day = self.runtime.block_on(async {
            let mut traces = Traces {
                unlimited: Developer::create(self.lookout.client(0), "unlimited".into()).await?,
                limited: Vec::new(),
                calls_answered: 0,
                archived_sessions: Vec::new(),
            };
            let mut random = Random::new(self.order.seed, "clocks");
            let jumps = self.order.scenario.faults[0].1 * usize::try_from(self.order.factor)?;
            for number in 0..jumps {
                // Each node goes ahead and then back, by two to ten years.
                let days = i64::try_from(730 + random.index(2_920))?;
                let ahead_days = if number % 2 == 0 { days } else { -days };
                let node = number / 2 % self.cluster.size();
                let jump = self.jump(node, ahead_days, &mut traces).await?;
                self.recorder.record(Record::ClockJump(jump));
            }
            self.let_a_day_pass(&traces).await
        })?;

        let home = &self.order.disks;
        let auditor = aiex_tests::CommandLine::new(home, home, None)?
            .with_aiex(&self.order.binaries.join("aiex"))
            .with_endpoint(Some(&self.cluster.addresses(0)))
            .with_token(Some(token));
        next_day.audit_failure = governance::audit_failure(auditor, home)?;
        self.recorder.record(Record::NextDay(next_day));
        self.runtime.block_on(provider.stop());
        self.heal()
    }

    async fn jump(&self, node: usize, ahead_days: i64, traces: &mut Traces) -> Result<ClockJump> {
        let (nodes, number, first_day) = (0..self.cluster.size(), traces.limited.len(), today()?);
        let through_it = self.lookout.client(node);
        let witness = self.lookout.client((node + 1) % self.cluster.size());
        let node_id = self
            .lookout
            .id(node)
            .await
            .context("the node does not answer")?;

        let limited = Developer::create(witness, format!("limited-{number}")).await?;
        limited.limit(witness).await?;
        let mut calls_admitted = 0;
        for _ in 0..CALLS_PER_DAY {
            calls_admitted += limited.call([node]).await;
        }
        let mut sessions =
            clocks::archive_new_sessions(witness, &format!("before-{number}")).await?;

        // The first requests come at once, before the node can have compared its clock.
        let (at_us, felt_before) = (self.recorder.now(), self.cluster.felt(node)?);
        let corrected_at = Instant::now() + JUMP_LASTS;
        self.set_clock(node, ahead_days)?;
        traces.calls_answered += traces.unlimited.call([node]).await;
        limited.limit(through_it).await?;
        sessions
            .extend(clocks::archive_new_sessions(through_it, &format!("during-{number}")).await?);
        sleep_until(corrected_at).await;
        traces.calls_answered += traces.unlimited.call([node]).await;
        calls_admitted += limited.call(nodes.clone()).await;
        let was_reported = clocks::reported_clocks(witness).await? == [node_id];
        self.set_clock(node, 0)?;

        let readings = self.cluster.felt(node)?.clocks_shifted - felt_before.clocks_shifted;
        if readings > 0 {
            self.recorder.record(Record::Bite(Bite {
                class: Class::Clock,
                at_us,
                on: vec![node],
                evidence: format!("{readings} clock readings shifted by {ahead_days} days"),
            }));
        }

        calls_admitted += limited.call(nodes).await;
        sleep(CHECK_AFTER).await;
        traces.calls_answered += calls_admitted;
        traces.limited.push(limited);
        traces.archived_sessions.extend_from_slice(&sessions);
        Ok(ClockJump {
            node,
            ahead_days,
            calls_allowed: CALLS_PER_DAY,
            calls_admitted,
            has_crossed_midnight: today()? != first_day,
            calls_answered: traces.calls_answered,
            calls_in_history: clocks::calls_in_history(witness).await?,
            sessions_lost: clocks::erased(witness, &sessions).await?,
            sessions_unaudited: clocks::unaudited(witness, &sessions).await?,
            was_reported,
            is_still_reported: !clocks::reported_clocks(witness).await?.is_empty(),
        })
    }

    /// Shows that the jumps have left no budget stuck, and that this cluster would have erased old sessions.
    async fn let_a_day_pass(&self, traces: &Traces) -> Result<NextDay> {
        for node in 0..self.cluster.size() {
            self.set_clock(node, 1)?;
        }

        let deadline = Instant::now() + NEXT_DAY_WITHIN;
        let mut refused = Vec::from_iter(&traces.limited);
        while !refused.is_empty() && Instant::now() < deadline {
            sleep(LOOK_AGAIN_AFTER).await;
            let answered = join_all(refused.iter().map(|developer| developer.call([0]))).await;
            let outcomes = refused.into_iter().zip(answered);
            refused = outcomes
                .filter_map(|(developer, answered)| (answered == 0).then_some(developer))
                .collect();
        }

        // A wait of its own: on a busy machine, one look at all sessions can take longer than the budgets may.
        let deadline = Instant::now() + NEXT_DAY_WITHIN;
        let mut kept = traces.archived_sessions.clone();
        let mut is_last_look = false;
        while !kept.is_empty() && !is_last_look {
            sleep(LOOK_AGAIN_AFTER).await;
            is_last_look = Instant::now() > deadline;
            let erased = clocks::erased(self.lookout.client(0), &kept).await?;
            kept.retain(|session| !erased.contains(session));
        }

        Ok(NextDay {
            still_refused: refused
                .iter()
                .map(|developer| developer.name.clone())
                .collect(),
            sessions_kept: kept.len(),
            audit_failure: None,
        })
    }

    fn set_clock(&self, node: usize, ahead_days: i64) -> Result<()> {
        let orders = Orders {
            clock_shift_us: ahead_days * DAY_S * 1_000_000,
            ..Orders::default()
        };
        self.cluster.order(node, orders)
    }
}

fn today() -> Result<u64> {
    Ok(UNIX_EPOCH.elapsed()?.as_secs() / DAY_S.unsigned_abs())
}
