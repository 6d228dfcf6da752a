//! `aiex undo`
//!
//! What goes back is planned here, where the files and their checkpoints are. Texts are then written by a turn, so that
//! the policy and the session see them; modes, links, binary files and directories by the store of checkpoints. That turn
//! is no part of the conversation: the model only gets a note with the names of the files.

mod git_state;
mod session_calls;

use super::checkpoints::with_store;
use super::restore_checkpoint::TakeBack;
use super::take_session::undo as of_take;
use crate::args::Undo;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Where};
use crate::present::take_back::{PlanView, Telling};
use crate::session_calls::{is_running, leave_note};
use crate::session_history::{RecentEvents, holds_turn, recent, since_turn};
use crate::theme::Theme;
use crate::turn::{self, Order, check_project};
use aiex_checkpoints::{
    Checkpoints, PathChange, Planned, Reason, SessionWork, TakeBackScope, TreeEntry,
};
use aiex_contract::{Event, Task, TurnEnd};
use aiex_executor::TurnReport;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::content_hash;
use aiex_tool_calls::edit::{Change, apply};
use aiex_tools::{GitUndo, WorkspacePath};
use serde_json::{Value, json};
pub(super) use session_calls::session_work;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Bytes of text in the call of an undo; the store puts back what is beyond.
const CALL_BYTES_MAX: usize = 6 << 20;

/// One undo of one session.
struct Undoing<'a> {
    invocation: &'a Invocation,
    args: &'a Undo,
    session_id: String,
    /// What the turn's unasked calls did in Git, if that is undone too.
    git: Option<GitUndo>,
}

pub(super) fn run(invocation: &Invocation, args: &Undo) -> Result<Exit, Error> {
    let mut undoing = Undoing {
        session_id: invocation.session_id(None)?,
        git: None,
        invocation,
        args,
    };
    let workplace = invocation.workplace()?;
    let scope = if args.also_unknown {
        TakeBackScope::AlsoUnknown
    } else {
        TakeBackScope::Own
    };
    let is_home = workplace.project.is_home(&invocation.environment);
    let hold_the_turn = |events: &[(u64, Event)]| {
        let work = SessionWork::of(events.iter().map(|(_, event)| event));
        let turn = match args.turn {
            _ if is_home => Some(u32::MAX),
            0 => with_store(invocation, |store| Ok(store.turn_to_undo(&work, scope)?))?,
            named => Some(named),
        };
        Ok(turn.is_some_and(|turn| holds_turn(events, turn)))
    };
    let RecentEvents {
        summary, events, ..
    } = invocation
        .call(async |client| recent(&client, &undoing.session_id, hold_the_turn).await)?;
    check_project(&summary, &workplace)?;
    let mut work = session_work(invocation, &events)?;
    if is_home || summary.state == "archived" {
        return turn::run(invocation, undoing.order(args.turn));
    }
    let turn = match args.turn {
        0 => with_store(invocation, |store| Ok(store.turn_to_undo(&work, scope)?))?,
        named => Some(named),
    };
    let (turn, git) = git_state::choose(invocation, &work, turn, args.turn == 0)?;
    if args.turn == 0
        && let Some(take) = of_take::last_take(invocation, &undoing.session_id, &events, turn)?
    {
        return of_take::run(invocation, &undoing.session_id, &take, args.change);
    }
    if args.turn == 0 {
        warn_of_later_changes(invocation, &work, turn)?;
    }

    match git {
        Some(GitUndo {
            obstacle: Some(obstacle),
            ..
        }) => invocation.output.warn(&format!(
            "what this turn did in Git stays, because {obstacle}"
        )),
        Some(git) => {
            work.undo_git_of(git.call_ids.clone());
            undoing.git = Some(git);
        }
        None => {}
    }
    undo_turn(&undoing, &events, &work, turn, scope, is_running(&summary))
}

