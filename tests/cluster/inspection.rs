//! An operator looks inside a node, by way of another one.

use crate::cluster::harness::World;
use anyhow::{Context, Result, ensure};
use serde_json::Value;

fn file_of(document: &Value) -> Result<String> {
    let file = document["file"]
        .as_str()
        .with_context(|| document.to_string())?;
    Ok(std::fs::read_to_string(file)?)
}

#[test]
fn profiles_and_diagnostics_tell_of_nodes_and_not_of_people() -> Result<()> {
    let mut world = World::settled()?;
    world
        .run(0, &["ask", "what does Shop.Price do to marzipan?"])?
        .expect(0)?;

    let profile = world.document(0, &["show", "node", "n2", "--profile", "--seconds", "5"])?;
    ensure!(file_of(&profile)?.contains("Profile of node n2"));
    ensure!(
        profile["cpu"].to_string().contains("tokio::runtime"),
        "{profile}"
    );
    ensure!(profile["memory"][0]["bytes"].as_u64() > Some(0));

    world.cluster.nodes[2].kill()?;
    let report = file_of(&world.document(0, &["report", "diagnostics"])?)?;
    for wanted in [
        "aiex_cluster_nodes_silent 1",
        "aiex_disk_available_bytes",
        r#""error": "unavailable""#,
    ] {
        ensure!(report.contains(wanted), "no {wanted}");
    }
    for private in [
        "marzipan",
        "Shop",
        "price.ex",
        r#""admin"#,
        world.cluster.token(),
    ] {
        ensure!(!report.contains(private), "{private} is in the report");
    }
    Ok(())
}
