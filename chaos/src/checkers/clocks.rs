//! One wrong clock is reported, starts no budget period and deletes nothing. The time that all clocks agree on still does.

use super::Findings;
use crate::history::{ClockJump, History};

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for jump in &history.clock_jumps {
        for fault in faults_of(jump) {
            findings.violated(format!(
                "with the clock of node {} set by {:+} days, {fault}",
                jump.node, jump.ahead_days
            ));
        }
    }

    for next_day in &history.next_days {
        for user in &next_day.still_refused {
            findings.violated(format!(
                "the budget of {user} did not begin again the next day"
            ));
        }
        if next_day.sessions_kept > 0 {
            findings.violated(format!(
                "{} archived sessions were not erased when they were old enough",
                next_day.sessions_kept
            ));
        }
        if let Some(failure) = &next_day.audit_failure {
            findings.violated(format!("the audit log does not verify: {failure}"));
        }
    }
    findings
}

fn faults_of(jump: &ClockJump) -> Vec<String> {
    let mut faults = Vec::new();
    if jump.calls_admitted != jump.calls_allowed && !jump.has_crossed_midnight {
        faults.push(format!(
            "a budget of {} calls a day admitted {}",
            jump.calls_allowed, jump.calls_admitted
        ));
    }
    if jump.calls_in_history < jump.calls_answered {
        faults.push(format!(
            "the usage history has {} of {} calls",
            jump.calls_in_history, jump.calls_answered
        ));
    }
    if !jump.sessions_lost.is_empty() {
        faults.push(format!(
            "{} young sessions were erased",
            jump.sessions_lost.len()
        ));
    }
    if !jump.sessions_unaudited.is_empty() {
        faults.push(format!(
            "the audit records of {} sessions are gone or have a wrong time",
            jump.sessions_unaudited.len()
        ));
    }
    if !jump.was_reported {
        faults.push("`show cluster` did not name it".to_owned());
    }
    if jump.is_still_reported {
        faults.push("`show cluster` still named a clock after the correction".to_owned());
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::NextDay;

    #[test]
    fn each_planted_fault_is_caught() {
        let good = History {
            clock_jumps: vec![ClockJump {
                calls_allowed: 2,
                calls_admitted: 2,
                calls_answered: 5,
                calls_in_history: 5,
                was_reported: true,
                ..ClockJump::default()
            }],
            next_days: vec![NextDay::default()],
            ..History::default()
        };
        assert!(check(&good).clean());

        let faults: [fn(&mut ClockJump, &mut NextDay); 9] = [
            |jump, _| jump.calls_admitted = 4,
            |jump, _| jump.calls_in_history = 4,
            |jump, _| jump.sessions_lost.push("a".into()),
            |jump, _| jump.sessions_unaudited.push("a".into()),
            |jump, _| jump.was_reported = false,
            |jump, _| jump.is_still_reported = true,
            |_, next_day| next_day.still_refused.push("ana".into()),
            |_, next_day| next_day.sessions_kept = 1,
            |_, next_day| next_day.audit_failure = Some("a record is missing".into()),
        ];
        for (number, plant) in faults.into_iter().enumerate() {
            let mut history = good.clone();
            plant(&mut history.clock_jumps[0], &mut history.next_days[0]);
            assert_eq!(check(&history).violations.len(), 1, "{number}");
        }
    }
}
