//! A task on workers ends well, with every change exactly once and no outside call twice.

use super::Findings;
use crate::history::History;

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for task in &history.background_tasks {
        if task.exit_code != Some(0)
            || task.effects.iter().any(|it| *it != 1)
            || task.outside_calls.iter().any(|it| *it > 1)
        {
            findings.violated(format!("{task:?}"));
        } else if task.workers < 2 || !task.outside_calls.contains(&1) {
            findings.left_open(format!(
                "no worker was replaced, or none called outside: {task:?}"
            ));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use crate::history::{BackgroundTask, History};

    #[test]
    fn only_a_disturbed_task_with_single_effects_is_clean() {
        for (effect, calls, workers, is_clean) in [
            (1, 1, 2, true),
            (2, 1, 2, false),
            (0, 1, 2, false),
            (1, 2, 2, false),
            (1, 1, 1, false),
        ] {
            let task = BackgroundTask {
                session: String::new(),
                exit_code: Some(0),
                effects: vec![effect],
                outside_calls: vec![calls, 0, 1],
                workers,
            };
            assert_eq!(
                super::check(&History {
                    background_tasks: vec![task],
                    ..History::default()
                })
                .clean(),
                is_clean
            );
        }
    }
}
