//! Starts the tools of a turn, with what the person's settings and answers allow.

use super::{PreparedTurn, stop_hooks::with_hooks};
use crate::args::ChangeOptions;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::person::Person;
use aiex_executor::tool_host::{ExecutorLocation, Limits, Starting, ToolHost};
use aiex_executor::{Mode, SharedMode, mcp_servers};
use aiex_tool_calls::EditFile;
use aiex_tools::Attendance;

pub(super) const fn attendance(person: &Person, yes: bool) -> Attendance {
    match (person, yes) {
        // a client that said `--yes` expects no question
        (Person::Nobody, _) | (Person::Client(_), true) => Attendance::Nobody,
        (Person::Terminal, true) => Attendance::Watching,
        (_, false) => Attendance::Asked,
    }
}

pub(super) fn prepare<'a>(
    invocation: &'a Invocation,
    workplace: Workplace,
    model: Option<&str>,
    change: ChangeOptions,
    is_conversation: bool,
) -> Result<PreparedTurn<'a, Starting>, Error> {
    if change.dry_run && change.yes {
        invocation
            .output
            .note("--yes has no effect: a plan or a dry run changes nothing");
    }
    let settings = invocation.settings(model)?;
    let limits = Limits {
        dry_run: change.dry_run,
        is_plan: change.mode == Mode::Plan,
        ..workplace.limits()
    };
    let allow_unchecked = change.allow_unchecked || settings.allow_unchecked;
    let attendance = attendance(&invocation.person, change.yes);
    let place = if is_conversation {
        crate::inventory::adopt(
            invocation,
            &workplace,
            attendance == Attendance::Asked && !change.dry_run,
        )?;
        with_hooks(&workplace, invocation.working_tree(&workplace, &settings))
    } else {
        invocation.working_tree(&workplace, &settings)
    };
    let external_tools = mcp_servers::offer(&workplace.state, &place.servers);
    let of_chat = invocation.mode.clone().filter(|_| is_conversation);
    // The executor probes the sandbox on its own thread while the node is found.
    let tools = ToolHost::start(ExecutorLocation {
        allow_unchecked,
        keep_failed: change.keep_failed,
        awaits_yes: change.dry_run || !change.yes,
        keeps_vms: is_conversation,
        warms_up: is_conversation && limits.refusal(EditFile::NAME).is_none(),
        attendance,
        ..place
    })?;
    Ok(PreparedTurn {
        route: invocation.route(&settings)?,
        model: settings.model.clone().unwrap_or_default(),
        reconnect_deadline_ms: settings.reconnect_deadline_ms,
        yes: change.yes,
        mode: of_chat.unwrap_or_else(|| SharedMode::new(change.mode)),
        external_tools,
        allow_unchecked,
        approve_here: settings.approve_here,
        invocation,
        workplace,
        tools,
        limits,
    })
}

impl<'a> PreparedTurn<'a, Starting> {
    /// Waits until the tools can work.
    pub(super) async fn with_tools(self) -> Result<PreparedTurn<'a, ToolHost>, Error> {
        self.invocation.output.progress("getting the tools ready");
        Ok(PreparedTurn {
            tools: self.tools.ready().await?,
            invocation: self.invocation,
            workplace: self.workplace,
            route: self.route,
            limits: self.limits,
            model: self.model,
            reconnect_deadline_ms: self.reconnect_deadline_ms,
            yes: self.yes,
            mode: self.mode,
            external_tools: self.external_tools,
            allow_unchecked: self.allow_unchecked,
            approve_here: self.approve_here,
        })
    }
}
