//! Relationships and AshOban's triggers, whose defaults come from the name of a resource.

use super::{AshModule, dsl, fragments_of, parse};
use crate::error::Error;
use crate::refactor::module_references::{ModuleReferences, last};
use crate::refactor::name_occurrences::{enclosing_module, is_quoted};
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::rename_module::derived_names::associations::{macros_of, related};
use crate::refactor::rename_module::derived_names::{Kept, refuse};
use crate::refactor::text_of;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::{argument_nodes, call_name, walk};
use std::collections::HashSet;
use tree_sitter::Node;

/// Each kind of entity, with the section that it stands in and the number of its arguments before the options.
const ENTITIES: [(&str, &str, usize); 5] = [
    ("has_one", "relationships", 2),
    ("has_many", "relationships", 2),
    ("many_to_many", "relationships", 2),
    ("trigger", "triggers", 1),
    ("schedule", "scheduled_actions", 2),
];

/// An option with the value that it has by default. The value is `None` when the source does not show it.
type DefaultOption = (&'static str, Option<String>);

/// The entities of one file.
struct Entities<'e> {
    resource: &'e AshModule<'e>,
    /// The definitions whose quoted code may end up in the resource.
    macros: &'e HashSet<&'e str>,
    analysis: &'e FileAnalysis,
    file: &'e ParsedFile<'e>,
    names: ModuleReferences,
}

pub(super) fn keep(resource: &AshModule<'_>, kept: &mut Kept) -> Result<(), Error> {
    let renamed = resource.renamed;
    let macros = macros_of(renamed);

    for analysis in renamed.graph.files().filter(|file| !file.is_template()) {
        let text = text_of(renamed.sources, &analysis.path)?;
        let is_involved = text.contains(last(renamed.old))
            || analysis
                .chunks
                .iter()
                .any(|chunk| macros.contains(&*chunk.id))
            || analysis
                .modules
                .iter()
                .any(|module| resource.fragments.contains(&module.name));
        if !is_involved || !ENTITIES.iter().any(|(kind, ..)| text.contains(kind)) {
            continue;
        }

        let file = parse(&analysis.path, &text)?;
        let entities = Entities {
            resource,
            macros: &macros,
            analysis,
            names: ModuleReferences::in_graph(renamed.graph, file.root(), &text, analysis),
            file: &file,
        };
        for (entity, positional) in entities.all() {
            entities.keep(entity, positional, kept)?;
        }
    }
    Ok(())
}

impl<'e> Entities<'e> {
    /// Returns each entity with the number of its arguments before the options.
    fn all(&self) -> Vec<(Node<'e>, usize)> {
        let (text, mut found) = (self.file.text, Vec::new());
        walk(self.file.root(), |node| {
            let name = call_name(node, text);
            if let Some((_, section, positional)) =
                ENTITIES.iter().find(|(kind, ..)| name == Some(kind))
            {
                let around = std::iter::successors(node.parent(), Node::parent);
                let around = Vec::from_iter(around.filter_map(|outer| call_name(outer, text)));

                // A macro may give a relationship without its section. Ecto's associations stand in a schema.
                let is_bare = *section == "relationships"
                    && around.contains(&"quote")
                    && !around.iter().any(|name| name.ends_with("schema"));
                found.extend((around.contains(section) || is_bare).then_some((node, *positional)));
            }
            true
        });
        found
    }

    fn keep(&self, entity: Node<'_>, positional: usize, kept: &mut Kept) -> Result<(), Error> {
        let (text, old) = (self.file.text, self.resource.renamed.old);
        let mut defaults = self.defaults(entity);
        defaults.retain(|(key, _)| dsl::option(entity, key, text).is_none());
        let Some((first_key, _)) = defaults.first() else {
            return Ok(());
        };

        let known = defaults
            .iter()
            .map(|(key, value)| Some((*key, value.clone()?)));
        let splice = known
            .collect::<Option<Vec<_>>>()
            .and_then(|options| dsl::add_to_entity(self.file, (entity, positional), &options));
        match splice {
            Some(splice) if !self.is_shared(entity)? => {
                kept.add(self.file.path, splice);
                Ok(())
            }
            _ => Err(refuse(
                (self.file.path, text, entity.start_byte()),
                format!(
                    "Ash derives `{first_key}` from the name of {old}, and this declaration is computed or shared with other resources"
                ),
                "set that option to its present value, then rename the resource",
            )),
        }
    }

