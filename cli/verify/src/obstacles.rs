//! Why a check could not run, from what a failed run asked of the machine, and what the person can do about it.

use std::{collections::BTreeSet, path::Path};

use aiex_contract::Obstacle;
use aiex_sandbox::{Grant, is_loopback, output_sanitizing::clip};

use super::telling_line;

/// Causes that one obstacle names.
const CAUSES_MAX: usize = 8;
const CAUSE_BYTES_MAX: usize = 300;
/// Variables that describe a shell or steer a tool; a project does not fail for want of them.
const OF_THE_SHELL: [&str; 18] = [
    "AIEX_", "MIX_", "HEX_", "ERL_", "ELIXIR_", "REBAR", "XDG_", "LC_", "SSH_", "TMP", "TEMP",
    "TERM", "COLUMNS", "SHELL", "EDITOR", "PWD", "DISPLAY", "SSL",
];
/// What Mix says when dependencies are not fetched, or not the locked ones.
const NOT_FETCHED: [&str; 2] = ["Unchecked dependencies", "run \"mix deps.get\""];
pub const FETCH: &str = "run: mix deps.get; a `path:` dependency outside the repository needs read_outside in your config.toml";
pub(crate) const INSTALL_HEX: &str = "run: mix local.hex && mix local.rebar";
const NOT_CONNECTED: [&str; 4] = [
    "econnrefused",
    "connection refused",
    "connection not available",
    "DBConnection",
];
const NO_HEX: [&str; 3] = [
    "Could not find Hex",
    "Could not find an SCM",
    "Could not find \"rebar3\"",
];

/// What only the executor knows of this machine.
pub trait HostMachine {
    /// True where commands use a network as it is, without grants.
    fn has_network(&self) -> bool;
    /// True where a command needs a grant to reach a server that it has started itself.
    fn shares_loopback(&self) -> bool {
        false
    }
    fn is_listening(&self, port: u16) -> bool;
    /// Says whether the person's shell sets a variable that the sandbox does not have.
    fn withholds(&self, variable: &str) -> bool;
    /// Where a program is that the person's shell finds and the sandbox does not.
    fn hidden_program(&self, name: &str) -> Option<std::path::PathBuf>;
    /// Says whether a file is on this machine, and outside of what the sandbox is lent.
    fn hides_file(&self, path: &Path) -> bool;
    fn standing(&self, grant: &Grant) -> GrantStanding;
}

/// What has been decided about a grant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GrantStanding {
    Granted,
    Open,
    Declined,
    /// By the policy, with its explanation.
    Forbidden(String),
}

/// An obstacle, with what would remove it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocked {
    pub obstacle: Obstacle,
    /// Grants that the person has not been asked about.
    pub offers: Vec<Grant>,
    /// It is the cause of the failure for certain; else only if the project fails without the change, too.
    pub is_certain: bool,
    /// The tests reached their time limit, as they would in a new VM.
    pub is_late: bool,
    /// Words by which the message of a failed test shows that it met this obstacle.
    signs: Vec<String>,
}

impl From<aiex_project::ProjectError> for Blocked {
    fn from(error: aiex_project::ProjectError) -> Self {
        Self::new(error.to_string(), error.hint())
    }
}

