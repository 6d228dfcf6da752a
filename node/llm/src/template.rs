//! The system prompts: strict templates whose output depends on nothing but their context.
//!
//! An undefined variable is an error, a runaway template runs out of fuel, and equal contexts give
//! equal bytes, so that a provider's prompt cache stays warm. The built-in templates are files in
//! `templates/`; a cluster may put its own in their place, by name. What they may use is exactly
//! [`PromptContext`].
//!
//! Fuel does not bound memory. So only the built-in templates are parsed and rendered here; a cluster's own go as a
//! [`RenderJob`] to a renderer that the node provides, which can end a job without ending the node.

use crate::error::{Error, ErrorKind};
use aiex_session::Task;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

/// Steps a template may take; a built-in one takes a few hundred.
const FUEL: u64 = 50_000;
/// Most bytes of a rendered prompt.
const RENDERED_BYTES_MAX: usize = 1 << 20;

/// Most bytes of a template's source.
pub const TEMPLATE_BYTES_MAX: usize = 64 << 10;

const SOURCES: [(&str, &str); 6] = [
    ("elixir", include_str!("../templates/elixir.j2")),
    ("ask", include_str!("../templates/ask.j2")),
    ("explain", include_str!("../templates/explain.j2")),
    ("create_tests", include_str!("../templates/create_tests.j2")),
    (
        "create_module",
        include_str!("../templates/create_module.j2"),
    ),
    ("refactor", include_str!("../templates/refactor.j2")),
];

/// What a template may say about the project and the work. Empty text means unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromptContext {
    /// The Mix application, or the folder's name.
    pub project: String,
    /// As in `mix.exs`: `~> 1.14`.
    pub elixir_requirement: String,
    pub umbrella: bool,
    /// The file, module or function the task is about.
    pub target: String,
    /// What analysis found and the answer must stand on; one fact per line.
    pub facts: String,
    /// The kind of module to create, or what the person described.
    pub description: String,
    /// Whether files may be changed.
    pub may_edit: bool,
    /// Whether the model is told that it may write whole files into its answer: small ones do that best.
    pub whole_files: bool,
}

/// One template to render, with all that it may include.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderJob {
    /// The cluster's own templates by name; the others are built in.
    pub sources: BTreeMap<String, String>,
    pub name: String,
    /// The template is rendered once with each.
    pub contexts: Vec<PromptContext>,
}

impl RenderJob {
    /// Renders in this process, with no bound on its memory, time or stack.
    ///
    /// # Errors
    /// As [`Templates::render`].
    pub fn run_unbounded(&self) -> Result<Vec<String>, Error> {
        let environment = environment(self.sources.clone())?;
        let texts = self.contexts.iter();
        texts
            .map(|context| rendered(&environment, &self.name, context))
            .collect()
    }
}

type Renderer = Box<dyn Fn(&RenderJob) -> Result<Vec<String>, Error> + Send + Sync>;

/// The templates in force. Clones are the same.
#[derive(Clone)]
pub struct Templates(Arc<TemplateSet>);

struct TemplateSet {
    built_in: Environment<'static>,
    /// The sources that the cluster has put in the place of built-in ones, by name.
    own: RwLock<BTreeMap<String, String>>,
    renderer: OnceLock<Renderer>,
}

impl Templates {
    /// Starts with the built-in templates.
    ///
    /// # Errors
    /// [`ErrorKind::Template`] when the engine refuses its settings, which the tests exclude.
    pub fn built_in() -> Result<Self, Error> {
        Ok(Self(Arc::new(TemplateSet {
            built_in: environment(BTreeMap::new())?,
            own: RwLock::default(),
            renderer: OnceLock::new(),
        })))
    }

    /// Says what runs the cluster's own templates, which fail without it. Only the first call counts.
    pub fn render_own_with(
        &self,
        renderer: impl Fn(&RenderJob) -> Result<Vec<String>, Error> + Send + Sync + 'static,
    ) {
        self.0.renderer.get_or_init(|| Box::new(renderer));
    }

