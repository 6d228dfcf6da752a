//! Vectors of many texts, from a provider that takes few at once.

use crate::harness::*;
use aiex_llm::{EmbeddingCall, Payer};
use aiex_scripted_provider::Script;
use bytes::Bytes;
use serde_json::{Value, json};

#[tokio::test]
async fn a_large_batch_is_asked_for_in_parts() {
    let texts: Vec<String> = (0..250).map(|number| format!("text {number}")).collect();
    let body = Bytes::from(json!({"model": "large", "input": texts}).to_string());
    for (dialect, calls) in [(Dialect::Gemini, 3), (Dialect::Ollama, 1)] {
        let world = World::of(dialect, Script::default()).start().await;
        let call = EmbeddingCall::new(body.clone(), "call-1".into(), Payer::default());
        let answer = world.gateway.embed(&call.unwrap()).await.unwrap();
        let told: Value = serde_json::from_slice(&answer.bytes).unwrap();
        let vectors = told["data"].as_array().unwrap();
        assert_eq!((vectors.len(), &vectors[249]["index"]), (250, &json!(249)));
        let bill = world.provider.bill();
        let used: u64 = bill.iter().map(|it| it.input_tokens).sum();
        assert_eq!(
            (bill.len(), answer.usage.input),
            (calls, used),
            "{dialect:?}"
        );
    }
}
