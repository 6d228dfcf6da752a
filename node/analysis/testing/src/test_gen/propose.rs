//! From a module to proposed tests and candidate calls.

use super::candidate_arguments::{Inputs, Signature};
use super::code_marks::CodeMarks;
use super::effects::{CallSafety, judge};
use super::existing_calls::Finder;
use super::properties_from_names::{Relation, relations};
use super::render::body;
use super::scenarios::ScenarioPlanner;
use super::seed_values::Vocabulary;
use super::testable::{is_process_callback, is_testable};
use super::{
    CandidateCall, Expect, MAX_FUNCTIONS, Origin, ProposedTest, Purpose, RANDOM_INPUTS, Skipped,
    TestBody, TestProposal, boundaries, first_calls, test_file_header,
};
use crate::error::Error;
use crate::project_types::ProjectTypes;
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::{ModuleForm, ModuleInfo};
use aiex_syntax::chunk::{Chunk, Doc};
use aiex_syntax::doctest;
use aiex_syntax::literal::Literal;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::typespec::{Generators, Randomness, assertions};

/// Proposes tests for the public functions of a module.
///
/// Functions that change the world, wait, or are callbacks of a behaviour get none; `skipped` says why. Those that use the
/// database get tests with the project's case template and fixtures, where it has a template that checks a sandbox out.
///
/// # Errors
/// [`Error::UnknownModule`], [`Error::MissingSource`], [`Error::NothingToTest`] for protocols, implementations and modules
/// without public functions.
pub fn propose(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &str,
) -> Result<TestProposal, Error> {
    let Some((info, file)) = graph.module(module) else {
        let candidates = graph
            .resolve(module)
            .err()
            .map(|u| u.candidates)
            .unwrap_or_default();
        return Err(Error::UnknownModule {
            module: module.to_owned(),
            candidates,
        });
    };
    let text = sources
        .text(&file.path)
        .ok_or_else(|| Error::MissingSource {
            path: file.path.clone(),
        })?;
    let public: Vec<&Chunk> = graph
        .functions_of(module)
        .into_iter()
        .filter(|chunk| is_testable(chunk))
        .collect();
    if public.is_empty() || info.form != ModuleForm::Module {
        return Err(Error::NothingToTest {
            module: module.to_owned(),
        });
    }
    let docs = public.iter().map(|chunk| &chunk.doc);
    let vocabulary = Vocabulary::read(&text, std::iter::once(&info.doc).chain(docs));
    let mut proposer = Proposer {
        graph,
        info,
        text: &text,
        public: &public,
        finder: Finder::new(graph, sources),
        vocabulary,
        scenarios: ScenarioPlanner::new(graph, sources, (info, &file.path), &public),
        randomness: randomness(sources, application(&file.path)),
        proposal: test_file_header::empty(graph, module, file),
    };
    // First, because a report names only the first few that are skipped.
    if let Some(first) = public.get(MAX_FUNCTIONS) {
        let (tried, all) = (MAX_FUNCTIONS, public.len());
        proposer.skip(
            format!("{}/{}", first.name, first.arity.1),
            format!("not tried, nor any after it: the limit is {tried} public functions, and the module has {all}"),
        );
    }
    proposer.module_doctest();
    for chunk in public.iter().take(MAX_FUNCTIONS) {
        proposer.function(chunk);
    }
    let mut proposal = proposer.proposal;
    proposal.words = texts(&proposer.vocabulary.words);
    proposer.scenarios.finish(&mut proposal);
    let code = CodeMarks::of(graph, sources, module);
    let marks = proposal.recorded_functions();
    let marks = marks.filter_map(|it| Some((it.clone(), code.mark(it)?)));
    proposal.marks = marks.collect();
    Ok(proposal)
}

