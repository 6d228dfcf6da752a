//! The unmodified SDKs of OpenAI, Anthropic and Google over providers of every dialect.

use crate::gateway::harness::{World, judge, script};
use anyhow::{Result, ensure};
use serde_json::Value;

/// 4 clients × 5 dialects × 6 cases × whole and streamed.
const CELLS: usize = 4 * 5 * 6 * 2;

#[test]
fn every_cell_is_right() -> Result<()> {
    let world = World::start(script(), "")?;
    let ran = judge("gateway/matrix.py", &world)?;
    let cells: Vec<Value> = ran
        .expect(0)?
        .lines()
        .map(serde_json::from_str)
        .collect::<Result<_, _>>()?;
    ensure!(cells.len() == CELLS, "{} cells of {CELLS}", cells.len());
    let wrong: Vec<String> = cells
        .iter()
        .filter(|cell| cell["outcome"] != "right")
        .map(|cell| format!("{cell:#}").replace("\\n", "\n"))
        .collect();
    ensure!(
        wrong.is_empty(),
        "{} cells are wrong:\n{}\nthe node's log:\n{}",
        wrong.len(),
        wrong.join("\n"),
        world.node.log()?
    );
    Ok(())
}
