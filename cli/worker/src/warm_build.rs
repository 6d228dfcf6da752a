//! A worker's tree and build before its first call: from a seed where there is one, else compiled and saved as one.
//!
//! A seed holds `deps` and the build, never the project's sources.

use crate::dependencies::{self, Signatures};
use crate::seeds::seed_name;
use crate::worker::WorkerRun;
use crate::{archive, file_times, test_maps};
use aiex_checkpoints::ObjectId;
use aiex_contract::{ErrorCode, ToolCall, ToolStatus};
use aiex_executor::{Error, request_id};
use aiex_tools::Executor;
use serde_json::json;
use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

/// Below the worker's directory.
const BUILD: &str = "state/tools/sandbox/build";
/// Has the compiled scripts of the project's VM, which take longer to compile than a warm project.
const HOME: &str = "state/tools/sandbox/home";
const DEPS: &str = "tree/deps";
pub(crate) const SIGNATURES: &str = "dependencies.json";
pub(crate) const TIMES: &str = "times.json";
/// A seed from which more has to be compiled is saved anew.
const WARM_COMPILE_MAX: Duration = Duration::from_secs(15);

/// What was found in the seed cache.
pub(crate) struct FoundSeed {
    /// The best first: at this path and version, with these dependencies, any.
    names: [String; 3],
    used: Option<usize>,
    has_dependencies: bool,
}

impl WorkerRun {
    pub(crate) async fn restore(&self, [base, tree]: [ObjectId; 2]) -> Result<FoundSeed, Error> {
        let (top, wanted) = (&self.launch.directory, &self.work.request.dependencies);
        let failed = |error| Error::file("prepare", top, error);
        let lock = self.store()?.file(tree, Path::new("mix.lock"))?;
        let kind = json!([
            self.launch.toolchain,
            self.work.request.elixir,
            self.status.restrictions.unreadable
        ]);
        let names = [
            json!([kind, wanted, lock, top, env!("CARGO_PKG_VERSION")]),
            json!([kind, wanted, lock]),
            json!([kind]),
        ]
        .map(|it| seed_name(&it));
        let (seed, sent, mut used) = (top.join("seed"), top.join("sent"), None);
        for (place, name) in names.iter().enumerate() {
            if self.link.get_seed(name, Some(&seed)).await? {
                used = Some(place);
                break;
            }
        }
        let known: Signatures =
            serde_json::from_slice(&fs::read(seed.join(SIGNATURES)).unwrap_or_default())
                .unwrap_or_default();
        let has_sent = !wanted.is_empty()
            && (known == *wanted
                || self
                    .link
                    .get_seed(&dependencies::name_of(wanted), Some(&sent))
                    .await?);
        self.store()?.export(tree, &self.trees.root)?;
        file_times::restore(&self.trees.root, &seed.join(TIMES)).map_err(failed)?;
        test_maps::receive(&self.link, top).await?;
        for part in [BUILD, HOME] {
            move_in(&seed, part, &top.join(part)).map_err(failed)?;
        }
        if wanted.is_empty() && known.is_empty() {
            move_in(&seed, DEPS, &top.join(DEPS)).map_err(failed)?;
        }
        for (name, signature) in wanted.iter().filter(|it| {
            Path::new(it.0)
                .file_name()
                .is_some_and(|plain| plain == &**it.0)
        }) {
            let (place, is_same) = (format!("{DEPS}/{name}"), known.get(name) == Some(signature));
            let (from, path) = if is_same {
                (&seed, &place)
            } else {
                (&sent, name)
            };
            move_in(from, path, &top.join(&place)).map_err(failed)?;
            if !is_same {
                // its size and time may be those of the seed's version
                file_times::set_all(&top.join(&place), Some(SystemTime::now())).map_err(failed)?;
            }
        }
        let has_dependencies = has_sent && self.store()?.file(base, Path::new("mix.lock"))? == lock
            || matches!(used, Some(0 | 1))
            || wanted.is_empty() && lock.is_none();
        Ok(FoundSeed {
            names,
            used,
            has_dependencies,
        })
    }

    /// A project that does not compile is no error: repairing it may be the task.
    pub(crate) async fn compile(&self, executor: &Executor, seed: &FoundSeed) -> Result<(), Error> {
        if !self.trees.root.join("mix.exs").is_file() {
            return Ok(());
        }
        if !seed.has_dependencies {
            self.fetch_dependencies(executor).await?;
        }
        let mut rules = self
            .link
            .doing(if seed.used.is_some() {
                "compiling from a cached build"
            } else {
                "compiling without a cached build; later tasks reuse this build"
            })
            .await?
            .restrictions;
        rules.hosts.clear();
        let began = Instant::now();
        let unfit = |cause: &str, next: &str| {
            Error::refused(
                ErrorCode::Conflict,
                format!("the worker cannot compile the project: {cause}"),
                &format!("take the session back with aiex take session, and {next}"),
            )
        };
        let (is_built, said) = executor
            .compile_ahead(&rules)
            .map_err(|it| unfit(&it.to_string(), "ask an operator to check the worker pool"))?;
        self.leftovers.check_running()?;
        let said = self.without_variables(&said);
        if let Some(line) = said
            .lines()
            .find(|it| !is_built && it.contains("it supports only Elixir"))
        {
            let next = "send it to a pool that has the project's Elixir version";
            return Err(unfit(line.trim_start_matches("** (Mix) "), next));
        }
        if !is_built
            && self.work.tree == self.work.request.tree
            && let Some(cause) = self.why_unloadable(executor, &rules)
        {
            return Err(Error::refused(
                ErrorCode::Conflict,
                format!(
                    "Mix cannot load the project on the worker, so no model was called: {cause}"
                ),
                "send an ignored file with --include-ignored PATH, ask an operator for a variable in the pool, or repair mix.exs or the configuration without --background",
            ));
        }
        self.tell_compiled(is_built, &said, began).await?;
        // Mix cannot see a poisoned build, so none is saved once the model has changed a file here
        let is_due = seed.used != Some(0) || began.elapsed() > WARM_COMPILE_MAX;
        if is_due
            && self.work.tree == self.work.request.tree
            && let Err(error) = self.save_seed(&seed.names).await
        {
            self.link
                .doing(&format!(
                    "the build was not cached for later tasks: {error}"
                ))
                .await?;
        }
        Ok(())
    }

