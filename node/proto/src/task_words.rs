//! The word for a session's state in lists, where a task's is more telling than `idle`.

impl crate::v1::SessionSummary {
    /// A task that is done is shown by its result.
    pub fn shown_state(&self) -> &str {
        match (&*self.state, &*self.task_state, &*self.task_result) {
            ("archived", ..) | (_, "", _) => &self.state,
            (_, "done", "needs_answer") => "needs an answer",
            (_, "done", result) => result,
            (_, "failed", _) => "error",
            (_, "waiting_for_approval", _) => "waiting",
            (_, state, _) => state,
        }
    }
}
