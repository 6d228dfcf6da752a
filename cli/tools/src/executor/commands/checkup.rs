//! Tries in the sandbox what a verdict needs: Elixir, Git, temporary files, ports, `mix.exs`, the dependencies and the services.
//! Compiles nothing of the project.

use std::{collections::BTreeSet, path::Path, time::Duration};

use aiex_contract::Obstacle;
use aiex_project::{Lock, WorkspacePath};
use aiex_verify::{
    MixRequest, VmRequest,
    obstacles::{self, Blocked},
    tally::counted,
    telling_line,
};
use serde::Deserialize;

use super::{super::Executor, sandbox_job_builder::Start};
use crate::{Grant, access_log::AccessLog};

const LIMIT: Duration = Duration::from_secs(60);
const VERSIONS: &str = r#"IO.puts("Elixir #{System.version()} on OTP #{System.otp_release()}")"#;
/// Connects to each pair of arguments, and prints the ports that answer.
const CONNECT: &str = r##"for [host, port] <- Enum.chunk_every(System.argv(), 2),
  {:ok, _} <- [:gen_tcp.connect(to_charlist(host), String.to_integer(port), [], 2000)], do: IO.puts("#{host}:#{port}")"##;
const OWN_SERVER: &str = r#"{:ok, socket} = :gen_tcp.listen(0, ip: {127, 0, 0, 1})
{:ok, port} = :inet.port(socket)
{:ok, _} = :gen_tcp.connect({127, 0, 0, 1}, port, [], 2000)"#;
const TEMPORARY: &str = r#"file=$(mktemp) && echo a >"$file" && rm "$file" && echo a >"$TMPDIR/doctor" && rm "$TMPDIR/doctor""#;
/// `--version` alone works also where Git cannot read a repository.
const GIT: &str = r#"place=$(mktemp -d) && git init --quiet "$place" && git -C "$place" status >/dev/null && rm -rf "$place" && git --version"#;
const C_COMPILER: &str = r#"place=$(mktemp -d) && cd "$place" && printf '#include <stdio.h>\nint main(void) { return 0; }\n' >a.c && cc a.c && make --version >/dev/null && rm -rf "$place""#;

/// One thing that was tried: what was found, or what keeps verdicts from being given.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckupLine {
    /// `elixir`, `git`, `tmp`, `loopback`, `mix`, `deps`, `cc` or `service`.
    pub name: &'static str,
    pub found: Result<String, Obstacle>,
}

type Tried = Result<String, Blocked>;

impl Executor {
    /// What was not tried, because something before it failed, has no line.
    pub fn checkup(&self) -> Vec<CheckupLine> {
        let (lines, _) = self.with_offers(|| {
            let lines = self.try_everything();
            let blocked = lines.iter().filter_map(|it| it.1.clone().err());
            let blocked = obstacles::joined(blocked.collect());
            (lines, blocked)
        });
        let line = |(name, found): (_, Tried)| CheckupLine {
            name,
            found: found.map_err(|blocked| blocked.obstacle),
        };
        lines.into_iter().map(line).collect()
    }

    fn try_everything(&self) -> Vec<(&'static str, Tried)> {
        let mut lines = vec![("elixir", self.versions())];
        let root = WorkspacePath::root();
        if lines[0].1.is_err() {
            return lines;
        }
        lines.extend(self.try_machine());
        if self.mix_projects().nearest(&root).is_none() {
            return lines;
        }
        let facts = match self.load_project(&root) {
            Ok(facts) => facts,
            Err(blocked) => {
                lines.push(("mix", Err(blocked)));
                return lines;
            }
        };
        lines.push((
            "mix",
            Ok("mix.exs and the test configuration load".to_owned()),
        ));
        lines.push(("deps", dependencies(&facts.dependencies)));
        if self.has_c_dependency(&root) {
            let tried = self.try_script(
                C_COMPILER,
                "a dependency has C code, and compiling fails",
                "install a C compiler and make; on macOS: xcode-select --install",
            );
            lines.push((
                "cc",
                tried.map(|_| "a C program compiles in the sandbox".to_owned()),
            ));
        }
        lines.extend(
            self.try_services(&facts.databases)
                .into_iter()
                .map(|found| ("service", found)),
        );
        lines
    }

    fn try_machine(&self) -> Vec<(&'static str, Tried)> {
        let temporary = self.try_script(
            TEMPORARY,
            "no temporary file can be written",
            "check the free space of the state directory",
        );
        let mut lines = vec![(
            "tmp",
            temporary.map(|_| "temporary files can be written in the sandbox".to_owned()),
        )];
        if self.search_path().find("git").is_some() {
            let remedy = "install Git 2.31 or later outside of your home directory, or add its folder to read_outside in your config.toml";
            let git = self.try_script(GIT, "Git fails", remedy);
            lines.push((
                "git",
                git.map(|version| format!("{} works in the sandbox", version.trim())),
            ));
        }
        let remedy = if self.sandbox().tier().shares_loopback() {
            "if your tests start one, as with Bypass: aiex create grant service 'localhost:*'"
        } else {
            self.sandbox().remedy()
        };
        let server = self
            .evaluate(&["-e", OWN_SERVER])
            .map_err(|_| Blocked::new("a test cannot connect to a server that it starts", remedy));
        lines.push((
            "loopback",
            server.map(|_| "a test can connect to a server that it starts".to_owned()),
        ));
        lines
    }

