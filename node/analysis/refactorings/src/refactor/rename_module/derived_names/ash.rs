//! What Ash and its extensions derive from the name of a resource, a domain or a repo.
//!
//! | derived | from | kept by |
//! |---|---|---|
//! | `short_name`, and with it trace names, Oban's queues, the subject of tokens and the paper trail's identifier | the last part | `short_name` |
//! | the attributes of `has_one`, `has_many` and `many_to_many` | the last part | their options |
//! | the workers and schedulers of AshOban, which queued jobs name | the whole name | their options |
//! | the table of Mnesia | the whole name | `table` |
//! | the name in AshAdmin's addresses | the last part | `name` |
//! | a domain's trace name | the last part | `trace_name` |
//!
//! No option keeps a domain's telemetry events, the folder of a repo's snapshots, or the module in stored events. A rename
//! that would lose those is refused. Tables and the types of JSON:API, GraphQL and TypeScript have no default.

mod dsl;
mod entities;

use super::{Kept, Renamed, refuse};
use crate::error::Error;
use crate::refactor::call_options::option_of;
use crate::refactor::module_references::{ModuleReferences, last, names_in};
use crate::refactor::name_occurrences::enclosing_module;
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::{Warning, Weight, text_of};
use aiex_reading::module_facts::Directive;
use aiex_syntax::{call_name, keyword_value, walk};
use std::collections::BTreeSet;

const RESOURCE: &str = "Ash.Resource";
const DOMAINS: [&str; 2] = ["Ash.Domain", "Ash.Api"];
const REPOS: [&str; 2] = ["AshPostgres.Repo", "AshSqlite.Repo"];
/// The libraries whose use of module names is known here.
const KNOWN_LIBRARIES: [&str; 12] = [
    "Ash",
    "AshAdmin",
    "AshAuthentication",
    "AshEvents",
    "AshGraphql",
    "AshJsonApi",
    "AshOban",
    "AshPaperTrail",
    "AshPhoenix",
    "AshPostgres",
    "AshSqlite",
    "AshTypescript",
];
const KEEP_LAST_PART: &str = "choose a new name with the same last part, or rename it by hand";

/// A renamed resource or domain, with the fragments that belong to its definition.
struct AshModule<'a> {
    renamed: Renamed<'a>,
    fragments: BTreeSet<String>,
    /// Every `use` of the module and its fragments, also those that a macro of the project adds.
    uses: Vec<Directive>,
}

/// An option of a section that is to keep its present default.
struct SectionOption<'o> {
    section: &'o str,
    key: &'o str,
    value: String,
}

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    if REPOS.iter().any(|repo| renamed.uses(repo)) {
        return check_repo(renamed, kept);
    }
    let is_domain = DOMAINS.iter().any(|domain| renamed.uses(domain));
    if !is_domain && !is_resource(renamed) {
        return Ok(());
    }

    let module = AshModule::read(renamed)?;
    if is_domain {
        module.keep_domain(kept)?;
    } else {
        module.keep_resource(kept)?;
    }
    module.name_unknown_extensions(kept);
    Ok(())
}

pub(super) fn is_resource(renamed: Renamed<'_>) -> bool {
    renamed.uses(RESOURCE)
}

impl<'a> AshModule<'a> {
    fn read(renamed: Renamed<'a>) -> Result<Self, Error> {
        let fragments = fragments_of(renamed, renamed.old)?;
        let modules = std::iter::once(renamed.old).chain(fragments.iter().map(String::as_str));
        let uses = modules.flat_map(|module| renamed.graph.uses_of(module));
        Ok(Self {
            renamed,
            uses: uses.collect(),
            fragments,
        })
    }

    fn keep_resource(&self, kept: &mut Kept) -> Result<(), Error> {
        let old = self.renamed.old;
        if self.has_extension("AshEvents.Events") {
            return Err(refuse_module(
                self.renamed,
                format!(
                    "AshEvents stores the name {old} in every event, and a replay looks the resource up by it"
                ),
                "rename it by hand, together with a migration of the event log's `resource` column",
            ));
        }
        if self.hears_signals_through_oban()? {
            return Err(refuse_module(
                self.renamed,
                format!("AshOban stores the name {old} in the jobs of its signals"),
                "rename it by hand when none of those jobs is queued",
            ));
        }

        let mut options = Vec::new();
        if let Some(word) = self.renamed.lost_word() {
            options.push(("resource", "short_name", format!(":{word}")));
        }
        if self.has_extension("AshAdmin.Resource") && last(old) != last(self.renamed.new) {
            options.push(("admin", "name", format!("\"{}\"", last(old))));
        }
        if self.has_extension("Ash.DataLayer.Mnesia") {
            options.push(("mnesia", "table", old.to_owned()));
        }
        self.keep_options(options, kept)?;
        entities::keep(self, kept)
    }

