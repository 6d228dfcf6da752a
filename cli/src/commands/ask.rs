//! `aiex ask TEXT`

use crate::args::{Ask, ChangeOptions};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::images;
use crate::invocation::{Invocation, Where};
use crate::output::printable;
use crate::standard_input;
use crate::turn::{self, Order};
use aiex_contract::{AskOptions, MENTIONS_MAX, Task, mentioned};
use aiex_executor::source_hashes::is_source;
use std::path::PathBuf;

pub(super) fn run(invocation: &Invocation, args: Ask) -> Result<Exit, Error> {
    let text = expanded(invocation, standard_input::text(invocation, &args.text)?);
    if text.trim().is_empty() {
        return Err(Error::usage(
            "the question is empty",
            "aiex ask \"why does Shop.Cart block?\"",
        ));
    }
    tell_of_mentions(invocation, &text, &args.image);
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
    let mode = args.way.mode().unwrap_or_default();
    let options = AskOptions {
        images: files
            .chain(args.attached.into_iter().map(Ok))
            .collect::<Result<_, _>>()?,
        plan: args.way.plan,
        effort: args.way.effort,
        limits: aiex_contract::TurnLimits {
            model_calls: args.terms.max_steps,
            minutes: args.terms.max_minutes,
            micro_usd: args.terms.max_cost,
        },
        must_pass: args.terms.must_pass,
        ..AskOptions::default()
    };
    if let Some(flaw) = options.flaw() {
        return Err(Error::usage(flaw, "see: aiex ask --help"));
    }
    let change = ChangeOptions {
        // a node before 0.3.0 knows no plans
        dry_run: args.change.dry_run || options.plan,
        mode,
        ..args.change
    };
    let order = Order {
        notes: args.notes,
        task: Task::Ask { text, options },
        place,
        model: args.turn.model,
        change,
    };
    match args.away {
        away if away.background => super::send_session::ask(invocation, order, &away),
        away if away.terms == Default::default() => turn::run(invocation, order),
        _ => Err(Error::usage(
            "options such as --pool, --branch and --pull-request apply only to background tasks",
            "add --background",
        )),
    }
}

/// What a custom command stands for; any other text as it is.
fn expanded(invocation: &Invocation, text: String) -> String {
    let prompt = text.strip_prefix('/').and_then(|line| {
        let (commands, skipped) = crate::custom_commands::CustomCommands::find(
            &invocation.workplace().ok()?.project.root,
            &invocation.environment,
        );
        let prompt = commands.expand(line);
        // The command that was meant may be among them.
        if prompt.is_none() {
            for warning in &skipped {
                invocation.output.warn(&crate::output::printable(warning));
            }
        }
        prompt
    });
    prompt.unwrap_or(text)
}

/// Names the mentioned files that the prompt cannot contain, because the node does not have them.
fn tell_of_mentions(invocation: &Invocation, text: &str, images: &[PathBuf]) {
    let mut names = mentioned(text);
    if names.len() > MENTIONS_MAX {
        invocation.output.warn(&format!(
            "the request has more than {MENTIONS_MAX} mentions; later ones may not be attached"
        ));
    }
    names.retain(|name| !images.iter().any(|image| image.ends_with(name)));
    if names.is_empty() {
        return;
    }
    // the turn reports a project that cannot be opened
    let Ok(workplace) = invocation.workplace() else {
        return;
    };
    let (root, sources) = (
        &workplace.project.root,
        workplace.source_paths().unwrap_or_default(),
    );
    // `@moduledoc` and `@user.name` are code
    for name in names.iter().filter(|it| is_source(it) || it.contains('/')) {
        let is_sent = sources
            .iter()
            .any(|it| std::path::Path::new(it).ends_with(name));
        let why = match root.join(name).exists() {
            _ if is_sent => continue,
            true if is_source(name) => "it is ignored, excluded or too large",
            true => continue,
            false => "there is no such file",
        };
        invocation
            .output
            .warn(&printable(&format!("@{name} is not attached: {why}")));
    }
    names.retain(|name| !is_source(name) && workplace.project.root.join(name).is_file());
    if !names.is_empty() {
        invocation.output.note(&printable(&format!(
            "the model gets only the path of {}, and needs read_file for the content",
            names.join(", ")
        )));
    }
}
