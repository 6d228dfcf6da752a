//! The JSON each tool takes, read strictly: an unknown key is an error the model can mend.

mod lenient;

use std::collections::BTreeMap;

pub use lenient::understood;
use serde::{Deserialize, de::DeserializeOwned};

use crate::{
    ByteRanges, ToolCall,
    edit::Replacement,
    error::{Error, Result},
};

/// Largest argument text of one call, in bytes.
pub(crate) const ARGUMENTS_BYTES_MAX: usize = 16 << 20;
/// Most files in one `edit_files` call that a model is told of.
pub(crate) const FILES_MAX: usize = 100;
/// Most that one may have: the plan of a refactoring names every caller, and so does its undo.
pub(crate) const PLAN_FILES_MAX: usize = 20_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadFile {
    pub(crate) path: String,
    pub(crate) start_line: Option<usize>,
    pub(crate) end_line: Option<usize>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListFiles {
    pub(crate) path: Option<String>,
    pub(crate) glob: Option<String>,
    pub(crate) limit: Option<usize>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SearchText {
    pub(crate) pattern: String,
    pub(crate) path: Option<String>,
    pub(crate) glob: Option<String>,
    pub(crate) limit: Option<usize>,
    #[serde(default)]
    pub(crate) fixed: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WriteFile {
    pub(crate) path: String,
    pub(crate) content: String,
    pub(crate) expected_hash: Option<String>,
    pub(crate) verify: Option<bool>,
    #[serde(default, rename = "put_back")]
    _put_back: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditFile {
    pub(crate) path: String,
    pub(crate) edits: Option<Vec<Replacement>>,
    pub(crate) patch: Option<String>,
    pub(crate) expected_hash: Option<String>,
    pub(crate) verify: Option<bool>,
}

impl EditFile {
    /// An edit says what it changes, in one way.
    pub(crate) fn check(&self) -> Result<()> {
        match (&self.edits, &self.patch) {
            (Some(_), None) | (None, Some(_)) => Ok(()),
            _ => Err(Error::Arguments {
                tool: "edit_file".into(),
                reason: "give either `edits` or `patch`".into(),
            }),
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditFiles {
    pub(crate) files: Option<Vec<FileChangeArguments>>,
    pub(crate) patch: Option<String>,
    pub(crate) verify: Option<bool>,
    #[serde(default, rename = "claim")]
    _claim: Vec<String>,
    #[serde(default, rename = "put_back")]
    _put_back: bool,
}

/// Arguments that executors of earlier releases refuse; whoever asks leaves out what the executor does not name.
pub const TERMS: [&str; 4] = ["claim", "put_back", "elsewhere", "confirm"];

/// What a write is held to once it is done. Plans of refactorings say more than models are asked for.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Terms {
    /// Verification is on unless the call says no.
    verify: Option<bool>,
    /// What happens to definitions, for the compiled modules to speak against; `verification_plan/claim.exs` reads it.
    pub(crate) claim: Vec<String>,
    /// Every file is put back unless the change verifies.
    pub(crate) put_back: bool,
    /// The last verdict of a turn: from a new VM, for all that the turn changed.
    pub(crate) confirm: bool,
}

impl Terms {
    /// Arguments that cannot be read ask for nothing but verification.
    pub(crate) fn of(call: &ToolCall) -> Self {
        serde_json::from_str(&call.arguments).unwrap_or_default()
    }

    pub(crate) fn verify(&self) -> bool {
        self.verify.unwrap_or(true)
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FileChangeArguments {
    pub(crate) path: String,
    pub(crate) edits: Option<Vec<Replacement>>,
    pub(crate) content: Option<String>,
    #[serde(default)]
    pub(crate) delete: bool,
    pub(crate) expected_hash: Option<String>,
    /// Replacements in the text that `expected_hash` names. As the next two, for changes too large to be written out;
    /// no model is asked for these.
    pub(crate) places: Option<Vec<ByteRanges>>,
    /// The file whose text `places` are about, when it moves here.
    pub(crate) from: Option<String>,
    /// The whole new text, by the hash of one that was there before a change.
    pub(crate) content_hash: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RunCommand {
    pub(crate) argv: Vec<String>,
    pub(crate) timeout_ms: Option<u64>,
    #[serde(default)]
    pub(crate) env: BTreeMap<String, String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Verify {
    pub(crate) paths: Vec<String>,
    #[serde(default, rename = "confirm")]
    _confirm: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RunTests {
    pub(crate) path: String,
    pub(crate) content: String,
    #[serde(default)]
    pub(crate) seeds: Vec<u32>,
    /// All runs but the first on what looks like another machine at another time.
    #[serde(default)]
    pub(crate) elsewhere: bool,
    pub(crate) timeout_ms: Option<u64>,
}

/// Reads a call's arguments; an empty text counts as `{}`.
pub(crate) fn parse<T: DeserializeOwned>(call: &ToolCall) -> Result<T> {
    parse_text(&call.name, &call.arguments)
}

fn parse_text<T: DeserializeOwned>(tool: &str, arguments: &str) -> Result<T> {
    let unusable = |reason: String| Error::Arguments {
        tool: tool.to_owned(),
        reason,
    };
    if arguments.len() > ARGUMENTS_BYTES_MAX {
        return Err(unusable(format!(
            "they have more than {ARGUMENTS_BYTES_MAX} bytes"
        )));
    }
    let text = if arguments.trim().is_empty() {
        "{}"
    } else {
        arguments
    };
    serde_json::from_str(text).map_err(|error| unusable(error.to_string()))
}
