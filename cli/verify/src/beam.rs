//! What the compiler knows of a module, read from its BEAM file. Nothing of it is run.

mod calls;
mod code_hash;
mod manifest;
mod term;

use std::collections::HashSet;

use serde::{Deserialize, Serialize};

use crate::inputs::hash;
use code_hash::CodeHash;
pub use manifest::CompiledTexts;
use term::{Term, inflated};

/// One BEAM file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CompiledModule {
    /// As Elixir writes it: `Shop.Cart`, `:shop_lexer`.
    pub name: String,
    /// Relative to its Mix project.
    pub source: String,
    /// Empty without Elixir's debug info.
    pub functions: Vec<CompiledFunction>,
    pub behaviours: Vec<String>,
    /// Of a Phoenix router: `GET /cart`, and the function that answers it.
    pub routes: Vec<(String, CompiledCall)>,
    pub implements_protocol: bool,
    /// Coverage does not show all that runs in it: it has no debug info, is inlined as a whole, or has `@on_load`.
    pub is_opaque: bool,
    /// Of the names of its public functions, and of its persisted attributes.
    pub exports_hash: u64,
    pub docs_hash: u64,
    /// Of all of it.
    pub hash: u64,
}

/// All clauses of one name and arity, after macros are expanded.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CompiledFunction {
    pub name: String,
    pub arity: u8,
    pub is_public: bool,
    pub is_macro: bool,
    /// Coverage never shows it.
    pub is_inlined: bool,
    pub line: u32,
    /// The module whose macro wrote it.
    pub generated_by: Option<String>,
    /// The file that the lines of its calls are in, if that is another one: a template, or the macro's.
    pub file: Option<String>,
    pub hash: u64,
    /// The first call of each function.
    pub calls: Vec<CompiledCall>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CompiledCall {
    /// `None` when it is known only at run time.
    pub module: Option<String>,
    pub name: String,
    pub arity: u8,
    pub line: u32,
}

impl CompiledModule {
    /// `atom` is the file's name without `.beam`. Bytes that cannot be read give an opaque module.
    pub fn read(atom: &str, bytes: &[u8]) -> Self {
        let name = module_name(atom);
        Self::from_debug_info(&name, bytes).unwrap_or_else(|| {
            let hash = hash(bytes);
            let implements_protocol = chunk(bytes, b"Attr")
                .is_some_and(|it| it.windows(8).any(|word| word == b"__impl__"));
            Self {
                name,
                is_opaque: true,
                implements_protocol,
                exports_hash: hash,
                docs_hash: hash,
                hash,
                ..Self::default()
            }
        })
    }

    /// The form for a cache.
    pub fn to_bytes(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes(bytes).ok()
    }

    fn from_debug_info(name: &str, bytes: &[u8]) -> Option<Self> {
        let chunks = [b"Dbgi", b"Attr", b"Docs"].map(|id| inflated(chunk(bytes, id)?));
        let [debug, attributes, docs] = chunks.each_ref().map(|it| Term::read(it.as_ref()?));
        let (debug, attributes) = (debug?, attributes?);
        let [Term::Atom("elixir_v1"), info, specs] = debug.items().last()?.items() else {
            return None;
        };
        let file = info.get("file")?.text()?;
        let source = info
            .get("relative_file")
            .and_then(Term::text)
            .unwrap_or(file);
        let root = file.strip_suffix(source).unwrap_or_default();
        let mut hasher = CodeHash::new(root, source);
        let definitions = info.get("definitions")?.items().iter();
        let mut functions: Vec<_> = definitions
            .map(|it| function(it, name, &mut hasher))
            .collect::<Option<_>>()?;
        functions.sort_by(|a, b| (&a.name, a.arity).cmp(&(&b.name, b.arity)));
        let options = info.get("compile_opts")?;
        complete(&mut functions, name, root, options);

        let persisted = attributes
            .items()
            .iter()
            .filter(|it| it.items().first() != Some(&Term::Atom("vsn")));
        let of_attributes = persisted.map(|it| {
            hasher.data(it);
            hasher.finish()
        });
        let public = functions
            .iter()
            .filter(|it| it.is_public)
            .map(|it| hash(format!("{}/{}", it.name, it.arity).as_bytes()));
        let exports_hash = of_attributes.chain(public).fold(1, u64::wrapping_add);
        docs.iter().for_each(|it| hasher.words(it));
        let docs_hash = hasher.finish();
        hasher.data(specs);
        let parts = [exports_hash, docs_hash, hasher.finish()];
        let behaviours = attributes.items().iter().filter_map(|it| match it.items() {
            [Term::Atom("behaviour"), names] => Some(names.items()),
            _ => None,
        });
        Some(Self {
            name: name.to_owned(),
            source: source.to_owned(),
            behaviours: behaviours
                .flatten()
                .filter_map(Term::text)
                .map(module_name)
                .collect(),
            routes: calls::routes(info).unwrap_or_default(),
            implements_protocol: attributes.get("__impl__").is_some(),
            is_opaque: options.items().contains(&Term::Atom("inline"))
                || info
                    .get("attributes")
                    .and_then(|it| it.get("on_load"))
                    .is_some(),
            hash: functions
                .iter()
                .map(|it| it.hash)
                .chain(parts)
                .fold(0, u64::wrapping_add),
            exports_hash,
            docs_hash,
            functions,
        })
    }
}

