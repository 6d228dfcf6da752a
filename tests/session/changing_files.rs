//! A session that goes on while its files change: by its own hand, and by somebody else's.

use crate::session::harness::World;
use aiex_scripted_provider::{Rule, Script, Step, When};
use anyhow::{Result, ensure};
use serde_json::json;

const PRICE: &str = "lib/shop/price.ex";

#[test]
fn only_what_somebody_else_changed_is_told() -> Result<()> {
    let edits = json!([{ "old": "amount == 0", "new": "amount <= 0" }]);
    let told = Rule {
        when: When {
            last_user_contains: Some("Changed since you saw them".to_owned()),
            ..When::default()
        },
        step: Step::text("Somebody changed it."),
    };
    let steps = [
        Step::tool("edit_file", json!({ "path": PRICE, "edits": edits })),
        Step::text("Done."),
        Step::text("It is as I left it."),
    ];
    let script = Script {
        rules: vec![told],
        ..Script::of_steps(steps)
    };
    let world = World::scripted_shop(script)?;
    let ask = |more: &[&str]| -> Result<String> {
        let ran = world.run(&[&["ask", "--model", "scripted"], more].concat())?;
        Ok(ran.expect(0)?.trim().to_owned())
    };
    ensure!(ask(&["--yes", "be generous"])? == "Done.");
    let question = format!("what does {PRICE} do?");
    let answer = ask(&["--continue", &question])?;
    ensure!(answer == "It is as I left it.", "{answer}");
    let other = world.read(PRICE)?.replace("amount <= 0", "amount < 1");
    world.write(PRICE, other.as_bytes())?;
    let answer = ask(&["--continue", &question])?;
    ensure!(answer == "Somebody changed it.", "{answer}");
    world.check_whole(&world.last_session()?)
}
