//! Expressions that make random values of a type, for properties.

use super::{Emptiness, Type, TypeSource};

/// Deepest type followed.
const MAX_DEPTH: usize = 4;

/// Where random values come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Randomness {
    /// StreamData's generators, imported.
    StreamData,
    /// The standard library; ExUnit seeds it for every test.
    Seeded,
}

/// Makes generator expressions; named types are looked up in `types`, local ones in `module`.
pub struct Generators<'a> {
    pub types: &'a dyn TypeSource,
    pub module: &'a str,
    pub randomness: Randomness,
}

impl Generators<'_> {
    /// Gives an expression for the type, or `None` when it is no type that can be varied in a readable line.
    pub fn of(&self, kind: &Type) -> Option<String> {
        self.expression(kind, self.module, 0)
    }

    fn expression(&self, kind: &Type, module: &str, depth: usize) -> Option<String> {
        if depth > MAX_DEPTH {
            return None;
        }
        let inner = |kind: &Type| self.expression(kind, module, depth + 1);
        if let Type::Named(owner, name, arguments) = kind {
            let owner = owner.as_deref().unwrap_or(module);
            let found = self.types.find(owner, name, arguments)?;
            return self.expression(&found, owner, depth + 1);
        }
        match self.randomness {
            Randomness::StreamData => match kind {
                Type::Value(value) => Some(format!("constant({value})")),
                Type::Integer(None, None) => Some("integer()".to_owned()),
                Type::Integer(low, high) => {
                    let (low, high) = bounds(*low, *high);
                    Some(format!("integer({low}..{high})"))
                }
                Type::Float => Some("float()".to_owned()),
                Type::Boolean => Some("boolean()".to_owned()),
                Type::Atom => Some("atom(:alphanumeric)".to_owned()),
                Type::Text => Some("string(:printable)".to_owned()),
                Type::List(item, Emptiness::MayBeEmpty) => {
                    Some(format!("list_of({})", inner(item)?))
                }
                Type::List(item, Emptiness::NonEmpty) => {
                    Some(format!("list_of({}, min_length: 1)", inner(item)?))
                }
                Type::Tuple(Some(items)) => {
                    let items: Option<Vec<String>> = items.iter().map(inner).collect();
                    Some(format!("tuple({{{}}})", items?.join(", ")))
                }
                Type::Union(members) => {
                    let members: Option<Vec<String>> = members.iter().map(inner).collect();
                    Some(format!("one_of([{}])", members?.join(", ")))
                }
                _ => None,
            },
            Randomness::Seeded => match kind {
                Type::Value(value) => Some(value.to_string()),
                Type::Integer(low, high) => {
                    let (low, high) = bounds(*low, *high);
                    Some(format!("Enum.random({low}..{high})"))
                }
                Type::Float => Some("Enum.random(-1000..1000) / 8".to_owned()),
                Type::Boolean => Some("Enum.random([true, false])".to_owned()),
                Type::Text => Some(
                    "Enum.join(Enum.take_random([\"a\", \"Z\", \"0\", \" \", \"é\"], 3))"
                        .to_owned(),
                ),
                Type::List(item, emptiness) => {
                    let first = usize::from(*emptiness == Emptiness::MayBeEmpty);
                    let item = inner(item)?;
                    Some(format!("for(_ <- {first}..Enum.random(1..5), do: {item})"))
                }
                _ => None,
            },
        }
    }
}

/// A range around the ordinary numbers, within the type's own bounds.
fn bounds(low: Option<i64>, high: Option<i64>) -> (i64, i64) {
    match (low, high) {
        (Some(low), Some(high)) => (low, high),
        (Some(low), None) => (low, low.saturating_add(1000)),
        (None, Some(high)) => (high.saturating_sub(1000), high),
        (None, None) => (-1000, 1000),
    }
}
