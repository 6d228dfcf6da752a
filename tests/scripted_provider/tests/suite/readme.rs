//! The example of the README runs and does what the README says.

use crate::caller::{Caller, Dialect};
use aiex_scripted_provider::Script;

#[tokio::test]
async fn the_example_runs() {
    let readme = include_str!("../../README.md");
    let example = readme.split("```json\n").nth(1).unwrap();
    let script = Script::parse(example.split("```").next().unwrap()).unwrap();
    let mut caller = Caller::of(script).await;
    caller.key = "sk-test";
    let statuses = async |times: usize| {
        let mut statuses = Vec::new();
        for _ in 0..times {
            let answer = caller.ask(Dialect::Chat, "add a function", false).await;
            statuses.push(answer.status);
        }
        statuses
    };
    assert_eq!(statuses(3).await, [429, 200, 200]);
    assert!(caller.provider.totals()[0].cost_micro_usd > 0);
}
