//! Whether a project has what a text names.

use super::Mention;
use crate::graph::CodeGraph;
use crate::mix_file::{is_mix_file, read_mix_file};
use aiex_reading::module_facts::{Call, Directive, FileAnalysis, ModuleForm, ModuleInfo};
use aiex_syntax::names::is_standard;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{call_name, parse, walk};
use std::collections::HashSet;

/// Most arguments of a function that is named without their number.
const ARITY_MAX: u8 = 20;
/// How far a module that is used by one that is used is followed.
const USES_MAX: usize = 3;

/// Modules whose `use` gives a module nothing public but [`CALLBACKS`] and names that begin with two underscores.
const QUIET: [&str; 28] = [
    "Agent",
    "Application",
    "Bitwise",
    "DynamicSupervisor",
    "Ecto.Migration",
    "Ecto.Schema",
    "ExUnit.Case",
    "ExUnit.CaseTemplate",
    "ExUnitProperties",
    "GenServer",
    "Mix.Project",
    "Mix.Task",
    "Phoenix.Channel",
    "Phoenix.Component",
    "Phoenix.Controller",
    "Phoenix.HTML",
    "Phoenix.LiveComponent",
    "Phoenix.LiveView",
    "Phoenix.Router",
    "Phoenix.Socket",
    "Phoenix.VerifiedRoutes",
    "PhoenixHTMLHelpers",
    "Plug.Builder",
    "Plug.ErrorHandler",
    "Plug.Router",
    "Supervisor",
    "Task",
    "Task.Supervisor",
];

/// Functions that behaviours and the compiler give to modules.
const CALLBACKS: [&str; 20] = [
    "action",
    "behaviour_info",
    "call",
    "child_spec",
    "code_change",
    "exception",
    "format_status",
    "handle_call",
    "handle_cast",
    "handle_continue",
    "handle_info",
    "impl_for",
    "impl_for!",
    "init",
    "message",
    "module_info",
    "start",
    "stop",
    "terminate",
    "to_string",
];