impl Blocked {
    pub fn new(cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            obstacle: Obstacle {
                cause: clip(cause.into(), CAUSE_BYTES_MAX),
                remedy: remedy.into(),
            },
            offers: Vec::new(),
            is_certain: true,
            is_late: false,
            signs: Vec::new(),
        }
    }

    pub fn is_told_by(&self, message: &str) -> bool {
        self.signs.iter().any(|sign| message.contains(sign))
    }

    fn with_signs(mut self, signs: &[&str]) -> Self {
        self.signs = signs.iter().map(|&sign| sign.to_owned()).collect();
        self
    }

    /// For a run that fails without the change, too, and for no reason that is certain.
    pub fn unexplained(what: &str, output: &str, likely: Option<Self>) -> Self {
        let told = telling_line(output).unwrap_or_else(|| "no output".to_owned());
        let mut blocked = Self::new(
            format!("{what} in the sandbox, even without the change: {told}"),
            "run `mix test` yourself; if that works, `aiex doctor` and docs/test-environment.md show what the sandbox lacks",
        );
        if let Some(likely) = likely {
            let Obstacle { cause, remedy } = likely.obstacle;
            blocked.obstacle.remedy = format!("perhaps because {cause}; {remedy}");
            blocked.offers = likely.offers;
        }
        blocked
    }

    pub fn out_of_time(what: &str, seconds: u64) -> Self {
        Self::new(
            format!("{what} did not finish within {seconds} s"),
            "run `mix test` yourself once, so that aiex can reuse your compiled build",
        )
    }

    /// Tests that reached their time limit; `what` says how far they got.
    pub fn tests_out_of_time(what: &str, seconds: u64) -> Self {
        Self {
            is_late: true,
            ..Self::new(
                format!("{what} within the time limit of {seconds} s"),
                "raise tests_ms_max in your config.toml, then run: aiex verify changes",
            )
        }
    }

    fn if_as_before(mut self) -> Self {
        self.is_certain = false;
        self
    }

    fn needing(cause: String, grant: Grant, standing: GrantStanding) -> Self {
        let remedy = match &standing {
            GrantStanding::Forbidden(rule) => {
                format!("`{grant}` is {rule}; ask the policy's administrator")
            }
            _ => format!("allow it for this project: aiex create grant {grant}"),
        };
        Self {
            offers: Vec::from_iter((standing == GrantStanding::Open).then_some(grant)),
            ..Self::new(cause, remedy)
        }
    }
}

/// Something that project code has asked of the machine, as `Aiex.Needs` notes it.
#[derive(PartialEq, Eq, PartialOrd, Ord, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
enum MachineNeed {
    /// A connection to this host and port has failed.
    Connect(String, String),
    /// A repo's database has this host and port.
    Database(String, String),
    /// This repo could not get a database of its own.
    OwnDatabase(String),
    Program(String),
    Socket(String),
    Variable(String),
}

/// Needs only explain a failure, so a line that cannot be read decides nothing, and is left out.
fn read_needs(lines: &str) -> impl Iterator<Item = MachineNeed> {
    lines.lines().flat_map(crate::vm_message::decode)
}

/// Explains a failed run by the lines of `Aiex.Needs` and by its output; `None` when nothing was amiss.
pub fn explain(needs: &str, output: &str, machine: &dyn HostMachine) -> Option<Blocked> {
    let needs = BTreeSet::from_iter(read_needs(needs));
    let mut found: Vec<Blocked> = Vec::new();

    for need in &needs {
        found.extend(match need {
            MachineNeed::Connect(host, port) => {
                let is_database =
                    needs.contains(&MachineNeed::Database(host.clone(), port.clone()));
                connection(host, port, is_database, machine)
                    .map(|blocked| blocked.with_signs(&NOT_CONNECTED))
            }
            MachineNeed::Variable(name) => {
                variable(name, output, machine).map(|blocked| blocked.with_signs(&[name]))
            }
            MachineNeed::Program(name) => program(name, machine).map(|blocked| Blocked {
                is_certain: output.contains(name) || output.contains(":enoent"),
                ..blocked.with_signs(&[name])
            }),
            MachineNeed::Socket(path) => Some(socket(path)),
            MachineNeed::OwnDatabase(repo) => Some(own_database(repo)),
            MachineNeed::Database(..) => None,
        });
    }

    found.extend(missing_in_shell(output).filter_map(|name| program(name, machine)));
    found.extend(unread_files(output).filter_map(|path| file(path, machine)));
    found.extend(dependencies(output));
    joined(found)
}

/// The variables of the person's shell that a run read and did not get.
pub fn withheld_variables(needs: &str, machine: &dyn HostMachine) -> Vec<String> {
    let read = read_needs(needs).filter_map(|need| match need {
        MachineNeed::Variable(name) => Some(name),
        _ => None,
    });
    read.filter(|name| !OF_THE_SHELL.iter().any(|start| name.starts_with(start)))
        .filter(|name| Grant::variable(name).is_ok() && machine.withholds(name))
        .collect()
}