/// Names what is newer than the `turn` that was chosen for the user, and stays.
fn warn_of_later_changes(
    invocation: &Invocation,
    work: &SessionWork,
    turn: Option<u32>,
) -> Result<(), Error> {
    let (output, after) = (&invocation.output, turn.unwrap_or(0));
    let (newest, lost, unknown) = with_store(invocation, |store| {
        Ok((
            store.list()?.pop(),
            store.lost_after(work, after)?,
            store.unknown_after(work, after)?,
        ))
    })?;
    let own_command = newest.filter(|it| {
        it.label.starts_with(aiex_tool_calls::RunCommand::NAME)
            && it.after != Some(it.before)
            && uuid::Uuid::parse_str(&it.call_id).is_ok()
    });
    if let Some(it) = own_command {
        output.warn(&format!("undo leaves the changes of your own last command; to take them back: aiex restore checkpoint {}", it.number));
    }
    for skipped in unknown {
        output.warn(&format!("turn {skipped} is skipped: Aiex cannot tell its changes from yours, as after a killed command; to see and revert them: aiex undo --turn {skipped} --also-unknown"));
    }
    if !lost.is_empty() {
        let names = aiex_checkpoints::named(&lost);
        output.warn(&format!("{names} cannot be restored: overwritten or deleted by a command, and over the limits for a copy"));
        if let Some(turn) = turn {
            output.warn(&format!("this undoes the earlier turn {turn}, the last one with changes that can be restored"));
        }
    }
    Ok(())
}

fn undo_turn(
    undoing: &Undoing<'_>,
    events: &[(u64, Event)],
    work: &SessionWork,
    turn: Option<u32>,
    scope: TakeBackScope,
    turn_runs: bool,
) -> Result<Exit, Error> {
    let (invocation, args) = (undoing.invocation, undoing.args);
    let is_outside = |text: &aiex_tools::FileChange| Path::new(&text.path).is_absolute();
    let turn = match turn {
        Some(turn)
            if (args.also_unknown || !work.is_undone(turn))
                && !work.texts(turn).any(is_outside) =>
        {
            turn
        }
        None if work.last_recorded().is_some() => {
            return undoing.failed(
                "no change of this session is left to undo",
                "a rewind already reverted the changes; if you have restored them since, name the turn with --turn",
            );
        }
        // the node says why there is nothing to undo
        other => return turn::run(invocation, undoing.order(other.unwrap_or(0))),
    };
    match TakeBack::plan(invocation, |store| store.plan_undo(work, turn, scope)) {
        Ok(planned) => {
            of_take::warn_of_unrecorded(
                invocation,
                &undoing.session_id,
                events,
                turn,
                &planned.plan,
            )?;
            undoing.as_planned(work, turn, planned, turn_runs)
        }
        // a project that is too large for checkpoints has only the session's record
        Err(Error::Refused {
            code: ErrorCode::LimitReached,
            ..
        }) => turn::run(invocation, undoing.order(turn)),
        Err(error) => Err(error),
    }
}

