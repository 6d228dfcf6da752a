//! What commands get of the person's machine: its Elixir, and the services and variables that were granted.

use std::{
    path::{Path, PathBuf},
    sync::{MutexGuard, PoisonError},
    time::Duration,
};

use aiex_project::{Root, WorkspacePath};
use aiex_sandbox::{Access, Finished, Job, Mount, SandboxError, Tier, is_listening};
use aiex_verify::{
    obstacles::{Blocked, GrantStanding, HostMachine},
    telling_line,
};

use super::super::Executor;
use crate::{
    Grant,
    error::{Error, Result},
    toolchain::{QUESTION, SearchPath, Toolchain, told},
};

/// A version manager answers within a second; a machine under load gets more.
const QUESTION_LIMIT: Duration = Duration::from_secs(30);
/// Passed without a grant. Database drivers take the user's name for a default.
const HARMLESS: [&str; 6] = [
    "CI",
    "USER",
    "LOGNAME",
    "TZ",
    "MIX_TARGET",
    "ERL_COMPILER_OPTIONS",
];
/// Below the user's cache directory: precompiled NIFs, which would otherwise be downloaded.
const NIF_CACHES: [&str; 2] = ["elixir_make", "rustler_precompiled/precompiled_nifs"];

impl Executor {
    /// The project's Elixir. The first call may ask a version manager, which takes some 300 ms.
    ///
    /// # Errors
    /// Without a sandbox or an Elixir, or when that does not start.
    pub(super) fn toolchain(&self) -> Result<&Toolchain> {
        let sandbox = self.sandbox();
        if sandbox.tier() == Tier::None {
            let reason = sandbox.note().to_owned();
            return Err(SandboxError::NoSandbox {
                reason,
                remedy: sandbox.remedy(),
            }
            .into());
        }
        if !self.has_elixir() {
            let program = "Elixir".into();
            return Err(Error::ProgramMissing { program });
        }
        let found = self.toolchain.get_or_init(|| self.find_toolchain());
        found.as_ref().map_err(|reason| Error::Toolchain {
            reason: reason.clone(),
        })
    }

    pub(in crate::executor) fn has_elixir(&self) -> bool {
        self.config.policy.prefix().is_some() || self.search_path().find("mix").is_some()
    }

    pub(in crate::executor) fn search_path(&self) -> SearchPath {
        SearchPath::new(&self.config.search_path)
    }

    fn find_toolchain(&self) -> std::result::Result<Toolchain, String> {
        let (path, variables) = (self.search_path(), &self.config.variables);
        if self.sandbox().tier() == Tier::Container {
            return Ok(Toolchain::default());
        }
        if let Some(found) = Toolchain::without_asking(&path, variables) {
            return Ok(found);
        }
        let [elixir, mix] = ["elixir", "mix"].map(|name| path.find(name).unwrap_or(name.into()));
        let answer = self.ask_machine(&elixir, &["-e", QUESTION])?.stdout;
        if elixir.parent() != mix.parent() {
            let said = self.ask_machine(&mix, &["--version"])?.stdout;
            let version = told(&answer).get("version").copied().unwrap_or_default();
            if !said.contains(&format!("Mix {version} ")) {
                return Err(format!(
                    "{} is from a different Elixir installation than {}",
                    mix.display(),
                    elixir.display()
                ));
            }
        }
        let found = Toolchain::of_answer(&answer, &self.config.project_root, variables);
        found.ok_or_else(|| {
            format!(
                "{} does not resolve to an Elixir installation on this machine",
                elixir.display()
            )
        })
    }

    /// In the project's directory, which decides the version. It can decide the program, too, so that changes nothing.
    fn ask_machine(&self, program: &Path, words: &[&str]) -> std::result::Result<Finished, String> {
        self.ask_machine_in(&self.config.project_root, program, words)
    }

