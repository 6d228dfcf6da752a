//! What every tool has to hold to.

use super::*;
use crate::content_hash;
use serde_json::json;

/// Every cached prompt begins with these bytes: a change costs all users their caches.
#[test]
fn the_announced_tools_stay_byte_for_byte() {
    let hash = |specs: Vec<ToolSpec>| {
        let told = |it: ToolSpec| json!([it.name, it.description, it.input_schema]);
        content_hash(&Value::from_iter(specs.into_iter().map(told)).to_string())
    };
    assert_eq!(
        [hash(specs()), hash(few_specs())],
        [
            "b1a0c2b467784d3f294ef7f638021abdfb60cda27fbff49be4363f8c4a91b23a",
            "293d47f149bda8e0575d33b3610a7b9022ea3731b25611ce726863d3284629ed"
        ]
    );
}

#[test]
fn schemas_are_closed_and_examples_work() {
    for spec in specs() {
        assert_eq!(effect_of(spec.name), Some(spec.effect));
        assert_eq!(spec.input_schema["additionalProperties"], false);
        let hint = Tool::parse(spec.name, "1").unwrap_err().hint();
        let example = &hint[hint.find('{').unwrap()..];
        assert_eq!(
            Tool::parse(spec.name, example).unwrap().effect(),
            spec.effect
        );
    }
}

#[test]
fn accesses_are_read_from_every_form_of_a_call() {
    let patch = "*** Begin Patch\n*** Delete File: ./lib//a.ex\n*** End Patch";
    for (name, arguments, expected) in [
        (
            "read_file",
            json!(["./a", null, null]),
            Access::Read("a".into()),
        ),
        (
            "edit_files",
            json!({"patch": patch}),
            Access::Delete("lib/a.ex".into()),
        ),
        (
            "run_command",
            json!([["mix", "x"], null]),
            Access::Command("mix x".into()),
        ),
    ] {
        let tool = Tool::parse(name, &arguments.to_string()).unwrap();
        assert_eq!(tool.accesses(), [expected]);
    }
}
