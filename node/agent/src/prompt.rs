//! What a model is asked: system prompt, tools, rules and the conversation with what it was shown, within a budget.
//!
//! Deterministic in the session's state and the workspace: a repeated call sends the same bytes.

use crate::agent::Dependencies;
use crate::calls_in_text::as_written;
use crate::config::Tools;
use crate::offline_fallback;
use crate::prompt_context::{LookUp, Seen, ShownWith, take_standing};
use crate::proposed_tests::{self, Proposed};
use crate::session_actor::ModelFailure;
use aiex_context::{AssembleInput, Assembled, Budget, ProjectIndex, Rules, Tokenizer, assemble};
use aiex_llm::{ModelRequest, OFFLINE, Payer, ToolSpec};
use aiex_session::{ErrorCode, ExternalTool, Message, Shown, State, Task};
use std::sync::Arc;

/// A request ready to be sent, with what is recorded about it.
pub(crate) struct PreparedCall {
    pub(crate) request: ModelRequest,
    pub(crate) prompt_tokens: u64,
    /// BLAKE3 of system, tools and messages, lower-case hex.
    pub(crate) digest: String,
    /// What the turn's request stands with from this call on.
    pub(crate) shown: Vec<Shown>,
}

/// What one call is made from.
pub(crate) struct PromptInput {
    pub(crate) call_id: String,
    pub(crate) model: String,
    pub(crate) task: Task,
    pub(crate) workspace_id: String,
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
    pub(crate) external_tools: Vec<ExternalTool>,
}

impl PromptInput {
    /// The call the running turn makes next; `None` when no turn runs.
    pub(crate) fn of_turn(state: &State, call_id: String) -> Option<Self> {
        let turn = state.turn.as_ref()?;
        let mut call = Self {
            call_id,
            model: offline_fallback::speaker(turn).to_owned(),
            task: turn.task.clone(),
            workspace_id: turn.workspace_id.clone(),
            messages: state.messages.clone(),
            turn_begins: turn.first_message,
            project: state.project.clone(),
            payer: state.access.driver(&state.owner).to_owned(),
            shown: state.shown.clone(),
            is_first: turn.model_calls == 0,
            external_tools: state.external_tools.clone(),
        };
        let messages = state.turn_messages();
        call.turn_begins += offline_fallback::begins(turn, messages).unwrap_or(0);
        Some(match proposed_tests::of_turn(turn, messages) {
            None => call,
            Some(proposed) => call.judging(proposed),
        })
    }

    /// The same work, done by the offline engine with the tests that a model proposed.
    fn judging(mut self, by_model: Proposed) -> Self {
        if let Task::CreateTests { proposed, .. } = &mut self.task {
            *proposed = by_model.text;
        }
        OFFLINE.clone_into(&mut self.model);
        self.turn_begins += by_model.judged_from;
        self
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
    let (assembled, shown) = assembled(dependencies, &call)?;
    let prompt_tokens = u64::from(assembled.total_tokens);
    let messages = match limits.tools {
        Tools::None => as_written(assembled.messages),
        Tools::All | Tools::Few => assembled.messages,
    };
    let request = ModelRequest {
        model: call.model,
        system: assembled.system,
        messages,
        tools,
        output_tokens_max: limits.output_tokens_max,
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
    })
}

/// Puts the prompt of a call together, item by item, and gives what the turn's request is shown with from now on.
pub(crate) fn assembled(
    dependencies: &Dependencies,
    call: &PromptInput,
) -> Result<(Assembled, Vec<Shown>), ModelFailure> {
    let tokenizer = Tokenizer::o200k().map_err(context_failure)?;
    let limits = dependencies.limits_of(&call.model);
    let tools: Vec<String> = announced(limits.tools, &call.external_tools)
        .iter()
        .map(shown)
        .collect();
    let input = Input {
        call,
        tools: &tools,
        prompt_tokens: limits.prompt_tokens_max,
    };
    let begins = input.with(&call.shown, |input| aiex_context::begins(tokenizer, input));
    if !call.is_first && !call.shown.is_empty() {
        let assembled = input.after(&call.shown, begins, |input| assemble(tokenizer, input));
        return Ok((assembled.map_err(context_failure)?, Vec::new()));
    }
    let index = workspace(dependencies, &call.workspace_id)?;
    let look_up = LookUp {
        templates: &dependencies.templates,
        index: index.as_deref(),
        call,
        tokenizer,
        prompt_tokens: limits.prompt_tokens_max,
        seen: Seen::since(begins, &call.messages, &call.shown),
        tools: limits.tools,
    };
    let new = look_up.look()?;
    let mut shown = call.shown.clone();
    shown.insert(call.turn_begins, new.clone());
    let assembled = input.after(&shown, begins, |input| assemble(tokenizer, input));
    Ok((assembled.map_err(context_failure)?, new))
}

