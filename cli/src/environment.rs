//! The rim: environment variables, the working directory, the clock and the terminal, read once and passed in.

use crate::error::Error;
pub(crate) use aiex_executor::now_unix_ms;
use aiex_executor::tool_host::Variables;
use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

/// The variables that this program and the Mix tasks read, `AIEX__…` of the node aside.
const VARIABLES: [&str; 8] = [
    "AIEX_ENDPOINT",
    "AIEX_TOKEN",
    "AIEX_CA_FILE",
    "AIEX_MODEL",
    "AIEX_CONFIG",
    "AIEX_DATA_DIR",
    "AIEX_NODE_BINARY",
    "AIEX_BINARY",
];

/// What this process was given by its surroundings.
#[derive(Debug, Clone, Default)]
pub(crate) struct Environment {
    pub(crate) cwd: PathBuf,
    pub(crate) home: Option<PathBuf>,
    /// `$XDG_CONFIG_HOME/aiex` or `~/.config/aiex`.
    pub(crate) config_dir: PathBuf,
    /// `$XDG_STATE_HOME/aiex` or `~/.local/state/aiex`.
    pub(crate) state_dir: PathBuf,
    /// `AIEX_DATA_DIR`, `$XDG_DATA_HOME/aiex/local` or `~/.local/share/aiex/local`.
    pub(crate) local_data_dir: PathBuf,
    /// `AIEX_CONFIG`: another user configuration file.
    pub(crate) config_file: Option<PathBuf>,
    pub(crate) endpoint: Option<String>,
    pub(crate) token: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) model: Option<String>,
    /// `AIEX_NODE_BINARY`: the server program of the private node.
    pub(crate) node_binary: Option<PathBuf>,
    pub(crate) search_path: Option<OsString>,
    /// All of them that are text, for the tools: project code gets those that were granted.
    pub(crate) variables: Variables,
    /// `VISUAL` or `EDITOR`: the person's editor, with its arguments.
    pub(crate) editor: Option<OsString>,
    pub(crate) no_color: bool,
    /// One that cannot move its cursor.
    pub(crate) is_dumb_terminal: bool,
    pub(crate) stdin_is_terminal: bool,
    pub(crate) stdout_is_terminal: bool,
    pub(crate) stderr_is_terminal: bool,
}

impl Environment {
    /// Reads the surroundings.
    ///
    /// # Errors
    /// When the working directory is gone, or neither `HOME` nor the XDG variables say where files belong.
    pub(crate) fn read() -> Result<Self, Error> {
        let cwd = std::env::current_dir().map_err(|error| {
            Error::usage(
                format!("the working directory cannot be read: {error}"),
                "change to a directory that exists",
            )
        })?;
        let home = var("HOME").map(PathBuf::from);
        let place = |xdg: &str, below_home: &str| -> Result<PathBuf, Error> {
            let base = var(xdg)
                .map(PathBuf::from)
                .filter(|path| path.is_absolute());
            base.or_else(|| home.as_ref().map(|home| home.join(below_home)))
                .ok_or_else(|| Error::usage(format!("neither {xdg} nor HOME is set"), "set HOME"))
        };
        let config_dir = place("XDG_CONFIG_HOME", ".config")?.join("aiex");
        let state_dir = place("XDG_STATE_HOME", ".local/state")?.join("aiex");
        let local_data_dir = match var("AIEX_DATA_DIR") {
            Some(dir) => cwd.join(dir),
            None => place("XDG_DATA_HOME", ".local/share")?.join("aiex/local"),
        };
        let is_dumb_terminal = var("TERM").is_some_and(|term| term == "dumb");
        Ok(Self {
            config_dir,
            state_dir,
            local_data_dir,
            config_file: var("AIEX_CONFIG").map(|path| cwd.join(path)),
            endpoint: text("AIEX_ENDPOINT")?,
            token: text("AIEX_TOKEN")?,
            ca_file: var("AIEX_CA_FILE").map(|path| cwd.join(path)),
            model: text("AIEX_MODEL")?,
            node_binary: var("AIEX_NODE_BINARY").map(|path| cwd.join(path)),
            search_path: var("PATH"),
            variables: Variables(text_variables().collect()),
            home,
            editor: var("VISUAL").or_else(|| var("EDITOR")),
            no_color: var("NO_COLOR").is_some() || is_dumb_terminal,
            is_dumb_terminal,
            stdin_is_terminal: std::io::stdin().is_terminal(),
            stdout_is_terminal: std::io::stdout().is_terminal(),
            stderr_is_terminal: std::io::stderr().is_terminal(),
            cwd,
        })
    }
}

impl Environment {
    /// Where the user's checkouts and private workers note the numbers of their test databases.
    pub(crate) fn database_numbers(&self) -> PathBuf {
        self.state_dir.join("test-databases")
    }

    /// Where this program keeps its own files, keys among them.
    pub(crate) fn own_directories(&self) -> Vec<PathBuf> {
        [&self.config_dir, &self.state_dir, &self.local_data_dir]
            .map(PathBuf::clone)
            .to_vec()
    }
}

/// Whether a person types into this program and sees what it prints.
pub(crate) fn is_at_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stdout().is_terminal()
}

/// Variables that look like ours and that nothing reads: a slip of the hand, mostly.
pub(crate) fn unread_variables() -> Vec<String> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let mut unread: Vec<String> = names
        .filter(|name| name.starts_with("AIEX_") && !name.starts_with("AIEX__"))
        .filter(|name| !VARIABLES.contains(&name.as_str()))
        .collect();
    unread.sort();
    unread
}

/// The value of a variable named in the configuration (`env:NAME`).
pub(crate) fn named_variable(name: &str) -> Option<Vec<u8>> {
    var(name).map(OsStringExt::into_vec)
}

/// The variables that a node takes for settings, whoever starts it: `AIEX__SECTION__KEY`, and where certificates are.
pub(crate) fn node_variables() -> Vec<(String, String)> {
    let is_read = |name: &str| name.starts_with("AIEX__") || name.starts_with("SSL_CERT_");
    text_variables().filter(|(name, _)| is_read(name)).collect()
}

fn text_variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// A set and non-empty variable.
fn var(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

fn text(name: &str) -> Result<Option<String>, Error> {
    match var(name).map(OsString::into_string) {
        None => Ok(None),
        Some(Ok(value)) => Ok(Some(value)),
        Some(Err(_)) => Err(Error::usage(
            format!("{name} is not UTF-8"),
            format!("set {name} again or unset it"),
        )),
    }
}

/// The zone times are shown in.
pub(crate) fn time_zone() -> jiff::tz::TimeZone {
    jiff::tz::TimeZone::system()
}
