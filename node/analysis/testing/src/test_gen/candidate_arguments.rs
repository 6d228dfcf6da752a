//! Inputs for a function: from its spec, its clauses' patterns and guards, the names of its parameters.

use super::seed_values::Vocabulary;
use crate::project_types::{ProjectTypes, full_name, specs};
use aiex_graph::CodeGraph;
use aiex_reading::clause::{Clause, Parameter, clauses};
use aiex_reading::module_facts::ModuleInfo;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::literal::Literal;
use aiex_syntax::names::underscore;
use aiex_syntax::typespec::{
    Emptiness, Samples, Spec, Type, TypeScope, by_parameter_name, combine,
};
use serde::{Deserialize, Serialize};

/// Words that cannot be variables, and names the generated code uses itself.
const TAKEN: [&str; 15] = [
    "do", "end", "fn", "nil", "true", "false", "when", "and", "or", "not", "in", "result", "cases",
    "after", "else",
];
/// Most values of one parameter taken from patterns.
const MAX_FROM_HEADS: usize = 3;
const MAX_FROM_BODY: usize = 3;

/// What to call a function with.
pub(super) struct Inputs {
    /// One variable per argument.
    pub(super) names: Vec<String>,
    pub(super) rows: Vec<Vec<Literal>>,
    /// The clause heads that are all literals.
    pub(super) heads: Vec<Vec<Literal>>,
    /// Values for each argument; none where nothing is known.
    pub(super) columns: Vec<Vec<Literal>>,
    /// The spec of this arity.
    pub(super) spec: Option<Spec>,
}

/// What the code says of a parameter, for the probe to choose arguments by.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParameterHint {
    pub name: String,
    /// The struct that a clause matches or the spec names.
    pub structure: Option<String>,
    /// Source of values that may fit.
    pub values: Vec<String>,
}

impl ParameterHint {
    /// One that takes this value only.
    pub(super) fn value(source: String) -> Self {
        Self {
            values: vec![source],
            ..Self::default()
        }
    }
}

/// Looks at one function at one arity.
pub(super) struct Signature {
    pub(super) arity: u8,
    spec: Option<Spec>,
    clauses: Vec<Clause>,
    /// The plain values that its body is written with.
    literals: Vec<Literal>,
}

impl Signature {
    /// Chooses the arity to test: the one a spec describes, else the smallest.
    pub(super) fn read(info: &ModuleInfo, chunk: &Chunk, text: &str) -> Self {
        let (low, high) = chunk.arity;
        let spec = specs(info, &chunk.specs)
            .into_iter()
            .filter(|spec| spec.name == chunk.name)
            .find(|spec| (usize::from(low)..=usize::from(high)).contains(&spec.arguments.len()));
        let arity = spec
            .as_ref()
            .and_then(|s| u8::try_from(s.arguments.len()).ok())
            .unwrap_or(low);
        Self {
            arity,
            spec,
            clauses: clauses(chunk, text),
            literals: body_literals(chunk, text),
        }
    }

    /// Looks at a function at the arity that is given.
    pub(super) fn of_arity(info: &ModuleInfo, chunk: &Chunk, text: &str, arity: u8) -> Self {
        let mut specs = specs(info, &chunk.specs).into_iter();
        Self {
            arity,
            spec: specs
                .find(|it| it.name == chunk.name && it.arguments.len() == usize::from(arity)),
            clauses: clauses(chunk, text),
            literals: body_literals(chunk, text),
        }
    }

    /// The atoms that its clauses take as their first argument.
    pub(super) fn atoms(&self) -> Vec<String> {
        let first = self.clauses.iter().filter_map(|it| it.parameters.first());
        let values = first.filter_map(|it| it.literal.as_ref());
        let atoms = values.filter(|it| matches!(it, Literal::Atom(_)));
        atoms.map(ToString::to_string).collect()
    }

    /// Gives the name and the struct of each parameter.
    pub(super) fn hints(&self, info: &ModuleInfo) -> Vec<ParameterHint> {
        let hint = |at: usize| {
            let all = self.clauses.iter();
            let own = all.filter_map(|clause| given(clause, self.arity).get(at).copied());
            let written = own.clone().filter_map(|it| it.structure.as_deref());
            let mut matched = written.map(|it| full_name(info, it.trim_start_matches('%')));
            let declared = self
                .spec
                .as_ref()
                .and_then(|spec| match spec.arguments.get(at)? {
                    Type::Struct(name, _) => Some(name.clone()),
                    _ => None,
                });
            ParameterHint {
                name: own
                    .clone()
                    .find_map(|it| it.name.clone())
                    .unwrap_or_default(),
                structure: matched
                    .find(|it| it.starts_with(char::is_uppercase))
                    .or(declared),
                values: Vec::new(),
            }
        };
        (0..usize::from(self.arity)).map(hint).collect()
    }

