//! Pairs results with calls where clients name tools and may leave out ids.

use std::collections::VecDeque;

/// Most calls that wait at once; older ones are forgotten.
const OPEN_MAX: usize = 1_024;

/// Calls that wait for their results, in order.
#[derive(Debug, Default)]
pub(crate) struct OpenCalls {
    open: VecDeque<(String, String)>,
    count: usize,
}

impl OpenCalls {
    /// Remembers a call and gives its id: its own, else one after its place in the conversation, so
    /// that the next request of the conversation says the same.
    pub(crate) fn begin(&mut self, id: Option<String>, name: &str) -> String {
        let id = id.unwrap_or_else(|| format!("call_{}", self.count));
        self.count += 1;
        if self.open.len() == OPEN_MAX {
            self.open.pop_front();
        }
        self.open.push_back((id.clone(), name.to_owned()));
        id
    }

    /// The id a result answers: its own, else that of the first open call of the tool. Without a name
    /// it is the first open call of all. None when no call waits.
    pub(crate) fn answer(&mut self, id: Option<String>, name: Option<&str>) -> Option<String> {
        let at = self.open.iter().position(|(called, tool)| match &id {
            Some(id) => called == id,
            None => name.is_none_or(|name| tool == name),
        });
        let answered = at.and_then(|at| self.open.remove(at));
        answered.map(|(called, _)| called).or(id)
    }
}
