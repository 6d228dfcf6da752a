//! The port every provider implements.

use crate::client_call::{ClientCall, ClientSteps};
use crate::embedding_call::{EmbeddingAnswer, EmbeddingCall};
use crate::error::{Error, ErrorKind};
use crate::request::ModelRequest;
use crate::stream::{Reply, ReplyStream};
use aiex_session::ModelDescription;
use futures_util::FutureExt;
use futures_util::future::{self, BoxFuture};

/// Speaks one dialect to one base URL with one key.
pub trait Provider: Send + Sync + 'static {
    /// The name from the configuration.
    fn name(&self) -> &str;

    /// Whether its calls use anything that is limited or costs money.
    fn is_metered(&self) -> bool {
        true
    }

    /// True when it must not see secrets.
    fn needs_redaction(&self) -> bool {
        false
    }

    /// True when the cluster keeps its key, under this name.
    fn uses_key(&self, _name: &str) -> bool {
        false
    }

    /// True when a request in this dialect may reach the model with all its fields.
    fn speaks(&self, _model: &str, _: aiex_dialect::Dialect) -> bool {
        true
    }

    /// What is known of a model by now.
    fn description(&self, _model: &str) -> ModelDescription {
        ModelDescription::default()
    }

    /// Asks what a model takes, unless that is known.
    fn describe(&self, _model: &str) -> BoxFuture<'static, ()> {
        future::ready(()).boxed()
    }

    /// Starts one call. `model` is the provider's own model id. No retry in here.
    fn call(
        &self,
        model: &str,
        request: &ModelRequest,
    ) -> BoxFuture<'static, Result<ReplyStream, Error>>;

    /// Starts one call of somebody's own tool. A provider without a wire has nothing to say to it.
    fn pass(&self, model: &str, _: &ClientCall) -> BoxFuture<'static, Result<ClientSteps, Error>> {
        future::ready(Err(sessions_only(model))).boxed()
    }

    /// Asks for the vectors of somebody's texts.
    fn embed(
        &self,
        model: &str,
        _: &EmbeddingCall,
    ) -> BoxFuture<'static, Result<EmbeddingAnswer, Error>> {
        future::ready(Err(sessions_only(model))).boxed()
    }

    /// Counts the tokens a model would read of a call, if the provider does that, and without cost.
    fn count_input(
        &self,
        _model: &str,
        _: &ClientCall,
    ) -> BoxFuture<'static, Result<Option<u64>, Error>> {
        future::ready(Ok(None)).boxed()
    }
}

fn sessions_only(model: &str) -> Error {
    let message = format!("model {model:?} is only available in aiex sessions");
    Error::new(ErrorKind::Unsupported, message).with_hint("choose a model with a provider")
}

/// Answers from the syntax tree alone; injected, because it stands on a higher floor.
pub trait OfflineEngine: Send + Sync + 'static {
    /// Pure in the request: the same transcript gives the same reply on every node.
    fn reply(&self, request: &ModelRequest) -> Result<Reply, Error>;
}
