//! One conversation in each dialect a provider may speak. The scripted provider checks every request.

use crate::harness::*;
use aiex_llm::ErrorKind;
use aiex_scripted_provider::{Fault, Script, Step};
use aiex_session::{ContentBlock, Message, Role, StopReason};
use serde_json::json;

fn calls(content: &[ContentBlock]) -> Vec<(String, String, String)> {
    let call = |block: &ContentBlock| match block {
        ContentBlock::ToolUse {
            id,
            name,
            arguments,
        } => Some((id.clone(), name.clone(), arguments.clone())),
        _ => None,
    };
    content.iter().filter_map(call).collect()
}

#[tokio::test]
async fn a_conversation_with_parallel_tools_works_in_every_dialect() {
    for dialect in Dialect::EVERY {
        for stream in [true, false] {
            let first = Step::text("Reading.")
                .and_tool("read", json!({"path": "lib/é.ex"}))
                .and_tool("read", json!({"path": "lib/b.ex"}));
            let script = Script::of_steps([first, Step::text("Done.")]);
            let world = World::of(dialect, script).stream(stream).start().await;
            let mut asked = request("Compare them.");
            let reply = ask(&world.gateway, asked.clone()).await.unwrap();
            let lane = format!("{dialect:?}, stream {stream}");
            assert_eq!(reply.stop, StopReason::ToolUse, "{lane}");
            assert!(
                reply.usage.input_tokens > 0 && reply.usage.output_tokens > 0,
                "{lane}"
            );
            let called = calls(&reply.content);
            let paths: Vec<serde_json::Value> = called
                .iter()
                .map(|(_, _, arguments)| serde_json::from_str(arguments).unwrap())
                .collect();
            assert_eq!(
                paths,
                [json!({"path": "lib/é.ex"}), json!({"path": "lib/b.ex"})],
                "{lane}"
            );
            let result = |(id, ..): &(String, String, String)| ContentBlock::ToolResult {
                failed_step: None,
                id: id.clone(),
                output: "defmodule X".into(),
                is_error: false,
            };
            let results = called.iter().map(result).collect();
            asked.messages.push(Message {
                role: Role::Assistant,
                content: reply.content,
            });
            asked.messages.push(Message {
                role: Role::User,
                content: results,
            });
            let reply = ask(&world.gateway, asked).await;
            let reply = reply.unwrap_or_else(|error| panic!("{lane}: {error:?}"));
            let done = ContentBlock::Text {
                text: "Done.".into(),
            };
            assert_eq!(reply.content, [done], "{lane}");
        }
    }
}

#[tokio::test]
async fn refusals_mean_the_same_in_every_dialect() {
    for dialect in Dialect::EVERY {
        for (status, expected) in [
            (400, ErrorKind::BadRequest),
            (401, ErrorKind::Auth),
            (500, ErrorKind::Server),
        ] {
            let step = Step {
                always: Some(Fault::status(status)),
                ..Step::text("never")
            };
            let world = World::of(dialect, Script::of_steps([step]))
                .attempts(1)
                .start()
                .await;
            let error = ask(&world.gateway, request("x")).await.unwrap_err();
            assert_eq!(error.kind, expected, "{dialect:?} {status}");
        }
    }
}
