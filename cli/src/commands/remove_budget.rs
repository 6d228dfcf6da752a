//! `aiex remove budget NAME`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::RemoveBudgetRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, name: String) -> Result<Exit, Error> {
    let request = RemoveBudgetRequest { name: name.clone() };
    invocation.call(async |client| Ok(client.remove_budget(request).await?))?;
    let document = json!({"removed": name});
    invocation
        .output
        .either(&document, |_| format!("removed {name}"))?;
    invocation
        .output
        .note("its usage is forgotten: if you create this budget again, it counts from zero");
    Ok(Exit::Done)
}
