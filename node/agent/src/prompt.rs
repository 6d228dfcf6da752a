//! What a model is asked: system prompt, tools, rules and the conversation with what it was shown, within a budget.
//!
//! Deterministic in the session's state and the workspace: a repeated call sends the same bytes.

mod failures;

use crate::agent::Dependencies;
use crate::config::Tools;
use crate::learned_token_ratios::TokenRatio;
use crate::offline_fallback;
use crate::prompt_context::{LookUp, Seen, ShownWith, take_standing};
use crate::prompt_notes;
use crate::proposed_tests::{self, Proposed};
use crate::session_actor::ModelFailure;
use crate::session_memory::SessionMemory;
use crate::small_model::SmallModel;
use aiex_context::{
    AssembleInput, Assembled, Budget, Earlier, ProjectIndex, Rules, Tokenizer, assemble,
};
use aiex_llm::{ModelRequest, OFFLINE, Payer, ToolSpec};
use aiex_session::{
    Compaction, CompactionStrategy, ExternalTool, KeptConversation, Message, Shown, State,
    StopReason, Task,
};
use failures::context_failure;
pub(crate) use failures::{refused, template_failure};
use std::sync::{Arc, LazyLock};

/// A larger window is no reason to attach more.
const LOOKED_UP_FOR_TOKENS_MAX: u32 = 120_000;

/// A request ready to be sent, with what is recorded about it.
pub(crate) struct PreparedCall {
    pub(crate) request: ModelRequest,
    pub(crate) prompt_tokens: u64,
    /// BLAKE3 of system, tools and messages, lower-case hex.
    pub(crate) digest: String,
    /// What the turn's request stands with from this call on.
    pub(crate) shown: Vec<Shown>,
    /// `prompt_tokens` as our tokenizer counts them.
    pub(crate) counted_tokens: u64,
    pub(crate) compacted: Option<Compacted>,
    /// The next prompt will be compacted.
    pub(crate) is_full: bool,
}

/// A prompt, and what must be recorded for later ones to begin like it.
pub(crate) struct MadePrompt {
    pub(crate) assembled: Assembled,
    shown: Vec<Shown>,
    counted_tokens: u64,
    compacted: Option<Compacted>,
}

/// A compaction to record, and what it comes to, with its summary written already.
pub(crate) struct Compacted {
    pub(crate) compaction: Compaction,
    pub(crate) earlier: Arc<Earlier>,
    /// Its summary was written ahead of time.
    pub(crate) was_prepared: bool,
}

/// What one call is made from.
pub(crate) struct PromptInput {
    pub(crate) call_id: String,
    pub(crate) model: String,
    pub(crate) task: Task,
    pub(crate) workspace_id: String,
    /// What is kept of the messages before `messages`.
    pub(crate) earlier: Arc<Earlier>,
    pub(crate) messages: Vec<Message>,
    /// Index in `messages` of the running turn's prompt.
    pub(crate) turn_begins: usize,
    pub(crate) project: String,
    /// Whose budgets it uses: those of who drives.
    pub(crate) payer: String,
    /// What requests were shown with so far.
    pub(crate) shown: ShownWith,
    /// True until the first call of the turn is recorded: what its request is shown with is looked up then.
    pub(crate) is_first: bool,
    /// The last answer reached its output limit.
    pub(crate) was_cut_off: bool,
    pub(crate) external_tools: Vec<ExternalTool>,
}

impl PromptInput {
    /// True when its prompt needs the project's index.
    pub(crate) fn looks_up(&self) -> bool {
        self.is_first || self.shown.is_empty()
    }

