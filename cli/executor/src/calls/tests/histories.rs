//! Random histories: a model's edits and commands, a person's saves, answers, commits and branches, crashes, undo and
//! rewind; with ignored files, and with edits accepted.
//!
//! `AIEX_ROUNDS` and `AIEX_SEED` choose how many and which; `make test-approvals` runs 10,000.

use super::EVERY_NODE;
use super::desk::{Desk, PATHS, lines_of};
use crate::PersonChoice;
use aiex_checkpoints::{Checkpoints, SessionWork, TakeBackScope};
use aiex_contract::{Event, PlannedEffect};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

const STEPS: usize = 120;
/// A file of at most so many lines is one hunk.
const LINES_MAX: usize = 6;

struct RandomHistory {
    desk: Desk,
    random: u64,
    lines: usize,
    /// Lines that the person wrote and that nobody has removed.
    theirs: BTreeSet<String>,
    /// Those that a plan has shown as removed.
    shown_going: BTreeSet<String>,
    taken_back: usize,
    /// The files as the model last saw them, and every line that it has seen.
    views: BTreeMap<&'static str, String>,
    seen: BTreeSet<String>,
    accepts_edits: bool,
}

impl RandomHistory {
    fn below(&mut self, end: usize) -> usize {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % end
    }

    fn step(&mut self) {
        let open = self
            .desk
            .state
            .turn
            .as_ref()
            .map(|it| it.open_tool_calls.len());
        match self.below(40) {
            0..6 if open.unwrap_or(0) == 0 => {
                self.show_files();
                let calls = Vec::from_iter((0..=self.below(3)).map(|_| self.call()));
                self.desk.model_asks(calls);
            }
            0..14 => {
                for _ in 0..self.below(12) {
                    let line = self.below(3) as u64;
                    self.desk.deliver(line);
                }
            }
            14..19 => self.desk.settle(),
            19..27 => {
                let choice = [PersonChoice::No, PersonChoice::Hunks(vec![1])]
                    .into_iter()
                    .nth(self.below(10));
                self.desk.answer(choice.unwrap_or(PersonChoice::Yes));
            }
            27..33 => self.save(),
            33 => {
                let digests = self
                    .desk
                    .events
                    .iter()
                    .rev()
                    .filter_map(|event| match event {
                        Event::CallPlanned { digest, .. } => Some(digest.clone()),
                        _ => None,
                    });
                let digests = Vec::from_iter(digests);
                if let Some(digest) = digests.get(self.below(2)) {
                    self.desk.colleague_approves(Some(digest.clone()));
                }
            }
            34 | 35 => {
                let moves = self.below(4) == 0;
                self.desk.crash(moves);
            }
            36 if self.below(4) == 0 => self.commit(),
            36 | 37 => self.desk.end_turn(),
            _ => self.take_back(),
        }
    }

    /// Its prompt has some of the files; the others it remembers, or has never seen.
    fn show_files(&mut self) {
        for (path, text) in self.desk.files() {
            if self.below(3) > 0 {
                self.desk
                    .tools
                    .note_shown(path, &aiex_tool_calls::content_hash(&text), true);
                self.seen
                    .extend(text.lines().map(|it| format!("{path} {it}\n")));
                self.views.insert(path, text);
            }
        }
    }

    /// A text like the file's with a new line, in place of another one or beside them.
    fn rewritten(&mut self, path: &str, author: char) -> (String, String) {
        let files = if author == 'm' {
            self.views.clone()
        } else {
            self.desk.files()
        };
        let text = files.get(path).cloned().unwrap_or_default();
        let mut lines = Vec::from_iter(text.split_inclusive('\n'));
        if lines.len() >= LINES_MAX || (!lines.is_empty() && self.below(3) == 0) {
            lines.remove(self.below(lines.len()));
        }
        self.lines += 1;
        let new = format!("{author}{}.\n", self.lines);
        lines.insert(self.below(lines.len() + 1), &new);
        (lines.concat(), new.clone())
    }

    fn call(&mut self) -> (&'static str, Value) {
        let (path, other) = (PATHS[self.below(4)], PATHS[self.below(4)]);
        let (content, new) = self.rewritten(path, 'm');
        let old = content
            .lines()
            .find(|it| *it != new.trim_end())
            .unwrap_or("none");
        match self.below(7) {
            6 => {
                let scripts = [
                    format!("printf '{new}' > {path}"),
                    format!("/bin/rm {path}"),
                    "/bin/rm -r in".to_owned(),
                ];
                (
                    "run_command",
                    json!({"argv": ["/bin/sh", "-c", scripts[self.below(3)]]}),
                )
            }
            0 | 1 => ("write_file", json!({"path": path, "content": content})),
            // by its name alone
            2 => (
                "edit_file",
                json!({"path": path.trim_start_matches("in/"), "edits": [{"old": old, "new": new.trim_end()}]}),
            ),
            3 => (
                "edit_file",
                json!({"path": path, "edits": [{"old": old, "new": format!("{new}{old}")}]}),
            ),
            4 => (
                "edit_files",
                json!({"files": [{"path": path, "delete": true}]}),
            ),
            _ => (
                "edit_files",
                json!({"files": [{"path": path, "content": content}, {"path": other, "content": new}]}),
            ),
        }
    }

