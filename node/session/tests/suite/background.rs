//! Workers that claim, report and end in any order: only the newest is heard, and a fork has none.

use aiex_contract::background::{
    BackgroundChange as Change, BackgroundEvent, WorkerJob, WorkerNews,
};
use aiex_session::{
    Event, Participant, Recorded, Recorder, SessionId, State, check_assigned, decide_background,
    fork,
};
use proptest::prelude::*;
use serde_json::{from_value, json};

#[derive(Default)]
struct Log(Vec<Recorded>, State);

impl Log {
    fn sent() -> Self {
        let mut log = Self::default();
        log.add(from_value(json!([{"type": "session_created", "title": "", "project": "shop", "owner": "ana"}])).unwrap());
        let prompt =
            json!({"request_id": "r", "model": "m", "task": {"task": "ask", "text": "go"}});
        let send = json!({"change": "send", "read_at": 1, "request": {"request_id": "s", "tree": "t", "prompt": prompt}});
        assert!(
            !log.change("worker", from_value(send.clone()).unwrap())
                && log.change("developer", from_value(send).unwrap())
        );
        log.add(from_value(json!([{"type": "tool_call_intended", "turn": 1, "call_id": "c", "name": "run_command", "arguments": "{}"}])).unwrap());
        log
    }

    fn add(&mut self, events: Vec<Event>) {
        self.0
            .extend(Recorded::sequence(self.1.head, 0, "node", events));
        self.1 = State::replay(&self.0);
    }

    fn change(&mut self, role: &str, change: Change) -> bool {
        let by = Participant {
            teams: Vec::new(),
            user: "ana".into(),
            roles: vec![role.into()],
        };
        decide_background(&self.1, change, Some(&by))
            .map(|events| self.add(events))
            .is_ok()
    }
}

fn claim(worker: u64) -> Change {
    Change::Claim {
        executor_id: worker.to_string(),
        job: WorkerJob::Tools,
        gives_results: true,
    }
}

proptest! {
    #[test]
    fn only_the_newest_worker_is_heard(moves in prop::collection::vec((0..3, 1..5_u64), 1..20)) {
        let (mut log, mut known, mut newest) = (Log::sent(), Vec::new(), None);
        for (kind, number) in moves {
            if kind == 0 {
                if !known.contains(&number) {
                    known.push(number);
                    newest = Some(number);
                }
                prop_assert_eq!(log.change("worker", claim(number)), newest == Some(number));
            } else {
                let news = if kind == 1 { WorkerNews::Pack { pack: "p".into() } } else { WorkerNews::Ended { reason: String::new() } };
                let is_heard = newest.is_some() && number == known.len() as u64;
                prop_assert_eq!(log.change("worker", Change::News { epoch: number, news }), is_heard);
                newest.take_if(|_| is_heard && kind == 2);
            }
            prop_assert_eq!(check_assigned(&log.1, &number.to_string()).is_ok(), newest == Some(number));
        }
    }
}

#[test]
fn a_call_outlives_its_worker_unless_it_may_have_reached_the_network() {
    for end in [claim(2), Change::Recall, Change::Take { tree: "t".into() }] {
        for is_started in [false, true] {
            let mut log = Log::sent();
            assert!(!log.change("developer", claim(1)) && log.change("worker", claim(1)));
            log.add(Vec::from_iter(is_started.then(|| {
                Event::Background(BackgroundEvent::ToolCallStarted {
                    call_id: "c".into(),
                })
            })));
            assert!(log.change(
                if end == claim(2) {
                    "worker"
                } else {
                    "developer"
                },
                end.clone()
            ));
            assert_eq!(log.1.first_open_call().is_none(), is_started);
            assert!(check_assigned(&log.1, "1").is_err());
        }
    }
}

#[test]
fn a_fork_is_not_on_a_worker() {
    let Log(events, state) = Log::sent();
    let by = Recorder {
        owner: "ben".into(),
        actor: "user:ben".into(),
        at_unix_ms: 0,
    };
    let copy = fork(
        SessionId::from_uuid(Default::default()),
        &events,
        state.head,
        None,
        &by,
    )
    .unwrap();
    let forked = state.forked(&copy[0]);
    assert_eq!(forked, State::replay(&copy[..copy.len() - 1]));
    assert!(forked.background.work.is_none());
}
