//! Tests of functions that use the database: rows from the project's fixtures, one call, what it gives and what it stores.
//!
//! This side says what may be called and under which case template. The probe (`scenarios/*.exs`) knows the schemas,
//! tries arguments inside the template's sandbox, and prints whole tests.

mod plan_source;
mod reached_code;

pub(super) use plan_source::script;

use super::candidate_arguments::{ParameterHint, Signature};
use super::effects::{CallSafety, DatabaseUse, judge};
use super::fixture_functions::{FixtureCall, fixtures};
use super::sandbox_case::SandboxCase;
use super::{Origin, ProposedTest, Skipped, TestBody, TestProposal};
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::ModuleInfo;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::names::underscore;
use aiex_syntax::source_provider::SourceText;
use reached_code::{ReachedCode, is_schema};
use serde::{Deserialize, Serialize};

/// What the probe does inside the sandbox of the proposal's template.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatabasePlan {
    /// The repos that the functions name.
    pub repos: Vec<String>,
    pub functions: Vec<DatabaseFunction>,
    pub fixtures: Vec<FixtureCall>,
    /// Functions of schemas that they call, as module and `name/arity`. Tests are measured by these, too: what a context
    /// accepts is decided in its changesets.
    pub changesets: Vec<(String, String)>,
    /// Ids and sources of recorded expressions that are evaluated again.
    pub recorded: Vec<(String, String)>,
}

/// A function that the probe looks for scenarios of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatabaseFunction {
    /// `name/arity`.
    pub function: String,
    pub parameters: Vec<ParameterHint>,
    /// The schemas it works on, the likeliest first.
    pub schemas: Vec<String>,
    /// Its source and that of what it calls.
    pub code: Vec<String>,
}

/// What the probe says of a function that uses the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Scenario {
    /// A test that passed as it is written.
    Found {
        name: String,
        body: String,
        /// The `alias` and `import` lines that it needs.
        directives: Vec<String>,
    },
    /// Why the function has none.
    Missing { reason: String },
}

/// Decides which functions of a module get scenarios.
pub(super) struct ScenarioPlanner<'a> {
    graph: &'a CodeGraph,
    sources: &'a dyn SourceText,
    info: &'a ModuleInfo,
    application: &'a str,
    /// None for a module that does not use the database, and in an application without such a template.
    case: Option<SandboxCase>,
    uses_database: bool,
    plan: DatabasePlan,
}

impl<'a> ScenarioPlanner<'a> {
    /// Chooses the first template that checks out every repo that the public functions name, else the first of all.
    pub(super) fn new(
        graph: &'a CodeGraph,
        sources: &'a dyn SourceText,
        (info, path): (&'a ModuleInfo, &'a str),
        public: &[&Chunk],
    ) -> Self {
        let mut plan = DatabasePlan::default();
        let mut uses_database = false;
        for chunk in public {
            if let CallSafety::Database(used) = judge(graph, &chunk.id) {
                uses_database = true;
                add_new(&mut plan.repos, used.repos);
            }
        }
        let application = application(path);
        let mut cases = Vec::new();
        if uses_database {
            cases = SandboxCase::all(graph, sources, application);
        }
        cases.sort_by_key(|case| plan.repos.iter().filter(|it| !case.covers(it)).count());
        Self {
            graph,
            sources,
            info,
            application,
            case: cases.into_iter().next(),
            uses_database,
            plan,
        }
    }

    /// Whether a function of the module uses the database; the examples of its documentation then may, too.
    pub(super) const fn uses_database(&self) -> bool {
        self.uses_database
    }

    /// Plans scenarios for a function that uses the database, or says why it is not called.
    pub(super) fn add(&mut self, chunk: &Chunk, text: &str, used: &DatabaseUse) -> Option<String> {
        let Some(case) = &self.case else {
            return Some(format!(
                "{}, and no ExUnit.CaseTemplate of this application checks out an Ecto sandbox, so it was not called",
                used.reason
            ));
        };
        if let Some(repo) = used.repos.iter().find(|repo| !case.covers(repo)) {
            return Some(format!(
                "{}, and {} checks out no sandbox of {repo}, so it was not called",
                used.reason, case.module
            ));
        }
        self.push(chunk, self.hints(chunk, text));
        None
    }

