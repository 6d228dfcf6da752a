//! A grant is a permission that a person gives to project code on their machine. A repository cannot create a grant.

use std::fmt;

use aiex_contract::Need;
use serde::{Deserialize, Serialize};

/// The host names that mean this machine's loopback.
const LOOPBACK: [&str; 5] = ["localhost", "127.0.0.1", "::1", "[::1]", "0.0.0.0"];
/// The lowest port that can be forwarded. A sandbox has no privilege to open a lower port in its network.
const PORT_MIN: u16 = 1024;
/// The variables that cannot be granted, because the sandbox sets them itself.
const SET_BY_SANDBOX: [&str; 7] = [
    "PATH",
    "HOME",
    "TMPDIR",
    "MIX_ENV",
    "MIX_BUILD_PATH",
    "MIX_BUILD_ROOT",
    "LD_PRELOAD",
];

/// One permission. It is written as its kind and its subject, such as `service localhost:5432` or `variable NAME`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Grant {
    /// Project code may connect to this TCP port of the machine's loopback. The port has the same number in the
    /// sandbox.
    Service(u16),
    /// Project code gets this variable from the environment of the person's shell.
    Variable(String),
    /// Programs are started through these words, such as `docker compose exec -T web`, instead of in the sandbox.
    Prefix(Vec<String>),
    /// This script, such as `mix credo --strict`, may run as a part of the verdict on a change.
    Check(String),
    /// This command may run before or after a tool, or at the end of a turn.
    Hook(String),
    /// This ignored file may be read, although its name suggests that it holds secrets.
    File(String),
    /// The person is not asked about this need again. A command still gets it only if the command's plan names it.
    Need(Need),
    /// This test may be skipped although it passed before. The text is `FILE: NAME`, or the path of a whole test file.
    Skip(String),
}

impl Grant {
    /// The number that stands for every port in [`Self::Service`]. It has an effect only in a sandbox that has no
    /// loopback of its own.
    pub const ALL_PORTS: u16 = 0;

    /// Returns the grant that remembers a need. The need to leave the sandbox cannot be remembered, so it gives `None`.
    #[must_use]
    pub fn of_need(need: &Need) -> Option<Self> {
        match need {
            Need::Outside => None,
            Need::Service(port) => Some(Self::Service(*port)),
            Need::Git | Need::Hex | Need::Host(_) | Need::Folder(_) => {
                Some(Self::Need(need.clone()))
            }
        }
    }

    /// Parses `localhost:PORT` or `localhost:*` as the grant of a service.
    ///
    /// # Errors
    /// Returns a message that says what is wrong with the text.
    pub fn service(text: &str) -> Result<Self, String> {
        let (host, port) = text.trim().rsplit_once(':').unwrap_or_default();
        if port == "*" && is_loopback(host) {
            return Ok(Self::Service(Self::ALL_PORTS));
        }

        match port.parse() {
            Ok(_) if !is_loopback(host) => Err(format!(
                "{text} is not on localhost; forward it to a port of localhost, and name that"
            )),
            Ok(port @ PORT_MIN..) => Ok(Self::Service(port)),
            Ok(_) => Err(format!(
                "{text}: ports below {PORT_MIN} cannot be forwarded"
            )),
            Err(_) => Err(format!(
                "{text:?} is not localhost:PORT, such as localhost:5432"
            )),
        }
    }

    /// Parses the name of a variable as a grant.
    ///
    /// # Errors
    /// Returns a message if the name is not valid, or if the variable belongs to Aiex or to the sandbox.
    pub fn variable(name: &str) -> Result<Self, String> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        if name.is_empty() || !name.bytes().all(is_plain) {
            // The text after an equals sign may be a secret value, so the message leaves it out.
            let shown = name.split('=').next().unwrap_or_default();
            return Err(format!(
                "{shown:?}: give only the name of a variable, such as DATABASE_URL"
            ));
        }

        let is_ours = ["AIEX_TOKEN", "AIEX__"]
            .iter()
            .any(|prefix| name.starts_with(prefix));
        if is_ours || SET_BY_SANDBOX.contains(&name) {
            return Err(format!("{name} cannot be passed to project code"));
        }
        Ok(Self::Variable(name.to_owned()))
    }

    /// Describes what the grant lets project code do, for the person who is asked to give it.
    pub fn consequence(&self) -> String {
        match self {
            Self::Service(Self::ALL_PORTS) => {
                "connect to every port of this machine, also to your databases and other servers"
                    .to_owned()
            }
            Self::Service(port) => Need::Service(*port).consequence(),
            Self::Need(need) => need.consequence(),
            Self::Skip(test) => format!("skip or exclude {test}"),
            Self::Hook(script) => format!("run {script:?} as a hook, in the sandbox"),
            Self::File(path) => {
                format!("read {path}, and send its content to the model's provider")
            }
            Self::Variable(name) => format!("read the value of {name} from your shell"),
            Self::Prefix(words) => {
                format!("run through `{}`, without the sandbox", words.join(" "))
            }
            Self::Check(script) => {
                format!("run {script:?} after a change, in a copy of the project in the sandbox")
            }
        }
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service(Self::ALL_PORTS) => formatter.write_str("service localhost:*"),
            Self::Service(port) => write!(formatter, "service localhost:{port}"),
            Self::Variable(name) => write!(formatter, "variable {name}"),
            Self::Prefix(words) => write!(formatter, "prefix {}", words.join(" ")),
            Self::Check(script) => write!(formatter, "check {script}"),
            Self::Hook(script) => write!(formatter, "hook {script}"),
            Self::File(path) => write!(formatter, "file {path}"),
            Self::Skip(test) => write!(formatter, "skip {test}"),
            Self::Need(need) => need.fmt(formatter),
        }
    }
}

/// Returns true if a host name means this machine's loopback.
pub fn is_loopback(host: &str) -> bool {
    LOOPBACK.iter().any(|name| name.eq_ignore_ascii_case(host))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_services_of_this_machine_only() {
        for text in [
            "localhost:5432",
            "127.0.0.1:5432",
            "[::1]:5432",
            " LocalHost:5432 ",
        ] {
            assert_eq!(Grant::service(text), Ok(Grant::Service(5432)), "{text}");
        }
        for (text, says) in [
            ("db:5432", "not on localhost"),
            ("localhost:80", "below 1024"),
            ("localhost:70000", "not localhost:PORT"),
            ("5432", "not localhost:PORT"),
            ("", "not localhost:PORT"),
        ] {
            assert!(Grant::service(text).unwrap_err().contains(says), "{text}");
        }
    }

    #[test]
    fn never_passes_the_token_nor_repeats_a_value() {
        assert!(Grant::variable("DATABASE_URL").is_ok());
        for name in ["AIEX_TOKEN", "PATH", "", "A B", "*"] {
            assert!(Grant::variable(name).is_err(), "{name}");
        }
        assert!(
            !Grant::variable("KEY=s3cret")
                .unwrap_err()
                .contains("s3cret")
        );
    }
}
