//! A person's saves and commits between and during Aiex's steps, with undo and rewind: no line of theirs goes unshown.
//!
//! The seed is fixed; `PROPTEST_CASES=10000` runs more than the usual 256 histories.

use super::Project;
use super::fidelity::{Picture, picture};
use super::session::{Kind, Session};
use crate::{Author, Checkpoint, Plan, TakeBackScope};
use aiex_contract::{FileChange, Writers};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

/// The last one is ignored.
const PATHS: [&str; 5] = ["a", "b", "lib/c", "lib/deep/d", "local/e"];
const PERSON: &str = "person";

#[derive(Debug, Clone, Copy)]
enum Action {
    Insert(Index),
    Replace(Index),
    Delete,
    RenameTo(&'static str),
    Binary,
    Link,
    Executable,
}

type Act = (&'static str, Action);

#[derive(Debug, Clone)]
enum Move {
    Save(Act),
    Commit,
    /// With a save while it is verified.
    Edit(Act, Option<Act>),
    /// Each act is the person's or the command's.
    Command {
        is_watched: bool,
        acts: Vec<(bool, Act)>,
    },
    NextTurn,
    Undo,
    Rewind(Index, TakeBackScope),
    TakeLastBack,
}

fn acts(of_text: bool) -> impl Strategy<Value = Act> {
    let of_lines = prop_oneof![
        6 => any::<Index>().prop_map(Action::Insert),
        3 => any::<Index>().prop_map(Action::Replace),
        2 => Just(Action::Delete),
        2 => select(&PATHS[..4]).prop_map(Action::RenameTo),
    ];
    if of_text {
        return (select(&PATHS[..]), of_lines).boxed();
    }
    let other = select(&[Action::Binary, Action::Link, Action::Executable][..]);
    (select(&PATHS[..4]), prop_oneof![5 => of_lines, 1 => other]).boxed()
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let scopes = select(
        &[
            TakeBackScope::Own,
            TakeBackScope::Own,
            TakeBackScope::AlsoUnknown,
            TakeBackScope::WholeTree,
        ][..],
    );
    let during = prop::collection::vec((any::<bool>(), acts(false)), 1..4);
    let any_move = prop_oneof![
        4 => acts(false).prop_map(Move::Save),
        1 => acts(true).prop_map(Move::Save),
        1 => Just(Move::Commit),
        4 => (acts(true), prop::option::of(acts(false))).prop_map(|(act, save)| Move::Edit(act, save)),
        3 => (any::<bool>(), during).prop_map(|(is_watched, acts)| Move::Command { is_watched, acts }),
        3 => Just(Move::NextTurn),
        2 => Just(Move::Undo),
        2 => (any::<Index>(), scopes).prop_map(|(turn, scope)| Move::Rewind(turn, scope)),
        1 => Just(Move::TakeLastBack),
    ];
    prop::collection::vec(any_move, 4..20)
}

fn without_person(next: Move) -> Option<Move> {
    match next {
        Move::Save(_) | Move::Commit => None,
        Move::Edit(edit, _) => Some(Move::Edit(edit, None)),
        Move::Command { acts, .. } => Some(Move::Command {
            is_watched: true,
            acts: acts.into_iter().map(|(_, act)| (false, act)).collect(),
        }),
        other => Some(other),
    }
}

/// The text of a regular file.
fn text(project: &Project, path: &str) -> Option<String> {
    let is_link = project.config.root.join(path).is_symlink();
    project
        .read(path)
        .filter(|text| !is_link && !text.contains('\0'))
}

/// Every line that it writes is new. Gives the paths that it wrote.
fn act(project: &Project, (path, action): Act, line: &str) -> Vec<&'static str> {
    let place = project.config.root.join(path);
    let mut lines = Vec::from_iter(
        text(project, path)
            .unwrap_or_default()
            .lines()
            .map(str::to_owned),
    );
    if place.is_symlink() || matches!(action, Action::Delete | Action::Link) {
        fs::remove_file(&place).ok();
    }
    match action {
        Action::Insert(at) => lines.insert(at.index(lines.len() + 1), line.to_owned()),
        Action::Replace(at) if !lines.is_empty() => *at.get_mut(&mut lines) = line.to_owned(),
        Action::Replace(_) => lines.push(line.to_owned()),
        Action::Binary => lines = vec![line.to_owned(), "\0".to_owned()],
        Action::Delete => return vec![path],
        Action::Link => {
            symlink(line, &place).ok();
            return vec![path];
        }
        Action::Executable => {
            fs::set_permissions(&place, Permissions::from_mode(0o755)).ok();
            return vec![path];
        }
        Action::RenameTo(new) => {
            let target = project.config.root.join(new);
            let is_moved = target.symlink_metadata().is_err() && fs::rename(&place, target).is_ok();
            return if is_moved {
                vec![path, new]
            } else {
                vec![path]
            };
        }
    }
    project.write(path, &(lines.join("\n") + "\n"));
    vec![path]
}

fn texts(project: &Project) -> [Option<String>; 5] {
    PATHS.map(|path| text(project, path))
}

fn changed(project: &Project, before: [Option<String>; 5]) -> Vec<FileChange<String>> {
    let sides = PATHS.into_iter().zip(before).zip(texts(project));
    let all = sides.map(|((path, before), after)| FileChange {
        path: path.to_owned(),
        before,
        after,
    });
    all.filter(|it| it.before != it.after).collect()
}

fn lines_of_person(picture: &Picture) -> BTreeSet<(String, PathBuf)> {
    let mut all = BTreeSet::new();
    for (path, (_, bytes)) in picture {
        let text = String::from_utf8_lossy(bytes);
        let lines = text.lines().filter(|line| line.starts_with(PERSON));
        all.extend(lines.map(|line| (line.to_owned(), path.clone())));
    }
    all
}

struct History {
    session: Session,
    written: u32,
    /// The tree before each turn.
    before_turns: Vec<Picture>,
    /// The person's lines that have been there ever since they were written.
    standing: BTreeSet<String>,
    /// Lines that a take-back wrote while they also stood elsewhere, as when it restores only the old name of a renamed file.
    copies: BTreeSet<(String, PathBuf)>,
    last_take_back: Option<Checkpoint>,
}

impl History {
    fn new() -> Self {
        let session = Session::new();
        session.project.write(".git/HEAD", &"0".repeat(40));
        session.project.write(".gitignore", "/local\n");
        session.project.write("local/other", "");
        let mut standing = BTreeSet::new();
        for path in ["a", "lib/c"] {
            let lines = Vec::from_iter((0..6).map(|line| format!("{PERSON} {path} {line}")));
            session.project.write(path, &(lines.join("\n") + "\n"));
            standing.extend(lines);
        }
        Self {
            before_turns: vec![picture(&session.project.config.root)],
            session,
            written: 0,
            standing,
            copies: BTreeSet::new(),
            last_take_back: None,
        }
    }

