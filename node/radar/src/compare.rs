//! What two footprints mean for each other. A collision names only what our side changes or calls.

use crate::file_facts::{ChangedCall, ChangedFunction, analysis};
use crate::footprint::{Footprint, FootprintFile};
use crate::trial_merge::{TrialMerge, merge, on_our_base};
use aiex_graph::accepts;
use aiex_reading::module_facts::FileAnalysis;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

/// How somebody is told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Urgency {
    /// A warning for the person and the model.
    Conflict,
    /// A quiet line for the person.
    Overlap,
    /// On request.
    Caller,
}

/// The most urgent come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CollisionKind {
    SameLines,
    SameFile,
    CallsRemoved,
    RemovesCalled,
    AddedTwice,
    MigrationVersion,
    SameFunction,
    SpecChanged,
    CalleeChanged,
    CallerChanged,
}

/// One place where two working trees meet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Collision {
    pub kind: CollisionKind,
    pub path: String,
    /// A function, a module or a version; empty outside of them.
    pub name: String,
    pub line: u32,
    /// Path and line on their side: only for those who may watch it.
    pub theirs: (String, u32),
}

impl CollisionKind {
    pub const fn urgency(self) -> Urgency {
        match self {
            Self::SameLines
            | Self::SameFile
            | Self::CallsRemoved
            | Self::RemovesCalled
            | Self::AddedTwice
            | Self::MigrationVersion => Urgency::Conflict,
            Self::SameFunction | Self::SpecChanged => Urgency::Overlap,
            Self::CalleeChanged | Self::CallerChanged => Urgency::Caller,
        }
    }

    /// As in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SameLines => "same_lines",
            Self::SameFile => "same_file",
            Self::CallsRemoved => "calls_removed",
            Self::RemovesCalled => "removes_called",
            Self::AddedTwice => "added_twice",
            Self::MigrationVersion => "migration_version",
            Self::SameFunction => "same_function",
            Self::SpecChanged => "spec_changed",
            Self::CalleeChanged => "callee_changed",
            Self::CallerChanged => "caller_changed",
        }
    }
}

impl Collision {
    /// One sentence that does not say who the other side is.
    pub fn message(&self) -> String {
        let name = &self.name;
        let deed = match self.kind {
            CollisionKind::SameLines if name.is_empty() => {
                "changes the same or adjacent lines".to_owned()
            }
            CollisionKind::SameLines => format!("changes the same or adjacent lines, at {name}"),
            CollisionKind::SameFile => {
                "also changes this file, and one of you creates, moves or deletes it".to_owned()
            }
            CollisionKind::CallsRemoved => {
                format!("removes or renames {name}, or changes its arity; you add a call of it")
            }
            CollisionKind::RemovesCalled => {
                format!("adds a call of {name}, which your change removes")
            }
            CollisionKind::AddedTwice => format!("also adds {name}"),
            CollisionKind::MigrationVersion => {
                format!("also adds a migration with the version {name}")
            }
            CollisionKind::SameFunction => {
                format!("also changes {name}; the changes merge cleanly")
            }
            CollisionKind::SpecChanged => format!("changes the spec of {name}, which you call"),
            CollisionKind::CalleeChanged => format!("changes {name}, which you call"),
            CollisionKind::CallerChanged => format!("changes a caller of {name}"),
        };
        format!("another session of your team {deed}")
    }

    fn new(
        kind: CollisionKind,
        name: &impl ToString,
        ours: ChangedLine<'_>,
        theirs: ChangedLine<'_>,
    ) -> Self {
        Self {
            kind,
            path: ours.0.change.path.clone(),
            name: name.to_string(),
            line: ours.1,
            theirs: (theirs.0.change.path.clone(), theirs.1),
        }
    }

    /// The same as the other side sees it.
    fn mirrored(self) -> Self {
        let kind = if self.kind == CollisionKind::CallsRemoved {
            CollisionKind::RemovesCalled
        } else {
            CollisionKind::CallerChanged
        };
        let (path, line) = self.theirs;
        Self {
            kind,
            path,
            line,
            name: self.name,
            theirs: (self.path, self.line),
        }
    }
}

type ChangedLine<'f> = (&'f FootprintFile, u32);

