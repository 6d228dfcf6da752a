//! Answers as small models wrote them, and what they come to.

use super::*;
use serde_json::json;

const TOOLS: [&str; 3] = ["read_file", "write_file", "edit_file"];

fn read(text: &str) -> (String, Vec<(String, String)>) {
    let text = text.to_owned();
    let (mut said, mut calls) = (String::new(), Vec::new());
    for block in understood(vec![ContentBlock::Text { text }], &TOOLS) {
        match block {
            ContentBlock::Text { text } => said.push_str(&text),
            ContentBlock::ToolUse {
                name, arguments, ..
            } => calls.push((name, arguments)),
            other => panic!("{other:?}"),
        }
    }
    (said.trim().to_owned(), calls)
}

#[test]
fn calls_are_found_in_their_usual_spellings() {
    let wanted = json!({"path": "lib/a.ex"}).to_string();
    for text in [
        "I look.\n<tool_call>\n{\"name\": \"read_file\", \"arguments\": {\"path\": \"lib/a.ex\"}}\n</tool_call>",
        "I look.\n<tool_call>{\"name\": \"read_file\", \"arguments\": {\"path\": \"lib/a.ex\"}}",
        "I look.\n{\"name\": \"read_file\", \"parameters\": {\"path\": \"lib/a.ex\"}}",
        "I look.\n```json\n{\"name\": \"read_file\", \"arguments\": {\"path\": \"lib/a.ex\"}}\n```",
        "I look.\n{\"type\": \"function\", \"function\": {\"name\": \"read_file\", \"arguments\": \"{\\\"path\\\":\\\"lib/a.ex\\\"}\"}}",
    ] {
        let (said, calls) = read(text);
        assert_eq!(calls, [("read_file".to_owned(), wanted.clone())], "{text}");
        assert_eq!(said, "I look.", "{text}");
    }
}

#[test]
fn a_text_of_many_lines_may_stand_in_three_quotes_or_as_it_is() {
    let code = "defmodule A do\n  def a, do: \"x\"\nend\n";
    let escaped = code.replace('"', "\\\"");
    for content in [format!("\"\"\"\n{code}\"\"\""), format!("\"{escaped}\"")] {
        let text = format!(
            "<tool_call>{{\"name\": \"write_file\", \"arguments\": {{\"path\": \"lib/a.ex\", \"content\": {content}}}}}</tool_call>"
        );
        let (_, calls) = read(&text);
        let arguments: Value = serde_json::from_str(&calls[0].1).unwrap();
        assert_eq!(arguments["content"], code, "{text}");
    }
}

#[test]
fn braces_that_are_missing_at_the_end_are_forgiven() {
    let text = "I add it.\n<tools>\n{\"type\": \"function\", \"function\": {\"name\": \"write_file\", \"arguments\": {\"name\": \"lib/a.ex\", \"content\": \"\"\"a\"\"\"}}\n</tools>";
    let (said, calls) = read(text);
    let wanted = json!({"content": "a", "name": "lib/a.ex"}).to_string();
    assert_eq!(calls, [("write_file".to_owned(), wanted)]);
    assert_eq!(said, "I add it.");
}

#[test]
fn what_is_marked_but_cannot_be_read_stays_a_call_to_be_mended() {
    let (_, calls) =
        read("<tool_call>{\"name\": \"write_file\", \"arguments\": {\"path\": \"lib/a");
    assert_eq!(calls[0].0, "write_file");
    assert!(serde_json::from_str::<Value>(&calls[0].1).is_err());
}

#[test]
fn other_objects_are_text() {
    for text in [
        "{\"type\": \"function\", \"function\": {\"name\": \"edit_file\", \"description\": \"Changes\", \"parameters\": {\"type\": \"object\", \"properties\": {\"path\": {}}}}}",
        "```json\n{\"name\": \"shop\", \"arguments\": {}}\n```",
        "{\"name\": \"read_file\"}",
        "%{name: \"read_file\"} and {:ok, 1}",
        "{ never closed",
    ] {
        assert_eq!(read(text), (text.to_owned(), vec![]));
    }
}
