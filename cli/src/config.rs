//! The settings of a run: defaults < user file < environment < flags, and what the project narrows.
//!
//! The user file says where the cluster is. The project file travels with a repository that a stranger may have
//! written, so it can only take away: it never names an endpoint, a token or a directory outside the project.

use crate::chat_settings::ChatSettings;
use crate::environment::{self, Environment};
use crate::error::Error;
use aiex_checkpoints::Retention;
use aiex_client::{Endpoints, Token};
pub(crate) use aiex_executor::PROJECT_FILE;
use aiex_proto::code::ErrorCode;
use aiex_tools::Grant;
use figment::Figment;
use figment::providers::{Format as _, Serialized, Toml};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// Most bytes of a configuration file.
const FILE_BYTES_MAX: u64 = 256 << 10;

/// What the user file, the environment and the flags may say.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Settings {
    /// One address or several, separated by commas; none: the private node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) endpoint: Option<String>,
    /// `env:NAME` or `file:PATH`; from `AIEX_TOKEN` also the token itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) token: Option<String>,
    /// PEM file of the authority behind `https` endpoints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Model to ask for; none: the cluster's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) model: Option<String>,
    /// How long a session may stay unreachable before a command gives up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reconnect_deadline_ms: Option<u64>,
    /// Directories outside the project that tools may read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) read_outside: Vec<PathBuf>,
    /// Ports of localhost that the code of every project may connect to.
    #[serde(skip_serializing)]
    pub(crate) services: Vec<String>,
    /// Variables of the shell that it gets.
    #[serde(skip_serializing)]
    pub(crate) pass_variables: Vec<String>,
    /// Starts programs where Elixir is, in place of the sandbox.
    #[serde(skip_serializing)]
    pub(crate) command_prefix: Vec<String>,
    /// Tests use the person's own test database.
    #[serde(skip_serializing)]
    pub(crate) share_test_database: bool,
    /// How long the tests of one verdict may run.
    #[serde(skip_serializing)]
    pub(crate) tests_ms_max: Option<std::num::NonZeroU64>,
    /// As `--allow-unchecked` for every command.
    #[serde(skip_serializing)]
    pub(crate) allow_unchecked: bool,
    /// Runs commands even where no sandbox works. Off unless set here by name.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) allow_unsandboxed: bool,
    /// Runs nothing on the word of another terminal: what was approved there is asked again here.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) approve_here: bool,
    #[serde(skip_serializing)]
    pub(crate) checkpoints: Retention,
    #[serde(skip_serializing)]
    pub(crate) limits: aiex_tools::CommandLimits,
    #[serde(skip_serializing)]
    pub(crate) chat: ChatSettings,
}

/// What the project file may say.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ProjectSettings {
    /// Globs of files that are neither sent nor indexed.
    pub(crate) exclude: Vec<String>,
    /// Refuses every tool that changes files or runs commands.
    pub(crate) read_only: bool,
    /// Tools that are refused by name.
    pub(crate) deny_tools: Vec<String>,
    /// Scripts to run after a change. Each only becomes a question to the person.
    pub(crate) checks: Vec<String>,
    /// A warning about a migration fails the verdict.
    pub(crate) strict_migrations: bool,
    /// A test that is newly skipped also fails a person's own verdict.
    pub(crate) strict_tests: bool,
    /// The conflict radar may name this user and branch to colleagues.
    pub(crate) radar_names: bool,
}

/// What the command line says about the connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct Flags {
    pub(crate) endpoint: Option<String>,
    pub(crate) model: Option<String>,
}

impl Settings {
    /// Layers the sources.
    ///
    /// # Errors
    /// `Usage` with the file and the key for anything that is not understood.
    pub(crate) fn load(environment: &Environment, flags: &Flags) -> Result<Self, Error> {
        let file = Self::file(environment);
        let mut figment = Figment::from(Serialized::defaults(Self::default()));
        match read_limited(&file)? {
            Some(text) => figment = figment.merge(Toml::string(&text)),
            None if environment.config_file.is_some() => {
                return Err(Error::usage(
                    format!("the configuration file {} does not exist", file.display()),
                    "correct or unset AIEX_CONFIG",
                ));
            }
            None => {}
        }
        let in_file: Self = extract(&figment, &file)?;
        if let Some(token) = &in_file.token
            && !is_reference(token)
        {
            return Err(Error::usage(
                format!(
                    "token in {} must be an env: or file: reference",
                    file.display()
                ),
                "write token = \"env:NAME\" or token = \"file:/path\", never the secret itself",
            ));
        }
        in_file.grants()?;
        let surroundings = Self {
            endpoint: environment.endpoint.clone(),
            token: environment.token.clone(),
            ca_file: environment.ca_file.clone(),
            model: environment.model.clone(),
            ..Self::default()
        };
        let typed = Self {
            endpoint: flags.endpoint.clone(),
            model: flags.model.clone(),
            ..Self::default()
        };
        let figment = figment
            .merge(Serialized::defaults(surroundings))
            .merge(Serialized::defaults(typed));
        extract(&figment, &file)
    }

    /// Where the user file is looked for.
    pub(crate) fn file(environment: &Environment) -> PathBuf {
        environment
            .config_file
            .clone()
            .unwrap_or_else(|| environment.config_dir.join("config.toml"))
    }

