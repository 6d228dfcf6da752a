//! From what a VM saw while a test file ran (`Aiex.Recorder`) to the inputs of that file.

mod messages;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    path::Path,
};

use self::messages::{PartLine, Used};
use crate::{
    beam::{CompiledCall, CompiledFunction, module_name},
    inputs::{Input, Inputs, SetUpPart},
    is_elixir,
    outside_files::SURROUNDINGS,
    vm_message,
};

/// Functions of stores that change nothing. Any other may.
const READS: [&str; 12] = [
    "get",
    "get!",
    "lookup",
    "lookup_element",
    "member",
    "select",
    "match",
    "match_object",
    "tab2list",
    "info",
    "get_env",
    "fetch_env",
];
/// Callbacks that keep one in their process.
const STATEFUL: [&str; 4] = [
    "handle_call",
    "handle_cast",
    "handle_info",
    "handle_continue",
];

/// More data files that no test was seen to read are one input.
const UNREAD_FILES_MAX: usize = 500;

/// One run of test files, read stage by stage. Paths are relative to the workspace.
pub struct Recording<'r> {
    now: &'r Inputs,
    /// Where the VM sees the workspace.
    root: &'r Path,
    /// Inputs of all files: what ran before and after the tests.
    pub common: BTreeSet<Input>,
    /// What each file used while it was compiled.
    pub compiled: BTreeMap<String, BTreeSet<Input>>,
    pub files: BTreeMap<String, RecordedFile>,
    /// A NIF was loaded, whose reads are not seen.
    has_native_code: bool,
    /// The data files that were read so far.
    data: BTreeSet<Input>,
    /// What earlier files ran.
    earlier: HashSet<Input>,
    /// For each module that keeps values: all that the files used which left one there.
    kept: HashMap<String, BTreeSet<Input>>,
}

#[derive(Default)]
pub struct RecordedFile {
    pub own: BTreeSet<Input>,
    /// Read before its end, and perhaps kept for it.
    pub(crate) data: BTreeSet<Input>,
    /// The test files whose modules it called.
    called: BTreeSet<String>,
}

/// Compiling a test file, or running its modules.
struct Part {
    stage: usize,
    is_compile: bool,
    /// `None` for what all files depend on.
    path: Option<String>,
    uses: Vec<Used>,
}

impl<'r> Recording<'r> {
    /// `result` gives a file that the VM wrote. `None` when one is missing or not understood.
    pub fn read(
        now: &'r Inputs,
        root: &'r Path,
        result: impl Fn(&str) -> Option<String>,
    ) -> Option<Self> {
        let mut run = Self {
            now,
            root,
            common: SetUpPart::ALL.map(Input::SetUp).into(),
            compiled: BTreeMap::new(),
            files: BTreeMap::new(),
            has_native_code: false,
            data: BTreeSet::new(),
            earlier: HashSet::new(),
            kept: HashMap::new(),
        };
        let mut parts = Vec::new();
        for (number, line) in result("parts")?.lines().enumerate() {
            match vm_message::decode(line).ok()? {
                PartLine::End { has_native_code } => run.has_native_code |= has_native_code,
                PartLine::Part {
                    stage,
                    is_compile,
                    file,
                } => parts.push(Part {
                    stage,
                    is_compile,
                    path: run.relative(&file),
                    uses: vm_message::decode(&result(&format!("used.{number}"))?).ok()?,
                }),
            }
        }
        for stage in parts.chunk_by(|one, other| one.stage == other.stage) {
            run.add_stage(stage);
        }
        for file in run.files.values_mut() {
            let of_called = file.called.iter().filter_map(|path| run.compiled.get(path));
            file.own.extend(of_called.flatten().cloned());
        }
        Some(run)
    }

    /// Has all files depend on those of these data files that only a NIF can have read.
    pub fn add_unread(&mut self, is_data: impl Fn(&str) -> bool, read_before: &BTreeSet<&Input>) {
        if !self.has_native_code {
            return;
        }

        // A NIF may also have read any file in the rest of the repository.
        if self.now.files.contains_key(SURROUNDINGS) {
            self.common.insert(Input::File(SURROUNDINGS.to_owned()));
        }

        let data = self
            .now
            .files
            .keys()
            .filter(|path| is_data(path))
            .cloned()
            .map(Input::File);
        let mut unread = Vec::from_iter(
            data.filter(|file| !self.data.contains(file) && !read_before.contains(file)),
        );
        if unread.len() > UNREAD_FILES_MAX {
            unread = vec![Input::OtherFiles];
        }
        self.common.extend(unread);
    }

