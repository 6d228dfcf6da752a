//! `aiex show context [TEXT]`

use crate::args::ShowContext;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, default_session, is_session_id};
use crate::output::printable;
use crate::present::amounts::bar;
use crate::present::table::table;
use crate::standard_input;
use crate::turn::send_sources;
use aiex_proto::v1::{ShowContextReply, ShowContextRequest};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: ShowContext) -> Result<Exit, Error> {
    let mut text = args.text;
    let named = text.take_if(|text| invocation.global.session.is_none() && is_session_id(text));
    let words: Vec<String> = text.into_iter().collect();
    let prompt = match words.as_slice() {
        [] => String::new(),
        words => standard_input::text(invocation, words)?,
    };
    let workplace = invocation.workplace()?;
    let settings = invocation.settings(args.turn.model.as_deref())?;
    // Without any session the cluster itemises what a first turn would contain.
    let session_id = if named.is_some() || invocation.global.session.is_some() {
        invocation.session_id(named.as_deref())?
    } else if args.is_of_new_chat {
        String::new()
    } else {
        default_session::remembered(invocation, &workplace)?.unwrap_or_default()
    };
    let route = invocation.route(&settings)?;
    let reply = invocation.block_on(async {
        let client = route.connect().await?;
        let (workspace_id, _) = send_sources(&client, &workplace, &invocation.output).await?;
        let request = ShowContextRequest {
            session_id,
            prompt,
            workspace_id,
            model: settings.model.clone().unwrap_or_default(),
        };
        Ok(client.show_context(request).await?)
    })?;
    invocation.output.rest();
    invocation.output.either(&document(&reply), |theme| {
        let rows: Vec<[String; 4]> = reply
            .items
            .iter()
            .map(|item| {
                [
                    item.tokens.to_string(),
                    item.kind.clone(),
                    item.source.clone(),
                    item.reason.clone(),
                ]
            })
            .collect();
        format!(
            "{}\n\n{}\n\n{} of {} tokens, counted with {}",
            by_kind(&reply),
            table(["TOKENS", "KIND", "SOURCE", "WHY"], &rows, "nothing", theme),
            reply.total_tokens,
            reply.budget_tokens,
            reply.tokenizer
        )
    })?;
    Ok(Exit::Done)
}

/// A bar for each kind, and one for the room that is left.
fn by_kind(reply: &ShowContextReply) -> String {
    let mut kinds: Vec<(&str, u64)> = Vec::new();
    for item in &reply.items {
        match kinds.iter_mut().find(|(kind, _)| *kind == item.kind) {
            Some((_, tokens)) => *tokens += u64::from(item.tokens),
            None => kinds.push((&item.kind, item.tokens.into())),
        }
    }
    let (used, all) = (
        u64::from(reply.total_tokens),
        u64::from(reply.budget_tokens).max(1),
    );
    kinds.push(("free", all.saturating_sub(used)));
    let line = |(kind, tokens): (&str, u64)| {
        let line = format!(
            "{:10} {tokens:>7} {:>3}% {}",
            printable(kind),
            tokens * 100 / all,
            bar(tokens, all)
        );
        line.trim_end().to_owned()
    };
    Vec::from_iter(kinds.into_iter().map(line)).join("\n")
}

fn document(reply: &ShowContextReply) -> serde_json::Value {
    let items: Vec<_> = reply
        .items
        .iter()
        .map(|item| json!({"kind": item.kind, "source": item.source, "reason": item.reason, "tokens": item.tokens}))
        .collect();
    json!({
        "items": items, "total_tokens": reply.total_tokens, "budget_tokens": reply.budget_tokens,
        "tokenizer": reply.tokenizer,
    })
}