/// The variables without which a configuration raises, as far as its text says. Those of production are left out.
pub fn required_variables(configuration: &str) -> impl Iterator<Item = &str> {
    let shared = configuration.split("== :prod").next().unwrap_or_default();
    shared.split("System.").filter_map(|call| {
        let (function, rest) = call.split_once("(\"")?;
        let (name, rest) = rest.split_once("\")")?;
        let raises = rest
            .trim_start()
            .strip_prefix("||")
            .is_some_and(|other| other.trim_start().starts_with("raise"));
        (function == "fetch_env!" || function == "get_env" && raises).then_some(name)
    })
}

/// The obstacle of a service that project code cannot reach; `None` for a port that no grant can open.
pub fn connection(
    host: &str,
    port: &str,
    is_database: bool,
    machine: &dyn HostMachine,
) -> Option<Blocked> {
    if machine.has_network() {
        let cause = format!("the project's database at {host}:{port} accepts no connections");
        return is_database.then(|| Blocked::new(cause, "start that service"));
    }
    let Ok(grant @ Grant::Service(number)) = Grant::service(&format!("{host}:{port}")) else {
        let blocked = Blocked::new(
            format!("the project connects to {host}:{port}, and the sandbox has no network"),
            "forward it to a port of localhost above 1023, point the test configuration there, and allow that: \
             aiex create grant service localhost:PORT",
        );
        return (is_database || !is_loopback(host)).then_some(Blocked {
            is_certain: is_database,
            ..blocked
        });
    };
    let standing = machine.standing(&grant);
    if machine.is_listening(number) {
        let cause = format!("the sandbox may not connect to localhost:{port}");
        return (standing != GrantStanding::Granted)
            .then(|| Blocked::needing(cause, grant, standing));
    }
    let all = Grant::Service(Grant::ALL_PORTS);
    if machine.shares_loopback() && !is_database && machine.standing(&all) != GrantStanding::Granted
    {
        let cause = format!(
            "the sandbox may not connect to localhost:{port}, where a test may have started its own server"
        );
        let standing = machine.standing(&all);
        return Some(Blocked {
            is_certain: false,
            ..Blocked::needing(cause, all, standing)
        });
    }
    Some(Blocked {
        is_certain: is_database || standing == GrantStanding::Granted,
        ..Blocked::new(
            format!("nothing listens at localhost:{port}, which the project connects to"),
            "start that service",
        )
    })
}

fn variable(name: &str, output: &str, machine: &dyn HostMachine) -> Option<Blocked> {
    let is_incidental = OF_THE_SHELL.iter().any(|begin| name.starts_with(begin));
    let grant = Grant::variable(name)
        .ok()
        .filter(|_| machine.withholds(name))?;
    let mut words = output.split(|c: char| !c.is_alphanumeric() && c != '_');
    let (is_named, standing) = (words.any(|word| word == name), machine.standing(&grant));
    if is_incidental && !(is_named && output.contains("System.EnvError")) {
        return None;
    }
    let is_wanted = is_named || standing == GrantStanding::Open;
    let cause =
        format!("the project reads the variable {name}, which is not passed into the sandbox");
    is_wanted.then(|| Blocked {
        is_certain: is_named,
        ..Blocked::needing(cause, grant, standing)
    })
}

fn program(name: &str, machine: &dyn HostMachine) -> Option<Blocked> {
    let found = machine.hidden_program(name)?;
    let real = found.canonicalize().unwrap_or_else(|_| found.clone());
    let folders = BTreeSet::from([&found, &real].map(|it| it.parent().unwrap_or(Path::new("/"))));
    Some(Blocked::new(
        format!(
            "the project runs {}, which the sandbox does not see",
            found.display()
        ),
        format!(
            "add {:?} to read_outside in your config.toml, and the folders that the program needs",
            Vec::from_iter(folders)
        ),
    ))
}

/// Names in `sh: 1: cargo: not found` and `make: cargo: No such file or directory`.
fn missing_in_shell(output: &str) -> impl Iterator<Item = &str> {
    let ends = [
        ": not found",
        ": command not found",
        ": No such file or directory",
        ": Permission denied",
        ": Operation not permitted",
    ];
    let lines = output
        .lines()
        .filter_map(move |line| ends.iter().find_map(|end| line.strip_suffix(end)));
    lines.filter_map(|line| Some(line.rsplit(' ').next()?.trim_matches(['\'', '‘', '’'])))
}

