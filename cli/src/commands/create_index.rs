//! `aiex create index [--calls FILE]`

mod compiler_trace;

use crate::args::CreateIndex;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::turn::send_sources;
use aiex_proto::v1::IndexRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &CreateIndex) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    let traced = match &args.calls {
        Some(file) => Some(compiler_trace::keep(invocation, &workplace, file)?),
        None => None,
    };
    crate::code_graph::remember_compiler_facts(invocation, &workplace, None)?;
    let settings = invocation.settings(None)?;
    let route = invocation.route(&settings)?;
    let (workspace_id, index) = invocation.block_on(async {
        let client = route.connect().await?;
        let (workspace_id, _) = send_sources(&client, &workplace, &invocation.output).await?;
        invocation.output.progress("indexing");
        let request = IndexRequest {
            workspace_id: workspace_id.clone(),
        };
        let index = client.index(request).await?;
        Ok((workspace_id, index))
    })?;
    invocation.output.rest();
    let mut document = json!({
        "workspace_id": workspace_id,
        "files": index.files,
        "analysed_files": index.analysed_files,
        "chunks": index.chunks,
        "calls": index.calls,
        "source_bytes": index.source_bytes,
    });
    if let Some(traced) = traced {
        document["traced_calls"] = traced.into();
    }
    invocation.output.either(&document, |_| {
        let seen = traced.map_or_else(String::new, |traced| {
            format!(", {traced} of them seen by the compiler only")
        });
        format!(
            "{} files, {} of them Elixir: {} functions, tests and other chunks, {} calls between them{seen}",
            index.files, index.analysed_files, index.chunks, index.calls
        )
    })?;
    Ok(Exit::Done)
}