/// `Shop.Cart` for the atom `Elixir.Shop.Cart`, `:ets` for `ets`.
pub fn module_name(atom: &str) -> String {
    atom.strip_prefix("Elixir.")
        .map_or_else(|| format!(":{atom}"), str::to_owned)
}

fn chunk<'b>(bytes: &'b [u8], wanted: &[u8; 4]) -> Option<&'b [u8]> {
    let mut rest = bytes.strip_prefix(b"FOR1")?.get(8..)?;
    loop {
        let id = rest.split_off(..4)?;
        let size = u32::from_be_bytes(rest.split_off(..4)?.try_into().ok()?) as usize;
        if id == wanted {
            return rest.get(..size);
        }
        rest = rest.get(size.next_multiple_of(4)..)?;
    }
}

fn function(
    definition: &Term<'_>,
    module: &str,
    hasher: &mut CodeHash<'_>,
) -> Option<CompiledFunction> {
    let [head, kind, meta, clauses] = definition.items() else {
        return None;
    };
    let mut calls = Vec::new();
    hasher.only_describes = head.items().first() == Some(&Term::Atom("__components__"));
    hasher.data(head);
    hasher.data(kind);
    for part in clauses
        .items()
        .iter()
        .flat_map(|clause| clause.items().iter().skip(1))
    {
        hasher.code(part);
        calls::collect(part, module, &mut calls);
    }
    calls.sort();
    calls.dedup_by(|a, b| (&a.module, &a.name, a.arity) == (&b.module, &b.name, b.arity));
    Some(CompiledFunction {
        name: head.items().first()?.text()?.to_owned(),
        arity: head.items().last()?.number()?,
        is_public: matches!(kind, Term::Atom("def" | "defmacro")),
        is_macro: matches!(kind, Term::Atom("defmacro" | "defmacrop")),
        is_inlined: false,
        line: meta.get("line").and_then(Term::number).unwrap_or(0),
        generated_by: meta
            .get("context")
            .and_then(|it| it.text()?.strip_prefix("Elixir."))
            .map(str::to_owned),
        file: meta
            .get("file")
            .and_then(|it| it.items().first()?.text())
            .map(str::to_owned),
        hash: hasher.finish(),
        calls,
    })
}

/// Adds what only the whole module tells of its functions.
fn complete(functions: &mut [CompiledFunction], module: &str, root: &str, options: &Term<'_>) {
    let defined: HashSet<_> = functions
        .iter()
        .map(|it| (it.name.clone(), it.arity))
        .collect();
    let mut inlined = HashSet::new();
    for option in options.items() {
        if let [Term::Atom("inline"), named] = option.items() {
            let pairs = named.items().iter().chain([named]).map(Term::items);
            inlined.extend(
                pairs.filter_map(|it| Some((it.first()?.text()?, it.last()?.number::<u8>()?))),
            );
        }
    }
    for function in functions {
        function.is_inlined = inlined.contains(&(function.name.as_str(), function.arity));
        function.file = function
            .file
            .take()
            .map(|it| it.strip_prefix(root).unwrap_or(&it).to_owned());
        function.calls.retain(|call| match call.module.as_deref() {
            Some(":erlang") => false,
            Some(called) if called == module => defined.contains(&(call.name.clone(), call.arity)),
            _ => true,
        });
    }
}