/// A project, and what its code says of the world outside.
pub(super) struct Judge<'a> {
    graph: &'a CodeGraph,
    sources: &'a dyn SourceText,
    /// First parts of names that only this project gives.
    own: HashSet<&'a str>,
    /// Modules that the code names, wherever they are from.
    named: HashSet<&'a str>,
    /// First parts of modules that the code names and the project does not define.
    outside: HashSet<&'a str>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(graph: &'a CodeGraph, sources: &'a dyn SourceText) -> Self {
        let shared = dependencies(graph, sources);
        let is_library = |file: &FileAnalysis| !file.path.ends_with(".exs");
        let own = graph
            .modules()
            .filter(|(info, file)| info.form == ModuleForm::Module && is_library(file))
            .map(|(info, _)| first(&info.name))
            .filter(|first| !is_standard(first) && !shared.contains(*first));
        let own: HashSet<&str> = own.collect();
        let named: HashSet<&str> = graph.files().flat_map(named_in).collect();
        let foreign = named.iter().filter(|name| graph.module(name).is_none());
        let outside = foreign
            .map(|name| first(name))
            .filter(|first| !own.contains(first));
        Self {
            outside: outside.collect(),
            graph,
            sources,
            own,
            named,
        }
    }

    pub(super) fn is_founded(&self, mention: Mention<'_>) -> bool {
        match mention {
            Mention::Place { path, line } => self.has_place(path, line),
            Mention::Name {
                module,
                function,
                arity,
            } => match self.meant(module) {
                None => true,
                Some(modules) => modules.iter().any(|module| {
                    self.has_module(module)
                        && function.is_none_or(|name| self.has_function(module, name, arity))
                }),
            },
        }
    }

    fn has_place(&self, path: &str, line: Option<u32>) -> bool {
        let path = path.trim_start_matches("./");
        let is_elsewhere = path.starts_with(['/', '.', '@']) || path.starts_with("deps/");
        // a name alone is no place: `user.ex` may stand for a kind of file
        if is_elsewhere || (line.is_none() && !path.contains('/')) {
            return true;
        }
        let ending = format!("/{path}");
        let mut files = self
            .graph
            .files()
            .filter(|file| file.path == path || file.path.ends_with(&ending))
            .peekable();
        if files.peek().is_none() {
            return self.sources.text(path).is_some();
        }
        // what no text shows as a call stands in line 0
        files.any(|file| line.is_none_or(|line| line <= file.lines))
    }

    /// The modules of the project that a name may mean, as people leave out what an alias does; `None` when it is outside.
    fn meant(&self, name: &str) -> Option<Vec<String>> {
        let first = first(name);
        if self.own.contains(first) || self.graph.module(name).is_some() {
            return Some(vec![name.to_owned()]);
        }
        if is_standard(first) || self.outside.contains(first) {
            return None;
        }
        let ending = format!(".{first}");
        let known = self.graph.modules().map(|(info, _)| &info.name);
        let full = known.filter(|known| known.ends_with(&ending));
        let full: Vec<String> = full
            .map(|known| format!("{known}{}", &name[first.len()..]))
            .collect();
        (!full.is_empty()).then_some(full)
    }

    /// A module, what the names of modules begin with, or what the code calls so: a process, a module of a dependency.
    fn has_module(&self, name: &str) -> bool {
        let inside = format!("{name}.");
        self.graph.module(name).is_some()
            || self.named.contains(name)
            || self
                .graph
                .modules()
                .any(|(info, _)| info.name.starts_with(&inside))
            || self.is_written(name)
    }

    fn is_written(&self, name: &str) -> bool {
        let ends =
            |rest: &str| !rest.starts_with(|next: char| next.is_alphanumeric() || next == '_');
        self.graph.files().any(|file| {
            let text = self.sources.text(&file.path).unwrap_or_default();
            let mut places = text.match_indices(name);
            places.any(|(at, _)| ends(&text[at + name.len()..]))
        })
    }

    fn has_function(&self, module: &str, name: &str, arity: Option<u8>) -> bool {
        let Some((info, file)) = self.graph.module(module) else {
            return true;
        };
        let defined = |name: &str| match arity {
            Some(arity) => self.graph.function(module, name, arity).is_some(),
            None => (0..=ARITY_MAX).any(|arity| self.graph.function(module, name, arity).is_some()),
        };
        // the mark may be the sentence's
        let bare = name.trim_end_matches(['?', '!']);
        let mut types = info.types.iter().chain(&info.callbacks);
        // a field or an attribute is named without a number
        let is_inside = || {
            let text = self.sources.text(&file.path).unwrap_or_default();
            defined(bare) || text.contains(bare)
        };
        defined(name)
            || (arity.is_none() && is_inside())
            || types.any(|it| it.name == name)
            || self.may_be_given(info, file, name)
            || self.is_called(module, name)
    }

    /// Functions that are defined by what the module uses, or in a loop.
    fn may_be_given(&self, info: &ModuleInfo, file: &FileAnalysis, name: &str) -> bool {
        let in_a_loop = || {
            let text = self.sources.text(&file.path).unwrap_or_default();
            text.contains("def unquote(") || text.contains("defdelegate unquote(")
        };
        name.starts_with("__")
            || CALLBACKS.contains(&name)
            || info.uses.iter().any(|it| !self.is_quiet(it, 0))
            || in_a_loop()
    }

    fn is_quiet(&self, used: &Directive, depth: usize) -> bool {
        let module = used.module.as_str();
        // with a backend it only brings macros; without one it makes a backend
        let translates = module == "Gettext" && used.options.contains("backend:");
        if translates || QUIET.contains(&module) {
            return true;
        }
        let Some((_, file)) = self.graph.module(module).filter(|_| depth < USES_MAX) else {
            return false;
        };
        let text = self.sources.text(&file.path).unwrap_or_default();
        let mut uses = file.quoted.iter().filter(|it| it.keyword == "use");
        !quotes_definitions(&text) && uses.all(|it| self.is_quiet(&it.directive, depth + 1))
    }

    /// What the code calls is not made up, whether it is there or not.
    fn is_called(&self, module: &str, name: &str) -> bool {
        let is_it = |call: &Call| call.module.as_deref() == Some(module) && call.function == name;
        self.graph.files().any(|file| file.calls.iter().any(is_it))
    }
}

/// Whether a text has a definition inside `quote`.
fn quotes_definitions(text: &str) -> bool {
    let tree = parse(text);
    let mut found = false;
    walk(tree.root(), |node| {
        if call_name(node, text) == Some("quote") {
            walk(node, |inner| {
                let defines = matches!(call_name(inner, text), Some("def" | "defdelegate"));
                found |= defines;
                !found
            });
        }
        !found
    });
    found
}

/// The namespaces that dependencies bring: `phoenix_html` shares `Phoenix` with others.
fn dependencies(graph: &CodeGraph, sources: &dyn SourceText) -> HashSet<String> {
    let files = graph.files().map(|file| file.path.as_str());
    let files = files.filter(|path| is_mix_file(path));
    let texts = files.filter_map(|path| sources.text(path));
    let names = texts.flat_map(|text| read_mix_file(&text).packages);
    let namespace = |name: String| {
        let first = name.split('_').next().unwrap_or_default();
        let (initial, rest) = first.split_at(first.len().min(1));
        format!("{}{rest}", initial.to_uppercase())
    };
    names.map(namespace).collect()
}

fn named_in(file: &FileAnalysis) -> impl Iterator<Item = &str> {
    let calls = file.calls.iter().filter_map(|call| call.module.as_deref());
    let directives = file.modules.iter().flat_map(|info| {
        let lists = [&info.uses, &info.imports, &info.requires];
        let used = lists.into_iter().flatten().map(|it| it.module.as_str());
        let aliases = info.aliases.iter().map(|it| it.full.as_str());
        let behaviours = info.behaviours.iter().map(String::as_str);
        used.chain(aliases).chain(behaviours)
    });
    calls.chain(directives)
}

fn first(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}
