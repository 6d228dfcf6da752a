//! Calls that no model answers with words: vectors of texts, and the size of a request.

use super::{ANSWER_BYTES_MAX, Attempt, HttpProvider};
use crate::client_call::ClientCall;
use crate::embedding_call::{EmbeddingAnswer, EmbeddingCall};
use crate::error::Error;
use crate::translate;
use aiex_dialect::{Embedding, output_limit, token_count};
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use reqwest::RequestBuilder;

const JSON: &str = "application/json";
/// Longest wait for what a model says at most.
pub(super) const PATIENCE_MS: u64 = 5_000;

/// Asks for vectors, once.
pub(super) fn embed(
    provider: &HttpProvider,
    model: &str,
    call: &EmbeddingCall,
) -> BoxFuture<'static, Result<EmbeddingAnswer, Error>> {
    let attempt = provider.attempt(model, &call.call_id);
    let prepared = embedding(provider, model, call);
    let client_model = call.model.clone();
    async move {
        let (embedding, requests) = prepared?;
        let mut answers = Vec::with_capacity(requests.len());
        for request in requests {
            answers.push(whole(&attempt, request, attempt.timeouts.total_ms).await?);
        }
        let reply = embedding.reply(answers, &client_model);
        let (bytes, usage) = reply.map_err(|error| translate::error(error).billed())?;
        Ok(EmbeddingAnswer { bytes, usage })
    }
    .boxed()
}

fn embedding(
    provider: &HttpProvider,
    model: &str,
    call: &EmbeddingCall,
) -> Result<(Embedding, Vec<RequestBuilder>), Error> {
    let embedding = Embedding::new(provider.dialect, model, &call.body, &call.glance);
    let embedding = embedding.map_err(translate::error)?;
    let url = embedding.url(&provider.options.base_url);
    let request = |body: &Bytes| {
        let request = provider.request(url.clone(), &call.call_id, JSON)?;
        Ok(request.body(body.clone()))
    };
    let requests: Result<_, Error> = embedding.bodies().iter().map(request).collect();
    Ok((embedding, requests?))
}

/// Asks what a request holds, where the provider counts requests of the client's dialect. It costs nothing.
pub(super) fn count_input(
    provider: &HttpProvider,
    model: &str,
    call: &ClientCall,
) -> BoxFuture<'static, Result<Option<u64>, Error>> {
    let attempt = provider.attempt(model, &call.call_id);
    let url = provider.dialect.token_count_url(&provider.options.base_url);
    let url = url.filter(|_| call.dialect == provider.dialect);
    let request = url.map(|url| {
        let request = provider.request(url, &call.call_id, JSON)?;
        let request = request.headers(call.headers.clone());
        Ok::<_, Error>(request.body(call.glance.splice(&call.body, model)))
    });
    async move {
        let Some(request) = request.transpose()? else {
            return Ok(None);
        };
        let answer = whole(&attempt, request, attempt.timeouts.first_byte_ms).await?;
        token_count(&answer).map(Some).map_err(translate::error)
    }
    .boxed()
}

/// Asks once what a model says at most. Whatever comes of it is known from then on: no call waits for it twice.
pub(super) async fn learn_output_limit(provider: &HttpProvider, model: &str, call_id: &str) {
    let url = provider
        .dialect
        .model_url(&provider.options.base_url, model);
    let headers = provider.headers();
    let (Some(url), Ok(headers)) = (url, headers) else {
        return;
    };
    let request = provider.client.get(url).headers(headers);
    let attempt = provider.attempt(model, call_id);
    let told = whole(&attempt, request, PATIENCE_MS).await;
    let tokens = told.ok().and_then(|answer| output_limit(&answer));
    provider.note_output_limit(model, tokens);
}

pub(super) async fn whole(
    attempt: &Attempt,
    request: RequestBuilder,
    patience_ms: u64,
) -> Result<Bytes, Error> {
    let (mut body, _) = attempt.send(request, patience_ms).await?;
    let answer = body.collect(ANSWER_BYTES_MAX).await;
    answer.map(Bytes::from).map_err(Error::billed)
}