    /// Returns the options of an entity whose defaults the rename would change.
    fn defaults(&self, entity: Node<'_>) -> Vec<DefaultOption> {
        let kind = call_name(entity, self.file.text).unwrap_or_default();
        if !["trigger", "schedule"].contains(&kind) {
            return self.attributes(entity, kind);
        }
        if !self.is_of_resource(entity) {
            return Vec::new();
        }

        let name = argument_nodes(entity).into_iter().next();
        let name = name.and_then(|name| camelized_atom(self.file.slice(name)));
        let old = self.resource.renamed.old;
        let module = |role: &str| Some(format!("{old}.AshOban.{role}.{}", name.as_ref()?));

        if kind == "schedule" {
            return vec![("worker_module_name", module("ActionWorker"))];
        }
        let mut defaults = vec![("worker_module_name", module("Worker"))];
        if self.written(entity, "scheduler_cron") != Some("false") {
            defaults.push(("scheduler_module_name", module("Scheduler")));
        }
        defaults
    }

    fn attributes(&self, relationship: Node<'_>, kind: &str) -> Vec<DefaultOption> {
        let through = self.written(relationship, "through");
        let needs_none = through.is_some_and(|path| path.starts_with('['))
            || self.written(relationship, "no_attributes?") == Some("true");
        let Some(word) = self.resource.renamed.lost_word().filter(|_| !needs_none) else {
            return Vec::new();
        };
        let attribute = Some(format!(":{word}_id"));

        let mut defaults = Vec::new();
        if self.is_of_resource(relationship) {
            if kind != "many_to_many" {
                defaults.push(("destination_attribute", attribute.clone()));
            } else if through.is_some() {
                // Without `through`, the attribute is that of the `join_relationship`.
                defaults.push(("source_attribute_on_join_resource", attribute.clone()));
            }
        }
        if kind == "many_to_many" {
            let key = "destination_attribute_on_join_resource";
            match self.leads_to_resource(relationship) {
                Some(true) => defaults.push((key, attribute)),
                Some(false) => {}
                None => defaults.push((key, None)),
            }
        }
        defaults
    }

    /// Says whether the relationship's destination is the renamed resource, or returns `None` if it is computed.
    fn leads_to_resource(&self, relationship: Node<'_>) -> Option<bool> {
        let destination = argument_nodes(relationship).into_iter().nth(1)?;
        if self.file.slice(destination) == "__MODULE__" {
            return Some(self.is_of_resource(relationship));
        }
        let module = related(relationship, self.file.text, &self.names, "")?;
        Some(module == self.resource.renamed.old)
    }

    /// True when the entity becomes a part of the renamed resource.
    fn is_of_resource(&self, entity: Node<'_>) -> bool {
        let start = entity.start_byte();
        if is_quoted(entity, self.file.text) {
            let mut calls = self.analysis.calls.iter();
            return calls.any(|call| {
                call.name_start_byte as usize == start && self.macros.contains(&*call.from_chunk)
            });
        }
        enclosing_module(self.analysis, start).is_some_and(|module| {
            module == self.resource.renamed.old || self.resource.fragments.contains(module)
        })
    }

    /// True when other resources may get this entity too, and would then get the renamed one's values.
    fn is_shared(&self, entity: Node<'_>) -> Result<bool, Error> {
        let renamed = self.resource.renamed;
        if is_quoted(entity, self.file.text) {
            return Ok(true);
        }
        let module = enclosing_module(self.analysis, entity.start_byte());
        let Some(fragment) = module.filter(|module| self.resource.fragments.contains(*module))
        else {
            return Ok(false);
        };

        for (other, _) in renamed.graph.modules() {
            let has_fragments = other
                .uses
                .iter()
                .any(|used| used.options.contains("fragments"));
            if has_fragments
                && other.name != renamed.old
                && fragments_of(renamed, &other.name)?.contains(fragment)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn written(&self, entity: Node<'_>, key: &str) -> Option<&str> {
        dsl::option(entity, key, self.file.text).map(|value| self.file.slice(value))
    }
}

/// Returns `SendMail` for `:send_mail`, as `Macro.camelize/1` does, or `None` if the text is no plain atom.
fn camelized_atom(written: &str) -> Option<String> {
    let name = written.strip_prefix(':')?;
    let is_plain =
        |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '_';
    if !name.chars().all(is_plain) {
        return None;
    }

    let mut camelized = String::new();
    for word in name.split('_').filter(|word| !word.is_empty()) {
        let (first, rest) = word.split_at(1);
        camelized += &first.to_ascii_uppercase();
        camelized += rest;
    }
    Some(camelized)
}
