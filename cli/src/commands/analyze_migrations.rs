//! `aiex analyze migrations`: rehearses a project's whole history, without a model or a node.

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::runtime::to_end;
use crate::single_calls::with_offers;
use aiex_contract::ErrorCode;
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let (workplace, output) = (invocation.workplace()?, &invocation.output);
    if let Some(reason) = workplace.limits().refusal(Verify::NAME) {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            reason,
            "change .aiex.toml",
        ));
    }
    let starting =
        ToolHost::start(invocation.tools_place(&workplace, &invocation.settings(None)?))?;
    let found = to_end(async {
        let mut host = starting.ready().await?;
        let answered = host.rehearse_history()?;
        let found = invocation
            .interrupt
            .or(with_offers(&mut host, invocation, answered))
            .await;
        host.cancel();
        found
    })?;
    output.rest();
    let found = match found {
        Ok(found) if found.migrations.is_empty() => {
            return Err(Error::refused(
                ErrorCode::NotFound,
                "there are no Ecto migrations here",
                "change to a Mix project that has priv/repo/migrations",
            ));
        }
        Ok(found) => found,
        Err(it) => {
            output.either(&serde_json::json!({"obstacle": it}), |_| {
                printable(&format!("could not check: {}\n  {}", it.cause, it.remedy)).to_string()
            })?;
            return Ok(Exit::NotChecked);
        }
    };
    output.either(&found, |theme| {
        let lines = String::from_iter(found.short_lines().into_iter().map(|it| it + "\n"));
        format!(
            "{}{}\nEach was judged as a deploy of its own. Rollbacks were not tried.\nFor statements and advice: aiex verify changes FILE, or --json",
            printable(&lines),
            theme.strong(&found.summary())
        )
    })?;
    Ok(if found.fails(workplace.settings.strict_migrations) {
        Exit::VerificationFailed
    } else if found.is_whole() {
        Exit::Done
    } else {
        Exit::NotChecked
    })
}
