//! Calls that belong to no turn, with their progress and their questions about grants at the terminal.

use crate::approval::{GRANT_QUESTION, confirmed};
use crate::error::Error;
use crate::invocation::Invocation;
use crate::present::plan::grants_preview;
use crate::runtime::to_end;

use aiex_executor::request_id;
use aiex_executor::tool_host::{GrantOffer, HostEvent, ToolHost, denied, thread_ended};
use aiex_tools::{CheckupLine, Restrictions, ToolCall, ToolOutcome};

/// Runs a call that no policy has spoken of.
pub(crate) async fn call(
    host: &mut ToolHost,
    invocation: &Invocation,
    name: &str,
    arguments: String,
) -> Result<ToolOutcome, Error> {
    let call = ToolCall {
        call_id: request_id(),
        name: name.to_owned(),
        arguments,
    };
    call_under(host, invocation, call, Restrictions::default()).await
}

/// Runs a call and shows its progress. An interruption waits until it has ended.
pub(crate) async fn call_under(
    host: &mut ToolHost,
    invocation: &Invocation,
    call: ToolCall,
    restrictions: Restrictions,
) -> Result<ToolOutcome, Error> {
    unless_interrupted(call_to_its_end(host, invocation, call, restrictions).await?)
}

/// An outcome, and whether the person interrupted the call.
pub(crate) type EndedCall = (ToolOutcome, bool);

pub(crate) fn unless_interrupted(
    (outcome, was_interrupted): EndedCall,
) -> Result<ToolOutcome, Error> {
    (!was_interrupted)
        .then_some(outcome)
        .ok_or(Error::Interrupted)
}

/// The same for a caller that has to report also what a cancelled call did.
pub(crate) async fn call_to_its_end(
    host: &mut ToolHost,
    invocation: &Invocation,
    call: ToolCall,
    restrictions: Restrictions,
) -> Result<EndedCall, Error> {
    host.run_under(call, restrictions, None)?;
    wait_for_end(host, invocation).await
}

async fn wait_for_end(host: &mut ToolHost, invocation: &Invocation) -> Result<EndedCall, Error> {
    let (mut progress, mut interrupt) = (host.progress.clone(), invocation.interrupt.clone());
    let finished = loop {
        tokio::select! {
            event = host.next() => match event.ok_or_else(thread_ended)? {
                HostEvent::Finished(finished) => break finished,
                HostEvent::Offer(offer) => invocation.interrupt.or(ask(offer, invocation)).await?,
                HostEvent::Prepared(..) | HostEvent::Outdated(_) => {}
            },
            Ok(()) = progress.changed() => {
                let line = progress.borrow().clone();
                invocation.output.progress(&line);
            }
            () = interrupt.wanted() => if !interrupt.detaches() {
                host.cancel();
                return Ok((host.finished().await.ok_or(Error::Interrupted)?.outcome, true));
            }
        }
    };
    invocation.output.rest();
    if let Some(warning) = &finished.warning {
        invocation.output.warn(warning);
    }
    Ok((finished.outcome, false))
}

/// Runs one call in the project, as far as its `.aiex.toml` allows.
pub(crate) fn run_once(
    invocation: &Invocation,
    call: ToolCall,
    restrictions: Restrictions,
    prepared: Option<aiex_tools::PreparedCall>,
) -> Result<EndedCall, Error> {
    let workplace = invocation.workplace()?;
    if let Some(reason) = workplace.limits().refusal(&call.name) {
        return Ok((denied(&reason), false));
    }
    let place = invocation.working_tree(&workplace, &invocation.settings(None)?);
    let starting = ToolHost::start(place)?;
    to_end(async {
        let mut host = starting.ready().await?;
        // an edit by MCP finds the last call's VM; `verify` is the last check, and gets a new one
        if aiex_executor::tool_host::changes_files(&call.name) {
            host.executor.take_kept_vms();
        }
        host.run_under(call, restrictions, prepared.map(Into::into))?;
        let ended = wait_for_end(&mut host, invocation).await;
        host.executor.keep_vms();
        ended
    })
}

/// Tries what a verdict needs; may ask the person for grants.
pub(crate) async fn checkup(
    host: &mut ToolHost,
    invocation: &Invocation,
) -> Result<Vec<CheckupLine>, Error> {
    let answered = host.checkup()?;
    with_offers(host, invocation, answered).await
}

/// Waits for an answer of the host, and puts its questions about grants to the person.
pub(crate) async fn with_offers<T>(
    host: &mut ToolHost,
    invocation: &Invocation,
    mut answered: impl Future<Output = Result<T, tokio::sync::oneshot::error::RecvError>> + Unpin,
) -> Result<T, Error> {
    let mut progress = host.progress.clone();
    loop {
        tokio::select! {
            answer = &mut answered => return Ok(answer.map_err(|_| thread_ended())?),
            Some(HostEvent::Offer(offer)) = host.next() => ask(offer, invocation).await?,
            Ok(()) = progress.changed() => {
                let line = progress.borrow().clone();
                invocation.output.progress(&line);
            }
        }
    }
}

async fn ask(offer: GrantOffer, invocation: &Invocation) -> Result<(), Error> {
    let preview = grants_preview(&offer.grants);
    if let Some(is_granted) = confirmed(invocation, GRANT_QUESTION, &preview).await? {
        offer.answer(is_granted);
    }
    Ok(())
}
