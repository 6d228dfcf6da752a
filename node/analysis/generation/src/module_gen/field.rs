//! Fields of schemas and structs, as they are typed: `name:type`, `tags:array:string`.

use super::ModuleKind;
use crate::error::Error;
use aiex_syntax::literal::LINE_WIDTH;
use std::collections::BTreeSet;

/// Longest name of a field, so that no generated line outgrows the formatter's width.
const MAX_NAME: usize = 36;
/// Most fields of one module.
const MAX_FIELDS: usize = 50;
/// Fields that every schema has by itself.
const OF_SCHEMAS: [&str; 3] = ["id", "inserted_at", "updated_at"];

/// A type of Ecto: how it is typed and written, what it is in a spec, and a value that a test may use.
#[derive(Debug, PartialEq, Eq)]
struct Type {
    name: &'static str,
    written: &'static str,
    spec: &'static str,
    /// `NAME` stands for the name of the field.
    sample: &'static str,
}

const fn of(
    name: &'static str,
    written: &'static str,
    spec: &'static str,
    sample: &'static str,
) -> Type {
    Type {
        name,
        written,
        spec,
        sample,
    }
}

const TYPES: [Type; 17] = [
    of("string", ":string", "String.t()", "\"some NAME\""),
    of("integer", ":integer", "integer()", "42"),
    of("float", ":float", "float()", "120.5"),
    of(
        "decimal",
        ":decimal",
        "Decimal.t()",
        "Decimal.new(\"120.5\")",
    ),
    of("boolean", ":boolean", "boolean()", "true"),
    of("date", ":date", "Date.t()", "~D[2026-01-31]"),
    of("time", ":time", "Time.t()", "~T[14:00:00]"),
    of("time_usec", ":time_usec", "Time.t()", "~T[14:00:00.000000]"),
    of(
        "naive_datetime",
        ":naive_datetime",
        "NaiveDateTime.t()",
        "~N[2026-01-31 14:00:00]",
    ),
    of(
        "naive_datetime_usec",
        ":naive_datetime_usec",
        "NaiveDateTime.t()",
        "~N[2026-01-31 14:00:00.000000]",
    ),
    of(
        "utc_datetime",
        ":utc_datetime",
        "DateTime.t()",
        "~U[2026-01-31 14:00:00Z]",
    ),
    of(
        "utc_datetime_usec",
        ":utc_datetime_usec",
        "DateTime.t()",
        "~U[2026-01-31 14:00:00.000000Z]",
    ),
    of("map", ":map", "map()", "%{\"key\" => 1}"),
    of("binary", ":binary", "binary()", "<<1, 2, 3>>"),
    of(
        "uuid",
        "Ecto.UUID",
        "String.t()",
        "\"7488a646-e31f-41e4-aace-600308960662\"",
    ),
    of(
        "binary_id",
        ":binary_id",
        "String.t()",
        "\"7488a646-e31f-41e4-aace-600308960662\"",
    ),
    of("id", ":id", "integer()", "42"),
];

/// A field with its type.
#[derive(Debug, PartialEq, Eq)]
pub struct Field {
    pub(super) name: String,
    of: &'static Type,
    is_array: bool,
}

impl Field {
    /// Reads `name:type`, `name:array:type`, or a name alone, which is a string.
    ///
    /// # Errors
    /// [`Error::BadField`] with what is wrong.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let refuse = |reason: String| {
            Err(Error::BadField {
                text: text.to_owned(),
                reason,
            })
        };
        let (name, of) = text.split_once(':').unwrap_or((text, "string"));
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(plain) {
            let rule = "a name must start with a lower-case letter, followed by lower-case letters, digits or underscores";
            return refuse(rule.to_owned());
        }
        if name.len() > MAX_NAME {
            return refuse(format!("the name is longer than {MAX_NAME} characters"));
        }
        let (is_array, of) = match of.strip_prefix("array:") {
            Some(element) => (true, element),
            None => (false, of),
        };
        let Some(found) = TYPES.iter().find(|known| known.name == of) else {
            let known: Vec<&str> = TYPES.iter().map(|known| known.name).collect();
            return refuse(format!(
                "there is no type {of:?}, only {}",
                known.join(", ")
            ));
        };
        Ok(Self {
            name: name.to_owned(),
            of: found,
            is_array,
        })
    }

    /// What a schema has when nothing is said.
    pub(super) fn named() -> Self {
        Self {
            name: "name".to_owned(),
            of: &TYPES[0],
            is_array: false,
        }
    }

    /// The type as a schema writes it.
    pub(super) fn written(&self) -> String {
        if self.is_array {
            format!("{{:array, {}}}", self.of.written)
        } else {
            self.of.written.to_owned()
        }
    }

    /// The type as a spec writes it.
    pub(super) fn spec(&self) -> String {
        if self.is_array {
            format!("[{}]", self.of.spec)
        } else {
            self.of.spec.to_owned()
        }
    }

    /// A value that a test may use.
    pub(super) fn sample(&self) -> String {
        let sample = self.of.sample.replace("NAME", &self.name.replace('_', " "));
        if self.is_array {
            format!("[{sample}]")
        } else {
            sample
        }
    }

    /// Whether its values come from the package `decimal`.
    pub(super) fn is_decimal(&self) -> bool {
        self.of.name == "decimal"
    }
}

/// Refuses fields that a module of this kind cannot have, or cannot have together.
///
/// # Errors
/// [`Error::NoFields`], [`Error::BadField`].
pub fn check_fields(kind: ModuleKind, fields: &[Field]) -> Result<(), Error> {
    let takes = matches!(kind, ModuleKind::Schema | ModuleKind::Struct);
    if !takes && !fields.is_empty() {
        return Err(Error::NoFields { kind: kind.name() });
    }
    let mut seen = BTreeSet::new();
    for (at, field) in fields.iter().enumerate() {
        let reason = if at >= MAX_FIELDS {
            format!("a module can have at most {MAX_FIELDS} fields")
        } else if kind == ModuleKind::Schema && OF_SCHEMAS.contains(&field.name.as_str()) {
            "every schema has this field automatically".to_owned()
        } else if !seen.insert(&field.name) {
            "it is given twice".to_owned()
        } else {
            continue;
        };
        return Err(Error::BadField {
            text: field.name.clone(),
            reason,
        });
    }
    Ok(())
}

/// Writes `before`, the items between brackets and nothing after it: on one line if they fit, else each on its own.
pub(super) fn bracketed(
    before: &str,
    brackets: (&str, &str),
    items: &[String],
    indent: usize,
) -> String {
    let (open, close) = brackets;
    let flat = format!("{before}{open}{}{close}", items.join(", "));
    if flat.chars().count() <= LINE_WIDTH {
        return flat;
    }
    let rows: Vec<String> = items
        .iter()
        .map(|item| format!("{:1$}{item}", "", indent + 2))
        .collect();
    format!(
        "{before}{open}\n{}\n{:indent$}{close}",
        rows.join(",\n"),
        ""
    )
}

/// The type `t` of a struct; `or` is what a field may be beside its type.
pub(super) fn struct_type(fields: &[Field], or: &str) -> String {
    let items: Vec<String> = fields
        .iter()
        .map(|field| format!("{}: {}{or}", field.name, field.spec()))
        .collect();
    // broken, the fields stand below the type's operator
    bracketed("  @type t :: %__MODULE__", ("{", "}"), &items, 8)
}
