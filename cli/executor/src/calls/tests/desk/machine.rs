//! The executor of a desk, and what is read of its plans and outcomes.

use super::*;

pub(super) fn executor(
    place: &Path,
    number: u32,
    accepts_edits: bool,
) -> (Calls, Workbench, aiex_tools::Executor) {
    let state = ProjectState::open(&place.join(format!("state-{number}"))).unwrap();
    let executor = aiex_tools::Executor::new(aiex_tools::Config {
        project_root: place.join("tree"),
        state_dir: state.tools_dir(),
        policy: aiex_tools::Policy {
            sandbox: Some(aiex_tools::sandbox::Tier::Unsandboxed),
            allow_unsandboxed: true,
            ..Default::default()
        },
        syntax: None,
        search_path: String::new(),
        variables: BTreeMap::new(),
    });
    let (name, executor) = (
        state.name().unwrap(),
        executor
            .unwrap()
            .keeping_checkpoints_in(Some(checkpoints(place))),
    );
    (
        Calls::new(
            Approver::new(state, false, true).in_mode(crate::SharedMode::new(if accepts_edits {
                crate::Mode::AcceptEdits
            } else {
                crate::Mode::Ask
            })),
            Limits::default(),
            false,
            name,
        ),
        Workbench::new(Arc::new(executor.clone()), Default::default()),
        executor,
    )
}

pub(super) fn checkpoints(place: &Path) -> aiex_checkpoints::Config {
    aiex_checkpoints::Config {
        root: place.join("tree"),
        store: place.join("checkpoints"),
        hidden: Vec::new(),
    }
}

pub(super) fn hashed(plan: Option<&PlannedEffect>) -> BTreeSet<Hashed> {
    let Some(PlannedEffect::Change { files }) = plan else {
        return BTreeSet::new();
    };
    files
        .iter()
        .map(|it| (it.path.clone(), it.before.clone(), it.after.clone()))
        .collect()
}

pub(super) fn recorded(outcome: ToolOutcome) -> ToolCallOutcome {
    let changes = outcome
        .changes
        .into_iter()
        .map(|it| aiex_contract::FileChange {
            path: it.path,
            before: it.before.map(Content::Inline),
            after: it.after.map(Content::Inline),
        });
    ToolCallOutcome {
        status: outcome.status.as_str().into(),
        output: Content::Inline(outcome.output),
        accesses: outcome.accesses,
        changes: changes.collect(),
        verdict: outcome.verdict,
    }
}

impl Desk {
    /// With bases for writes, as in a real turn.
    pub(crate) fn of_a_session(node: NodeKind, accepts_edits: bool) -> Self {
        let mut desk = Self {
            has_bases: true,
            accepts_edits,
            ..Self::new(node)
        };
        desk.crash(false);
        desk
    }

    pub(super) fn look_at_head(&mut self) {
        let head = aiex_project_files::Head::of(&self.root());
        self.warnings.extend(self.calls.head_is(head));
    }

    /// True when the outcome of a command shows or names a file, and its checkpoint has the earlier text.
    pub(super) fn has_kept(&self, outcome: &ToolOutcome, path: &str, text: &str) -> bool {
        let config = self.checkpoints();
        let store = aiex_checkpoints::Checkpoints::open(&config, 0).unwrap();
        let kept = store
            .file(store.list().unwrap().pop().unwrap().before, Path::new(path))
            .unwrap();
        outcome.accesses.iter().any(|it| it.path == path)
            && kept.is_some_and(|it| store.content(it).unwrap() == text.as_bytes())
    }
}

pub(super) fn model_is_asked() -> Event {
    let (turn, call_id, model, prompt_tokens, prompt_digest, shown, worked_ms) = Default::default();
    Event::ModelCallIntended {
        turn,
        call_id,
        model,
        prompt_tokens,
        prompt_digest,
        shown,
        worked_ms,
    }
}