    /// The names that can be rendered.
    pub fn names() -> impl Iterator<Item = &'static str> {
        SOURCES.iter().map(|(name, _)| *name)
    }

    /// The source that is used where the cluster has none of its own.
    pub fn built_in_source(name: &str) -> Option<&'static str> {
        let mut sources = SOURCES.iter();
        sources
            .find(|(known, _)| *known == name)
            .map(|(_, source)| *source)
    }

    /// Checks that sources, by name, can stand in the place of the built-in ones: every template still renders, whatever is
    /// known of a project. Blocks.
    ///
    /// # Errors
    /// [`ErrorKind::Template`] with the reason, [`ErrorKind::Limit`] above [`TEMPLATE_BYTES_MAX`].
    pub fn check(&self, sources: &BTreeMap<String, String>) -> Result<(), Error> {
        for (name, source) in sources {
            if Self::built_in_source(name).is_none() {
                let known: Vec<_> = Self::names().collect();
                let error = Error::new(
                    ErrorKind::Template,
                    format!("there is no template {name:?}"),
                );
                return Err(error.with_hint(format!("templates are {}", known.join(", "))));
            }
            if source.len() > TEMPLATE_BYTES_MAX {
                return Err(too_large(name, TEMPLATE_BYTES_MAX));
            }
        }
        for name in Self::names() {
            self.run(&RenderJob {
                sources: sources.clone(),
                name: name.to_owned(),
                contexts: vec![PromptContext::default(), PromptContext::full()],
            })?;
        }
        Ok(())
    }

    /// Puts sources, by name, in the place of the built-in ones; names that are missing are built in again. What is being
    /// rendered ends as it began.
    pub fn replace(&self, sources: BTreeMap<String, String>) {
        *self.0.own.write().unwrap_or_else(PoisonError::into_inner) = sources;
    }

    /// The template of a task; undo needs no model and has none.
    pub const fn name_for(task: &Task) -> Option<&'static str> {
        match task {
            Task::Ask { .. } => Some("ask"),
            Task::Explain { .. } => Some("explain"),
            Task::CreateTests { .. } => Some("create_tests"),
            Task::CreateModule { .. } => Some("create_module"),
            Task::RenameFunction { .. } | Task::Refactor { .. } => Some("refactor"),
            Task::Undo { .. } => None,
        }
    }

    /// Renders a template. Blocks while the cluster has templates of its own.
    ///
    /// # Errors
    /// [`ErrorKind::Template`] for an unknown name, an undefined variable, no fuel left, or what the renderer refuses;
    /// [`ErrorKind::Limit`] for a result over 1 MiB.
    pub fn render(&self, name: &str, context: &PromptContext) -> Result<String, Error> {
        let sources = self
            .0
            .own
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        if sources.is_empty() {
            return rendered(&self.0.built_in, name, context);
        }
        let texts = self.run(&RenderJob {
            sources,
            name: name.to_owned(),
            contexts: vec![context.clone()],
        })?;
        Ok(texts.concat())
    }

    fn run(&self, job: &RenderJob) -> Result<Vec<String>, Error> {
        let renderer = self.0.renderer.get().ok_or_else(|| {
            let message = "this node cannot render the cluster's own templates";
            Error::new(ErrorKind::Template, message)
        })?;
        renderer(job)
    }
}

impl PromptContext {
    /// Every field set, to try a template with.
    fn full() -> Self {
        Self {
            project: "shop".to_owned(),
            elixir_requirement: "~> 1.14".to_owned(),
            umbrella: true,
            target: "Shop.Cart".to_owned(),
            facts: "a fact".to_owned(),
            description: "a description".to_owned(),
            may_edit: true,
            whole_files: true,
        }
    }
}

fn environment(sources: BTreeMap<String, String>) -> Result<Environment<'static>, Error> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_syntax(layout()?);
    environment.set_fuel(Some(FUEL));
    // Parsed when first used, so that a broken template does not fail those that do not include it.
    environment.set_loader(move |name| {
        let source = sources.get(name).map(String::as_str);
        Ok(source
            .or_else(|| Templates::built_in_source(name))
            .map(str::to_owned))
    });
    Ok(environment)
}

fn rendered(
    environment: &Environment<'static>,
    name: &str,
    context: &PromptContext,
) -> Result<String, Error> {
    let template = environment.get_template(name);
    let template = template.map_err(|error| broken(name, &error))?;
    let text = template.render(Value::from(Serde(context)));
    let text = text.map_err(|error| broken(name, &error))?;
    match text.len() > RENDERED_BYTES_MAX {
        true => Err(too_large(name, RENDERED_BYTES_MAX)),
        false => Ok(text),
    }
}

fn too_large(name: &str, limit_bytes: usize) -> Error {
    let limit = "template_bytes";
    let message = format!("template {name:?} or its output is over {limit_bytes} bytes");
    Error::new(ErrorKind::Limit { limit }, message)
}

/// A line that holds only a block leaves no trace.
fn layout() -> Result<SyntaxConfig, Error> {
    let built = SyntaxConfig::builder()
        .trim_blocks(true)
        .lstrip_blocks(true)
        .build();
    built.map_err(|error| broken("syntax", &error))
}

/// Names the innermost cause: an error in an included template is otherwise hidden by the include.
fn broken(name: &str, error: &minijinja::Error) -> Error {
    let mut cause: &dyn std::error::Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    Error::new(
        ErrorKind::Template,
        format!("template {name:?} cannot be rendered: {cause}"),
    )
}

#[cfg(test)]
mod tests;