    pub(super) fn ask_machine_in(
        &self,
        directory: &Path,
        program: &Path,
        words: &[&str],
    ) -> std::result::Result<Finished, String> {
        let scratch = self.sandbox().place().join("question");
        std::fs::create_dir_all(&scratch).map_err(|error| error.to_string())?;
        let mut env = self.config.variables.clone();
        env.retain(|name, _| !name.starts_with("AIEX_"));
        env.insert("PATH".into(), self.search_path().text());
        for name in ["TMPDIR", "MISE_CACHE_DIR"] {
            env.insert(name.into(), scratch.display().to_string());
        }
        let hidden = self
            .config
            .policy
            .hidden
            .iter()
            .filter_map(|it| it.canonicalize().ok());
        let mut mounts: Vec<Mount> = hidden.map(|it| Mount::same(it, Access::Hidden)).collect();
        mounts.push(Mount::same(scratch, Access::Write));
        let job = Job {
            program: program.to_owned(),
            arguments: words.iter().map(|&word| word.to_owned()).collect(),
            directory: directory.to_owned(),
            env: env.into_iter().collect(),
            sees_machine: true,
            mounts,
            time_limit: QUESTION_LIMIT,
            ..Job::default()
        };
        let finished = self
            .sandbox()
            .run(&job, &|_| {})
            .map_err(|error| error.to_string())?;
        if finished.succeeded() {
            return Ok(finished);
        }
        let said = finished.combined();
        // mise warns of what it cannot write here, and gives its advice in a later line
        let errors = said.lines().filter_map(|it| it.strip_prefix("mise ERROR "));
        let errors: Vec<&str> = errors
            .filter(|it| !it.starts_with("Version: "))
            .take(2)
            .collect();
        let said = match errors.as_slice() {
            [] => telling_line(&said).unwrap_or_else(|| finished.end()),
            errors => errors.join("; "),
        };
        Err(format!("{} does not start: {said:.250}", program.display()))
    }

    /// Directories outside of the project that programs look for in the home directory. The sandbox's home gets links
    /// to them.
    pub(super) fn link_into_home(&self) -> Vec<PathBuf> {
        let variable = |name: &str| self.config.variables.get(name).map(PathBuf::from);
        let Some(home) = variable("HOME").and_then(|it| it.canonicalize().ok()) else {
            return Vec::new();
        };
        // as Erlang's `filename:basedir` has it
        let is_mac = cfg!(target_os = "macos");
        let usual = Path::new(if is_mac { "Library/Caches" } else { ".cache" });
        let cache = variable("XDG_CACHE_HOME")
            .filter(|_| !is_mac)
            .unwrap_or_else(|| home.join(usual));
        let caches = NIF_CACHES.map(|name| (usual.join(name), cache.join(name)));
        let caches: Vec<_> = caches.into_iter().filter(|it| it.1.is_dir()).collect();
        let outside = self.workspace.outside();
        let outside =
            outside.filter_map(|it| Some((it.strip_prefix(&home).ok()?.to_owned(), it.to_owned())));
        for (name, target) in outside.chain(caches.clone()) {
            let linked = WorkspacePath::parse(&name.to_string_lossy())
                .and_then(|name| Root::open(self.sandbox().home(), true)?.link(&name, &target));
            // a command may have put something of its own there
            linked.ok();
        }
        caches.into_iter().map(|it| it.1).collect()
    }

    /// The caller's variables that commands get.
    pub(super) fn passed_variables(&self) -> Vec<(String, String)> {
        let mut all = self.config.variables.clone();
        all.extend(
            self.toolchain()
                .into_iter()
                .flat_map(|it| it.variables.clone()),
        );
        all.retain(|name, _| !self.withholds(name));
        all.into_iter().collect()
    }

    pub(super) fn is_granted_variable(&self, name: &str) -> bool {
        self.standing(&Grant::Variable(name.to_owned())) == GrantStanding::Granted
    }

    /// The granted services that answer; the others refuse a connection inside as they do outside.
    pub(super) fn services(&self) -> Vec<u16> {
        let mut ports = self.granted_ports();
        ports.retain(|port| {
            if *port == Grant::ALL_PORTS {
                self.shares_loopback()
            } else {
                is_listening(*port)
            }
        });
        ports
    }

    pub(super) fn granted_ports(&self) -> Vec<u16> {
        let granted = self.grants().granted.clone().into_iter();
        let granted = granted.filter(|it| self.standing(it) == GrantStanding::Granted);
        let ports = granted.filter_map(|grant| match grant {
            Grant::Service(port) => Some(port),
            _ => None,
        });
        ports.collect()
    }

    /// Does some work, and again for as long as the person grants what kept it from its end.
    pub(super) fn with_offers<T>(
        &self,
        work: impl FnMut() -> (T, Option<Blocked>),
    ) -> (T, Option<Blocked>) {
        aiex_verify::with_offers(|grants| self.is_granted_on_offer(grants), work)
    }