    /// The parts of a stage ran at the same time, so each counts as earlier than the others.
    fn add_stage(&mut self, parts: &[Part]) {
        let mut seen = Vec::from_iter(parts.iter().map(|part| self.seen(&part.uses)));
        let is_data = |input: &&Input| match input {
            Input::File(path) => !is_elixir(path) && self.now.files.contains_key(path),
            Input::IgnoredFile(_) => self.now.hash(input) != 0,
            Input::OutsideFile(name) => !is_elixir(name) && self.now.hash(input) != 0,
            _ => false,
        };
        self.data
            .extend(seen.iter().flatten().filter(is_data).cloned());
        if parts.len() > 1 {
            self.earlier.extend(seen.iter().flatten().cloned());
            for (part, used) in parts.iter().zip(&mut seen) {
                self.add_kept(&part.uses, used);
            }
        }
        for (part, mut used) in parts.iter().zip(seen) {
            let Some(path) = &part.path else {
                self.add_bystanding(&part.uses, &mut used);
                self.common.extend(used);
                continue;
            };
            self.add_kept(&part.uses, &mut used);
            self.add_bystanding(&part.uses, &mut used);
            self.earlier.extend(used.iter().cloned());
            used.insert(Input::File(path.clone()));
            if part.is_compile {
                self.compiled
                    .entry(path.clone())
                    .or_default()
                    .extend(used.iter().cloned());
            }
            let called = Vec::from_iter(part.uses.iter().filter_map(|entry| match entry {
                Used::Defined(file) => self.relative(file),
                _ => None,
            }));
            let file = self.files.entry(path.clone()).or_default();
            file.own.extend(used);
            file.called.extend(called);
            file.data.clone_from(&self.data);
        }
    }

    /// What a server ran to which the part sent nothing. That may still fail its tests, but they have neither given it a
    /// value nor got one. So this comes after [`Self::add_kept`], or one server would tie all concurrent files together.
    fn add_bystanding(&self, uses: &[Used], used: &mut BTreeSet<Input>) {
        for entry in uses {
            if let Used::Beside(module, function) = entry {
                self.add_function(module, function, used);
            }
        }
    }

    fn relative(&self, path: &str) -> Option<String> {
        Some(
            Path::new(path)
                .strip_prefix(self.root)
                .ok()?
                .to_str()?
                .to_owned(),
        )
    }

    fn seen(&self, uses: &[Used]) -> BTreeSet<Input> {
        let mut seen = BTreeSet::new();

        for entry in uses {
            match entry {
                Used::Ran(module, function) => self.add_function(module, function, &mut seen),
                Used::Exported(module, function) => seen.extend([asked_export(module, function)]),
                Used::Exports(module) => seen.extend([Input::Exports(module_name(module))]),
                Used::Docs(module) => seen.extend([Input::Docs(module_name(module))]),
                Used::Module(module) => seen.extend([Input::Module(module_name(module))]),
                Used::Exists(module) => seen.extend([Input::Exists(module_name(module))]),
                Used::Modules(_) => seen.extend([Input::Modules]),
                Used::File(path) | Used::Defined(path) => {
                    self.add_path(path, Input::File, &mut seen);
                }
                Used::Directory(path) => self.add_path(path, Input::Directory, &mut seen),
                Used::Unseen(_) => seen.extend([Input::OtherFiles]),
                // These are added later, by `add_bystanding` and `add_kept`.
                Used::Beside(..) | Used::Kept(_) => {}
            }
        }
        seen
    }

    /// A path that is missing may be added. Its first missing directory stands for it, so `tmp` is one input.
    fn add_path(&self, path: &str, input: fn(String) -> Input, seen: &mut BTreeSet<Input>) {
        let Ok(inner) = Path::new(path).strip_prefix(self.root) else {
            return seen.extend(self.outside_input(path, input));
        };
        let Some(path) = inner.to_str() else {
            return;
        };
        let above = path.match_indices('/').map(|(at, _)| &path[..at]);
        let Some(end) = above
            .chain([path])
            .find(|part| !self.now.is_directory(part))
        else {
            return seen.extend([input(path.to_owned())]);
        };
        if !self.now.files.contains_key(end) {
            seen.insert(Input::Directory(end.to_owned()));
            // what is missing below an ignored directory was mostly a test's temporary file
            if self
                .now
                .ignored_hash(path)
                .is_some_and(|hash| hash != 0 || path == end)
            {
                seen.insert(Input::IgnoredFile(path.to_owned()));
            }
        }
        seen.insert(Input::File(end.to_owned()));
    }

