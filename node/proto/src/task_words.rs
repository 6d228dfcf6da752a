//! The word for a session's state in lists, where a task's is more telling than `idle`.

impl crate::v1::SessionSummary {
    /// A task that is done is shown by its result, or by what has happened to its pull request since.
    pub fn shown_state(&self) -> &str {
        let pull = self
            .task_pull_request
            .as_ref()
            .and_then(|it| it.states.first());
        match (&*self.state, &*self.task_state, &*self.task_result) {
            ("archived", ..) | (_, "", _) => &self.state,
            (_, "done", "needs_answer") => "needs an answer",
            (_, "done", result) => match pull.map(String::as_str) {
                Some(ended @ ("merged" | "closed")) => ended,
                Some(state) if ["passed", "unchanged"].contains(&result) => state,
                _ => result,
            },
            (_, "failed", _) => "error",
            (_, "waiting_for_approval", _) => "waiting",
            (_, state, _) => state,
        }
    }
}
