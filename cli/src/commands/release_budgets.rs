//! `aiex release budgets NODE`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::ReleaseBudgetsRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, node: String) -> Result<Exit, Error> {
    let request = ReleaseBudgetsRequest {
        node_id: node.clone(),
    };
    invocation.call(async |client| Ok(client.release_budgets(request).await?))?;
    let document = json!({"released": node});
    let output = &invocation.output;
    output.either(&document, |_| {
        format!("released the budget amounts reserved by node {node}")
    })?;
    Ok(Exit::Done)
}
