//! What every tool says of itself.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::{Error, FileRequest, Result};

/// Largest argument text of one call, in bytes.
pub(crate) const ARGUMENTS_BYTES_MAX: usize = 16 << 20;

/// Arguments that executors of earlier releases refuse; whoever asks leaves out what the executor does not name.
pub const TERMS: [&str; 10] = [
    "numbered",
    "claim",
    "put_back",
    "elsewhere",
    "confirm",
    "context",
    "images",
    "read_only",
    "wait_ms",
    aiex_contract::NEEDS_TERM,
];

/// What a tool may do to the world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Read,
    Write,
    /// Runs a program of the caller's choice.
    Execute,
    /// Runs the project's own code, and leaves the tree as it was.
    Check,
}

impl Effect {
    /// True when a person must agree first.
    pub const fn needs_approval(self) -> bool {
        match self {
            Self::Write | Self::Execute => true,
            Self::Read | Self::Check => false,
        }
    }
}

/// What a call would touch, as far as its arguments say.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Access {
    Read(String),
    Write(String),
    Delete(String),
    /// The words of a command, joined by blanks.
    Command(String),
}

/// What a change is held to once it is done. Plans of refactorings say more than models are asked for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Terms {
    /// The call said that it wants no verification.
    pub unverified: bool,
    /// What happens to definitions, for the compiled modules to speak against.
    pub claim: Vec<String>,
    /// Every file is put back unless the change verifies.
    pub put_back: bool,
    /// The last verdict of a turn: from a new VM, for all that the turn changed.
    pub confirm: bool,
    /// The answer sums the change up; the model did not write it and need not read it.
    pub without_diffs: bool,
}

/// One tool as it is announced.
#[derive(Debug, Clone, PartialEq)]
pub struct ToolSpec {
    pub name: &'static str,
    pub description: &'static str,
    /// JSON Schema of the arguments object.
    pub input_schema: Value,
    pub effect: Effect,
}

/// A tool in its simplest form, for models that lose their way among many.
pub(crate) struct SimpleForm {
    /// Its place in their list.
    pub(crate) rank: u8,
    pub(crate) description: &'static str,
    pub(crate) schema: Value,
}

/// Implemented by a tool's arguments, which are read strictly: an unknown key is an error that the model can correct.
pub(crate) trait Definition: DeserializeOwned {
    const TOOL: &'static str;
    const EFFECT: Effect;
    const DESCRIPTION: &'static str;
    /// Shows arguments that work.
    const HINT: &'static str;

    /// Its bytes are part of every cached prompt.
    fn schema() -> Value;

    fn accesses(&self) -> Vec<Access>;

    /// The argument that says most, for a line about the call.
    fn subject(&self) -> String;

    fn simple_form() -> Option<SimpleForm> {
        None
    }

    /// Refuses what the types let through.
    fn check(&self) -> Result<()> {
        Ok(())
    }

    /// Corrects a slip that models make with this tool alone.
    fn repair(_given: &mut Map<String, Value>) {}

    fn terms(&self) -> Terms {
        Terms::default()
    }

    /// What a tool that writes wants of each file.
    fn into_file_requests(self) -> Result<Vec<FileRequest>> {
        Ok(Vec::new())
    }

    fn refusal(reason: impl Into<String>) -> Error {
        Error::Arguments {
            tool: Self::TOOL,
            reason: reason.into(),
            hint: Self::HINT,
        }
    }

    /// An empty text counts as `{}`.
    fn read(arguments: &str) -> Result<Self> {
        if arguments.len() > ARGUMENTS_BYTES_MAX {
            return Err(Self::refusal(format!(
                "they have more than {ARGUMENTS_BYTES_MAX} bytes"
            )));
        }
        let is_empty = arguments.trim().is_empty();
        let read = serde_json::from_str::<Self>(if is_empty { "{}" } else { arguments });
        let read = read.map_err(|error| Self::refusal(error.to_string()))?;
        read.check().map(|()| read)
    }

    fn spec() -> ToolSpec {
        ToolSpec {
            name: Self::TOOL,
            description: Self::DESCRIPTION,
            input_schema: Self::schema(),
            effect: Self::EFFECT,
        }
    }

    fn simple_spec() -> Option<(u8, ToolSpec)> {
        let simple = Self::simple_form()?;
        let spec = ToolSpec {
            description: simple.description,
            input_schema: simple.schema,
            ..Self::spec()
        };
        Some((simple.rank, spec))
    }
}

/// A path without empty and `.` steps, as rules name it.
pub(crate) fn normal(path: &str) -> String {
    let names = path.split('/').filter(|name| !["", "."].contains(name));
    names.collect::<Vec<_>>().join("/")
}
