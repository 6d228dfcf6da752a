//! The aliases in force at a point of the text.

use crate::module_facts::Alias;
use aiex_syntax::alias_text;

/// Lexical stack of aliases; scopes are marks in it.
#[derive(Debug, Default)]
pub(crate) struct AliasScope {
    aliases: Vec<Alias>,
}

impl AliasScope {
    pub(super) fn mark(&self) -> usize {
        self.aliases.len()
    }

    pub(super) fn leave(&mut self, mark: usize) {
        self.aliases.truncate(mark);
    }

    pub(super) fn add(&mut self, alias: Alias) {
        self.aliases.push(alias);
    }

    pub(super) fn in_force(&self) -> &[Alias] {
        &self.aliases
    }

    /// Returns the full name of an alias as written. `Elixir.` in front means "already full".
    pub(super) fn resolve(&self, written: &str) -> String {
        if written.bytes().any(|byte| byte.is_ascii_whitespace()) {
            return self.resolve(&alias_text(written));
        }
        if let Some(full) = written.strip_prefix("Elixir.") {
            return full.to_owned();
        }
        let (first, rest) = match written.split_once('.') {
            Some((first, rest)) => (first, Some(rest)),
            None => (written, None),
        };
        let Some(alias) = self.aliases.iter().rev().find(|alias| alias.short == first) else {
            return written.to_owned();
        };
        match rest {
            Some(rest) => format!("{}.{rest}", alias.full),
            None => alias.full.clone(),
        }
    }
}