/// The paths in `could not read file "/etc/shop/key.pem": no such file or directory`.
fn unread_files(output: &str) -> impl Iterator<Item = &str> {
    let ends = [
        "\": no such file or directory",
        "\": permission denied",
        "\": not owner",
    ];
    let begins = output
        .lines()
        .filter_map(move |line| ends.iter().find_map(|end| line.split_once(end)));
    begins.filter_map(|(begin, _)| begin.rsplit('"').next())
}

fn file(path: &str, machine: &dyn HostMachine) -> Option<Blocked> {
    let folder = Path::new(path).parent().filter(|it| it.is_absolute())?;
    let blocked = Blocked::new(
        format!("the project reads {path}, which the sandbox does not see"),
        format!("add {folder:?} to read_outside in your config.toml"),
    );
    // else a change could make a test fail and call it unchecked
    let blocked = blocked.with_signs(&[path]).if_as_before();
    machine.hides_file(Path::new(path)).then_some(blocked)
}

fn socket(path: &str) -> Blocked {
    let folder = Path::new(path).parent().unwrap_or(Path::new("/"));
    let blocked = Blocked::new(
        format!("the project connects to the unix socket {path}, which the sandbox does not see"),
        format!(
            "add {folder:?} to read_outside in your config.toml, or connect to a port of localhost"
        ),
    );
    blocked.if_as_before()
}

fn own_database(repo: &str) -> Blocked {
    Blocked::new(
        format!("{repo} could not create a separate test database"),
        "let the database user create databases, or set share_test_database = true in your config.toml to use your own test database",
    )
}

fn dependencies(output: &str) -> Option<Blocked> {
    let says = |words: &[&str]| words.iter().any(|it| output.contains(it));
    if says(&NO_HEX) {
        return Some(Blocked::new(
            "Hex or rebar is not installed for this Elixir",
            INSTALL_HEX,
        ));
    }
    let named = output.lines().filter_map(|line| line.strip_prefix("* "));
    let names: Vec<&str> = named.filter_map(|line| line.split(' ').next()).collect();
    says(&NOT_FETCHED).then(|| {
        Blocked::new(
            format!(
                "dependencies are missing or do not match mix.lock: {}",
                names.join(", ")
            ),
            FETCH,
        )
    })
}