    /// The call the running turn makes next; `None` when no turn runs.
    pub(crate) fn of_turn(state: &State, earlier: &Arc<Earlier>, call_id: String) -> Option<Self> {
        let (turn, messages) = (state.turn.as_ref()?, state.turn_messages());
        let (mut model, mut task) = (offline_fallback::speaker(turn), turn.task.clone());
        let mut engine_begins = offline_fallback::begins(turn, messages).unwrap_or(0);
        // the offline engine judges the tests that a model proposed
        if let Some(Proposed { text, judged_from }) = proposed_tests::of_turn(turn, messages) {
            if let Task::CreateTests { proposed, .. } = &mut task {
                *proposed = text;
            }
            model = OFFLINE;
            engine_begins += judged_from;
        }
        let conversation = if model == OFFLINE {
            KeptConversation {
                messages: messages.get(engine_begins..).unwrap_or_default().to_vec(),
                ..KeptConversation::default()
            }
        } else {
            state.conversation()
        };
        Some(Self {
            call_id,
            model: model.to_owned(),
            task,
            // others' commits may have come in since the turn began
            workspace_id: state
                .background
                .work
                .as_ref()
                .filter(|it| it.follows > 0)
                .map_or(&turn.workspace_id, |it| &it.request.workspace_id)
                .clone(),
            earlier: Arc::clone(earlier),
            messages: conversation.messages,
            turn_begins: conversation.turn_begins.unwrap_or_default(),
            project: state.project.clone(),
            payer: state.access.driver(&state.owner).to_owned(),
            shown: conversation.shown,
            is_first: turn.model_calls == 0,
            was_cut_off: turn.last_stop == Some(StopReason::MaxTokens),
            external_tools: state.external_tools.clone(),
        })
    }
}

/// Assembles a call. Blocks: it may build an index and counts tokens.
pub(crate) fn prepare(
    dependencies: &Dependencies,
    call: PromptInput,
) -> Result<PreparedCall, ModelFailure> {
    if call.model == OFFLINE {
        return Ok(for_offline(dependencies, call));
    }
    let limits = dependencies.limits_of(&call.model);
    let tools = announced(limits.tools, &call.external_tools);
    let MadePrompt {
        assembled,
        shown,
        counted_tokens,
        compacted,
    } = assembled(dependencies, &call)?;
    let prompt_tokens = u64::from(assembled.total_tokens);
    let mut messages = assembled.messages;
    if let Some(small) = SmallModel::of(limits.tools) {
        messages = small.transcript(messages);
    } else {
        prompt_notes::mark_repeats(&mut messages);
        if assembled.is_full {
            prompt_notes::ask_for_notes(&mut messages, limits.prompt_tokens_max);
        }
    }
    let spare = if call.was_cut_off {
        limits
            .prompt_tokens_max
            .saturating_sub(assembled.total_tokens)
    } else {
        0
    };
    let request = ModelRequest {
        wants_long_cache: false,
        model: call.model,
        system: assembled.system,
        messages,
        tools,
        output_tokens_max: limits
            .raised_output_tokens_max
            .min(limits.output_tokens_max.saturating_add(spare)),
        temperature: limits.temperature,
        call_id: call.call_id,
        task: call.task,
        workspace_id: call.workspace_id,
        payer: Payer {
            user: call.payer,
            project: call.project,
            token_id: None,
        },
        prompt_tokens,
    };
    Ok(PreparedCall {
        prompt_tokens,
        digest: digest(&request),
        request,
        shown,
        counted_tokens,
        compacted,
        is_full: assembled.is_full,
    })
}

/// Puts the prompt of a call together, item by item; it compacts the conversation when that is due.
pub(crate) fn assembled(
    dependencies: &Dependencies,
    call: &PromptInput,
) -> Result<MadePrompt, ModelFailure> {
    let frame = PromptFrame::of(dependencies, &call.model, &call.external_tools)?;
    let mut conversation = KeptConversation {
        messages: call.messages.clone(),
        shown: call.shown.clone(),
        turn_begins: Some(call.turn_begins),
    };
    let mut begins = frame.begins(&conversation, &call.earlier);
    let mut shown = Vec::new();
    if call.looks_up() {
        let index = workspace(dependencies, &call.workspace_id)?;
        let look_up = LookUp {
            templates: &dependencies.templates,
            index: index.as_deref(),
            call,
            tokenizer: frame.tokenizer,
            prompt_tokens: frame.counted_max.min(LOOKED_UP_FOR_TOKENS_MAX),
            now_unix_ms: dependencies.clock.now_unix_ms(),
            route_tokens_max: frame.tokens_max,
            seen: Seen::since(begins, &call.messages, &call.shown),
            tools: dependencies.limits_of(&call.model).tools,
        };
        shown = look_up.look()?;
        let with_request = conversation.shown.entry(call.turn_begins).or_default();
        with_request.extend_from_slice(&shown);
    }
    let due = frame.with(
        &conversation,
        &call.earlier,
        begins,
        aiex_context::due_compaction,
    );
    let mut compacted = None;
    if let Some(compaction) = due.filter(|_| dependencies.records_compactions()) {
        let earlier = Arc::new(call.earlier.after(&conversation, &compaction));
        conversation = conversation.compacted(compaction.kept_messages);
        begins = frame.begins(&conversation, &earlier);
        compacted = Some(Compacted {
            was_prepared: earlier.has_summary(compaction.summary_tokens_max),
            compaction,
            earlier,
        });
    }
    let earlier = compacted.as_ref().map_or(&call.earlier, |it| &it.earlier);
    let assembled = frame.with(&conversation, earlier, begins, assemble);
    let mut assembled = assembled.map_err(context_failure)?;
    let counted_tokens = u64::from(assembled.total_tokens);
    frame.ratio.apply(&mut assembled, frame.tokens_max);
    if let Some(Compacted { compaction, .. }) = &mut compacted {
        compaction.tokens_before = frame.ratio.estimate(compaction.tokens_before);
        compaction.tokens_after = assembled.total_tokens.into();
    }
    Ok(MadePrompt {
        assembled,
        shown,
        counted_tokens,
        compacted,
    })
}