impl Undoing<'_> {
    fn as_planned(
        &self,
        work: &SessionWork,
        turn: u32,
        mut planned: TakeBack,
        turn_runs: bool,
    ) -> Result<Exit, Error> {
        planned.view.offer = format!("aiex undo --turn {turn} --also-unknown");
        if let Some(git) = &self.git {
            planned.view.also_undo_git(git.changes());
        }
        let (output, TakeBack { plan, view }) = (&self.invocation.output, &planned);
        if output.json {
            output.line(&view.document(json!({"type": "undo_plan", "turn": turn})))?;
        }
        let conflicts = plan
            .left
            .iter()
            .filter(|it| it.reason == Reason::ChangedSince);
        let conflicts = Vec::from_iter(
            conflicts.map(|it| it.path.display().to_string().escape_debug().to_string()),
        );
        if !conflicts.is_empty() {
            return self.failed(
                &format!("the files were not restored: {} changed since turn {turn}, and the changes cannot be merged", conflicts.join(", ")),
                &self.conflict_hint(work, turn)?,
            );
        }
        for remark in view.remarks(Theme::default()).lines() {
            output.warn(remark);
        }
        if self.git.is_some() {
            return self.without_turn(turn, planned, turn_runs);
        }
        if plan.changes.is_empty() {
            return self.failed(
                &format!("turn {turn} has no changes left to undo"),
                "`aiex show session` lists the turns and their changes; name one with --turn",
            );
        }
        let texts = with_store(self.invocation, |store| {
            text_edits(store, &plan.changes, work, turn)
        })?;
        if texts.is_empty() || work.is_undone(turn) {
            return self.without_turn(turn, planned, turn_runs);
        }
        if output.text {
            output.note(&view.changes_text(Telling::Ahead, output.side_theme));
        }
        let arguments =
            json!({"files": Vec::from_iter(texts.values()), "verify": false}).to_string();
        let named = if work.last_recorded() == Some(turn) {
            self.args.turn
        } else {
            turn
        };
        let (exit, is_carried_out) = turn::run_undo(self.invocation, self.order(named), arguments)?;
        if is_carried_out {
            self.finish(turn, planned, &texts)?;
        }
        Ok(exit)
    }

    /// A killed command of the turn itself may have written over its earlier edits.
    fn conflict_hint(&self, work: &SessionWork, turn: u32) -> Result<String, Error> {
        let wider = with_store(self.invocation, |store| {
            Ok(store.plan_undo(work, turn, TakeBackScope::AlsoUnknown)?)
        })?;
        Ok(
            if wider
                .left
                .iter()
                .any(|left| left.reason == Reason::ChangedSince)
            {
                format!(
                    "to revert this and all later turns, except in the conflicting files: aiex rewind session --turn {turn} --only code"
                )
            } else {
                format!(
                    "they changed while a command of that turn ran; if that was not you: aiex undo --turn {turn} --also-unknown"
                )
            },
        )
    }

    fn order(&self, turn: u32) -> Order {
        Order {
            notes: Vec::new(),
            task: Task::Undo { turn },
            place: Where::Session(self.session_id.clone()),
            model: None,
            change: self.args.change,
        }
    }

    /// The yes to the texts covers their modes and directories. Anything else is asked about.
    fn finish(
        &self,
        turn: u32,
        planned: TakeBack,
        texts: &BTreeMap<PathBuf, Value>,
    ) -> Result<(), Error> {
        let is_covered =
            |it: &Planned| texts.contains_key(&it.change.path) || it.change.is_of_directory();
        let mut plan = planned.plan;
        let mut rest = aiex_checkpoints::Plan::default();
        rest.changes
            .extend(plan.changes.iter().filter(|it| !is_covered(it)).cloned());
        let agreed =
            TakeBack::plan(self.invocation, |_| Ok(rest))?.ask(self.invocation, self.args.change);
        plan.changes.retain(|it| agreed.is_ok() || is_covered(it));
        let RecentEvents { events, .. } = self
            .invocation
            .call(async |client| since_turn(&client, &self.session_id, None).await)?;
        let call_id = events.iter().rev().find_map(|(_, event)| match event {
            Event::ToolCallIntended { call_id, .. } => Some(call_id.as_str()),
            _ => None,
        });
        let label = format!("undo turn {turn}");
        let mut restored = with_store(self.invocation, |store| {
            Ok(store.carry_out(&plan, &label, call_id.unwrap_or_default())?)
        })?;
        // the call has merged what was saved into those
        restored.left.retain(|it| !texts.contains_key(&it.path));
        // The turn has reported only the texts.
        let is_restored = |path: &&PathBuf| restored.left.iter().all(|left| left.path != **path);
        let others = plan.changes.iter().filter(|planned| !is_covered(planned));
        let others = Vec::from_iter(
            others
                .map(|planned| &planned.change.path)
                .filter(is_restored),
        );
        if !others.is_empty() && self.invocation.output.text {
            let names = aiex_checkpoints::named(&others);
            self.invocation
                .output
                .note(&format!("also restored: {names}"));
        }

        let mut view = PlanView::default();
        view.leave(&restored.left);
        for remark in view.remarks(Theme::default()).lines() {
            self.invocation.output.warn(remark);
        }
        agreed
    }

    /// For changes that the session's record does not have.
    fn without_turn(
        &self,
        turn: u32,
        mut planned: TakeBack,
        turn_runs: bool,
    ) -> Result<Exit, Error> {
        let (invocation, options) = (self.invocation, self.args.change);
        if turn_runs {
            return self.failed(
                "a turn is still running",
                "cancel it with: aiex cancel turn",
            );
        }
        if invocation.workplace()?.limits().read_only {
            return Err(Error::refused(
                ErrorCode::ApprovalDenied,
                "the files were not restored",
                "read_only is set in .aiex.toml",
            ));
        }
        planned.ask(invocation, options)?;
        let mut report = TurnReport::default();
        let mut telling = Telling::AheadWithPatches;
        if !options.dry_run {
            let note = self.note_for_model(&planned);
            invocation.call(async |client| leave_note(&client, &self.session_id, note).await)?;
            planned.carry_out(invocation, &format!("undo turn {turn}"))?;
            if let Some(git) = &self.git {
                git_state::carry_out(git, turn)?;
            }
            let changed = planned
                .plan
                .changes
                .iter()
                .map(|it| it.change.path.display().to_string());
            report.changed_files.extend(changed);
            telling = Telling::Done;
        }
        let result = result_line(Exit::Done, &TurnEnd::Completed, &report);
        invocation
            .output
            .either(&result, |theme| planned.view.changes_text(telling, theme))?;
        Ok(Exit::Done)
    }

    /// Names what an undo without a turn restores, and quotes no file.
    fn note_for_model(&self, planned: &TakeBack) -> String {
        let changes = planned.plan.changes.iter().map(|planned| &planned.change);
        let files = Vec::from_iter(
            changes
                .filter(|change| !change.is_of_directory())
                .map(|change| &change.path),
        );

        let mut note = "I undid the changes of an earlier request.".to_owned();
        if self.git.is_some() {
            note += " Git's commits, branches, stashes and index are as before that request.";
        }
        if !files.is_empty() {
            note += " Read these restored files again before you rely on them: ";
            note += &aiex_checkpoints::named(&files);
        }
        note
    }

    /// Ends as a turn that failed does.
    fn failed(&self, message: &str, hint: &str) -> Result<Exit, Error> {
        let (output, code) = (&self.invocation.output, ErrorCode::Conflict);
        let end = TurnEnd::Failed {
            code,
            message: message.to_owned(),
            hint: hint.to_owned(),
        };
        if output.json {
            output.document(&result_line(code.into(), &end, &TurnReport::default()))?;
        }
        output.failure(code.as_str(), message, hint);
        Ok(code.into())
    }
}

