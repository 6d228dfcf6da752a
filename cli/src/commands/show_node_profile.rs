//! `aiex show node [ID] --profile`

use super::{json_replies, new_file};
use crate::args::ShowNode;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::flame_graph;
use crate::present::table::{bytes, table, time};
use crate::theme::Theme;
use aiex_proto::v1::{InspectNodeReply, InspectNodeRequest, ProfileStack};
use jiff::tz::TimeZone;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: ShowNode) -> Result<Exit, Error> {
    let request = InspectNodeRequest {
        node_id: args.id.unwrap_or_default(),
        cpu_seconds: args.seconds,
    };
    let node = invocation.call(async |client| {
        invocation
            .output
            .progress(&format!("sampling for {} s", args.seconds));
        Ok(client.profile_node(request).await?)
    })?;
    let id = node
        .node_id
        .replace(|c: char| !c.is_ascii_alphanumeric(), "");
    let named = || format!("aiex-{id}-{}.html", new_file::timestamp()).into();
    let path = invocation
        .environment
        .cwd
        .join(args.output.unwrap_or_else(named));
    let sum = |stacks: &[ProfileStack]| stacks.iter().map(|stack| stack.weight).sum::<u64>();
    let mut about = "about";
    if node.heap_undercounted {
        about = "more than";
        invocation.output.warn(
            "the heap exceeds the profile's limit of about 3 GiB, so the figures of its parts are too low",
        );
    }
    let graphs = [
        (
            format!("CPU: {} samples in {} s", sum(&node.cpu), args.seconds),
            &node.cpu[..],
        ),
        (
            format!("Heap: {about} {} in use", bytes(sum(&node.heap))),
            &node.heap,
        ),
    ];
    let page = flame_graph::page(&format!("Profile of node {id}"), &graphs);
    new_file::write(&path, |write| write(page.as_bytes()))?;
    let mut document = json_replies::inspection(&node);
    document["file"] = json!(path.to_string_lossy());
    invocation.output.either(&document, |theme| {
        format!("{}\n\nflame graphs: {}", text(&node, theme), path.display())
    })?;
    Ok(Exit::Done)
}

fn text(node: &InspectNodeReply, theme: Theme) -> String {
    let memory: Vec<_> = node
        .memory
        .iter()
        .map(|part| [part.name.clone(), bytes(part.bytes)])
        .collect();
    let zone = TimeZone::system();
    let calls = node.slow_calls.iter().cloned().map(|call| {
        [
            call.method,
            format!("{} ms", call.duration_ms),
            call.code,
            time(call.ended_unix_ms, &zone),
            call.trace_id,
        ]
    });
    let calls: Vec<_> = calls.collect();
    [
        table(["PART", "MEMORY"], &memory, "", theme),
        table(
            ["SLOW CALL", "TOOK", "CODE", "ENDED", "TRACE"],
            &calls,
            "no call took half a second or more",
            theme,
        ),
    ]
    .join("\n\n")
}