    /// The same with the values that a function without effects would get, for parameters that take no struct.
    pub(super) fn hints_with_values(
        self,
        info: &ModuleInfo,
        graph: &CodeGraph,
    ) -> Vec<ParameterHint> {
        let mut hints = self.hints(info);
        let inputs = self.inputs(info, &ProjectTypes { graph });
        for ((hint, name), column) in hints.iter_mut().zip(inputs.names).zip(inputs.columns) {
            hint.name = name;
            if hint.structure.is_none() {
                hint.values = column.iter().map(ToString::to_string).collect();
            }
        }
        hints
    }

    /// Makes names and rows of values.
    pub(super) fn inputs(self, info: &ModuleInfo, types: &ProjectTypes<'_>) -> Inputs {
        let arity = usize::from(self.arity);
        let samples = Samples {
            types,
            module: &info.name,
        };
        let aliases: Vec<(String, String)> = info
            .aliases
            .iter()
            .map(|a| (a.short.clone(), a.full.clone()))
            .collect();
        let scope = TypeScope {
            module: &info.name,
            aliases: &aliases,
        };
        let mut names = Vec::with_capacity(arity);
        let mut columns = Vec::with_capacity(arity);
        for at in 0..arity {
            let parameters: Vec<(&Parameter, &Clause)> = self
                .clauses
                .iter()
                .filter_map(|c| Some((*given(c, self.arity).get(at)?, c)))
                .collect();
            names.push(variable(&parameters, at, &names, &scope));
            let declared = self.spec.as_ref().and_then(|s| s.arguments.get(at));
            columns.push(column(declared, &parameters, &samples, &scope));
        }
        let telling = with_elements(&columns, &self.literals);
        let mut rows = if arity == 0 {
            vec![Vec::new()]
        } else {
            combine(&columns)
        };
        let telling = Vec::from_iter(telling.into_iter().filter(|row| !rows.contains(row)));
        rows.splice(rows.len().min(1)..rows.len().min(1), telling);
        Inputs {
            names,
            heads: self
                .clauses
                .iter()
                .filter_map(|it| {
                    given(it, self.arity)
                        .iter()
                        .map(|it| it.literal.clone())
                        .collect::<Option<Vec<_>>>()
                })
                .filter(|it| it.len() == arity)
                .collect(),
            rows,
            columns,
            spec: self.spec,
        }
    }
}

fn body_literals(chunk: &Chunk, text: &str) -> Vec<Literal> {
    let clauses = chunk
        .spans
        .iter()
        .filter_map(|span| text.get(span.start_byte as usize..span.end_byte as usize));
    // as `is_nil` tests for it
    let body = Vec::from_iter(clauses)
        .join("\n")
        .replace("&is_nil/1", "nil")
        .replace("is_nil(", "is_nil(nil, ");
    let words = Vocabulary::read(&body, std::iter::empty())
        .words
        .into_iter();
    words
        .filter(|word| {
            matches!(
                word,
                Literal::Atom(_) | Literal::Text(_) | Literal::Integer(_)
            )
        })
        .take(MAX_FROM_BODY)
        .collect()
}

/// Rows in which a list also has what the function may look for: a literal of its body, or another argument.
fn with_elements(columns: &[Vec<Literal>], literals: &[Literal]) -> Vec<Vec<Literal>> {
    let Some(first) = columns
        .iter()
        .map(|column| column.first().cloned())
        .collect::<Option<Vec<_>>>()
    else {
        return Vec::new();
    };
    let mut rows = Vec::new();
    for (at, column) in columns.iter().enumerate() {
        let Some(items) = column.iter().find_map(|value| match value {
            Literal::List(items) if !items.is_empty() => Some(items),
            _ => None,
        }) else {
            continue;
        };
        let others = first
            .iter()
            .filter(|value| !matches!(value, Literal::List(_)))
            .take(1);
        for element in others.chain(literals) {
            let mut row = first.clone();
            row[at] = Literal::List(items.iter().chain([element]).cloned().collect());
            rows.push(row);
        }
    }
    rows.truncate(MAX_FROM_BODY);
    rows
}

/// The parameters that a call of this arity fills; defaults are filled from the left.
fn given(clause: &Clause, arity: u8) -> Vec<&Parameter> {
    let required = clause
        .parameters
        .iter()
        .filter(|p| p.default.is_none())
        .count();
    let mut spare = usize::from(arity).saturating_sub(required);
    clause
        .parameters
        .iter()
        .filter(|parameter| {
            if parameter.default.is_none() {
                return true;
            }
            let filled = spare > 0;
            spare = spare.saturating_sub(1);
            filled
        })
        .collect()
}