/// Works out a compaction between two turns; `None` when it would save nothing. Blocks: it counts tokens.
pub(crate) fn compacted(
    dependencies: &Dependencies,
    SessionMemory { state, earlier, .. }: &SessionMemory,
    strategy: CompactionStrategy,
) -> Result<Option<Compacted>, ModelFailure> {
    let frame = PromptFrame::of(dependencies, &state.last_model, &state.external_tools)?;
    let conversation = state.conversation();
    let ask = |tokenizer, input: &AssembleInput<'_>| {
        aiex_context::asked_compaction(tokenizer, input, strategy)
    };
    let mut compaction = frame.with(&conversation, earlier, 0, ask);
    let earlier = Arc::new(earlier.after(&conversation, &compaction));
    let conversation = conversation.compacted(compaction.kept_messages);
    let after = frame.with(&conversation, &earlier, 0, aiex_context::whole_tokens);
    compaction.tokens_before = frame.ratio.estimate(compaction.tokens_before);
    compaction.tokens_after = frame.ratio.estimate(after);
    let saves = compaction.tokens_after < compaction.tokens_before;
    Ok(saves.then_some(Compacted {
        compaction,
        earlier,
        was_prepared: false,
    }))
}

/// Writes the summary that the next prompt will need, if any. Blocks: it counts tokens.
pub(crate) fn prepare_compaction(
    dependencies: &Dependencies,
    SessionMemory { state, earlier, .. }: &SessionMemory,
) {
    // the next prompt meets the same failure, and reports it
    if let Ok(frame) = PromptFrame::of(dependencies, &state.last_model, &state.external_tools) {
        frame.with(
            &state.conversation(),
            earlier,
            0,
            aiex_context::prepare_compaction,
        );
    }
}

/// What all prompts for a route have in common.
struct PromptFrame {
    tokenizer: Tokenizer,
    tools: Vec<String>,
    ratio: TokenRatio,
    /// In the model's tokens, and in ours.
    tokens_max: u32,
    counted_max: u32,
    compact_at_percent: u32,
}

impl PromptFrame {
    fn of(
        dependencies: &Dependencies,
        model: &str,
        external: &[ExternalTool],
    ) -> Result<Self, ModelFailure> {
        let (limits, ratio) = (
            dependencies.limits_of(model),
            dependencies.token_ratios.of(model),
        );
        Ok(Self {
            tokenizer: Tokenizer::o200k().map_err(context_failure)?,
            tools: announced(limits.tools, external)
                .iter()
                .map(shown)
                .collect(),
            ratio,
            tokens_max: limits.prompt_tokens_max,
            compact_at_percent: limits.compact_at_percent,
            counted_max: ratio.counted_max(limits.prompt_tokens_max),
        })
    }

    fn begins(&self, conversation: &KeptConversation, earlier: &Earlier) -> usize {
        self.with(conversation, earlier, 0, aiex_context::begins)
    }

