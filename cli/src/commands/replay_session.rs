//! `aiex replay session FILE`: the recorded edits and commands run again, in a copy of the project.

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::rulings::{self, Door, Permission};
use crate::runtime::to_end;
use crate::single_calls::{call_to_its_end, call_under, unless_interrupted};
use aiex_contract::{Content, Event, FileChange, Restrictions, ToolCall, Verdict};
use aiex_executor::hunks::DECLINED;
use aiex_executor::request_id;
use aiex_executor::tool_host::{ExecutorLocation, ToolHost, denied};
use aiex_policy::{Deed, Risk};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::EditFiles;
use aiex_tool_calls::headline;
use aiex_tool_calls::{Commit, FetchPage, RunSubtask};
use aiex_tool_calls::{Effect, effect_of};
use aiex_tools::ToolOutcome;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::{fs, io};

/// As for an import.
const FILE_BYTES_MAX: u64 = 256 << 20;
const NOT_COPIED: [&str; 3] = [".git", "_build", "node_modules"];

/// A call that ran, with what came of it.
struct RecordedCall {
    name: String,
    arguments: String,
    status: String,
    changes: Vec<FileChange>,
    verdict: Option<Verdict>,
    /// What it runs under now, or why it does not run.
    ruling: Result<Option<Permission>, String>,
}

pub(super) fn run(invocation: &Invocation, file: &Path) -> Result<Exit, Error> {
    let mut calls = recorded_calls(read(&invocation.environment.cwd.join(file))?);
    if calls.is_empty() {
        return Err(Error::usage(
            "the session has no edit and no command to replay",
            "record a session that changes a file or runs a command",
        ));
    }
    let workplace = invocation.workplace()?;
    workplace.project.check_mix()?;
    for call in &mut calls {
        call.ruling = ruling(invocation, &workplace, call)?;
    }
    let scratch = tempfile::tempdir()
        .map_err(|error| Error::file("create a copy in", &std::env::temp_dir(), &error))?;
    let place = ExecutorLocation {
        project_root: scratch.path().join("project"),
        state_dir: scratch.path().join("state"),
        ..invocation.tools_place(&workplace, &invocation.settings(None)?)
    };
    let root = &workplace.project.root;
    let mut hidden = invocation.checkpoints(&workplace).hidden;
    hidden.push(scratch.path().to_owned());
    copy(root, &place.project_root, &hidden).map_err(|error| Error::file("copy", root, &error))?;
    let starting = ToolHost::start(place)?;
    let found = to_end(async { replay(invocation, starting.ready().await?, &calls).await })?;
    let steps: Vec<_> = calls
        .iter()
        .map(|call| headline(&call.name, &call.arguments))
        .zip(found)
        .collect();
    let differing = steps
        .iter()
        .filter(|(_, differences)| !differences.is_empty())
        .count();
    let listed = steps
        .iter()
        .map(|(call, differences)| json!({"call": call, "differences": differences}));
    invocation.output.either(
        &json!({"calls": listed.collect::<Value>(), "differing": differing}),
        |theme| {
            let lines = steps
                .iter()
                .map(|(call, differences)| match differences.is_empty() {
                    true => format!("{} {}\n", theme.good("✓"), printable(call)),
                    false => format!(
                        "{} {}: {}\n",
                        theme.bad("✗"),
                        printable(call),
                        printable(&differences.join("; "))
                    ),
                });
            format!(
                "{}{differing} of {} calls differ",
                lines.collect::<String>(),
                steps.len()
            )
        },
    )?;
    Ok(if differing == 0 {
        Exit::Done
    } else {
        Exit::VerificationFailed
    })
}

/// Edits stay in the copy, but a command reaches the services that the person has granted: the policy decides it.
fn ruling(
    invocation: &Invocation,
    workplace: &Workplace,
    call: &RecordedCall,
) -> Result<Result<Option<Permission>, String>, Error> {
    let Some(deed) = deed_of_command(&call.name, &call.arguments) else {
        return Ok(Ok(None));
    };
    match rulings::permission(invocation, workplace, Door::Replay, deed) {
        Ok(permission) => Ok(Ok(Some(permission))),
        Err(Error::Refused {
            code: ErrorCode::PermissionDenied,
            message,
            ..
        }) => Ok(Err(message)),
        Err(error) => Err(error),
    }
}

