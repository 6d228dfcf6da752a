//! A session at a real directory: its steps leave checkpoints and events, as the executor's do.

use super::Project;
use crate::{Checkpoint, Evidence, Plan, SessionWork, TakeBackScope};
use aiex_contract::{
    BY_COMMAND_ALONE, Content, DURING_COMMAND, Event, FileAccess, FileChange, Writers,
};
use std::collections::BTreeSet;
use std::path::PathBuf;

pub(super) struct Session {
    pub(super) project: Project,
    pub(super) events: Vec<Event>,
    pub(super) turn: u32,
}

/// What kind of call a step is.
pub(super) enum Kind {
    Edit,
    Command(Option<Writers>),
}

impl Session {
    pub(super) fn new() -> Self {
        Self {
            project: Project::new(),
            events: Vec::new(),
            turn: 1,
        }
    }

    /// `work` changes the tree, and gives the texts that the call reports.
    pub(super) fn step(
        &mut self,
        named: &[&str],
        work: impl FnOnce(&Project) -> (Kind, Vec<FileChange<String>>),
    ) {
        let call_id = format!("call-{}", self.events.len());
        let named = BTreeSet::from_iter(named.iter().map(PathBuf::from));
        let begun = self.project.at(0).begin("", &call_id, &named).unwrap();
        let (kind, texts) = work(&self.project);
        let (mut accesses, mut writers) = (Vec::new(), None);
        if let Kind::Command(seen) = kind {
            accesses.push(access("execute", "sh", ""));
            for FileChange { path, .. } in &texts {
                let is_alone = seen
                    .as_ref()
                    .is_some_and(|it| it.alone.contains(&PathBuf::from(path)));
                accesses.push(access(
                    "write",
                    path,
                    if is_alone {
                        BY_COMMAND_ALONE
                    } else {
                        DURING_COMMAND
                    },
                ));
            }
            writers = seen;
        }
        let evidence = Evidence {
            git: None,
            texts: &texts,
            accesses: &accesses,
            writers: writers.as_ref(),
        };
        self.project.at(0).finish(&begun, evidence).unwrap();
        self.events.push(Event::ToolCallIntended {
            turn: self.turn,
            call_id: call_id.clone(),
            tool_use_id: None,
            awaits_plan: false,
            name: String::new(),
            arguments: String::new(),
        });
        let changes = texts.into_iter().map(|text| FileChange {
            path: text.path,
            before: text.before.map(Content::Inline),
            after: text.after.map(Content::Inline),
        });
        self.events.push(Event::ToolCallFinished {
            turn: self.turn,
            call_id,
            status: "ok".to_owned(),
            output: Content::Inline(String::new()),
            accesses,
            changes: changes.collect(),
            verdict: None,
        });
    }

    /// One call that writes texts, and deletes where there is none.
    pub(super) fn edit(&mut self, files: &[(&str, Option<&str>)]) {
        let named = Vec::from_iter(files.iter().map(|(path, _)| *path));
        self.step(&named, |project| {
            let texts = files.iter().map(|(path, text)| project.change(path, *text));
            (Kind::Edit, texts.collect())
        });
    }

    pub(super) fn work(&self) -> SessionWork {
        SessionWork::of(&self.events)
    }

    pub(super) fn rewind(&self, turn: u32, scope: TakeBackScope) -> Plan {
        self.project
            .at(0)
            .plan_rewind(&self.work(), turn, scope)
            .unwrap()
    }

    pub(super) fn carry_out(&self, plan: &Plan) -> Option<Checkpoint> {
        let restored = self.project.at(0).carry_out(plan, "", "").unwrap();
        assert_eq!(restored.left, []);
        restored.checkpoint
    }
}

impl Project {
    pub(super) fn change(&self, path: &str, text: Option<&str>) -> FileChange<String> {
        let before = self.read(path);
        match text {
            Some(text) => self.write(path, text),
            None => drop(std::fs::remove_file(self.config.root.join(path))),
        }
        FileChange {
            path: path.to_owned(),
            before,
            after: text.map(str::to_owned),
        }
    }
}

fn access(operation: &str, path: &str, reason: &str) -> FileAccess {
    FileAccess {
        operation: operation.to_owned(),
        path: path.to_owned(),
        decision: "allowed".to_owned(),
        reason: reason.to_owned(),
        size_bytes: 0,
    }
}
