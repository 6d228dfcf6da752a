//! Runs a program in the project.

use std::{collections::BTreeMap, time::Duration};

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::{
    Access, Effect, Result,
    command_parts::command_parts,
    definition::Definition,
    git_words::{GitUse, has, use_of},
    lenient::{OF_SHELLS, rename},
    schema::object,
    shell_script::is_variable_name,
};

/// Variables that cannot make a command run another program.
const HARMLESS_VARIABLES: [&str; 7] = [
    "MIX_ENV",
    "MIX_TARGET",
    "MIX_DEBUG",
    "CI",
    "NO_COLOR",
    "TZ",
    "LC_ALL",
];

/// Programs that have no use for a writable project.
const READERS: &str = "basename cat cd cut date diff dirname du echo file grep head jq ls nl printf pwd rg stat tail tr tree true wc which";
/// Lower ports cannot be opened without privileges.
const PORT_MIN: u16 = 1024;
/// All of them must fit next to a question.
const NEEDS_MAX: usize = 6;

/// The words are passed as they are; a script needs `sh -c`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunCommand {
    pub argv: Vec<String>,
    pub timeout_ms: Option<u64>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// It goes on running after the call.
    #[serde(default)]
    pub background: bool,
    /// Where a background command listens; it appears on this machine's loopback.
    #[serde(default)]
    pub port: Option<u16>,
    /// See [`Self::only_reads`].
    #[serde(default)]
    pub read_only: bool,
    /// What it asks for beyond the sandbox.
    #[serde(default)]
    pub needs: Vec<aiex_contract::Need>,
}

impl RunCommand {
    /// Built-in ceiling for one command.
    pub const TIMEOUT_MAX: Duration = Duration::from_secs(600);

    /// A command that is nothing but its words.
    pub const fn of_words(argv: Vec<String>) -> Self {
        Self {
            argv,
            timeout_ms: None,
            env: BTreeMap::new(),
            background: false,
            port: None,
            read_only: false,
            needs: Vec::new(),
        }
    }

    /// The words to start. Other variables than the harmless ones are set by `env`: in the sandbox, and where rules see it.
    pub fn words(&self) -> Vec<String> {
        let others = self.env.iter().filter(|(name, _)| !is_harmless(name));
        let settings = Vec::from_iter(others.map(|(name, value)| format!("{name}={value}")));
        let setter = (!settings.is_empty()).then(|| "env".to_owned());
        setter
            .into_iter()
            .chain(settings)
            .chain(self.argv.clone())
            .collect()
    }

    /// True when it can do with a read-only project and no service. It is the sandbox that holds it to that.
    #[must_use]
    pub fn only_reads(&self) -> bool {
        self.needs.is_empty()
            && !self.background
            && (self.read_only || self.commands().iter().all(|words| is_reader(words)))
    }

    /// The commands of a plain script; of any other command, its own words.
    pub fn commands(&self) -> Vec<Vec<String>> {
        crate::plain_commands(&self.argv).unwrap_or_else(|| vec![self.argv.clone()])
    }

    /// The variables that [`Self::words`] does not set.
    pub fn harmless_variables(&self) -> impl Iterator<Item = (String, String)> {
        self.env
            .clone()
            .into_iter()
            .filter(|(name, _)| is_harmless(name))
    }

    /// [`Self::words`], then each command that they start, as far as words can say. None of them is empty.
    pub fn parts(&self) -> Vec<Vec<String>> {
        command_parts(self.words()).unwrap_or_else(|| vec![self.words()])
    }
}

fn is_reader(words: &[String]) -> bool {
    let Some((program, arguments)) = words.split_first() else {
        return false;
    };
    let has_option = |starts: &[&str]| {
        arguments
            .iter()
            .any(|word| starts.iter().any(|start| word.starts_with(start)))
    };
    match program.as_str() {
        "git" => use_of(arguments) == GitUse::Reads && !has_option(&["--output"]),
        "find" => !has_option(&["-delete", "-exec", "-ok", "-fprint", "-fls"]),
        "sed" => {
            arguments.first().is_some_and(|word| word == "-n") && !has_option(&["-i", "--in-place"])
        }
        program => has(READERS, program) || crate::is_filter(words),
    }
}

