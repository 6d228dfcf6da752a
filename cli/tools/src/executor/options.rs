//! What a program adds to a new executor.

use std::sync::{Arc, atomic::Ordering};

use super::Executor;
use crate::{BackgroundCommands, CodeAnalysis, Grant};

impl Executor {
    /// Has programs say what they are at while they run, a line at a time.
    #[must_use]
    pub fn telling_progress(mut self, tell: impl Fn(&str) + Send + Sync + 'static) -> Self {
        self.progress = Arc::new(tell);
        self
    }

    /// Has a running command tell the last lines of its output whenever there are new ones.
    #[must_use]
    pub fn telling_output(mut self, tell: impl Fn(&str) + Send + Sync + 'static) -> Self {
        self.command_output = Arc::new(tell);
        self
    }

    /// Has the person asked when a check needs a service or a variable that they have not decided about. With a yes the
    /// check is tried again.
    #[must_use]
    pub fn offering_grants(
        mut self,
        ask: impl Fn(&[Grant]) -> Option<bool> + Send + Sync + 'static,
    ) -> Self {
        self.offer = Arc::new(ask);
        self
    }

    /// Lends the code graph, for `query_code`, `refactor` and `read_docs`.
    #[must_use]
    pub fn analysing_with(mut self, analysis: Arc<dyn CodeAnalysis>) -> Self {
        self.analysis = Some(analysis);
        self
    }

    /// Has the proxy's connections made elsewhere.
    #[must_use]
    pub fn dialling_through(mut self, tunnel: Option<crate::Tunnel>) -> Self {
        self.tunnel = tunnel;
        self
    }

    /// Has background commands live as long as these do, not only as long as this executor.
    #[must_use]
    pub fn keeping_commands_in(mut self, background: BackgroundCommands) -> Self {
        self.background = background;
        self
    }

    /// Has the project's VM started as soon as a source file is written. Whoever asks for it cancels at the end.
    #[must_use]
    pub const fn warming_up(mut self) -> Self {
        self.warms_up = true;
        self
    }

    /// Keeps the tree read-only for the project's code, such as `mix.exs` and formatters, until a call that needs a yes runs.
    #[must_use]
    pub fn before_any_yes(self) -> Self {
        self.may_write.store(false, Ordering::Relaxed);
        self
    }
}
