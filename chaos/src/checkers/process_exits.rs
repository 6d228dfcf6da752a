//! A node never panics, and gives up by itself only when its disk does.

use super::Findings;
use crate::faults::Class;
use crate::history::History;

/// Faults after which a node may stop rather than go on with a disk it cannot trust.
const DISK_FAULTS: &[Class] = &[
    Class::DiskFull,
    Class::SyncError,
    Class::TornTail,
    Class::BitFlip,
];

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for ended in &history.ended {
        let excused = ended
            .during
            .is_some_and(|class| DISK_FAULTS.contains(&class));
        if !excused {
            let when = ended
                .during
                .map_or_else(String::new, |class| format!(" during {class}"));
            findings.violated(format!("node {}{when}: {}", ended.node, ended.how));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Ended;

    #[test]
    fn only_a_broken_disk_excuses_a_node_that_ended() {
        let ended = |during| {
            let ended = Ended {
                node: 1,
                how: "exit status: 1".to_owned(),
                during,
            };
            let run = History {
                ended: vec![ended],
                ..History::default()
            };
            check(&run).violations.len()
        };
        assert_eq!(ended(Some(Class::SyncError)), 0);
        assert_eq!(ended(Some(Class::Pause)), 1);
        assert_eq!(ended(None), 1);
    }
}