    fn picture(&self) -> Picture {
        picture(&self.session.project.config.root)
    }

    fn line(&mut self, is_person: bool) -> String {
        self.written += 1;
        let line = format!(
            "{} {}",
            if is_person { PERSON } else { "aiex" },
            self.written
        );
        self.standing.insert(line.clone());
        line
    }

    fn play(&mut self, next: &Move) {
        let before = lines_of_person(&self.picture());
        match next {
            Move::Save(save) => {
                let line = self.line(true);
                act(&self.session.project, *save, &line);
            }
            Move::Commit => self
                .session
                .project
                .write(".git/HEAD", &format!("{:040}", self.written)),
            Move::Edit(edit, save) => self.edit(*edit, *save),
            Move::Command { is_watched, acts } => self.command(*is_watched, acts),
            Move::NextTurn => {
                self.session.turn += 1;
                self.before_turns.push(self.picture());
            }
            Move::Undo => {
                let (work, mut store) = (self.session.work(), self.session.project.at(0));
                let turn = store
                    .turn_to_undo(&work, TakeBackScope::Own)
                    .unwrap()
                    .unwrap_or(0);
                let plan = store.plan_undo(&work, turn, TakeBackScope::Own).unwrap();
                drop(store);
                assert!(plan.changes.iter().all(|it| it.takes_from == Author::Aiex));
                self.take_back(&plan);
            }
            Move::Rewind(turn, scope) => {
                let turn = turn.index(self.before_turns.len()) as u32 + 1;
                self.take_back(&self.session.rewind(turn, *scope));
            }
            Move::TakeLastBack => {
                let last = self.last_take_back.as_ref();
                let plan = last.map(|it| {
                    self.session
                        .project
                        .at(0)
                        .plan_return(it, TakeBackScope::Own)
                        .unwrap()
                });
                self.take_back(&plan.unwrap_or_default());
            }
        }
        let mut there = lines_of_person(&self.picture());
        if matches!(next, Move::Undo | Move::Rewind(..) | Move::TakeLastBack) {
            let originals = &(&before & &there) - &self.copies;
            let mut copies = &there - &originals;
            copies.retain(|(line, _)| originals.iter().any(|(found, _)| found == line));
            self.copies = copies;
        } else {
            // who deletes the original has deleted the line
            self.copies.retain(|it| there.remove(it));
        }
        self.standing
            .retain(|line| there.iter().any(|(found, _)| found == line));
    }

