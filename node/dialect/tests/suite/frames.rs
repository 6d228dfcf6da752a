//! The bytes each client gets, as a picture: a change here is a change people's tools see.

use aiex_dialect::{
    Block, Dialect, Event, ModelCard, Reply, Signature, Stop, StreamWriter, Usage, model_list,
};

#[test]
fn frames_of_every_dialect() {
    let reply = Reply {
        id: "r1".into(),
        model: "team/fast".into(),
        created_s: 1_797_499_800,
        content: vec![
            Block::Thinking {
                text: "Hm.".into(),
                signature: Some(Signature {
                    dialect: Dialect::Anthropic,
                    value: "EqQB".into(),
                }),
            },
            Block::text("Line\n\"é\""),
            Block::ToolUse {
                id: "c1".into(),
                name: "read".into(),
                arguments: "{\n\"path\": \"a\"}".into(),
            },
        ],
        stop: Stop::ToolUse,
        usage: Usage {
            input: 100,
            cache_read: 40,
            cache_write: 10,
            output: 30,
            thinking: 12,
            ..Usage::default()
        },
    };
    for dialect in Dialect::ALL {
        let (mut writer, mut out) = (StreamWriter::new(dialect, true), Vec::new());
        for event in reply.clone().into_events() {
            writer.write(&event, &mut out).unwrap();
        }
        let text = String::from_utf8(out).unwrap();
        assert!(!matches!(
            reply.clone().into_events().last(),
            Some(Event::Failed(_))
        ));
        insta::assert_snapshot!(dialect.name(), text);
    }
}

#[test]
fn the_list_of_models() {
    let card = |id: &str| ModelCard {
        id: id.into(),
        display_name: "Fast".into(),
        owned_by: "team".into(),
        created_s: 1_797_499_800,
        window_tokens: None,
        output_tokens: None,
    };
    let text = String::from_utf8(model_list(&[card("team/fast"), card("offline")])).unwrap();
    insta::assert_snapshot!("models", text);
    assert!(serde_json::from_str::<serde_json::Value>(&text).is_ok());
    assert!(serde_json::from_slice::<serde_json::Value>(&model_list(&[])).is_ok());
}
