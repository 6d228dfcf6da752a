//! Blocks whose fragments come mixed.

use super::*;

fn call(id: &str) -> Block {
    Block::ToolUse {
        id: id.into(),
        name: "read".into(),
        arguments: String::new(),
    }
}

fn drain(blocks: &mut BlockOrder) -> Vec<String> {
    let short = |event| match event {
        Event::BlockStarted(Block::ToolUse { id, .. }) => format!("+{id}"),
        Event::BlockStarted(_) => "+text".to_owned(),
        Event::Delta(text) => text,
        Event::BlockEnded => "-".to_owned(),
        other => format!("{other:?}"),
    };
    blocks.take().map(short).collect()
}

#[test]
fn the_first_block_passes_through_and_later_ones_wait() {
    let mut blocks = BlockOrder::default();
    let first = blocks.begin(call("a")).unwrap();
    let second = blocks.begin(call("b")).unwrap();
    blocks.add(second, "2").unwrap();
    blocks.add(first, "1").unwrap();
    assert_eq!(drain(&mut blocks), ["+a", "1"]);
    blocks.add(second, "2").unwrap();
    blocks.end(first);
    assert_eq!(drain(&mut blocks), ["-", "+b", "22"]);
    blocks.end(first);
    blocks.end_all();
    blocks.end(second);
    assert_eq!(drain(&mut blocks), ["-"], "each ends once");
    assert!(
        blocks.add(first, "3").is_err(),
        "nothing is added behind the end"
    );
    assert!(blocks.add(first, " \n").is_ok(), "but space is no argument");
}

#[test]
fn empty_text_is_never_seen_and_a_signature_is() {
    let mut blocks = BlockOrder::default();
    blocks.whole(Block::text("")).unwrap();
    assert!(drain(&mut blocks).is_empty());
    let number = blocks
        .begin(Block::Thinking {
            text: String::new(),
            signature: None,
        })
        .unwrap();
    for piece in ["ab", "c"] {
        let signature = Signature::new(crate::Dialect::Anthropic, piece);
        blocks.sign(number, signature).unwrap();
    }
    blocks.end(number);
    let events: Vec<_> = blocks.take().collect();
    let signed = Event::Signed(Signature::new(crate::Dialect::Anthropic, "abc"));
    assert_eq!(events[1..], [signed, Event::BlockEnded]);
}

#[test]
fn limits_hold() {
    let mut blocks = BlockOrder::default();
    let begun = (0..=BLOCKS_MAX).filter(|_| blocks.whole(call("a")).is_ok());
    assert_eq!(begun.count(), BLOCKS_MAX);
    let mut blocks = BlockOrder::default();
    let number = blocks.begin(call("a")).unwrap();
    assert!(blocks.add(number, &"x".repeat(REPLY_BYTES_MAX)).is_ok());
    assert!(blocks.add(number, "x").is_err());
}
