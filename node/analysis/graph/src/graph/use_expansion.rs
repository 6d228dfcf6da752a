//! What `use` brings into a module: imports and aliases in the quoted code of the macro behind it.
//!
//! `use ShopWeb, :html` calls `ShopWeb.html/0`; what it and its helpers quote holds in the module.

use super::CodeGraph;
use aiex_reading::module_facts::{Alias, Directive};
use aiex_syntax::chunk::ChunkKind;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;

/// One macro may use another, which uses the next.
const DEPTH_MAX: u8 = 8;

/// What holds in a module although it is written elsewhere.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct Brought {
    pub(super) imports: Vec<Directive>,
    pub(super) aliases: Vec<Alias>,
    /// The modules that are used in turn.
    uses: Vec<Directive>,
}

impl CodeGraph {
    /// Follows every `use` of the project; the modules must be defined.
    pub(super) fn bring(&mut self) {
        let mut known: HashMap<(&str, &str), Rc<Brought>> = HashMap::new();
        let mut all = HashMap::new();
        for (info, _) in self.modules() {
            let mut own = Brought::default();
            for used in &info.uses {
                let found = known
                    .entry((&used.module, &used.options))
                    .or_insert_with(|| {
                        let mut found = Brought::default();
                        self.quoted_by(&used.module, &used.options, DEPTH_MAX, &mut found);
                        Rc::new(found)
                    });
                own.imports.extend(found.imports.iter().cloned());
                own.aliases.extend(found.aliases.iter().cloned());
            }
            if !own.imports.is_empty() || !own.aliases.is_empty() {
                all.insert(info.name.clone(), own);
            }
        }
        self.brought = Arc::new(all);
    }

    fn quoted_by(&self, module: &str, options: &str, depth: u8, found: &mut Brought) {
        let (Some((_, file)), Some(depth)) = (self.module(module), depth.checked_sub(1)) else {
            return;
        };
        let chosen = options.strip_prefix(':').map(|name| {
            let ends = |c: char| c != '_' && !c.is_alphanumeric();
            name.split(ends).next().unwrap_or_default()
        });
        let functions = self.functions_of(module).into_iter();
        let mut pending: Vec<&str> = functions
            .filter(|chunk| chunk.name == "__using__" || Some(chunk.name.as_str()) == chosen)
            .map(|chunk| chunk.id.as_str())
            .collect();
        // that of `ExUnit.CaseTemplate`
        let using = file.chunks.iter().filter(|it| {
            it.module == module && matches!(&it.kind, ChunkKind::Data { call } if call == "using")
        });
        pending.extend(using.map(|it| it.id.as_str()));
        let mut seen = HashSet::new();
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            for quoted in file.quoted.iter().filter(|quoted| quoted.from_chunk == id) {
                let directive = &quoted.directive;
                match quoted.keyword.as_str() {
                    "import" => found.imports.push(directive.clone()),
                    "use" => {
                        found.uses.push(directive.clone());
                        self.quoted_by(&directive.module, &directive.options, depth, found);
                    }
                    _ => {}
                }
                if let Some(short) = &quoted.alias {
                    found.aliases.push(Alias {
                        short: short.clone(),
                        full: directive.module.clone(),
                        line: directive.line,
                    });
                }
            }
            let local = file.calls.iter().filter(|call| {
                call.from_chunk == id && call.module.as_deref().is_none_or(|to| to == module)
            });
            let helpers =
                local.filter_map(|call| self.function(module, &call.function, call.arity));
            pending.extend(helpers.map(|chunk| chunk.id.as_str()));
        }
    }

    /// The imports that a module has by `use`.
    pub fn brought_imports(&self, module: &str) -> impl Iterator<Item = &Directive> {
        let brought = self.brought.get(module);
        brought.into_iter().flat_map(|brought| &brought.imports)
    }

    /// The modules that one `use` uses in turn.
    pub fn brought_uses(&self, used: &Directive) -> Vec<String> {
        let mut found = Brought::default();
        self.quoted_by(&used.module, &used.options, DEPTH_MAX, &mut found);
        found.uses.into_iter().map(|it| it.module).collect()
    }

    /// Every `use` that holds in a module, with its options: those that it writes, and those that they bring.
    pub fn uses_of(&self, module: &str) -> Vec<Directive> {
        let mut found = Brought::default();
        for used in self.module(module).iter().flat_map(|(info, _)| &info.uses) {
            found.uses.push(used.clone());
            self.quoted_by(&used.module, &used.options, DEPTH_MAX, &mut found);
        }
        found.uses
    }

    /// The modules that one `use` uses in turn or imports.
    pub fn brought_by(&self, used: &Directive) -> BTreeSet<String> {
        let mut found = Brought::default();
        self.quoted_by(&used.module, &used.options, DEPTH_MAX, &mut found);
        let all = found.uses.into_iter().chain(found.imports);
        all.map(|it| it.module).collect()
    }

    /// The aliases that hold after one `use`, innermost last.
    pub fn brought_aliases(&self, used: &Directive) -> Vec<Alias> {
        let mut found = Brought::default();
        self.quoted_by(&used.module, &used.options, DEPTH_MAX, &mut found);
        found.aliases
    }

    /// The full name of a module that a brought alias makes short.
    pub fn through_brought(&self, from: &str, written: &str) -> Option<String> {
        let aliases = &self.brought.get(from)?.aliases;
        let full = super::template_owners::resolve(aliases, written);
        (full != written).then_some(full)
    }
}
