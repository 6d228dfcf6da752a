//! Reads the documentation or the source of a dependency, of Elixir or of OTP.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

/// Bytes of a target; an atom has 255 characters at most.
const TARGET_BYTES_MAX: usize = 255;

/// The target is `Mod`, `Mod.fun`, `Mod.fun/2`, or the same with `:mod`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadDocs {
    pub target: String,
    #[serde(default)]
    pub source: bool,
}

/// The parts of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DocsTarget<'t> {
    /// An Erlang module keeps its colon.
    pub module: &'t str,
    /// A function, a macro, a callback or a type.
    pub name: Option<&'t str>,
    pub arity: Option<u8>,
}

impl ReadDocs {
    /// Splits the target, without the `c:` and `t:` of ExDoc.
    pub fn parts(&self) -> DocsTarget<'_> {
        let target = self.target.trim();
        let prefixed = ["c:", "t:"].iter().find_map(|it| target.strip_prefix(it));
        let target = prefixed.unwrap_or(target);
        let counted = target.rsplit_once('/');
        let counted = counted.and_then(|(rest, arity)| Some((rest, arity.parse().ok()?)));
        let (target, arity) = counted.map_or((target, None), |(rest, it)| (rest, Some(it)));
        let is_module = |word: &str| word.starts_with(|it: char| it.is_uppercase());
        let (module, name) = match target.rsplit_once('.') {
            Some((module, name)) if !is_module(name) => (module, Some(name)),
            None if !is_module(target) && !target.starts_with(':') => ("Kernel", Some(target)),
            _ => (target, None),
        };
        DocsTarget {
            module,
            name,
            arity,
        }
    }
}

impl Definition for ReadDocs {
    const TOOL: &str = "read_docs";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Gives documentation and specs, or the source, of the versions in `deps` and of the installed Elixir and OTP.";
    const HINT: &str = r#"send one JSON object, like {"target": "Ecto.Changeset.cast/4"}"#;

    fn schema() -> Value {
        object(
            &["target"],
            json!({
                "target": {"type": "string", "description": "Mod, Mod.fun, Mod.fun/2 or :ets.new/2"},
                "source": {"type": "boolean"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::new()
    }

    fn subject(&self) -> String {
        self.target.clone()
    }

    fn check(&self) -> Result<()> {
        let module = self.parts().module;
        let name = module.strip_prefix(':').unwrap_or(module);
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "_.".contains(it);
        let is_name =
            name.starts_with(|it: char| it.is_ascii_alphabetic()) && name.chars().all(is_plain);
        if is_name
            && self.target.len() <= TARGET_BYTES_MAX
            && !self.target.trim().contains([' ', '\0'])
        {
            return Ok(());
        }
        Err(Self::refusal("`target` names no module"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_split_as_exdoc_writes_it() {
        for (target, expected) in [
            ("Ecto.Changeset", ("Ecto.Changeset", None, None)),
            ("c:Ecto.Repo.all/2", ("Ecto.Repo", Some("all"), Some(2))),
            ("Map.fetch!", ("Map", Some("fetch!"), None)),
            (":ets", (":ets", None, None)),
            (":ets.new/2", (":ets", Some("new"), Some(2))),
            ("put_in/3", ("Kernel", Some("put_in"), Some(3))),
        ] {
            let wanted = ReadDocs::read(&json!({"target": target}).to_string()).unwrap();
            let parts = wanted.parts();
            assert_eq!((parts.module, parts.name, parts.arity), expected);
        }
        assert!(ReadDocs::read(r#"{"target": ":../x"}"#).is_err());
    }
}
