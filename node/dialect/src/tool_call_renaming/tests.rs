//! Histories as clients keep them.

use super::*;
use crate::request::Function;

/// Calls as `+id`, results as `=id`; a space begins another message.
fn history(text: &str) -> Vec<Message> {
    let block = |word: &str| match word.split_at(1) {
        ("+", id) => Block::ToolUse {
            id: id.to_owned(),
            name: "f".to_owned(),
            arguments: "{}".to_owned(),
        },
        (_, id) => Block::ToolResult {
            id: id.to_owned(),
            content: Vec::new(),
            is_error: false,
        },
    };
    let message = |text: &str| Message {
        role: match text.starts_with('+') {
            true => Role::Assistant,
            false => Role::User,
        },
        content: text.split(',').map(block).collect(),
    };
    text.split(' ').map(message).collect()
}

fn shown(messages: &[Message]) -> String {
    let block = |block: &Block| match block {
        Block::ToolUse { id, .. } => format!("+{id}"),
        Block::ToolResult { id, .. } => format!("={id}"),
        other => format!("{other:?}"),
    };
    let message = |message: &Message| {
        let blocks: Vec<_> = message.content.iter().map(block).collect();
        blocks.join(",")
    };
    let messages: Vec<_> = messages.iter().map(message).collect();
    messages.join(" ")
}

#[test]
fn every_call_has_an_id_of_its_own_and_keeps_its_result() {
    for (given, expected) in [
        ("+a,+b =a,=b", "+a,+b =a,=b"),
        ("+a,+a =a,=a", "+a,+a-2 =a,=a-2"),
        ("+a =a +a =a +a =a", "+a =a +a-2 =a-2 +a-3 =a-3"),
        // an older call without a result keeps nothing from a later one
        ("+a,+b =b +a =a", "+a,+b =b +a-2 =a-2"),
        ("+a,+a-2 =a-2,=a +a =a", "+a,+a-2 =a-2,=a +a-3 =a-3"),
        // one message for each item, as responses have it
        ("+a +a =a =a", "+a +a-2 =a =a-2"),
        ("+,+ =,=", "+,+-2 =,=-2"),
    ] {
        let request = Request {
            messages: history(given),
            ..Request::default()
        };
        let fitted = fitted(&request, Dialect::Anthropic);
        assert_eq!(shown(&fitted.messages), expected, "{given}");
        let copied = matches!(fitted, Cow::Owned(_));
        assert_eq!(copied, given != expected, "{given}");
    }
}

#[test]
fn a_name_is_the_same_in_every_place_and_comes_back() {
    let name = "repo.read_file";
    let request = Request {
        messages: vec![Message {
            role: Role::Assistant,
            content: vec![Block::ToolUse {
                id: "a".to_owned(),
                name: name.to_owned(),
                arguments: "{}".to_owned(),
            }],
        }],
        tools: vec![Tool::Function(Function {
            name: name.to_owned(),
            description: None,
            schema: None,
            strict: None,
        })],
        tool_choice: Some(ToolChoice::Named(name.to_owned())),
        ..Request::default()
    };
    for dialect in Dialect::ALL {
        let fitted = fitted(&request, dialect);
        let written: HashSet<&String> = names(&fitted).collect();
        assert_eq!(written.len(), 1, "{dialect}: {written:?}");
        let wire = (*written.iter().next().unwrap()).clone();
        assert_eq!(wire.contains('.'), dialect == Dialect::Ollama, "{wire}");
        let mut event = Event::BlockStarted(Block::ToolUse {
            id: "b".to_owned(),
            name: wire,
            arguments: String::new(),
        });
        ToolNames::of(&request, dialect).give_back(&mut event);
        let Event::BlockStarted(Block::ToolUse { name: told, .. }) = event else {
            unreachable!()
        };
        assert_eq!(told, name, "{dialect}");
    }
}
