//! `aiex serve hook`: notes the base when another agent starts, and gives the verdict when it wants to stop.
//!
//! It always exits with 0: to those agents, 2 means that the model has to go on.

use crate::args::ServeHook;
use crate::environment::now_unix_ms;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::integration::registry::{AgentRegistry, GuestSession};
use crate::integration::reply::{LastStop, StopReply, not_checked};
use crate::integration::verdicts::GuestTree;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_contract::{ErrorCode, Restrictions};
use serde::Deserialize;
use serde_json::{Value, json};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// An event has the model's last message.
const EVENT_BYTES_MAX: u64 = 16 << 20;

#[derive(Debug, Deserialize)]
struct GuestEvent {
    hook_event_name: GuestEventName,
    session_id: String,
    cwd: PathBuf,
    source: Option<String>,
}

#[derive(Debug, Deserialize)]
enum GuestEventName {
    SessionStart,
    Stop,
    #[serde(other)]
    Other,
}

struct HookCall<'h> {
    invocation: &'h Invocation,
    registry: AgentRegistry,
    event: GuestEvent,
    ends_unix_ms: i64,
}

pub(super) fn run(invocation: &Invocation, args: &ServeHook) -> Result<Exit, Error> {
    if invocation.environment.stdin_is_terminal {
        return Err(Error::usage(
            "this command is run by another agent",
            "set it up with: aiex create integration",
        ));
    }
    let replies = answer(invocation, args).unwrap_or_else(|error| vec![unchecked(&error)]);
    if !replies.is_empty() {
        crate::output::line_out(&document(&replies).to_string())?;
    }
    Ok(Exit::Done)
}

fn answer(invocation: &Invocation, args: &ServeHook) -> Result<Vec<StopReply>, Error> {
    let event = serde_json::from_reader(std::io::stdin().lock().take(EVENT_BYTES_MAX));
    let call = HookCall {
        invocation,
        event: event.map_err(|error| {
            Error::usage(
                format!("the hook's input is not an event: {error}"),
                "see: aiex doctor",
            )
        })?,
        registry: AgentRegistry::open(&invocation.environment, args.agent)?,
        ends_unix_ms: now_unix_ms() + i64::from(args.timeout) * 1_000,
    };
    match call.event.hook_event_name {
        GuestEventName::SessionStart => call.start().map(|()| Vec::new()),
        GuestEventName::Stop => call.stop(),
        GuestEventName::Other => Ok(Vec::new()),
    }
}

impl HookCall<'_> {
    fn start(&self) -> Result<(), Error> {
        if let Some(resumed) = self.registry.session(&self.event.session_id) {
            return self.registry.keep(&resumed);
        }
        self.registry.forget_old_sessions();
        // a conversation that goes on under a new id may have done anything
        let is_new = matches!(
            self.event.source.as_deref(),
            None | Some("startup" | "clear")
        );
        let session = GuestSession {
            began_unix_s: is_new.then(|| now_unix_ms() / 1_000),
            ..self.session()
        };
        self.registry.keep(&session)?;
        session
            .trees
            .keys()
            .filter(|_| is_new)
            .try_for_each(|root| self.tree(root)?.note_base(&session))
    }

    fn stop(&self) -> Result<Vec<StopReply>, Error> {
        let mut session = self.session();
        let mut replies = Vec::new();
        for (root, mut last) in session.trees.clone() {
            let mut reply = self
                .stop_in(&root, &session, &mut last)
                .unwrap_or_else(|error| Some(unchecked(&error)));
            if let Some(StopReply::Block(text) | StopReply::Tell(text)) = &mut reply
                && root != self.event.cwd
            {
                *text = format!("{}\nThe project is {}", text.trim_end(), root.display());
            }
            replies.extend(reply);
            session.trees.insert(root, last);
        }
        self.registry.keep(&session)?;
        replies.extend(self.unvisited_worktrees(&mut session));
        self.registry.keep(&session).map(|()| replies)
    }

    fn stop_in(
        &self,
        root: &Path,
        session: &GuestSession,
        last: &mut LastStop,
    ) -> Result<Option<StopReply>, Error> {
        let mut tree = self.tree(root)?;
        let Some(changes) = tree.changes(session)? else {
            *last = LastStop::default();
            return Ok(None);
        };
        let key = changes.key.clone();
        if std::mem::replace(&mut last.told, key.clone()) == key {
            return Ok(None);
        }
        let verdict = match tree.known_verdict(&key) {
            Some(verdict) => verdict,
            None => {
                let outcome = tree.verify(session, changes, Restrictions::default())?;
                outcome.verdict.ok_or_else(|| {
                    Error::refused(ErrorCode::Internal, outcome.output, "see: aiex doctor")
                })?
            }
        };
        Ok(Some(last.reply(&key, &verdict)))
    }

    /// The model may work in one without making it its directory. It may as well be the person's, so it is only named.
    fn unvisited_worktrees(&self, session: &mut GuestSession) -> Vec<StopReply> {
        let mut new = Vec::from_iter(
            session
                .trees
                .keys()
                .flat_map(|root| aiex_tools::other_worktrees(root)),
        );
        let is_visited = |root: &Path| {
            self.registry
                .sessions_since(session.began_unix_s.unwrap_or(0))
                .any(|other| other.trees.contains_key(root))
        };
        new.retain(|root| session.known_worktrees.insert(root.clone()) && !is_visited(root));
        let named = |root: &PathBuf| {
            StopReply::Tell(not_checked(
                &format!(
                    "the new worktree {}, as the agent never stopped in it",
                    root.display()
                ),
                "run there: aiex verify changes --since BRANCH",
            ))
        };
        new.iter().map(named).collect()
    }

    /// With the projects of the event's directory, and without those that are gone.
    fn session(&self) -> GuestSession {
        let here = self.registry.projects_at(&self.event.cwd);
        let mut session = self
            .registry
            .session(&self.event.session_id)
            .unwrap_or_default();
        session.id.clone_from(&self.event.session_id);
        if session.trees.is_empty() {
            session.known_worktrees.extend(
                here.iter()
                    .flat_map(|root| aiex_tools::other_worktrees(root)),
            );
        }
        session
            .trees
            .retain(|root, _| self.registry.projects_at(root).contains(root));
        for root in here {
            session.trees.entry(root).or_default();
        }
        session
    }

    fn tree(&self, root: &Path) -> Result<GuestTree<'_>, Error> {
        let left_ms = u64::try_from(self.ends_unix_ms - now_unix_ms()).unwrap_or(0);
        GuestTree::open(self.invocation, root, Duration::from_millis(left_ms))
    }
}

fn unchecked(error: &Error) -> StopReply {
    StopReply::Tell(not_checked(&error.to_string(), error.hint()))
}

fn document(replies: &[StopReply]) -> Value {
    let mut document = json!({});
    for reply in replies {
        let (field, text) = match reply {
            StopReply::Block(text) => {
                document["decision"] = "block".into();
                ("reason", text)
            }
            StopReply::Tell(text) => ("systemMessage", text),
        };
        document[field] = format!(
            "{}\n\n{}",
            document[field].as_str().unwrap_or_default(),
            printable(text)
        )
        .trim()
        .into();
    }
    document
}
