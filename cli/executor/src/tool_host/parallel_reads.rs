//! Runs calls that only read side by side. Their outcomes come in the order of the calls.

use super::{Finished, HostEvent};
use aiex_tools::{Executor, Restrictions, ToolCall};
use std::collections::VecDeque;
use std::sync::{Arc, mpsc as blocking};
use std::thread::JoinHandle;
use tokio::sync::mpsc;

const AT_A_TIME_MAX: usize = 8;

/// The threads of the calls that may still run; each ends with its call.
#[derive(Default)]
pub(super) struct ParallelReads {
    threads: VecDeque<JoinHandle<()>>,
    /// Closes when the newest call has been answered.
    last: Option<blocking::Receiver<()>>,
}

impl ParallelReads {
    pub(super) fn start(
        &mut self,
        executor: &Arc<Executor>,
        call: ToolCall,
        restrictions: Restrictions,
        answers: &mpsc::Sender<HostEvent>,
    ) {
        if self.threads.len() >= AT_A_TIME_MAX {
            self.threads.pop_front().map(JoinHandle::join);
        }
        let (executor, answers) = (Arc::clone(executor), answers.clone());
        let (answered, last) = blocking::channel();
        let before = self.last.replace(last);
        self.threads.push_back(std::thread::spawn(move || {
            let run =
                std::panic::AssertUnwindSafe(|| executor.execute_restricted(&call, &restrictions));
            // without an outcome the turn would wait for ever
            let outcome = std::panic::catch_unwind(run)
                .unwrap_or_else(|_| super::failed("the tool crashed; this is a bug in aiex"));
            let _its_turn_has_come = before.map(|it| it.recv());
            let finished = Finished {
                call_id: call.call_id,
                outcome,
                warning: None,
            };
            let _host_may_be_gone = answers.blocking_send(HostEvent::Finished(Box::new(finished)));
            drop(answered);
        }));
    }

    /// Returns when all have been answered.
    pub(super) fn finish(&mut self) {
        for thread in self.threads.drain(..) {
            let _answered_anyway = thread.join();
        }
    }
}
