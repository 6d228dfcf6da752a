//! The sender's test maps. They travel through the seed cache, so a worker's first verdict need not run every test.

use crate::{archive, link::WorkerLink, seeds::seed_name, warm_build::move_in};
use aiex_executor::Error;
use aiex_tools::TEST_MAPS;
use std::path::Path;

/// Uploads those in the state directory of the tools, if there are any.
pub async fn send(link: &WorkerLink, tools: &Path) -> Result<(), Error> {
    if !tools.join(TEST_MAPS).is_dir() {
        return Ok(());
    }
    link.put_seed(
        &[name_of(link)],
        tools,
        &archive::list(tools, Path::new(TEST_MAPS)),
    )
    .await
}

/// `top` is the worker's directory.
pub(crate) async fn receive(link: &WorkerLink, top: &Path) -> Result<(), Error> {
    let unpacked = top.join("maps");
    link.get_seed(&name_of(link), Some(&unpacked)).await?;
    move_in(
        &unpacked,
        TEST_MAPS,
        &top.join("state/tools").join(TEST_MAPS),
    )
    .map_err(|error| Error::file("prepare", top, error))
}

fn name_of(link: &WorkerLink) -> String {
    seed_name(&serde_json::json!([TEST_MAPS, link.session_id]))
}