/// Merges two footprints on trial. Gives the most urgent collision for each file and name.
pub fn compare(ours: &Footprint, theirs: &Footprint) -> Vec<Collision> {
    let parted = ours.since_common(theirs);
    let [ours, theirs] = parted.as_ref().map_or([ours, theirs], <[_; 2]>::each_ref);
    let mut found = Vec::new();
    for (origin, file) in &ours.files {
        if let Some(other) = theirs.files.get(origin) {
            found.extend(in_one_file(origin, file, other));
        }
    }
    found.extend(in_new_files(ours, theirs));
    found.extend(by_calls(ours, theirs));
    found.extend(by_calls(theirs, ours).into_iter().map(Collision::mirrored));
    found.sort();
    let mut seen = BTreeSet::new();
    found.retain(|it| seen.insert((it.path.clone(), it.name.clone())));
    found
}

fn in_one_file(origin: &str, ours: &FootprintFile, theirs: &FootprintFile) -> Vec<Collision> {
    let collision = |kind, name: String, line, their_line| {
        Collision::new(kind, &name, (ours, line), (theirs, their_line))
    };
    let (our, their) = (&ours.change, &theirs.change);
    let is_committed = || {
        our.before != their.before
            && our.path == their.path
            && (on_our_base(ours, theirs) == ours.before()
                || on_our_base(theirs, ours) == theirs.before())
    };
    let is_deleted = our.after.is_none() || their.after.is_none();
    let one_has_the_other = our.before != their.before
        && (our.before == their.after
            || our.after == their.before
            || our.before.is_none()
            || their.before.is_none());
    if (&our.path, &our.after) == (&their.path, &their.after)
        || one_has_the_other
        || !is_deleted && is_committed()
    {
        return Vec::new();
    }
    if is_deleted
        || our.before.is_none()
        || our.path != their.path && our.path != origin && their.path != origin
    {
        return vec![collision(CollisionKind::SameFile, String::new(), 1, 1)];
    }
    let merged = match merge(ours, theirs) {
        TrialMerge::Clean(text) => LazyCell::new(move || analysis(&our.path, Some(&text))),
        TrialMerge::Conflicts(places) => {
            return Vec::from_iter(places.into_iter().map(|(lines, their_line)| {
                let covers = |it: &&ChangedFunction| {
                    it.spans
                        .iter()
                        .any(|span| span.start_line < lines.end && lines.start <= span.end_line)
                };
                let function = ours
                    .facts
                    .added
                    .iter()
                    .chain(&ours.facts.edited)
                    .rfind(covers);
                collision(
                    CollisionKind::SameLines,
                    function
                        .map(|it| it.signature.to_string())
                        .unwrap_or_default(),
                    lines.start,
                    their_line,
                )
            }));
        }
    };
    let twice = in_both(&ours.facts.added, &theirs.facts.added)
        .filter(|(one, other)| clauses(&merged, one) > usize::from(one.clauses.max(other.clauses)));
    let edited = in_both(&ours.facts.edited, &theirs.facts.edited)
        .filter(|(one, other)| one.body_hash != other.body_hash);
    let all = twice
        .map(|it| (CollisionKind::AddedTwice, it))
        .chain(edited.map(|it| (CollisionKind::SameFunction, it)));
    let mut found = Vec::from_iter(all.map(|(kind, (one, other))| {
        collision(kind, one.signature.to_string(), one.line(), other.line())
    }));
    // one function with default arguments
    found.dedup_by_key(|it| it.line);
    found
}

/// Both lists are sorted. The highest arity comes first.
fn in_both<'f>(
    ours: &'f [ChangedFunction],
    theirs: &'f [ChangedFunction],
) -> impl Iterator<Item = (&'f ChangedFunction, &'f ChangedFunction)> {
    ours.iter().rev().filter_map(|one| {
        Some((
            one,
            &theirs[theirs
                .binary_search_by(|it| it.signature.cmp(&one.signature))
                .ok()?],
        ))
    })
}

fn clauses(file: &FileAnalysis, function: &ChangedFunction) -> usize {
    let wanted = &function.signature;
    let chunks = file
        .chunks
        .iter()
        .filter(|it| it.module == wanted.module && accepts(it, &wanted.name, wanted.arity));
    chunks.map(|it| usize::from(it.clauses)).sum()
}