/// StreamData where the application has it as a dependency.
fn randomness(sources: &dyn SourceText, application: &str) -> Randomness {
    let mix = sources.text(&format!("{application}mix.exs"));
    if mix.is_some_and(|text| text.contains("{:stream_data,")) {
        Randomness::StreamData
    } else {
        Randomness::Seeded
    }
}

struct Proposer<'a> {
    graph: &'a CodeGraph,
    info: &'a ModuleInfo,
    text: &'a str,
    public: &'a [&'a Chunk],
    finder: Finder<'a>,
    vocabulary: Vocabulary,
    scenarios: ScenarioPlanner<'a>,
    randomness: Randomness,
    proposal: TestProposal,
}

impl Proposer<'_> {
    fn function(&mut self, chunk: &Chunk) {
        let signature = Signature::read(self.info, chunk, self.text);
        let arity = signature.arity;
        let function = format!("{}/{arity}", chunk.name);
        if chunk.implements.is_some() && is_process_callback(&chunk.name) {
            self.skip(
                function,
                "a callback, called through its behaviour".to_owned(),
            );
            return;
        }
        let verdict = judge(self.graph, &chunk.id);
        if let CallSafety::Refused(reason) = verdict {
            self.skip(function, reason);
            return;
        }
        if let CallSafety::Database(used) = &verdict {
            if let Some(reason) = self.scenarios.add(chunk, self.text, used) {
                self.skip(function, reason);
            }
            return;
        }
        if self.scenarios.add_if_it_takes_a_row(chunk, self.text) {
            return;
        }
        self.doctest(chunk, &function);
        let inputs = signature.inputs(self.info, &ProjectTypes { graph: self.graph });
        self.relations(chunk, arity, &function, &inputs);
        self.spec(chunk, &function, &inputs);
        let CallSafety::Unstable(reason) = verdict else {
            let (found, boundaries) = (
                self.finder.calls(chunk, arity),
                boundaries::of(self.graph, self.info, chunk, self.text),
            );
            self.proposal.searched.push(first_calls::of(
                &chunk.name,
                &inputs,
                &self.vocabulary,
                &found,
                &boundaries,
            ));
            return;
        };
        let has_test = self.proposal.tests.iter().any(|it| it.function == function);
        if !has_test {
            self.skip(function, format!("{reason}, so no value is recorded"));
        }
    }

    fn skip(&mut self, function: String, reason: String) {
        self.proposal.skipped.push(Skipped { function, reason });
    }

    fn module_doctest(&mut self) {
        if let Doc::Text(doc) = &self.info.doc
            && !self.scenarios.uses_database()
            && !doctest::examples(doc).is_empty()
        {
            let import = self.needs_import(doc);
            self.add_doctest(
                "moduledoc".to_owned(),
                TestBody::Doctest {
                    name: "moduledoc".into(),
                    arity: None,
                    import,
                },
            );
        }
    }

    fn doctest(&mut self, chunk: &Chunk, function: &str) {
        let Doc::Text(doc) = &chunk.doc else { return };
        if doctest::examples(doc).is_empty() {
            return;
        }
        let plan = TestBody::Doctest {
            name: chunk.name.clone(),
            arity: Some(chunk.arity.1),
            import: self.needs_import(doc),
        };
        self.add_doctest(function.to_owned(), plan);
    }

    /// Whether the examples call functions of the module without its name.
    fn needs_import(&self, doc: &str) -> bool {
        doctest::examples(doc).iter().any(|example| {
            self.public.iter().any(|chunk| {
                example
                    .expression
                    .match_indices(&chunk.name)
                    .any(|(at, name)| {
                        let before = example.expression[..at].chars().next_back();
                        let after = example.expression[at + name.len()..].chars().next();
                        let bare = before.is_none_or(|c| {
                            !(c == '.' || c == ':' || c == '_' || c.is_alphanumeric())
                        });
                        bare && after == Some('(')
                    })
            })
        })
    }

    fn add_doctest(&mut self, function: String, plan: TestBody) {
        let id = format!("{function} doctest");
        self.proposal.calls.push(CandidateCall {
            id: format!("{id} compiles"),
            function: function.clone(),
            expression: String::new(),
            purpose: Purpose::Compile { test: id.clone() },
        });
        self.proposal.tests.push(ProposedTest {
            id,
            describe: function.clone(),
            name: "doctest".to_owned(),
            body: String::new(),
            origin: Origin::Doctest,
            function,
            plan,
        });
    }

    fn relations(&mut self, chunk: &Chunk, arity: u8, function: &str, inputs: &Inputs) {
        let (module, short) = (
            self.proposal.module.clone(),
            self.proposal.short_name().to_owned(),
        );
        for (number, relation) in relations(chunk, arity, self.public).into_iter().enumerate() {
            if let Relation::UndoneBy(other) | Relation::Agrees(other) = &relation
                && !self.is_calm(other, arity)
            {
                continue;
            }
            let variables = inputs.names.join(", ");
            let own =
                |module: &str, arguments: &str| format!("{module}.{}({arguments})", chunk.name);
            let (name, assertion) = match &relation {
                Relation::UndoneBy(other) => (
                    format!("is undone by {other}/1"),
                    format!(
                        "{short}.{other}({}) == {variables}",
                        own(&short, &variables)
                    ),
                ),
                Relation::Idempotent => (
                    "changes nothing when applied twice".to_owned(),
                    format!(
                        "{} == {}",
                        own(&short, &own(&short, &variables)),
                        own(&short, &variables)
                    ),
                ),
                Relation::Agrees(plain) => (
                    format!("agrees with {plain}/{arity}"),
                    format!(
                        "{short}.{plain}({variables}) == {{:ok, {}}}",
                        own(&short, &variables)
                    ),
                ),
            };
            let id = format!("{function} relation {}", number + 1);
            for (row, values) in inputs.rows.iter().enumerate() {
                let arguments = join(values);
                let (expression, expect) = match &relation {
                    Relation::UndoneBy(other) => (
                        format!("{module}.{other}({})", own(&module, &arguments)),
                        Expect::Value { text: arguments },
                    ),
                    Relation::Idempotent => {
                        let once = own(&module, &arguments);
                        (format!("{} == {once}", own(&module, &once)), Expect::True)
                    }
                    Relation::Agrees(plain) => {
                        let bang = own(&module, &arguments);
                        (
                            format!("{module}.{plain}({arguments}) == {{:ok, {bang}}}"),
                            Expect::True,
                        )
                    }
                };
                self.add_row(&id, function, row, expression, expect);
            }
            let plan = looped(&module, inputs, String::new(), vec![vec![assertion]]);
            self.add_test(id, function, name, Origin::Relation, plan);
        }
    }

    fn is_calm(&self, name: &str, arity: u8) -> bool {
        let chunk = self.graph.function(&self.info.name, name, arity);
        let verdict = chunk.map(|chunk| judge(self.graph, &chunk.id));
        matches!(verdict, Some(CallSafety::Calm | CallSafety::Unstable(_)))
    }

    fn spec(&mut self, chunk: &Chunk, function: &str, inputs: &Inputs) {
        let Some(spec) = &inputs.spec else { return };
        let types = ProjectTypes { graph: self.graph };
        let checks = assertions(&spec.result, "result", &self.info.name, &types);
        let (full, short) = (&self.info.name, self.proposal.short_name());
        let local = |check: String| {
            check
                .replace(&format!("%{full}{{"), &format!("%{short}{{"))
                .replace(&format!(", {full})"), &format!(", {short})"))
        };
        let checks: Vec<Vec<String>> = checks
            .into_iter()
            .map(|any| any.into_iter().map(local).collect())
            .collect();
        if checks.is_empty() {
            return;
        }
        let id = format!("{function} spec");
        for (row, values) in inputs.rows.iter().enumerate() {
            let expression = format!("{}.{}({})", self.info.name, chunk.name, join(values));
            self.add_row(&id, function, row, expression, Expect::Anything);
        }
        let call = format!(
            "{}.{}({})",
            self.proposal.short_name(),
            chunk.name,
            inputs.names.join(", ")
        );
        let streams = self.randomness == Randomness::StreamData;
        if streams {
            self.property(chunk, function, inputs, &call, &checks);
        }
        let plan = looped(&self.info.name, inputs, call.clone(), checks.clone());
        self.add_test(
            id,
            function,
            "gives what its spec says".to_owned(),
            Origin::Spec,
            plan,
        );
        // A table is easier to read than a loop that makes its values.
        if !streams {
            self.property(chunk, function, inputs, &call, &checks);
        }
    }

    /// The same for random arguments, where all of them can be made up.
    fn property(
        &mut self,
        chunk: &Chunk,
        function: &str,
        inputs: &Inputs,
        call: &str,
        checks: &[Vec<String>],
    ) {
        let types = ProjectTypes { graph: self.graph };
        let makers = Generators {
            types: &types,
            module: &self.info.name,
            randomness: self.randomness,
        };
        let arguments = inputs.spec.iter().flat_map(|spec| &spec.arguments);
        let made: Option<Vec<String>> = arguments.map(|kind| makers.of(kind)).collect();
        let Some(made) = made.filter(|made| !made.is_empty()) else {
            return;
        };
        let id = format!("{function} property");
        let streams = self.randomness == Randomness::StreamData;
        let (names, full) = (inputs.names.join(", "), &self.info.name);
        let expression = if streams {
            format!(
                "import StreamData; {{{}}} |> tuple() |> Enum.take({RANDOM_INPUTS}) |> Enum.each(fn {{{names}}} -> {full}.{}({names}) end)",
                made.join(", "),
                chunk.name
            )
        } else {
            format!(
                "Enum.each(1..{RANDOM_INPUTS}, fn _ -> {full}.{}({}) end)",
                chunk.name,
                made.join(", ")
            )
        };
        self.add_row(&id, function, 0, expression, Expect::Anything);
        let plan = TestBody::Property {
            generators: inputs.names.iter().cloned().zip(made).collect(),
            call: call.to_owned(),
            assertions: checks.to_vec(),
            streams,
        };
        let name = "keeps to its spec for random input".to_owned();
        self.add_test(id, function, name, Origin::Spec, plan);
    }

    fn add_row(
        &mut self,
        test: &str,
        function: &str,
        row: usize,
        expression: String,
        expect: Expect,
    ) {
        self.proposal.calls.push(CandidateCall {
            id: format!("{test} row {}", row + 1),
            function: function.to_owned(),
            expression,
            purpose: Purpose::Row {
                test: test.to_owned(),
                row,
                expect,
            },
        });
    }

    fn add_test(
        &mut self,
        id: String,
        function: &str,
        name: String,
        origin: Origin,
        plan: TestBody,
    ) {
        let Some(body) = body(&plan) else {
            let prefix = format!("{id} row ");
            self.proposal
                .calls
                .retain(|call| !call.id.starts_with(&prefix));
            return;
        };
        let function = function.to_owned();
        self.proposal.tests.push(ProposedTest {
            id,
            describe: function.clone(),
            name,
            body,
            origin,
            function,
            plan,
        });
    }
}

fn looped(module: &str, inputs: &Inputs, call: String, assertions: Vec<Vec<String>>) -> TestBody {
    let rows = inputs
        .rows
        .iter()
        .map(|row| row.iter().map(|v| v.aliased(module).to_string()).collect())
        .collect();
    TestBody::Loop {
        parameters: inputs.names.clone(),
        rows,
        call,
        assertions,
    }
}

fn join(values: &[Literal]) -> String {
    texts(values).join(", ")
}

pub(super) fn texts(values: &[Literal]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}