    fn edit(&mut self, edit: Act, save: Option<Act>) {
        let (line, saved) = (self.line(false), self.line(true));
        let project = &self.session.project;
        // an edit refuses what is no text
        if project.config.root.join(edit.0).symlink_metadata().is_ok()
            && text(project, edit.0).is_none()
        {
            return;
        }
        self.session.step(&[edit.0], |project| {
            let before = texts(project);
            act(project, edit, &line);
            let reported = changed(project, before);
            save.map(|save| act(project, save, &saved));
            (Kind::Edit, reported)
        });
    }

    fn command(&mut self, is_watched: bool, acts: &[(bool, Act)]) {
        let lines = Vec::from_iter(acts.iter().map(|(is_person, _)| self.line(*is_person)));
        self.session.step(&[], |project| {
            let before = texts(project);
            let (mut of_command, mut of_person) = (BTreeSet::new(), BTreeSet::new());
            let mut renames = Vec::new();
            for ((is_person, next), line) in acts.iter().zip(&lines) {
                let paths = act(project, *next, line);
                if *is_person || paths.iter().any(|path| of_person.contains(Path::new(path))) {
                    of_person.extend(paths.iter().map(PathBuf::from));
                }
                if !is_person {
                    renames.extend(paths.get(1).map(|new| (paths[0], *new)));
                    of_command.extend(
                        paths
                            .into_iter()
                            .flat_map(|it| Path::new(it).ancestors())
                            .map(PathBuf::from),
                    );
                }
            }
            for (old, new) in renames {
                if of_person.contains(Path::new(old)) {
                    of_person.insert(new.into());
                }
            }
            let writers = is_watched.then(|| Writers {
                alone: &of_command - &of_person,
                shared: &of_command & &of_person,
                has_gaps: false,
            });
            let mut reported = changed(project, before);
            reported.retain(|it| {
                writers
                    .as_ref()
                    .is_none_or(|seen| seen.may_have_written(it.path.as_ref()))
            });
            (Kind::Command(writers), reported)
        });
    }

    fn take_back(&mut self, plan: &Plan) {
        let root = self.session.project.config.root.clone();
        let before = self.picture();
        self.last_take_back = self.session.carry_out(plan).or(self.last_take_back.take());
        let after = self.picture();
        let planned = |path: &Path| {
            plan.changes
                .iter()
                .find(|it| root.join(&it.change.path) == path)
        };
        // a directory may be made for a file that comes back
        for path in before
            .keys()
            .chain(after.keys().filter(|it| it.is_symlink() || !it.is_dir()))
        {
            assert_eq!(
                before.get(path) != after.get(path),
                planned(path).is_some(),
                "{path:?} in {plan:?}"
            );
        }
        let kept = BTreeSet::from_iter(lines_of_person(&after).into_iter().map(|(line, _)| line));
        for (line, path) in lines_of_person(&before) {
            let is_shown = planned(&path).is_some_and(|it| it.takes_from != Author::Aiex);
            assert!(
                kept.contains(&line) || is_shown || !self.standing.contains(&line),
                "{line:?} of {path:?} is lost by {plan:?}"
            );
        }
    }
}

#[test]
fn a_restored_copy_may_go_again_after_the_person_overwrote_the_original() {
    let mut history = History::new();
    let acts = vec![(false, ("lib/c", Action::RenameTo("b")))];
    history.play(&Move::Command {
        is_watched: false,
        acts,
    });
    history.play(&Move::Undo);
    assert!(history.standing.contains("person lib/c 0"));
    let copy = text(&history.session.project, "lib/c").unwrap();
    assert_eq!(text(&history.session.project, "b").unwrap(), copy);
    history.play(&Move::Save(("b", Action::Binary)));
    history.play(&Move::TakeLastBack);
    assert_eq!(text(&history.session.project, "lib/c"), None);
    // nor is it gone for good
    history.play(&Move::TakeLastBack);
    assert_eq!(text(&history.session.project, "lib/c").unwrap(), copy);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_line_of_the_person_goes_without_being_shown_as_theirs(moves in moves()) {
        let mut history = History::new();
        for next in &moves {
            history.play(next);
        }
        history.take_back(&history.session.rewind(1, TakeBackScope::Own));
    }

    #[test]
    fn where_aiex_worked_alone_a_rewind_gives_the_first_tree_back(moves in moves()) {
        let mut history = History::new();
        for next in moves.into_iter().filter_map(without_person) {
            history.play(&next);
        }
        let plan = history.session.rewind(1, TakeBackScope::Own);
        history.take_back(&plan);
        prop_assert!(history.picture() == history.before_turns[0], "{plan:?}");
    }
}