/// `None` for an edit, and for a run of the project's own checks.
fn deed_of_command(name: &str, arguments: &str) -> Option<Deed> {
    let deed = Deed::of_call(name, arguments);
    deed.risks.contains(&Risk::Command).then_some(deed)
}

/// Gives the differences of each call.
async fn replay(
    invocation: &Invocation,
    mut host: ToolHost,
    calls: &[RecordedCall],
) -> Result<Vec<Vec<String>>, Error> {
    // the project may have the session's changes by now
    let at_first: BTreeMap<_, _> = calls
        .iter()
        .rev()
        .flat_map(|call| &call.changes)
        .map(|change| (&change.path, change))
        .collect();
    let (mut to_reset, mut found) = (Vec::from_iter(at_first.into_values()), Vec::new());
    for call in calls {
        // and a person may have edited between two calls
        for change in to_reset.drain(..).chain(&call.changes) {
            let arguments =
                json!({"files": [as_edit(&change.path, change.before.as_ref())], "verify": false});
            // this fails for a file that is so already
            crate::single_calls::call(
                &mut host,
                invocation,
                EditFiles::NAME,
                arguments.to_string(),
            )
            .await?;
        }
        let again = ToolCall {
            call_id: request_id(),
            name: call.name.clone(),
            arguments: call.arguments.clone(),
        };
        let outcome = match &call.ruling {
            Ok(None) => call_under(&mut host, invocation, again, Restrictions::default()).await?,
            Ok(Some(permission)) => {
                let offline = Restrictions {
                    hosts: Vec::new(),
                    ..permission.restrictions.clone()
                };
                let ended = call_to_its_end(&mut host, invocation, again, offline).await?;
                permission.report(invocation, &ended.0).await?;
                unless_interrupted(ended)?
            }
            Err(refusal) => denied(refusal),
        };
        found.push(differences(call, &outcome));
    }
    Ok(found)
}

fn differences(then: &RecordedCall, now: &ToolOutcome) -> Vec<String> {
    if then.status != now.status.as_str() {
        return vec![format!(
            "status was {} in the recording, now {}: {}",
            then.status,
            now.status.as_str(),
            now.output.trim_end()
        )];
    }
    let mut files = BTreeMap::<_, [_; 2]>::new();
    for change in &then.changes {
        files.entry(&change.path).or_default()[0] = Some(change.after.as_ref().map(Content::shown));
    }
    for change in &now.changes {
        files.entry(&change.path).or_default()[1] = Some(change.after.clone());
    }
    let files = files
        .into_iter()
        .filter(|(_, [then, now])| then != now)
        .map(|(path, _)| format!("{path} differs from the recording"));
    let [then, now] =
        [&then.verdict, &now.verdict].map(|verdict| verdict.iter().flat_map(|it| &it.steps));
    let steps = then
        .zip(now)
        .filter(|(then, now)| then.status != now.status);
    files
        .chain(steps.map(|(then, now)| {
            format!(
                "{} {} then, {} now: {}",
                now.name, then.status, now.status, now.detail
            )
        }))
        .collect()
}