    /// Plans scenarios for a function without effects that takes a row, like `change_order/2`. False for any other.
    pub(super) fn add_if_it_takes_a_row(&mut self, chunk: &Chunk, text: &str) -> bool {
        let parameters = self.hints(chunk, text);
        let mut structs = parameters.iter().filter_map(|it| it.structure.as_deref());
        let takes_row = self.case.is_some() && structs.any(|it| is_schema(self.graph, it));
        if takes_row {
            self.push(chunk, parameters);
        }
        takes_row
    }

    /// With all its parameters: the last ones are the attributes and options.
    fn hints(&self, chunk: &Chunk, text: &str) -> Vec<ParameterHint> {
        let signature = Signature::of_arity(self.info, chunk, text, chunk.arity.1);
        signature.hints_with_values(self.info, self.graph)
    }

    fn push(&mut self, chunk: &Chunk, parameters: Vec<ParameterHint>) {
        let reached = ReachedCode::of(self.graph, self.sources, chunk);
        add_new(&mut self.plan.changesets, reached.changesets);
        self.plan.functions.push(DatabaseFunction {
            function: format!("{}/{}", chunk.name, chunk.arity.1),
            parameters,
            schemas: reached.schemas,
            code: reached.texts,
        });
    }

    /// Gives the proposal its plan and its template, if a function is to be called.
    pub(super) fn finish(mut self, proposal: &mut TestProposal) {
        let Some(case) = self.case.filter(|_| !self.plan.functions.is_empty()) else {
            return;
        };
        share_structs(&mut self.plan.functions);
        let schemas = self.plan.functions.iter().flat_map(|it| &it.schemas);
        let nouns = schemas.filter_map(|it| it.rsplit('.').next());
        let nouns: Vec<String> = nouns.map(underscore).collect();
        self.plan.fixtures = fixtures(self.graph, self.sources, self.application, &nouns);
        // Not async: the template then shares its connection, which is right for every database.
        proposal.template = case.module;
        proposal.database = Some(self.plan);
    }
}

/// A `conf` that one function matches as `%Config{}` is one in the others, too.
fn share_structs(functions: &mut [DatabaseFunction]) {
    let all = functions.iter().flat_map(|it| &it.parameters);
    let matched: Vec<ParameterHint> = all.filter(|it| it.structure.is_some()).cloned().collect();
    for parameter in functions.iter_mut().flat_map(|it| &mut it.parameters) {
        if parameter.structure.is_none() {
            let alike = matched.iter().find(|it| it.name == parameter.name);
            parameter.structure = alike.and_then(|it| it.structure.clone());
        }
    }
}

fn add_new<T: PartialEq>(all: &mut Vec<T>, more: impl IntoIterator<Item = T>) {
    for item in more {
        if !all.contains(&item) {
            all.push(item);
        }
    }
}

/// Adds the tests that the probe has found, and a reason for each function that has none.
pub(super) fn add_found<'o>(
    proposal: &mut TestProposal,
    seen: impl Iterator<Item = (&'o str, &'o Scenario)> + Clone,
) {
    for planned in proposal.database.iter().flat_map(|plan| &plan.functions) {
        let function = &planned.function;
        let prefix = format!("{function} scenario");
        let mut reason = Some("was not tried: the test run ended before reaching it");
        for (id, scenario) in seen.clone().filter(|(id, _)| id.starts_with(&prefix)) {
            match scenario {
                Scenario::Missing { reason: told } => reason = Some(told),
                Scenario::Found {
                    name,
                    body,
                    directives,
                } => {
                    reason = None;
                    proposal.tests.push(ProposedTest {
                        id: id.to_owned(),
                        describe: function.clone(),
                        name: name.clone(),
                        body: body.clone(),
                        origin: Origin::Characterisation,
                        function: function.clone(),
                        plan: TestBody::Scenario {
                            body: body.clone(),
                            directives: directives.clone(),
                        },
                    });
                }
            }
        }
        proposal.skipped.extend(reason.map(|reason| Skipped {
            function: function.clone(),
            reason: reason.to_owned(),
        }));
    }
}
