//! Vectors for the SDK of OpenAI, and the size of a request for that of Anthropic.

use crate::gateway::client::Client;
use crate::gateway::harness::{World, judge, script};
use aiex_scripted_provider::tokens;
use anyhow::{Result, ensure};

#[test]
fn every_provider_that_has_embeddings_gives_the_same_ones() -> Result<()> {
    let world = World::start(script(), "")?;
    judge("gateway/embeddings.py", &world)?.expect(0)?;
    let bill = world.provider.bill();
    let embedded = bill.iter().filter(|line| line.step == "embeddings");
    let used: Vec<u64> = embedded.map(|line| line.input_tokens).collect();
    ensure!(used == [9; 12], "{used:?}");
    Ok(())
}

#[test]
fn tokens_are_counted_by_the_provider_where_it_counts_them() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = format!("x-api-key: {}\r\n", world.node.token()?);
    let mut client = Client::connect(&world.node.address)?;
    let mut counted = |model: &str, said: &str| {
        let body =
            format!(r#"{{"model":"{model}","messages":[{{"role":"user","content":"{said}"}}]}}"#);
        client.ask("/v1/messages/count_tokens", &identity, body.as_bytes())
    };
    let said = "how many tokens are these? ".repeat(10);
    let exact = format!("{{\"input_tokens\":{}}}", tokens(said.len()));
    let answer = counted("over-anthropic", &said)?;
    ensure!(
        answer.status == 200 && answer.body == exact,
        "{answer:?}, not {exact}"
    );
    // by size, structure included
    let answer = counted("over-gemini", &said)?;
    ensure!(answer.status == 200 && answer.body != exact, "{answer:?}");
    let answer = counted("over-there", &said)?;
    ensure!(answer.status == 404, "{answer:?}");
    // it costs nothing and is no attempt
    ensure!(world.provider.bill().is_empty());
    Ok(())
}
