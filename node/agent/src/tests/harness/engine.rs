//! The offline engine as a provider beside the scripted model.

use crate::AnalysisEngine;
use aiex_context::WorkspaceStore;
use aiex_llm::{Error, ModelRequest, OFFLINE, OfflineEngine, Provider, ReplyStream, StreamEvent};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, stream};
use std::sync::Arc;

pub(super) struct Engine(AnalysisEngine);

impl Engine {
    pub(super) fn new(workspaces: &Arc<WorkspaceStore>) -> Self {
        Self(AnalysisEngine::new(Arc::clone(workspaces)))
    }
}

impl Provider for Engine {
    fn name(&self) -> &str {
        OFFLINE
    }

    fn call(
        &self,
        _: &str,
        request: &ModelRequest,
    ) -> BoxFuture<'static, Result<ReplyStream, Error>> {
        let reply = self.0.reply(request);
        async move { Ok(stream::iter([Ok(StreamEvent::Finished(reply?))]).boxed()) }.boxed()
    }
}