/// What all prompts of a call are assembled from.
struct Input<'a> {
    call: &'a PromptInput,
    tools: &'a [String],
    prompt_tokens: u32,
}

impl Input<'_> {
    fn with<T>(&self, shown: &ShownWith, run: impl Fn(&AssembleInput<'_>) -> T) -> T {
        self.after(shown, 0, run)
    }

    /// Rules that came before the message `begins` stand for all.
    fn after<T>(
        &self,
        shown: &ShownWith,
        begins: usize,
        run: impl Fn(&AssembleInput<'_>) -> T,
    ) -> T {
        let mut shown = shown.clone();
        let standing = take_standing(&mut shown, begins);
        let rules = standing.rules.as_ref();
        run(&AssembleInput {
            system: &standing.system,
            tools: self.tools,
            rules: rules.map(|(source, text)| Rules { source, text }),
            transcript: &self.call.messages,
            turn_begins: self.call.turn_begins,
            shown: &shown,
            budget: Budget {
                total_tokens: self.prompt_tokens,
            },
        })
    }
}

/// The tools that a task may use.
pub(crate) fn may_use(task: &Task, tool: &str) -> bool {
    let Some(effect) = aiex_tool_calls::effect_of(tool) else {
        return false;
    };
    match task {
        Task::Explain { .. } => effect == aiex_tool_calls::Effect::Read,
        Task::CreateTests { .. } => proposed_tests::may_use(tool),
        _ => true,
    }
}

/// The tools that a model is told of: the same for all tasks, so that all prompts begin alike.
fn announced(tools: Tools, external: &[ExternalTool]) -> Vec<ToolSpec> {
    let specs = match tools {
        Tools::All => aiex_tool_calls::specs(),
        Tools::Few => aiex_tool_calls::few_specs(),
        Tools::None => Vec::new(),
    };
    let spec = |spec: aiex_tool_calls::ToolSpec| ToolSpec {
        name: spec.name.to_owned(),
        description: spec.description.to_owned(),
        input_schema: spec.input_schema,
    };
    let external = external
        .iter()
        .filter(|_| tools == Tools::All)
        .cloned()
        .map(|tool| ToolSpec {
            name: tool.name,
            description: tool.description,
            input_schema: tool.input_schema,
        });
    specs.into_iter().map(spec).chain(external).collect()
}

/// The engine reads the task and the turn's own transcript; it has no window to fit.
fn for_offline(dependencies: &Dependencies, call: PromptInput) -> PreparedCall {
    let messages = call
        .messages
        .get(call.turn_begins..)
        .unwrap_or_default()
        .to_vec();
    let request = ModelRequest {
        model: call.model,
        system: String::new(),
        messages,
        tools: Vec::new(),
        output_tokens_max: dependencies.config.output_tokens_max,
        temperature: None,
        call_id: call.call_id,
        task: call.task,
        workspace_id: call.workspace_id,
        payer: Payer::default(),
        prompt_tokens: 0,
    };
    PreparedCall {
        prompt_tokens: 0,
        digest: digest(&request),
        request,
        shown: Vec::new(),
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

pub(crate) fn template_failure(error: aiex_llm::Error) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::Internal,
        message: error.message,
        hint: error.hint,
        retryable: false,
    }
}

pub(crate) fn refused(message: String, hint: String) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::InvalidArgument,
        message,
        hint,
        retryable: false,
    }
}

fn context_failure(error: aiex_context::Error) -> ModelFailure {
    use aiex_context::Error as E;
    let code = match &error {
        E::UnknownWorkspace { .. } => ErrorCode::NotFound,
        E::BudgetTooSmall { .. }
        | E::ContentTooLarge { .. }
        | E::TooManyFiles { .. }
        | E::Full { .. } => ErrorCode::LimitReached,
        E::ContentMissing { .. } | E::HashMismatch | E::PathRefused { .. } | E::NoPrompt { .. } => {
            ErrorCode::InvalidArgument
        }
        E::Tokenizer | E::File { .. } | E::Indexing { .. } => ErrorCode::Internal,
    };
    ModelFailure {
        code,
        message: error.to_string(),
        hint: error.hint().to_owned(),
        retryable: false,
    }
}
