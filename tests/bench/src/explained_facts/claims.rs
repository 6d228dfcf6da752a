//! Statements of an explanation, read back from their text.

use aiex_analysis::{Chunk, ChunkKind, CodeGraph, Explanation, Fact, FunctionKind, Target};

/// A function as people write it: its module, its name, how many arguments.
pub(super) type Function = (String, String, u8);

/// What is said, in a form that can be looked up.
#[derive(Debug)]
pub(super) enum Claim {
    /// There is a public function or macro.
    Public(Function),
    /// Its documentation has these words; `None`: it has no documentation.
    Documented(Function, Option<String>),
    Spec(Function),
    Behaviour(String, String),
    Callback(Function),
    Field(String, String),
    /// Somebody in a module, or one function of it, calls a function.
    Call(String, Option<(String, u8)>, Function),
}

impl Claim {
    pub(super) const fn kind(&self) -> &'static str {
        match self {
            Self::Public(_) => "public functions",
            Self::Documented(..) => "documentation",
            Self::Spec(_) => "specs",
            Self::Behaviour(..) => "behaviours",
            Self::Callback(_) => "callbacks",
            Self::Field(..) => "fields",
            Self::Call(..) => "calls",
        }
    }

    /// The module whose code shows it.
    pub(super) fn module(&self) -> &str {
        match self {
            Self::Public((module, ..))
            | Self::Documented((module, ..), _)
            | Self::Spec((module, ..))
            | Self::Callback((module, ..))
            | Self::Behaviour(module, _)
            | Self::Field(module, _)
            | Self::Call(module, ..) => module,
        }
    }
}

/// Everything in an explanation that the compiler can confirm or deny.
pub(super) fn of(graph: &CodeGraph, target: &Target, explanation: &Explanation) -> Vec<Claim> {
    let (module, function) = match target {
        Target::Module { name } => (name, None),
        Target::Function {
            module,
            name,
            arity,
        } => (module, Some((name.clone(), *arity))),
        _ => return Vec::new(),
    };
    let mut claims = Vec::new();
    for section in &explanation.sections {
        // the compiler sees a quoted call where the code made of it is compiled, and no call in `{Mod, :fun, args}`
        let unseen = ["in quoted code", "through an MFA"];
        let plain = |fact: &&Fact| !unseen.iter().any(|how| fact.text.contains(how));
        for fact in section.facts.iter().filter(plain) {
            match (section.title.as_str(), &function) {
                ("Role", _) => role(module, fact, &mut claims),
                ("Public functions", _) => interface(graph, module, fact, &mut claims),
                ("Calls" | "Uses", _) => calls(graph, module, function.as_ref(), fact, &mut claims),
                ("Called by" | "Used by", _) => {
                    callers(graph, module, function.as_ref(), fact, &mut claims);
                }
                _ => {}
            }
        }
    }
    claims
}

fn role(module: &str, fact: &Fact, claims: &mut Vec<Claim>) {
    let text = fact.text.as_str();
    if text.starts_with("It implements the behaviour") {
        let behaviour = |it: &str| Claim::Behaviour(module.to_owned(), it.to_owned());
        claims.extend(quoted(text).map(behaviour));
    } else if text.starts_with("It is a behaviour with the callbacks") {
        let (callbacks, _) = text.split_once(';').unwrap_or((text, ""));
        let functions = quoted(callbacks).filter_map(|it| named(module, it));
        claims.extend(functions.map(Claim::Callback));
    } else if text.starts_with("It defines a struct") || text.starts_with("It defines an exception")
    {
        let field = |it: &str| {
            let (name, _) = it.split_once(':').unwrap_or((it, ""));
            Claim::Field(module.to_owned(), name.to_owned())
        };
        claims.extend(quoted(text).map(field));
    }
}