fn variable(
    parameters: &[(&Parameter, &Clause)],
    at: usize,
    before: &[String],
    scope: &TypeScope<'_>,
) -> String {
    let plain = parameters.iter().filter_map(|(p, _)| p.name.clone());
    // `%Basket{}` without a variable is called after the struct.
    let structures = parameters.iter().filter_map(|(p, _)| {
        let full = scope.expand(p.structure.as_deref()?.trim_start_matches('%'));
        Some(underscore(full.rsplit('.').next()?))
    });
    let fits = |name: &String| {
        name.starts_with(|c: char| c.is_ascii_lowercase())
            && name.len() <= 24
            && name.chars().all(|c| c == '_' || c.is_ascii_alphanumeric())
            && !TAKEN.contains(&name.as_str())
            && !before.iter().any(|b| b == name)
    };
    plain
        .chain(structures)
        .find(fits)
        .unwrap_or_else(|| format!("arg{}", at + 1))
}

/// Values of one argument, the most telling first.
fn column(
    declared: Option<&Type>,
    parameters: &[(&Parameter, &Clause)],
    samples: &Samples<'_>,
    scope: &TypeScope<'_>,
) -> Vec<Literal> {
    let mut values: Vec<Literal> = Vec::new();
    let mut add = |value: Literal| {
        if !values.contains(&value) {
            values.push(value);
        }
    };
    let typed = declared.map(|kind| samples.of(kind)).unwrap_or_default();
    let from_heads = parameters.iter().filter_map(|(p, _)| p.literal.clone());
    if typed.is_empty() {
        from_heads.clone().take(MAX_FROM_HEADS).for_each(&mut add);
        let guessed = parameters
            .iter()
            .find_map(|(p, clause)| guess(p, clause, scope));
        let kind = guessed.unwrap_or(if declared.is_some() {
            Type::Never
        } else {
            Type::Any
        });
        samples.of(&kind).into_iter().for_each(&mut add);
    } else {
        let mut typed = typed.into_iter();
        typed.by_ref().take(1).for_each(&mut add);
        from_heads.take(MAX_FROM_HEADS).for_each(&mut add);
        typed.for_each(&mut add);
    }
    values
}

/// The type a pattern, a guard or a name suggests.
fn guess(parameter: &Parameter, clause: &Clause, scope: &TypeScope<'_>) -> Option<Type> {
    if let Some(structure) = &parameter.structure {
        return Some(Type::Struct(
            scope.expand(structure.trim_start_matches('%')),
            Vec::new(),
        ));
    }
    let integers = || Box::new(Type::Integer(None, None));
    match parameter.shape {
        Some("map") => return Some(Type::Map(None)),
        Some("list") => return Some(Type::List(integers(), Emptiness::MayBeEmpty)),
        Some("binary") => return Some(Type::Text),
        _ => {}
    }
    let name = parameter.name.as_deref()?;
    if let Some(guard) = &clause.guard {
        let tests = [
            ("is_integer", Type::Integer(None, None)),
            ("is_binary", Type::Text),
            ("is_bitstring", Type::Text),
            ("is_atom", Type::Atom),
            ("is_list", Type::List(integers(), Emptiness::MayBeEmpty)),
            ("is_map", Type::Map(None)),
            ("is_float", Type::Float),
            ("is_number", Type::Integer(None, None)),
            ("is_boolean", Type::Boolean),
            ("is_tuple", Type::Tuple(None)),
        ];
        if let Some((_, kind)) = tests
            .into_iter()
            .find(|(test, _)| guard.contains(&format!("{test}({name})")))
        {
            return Some(kind);
        }
    }
    by_parameter_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_gets_the_literals_of_the_body_and_the_other_argument() {
        let text = "defmodule A do\n  def compact(list, item), do: Enum.reject(list, &(is_nil(&1) or &1 in [\"\", item]))\nend\n";
        let file = aiex_reading::analyze_file("lib/a.ex", text);
        let chunk = file
            .chunks
            .iter()
            .find(|chunk| chunk.name == "compact")
            .unwrap();
        let columns = ["[1]", "7"].map(|value| vec![Literal::parse(value).unwrap()]);
        let lists = with_elements(&columns, &body_literals(chunk, text))
            .into_iter()
            .map(|row| row[0].to_string());
        assert_eq!(Vec::from_iter(lists), ["[1, 7]", "[1, nil]", "[1, \"\"]"]);
    }
}