/// The certain causes if there are some. Their offers are one question, without those that may not be needed: a yes
/// to the database must not also pass an API key that the configuration merely looks for.
pub fn joined(mut found: Vec<Blocked>) -> Option<Blocked> {
    let is_certain = found.iter().any(|it| it.is_certain);
    let has_certain_offer = found
        .iter()
        .any(|cause| cause.is_certain && !cause.offers.is_empty());
    found.retain(|cause| {
        cause.is_certain == is_certain || !cause.offers.is_empty() && !has_certain_offer
    });
    found.sort_by_key(|it| (!it.is_certain, it.obstacle.cause.clone()));
    found.dedup_by(|one, other| one.obstacle == other.obstacle);
    found.truncate(CAUSES_MAX);
    let offers = found.iter().flat_map(|it| it.offers.clone()).collect();
    found.retain(|it| it.is_certain == is_certain);
    let all = |part: fn(&Obstacle) -> &str| {
        let mut parts: Vec<&str> = found.iter().map(|it| part(&it.obstacle)).collect();
        parts.dedup();
        parts.join("; ")
    };
    (!found.is_empty()).then(|| Blocked {
        obstacle: Obstacle {
            cause: all(|it| &it.cause),
            remedy: all(|it| &it.remedy),
        },
        offers,
        is_certain,
        is_late: false,
        signs: found.iter().flat_map(|it| it.signs.clone()).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_variables_that_the_tests_cannot_do_without_are_offered_together() {
        let text = r#"System.fetch_env!("A") System.get_env("B") System.get_env("C") || raise "no"
            if config_env() == :prod do System.fetch_env!("D")"#;
        assert_eq!(Vec::from_iter(required_variables(text)), ["A", "C"]);
    }

    /// PostgreSQL and Redis run; Redis is forbidden, and 7000 is granted but down.
    struct Laptop;

    impl HostMachine for Laptop {
        fn has_network(&self) -> bool {
            false
        }

        fn is_listening(&self, port: u16) -> bool {
            [5432, 6379].contains(&port)
        }

        fn withholds(&self, variable: &str) -> bool {
            ["REGION", "PORT", "KEY", "MIX_DEBUG"].contains(&variable)
        }

        fn hidden_program(&self, name: &str) -> Option<std::path::PathBuf> {
            (name == "cargo").then(|| "/opt/none/bin/cargo".into())
        }

        fn hides_file(&self, path: &Path) -> bool {
            path.starts_with("/etc/shop")
        }

        fn standing(&self, grant: &Grant) -> GrantStanding {
            match grant.to_string().as_str() {
                "service localhost:6379" => GrantStanding::Forbidden("denied by a rule".into()),
                "service localhost:7000" => GrantStanding::Granted,
                "variable KEY" => GrantStanding::Declined,
                _ => GrantStanding::Open,
            }
        }
    }

    /// Turns lines of a kind and its details, with tabs between them, into the VM's messages.
    fn messages(needs: &str) -> String {
        let message = |line: &str| {
            let body = match Vec::from_iter(line.split('\t'))[..] {
                [kind, name] => serde_json::json!({kind: name}),
                [kind, host, port] => serde_json::json!({kind: [host, port]}),
                _ => line.into(),
            };
            serde_json::json!({"version": 1, "body": body}).to_string() + "\n"
        };
        needs.lines().map(message).collect()
    }

    /// Needs, output, words of the obstacle, offers, and whether it is certain.
    #[rustfmt::skip]
    const CASES: [(&str, &str, &str, usize, bool); 14] = [
        ("", "could not read file \"/etc/shop/key\": no such file or directory", "\"/etc/shop\"", 0, false),
        ("connect\tlocalhost\t5432", "", "create grant service localhost:5432", 1, true),
        ("connect\t127.0.0.1\t6379", "", "denied by a rule", 0, true),
        ("connect\tlocalhost\t7000", "", "nothing listens", 0, true),
        ("connect\tlocalhost\t4000", "", "nothing listens", 0, false),
        ("connect\tdb\t5432\ndatabase\tdb\t5432", "", "no network", 0, true),
        ("variable\tREGION", "variable \"REGION\" is not set", "grant variable REGION", 1, true),
        ("variable\tPORT", "PORTS", "grant variable PORT", 1, false),
        ("variable\tKEY", "KEY is missing", "grant variable KEY", 0, true),
        ("variable\tPORT\nconnect\tlocalhost\t5432", "", "localhost:5432", 1, true),
        ("variable\tPORT\nconnect\tlocalhost\t7000", "", "nothing listens", 1, true),
        ("program\tcargo", "Erlang error: :enoent", "[\"/opt/none/bin\"]", 0, true),
        ("", "make: cargo: No such file or directory", "read_outside", 0, true),
        ("", "Unchecked dependencies\n* ecto (Hex package)", "mix.lock: ecto", 0, true),
    ];

    #[test]
    fn names_the_cause_and_offers_only_what_is_open() {
        for (needs, output, says, offers, is_certain) in CASES {
            let found = explain(&messages(needs), output, &Laptop).unwrap();
            let told = format!("{} {}", found.obstacle.cause, found.obstacle.remedy);
            assert!(told.contains(says), "{needs}: {told}");
            assert_eq!(
                (found.offers.len(), found.is_certain),
                (offers, is_certain),
                "{needs}"
            );
        }
    }

    #[test]
    fn what_the_shell_lacks_too_explains_nothing() {
        let needs = "variable\tUNSET\nvariable\tMIX_DEBUG\nvariable\tKEY\nprogram\tnone\nconnect\tlocalhost\t1\nbroken";
        assert_eq!(explain(&messages(needs), "UNSET is missing", &Laptop), None);
    }
}