    fn outside_input(&self, path: &str, input: fn(String) -> Input) -> Option<Input> {
        let name = self.now.outside.as_ref()?.name(Path::new(path))?;

        match input(name) {
            Input::Directory(name) => Some(Input::OutsideDirectory(name)),
            Input::File(name) => Some(Input::OutsideFile(name)),
            _ => None,
        }
    }

    fn add_function(&self, atom: &str, function: &str, seen: &mut BTreeSet<Input>) {
        let module = module_name(atom);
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
        match source_function(function) {
            Some(("__info__" | "module_info", _)) => {
                seen.insert(Input::Exports(module.clone()));
                seen.extend(self.now.function(&module, "__struct__", 0).map(input));
            }
            Some(("behaviour_info", 1)) => seen.extend([Input::Declarations(module.clone())]),
            named => {
                let function =
                    named.and_then(|(name, arity)| self.now.function(&module, name, arity));
                seen.insert(function.map_or_else(|| Input::Module(module.clone()), input));
            }
        }
    }

    /// A file that left a store changed may have put anything there that it computed, through any wrapper. The VM says
    /// which kinds of store have changed, and the functions that ran say which modules use them.
    fn add_kept(&mut self, uses: &[Used], own: &mut BTreeSet<Input>) {
        let changed = BTreeSet::from_iter(uses.iter().filter_map(|entry| match entry {
            Used::Kept(store) => Some(module_name(store)),
            _ => None,
        }));
        let mut read = BTreeSet::new();
        let mut written = BTreeSet::new();
        for input in own.iter() {
            let Input::Function(module, name, arity) = input else {
                continue;
            };
            let calls = || {
                self.now
                    .function(module, name, *arity)
                    .into_iter()
                    .flat_map(|function| &function.calls)
            };
            let is_callback = name.starts_with("handle_");
            if is_callback || calls().any(|call| store_of(call).is_some()) {
                read.insert(module.clone());
            }
            let writes = |call: &CompiledCall| {
                !READS.contains(&&*call.name)
                    && store_of(call).is_some_and(|store| changed.contains(store))
            };
            if is_callback && changed.contains(module) || calls().any(writes) {
                written.insert(module.clone());
            }
        }
        self.add_cached(own);
        own.extend(
            read.iter()
                .filter_map(|module| self.kept.get(module))
                .flatten()
                .cloned(),
        );
        for module in written {
            let code = own.iter().filter(|input| !matches!(input, Input::File(_)));
            self.kept.entry(module).or_default().extend(code.cloned());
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

/// `function` is `NAME/ARITY`. What only the compiler defines is in no source, so all exports stand for it.
fn asked_export(atom: &str, function: &str) -> Input {
    let is_in_source = |name: &str| {
        !name.starts_with("MACRO-")
            && !["__info__", "module_info", "behaviour_info"].contains(&name)
    };
    match function
        .rsplit_once('/')
        .map(|(name, arity)| (name, arity.parse()))
    {
        Some((name, Ok(arity))) if is_in_source(name) => {
            Input::Exported(module_name(atom), name.to_owned(), arity)
        }
        _ => Input::Exports(module_name(atom)),
    }
}

fn stores(function: &CompiledFunction) -> bool {
    function
        .calls
        .iter()
        .any(|call| match call.module.as_deref() {
            Some("Application") => call.name == "put_env",
            Some("GenServer") => call.name == "call",
            _ => store_of(call).is_some(),
        })
}

/// Where a call keeps a value from one test file to the next, as `Aiex.KeptState` names it.
fn store_of(call: &CompiledCall) -> Option<&'static str> {
    match call.module.as_deref()?.split('.').next()? {
        ":persistent_term" => Some(":persistent_term"),
        ":ets" | ":dets" | ":mnesia" | "Cachex" | "ConCache" | "Memoize" | "Nebulex" => {
            Some(":ets")
        }
        "Agent" => Some("Agent"),
        "Application" if ["put_env", "get_env", "fetch_env"].contains(&&*call.name) => {
            Some("Application")
        }
        _ => None,
    }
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
