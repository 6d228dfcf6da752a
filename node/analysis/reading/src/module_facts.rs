//! What a file says about each module it defines.

use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, ParserUsed, Span};
use serde::{Deserialize, Serialize};

/// Everything one file yields. Serialisable, so that equal contents are analysed once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileAnalysis {
    pub path: String,
    pub size_bytes: u32,
    pub lines: u32,
    pub parser: ParserUsed,
    /// True when tree-sitter found an error or something missing.
    pub has_error: bool,
    pub modules: Vec<ModuleInfo>,
    pub chunks: Vec<Chunk>,
    pub calls: Vec<Call>,
    /// `</.name>` in templates: no calls, but they name what the tag before them calls.
    pub closing_tags: Vec<Call>,
    pub quoted: Vec<QuotedDirective>,
}

impl FileAnalysis {
    /// Whether the file is a template and no Elixir by itself.
    pub fn is_template(&self) -> bool {
        is_template_path(&self.path)
    }

    /// The call whose name, with its module, stands at a byte of the file's text.
    pub fn call_at(&self, text: &str, byte: usize) -> Option<&Call> {
        let is_part = |c: char| matches!(c, '.' | ':' | '_' | '@') || c.is_alphanumeric();
        let covers = |call: &&Call| {
            let (name, end) = (call.name_start_byte as usize, call.name_end_byte as usize);
            let before = text.get(..name).unwrap_or_default();
            let start = match before.ends_with('.') {
                true => before.trim_end_matches(is_part).len(),
                false => name,
            };
            name < end && start <= byte && byte <= end
        };
        self.calls.iter().find(covers)
    }

    /// Whether a module of the file is an exception.
    pub fn defines_exception(&self, module: &str) -> bool {
        self.chunks.iter().any(|chunk| {
            chunk.module == module
                && matches!(&chunk.kind, ChunkKind::Data { call } if call == "defexception")
        })
    }
}

/// Whether a path is that of a template: `show.html.heex`.
pub(crate) fn is_template_path(path: &str) -> bool {
    [".heex", ".eex", ".leex"]
        .iter()
        .any(|it| path.ends_with(it))
}

/// Whether the code graph reads a file: Elixir, or a template.
pub fn is_analysed(path: &str) -> bool {
    path.ends_with(".ex") || path.ends_with(".exs") || is_template_path(path)
}

/// How a module came to be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "form", rename_all = "snake_case")]
pub enum ModuleForm {
    Module,
    Protocol,
    /// `defimpl protocol, for: target`.
    Implementation {
        protocol: String,
        target: String,
    },
}

/// One module, with its lexical environment resolved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModuleInfo {
    pub name: String,
    pub form: ModuleForm,
    pub span: Span,
    pub doc: Doc,
    /// `use X, opts`: full name and the source text of the options.
    pub uses: Vec<Directive>,
    pub aliases: Vec<Alias>,
    pub imports: Vec<Directive>,
    pub requires: Vec<Directive>,
    pub behaviours: Vec<String>,
    /// `@name value` at module level, as source text, except docs, specs and types.
    pub attributes: Vec<Attribute>,
    /// Struct fields in order with the source text of their default, if the module has a struct.
    pub struct_fields: Option<Vec<StructField>>,
    pub types: Vec<TypeDef>,
    pub callbacks: Vec<TypeDef>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directive {
    pub module: String,
    pub options: String,
    pub line: u32,
}

/// A directive inside `quote`: it holds where the macro is used, not where it is written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotedDirective {
    /// Id of the chunk that quotes it; empty at module level.
    pub from_chunk: String,
    /// `alias`, `import`, `require` or `use`.
    pub keyword: String,
    /// The short name it gives, if it makes an alias.
    pub alias: Option<String>,
    pub directive: Directive,
}

/// `alias full, as: short`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alias {
    pub short: String,
    pub full: String,
    pub line: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attribute {
    pub name: String,
    pub value: String,
    pub line: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StructField {
    pub name: String,
    pub default: String,
}

/// `@type name(args) :: text`, `@callback name(args) :: text`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TypeDef {
    /// "type", "typep", "opaque", "callback", "macrocallback".
    pub kind: String,
    pub name: String,
    pub arity: u8,
    pub text: String,
    pub line: u32,
}

/// A call as written, resolved as far as one file allows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Id of the chunk the call stands in; empty at module or file level.
    pub from_chunk: String,
    /// Module the call stands in.
    pub from_module: String,
    /// Full module name after aliases; `None` for a local or imported call. Erlang modules as `:name`.
    pub module: Option<String>,
    pub function: String,
    pub arity: u8,
    /// Byte range of the function's name, for renames.
    pub name_start_byte: u32,
    pub name_end_byte: u32,
    pub line: u32,
    pub form: CallForm,
    /// It stands in quoted code: not the macro calls, but whoever uses it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub quoted: bool,
}

/// How the call is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallForm {
    Plain,
    /// `x |> f(y)`; the arity counts `x`.
    Piped,
    /// `&f/1` or `&Mod.f/1`.
    Capture,
    /// `defdelegate f(x), to: Mod`.
    Delegate,
    /// `{Mod, :f, [args]}` and `apply(Mod, :f, [args])`.
    ModuleFunctionArgs,
    /// `<.f …>` or `<Mod.f …>` in a template.
    Component,
    /// A call in an expression of a template.
    Template,
    /// No text shows it: the compiler saw it. Its name range is empty.
    Traced,
    /// A router leads requests to it: `get "/", Controller, :action`. Behind `resources` its name range is empty.
    Route,
    /// A supervisor has the module among its children and asks for its `child_spec/1`. Its name range is empty.
    Child,
    /// An Ecto schema belongs to another one, or has or embeds it, and reads its `__schema__/1`. Its name range is empty.
    Association,
    /// A declaration names the function, or its module: `plug :name`, `setup [:name]`, `plug Mod`. Behind a module its name
    /// range is empty.
    Named,
}

impl CallForm {
    /// Whether a library makes the call, because of what a module declares.
    pub fn is_declared(self) -> bool {
        matches!(
            self,
            Self::Route | Self::Child | Self::Association | Self::Named
        )
    }

    /// Whether an explanation has a place of its own for it.
    pub fn is_told_elsewhere(self) -> bool {
        self.is_declared() && self != Self::Named
    }
}