    /// What the code of every project is granted.
    pub(crate) fn grants(&self) -> Result<Vec<Grant>, Error> {
        let wrong = |key: &'static str| {
            move |flaw| {
                Error::usage(
                    format!("{key} in config.toml: {flaw}"),
                    "see docs/test-environment.md",
                )
            }
        };
        let services = self
            .services
            .iter()
            .map(|it| Grant::service(it).map_err(wrong("services")));
        let variables = self
            .pass_variables
            .iter()
            .map(|it| Grant::variable(it).map_err(wrong("pass_variables")));
        let prefix = (!self.command_prefix.is_empty())
            .then(|| Ok(Grant::Prefix(self.command_prefix.clone())));
        services.chain(variables).chain(prefix).collect()
    }

    /// The configured addresses, if any.
    pub(crate) fn endpoints(&self) -> Result<Option<Endpoints>, Error> {
        self.endpoint
            .as_deref()
            .map(|text| {
                Endpoints::parse(text).map_err(|error| Error::usage(error.message, error.hint))
            })
            .transpose()
    }

    /// The configured token, resolved.
    pub(crate) fn token(&self) -> Result<Option<Token>, Error> {
        let Some(text) = &self.token else {
            return Ok(None);
        };
        let (place, saved) = if let Some(name) = text.strip_prefix("env:") {
            let saved = environment::named_variable(name).ok_or_else(|| {
                Error::usage(
                    format!("the token's variable {name} is not set"),
                    format!("set {name}"),
                )
            })?;
            (format!("the variable {name}"), saved)
        } else if let Some(path) = text.strip_prefix("file:") {
            let path = Path::new(path);
            let saved = read_bytes(path)?.ok_or_else(|| {
                Error::usage(
                    format!("the token's file {} does not exist", path.display()),
                    "correct the path",
                )
            })?;
            (path.display().to_string(), saved)
        } else {
            ("AIEX_TOKEN".to_owned(), text.clone().into_bytes())
        };
        let secret = aiex_secret::key(&saved).map_err(|flaw| {
            Error::refused(
                ErrorCode::Unauthenticated,
                format!("{place} holds no token: {flaw}"),
                "a token looks like aiex_…; create one with: aiex create token",
            )
        })?;
        Ok(Some(Token::new(&secret)?))
    }
}

impl ProjectSettings {
    pub(crate) const fn test_changes(&self) -> aiex_tools::TestChangeRule {
        if self.strict_tests {
            aiex_tools::TestChangeRule::Enforce
        } else {
            aiex_tools::TestChangeRule::Name
        }
    }

    /// Reads the project file below `root`, if there is one.
    ///
    /// # Errors
    /// `Usage` with the file and the key for anything that is not understood.
    pub(crate) fn load(root: &Path) -> Result<Self, Error> {
        let file = root.join(PROJECT_FILE);
        let Some(text) = read_limited(&file)? else {
            return Ok(Self::default());
        };
        extract(&Figment::from(Toml::string(&text)), &file)
    }

    /// Names in `deny_tools` that no tool has: they forbid nothing.
    pub(crate) fn unknown_tools(&self) -> Vec<&str> {
        let known = aiex_tool_calls::specs();
        let is_unknown = |name: &&String| !known.iter().any(|tool| tool.name == name.as_str());
        let unknown = self.deny_tools.iter().filter(is_unknown);
        unknown.map(String::as_str).collect()
    }
}

fn is_reference(token: &str) -> bool {
    token.starts_with("env:") || token.starts_with("file:")
}

pub(crate) fn read_limited(file: &Path) -> Result<Option<String>, Error> {
    let text = read_bytes(file)?.map(String::from_utf8).transpose();
    text.map_err(|_| {
        Error::usage(
            format!("{} is not UTF-8", file.display()),
            "save it as UTF-8",
        )
    })
}

fn read_bytes(file: &Path) -> Result<Option<Vec<u8>>, Error> {
    match std::fs::metadata(file) {
        Ok(metadata) if metadata.len() > FILE_BYTES_MAX => {
            return Err(Error::usage(
                format!("{} is larger than {FILE_BYTES_MAX} bytes", file.display()),
                "check that the path points to the right file",
            ));
        }
        Ok(_) => {}
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(Error::file("read", file, &error)),
    }
    match std::fs::read(file) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) => Err(Error::file("read", file, &error)),
    }
}

fn extract<'de, T: Deserialize<'de>>(figment: &Figment, file: &Path) -> Result<T, Error> {
    figment.extract().map_err(|error| explain(&error, file))
}

/// Names the key: figment knows it, either as a path or inside the kind of error.
fn explain(error: &figment::Error, file: &Path) -> Error {
    use figment::error::Kind;
    let file = file.display();
    match &error.kind {
        Kind::UnknownField(key, known) => {
            let forbidden = matches!(
                key.as_str(),
                "endpoint"
                    | "token"
                    | "ca_file"
                    | "read_outside"
                    | "allow_unsandboxed"
                    | "services"
                    | "pass_variables"
                    | "command_prefix"
                    | "share_test_database"
                    | "tests_ms_max"
                    | "allow_unchecked"
            );
            let hint = if forbidden {
                "a project file can only add restrictions; put this in your own config.toml"
                    .to_owned()
            } else {
                format!("known keys: {}", known.join(", "))
            };
            Error::usage(format!("unknown key '{key}' in {file}"), hint)
        }
        kind if !error.path.is_empty() => Error::usage(
            format!("key '{}' in {file}: {kind}", error.path.join(".")),
            "see docs/cli.md",
        ),
        kind => Error::usage(
            format!("{file} cannot be read: {kind}"),
            "it must be TOML; see docs/cli.md",
        ),
    }
}

#[cfg(test)]
mod tests;