fn recorded_calls(events: Vec<Event>) -> Vec<RecordedCall> {
    let mut intended = HashMap::new();
    events
        .into_iter()
        .filter_map(|event| match event {
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                ..
            } => {
                intended.insert(call_id, (name, arguments));
                None
            }
            // one without accesses never reached the tools
            Event::ToolCallFinished {
                call_id,
                status,
                output,
                changes,
                verdict,
                accesses,
                ..
            } if status != "denied" && !accesses.is_empty() => {
                let (mut name, mut arguments) = intended.remove(&call_id)?;
                if output.shown().contains(DECLINED)
                    || (name == RunSubtask::NAME && !changes.is_empty())
                {
                    let files: Value = changes
                        .iter()
                        .map(|it| as_edit(&it.path, it.after.as_ref()))
                        .collect();
                    (name, arguments) = (
                        EditFiles::NAME.to_owned(),
                        json!({"files": files}).to_string(),
                    );
                }
                let is_outside = [Commit::NAME, FetchPage::NAME].contains(&&*name);
                (effect_of(&name)? != Effect::Read && !is_outside).then_some(RecordedCall {
                    ruling: Ok(None),
                    name,
                    arguments,
                    status,
                    changes,
                    verdict,
                })
            }
            _ => None,
        })
        .collect()
}

fn as_edit(path: &str, content: Option<&Content>) -> Value {
    json!({"path": path, "content": content.map(Content::shown), "delete": content.is_none()})
}

const MAYBE_NEWER_HINT: &str =
    "if a newer version wrote the file, upgrade aiex; otherwise export the session again";

fn read(file: &Path) -> Result<Vec<Event>, Error> {
    let unread = |error| Error::file("read", file, &error);
    let refused = |why: &str, hint: &str| {
        Error::refused(
            ErrorCode::InvalidArgument,
            format!("{} cannot be replayed: {why}", file.display()),
            hint,
        )
    };
    let wrong = |why: &str| {
        refused(
            why,
            "create a session export with: aiex export session -o FILE",
        )
    };
    if fs::metadata(file).map_err(unread)?.len() > FILE_BYTES_MAX {
        return Err(refused(
            &format!("it has more than {FILE_BYTES_MAX} bytes"),
            "fork the session at an earlier event and export the fork",
        ));
    }
    let text =
        String::from_utf8(fs::read(file).map_err(unread)?).map_err(|_| wrong("it is not UTF-8"))?;
    let lines = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}')).into_iter();
    let lines: Vec<Value> = lines
        .collect::<Result<_, _>>()
        .map_err(|error| wrong(&error.to_string()))?;
    match lines.split_first() {
        Some((head, events)) if head["format"] == "aiex-session" && head["version"] == 1 => {
            if head["events"] != events.len() {
                return Err(wrong(&format!(
                    "it has {} of {} events",
                    events.len(),
                    head["events"]
                )));
            }
            events
                .iter()
                .map(|line| {
                    Event::received(line).ok_or_else(|| {
                        refused(
                            &format!("event {} cannot be parsed", line["seq"]),
                            MAYBE_NEWER_HINT,
                        )
                    })
                })
                .collect()
        }
        Some((head, _)) if head["format"] == "aiex-session" => Err(refused(
            "it is not a version 1 session export",
            MAYBE_NEWER_HINT,
        )),
        _ => Err(wrong("it is not a version 1 session export")),
    }
}

fn copy(from: &Path, to: &Path, hidden: &[std::path::PathBuf]) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        // Mix looks into a dependency's repository for its revision
        let is_dependency = from.parent().is_some_and(|parent| parent.ends_with("deps"));
        match entry.file_type()? {
            _ if hidden.contains(&source)
                || (!is_dependency && NOT_COPIED.iter().any(|name| source.ends_with(name))) => {}
            kind if kind.is_dir() => copy(&source, &target, hidden)?,
            kind if kind.is_symlink() => {
                std::os::unix::fs::symlink(fs::read_link(source)?, target)?;
            }
            kind if kind.is_file() => drop(fs::copy(source, target)?),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_policy_decides_all_code_that_a_call_brings_along() {
        for (name, arguments, is_decided) in [
            ("run_command", r#"{"argv": ["mix", "test"]}"#, true),
            ("evaluate", r#"{"code": "1"}"#, true),
            ("verify", r#"{"must_pass": ["make"]}"#, true),
            ("verify", "{}", false),
            ("write_file", r#"{"path": "a", "content": ""}"#, false),
        ] {
            let deed = super::deed_of_command(name, arguments);
            assert_eq!(deed.is_some(), is_decided, "{name} {arguments}");
        }
    }
}
