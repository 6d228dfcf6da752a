//! When a turn asks the conflict radar: at the start of a conversation's turn, before each write, and at the end.

use super::Driver;
use crate::calls::CallAction;
use crate::radar_link::RadarLink;
use crate::tool_host::{HostEvent, Preparation};
use crate::{Frontend, Notice};
use aiex_contract::{Event, Task};
use aiex_proto::v1::ConflictReport;

impl<F: Frontend> Driver<F> {
    /// Takes an event of the followed turn.
    pub(super) fn follow_with_radar(&mut self, event: &Event) {
        let Some(radar) = &mut self.radar else { return };
        match event {
            Event::TurnStarted {
                task: Task::Ask { .. },
                ..
            } => radar.check(),
            Event::ToolCallFinished { call_id, .. } => _ = radar.finished(Some(call_id), &[]),
            Event::TurnFinished { .. } => {
                radar.finished(None, &[]);
                if radar.has_writes || !self.answered.is_empty() {
                    radar.check();
                }
            }
            _ => {}
        }
    }

    /// The check of a plan runs while the plan is recorded. Only the question, a refusal and the write wait for it.
    pub(super) async fn await_radar_before(&mut self, action: &CallAction) -> Result<(), F::Error> {
        let waits = match action {
            CallAction::Ask(_) | CallAction::Refused { .. } | CallAction::Run(.., Some(_)) => true,
            CallAction::Decided { decision, .. } => !decision.granted,
            _ => false,
        };
        if waits && self.radar.as_ref().is_some_and(RadarLink::has_plan) {
            self.settle_radar().await?;
        }
        Ok(())
    }

    /// Tells the radar of plans and writes, and adds the model's notice to an outcome.
    pub(super) async fn consult_radar(&mut self, event: &mut HostEvent) -> Result<(), F::Error> {
        let Some(radar) = &mut self.radar else {
            return Ok(());
        };
        match event {
            HostEvent::Prepared(call_id, Preparation::Ready(prepared))
                if self.progress.end().is_none() =>
            {
                let changes = prepared.changes();
                if !changes.is_empty() {
                    radar.planned(call_id, changes);
                }
            }
            HostEvent::Finished(call) => {
                if radar.finished(Some(&call.call_id), &call.outcome.changes) {
                    self.settle_radar().await?;
                }
                if let Some(radar) = self
                    .radar
                    .as_mut()
                    .filter(|_| !call.outcome.changes.is_empty())
                {
                    call.outcome.output += radar.told.for_model(&call.call_id);
                }
            }
            HostEvent::Prepared(..) | HostEvent::Outdated(_) | HostEvent::Offer(_) => {}
        }
        Ok(())
    }

    pub(super) async fn settle_radar(&mut self) -> Result<(), F::Error> {
        let Some(radar) = &mut self.radar else {
            return Ok(());
        };
        radar
            .settled()
            .await
            .map_or(Ok(()), |answer| self.tell_conflicts(answer))
    }

    pub(super) fn tell_conflicts(
        &mut self,
        answer: Result<ConflictReport, String>,
    ) -> Result<(), F::Error> {
        let Some(radar) = &mut self.radar else {
            return Ok(());
        };
        let [warnings, mut remarks] = match answer {
            Ok(report) => radar.told.for_person(report),
            Err(cause) if radar.has_writes && !radar.told.has_told_failure => {
                radar.told.has_told_failure = true;
                [
                    Vec::new(),
                    vec![format!(
                        "not checked for conflicts with other sessions: {cause}"
                    )],
                ]
            }
            Err(_) => return Ok(()),
        };
        remarks.extend(
            warnings
                .first()
                .map(|_| "see: aiex show conflicts".to_owned()),
        );
        let warnings = warnings.iter().map(|it| Notice::Warning(it));
        warnings
            .chain(remarks.iter().map(|it| Notice::Remark(it)))
            .try_for_each(|it| self.frontend.show(it))
    }
}