    fn save(&mut self) {
        let path = PATHS[self.below(4)];
        let (text, new) = self.rewritten(path, 'p');
        let deletes = self.below(10) == 0;
        self.desk.save(path, (!deletes).then_some(&text));
        self.theirs.insert(format!("{path} {new}"));
        self.theirs = &self.theirs & &self.present();
    }

    fn commit(&mut self) {
        let switch = format!("switch -qC branch-{}", self.below(2));
        for words in [
            "init -q --template=",
            "add -A",
            "commit -qm c --allow-empty",
            &switch,
        ] {
            let mut git = Command::new("git");
            git.args(["-c", "user.name=a", "-c", "user.email=a@example.org"])
                .args(words.split(' '));
            let ran = git
                .current_dir(self.desk.root())
                .env("GIT_CONFIG_GLOBAL", "/dev/null")
                .output();
            assert!(ran.expect("git is needed").status.success(), "git {words}");
        }
    }

    /// Undo or rewind; the person may save between its question and their yes.
    fn take_back(&mut self) {
        self.desk.settle();
        self.desk.end_turn();
        self.desk.settle();
        self.check();
        let (config, work) = (self.desk.checkpoints(), SessionWork::of(&self.desk.events));
        let turn = 1 + self.below(self.desk.state.turns as usize + 1) as u32;
        let mut store = Checkpoints::open(&config, crate::now_unix_ms()).unwrap();
        let plan = match self.below(2) {
            0 => store.plan_undo(&work, turn, TakeBackScope::Own),
            _ => store.plan_rewind(&work, turn, TakeBackScope::Own),
        };
        let plan = plan.unwrap();
        if self.below(3) == 0 {
            self.save();
        }
        self.taken_back += usize::from(!plan.changes.is_empty());
        store.carry_out(&plan, "", "").unwrap();
        let lost = &self.theirs - &self.present();
        assert!(lost.is_empty(), "taking back turn {turn} lost {lost:?}");
    }

    fn present(&self) -> BTreeSet<String> {
        lines_of(&self.desk.files())
    }

    /// A line of the person's goes by a command that names and keeps its file, or by a model that had seen it: with edits
    /// accepted, or after a plan has shown it going.
    fn check(&mut self) {
        let recorded = self.desk.events.iter().filter_map(|event| match event {
            Event::CallPlanned { plan, .. } => serde_json::from_str(&plan.shown()).ok(),
            _ => None,
        });
        for plan in recorded.chain(self.desk.shown.drain(..)) {
            let PlannedEffect::Change { files } = plan else {
                continue;
            };
            for file in files {
                let removed = file
                    .diff
                    .iter()
                    .flat_map(|it| it.lines())
                    .filter_map(|it| it.strip_prefix('-'));
                self.shown_going
                    .extend(removed.map(|it| format!("{} {it}\n", file.path)));
            }
        }
        let stayed = &self.present() - &std::mem::take(&mut self.desk.removed_lines);
        let lost = &self.theirs - &stayed;
        let by_edits = &lost - &self.desk.kept_lines;
        assert!(
            self.accepts_edits || by_edits.is_subset(&self.shown_going),
            "lost unseen: {lost:?}"
        );
        assert!(
            by_edits.is_subset(&self.seen),
            "the model had not seen {lost:?}"
        );
        self.theirs = &self.theirs - &lost;
    }
}

#[test]
fn every_write_was_agreed_to_and_nothing_of_the_person_is_lost_unseen() {
    let (count, first) = (aiex_soak::rounds(150), aiex_soak::seed(1));
    let (mut writes, mut repeated, mut taken_back, mut kept, mut moves) = (0, 0, 0, 0, 0);
    for seed in first..first + count {
        let mut history = RandomHistory {
            desk: Desk::of_a_session(
                EVERY_NODE[(seed % 5).saturating_sub(2) as usize],
                seed % 2 == 0,
            ),
            accepts_edits: seed % 2 == 0,
            views: BTreeMap::new(),
            seen: BTreeSet::new(),
            random: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15),
            lines: 0,
            theirs: BTreeSet::new(),
            shown_going: BTreeSet::new(),
            taken_back: 0,
        };
        let run = std::panic::AssertUnwindSafe(|| {
            history.desk.save(
                ".gitignore",
                [None, Some("a.txt\n"), Some("/in\n")][(seed % 3) as usize],
            );
            (0..4).for_each(|_| history.save());
            for _ in 0..STEPS {
                history.step();
                history.check();
            }
        });
        assert!(std::panic::catch_unwind(run).is_ok(), "AIEX_SEED={seed}");
        writes += history.desk.writes;
        kept += history.desk.kept_lines.len();
        moves += history.desk.warnings.len();
        repeated += history.desk.repeated;
        taken_back += history.taken_back;
    }
    println!(
        "{count} histories: {writes} writes, {repeated} questions put again, {taken_back} undos and rewinds, {kept} lines kept from commands, {moves} moves of HEAD"
    );
    assert!(count < 100 || (writes > 0 && repeated > 0 && taken_back > 0 && kept > 0 && moves > 0));
}