fn interface(graph: &CodeGraph, module: &str, fact: &Fact, claims: &mut Vec<Claim>) {
    if fact.text.starts_with("Callbacks and functions") {
        let functions = quoted(&fact.text).filter_map(|it| named(module, it));
        claims.extend(functions.map(Claim::Public));
        return;
    }
    let place = fact.evidence.first();
    let chunk = place.and_then(|place| graph.chunk_at(&place.path, place.line));
    let Some((_, about)) = fact.text.rsplit_once("`: ") else {
        return;
    };
    let Some(chunk) = chunk.filter(|chunk| is_function(chunk)) else {
        return;
    };
    let function = (module.to_owned(), chunk.name.clone(), chunk.arity.1);
    claims.push(Claim::Public(function.clone()));
    match about {
        "documented without prose" => {}
        "no `@doc`" => claims.push(Claim::Documented(function.clone(), None)),
        words => claims.push(Claim::Documented(function.clone(), Some(words.to_owned()))),
    }
    if fact.details.iter().any(|it| it.text.starts_with("`@spec")) {
        claims.push(Claim::Spec(function));
    }
}

/// "`Other`: 2 calls of `f/1`, `g/2`", or "`h/1` of its own module".
fn calls(
    graph: &CodeGraph,
    module: &str,
    from: Option<&(String, u8)>,
    fact: &Fact,
    claims: &mut Vec<Claim>,
) {
    // what a macro quotes is called where it is used
    if !is_plain(graph, module, from) {
        return;
    }
    let (to, functions) = match fact.text.split_once(" of ") {
        Some((function, "its own module")) => (module, function),
        Some((to, functions)) if !to.contains("outside the project") => {
            (quoted(to).next().unwrap_or_default(), functions)
        }
        _ => return,
    };
    let functions = quoted(functions).filter_map(|it| named(to, it));
    claims.extend(functions.map(|to| Claim::Call(module.to_owned(), from.cloned(), to)));
}

/// "`Other`: 2 calls of `f/1`" from outside, or "`g/2`" of the same module.
fn callers(
    graph: &CodeGraph,
    module: &str,
    to: Option<&(String, u8)>,
    fact: &Fact,
    claims: &mut Vec<Claim>,
) {
    // tests are not compiled here
    if fact
        .evidence
        .iter()
        .any(|place| place.path.starts_with("test/"))
    {
        return;
    }
    if let Some((from, functions)) = fact.text.split_once(" of ") {
        let from = quoted(from).next().unwrap_or_default();
        if is_plain(graph, from, None) {
            let functions = quoted(functions).filter_map(|it| named(module, it));
            claims.extend(functions.map(|to| Claim::Call(from.to_owned(), None, to)));
        }
    } else if let (Some((name, arity)), Some((_, by, with))) = (
        to,
        quoted(&fact.text).next().and_then(|it| named(module, it)),
    ) {
        let by = (by, with);
        if is_plain(graph, module, Some(&by)) {
            let to = (module.to_owned(), name.clone(), *arity);
            claims.push(Claim::Call(module.to_owned(), Some(by), to));
        }
    }
}

/// Whether code stands where it runs: no macro is involved.
fn is_plain(graph: &CodeGraph, module: &str, function: Option<&(String, u8)>) -> bool {
    let is_macro = |chunk: &Chunk| matches!(chunk.kind, ChunkKind::Function { function } if matches!(function, FunctionKind::Defmacro | FunctionKind::Defmacrop));
    match function {
        Some((name, arity)) => graph
            .function(module, name, *arity)
            .is_some_and(|chunk| !is_macro(chunk)),
        None => !graph.functions_of(module).into_iter().any(is_macro),
    }
}

const fn is_function(chunk: &Chunk) -> bool {
    matches!(chunk.kind, ChunkKind::Function { .. })
}

/// What stands between backticks.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// `name/arity` of a module.
fn named(module: &str, text: &str) -> Option<Function> {
    let (name, arity) = text.rsplit_once('/')?;
    Some((module.to_owned(), name.to_owned(), arity.parse().ok()?))
}