    fn hears_signals_through_oban(&self) -> Result<bool, Error> {
        let listens = with_definition(self.renamed, self.renamed.old, |file, definition| {
            dsl::calls_in(definition, "signals_in", file.text)
                .next()
                .is_some()
        })?;
        let names_transport = |path: &str| {
            let text = self.renamed.sources.text(path);
            text.is_some_and(|text| text.contains("AshOban.Signals"))
        };
        Ok(listens == Some(true)
            && self
                .renamed
                .graph
                .files()
                .any(|file| names_transport(&file.path)))
    }

    fn keep_domain(&self, kept: &mut Kept) -> Result<(), Error> {
        let (old, mut options) = (self.renamed.old, Vec::new());
        if let Some(word) = self.renamed.lost_word() {
            self.check_telemetry(&word)?;
            options.push(("execution", "trace_name", format!("\"{word}\"")));

            let new_word = super::word(self.renamed.new);
            let message = format!(
                "Ash's telemetry events of this domain will begin with [:ash, :{new_word}]; nothing in the project names [:ash, :{word}]"
            );
            warn(self.renamed, message, kept);
        }
        if self.has_extension("AshAdmin.Domain") && admin_name(old) != admin_name(self.renamed.new)
        {
            options.push(("admin", "name", format!("\"{}\"", admin_name(old))));
        }
        self.keep_options(options, kept)
    }

    /// Refuses when the project handles the domain's events, by their name or by asking Ash for it.
    fn check_telemetry(&self, word: &str) -> Result<(), Error> {
        let signs = [
            format!("\"ash.{word}."),
            format!("[:ash,:{word},"),
            format!("[:ash,:{word}]"),
            format!("[:ash,:{word}|"),
            "Domain.Info.short_name".to_owned(),
            "telemetry_event_name".to_owned(),
        ];

        for file in self.renamed.graph.files() {
            let text = text_of(self.renamed.sources, &file.path)?;
            let dense = String::from_iter(text.split_whitespace());
            if signs.iter().any(|sign| dense.contains(sign)) {
                let reason = format!(
                    "{} uses the telemetry events [:ash, :{word}, …], which Ash names after the domain, and no option keeps that name",
                    file.path
                );
                return Err(refuse_module(self.renamed, reason, KEEP_LAST_PART));
            }
        }
        Ok(())
    }

    fn keep_options(
        &self,
        options: Vec<(&str, &str, String)>,
        kept: &mut Kept,
    ) -> Result<(), Error> {
        for (section, key, value) in options {
            let option = SectionOption {
                section,
                key,
                value,
            };
            if !self.sets(&option)? {
                self.add(&option, kept)?;
            }
        }
        Ok(())
    }

