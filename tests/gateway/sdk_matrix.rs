//! The unmodified SDKs of OpenAI, Anthropic and Google over providers of every dialect: right, or a refusal that names the field.

use crate::gateway::harness::{World, judge, script};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::collections::BTreeMap;

/// 4 clients × 5 dialects × 6 cases × whole and streamed.
const CELLS: usize = 4 * 5 * 6 * 2;

#[test]
fn every_cell_is_right_or_a_refusal_that_names_the_field() -> Result<()> {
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
        .filter(|cell| cell["outcome"] == "wrong")
        .map(|cell| format!("{cell:#}").replace("\\n", "\n"))
        .collect();
    ensure!(
        wrong.is_empty(),
        "{} cells are wrong:\n{}\nthe node's log:\n{}",
        wrong.len(),
        wrong.join("\n"),
        world.node.log()?
    );
    let measured = table(&cells);
    let documented = std::fs::read_to_string("../docs/gateway.md")?;
    ensure!(
        documented.contains(&measured),
        "docs/gateway.md tells another matrix; measured was:\n{measured}"
    );
    Ok(())
}

/// The matrix as the documentation shows it.
fn table(cells: &[Value]) -> String {
    let mut rows: BTreeMap<(String, String), BTreeMap<String, String>> = BTreeMap::new();
    for cell in cells {
        let text = |name: &str| cell[name].as_str().unwrap_or_default().to_owned();
        let row = rows.entry((text("client"), text("provider"))).or_default();
        let shown = match cell["outcome"] == "right" {
            true => "yes".to_owned(),
            false => format!("refused: `{}`", text("why")),
        };
        let known = row.entry(text("case")).or_insert_with(|| shown.clone());
        if *known != shown {
            *known = format!("{known}, streamed {shown}");
        }
    }
    let cases = ["text", "tools", "thinking", "structured", "error", "cancel"];
    let mut table = format!("| client | provider | {} |\n", cases.join(" | "));
    table.push_str(&format!("|{}\n", "---|".repeat(cases.len() + 2)));
    for ((client, provider), row) in rows {
        let cells = cases.map(|case| row.get(case).map_or("", String::as_str));
        table.push_str(&format!(
            "| {client} | {provider} | {} |\n",
            cells.join(" | ")
        ));
    }
    table
}
