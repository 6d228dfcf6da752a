//! `aiex ask TEXT`

use crate::args::{Ask, ChangeOptions};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::images;
use crate::invocation::Invocation;
use crate::standard_input;
use crate::turn::{self, Order, Where};
use aiex_contract::{AskOptions, Task};

pub(super) fn run(invocation: &Invocation, args: Ask) -> Result<Exit, Error> {
    let text = standard_input::text(invocation, &args.text)?;
    if text.trim().is_empty() {
        return Err(Error::usage(
            "the question is empty",
            "aiex ask \"why does Shop.Cart block?\"",
        ));
    }
    let goes_on = args.r#continue || invocation.global.session.is_some();
    let place = if goes_on {
        Where::Session(invocation.session_id(None)?)
    } else {
        Where::New
    };
    let files = args
        .image
        .iter()
        .map(|it| images::read(&invocation.environment.cwd.join(it)));
    let options = AskOptions {
        images: files
            .chain(args.attached.into_iter().map(Ok))
            .collect::<Result<_, _>>()?,
        plan: args.way.plan,
        effort: args.way.effort,
        subtask_of: None,
    };
    if let Some(flaw) = options.flaw() {
        return Err(Error::usage(flaw, "see: aiex ask --help"));
    }
    let change = ChangeOptions {
        // a node before 0.3.0 knows no plans
        dry_run: args.change.dry_run || options.plan,
        accepts_edits: args.way.accept_edits,
        ..args.change
    };
    let order = Order {
        task: Task::Ask { text, options },
        place,
        model: args.turn.model,
        change,
    };
    match args.away {
        away if away.background => super::send_session::ask(invocation, order, &away),
        away if away.terms == Default::default() => turn::run(invocation, order),
        _ => Err(Error::usage(
            "--pool, --approve-each, --branch and --pull-request apply only to background tasks",
            "add --background",
        )),
    }
}