/// The changes that an edit makes byte for byte, as its arguments. Only of paths that the node's policy sees in the turn.
fn text_edits(
    store: &Checkpoints<'_>,
    changes: &[Planned],
    work: &SessionWork,
    turn: u32,
) -> Result<BTreeMap<PathBuf, Value>, Error> {
    let recorded = BTreeSet::from_iter(work.texts(turn).map(|text| Path::new(&text.path)));
    let is_there = BTreeSet::from_iter(
        changes
            .iter()
            .filter(|it| it.change.before.is_some())
            .map(|it| &*it.change.path),
    );
    let (mut edits, mut bytes) = (BTreeMap::new(), 0);
    for Planned { change, .. } in changes
        .iter()
        .filter(|it| recorded.contains(&*it.change.path))
    {
        let is_writable =
            WorkspacePath::parse(&change.path.to_string_lossy()).is_ok_and(|it| !it.is_protected());
        // a file or link may stand where its directory is to be
        let is_blocked =
            change.before.is_none() && change.path.ancestors().any(|it| is_there.contains(it));
        let edit = text_edit(store, change)?.filter(|_| is_writable && !is_blocked);
        bytes += edit
            .as_ref()
            .and_then(|it| it["content"].as_str())
            .map_or(0, str::len);
        edits.extend(
            edit.filter(|_| bytes <= CALL_BYTES_MAX)
                .map(|edit| (change.path.clone(), edit)),
        );
    }
    Ok(edits)
}

fn text_edit(store: &Checkpoints<'_>, change: &PathChange) -> Result<Option<Value>, Error> {
    let mut texts = [None, None];
    for (entry, text) in [&change.before, &change.after].into_iter().zip(&mut texts) {
        let bytes = entry
            .as_ref()
            .and_then(TreeEntry::content)
            .map(|id| store.content(id));
        *text = bytes
            .transpose()?
            .and_then(|bytes| String::from_utf8(bytes).ok());
        let is_text =
            |text: &String| !text.contains('\0') && text.len() as u64 <= aiex_tools::TEXT_BYTES_MAX;
        if entry.is_some() && !text.as_ref().is_some_and(is_text) {
            return Ok(None);
        }
    }
    let path = &change.path;
    Ok(match texts {
        [Some(now), None] => {
            Some(json!({"path": path, "delete": true, "expected_hash": content_hash(&now)}))
        }
        [None, Some(wanted)] => Some(json!({"path": path, "content": wanted})),
        [Some(now), Some(wanted)] => {
            // an edit keeps the line ends that the file has
            let is_exact =
                apply(&now, &Change::Whole(wanted.clone())).is_ok_and(|it| it.content == wanted);
            is_exact.then(
                || json!({"path": path, "content": wanted, "expected_hash": content_hash(&now)}),
            )
        }
        [None, None] => None,
    })
}

fn result_line(exit: Exit, end: &TurnEnd, report: &TurnReport) -> Value {
    let mut line = json!(report);
    line["type"] = "result".into();
    line["exit_code"] = exit.code().into();
    line["end"] = json!(end);
    line
}