    /// Asks the person, and keeps the answer.
    pub(in crate::executor) fn is_granted_on_offer(&self, offers: &[Grant]) -> bool {
        let offers = &self.with_related(offers);
        let answer = (!offers.is_empty()).then(|| (self.offer)(offers)).flatten();
        match answer {
            Some(true) => self.grants().granted.extend(offers.iter().cloned()),
            Some(false) => self.grants().declined.extend(offers.iter().cloned()),
            None => {}
        }
        answer == Some(true)
    }

    /// The configuration stops at its first missing variable, so each would be a question of its own.
    fn with_related(&self, offers: &[Grant]) -> Vec<Grant> {
        let mut all = offers.to_vec();
        if offers
            .iter()
            .any(|grant| matches!(grant, Grant::Variable(_)))
        {
            let texts = ["config/config.exs", "config/test.exs", "config/runtime.exs"]
                .map(|path| self.workspace.project().text_or_empty(path));
            let names = texts
                .iter()
                .flat_map(|text| aiex_verify::obstacles::required_variables(text));
            for grant in names
                .filter(|name| self.withholds(name))
                .flat_map(Grant::variable)
            {
                if self.standing(&grant) == GrantStanding::Open && !all.contains(&grant) {
                    all.push(grant);
                }
            }
        }
        all
    }

    /// Says so when the sandbox has another program under this name than the person's shell.
    pub(super) fn replaced_program(&self, name: &str) -> Option<String> {
        let (theirs, ours) = (
            self.search_path().find(name)?,
            self.path_inside().find(name)?,
        );
        let is_behind_shim = self
            .toolchain()
            .is_ok_and(|it| it.path.iter().any(|it| ours.starts_with(it)));
        (!is_behind_shim
            && self.sandbox().tier() != Tier::Container
            && theirs.canonicalize().ok() != ours.canonicalize().ok())
        .then(|| {
            format!(
                "`{name}` is {} in the sandbox, but {} in the user's shell",
                ours.display(),
                theirs.display()
            )
        })
    }

    pub(super) fn grants(&self) -> MutexGuard<'_, super::super::GrantAnswers> {
        self.grants.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl HostMachine for Executor {
    fn shares_loopback(&self) -> bool {
        self.sandbox().tier().shares_loopback()
    }

    fn has_network(&self) -> bool {
        matches!(
            self.sandbox().tier(),
            Tier::Container | Tier::Unsandboxed | Tier::Pod
        )
    }

    fn is_listening(&self, port: u16) -> bool {
        is_listening(port)
    }

    fn withholds(&self, name: &str) -> bool {
        // a container has an environment of its own
        self.sandbox().tier() != Tier::Container
            && (self.config.variables.contains_key(name)
                || self
                    .toolchain()
                    .is_ok_and(|it| it.variables.contains_key(name)))
            && !HARMLESS.contains(&name)
            && !self.is_granted_variable(name)
    }

    fn hidden_program(&self, name: &str) -> Option<PathBuf> {
        let is_hidden =
            self.sandbox().tier() != Tier::Container && self.path_inside().find(name).is_none();
        self.search_path().find(name).filter(|_| is_hidden)
    }

    fn hides_file(&self, path: &Path) -> bool {
        let path = &aiex_project::file_copy::resolved(path);
        let own = [&self.config.project_root, &self.config.state_dir];
        let mut lent = own
            .into_iter()
            .map(PathBuf::as_path)
            .chain(self.workspace.outside());
        if self.has_network() || lent.any(|directory| path.starts_with(directory)) || !path.exists()
        {
            return false;
        }

        self.surroundings().is_none_or(|surroundings| {
            !surroundings.tree.contains(path) || surroundings.recent_survey().hides(path)
        })
    }

    fn standing(&self, grant: &Grant) -> GrantStanding {
        let (rules, written) = (&self.rules.restrictions.ungranted, grant.to_string());
        let answers = self.grants();
        // all ports include each that a rule names
        let is_all_ports = *grant == Grant::Service(Grant::ALL_PORTS);
        let names_service = |rule: &aiex_contract::GrantRule| {
            rule.grants
                .iter()
                .any(|pattern| pattern.starts_with("service") || pattern.starts_with('*'))
        };
        match rules
            .iter()
            .find(|rule| rule.covers(&written) || is_all_ports && names_service(rule))
        {
            Some(rule) => GrantStanding::Forbidden(rule.explanation.clone()),
            None if answers.granted.contains(grant) => GrantStanding::Granted,
            None if answers.declined.contains(grant) => GrantStanding::Declined,
            None => GrantStanding::Open,
        }
    }
}
