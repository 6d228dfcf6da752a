//! An executor, a person and a node, with lines between them that deliver one message at a time. Every write is held to
//! the plans that somebody was shown and agreed to.

mod machine;

use crate::calls::{CallAction, Calls};
use crate::project_state::ProjectState;
use crate::tool_host::{HostEvent, HostRequest, Limits, Workbench};
use crate::{Approver, CallQuestion, PersonChoice};
use aiex_contract::{
    CallPlan, Content, Event, Participant, PlannedEffect, Recorded, SessionChange, Task, ToolCall,
    ToolOutcome, TurnEnd,
};
use aiex_proto::v1::ApprovalRequest;
use aiex_session::{
    Actor, Command, State, ToolCallIntent, ToolCallOutcome, decide, decide_change, decide_plan,
};
use aiex_tool_calls::content_hash;
use machine::{checkpoints, executor, hashed, model_is_asked, recorded};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) const PATHS: [&str; 4] = ["a.txt", "b.txt", "in/a.txt", "in/c.txt"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeKind {
    Recording,
    /// Of this release, in a cluster below feature level 4.
    BelowLevel,
    Earlier,
}

enum ToExecutor {
    Event(Event),
    Request(ApprovalRequest),
    Call(ToolCall),
    Host(HostEvent),
}

/// A path with the hashes before and after.
type Hashed = (String, Option<String>, Option<String>);

pub(super) struct Desk {
    place: tempfile::TempDir,
    node: NodeKind,
    pub(super) state: State,
    pub(super) events: Vec<Event>,
    /// Calls that the node has asked about, and those that it has handed over.
    asked: BTreeSet<String>,
    handed: BTreeSet<String>,
    calls: Calls,
    workbench: Workbench,
    pub(super) tools: aiex_tools::Executor,
    has_bases: bool,
    accepts_edits: bool,
    pub(super) warnings: Vec<String>,
    /// `PATH LINE` of the files that commands changed, each named and kept.
    pub(super) kept_lines: BTreeSet<String>,
    /// `PATH LINE` of what calls removed, even if the next one wrote it again.
    pub(super) removed_lines: BTreeSet<String>,
    state_directories: u32,
    to_executor: VecDeque<ToExecutor>,
    to_host: VecDeque<HostRequest>,
    to_node: VecDeque<CallAction>,
    pub(super) question: Option<Box<CallQuestion>>,
    /// The plans that were on the screen.
    pub(super) shown: Vec<PlannedEffect>,
    /// By call; each is used up by its write.
    agreed: Vec<(String, BTreeSet<Hashed>)>,
    pub(super) runs: usize,
    pub(super) writes: usize,
    pub(super) repeated: usize,
}

/// Each as `PATH LINE`.
pub(super) fn lines_of(files: &BTreeMap<&str, String>) -> BTreeSet<String> {
    files
        .iter()
        .flat_map(|(path, text)| text.lines().map(move |it| format!("{path} {it}\n")))
        .collect()
}

impl Desk {
    pub(super) fn new(node: NodeKind) -> Self {
        let place = tempfile::tempdir_in("/dev/shm")
            .or_else(|_| tempfile::tempdir())
            .unwrap();
        fs::create_dir(place.path().join("tree")).unwrap();
        let (calls, workbench, tools) = executor(place.path(), 0, false);
        let mut desk = Self {
            state: State::default(),
            events: Vec::new(),
            asked: BTreeSet::new(),
            handed: BTreeSet::new(),
            state_directories: 0,
            to_executor: VecDeque::new(),
            to_host: VecDeque::new(),
            to_node: VecDeque::new(),
            question: None,
            shown: Vec::new(),
            agreed: Vec::new(),
            runs: 0,
            writes: 0,
            repeated: 0,
            place,
            node,
            calls,
            workbench,
            tools,
            has_bases: false,
            accepts_edits: false,
            warnings: Vec::new(),
            kept_lines: BTreeSet::new(),
            removed_lines: BTreeSet::new(),
        };
        let (title, project, owner) = ("t".into(), "p".into(), "ana".into());
        desk.command(Command::CreateSession {
            title,
            project,
            owner,
            forked_from: None,
        });
        desk
    }

    pub(super) fn root(&self) -> PathBuf {
        self.place.path().join("tree")
    }

    pub(super) fn checkpoints(&self) -> aiex_checkpoints::Config {
        checkpoints(self.place.path())
    }

    pub(super) fn files(&self) -> BTreeMap<&'static str, String> {
        let read = |path| Some((path, fs::read_to_string(self.root().join(path)).ok()?));
        PATHS.into_iter().filter_map(read).collect()
    }

    pub(super) fn save(&self, path: &str, text: Option<&str>) {
        let file = self.root().join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        match text {
            Some(text) => fs::write(file, text).unwrap(),
            None => drop(fs::remove_file(file)),
        }
    }

    pub(super) fn model_asks(&mut self, calls: Vec<(&str, Value)>) {
        let head = self.state.head;
        if self.state.turn.is_none() {
            self.command(Command::StartTurn {
                request_id: format!("r{head}"),
                task: Task::ask("do"),
                model: "m".into(),
                workspace_id: String::new(),
            });
        }
        self.to_executor
            .push_back(ToExecutor::Event(model_is_asked()));
        let calls = (0..)
            .zip(calls)
            .map(|(number, (name, arguments))| ToolCallIntent {
                call_id: format!("c{head}-{number}"),
                tool_use_id: None,
                name: name.into(),
                arguments: arguments.to_string(),
            });
        self.command(Command::IntendToolCalls {
            calls: calls.collect(),
        });
    }

    pub(super) fn end_turn(&mut self) {
        let end = TurnEnd::Cancelled {
            reason: String::new(),
        };
        self.command(Command::FinishTurn { end });
    }

    /// The person answers what is on their screen.
    pub(super) fn answer(&mut self, choice: PersonChoice) {
        let Some(question) = self.question.take() else {
            return;
        };
        let mut files = hashed(question.plan.as_ref());
        match &choice {
            PersonChoice::Yes | PersonChoice::All => {}
            PersonChoice::Hunks(numbers) => {
                let hunks = (1..).zip(crate::hunks::hunks(&question.changes));
                let taken = Vec::from_iter(hunks.filter(|(number, _)| numbers.contains(number)));
                files.retain(|(path, ..)| taken.iter().any(|(_, hunk)| hunk.path == *path));
            }
            PersonChoice::Rule | PersonChoice::No | PersonChoice::Instead(_) => files.clear(),
        }
        self.agreed.push((question.call.call_id.clone(), files));
        self.calls.chosen(&question.call.call_id, choice).unwrap();
        self.act();
    }

    /// At another terminal, about the first call that waits; false when the node refuses it.
    pub(super) fn colleague_approves(&mut self, plan: Option<String>) -> bool {
        let mut open = self
            .state
            .turn
            .iter()
            .flat_map(|turn| &turn.open_tool_calls);
        let Some(call) = open.find(|it| it.approval.is_none()) else {
            return false;
        };
        let read = self.events.iter().find_map(|event| match event {
            Event::CallPlanned {
                digest, plan: text, ..
            } if Some(digest) == plan.as_ref() => {
                serde_json::from_str::<CallPlan>(&text.shown()).ok()
            }
            _ => None,
        });
        let call_id = call.call_id.clone();
        let is_taken = self.decide(call_id.clone(), true, plan, String::new());
        self.agreed.extend(
            read.filter(|_| is_taken)
                .map(|it| (call_id, hashed(Some(&it.effect)))),
        );
        is_taken
    }

    /// The program is killed with all that is on its way, and started again.
    pub(super) fn crash(&mut self, with_another_state_directory: bool) {
        self.state_directories += u32::from(with_another_state_directory);
        (self.calls, self.workbench, self.tools) = executor(
            self.place.path(),
            self.state_directories,
            self.accepts_edits,
        );
        if self.has_bases {
            self.tools.follow_session("s", 0).unwrap();
        }
        (self.to_executor, self.to_host, self.to_node, self.question) = Default::default();
        (self.asked, self.handed) = Default::default();
        self.events
            .iter()
            .for_each(|event| self.calls.earlier(event));
        self.commit(Vec::new());
    }

    pub(super) fn settle(&mut self) {
        assert!(
            (0..10_000).any(|_| !(0..3).any(|line| self.deliver(line))),
            "it goes in circles"
        );
    }

    /// Delivers the next message on one of three lines; false when there is none.
    pub(super) fn deliver(&mut self, line: u64) -> bool {
        match line {
            0 => self
                .to_executor
                .pop_front()
                .map(|it| self.executor_hears(it)),
            1 => self.to_host.pop_front().map(|it| self.host_serves(it)),
            _ => self.to_node.pop_front().map(|it| self.node_hears(it)),
        }
        .is_some()
    }

    fn executor_hears(&mut self, message: ToExecutor) {
        self.look_at_head();
        match message {
            ToExecutor::Event(event) => self.calls.event(&event).unwrap(),
            ToExecutor::Request(request) => self.calls.requested(request).unwrap(),
            ToExecutor::Call(call) => self.calls.called(call, "").unwrap(),
            ToExecutor::Host(HostEvent::Prepared(id, it)) => self.calls.prepared(&id, it),
            ToExecutor::Host(HostEvent::Outdated(id)) => self.calls.outdated(&id),
            ToExecutor::Host(HostEvent::Finished(it)) => self.calls.reply(&it.call_id, it.outcome),
            ToExecutor::Host(HostEvent::Offer(_)) => unreachable!("no check runs"),
        }
        self.act();
    }

    fn act(&mut self) {
        for action in self.calls.actions().unwrap() {
            match action {
                CallAction::Prepare(call, rules, is_auto_mode) => {
                    self.to_host
                        .push_back(HostRequest::Prepare(call, rules, is_auto_mode));
                }
                CallAction::Run(call, rules, prepared) => self
                    .to_host
                    .push_back(HostRequest::Run(call, rules, prepared)),
                CallAction::Ask(question) => {
                    self.shown.extend(question.plan.clone());
                    self.repeated += usize::from(question.is_repeated);
                    assert!(
                        self.question.replace(question).is_none(),
                        "two questions at once"
                    );
                }
                CallAction::Withdraw(_) => self.question = None,
                CallAction::Decided { .. } | CallAction::Refused { .. } => {}
                for_node => self.to_node.push_back(for_node),
            }
        }
    }

    fn host_serves(&mut self, request: HostRequest) {
        let run = match &request {
            HostRequest::Run(call, ..) => Some(call.call_id.clone()),
            _ => None,
        };
        let is_command =
            matches!(&request, HostRequest::Run(call, ..) if call.name == "run_command");
        let before = self.files();
        self.to_executor
            .extend(self.workbench.serve(request).map(ToExecutor::Host));
        let after = self.files();
        self.removed_lines
            .extend(&lines_of(&before) - &lines_of(&after));
        let hash = |files: &BTreeMap<_, String>, path| files.get(path).map(|it| content_hash(it));
        let changed = PATHS
            .into_iter()
            .filter(|path| before.get(path) != after.get(path));
        let changed = BTreeSet::from_iter(
            changed.map(|it| (it.to_owned(), hash(&before, it), hash(&after, it))),
        );
        self.runs += usize::from(run.is_some());
        if is_command
            && let Some(ToExecutor::Host(HostEvent::Finished(ran))) = self.to_executor.back()
        {
            for (path, text) in before
                .iter()
                .filter(|(path, text)| after.get(*path) != Some(text))
            {
                assert!(
                    self.has_kept(&ran.outcome, path, text),
                    "{path} is lost: {ran:?}"
                );
                self.kept_lines
                    .extend(text.lines().map(|it| format!("{path} {it}\n")));
            }
        } else if self.accepts_edits && changed.iter().all(|it| it.2.is_some()) {
            self.writes += usize::from(!changed.is_empty());
        } else if !changed.is_empty() {
            let call_id = run.expect("only a run writes");
            let agreed = self
                .agreed
                .iter()
                .position(|it| (&it.0, &it.1) == (&call_id, &changed));
            self.agreed
                .remove(agreed.expect("it wrote what nobody agreed to"));
            self.writes += 1;
        }
    }

    fn node_hears(&mut self, action: CallAction) {
        match action {
            CallAction::Offer(offer) => {
                assert_eq!(self.node, NodeKind::Recording);
                let events = decide_plan(&self.state, &offer.call_id, offer.plan_json, 0);
                if !events.is_empty() {
                    self.asked.remove(&offer.call_id);
                    self.handed.remove(&offer.call_id);
                }
                self.commit(events);
            }
            CallAction::Answer(it, plan) => {
                self.decide(it.call_id, it.granted, plan, it.reason);
            }
            CallAction::Reply(call_id, outcome) => self.command(Command::FinishToolCall {
                call_id,
                outcome: recorded(outcome),
            }),
            other => unreachable!("{other:?}"),
        }
    }

    fn decide(
        &mut self,
        call_id: String,
        granted: bool,
        plan: Option<String>,
        reason: String,
    ) -> bool {
        let change = match plan.filter(|_| granted) {
            Some(plan) => SessionChange::ApprovePlan {
                call_id,
                plan,
                reason,
            },
            None => SessionChange::Decide {
                call_id,
                granted,
                reason,
            },
        };
        let person = Participant {
            teams: Vec::new(),
            user: "ana".into(),
            roles: Vec::new(),
        };
        let Ok(events) = decide_change(&self.state, change, &person, 0) else {
            return false;
        };
        self.commit(events);
        if !granted {
            self.end_turn();
        }
        true
    }

    fn command(&mut self, command: Command) {
        let by = |actor| decide(&self.state, command.clone(), &actor);
        let events = by(Actor::Node).or_else(|_| by(Actor::User("ana".into())));
        self.commit(events.unwrap_or_default());
    }

    /// Appends, then asks and hands over as the agent does.
    fn commit(&mut self, events: Vec<Event>) {
        for recorded in Recorded::sequence(self.state.head, 0, "user:ana", events) {
            self.state.evolve(&recorded);
            self.to_executor
                .push_back(ToExecutor::Event(recorded.event.clone()));
            self.events.push(recorded.event);
        }
        for call in self
            .state
            .turn
            .iter()
            .flat_map(|turn| &turn.open_tool_calls)
        {
            let (call_id, name, arguments) = (
                call.call_id.clone(),
                call.name.clone(),
                call.arguments.clone(),
            );
            match &call.approval {
                None if self.asked.insert(call_id.clone()) => {
                    self.to_executor
                        .push_back(ToExecutor::Request(ApprovalRequest {
                            plan_json: call
                                .plan
                                .as_ref()
                                .map(|it| it.text.shown())
                                .unwrap_or_default(),
                            plan_digest: call
                                .plan
                                .as_ref()
                                .map(|it| it.digest.clone())
                                .unwrap_or_default(),
                            is_for_planner: self.node != NodeKind::Earlier,
                            records_plans: self.node == NodeKind::Recording,
                            arguments_json: arguments,
                            call_id,
                            name,
                            ..Default::default()
                        }));
                }
                Some(it) if it.granted && self.handed.insert(call_id.clone()) => {
                    self.to_executor.push_back(ToExecutor::Call(ToolCall {
                        call_id,
                        name,
                        arguments,
                    }));
                }
                _ => {}
            }
        }
    }
}