    fn try_script(&self, script: &str, failure: &str, remedy: &str) -> Tried {
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("sh"),
            words: &["-c", script].map(str::to_owned),
            environment: "test",
            limit: LIMIT,
        };
        let finished = self.run_job("sh", &self.project_job(&start)?)?;
        if finished.succeeded() {
            return Ok(finished.stdout);
        }
        let reason = telling_line(&finished.combined()).unwrap_or_else(|| finished.end());
        Err(Blocked::new(
            format!("{failure} in the sandbox: {reason}"),
            remedy,
        ))
    }

    fn has_c_dependency(&self, project: &WorkspacePath) -> bool {
        let folder = self
            .dependencies(project)
            .map(|place| self.config.project_root.join(place.as_str()));
        folder.is_some_and(|folder| {
            aiex_project::listing::names(&folder)
                .iter()
                .any(|name| folder.join(name).join("c_src").is_dir())
        })
    }

    fn versions(&self) -> Tried {
        let program = self.toolchain()?.program("elixir");
        let said = self.evaluate(&["-e", VERSIONS])?;
        let line = said.lines().rfind(|line| line.starts_with("Elixir "));
        Ok(format!(
            "{}, from {}",
            line.unwrap_or_default(),
            program.display()
        ))
    }

    fn evaluate(&self, words: &[&str]) -> Tried {
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("elixir"),
            words: &Vec::from_iter(words.iter().map(|&word| word.to_owned())),
            environment: "test",
            limit: LIMIT,
        };
        let finished = self.run_job("elixir", &self.project_job(&start)?)?;
        if finished.succeeded() {
            return Ok(finished.stdout);
        }
        let said = finished.combined();
        let reason = telling_line(&said).unwrap_or_else(|| finished.end());
        Err(crate::Error::Toolchain { reason }.into())
    }

    fn load_project(&self, project: &WorkspacePath) -> Result<ProjectFacts, Blocked> {
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let request = MixRequest {
            project,
            environment: "test",
            body: VmRequest::Checkup,
            limit: LIMIT,
        };
        let answer = self.run_mix(&request, None, &mut AccessLog::default());
        // it has loaded the project without a check of the dependencies
        self.end_vms();
        let answer = answer?;
        let output = match answer.read() {
            Ok(facts) => return Ok(facts),
            Err(output) => output,
        };
        let told = telling_line(&output).unwrap_or_else(|| "no output".to_owned());
        let known = obstacles::explain(&answer.needs(), &output, self).filter(|it| it.is_certain);
        Err(known.unwrap_or_else(|| {
            Blocked::new(
                format!("the project does not load in the sandbox: {told}"),
                "run `MIX_ENV=test mix deps` yourself; if that works, see docs/test-environment.md",
            )
        }))
    }

    /// The databases of the project's repos, and all that was granted.
    fn try_services(&self, databases: &[Database]) -> Vec<Tried> {
        let mut wanted = BTreeSet::new();
        for Database { host, port, .. } in databases {
            let is_local = Grant::service(&format!("{host}:{port}")).is_ok();
            wanted.insert((
                if is_local { "localhost" } else { host.as_str() },
                port.clone(),
            ));
        }
        wanted.extend(
            self.granted_ports()
                .iter()
                .filter(|port| **port != Grant::ALL_PORTS)
                .map(|port| ("localhost", port.to_string())),
        );
        if wanted.is_empty() {
            return Vec::new();
        }
        let mut words = vec!["-e", CONNECT, "--"];
        words.extend(wanted.iter().flat_map(|(host, port)| [*host, port]));
        let answering = self.evaluate(&words);
        let judge = |(host, port): &(&str, String)| {
            let address = format!("{host}:{port}");
            if answering.clone()?.lines().any(|line| line == address) {
                return Ok(format!("{address} answers in the sandbox"));
            }
            let blocked = obstacles::connection(host, port, true, self);
            Err(blocked.unwrap_or_else(|| {
                Blocked::new(
                    format!("{address} is not forwarded into the sandbox"),
                    "run aiex doctor again",
                )
            }))
        };
        let refusals = databases.iter().filter_map(|database| {
            Some(Err(Blocked::new(
                database.refusal.as_deref()?,
                "check its user and password; those from variables need: aiex create grant variable NAME",
            )))
        });
        wanted.iter().map(judge).chain(refusals).collect()
    }
}

/// The answer of `Aiex.Checkup`.
#[derive(Deserialize)]
struct ProjectFacts {
    dependencies: Vec<Dependency>,
    databases: Vec<Database>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    state: DependencyState,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum DependencyState {
    Built,
    Unbuilt,
    /// The text is Mix's reason.
    Unusable(String),
}

#[derive(Deserialize)]
struct Database {
    host: String,
    port: String,
    /// Says why the repo cannot log in.
    refusal: Option<String>,
}

fn dependencies(found: &[Dependency]) -> Tried {
    let count = |state| {
        found
            .iter()
            .filter(|dependency| dependency.state == state)
            .count()
    };
    let unusable = Vec::from_iter(
        found
            .iter()
            .filter_map(|dependency| match &dependency.state {
                DependencyState::Unusable(why) => Some((&dependency.name, why)),
                DependencyState::Built | DependencyState::Unbuilt => None,
            }),
    );

    if let Some((name, why)) = unusable.first() {
        let all = counted(unusable.len(), "dependency");
        return Err(Blocked::new(
            format!("{all} cannot be used; {name}: {why}"),
            obstacles::FETCH,
        ));
    }
    Ok(
        match (
            count(DependencyState::Built),
            count(DependencyState::Unbuilt),
        ) {
            (0, 0) => "the tests need no dependencies".to_owned(),
            (built, 0) => format!("all {built} match mix.lock"),
            (built, unbuilt) => format!(
                "all {} match mix.lock; the first check compiles {unbuilt} of them, unless you run `mix test` first",
                built + unbuilt
            ),
        },
    )
}
