//! Acknowledged policies stay and are audited, a key rotation ends, the audit log verifies, and a call runs only after a yes
//! to its last plan.

use super::Findings;
use crate::history::History;

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for it in &history.governance {
        for set @ (version, _) in &it.policies_set {
            if !it.policies_read.contains(set) {
                findings.violated(format!(
                    "version {version} of the policy is lost or another"
                ));
            }
            if !it.policies_audited.contains(version) {
                findings.violated(format!(
                    "version {version} of the policy has no audit record"
                ));
            }
        }
        if it.keys_left.len() != 1
            || it.keys_left.last() < it.keys_begun.last()
            || !it.keys_begun.is_sorted_by(|one, next| one < next)
        {
            findings.violated(format!(
                "the keys {:?} were begun, and {:?} are left",
                it.keys_begun, it.keys_left
            ));
        }
        if let Some(failure) = &it.audit_failure {
            findings.violated(format!("the audit log does not verify: {failure}"));
        }
        // the check that ends a turn needs no approval
        for (call, events) in it.calls.iter().filter(|it| !it.0.contains("/verify_")) {
            let is_right = matches!(&events[..], [.., (planned, plan), (decided, approved), (finished, _)] if [planned, decided, finished] == ["call_planned", "approval_decided", "tool_call_finished"] && plan == approved);
            if !is_right {
                findings.violated(format!("call {call} went {events:?}"));
            }
        }
        for (count, what) in [
            (it.policies_set.len(), "policy was set"),
            (it.keys_begun.len(), "key was rotated"),
            (it.compactions, "conversation was compacted"),
            (it.calls.len(), "call was approved"),
        ] {
            if count == 0 {
                findings.left_open(format!("no {what}"));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Governance;

    #[test]
    fn each_planted_fault_is_caught() {
        let call = ["call_planned", "approval_decided", "tool_call_finished"]
            .map(|it| (it.to_owned(), "plan".to_owned()));
        let good = Governance {
            policies_set: vec![(1, "a".into())],
            policies_read: vec![(1, "a".into())],
            policies_audited: vec![1],
            keys_begun: vec![2],
            keys_left: vec![2],
            audit_failure: None,
            compactions: 1,
            calls: [("c".into(), call.into())].into(),
        };
        let faults: [fn(&mut Governance); 9] = [
            |_| {},
            |it| it.policies_read[0].1.clear(),
            |it| it.policies_audited.clear(),
            |it| it.keys_left = vec![1],
            |it| it.keys_left = vec![1, 2],
            |it| it.audit_failure = Some("a record is missing".into()),
            |it| it.compactions = 0,
            |it| it.calls.get_mut("c").unwrap()[1].1.clear(),
            |it| it.calls.get_mut("c").unwrap().swap(1, 2),
        ];
        for (number, plant) in faults.into_iter().enumerate() {
            let mut history = History {
                governance: vec![good.clone()],
                ..History::default()
            };
            plant(&mut history.governance[0]);
            assert_eq!(check(&history).clean(), number == 0, "{number}");
        }
    }
}