    /// Rules that came before the message `begins` stand for all.
    fn with<T>(
        &self,
        conversation: &KeptConversation,
        earlier: &Earlier,
        begins: usize,
        run: impl FnOnce(Tokenizer, &AssembleInput<'_>) -> T,
    ) -> T {
        let mut shown = conversation.shown.clone();
        let standing = take_standing(&mut shown, begins);
        let rules = standing.rules.as_ref();
        let input = AssembleInput {
            system: &standing.system,
            tools: &self.tools,
            rules: rules.map(|(source, text)| Rules {
                source,
                text,
                prompt_tokens_max: self.tokens_max,
            }),
            earlier,
            transcript: &conversation.messages,
            turn_begins: conversation
                .turn_begins
                .unwrap_or(conversation.messages.len()),
            shown: &shown,
            budget: Budget {
                total_tokens: self.counted_max,
                compact_at_percent: self.compact_at_percent,
            },
        };
        run(self.tokenizer, &input)
    }
}

/// The tools that a task may use.
pub(crate) fn may_use(task: &Task, tool: &str) -> bool {
    let Some(effect) = aiex_tool_calls::effect_of(tool) else {
        return false;
    };
    if tool == aiex_tool_calls::RunSubtask::NAME {
        return task.ask_options().is_some_and(|it| it.subtask_of.is_none());
    }
    match task {
        Task::Ask { options, .. } if options.plan => {
            !effect.needs_approval() || tool == aiex_tool_calls::RunCommand::NAME
        }
        Task::Explain { .. } => effect == aiex_tool_calls::Effect::Read,
        Task::CreateTests { .. } => proposed_tests::may_use(tool),
        _ => true,
    }
}

/// The tools that a model is told of: the same for all tasks, so that all prompts begin alike.
fn announced(tools: Tools, external: &[ExternalTool]) -> Vec<ToolSpec> {
    static ALL: LazyLock<Vec<ToolSpec>> = LazyLock::new(|| for_requests(aiex_tool_calls::specs()));
    static FEW: LazyLock<Vec<ToolSpec>> =
        LazyLock::new(|| for_requests(aiex_tool_calls::few_specs()));
    let own: &[ToolSpec] = match tools {
        Tools::All => &ALL,
        Tools::Few => &FEW,
        Tools::None => &[],
    };
    let external = external
        .iter()
        .filter(|_| tools == Tools::All)
        .cloned()
        .map(|tool| ToolSpec {
            name: tool.name,
            description: tool.description,
            input_schema: tool.input_schema.into(),
        });
    own.iter().cloned().chain(external).collect()
}

fn for_requests(specs: Vec<aiex_tool_calls::ToolSpec>) -> Vec<ToolSpec> {
    Vec::from_iter(specs.into_iter().map(|spec| ToolSpec {
        name: spec.name.to_owned(),
        description: spec.description.to_owned(),
        input_schema: spec.input_schema.into(),
    }))
}

/// The engine reads the task and the turn's own transcript; it has no window to fit.
fn for_offline(dependencies: &Dependencies, call: PromptInput) -> PreparedCall {
    let request = ModelRequest {
        wants_long_cache: false,
        model: call.model,
        system: String::new(),
        messages: call.messages,
        tools: Vec::new(),
        output_tokens_max: dependencies.limits_of(OFFLINE).output_tokens_max,
        temperature: None,
        call_id: call.call_id,
        task: call.task,
        workspace_id: call.workspace_id,
        payer: Payer {
            user: call.payer,
            project: call.project,
            token_id: None,
        },
        prompt_tokens: 0,
    };
    PreparedCall {
        prompt_tokens: 0,
        digest: digest(&request),
        request,
        shown: Vec::new(),
        counted_tokens: 0,
        compacted: None,
        is_full: false,
    }
}

/// `None` for a session without a project: a model can still be asked.
fn workspace(
    dependencies: &Dependencies,
    workspace_id: &str,
) -> Result<Option<Arc<ProjectIndex>>, ModelFailure> {
    if workspace_id.is_empty() {
        return Ok(None);
    }
    let index = dependencies.workspaces.index(workspace_id);
    index.map(Some).map_err(context_failure)
}

fn shown(tool: &ToolSpec) -> String {
    format!("{} {} {}", tool.name, tool.description, tool.input_schema)
}

fn digest(request: &ModelRequest) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in [request.model.as_str(), request.system.as_str()] {
        hasher.update(part.as_bytes()).update(&[0]);
    }
    for tool in &request.tools {
        hasher.update(shown(tool).as_bytes()).update(&[0]);
    }
    for message in &request.messages {
        // a message always encodes; an empty digest part would only hide a difference
        hasher
            .update(&serde_json::to_vec(message).unwrap_or_default())
            .update(&[0]);
    }
    hasher.finalize().to_hex().to_string()
}
