//! What somebody's own tool wants embedded, in OpenAI's dialect.

use crate::metering_trait::Payer;
use aiex_dialect::{Dialect, Glance, Refusal, Usage};
use bytes::Bytes;

/// A request for embeddings as it came from a client, looked at but not taken apart.
#[derive(Debug, Clone)]
pub struct EmbeddingCall {
    pub(crate) body: Bytes,
    pub(crate) glance: Glance,
    /// The route asked for.
    pub(crate) model: String,
    pub(crate) call_id: String,
    pub(crate) payer: Payer,
}

impl EmbeddingCall {
    /// Looks at a body. `call_id` names the call to providers.
    ///
    /// # Errors
    /// What is wrong with the body, with the field.
    pub fn new(body: Bytes, call_id: String, payer: Payer) -> Result<Self, Refusal> {
        let mut glance = Glance::of(Dialect::OpenaiChat, &body)?;
        let model = glance.model.take().unwrap_or_default();
        Ok(Self {
            body,
            glance,
            model,
            call_id,
            payer,
        })
    }
}

/// The vectors, as the client gets them.
#[derive(Debug, Clone)]
pub struct EmbeddingAnswer {
    pub bytes: Bytes,
    pub usage: Usage,
}