    /// True when the module or one of its fragments sets the option.
    fn sets(&self, option: &SectionOption<'_>) -> Result<bool, Error> {
        let modules =
            std::iter::once(self.renamed.old).chain(self.fragments.iter().map(String::as_str));
        for module in modules {
            let is_set = with_definition(self.renamed, module, |file, definition| {
                let mut sections = dsl::calls_in(definition, option.section, file.text);
                sections.any(|section| dsl::option(section, option.key, file.text).is_some())
            })?;
            if is_set == Some(true) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn add(&self, option: &SectionOption<'_>, kept: &mut Kept) -> Result<(), Error> {
        let SectionOption {
            section,
            key,
            value,
        } = option;
        let line = format!("{key} {value}");
        let added = with_definition(self.renamed, self.renamed.old, |file, definition| {
            let splice = dsl::add_to_section(file, definition, section, &line)?;
            Some((file.path.to_owned(), splice))
        })?;

        match added.flatten() {
            Some((path, splice)) if !self.macro_may_set(option)? => {
                kept.add(&path, splice);
                Ok(())
            }
            _ => Err(refuse_module(
                self.renamed,
                format!(
                    "Ash derives `{line}` from this name, or a macro sets it, so Aiex cannot add it to `{section} do`"
                ),
                "set that option to its present value in the module itself, then rename it",
            )),
        }
    }

    /// True when a macro that the module uses has this option. Its value may then be computed from the name.
    fn macro_may_set(&self, option: &SectionOption<'_>) -> Result<bool, Error> {
        for used in &self.uses {
            let has_option = with_definition(self.renamed, &used.module, |file, definition| {
                let mut has_option = false;
                walk(definition, |node| {
                    has_option |= call_name(node, file.text) == Some(option.section)
                        && dsl::option(node, option.key, file.text).is_some();
                    true
                });
                has_option
            })?;
            if has_option == Some(true) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn has_extension(&self, extension: &str) -> bool {
        let mut options = self.uses.iter().map(|used| &used.options);
        options.any(|options| names_in(options).any(|(_, name)| name == extension))
    }

    fn name_unknown_extensions(&self, kept: &mut Kept) {
        let lists = self.uses.iter().flat_map(|used| {
            ["extensions", "data_layer"].map(|key| option_of(used, key).unwrap_or_default())
        });
        let lists = Vec::from_iter(lists);
        let names = lists
            .iter()
            .flat_map(|list| names_in(list).map(|(_, name)| name));
        let is_known =
            |name: &&str| KNOWN_LIBRARIES.contains(&name.split('.').next().unwrap_or(name));

        for extension in BTreeSet::from_iter(names.filter(|name| !is_known(name))) {
            let message = format!(
                "Aiex does not know the extension {extension}; check whether it derives a stored name from {}",
                self.renamed.old
            );
            warn(self.renamed, message, kept);
        }
    }
}

fn check_repo(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    if let Some(word) = renamed.lost_word() {
        let reason = format!(
            "Ash looks for this repo's snapshots in resource_snapshots/{word}, and no option keeps that folder, so its next migration would create every table again"
        );
        return Err(refuse_module(renamed, reason, KEEP_LAST_PART));
    }

    let message = format!(
        "the JSON files in resource_snapshots name the repo {}; replace it there",
        renamed.old
    );
    warn(renamed, message, kept);
    Ok(())
}

/// AshAdmin shows `Shop.Sales.Domain` as `Sales`.
fn admin_name(domain: &str) -> &str {
    last(domain.strip_suffix(".Domain").unwrap_or(domain))
}

/// Returns the modules that stand under `fragments:` in a `use` of this module.
fn fragments_of(renamed: Renamed<'_>, module: &str) -> Result<BTreeSet<String>, Error> {
    let fragments = with_definition(renamed, module, |file, definition| {
        let names = ModuleReferences::read(file.path, file.text);
        let lists = dsl::calls_in(definition, "use", file.text)
            .filter_map(|used| keyword_value(used, "fragments", file.text));

        let mut fragments = BTreeSet::new();
        for list in lists {
            let is_listed = |start: usize| list.byte_range().contains(&start);
            let listed = names.found.iter().filter(|name| is_listed(name.start));
            fragments.extend(listed.map(|name| name.full.clone()));
        }
        fragments.remove(module);
        fragments
    })?;
    Ok(fragments.unwrap_or_default())
}

/// Calls `read` with the `defmodule` of a module, if the project has it.
fn with_definition<T>(
    renamed: Renamed<'_>,
    module: &str,
    read: impl FnOnce(&ParsedFile<'_>, tree_sitter::Node<'_>) -> T,
) -> Result<Option<T>, Error> {
    let Some((_, analysis)) = renamed.graph.module(module) else {
        return Ok(None);
    };
    let text = text_of(renamed.sources, &analysis.path)?;
    let file = parse(&analysis.path, &text)?;

    let mut definition = None;
    walk(file.root(), |node| {
        let is_wanted = call_name(node, &text) == Some("defmodule")
            && enclosing_module(analysis, node.end_byte() - 1) == Some(module);
        definition = definition.or(is_wanted.then_some(node));
        definition.is_none()
    });
    Ok(definition.map(|definition| read(&file, definition)))
}

fn parse<'t>(path: &'t str, text: &'t str) -> Result<ParsedFile<'t>, Error> {
    ParsedFile::new(path, text).ok_or_else(|| Error::BrokenFile {
        path: path.to_owned(),
    })
}

/// A refusal at the renamed module's definition.
fn refuse_module(renamed: Renamed<'_>, reason: String, hint: &'static str) -> Error {
    let place = renamed
        .graph
        .module(renamed.old)
        .and_then(|(module, file)| {
            let text = renamed.sources.text(&file.path)?;
            Some((&*file.path, text, module.span.start_byte as usize))
        });
    let (path, text, start) = place.unwrap_or_default();
    refuse((path, &text, start), reason, hint)
}

fn warn(renamed: Renamed<'_>, message: String, kept: &mut Kept) {
    let warning = renamed
        .graph
        .module(renamed.old)
        .map(|(module, file)| Warning {
            weight: Weight::Code,
            path: file.path.clone(),
            line: module.span.start_line,
            message,
        });
    kept.warnings.extend(warning);
}
