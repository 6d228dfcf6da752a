//! `aiex create config`: gives the private node the models that this machine has a key or a server for. The first chat or
//! question at a terminal offers the same, once.

mod found_models;
mod ollama;
mod provider_access;
mod sdk_variables;
mod trial_call;

use crate::approval::{CONFIG_QUESTION, confirm};
use crate::args::{Command, CreateConfig};
use crate::environment::node_variables;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::local_node::LocalNode;
use crate::output::printable;
use crate::person::Person;
use crate::present::amounts::dollars;
use aiex_executor::project_state::{create_private_dir, replace_file};
use aiex_proto::code::ErrorCode;
use found_models::FoundModel;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// In the state directory, after a no.
const DECLINED: &str = "models-declined";

pub(super) fn run(invocation: &Invocation, args: &CreateConfig) -> Result<Exit, Error> {
    let file = file(invocation);
    if has_models(&file) {
        let message = format!("{} already has model settings", file.display());
        return Err(Error::refused(
            ErrorCode::Conflict,
            message,
            "edit that file; 'aiex list models' shows what is active",
        ));
    }
    let mut found = found_models::find(&invocation.environment.variables.0, args.model.as_deref());
    if found.is_empty() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "found no API key in the environment, and no running Ollama with a model",
            "set ANTHROPIC_API_KEY, OPENAI_API_KEY or GEMINI_API_KEY, or start Ollama, then run this again",
        ));
    }
    if let Some(wanted) = &args.model {
        let names = Vec::from_iter(found.iter().map(|it| &*it.model));
        let at = names.iter().position(|it| it == wanted).ok_or_else(|| {
            Error::usage(
                format!("{wanted:?} is not among the models that were found"),
                format!("choose one of: {}", names.join(", ")),
            )
        })?;
        found[..=at].rotate_right(1);
    }
    if !args.yes && !choose(invocation, &mut found, &file)? {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was written",
            "write the file with --yes",
        ));
    }
    let mut said = write(invocation, &found, &file)?;
    if args.check || !args.yes {
        said += &format!("\n{}", trial_call::run(invocation, &file)?);
    }
    let models = Vec::from_iter(found.iter().map(|it| &it.model));
    invocation
        .output
        .either(&serde_json::json!({"file": file, "models": models}), |_| {
            said
        })?;
    Ok(Exit::Done)
}

/// Before a command that needs a model, when the private node has none and a person can be asked.
pub(super) fn offer(invocation: &Invocation, command: &Command) -> Result<(), Error> {
    let environment = &invocation.environment;
    let (file, declined) = (file(invocation), environment.state_dir.join(DECLINED));
    let is_due = matches!(command, Command::Chat(_) | Command::Ask(_))
        && matches!(invocation.person, Person::Terminal)
        && !has_models(&file)
        && !declined.exists()
        && !node_variables()
            .iter()
            .any(|(name, _)| name.starts_with("AIEX__LLM"))
        && invocation
            .settings(None)
            .is_ok_and(|it| it.endpoint.is_none());
    let found = is_due.then(|| found_models::find(&environment.variables.0, None));
    let Some(mut found) = found.filter(|it| !it.is_empty()) else {
        return Ok(());
    };
    if choose(invocation, &mut found, &file)? {
        invocation.output.note(&write(invocation, &found, &file)?);
        // the chat's status line asks the node as it is
        invocation.renew(&LocalNode::new(environment))?;
    } else {
        create_private_dir(&environment.state_dir)?;
        replace_file(&declined, b"")?;
        invocation
            .output
            .note("continuing without a model; set one up later with: aiex create config");
    }
    Ok(())
}

/// Asks, and puts the chosen model first. False after a no.
fn choose(invocation: &Invocation, found: &mut [FoundModel], file: &Path) -> Result<bool, Error> {
    let preview = preview(found, file);
    if found.len() == 1 || !matches!(invocation.person, Person::Terminal) {
        return confirm(invocation, CONFIG_QUESTION, &preview);
    }
    crate::approval::drop_typed_text();
    invocation.output.question(&format!(
        "{preview}\nUse this? [y]es, the number of another default, [N]o: "
    ));
    let words = invocation
        .block_on(async { Ok(invocation.person.clone().words().await) })?
        .unwrap_or_default();
    let number = if matches!(&*words, "y" | "yes") {
        1
    } else {
        words.parse().unwrap_or(0)
    };
    Ok(found
        .get_mut(..number)
        .filter(|it| !it.is_empty())
        .map(|it| it.rotate_right(1))
        .is_some())
}

fn file(invocation: &Invocation) -> PathBuf {
    LocalNode::new(&invocation.environment)
        .node_config()
        .to_owned()
}

/// A file that cannot be read is left alone, too.
fn has_models(file: &Path) -> bool {
    let names_them = |line: &str| {
        line.trim_start_matches([' ', '\t', '[', '\u{feff}'])
            .starts_with("llm")
    };
    match std::fs::read_to_string(file) {
        Ok(text) => text.lines().any(names_them),
        Err(error) => error.kind() != ErrorKind::NotFound,
    }
}

fn preview(found: &[FoundModel], file: &Path) -> String {
    let lines = found.iter().enumerate().map(|(number, it)| {
        let source = it.key_variable.unwrap_or("Ollama");
        let role = if number == 0 { " (default)" } else { "" };
        let price = aiex_contract::KnownModel::named(&it.model)
            .filter(|_| it.has_list_prices)
            .map(|it| {
                format!(
                    "\n     {} in, {} out for a million tokens",
                    dollars(it.rates[0]),
                    dollars(it.rates[3])
                )
            });
        format!(
            "\n  {}. {source}: {} at {}{role}{}",
            number + 1,
            it.model,
            it.base_url,
            price.unwrap_or_else(|| it
                .key_variable
                .map(|_| "\n     its price is unknown; set it with: aiex create price".to_owned())
                .unwrap_or_default())
        )
    });
    let text = format!(
        "No language model is set up. Found:{}\nAiex would send your questions and parts of your code there.\nThe settings would be saved in {}.",
        String::from_iter(lines),
        file.display()
    );
    printable(&text).into_owned()
}

/// Adds to the file, and says so.
fn write(invocation: &Invocation, found: &[FoundModel], file: &Path) -> Result<String, Error> {
    create_private_dir(&invocation.environment.config_dir)?;
    let tables = found_models::tables(found);
    let text = format!(
        "\n# The first route is the default. To use another model, change its targets.{tables}"
    );
    let opened = std::fs::File::options()
        .create(true)
        .append(true)
        // a header may hold a token
        .mode(0o600)
        .open(file);
    let written = opened.and_then(|mut it| it.write_all(text.as_bytes()));
    written.map_err(|error| Error::file("write", file, &error))?;
    let default = found.first().map_or("", |it| &it.model);
    let needs = if found.iter().any(|it| it.key_variable.is_some()) {
        "; the node needs the key in its environment whenever it starts"
    } else {
        ""
    };
    Ok(printable(&format!(
        "wrote {}; the default model is {default}{needs}",
        file.display()
    ))
    .into_owned())
}