fn is_harmless(variable: &str) -> bool {
    HARMLESS_VARIABLES.contains(&variable)
}

impl Definition for RunCommand {
    const TOOL: &str = "run_command";
    const EFFECT: Effect = Effect::Execute;
    const DESCRIPTION: &str = "Runs a program in the project, in a sandbox without network. What git, gh and mix deps.get need is asked of the user; git push, pull and fetch go into a call of their own. For a pipe or a script use [\"sh\", \"-c\", SCRIPT]. Files in $SCRATCH, which the file tools reach too, last for the session; /tmp does not.";
    const HINT: &str = r#"send one JSON object, like {"argv": ["sh", "-c", "mix test | tail"]}"#;

    fn schema() -> Value {
        object(
            &["argv"],
            json!({
                "argv": {"type": "array", "items": {"type": "string"}, "minItems": 1},
                "timeout_ms": {"type": "integer", "minimum": 1},
                "env": {"type": "object", "additionalProperties": {"type": "string"}},
                "read_only": {"type": "boolean", "description": "Needs no approval: nothing in the project is changed, no database is reached, and MIX_ENV is test"},
                "needs": {"type": "array", "items": {"type": "string"}, "description": "To ask for: `host NAME[:PORT]`, `service localhost:PORT`, `folder PATH` (to read), or as a last resort `outside` (no sandbox)"},
                "background": {"type": "boolean", "description": "Keeps running, like `mix phx.server`"},
                "port": {"type": "integer", "description": "Its port, for the person's browser and your commands"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let parts = self.parts().into_iter();
        parts
            .map(|words| Access::Command(words.join(" ")))
            .collect()
    }

    fn subject(&self) -> String {
        self.argv.join(" ").replace('\n', " ⏎ ")
    }

    fn check(&self) -> Result<()> {
        let Some(program) = self.argv.first() else {
            return Err(Self::refusal("`argv` is empty"));
        };
        if self
            .port
            .is_some_and(|port| !self.background || port < PORT_MIN)
        {
            return Err(Self::refusal(format!(
                "`port` needs `background`, and must be {PORT_MIN} or above"
            )));
        }
        if self.needs.len() > NEEDS_MAX {
            return Err(Self::refusal(format!(
                "there are more than {NEEDS_MAX} `needs`"
            )));
        }
        // rules see words joined by blanks, where `"mix x/../y"` would look like Mix
        if program.contains(|it: char| it == '=' || it.is_whitespace()) {
            return Err(Self::refusal(
                "the first word of `argv` must be the program alone, without arguments",
            ));
        }
        if let Some(name) = self.env.keys().find(|name| !is_variable_name(name)) {
            return Err(Self::refusal(format!(
                "`{name:.100}` is not a valid variable name"
            )));
        }
        match command_parts(self.words()) {
            Some(_) => Ok(()),
            None => Err(Self::refusal(
                "it is too long or nested too deeply; split it",
            )),
        }
    }

    /// A whole command line in the place of the words.
    fn repair(given: &mut Map<String, Value>) {
        rename(given, "argv");
        let line = match given.get("argv") {
            Some(Value::Array(words)) if words.len() == 1 => words[0].as_str(),
            other => other
                .and_then(Value::as_str)
                .filter(|it| !it.starts_with('[')),
        };
        let Some(line) = line.map(str::to_owned) else {
            return;
        };
        let first = line.split_whitespace().next().unwrap_or_default();
        let needs_shell = line.contains(OF_SHELLS) || first.contains('=');
        let argv = if needs_shell {
            json!(["sh", "-c", line])
        } else {
            json!(line)
        };
        given.insert("argv".to_owned(), argv);
    }
}
