//! From what a VM saw while a test file ran (`project_vm/recorder.exs`) to the inputs of that file.

use std::{
    collections::{BTreeSet, HashSet},
    path::Path,
};

use crate::{
    beam::{CompiledCall, CompiledFunction, module_name},
    inputs::{Input, Inputs},
    is_elixir,
};

/// Modules that keep a value from one test file to the next.
const STORES: [&str; 9] = [
    ":persistent_term",
    ":ets",
    ":dets",
    ":mnesia",
    "Agent",
    "Cachex",
    "ConCache",
    "Memoize",
    "Nebulex",
];
/// Callbacks that keep one in their process.
const STATEFUL: [&str; 4] = [
    "handle_call",
    "handle_cast",
    "handle_info",
    "handle_continue",
];

/// One run of test files, read in the order in which they ran.
pub struct Recording<'r> {
    now: &'r Inputs,
    /// Where the VM sees the workspace.
    root: &'r Path,
    /// Inputs of all later files: what ran at startup, and data files, whose content may have been kept.
    pub(crate) shared: BTreeSet<Input>,
    /// What earlier files ran.
    earlier: HashSet<Input>,
}

impl<'r> Recording<'r> {
    pub fn new(now: &'r Inputs, root: &'r Path) -> Self {
        Self {
            now,
            root,
            shared: [Input::Environment].into(),
            earlier: HashSet::new(),
        }
    }

    /// Takes in the start of the applications and `test_helper.exs`.
    pub fn startup(&mut self, lines: &str) {
        let seen = self.seen(lines);
        self.shared.extend(seen);
    }

    /// Gives the inputs of the next test file.
    pub fn file(&mut self, path: &str, lines: &str) -> BTreeSet<Input> {
        let mut own = self.seen(lines);
        self.add_cached(&mut own);
        self.earlier.extend(own.iter().cloned());
        self.shared.extend(
            own.iter()
                .filter(|it| matches!(it, Input::File(path) if !is_elixir(path)))
                .cloned(),
        );
        own.insert(Input::File(path.to_owned()));
        own
    }

    fn seen(&self, lines: &str) -> BTreeSet<Input> {
        let mut seen = BTreeSet::new();
        for (kind, value) in lines.lines().filter_map(|it| it.split_once('\t')) {
            let known = |input: fn(String) -> Input| {
                let path = Path::new(value).strip_prefix(self.root).ok()?.to_str()?;
                Some(input(path.to_owned())).filter(|it| self.now.hash(it) != 0)
            };
            match kind {
                "ran" => self.add_functions(value, &mut seen),
                "exports" => seen.extend([Input::Exports(module_name(value))]),
                "docs" => seen.extend([Input::Docs(module_name(value))]),
                "module" => seen.extend([Input::Module(module_name(value))]),
                "exists" => seen.extend([Input::Exists(module_name(value))]),
                "modules" => seen.extend([Input::Modules]),
                "file" => seen.extend(known(Input::File)),
                "directory" => seen.extend(known(Input::Directory)),
                _ => {}
            }
        }
        seen
    }

    fn add_functions(&self, fields: &str, seen: &mut BTreeSet<Input>) {
        let mut fields = fields.split('\t');
        let module = module_name(fields.next().unwrap_or_default());
        let Some(compiled) = self.now.modules.get(&module).filter(|it| !it.is_opaque) else {
            return seen.extend([Input::Module(module)]);
        };
        let input =
            |it: &CompiledFunction| Input::Function(module.clone(), it.name.clone(), it.arity);
        seen.insert(Input::Exists(module.clone()));
        seen.extend(
            compiled
                .functions
                .iter()
                .filter(|it| it.is_inlined)
                .map(input),
        );
        for field in fields {
            match source_function(field) {
                Some(("__info__" | "module_info", _)) => {
                    seen.insert(Input::Exports(module.clone()));
                    seen.extend(self.now.function(&module, "__struct__", 0).map(input));
                }
                named => {
                    let function =
                        named.and_then(|(name, arity)| self.now.function(&module, name, arity));
                    seen.insert(function.map_or_else(|| Input::Module(module.clone()), input));
                }
            }
        }
    }

    /// Only the first test runs the function that computes a cached value. So a file also depends on what earlier files
    /// ran below those of its functions that keep state.
    fn add_cached(&self, own: &mut BTreeSet<Input>) {
        let callee = |call: &CompiledCall| {
            self.now
                .function(call.module.as_ref()?, &call.name, call.arity)
        };
        let functions = own.iter().flat_map(|input| match input {
            Input::Function(module, name, arity) => match self.now.function(module, name, *arity) {
                Some(it) if STATEFUL.contains(&name.as_str()) => {
                    [Some(it), self.now.function(module, "init", 1)]
                        .map(|it| it.map(|it| (module, it)))
                }
                Some(it) if stores(it) || it.calls.iter().filter_map(callee).any(stores) => {
                    [Some((module, it)), None]
                }
                _ => [None, None],
            },
            _ => [None, None],
        });
        let mut waiting =
            Vec::from_iter(functions.flatten().map(|(module, it)| (module.clone(), it)));
        let mut followed = HashSet::new();
        while let Some((module, function)) = waiting.pop() {
            let input = Input::Function(module, function.name.clone(), function.arity);
            if self.earlier.contains(&input) && followed.insert(input) {
                waiting.extend(
                    function
                        .calls
                        .iter()
                        .filter_map(|it| Some((it.module.clone()?, callee(it)?))),
                );
            }
        }
        own.extend(followed);
    }
}

fn stores(function: &CompiledFunction) -> bool {
    function.calls.iter().any(|call| {
        let library = call
            .module
            .as_deref()
            .and_then(|it| it.split('.').next())
            .unwrap_or_default();
        STORES.contains(&library)
            || matches!(
                (library, call.name.as_str()),
                ("Application", "put_env") | ("GenServer", "call")
            )
    })
}

/// The function that a compiled one is part of: `total/1` for `-total/1-fun-0-/2` and for `MACRO-total/2`.
fn source_function(compiled: &str) -> Option<(&str, u8)> {
    let (mut name, mut arity) = compiled.rsplit_once('/')?;
    if let Some(outer) = name
        .strip_prefix('-')
        .and_then(|it| it.trim_start_matches("inlined-").split_once('/'))
    {
        (name, arity) = (outer.0, outer.1.split('-').next()?);
    }
    let arity: u8 = arity.parse().ok()?;
    name.strip_prefix("MACRO-")
        .map_or(Some((name, arity)), |name| {
            Some((name, arity.checked_sub(1)?))
        })
}