/// A path, a module or a migration's version that two different files claim.
fn in_new_files(ours: &Footprint, theirs: &Footprint) -> Vec<Collision> {
    let taken = claims(theirs);
    Vec::from_iter(
        claims(ours)
            .into_iter()
            .filter_map(|(claim, (origin, place))| {
                let (their_origin, other) = *taken.get(&claim)?;
                let (our, their) = (&place.0.change, &other.0.change);
                let differs = if claim.0 == CollisionKind::SameFile {
                    our.after != their.after
                } else {
                    our.path != their.path
                };
                (origin != their_origin && differs)
                    .then(|| Collision::new(claim.0, &claim.2, place, other))
            }),
    )
}

/// Kind, scope and name, with the origin and the place of the file.
type UniqueNames<'f> = BTreeMap<(CollisionKind, &'f str, &'f str), (&'f str, ChangedLine<'f>)>;

fn claims(footprint: &Footprint) -> UniqueNames<'_> {
    let mut claims = UniqueNames::new();
    for (origin, file) in &footprint.files {
        let (path, at) = (&file.change.path, |line| (origin.as_str(), (&**file, line)));
        for (module, line) in &file.facts.new_modules {
            claims.insert((CollisionKind::AddedTwice, "", module), at(*line));
        }
        if file.change.before.is_none() || origin != path {
            claims.insert((CollisionKind::SameFile, path, ""), at(1));
            if let Some((folder, version)) = migration(path) {
                claims.insert((CollisionKind::MigrationVersion, folder, version), at(1));
            }
        }
    }
    claims
}

fn migration(path: &str) -> Option<(&str, &str)> {
    let (folder, name) = path.strip_suffix(".exs")?.rsplit_once('/')?;
    let version = name.split_once('_')?.0;
    (folder.ends_with("migrations") && version.parse::<u64>().is_ok()).then_some((folder, version))
}

/// As the calling side sees them.
fn by_calls(calling: &Footprint, called: &Footprint) -> Vec<Collision> {
    let (mut removed, mut edited) = (BTreeMap::new(), BTreeMap::new());
    for file in called.files.values() {
        removed.extend(
            file.facts
                .removed
                .iter()
                .map(|it| (&it.signature, (&**file, it))),
        );
        edited.extend(
            file.facts
                .edited
                .iter()
                .map(|it| (&it.signature, (&**file, it))),
        );
    }
    let added = LazyCell::new(|| &calling.added() | &called.added());
    let mut found = Vec::new();
    for (origin, file) in &calling.files {
        let merged = LazyCell::new(|| {
            called
                .files
                .get(origin)
                .map(|other| calls_after_merge(other, file))
        });
        let survives = |call: &ChangedCall| {
            merged.as_ref().is_none_or(|calls| {
                let module = call
                    .written_module
                    .clone()
                    .filter(|_| !file.change.path.ends_with(".heex"));
                calls.contains(&(module, call.target.name.clone(), call.target.arity))
            })
        };
        for call in &file.facts.calls {
            let collision =
                |kind, other| Collision::new(kind, &call.target, (file, call.line), other);
            if let Some((other, gone)) = removed.get(&call.target)
                && call.is_new
                && !(call.is_local && gone.works_locally)
                && !added.contains(&call.target)
                && survives(call)
            {
                found.push(collision(CollisionKind::CallsRemoved, (*other, gone.line)));
            } else if let Some((other, function)) = edited.get(&call.target) {
                let kind = if function.has_new_spec {
                    CollisionKind::SpecChanged
                } else {
                    CollisionKind::CalleeChanged
                };
                found.push(collision(kind, (*other, function.line())));
            }
        }
    }
    found
}

/// The side that removes a function may have changed an alias of the calling file, or the call itself.
fn calls_after_merge(
    removing: &FootprintFile,
    calling: &FootprintFile,
) -> BTreeSet<(Option<String>, String, u8)> {
    let TrialMerge::Clean(text) = merge(removing, calling) else {
        return BTreeSet::new();
    };
    let file = analysis(&calling.change.path, Some(&text));
    // a template alone does not know its aliases
    let has_modules = !file.is_template();
    file.calls
        .into_iter()
        .map(|it| (it.module.filter(|_| has_modules), it.function, it.arity))
        .collect()
}