    /// Asks Mix to read `mix.exs` and the configuration, and no more.
    fn why_unloadable(
        &self,
        executor: &Executor,
        rules: &aiex_contract::Restrictions,
    ) -> Option<String> {
        let arguments = json!({"argv": ["sh", "-c", "MIX_ENV=test mix loadconfig"]}).to_string();
        let outcome = executor.execute_restricted(
            &ToolCall {
                call_id: request_id(),
                name: "run_command".to_owned(),
                arguments,
            },
            rules,
        );
        let error = &outcome.output[outcome
            .output
            .find("** (")
            .filter(|_| outcome.status != ToolStatus::Ok)?..];
        Some(format!(
            "{:.400}",
            self.without_variables(error.lines().next()?)
                .replace(&format!("{}/", self.trees.root.display()), "")
        ))
    }

    async fn tell_compiled(&self, is_built: bool, said: &str, began: Instant) -> Result<(), Error> {
        let what = match said
            .lines()
            .find(|it| it.contains("error") || it.starts_with("** ("))
        {
            _ if is_built => compiled_files(said, &self.trees.root.join("deps")),
            _ if began.elapsed() >= aiex_tools::Policy::COMMAND_MAX => {
                ", at its time limit; compilation resumes when the first change is verified"
                    .to_owned()
            }
            cause => format!(
                ": {:.300}",
                cause
                    .unwrap_or("the error will be shown when the first change is verified")
                    .trim()
            ),
        };
        let ended = if is_built {
            "compiled in"
        } else if began.elapsed() >= aiex_tools::Policy::COMMAND_MAX {
            "compiling paused after"
        } else {
            "compiling failed after"
        };
        self.link
            .doing(&format!(
                "{ended} {:.1} s{what}",
                began.elapsed().as_secs_f64()
            ))
            .await?;
        Ok(())
    }

    async fn fetch_dependencies(&self, executor: &Executor) -> Result<(), Error> {
        let rules = self.link.doing("fetching dependencies").await?.restrictions;
        let arguments = json!({"argv": ["mix", "deps.get"], "timeout_ms": aiex_tools::Policy::COMMAND_MAX.as_secs() * 1_000}).to_string();
        let outcome = executor.execute_restricted(
            &ToolCall {
                call_id: request_id(),
                name: "run_command".to_owned(),
                arguments,
            },
            &rules,
        );
        // after a change by the model, its next check says what is missing
        if outcome.status != ToolStatus::Ok && self.work.tree == self.work.request.tree {
            let said = self.without_variables(outcome.output.trim());
            let cause = format!(
                "mix deps.get failed on the worker: {}",
                &said[said.ceil_char_boundary(said.len().saturating_sub(600))..]
            );
            return Err(Error::refused(
                ErrorCode::Conflict,
                cause,
                "send the session from a checkout that has its dependencies; if a host was blocked, allow it in the policy",
            ));
        }
        let top = &self.launch.directory;
        file_times::set_all(&top.join(DEPS), None)
            .map_err(|error| Error::file("prepare", top, error))
    }

    async fn save_seed(&self, names: &[String]) -> Result<(), Error> {
        let top = &self.launch.directory;
        fs::write(
            top.join(SIGNATURES),
            json!(self.work.request.dependencies).to_string(),
        )
        .and_then(|()| file_times::record(&self.trees.root, &top.join(TIMES)))
        .map_err(|error| Error::file("write in", top, error))?;
        let mut paths = archive::list(top, Path::new(HOME));
        paths.retain(|it| it.to_string_lossy().contains("-aiex.exs-"));
        paths.extend(
            [SIGNATURES, TIMES, DEPS, BUILD]
                .into_iter()
                .flat_map(|it| archive::list(top, Path::new(it))),
        );
        self.link.put_seed(names, top, &paths).await
    }
}

/// Moves an unpacked directory to its place, unless a link leads to either.
pub(crate) fn move_in(unpacked: &Path, path: &str, to: &Path) -> io::Result<()> {
    let from = unpacked.join(path);
    if !from.canonicalize().is_ok_and(|real| real == from)
        || to.exists()
        || to.ancestors().any(Path::is_symlink)
    {
        return Ok(());
    }
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::rename(from, to)
}

/// Sums up what Mix said.
fn compiled_files(said: &str, deps: &Path) -> String {
    let (mut application, mut own, mut others) = (None, 0_u64, Vec::new());
    for line in said.lines() {
        application = line.strip_prefix("==> ").or(application);
        let count = line
            .strip_prefix("Compiling ")
            .and_then(|it| it.split(' ').next()?.parse::<u32>().ok());
        match (count, application.filter(|it| deps.join(it).is_dir())) {
            (Some(_), Some(name)) => others.push(name),
            (Some(count), None) => own += u64::from(count),
            (None, _) => others.extend(line.strip_prefix("===> Compiling ")),
        }
    }
    others.dedup();
    let others = if others.is_empty() {
        "none".to_owned()
    } else {
        others.join(", ")
    };
    format!(" (project files: {own}; dependencies: {others})")
}
