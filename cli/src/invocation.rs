//! One run of the program: what it was given, and the ways to the project and to the cluster.

pub(crate) mod default_session;

use crate::args::{Command, Global};
use crate::config::{Flags, PROJECT_FILE, ProjectSettings, Settings};
use crate::environment::{Environment, now_unix_ms};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::interrupt::Interrupt;
use crate::local_node::{LocalNode, Renewal};
use crate::output::{Output, printable};
use crate::person::Person;
use crate::project::Project;
use crate::route::Route;
use crate::runtime::to_end;
use crate::stored_login::LoginFile;
use aiex_client::{Client, Config};
use aiex_executor::agent_setup::AgentSetup;
use aiex_executor::grants::ProjectGrants;
use aiex_executor::mcp_servers;
use aiex_executor::project_state::ProjectState;
use aiex_executor::source_hashes::{self, Tree};
use aiex_executor::tool_host::{ExecutorLocation, Limits};
use aiex_executor::{ExcludedFiles, PersonalPlaces, RulesFor};
use aiex_proto::code::ErrorCode;
use std::collections::BTreeMap;
use std::fs;
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::OnceLock;

/// Runs any verb.
pub(crate) type Dispatch = fn(&Invocation, Command) -> Result<Exit, Error>;

/// What every command is handed.
#[derive(Debug)]
pub(crate) struct Invocation {
    pub(crate) environment: Environment,
    pub(crate) global: Global,
    pub(crate) output: Output,
    /// What ends this run early.
    pub(crate) interrupt: Interrupt,
    /// Who is asked before something changes.
    pub(crate) person: Person,
    /// The first session that the command line named.
    pub(crate) named: OnceLock<String>,
    /// What its turns leave running.
    pub(crate) background: aiex_tools::BackgroundCommands,
    pub(crate) links: mcp_servers::ServerLinks,
    /// Of the chat that runs this verb.
    pub(crate) mode: Option<aiex_executor::SharedMode>,
    /// For the chat and the servers, which are verbs that run other verbs.
    pub(crate) dispatch: Dispatch,
}

/// Which session a turn runs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Where {
    New,
    Session(String),
}

/// A project with its settings and its memory.
#[derive(Debug)]
pub(crate) struct Workplace {
    pub(crate) project: Project,
    pub(crate) settings: ProjectSettings,
    pub(crate) state: ProjectState,
    pub(crate) person: PersonalPlaces,
    pub(crate) setup: AgentSetup,
}

impl Invocation {
    pub(crate) fn settings(&self, model: Option<&str>) -> Result<Settings, Error> {
        let flags = Flags {
            endpoint: self.global.endpoint.clone(),
            model: model.map(str::to_owned),
        };
        Settings::load(&self.environment, &flags)
    }

    /// Where tools work for this run.
    pub(crate) fn tools_place(
        &self,
        workplace: &Workplace,
        settings: &Settings,
    ) -> ExecutorLocation {
        for name in workplace.settings.unknown_tools() {
            self.output.warn(&printable(&format!(
                "deny_tools in {PROJECT_FILE} names the unknown tool {name}; that entry has no effect"
            )));
        }
        let own = ProjectGrants::read(&workplace.state);
        // they were read when the settings were loaded
        let everywhere = settings.grants().unwrap_or_default();
        ExecutorLocation {
            own_directories: self.environment.own_directories(),
            read_outside: settings
                .read_outside
                .iter()
                .map(|it| {
                    it.strip_prefix("~")
                        .ok()
                        .zip(self.environment.home.as_ref())
                        .map_or_else(|| it.clone(), |(below, home)| home.join(below))
                })
                .collect(),
            limits: settings.limits,
            allow_unsandboxed: settings.allow_unsandboxed,
            search_path: self.environment.search_path.clone(),
            variables: self.environment.variables.clone(),
            grants: everywhere.into_iter().chain(own.granted).collect(),
            declined: own.declined.into_iter().collect(),
            allow_unchecked: settings.allow_unchecked,
            share_test_database: settings.share_test_database,
            database_numbers: Some(self.environment.database_numbers()),
            tests_ms_max: settings.tests_ms_max.map(u64::from),
            strict_migrations: workplace.settings.strict_migrations,
            proposed_checks: workplace.settings.checks.clone(),
            background: self.background.clone(),
            links: self.links.clone(),
            deny_list: workplace.setup.deny_list.clone(),
            ask_list: workplace.setup.ask_list.clone(),
            guarded_settings: workplace.setup.guarded_settings.clone(),
            ..ExecutorLocation::new(workplace.project.root.clone(), workplace.state.clone())
        }
    }

    /// The same for tools that change the person's own tree: with checkpoints, MCP servers and skills.
    pub(crate) fn working_tree(
        &self,
        workplace: &Workplace,
        settings: &Settings,
    ) -> ExecutorLocation {
        let is_project = !workplace.project.is_home(&self.environment);
        let mut place = self.tools_place(workplace, settings);
        let skills =
            aiex_executor::skill_folders(&workplace.project.root, self.environment.home.as_deref());
        place.read_outside.extend(skills);
        ExecutorLocation {
            checkpoints: is_project.then(|| (self.checkpoints(workplace), settings.checkpoints)),
            servers: mcp_servers::list(&workplace.state),
            ..place
        }
    }

    pub(crate) fn checkpoints(&self, workplace: &Workplace) -> aiex_checkpoints::Config {
        aiex_checkpoints::Config {
            root: workplace.project.root.clone(),
            store: workplace.project.state_dir.join("checkpoints"),
            hidden: self
                .environment
                .own_directories()
                .iter()
                .flat_map(fs::canonicalize)
                .collect(),
        }
    }

    pub(crate) fn workplace(&self) -> Result<Workplace, Error> {
        self.workplace_of(Project::find(&self.environment)?)
    }

    /// The project with this root, which need not exist yet.
    pub(crate) fn workplace_at(&self, root: &Path) -> Result<Workplace, Error> {
        self.workplace_of(Project::at(&self.environment, root.to_owned()))
    }

    fn workplace_of(&self, project: Project) -> Result<Workplace, Error> {
        let mut settings = ProjectSettings::load(&project.root)?;
        settings
            .exclude
            .extend(project.not_its_own(&self.environment));
        let setup = AgentSetup::read(&project.root, self.environment.home.as_deref());
        // a command that needs the cluster reports invalid settings itself
        let endpoint = self.settings(None).ok().and_then(|user| user.endpoint);
        let mut state = project
            .open_state()?
            .with_endpoint(endpoint.unwrap_or_default());
        if let Some(root) = aiex_tools::main_checkout(&project.root) {
            state = state.sharing_with(
                root.clone(),
                Project::at(&self.environment, root).open_state()?,
            );
        }
        Ok(Workplace {
            setup,
            project,
            settings,
            state,
            person: PersonalPlaces {
                home: self.environment.home.clone(),
                rules: Some(self.environment.config_dir.join("AGENTS.md")),
                purpose: RulesFor::ThisMachine,
            },
        })
    }

    /// The session named by an argument, by `--session`, or the last one of this project.
    ///
    /// # Errors
    /// As [`default_session::last`]; `Usage` for what is no id.
    pub(crate) fn session_id(&self, argument: Option<&str>) -> Result<String, Error> {
        if let Some(id) = argument.or(self.global.session.as_deref()) {
            return self.name_session(id);
        }
        default_session::last(self)
    }

    fn name_session(&self, id: &str) -> Result<String, Error> {
        let id = check_session_id(id)?;
        self.named.get_or_init(|| id.clone());
        Ok(id)
    }

    /// Whether there is a cluster to ask, or a private node that was used before.
    pub(crate) fn has_cluster(&self) -> Result<bool, Error> {
        let is_configured = self.settings(None)?.endpoint.is_some();
        Ok(is_configured || LocalNode::new(&self.environment).dir().is_dir())
    }

    /// Where a turn runs when nothing else is said: in the session of `--session`, else in a new one.
    pub(crate) fn place(&self) -> Result<Where, Error> {
        Ok(self.named_session()?.map_or(Where::New, Where::Session))
    }

    /// The session of `--session`.
    pub(crate) fn named_session(&self) -> Result<Option<String>, Error> {
        self.global
            .session
            .as_deref()
            .map(|id| self.name_session(id))
            .transpose()
    }

    /// Decides where the cluster is; starts the private node when nothing is configured, and again when its settings changed.
    pub(crate) fn route(&self, settings: &Settings) -> Result<Route, Error> {
        if settings.endpoint.is_none() {
            self.renew(&LocalNode::new(&self.environment))?;
        }
        self.route_as_it_is(settings)
    }

    /// The same with a private node that goes on as it was started.
    pub(crate) fn route_as_it_is(&self, settings: &Settings) -> Result<Route, Error> {
        let config = client_config(settings)?;
        if let Some(endpoints) = settings.endpoints()? {
            let is_secure = |address: &String| address.starts_with("https:");
            if config.ca_pem.is_some() && !endpoints.addresses().iter().any(is_secure) {
                self.output.warn(&printable(&format!(
                    "ca_file has no effect: {endpoints} is not https, so nothing is encrypted"
                )));
            }
            let token = match settings.token()? {
                Some(token) => token,
                None => LoginFile::new(&self.environment, endpoints.clone(), config.clone())
                    .token()?
                    .ok_or_else(no_token)?,
            };
            return Ok(Route {
                endpoints,
                token,
                config,
                local: None,
            });
        }
        let local = LocalNode::new(&self.environment);
        let is_first_start = !local.dir().is_dir();
        if local.running().is_none() {
            self.output.progress("starting a private node");
        }
        let started = local.start();
        self.output.rest();
        let started = started?;
        if started.fresh && is_first_start {
            self.output.note(&format!(
                "started a private node with its data in {} (aiex stop local stops it)",
                local.dir().display()
            ));
        }
        let token = match settings.token()? {
            Some(token) => token,
            None => local.token()?,
        };
        Ok(Route {
            endpoints: LocalNode::endpoints(&started.record)?,
            token,
            config,
            local: Some(local),
        })
    }

    /// Starts a running private node again when its settings were changed since; what was done is told.
    pub(crate) fn renew(&self, local: &LocalNode) -> Result<(), Error> {
        match local.renew()? {
            Renewal::NotNeeded => {}
            Renewal::Restarted(changed) => self.output.note(&printable(&format!(
                "{} changed: the private node was restarted",
                changed.join(", ")
            ))),
            Renewal::Kept { changed, reason } => self.output.warn(&printable(&format!(
                "{} changed, but the private node still uses its earlier settings: {reason}; run aiex stop local, and the next command restarts it",
                changed.join(", ")
            ))),
        }
        Ok(())
    }

    /// Connects and runs one exchange of calls.
    pub(crate) fn call<T>(
        &self,
        run: impl AsyncFnOnce(Client) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let route = self.route(&self.settings(None)?)?;
        self.block_on(async {
            let client = Box::pin(route.connect()).await?;
            run(client).await
        })
    }

    /// The error with what only this program knows: a token for another cluster was shown to the private node, or which
    /// session its hint is about.
    pub(crate) fn with_cause(&self, error: Error) -> Error {
        let is_elsewhere = self
            .settings(None)
            .is_ok_and(|settings| settings.endpoint.is_none() && settings.token.is_some());
        match error {
            Error::Refused { code, message, .. }
                if code == ErrorCode::Unauthenticated && is_elsewhere =>
            {
                let hint = "no endpoint is configured, so the token was sent to the private node: set AIEX_ENDPOINT to the token's cluster, or unset AIEX_TOKEN";
                Error::refused(code, message, hint)
            }
            Error::Refused {
                code,
                message,
                hint,
            } if let Some(id) = self.named.get() => {
                Error::refused(code, message, crate::session_hints::naming(&hint, id))
            }
            other => other,
        }
    }

    /// Runs a future to its end, or until the run is interrupted.
    pub(crate) fn block_on<T>(
        &self,
        future: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let mut value = None;
        // Through `dyn`, the runtime's code is compiled once instead of once for each command.
        let work: Pin<Box<dyn Future<Output = Result<(), Error>>>> = Box::pin(async {
            value = Some(future.await?);
            Ok(())
        });
        to_end(self.interrupt.or(work))?;
        value.ok_or(Error::Interrupted)
    }
}

impl Workplace {
    /// Fails when a deny list cannot be obeyed.
    pub(crate) fn check_deny_lists(&self) -> Result<(), Error> {
        self.setup.unreadable.as_ref().map_or(Ok(()), |it| {
            Err(Error::usage(
                it,
                "save it as UTF-8 JSON, without comments or trailing commas",
            ))
        })
    }

    /// What the project's own file forbids.
    pub(crate) fn limits(&self) -> Limits {
        Limits {
            dry_run: false,
            is_plan: false,
            read_only: self.settings.read_only,
            denied_tools: self.settings.deny_tools.clone(),
        }
    }

    /// Fails when `exclude` has an invalid glob.
    pub(crate) fn excluded(&self) -> Result<ExcludedFiles, Error> {
        let (root, home) = (&self.project.root, self.person.home.as_deref());
        let excluded = ExcludedFiles::of_globs(root, home, &self.settings.exclude)?;
        Ok(excluded.with_lists(&self.setup))
    }

    /// The paths of the files that a turn would send.
    pub(crate) fn source_paths(&self) -> Result<Vec<String>, Error> {
        let now_ns = now_unix_ms().saturating_mul(1_000_000);
        let tree = Tree::walk(
            &self.project.root,
            &self.excluded()?,
            &self.state.hashes(),
            now_ns,
        )?;
        Ok(tree.files.into_iter().map(|file| file.path).collect())
    }

    /// The texts of the Elixir files among them.
    pub(crate) fn elixir_sources(&self) -> Result<BTreeMap<String, String>, Error> {
        let paths = self
            .source_paths()?
            .into_iter()
            .filter(|path| aiex_analysis::is_analysed(path));
        let text = |path: &str| {
            String::from_utf8(source_hashes::read(&self.project.root.join(path)).ok()?).ok()
        };
        Ok(paths
            .filter_map(|path| text(&path).map(|text| (path, text)))
            .collect())
    }
}

/// For an argument that may be a text or an id.
pub(crate) fn is_session_id(word: &str) -> bool {
    word.contains('-') && uuid::Uuid::parse_str(word).is_ok()
}

/// Session ids are UUIDs; anything else is a slip of the hand and never leaves this machine.
fn check_session_id(id: &str) -> Result<String, Error> {
    uuid::Uuid::parse_str(id)
        .map(|id| id.hyphenated().to_string())
        .map_err(|_| {
            Error::usage(
                format!("'{id}' is not a valid session id"),
                "see: aiex list sessions",
            )
        })
}

/// The first line of a certificate in PEM.
const PEM_CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----";

pub(crate) fn client_config(settings: &Settings) -> Result<Config, Error> {
    let mut config = Config::default();
    if let Some(path) = &settings.ca_file {
        let pem = fs::read(path).map_err(|error| Error::file("read", path, &error))?;
        if !String::from_utf8_lossy(&pem).contains(PEM_CERTIFICATE) {
            return Err(Error::usage(
                format!("ca_file has no PEM certificate: {}", path.display()),
                "it must contain the CA certificate, which begins with -----BEGIN CERTIFICATE-----",
            ));
        }
        config.ca_pem = Some(pem);
    }
    Ok(config)
}

fn no_token() -> Error {
    Error::refused(
        ErrorCode::Unauthenticated,
        "no token for the cluster",
        "run aiex login, or set AIEX_TOKEN, or token = \"file:PATH\" in config.toml; a colleague can create one with: aiex create token",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_without_a_certificate_is_told_before_anybody_is_asked() {
        let dir = tempfile::tempdir().unwrap();
        let settings = Settings {
            ca_file: Some(dir.path().join("ca.pem")),
            ..Settings::default()
        };
        let path = dir.path().join("ca.pem");
        for (text, good) in [
            ("", false),
            ("-----BEGIN PRIVATE KEY-----\n", false),
            ("# ours\n-----BEGIN CERTIFICATE-----\n", true),
        ] {
            std::fs::write(&path, text).unwrap();
            match client_config(&settings) {
                Ok(config) => assert!(good && config.ca_pem.is_some(), "{text}"),
                Err(error) => {
                    let message = format!("{error}");
                    assert!(
                        !good && message.contains("has no PEM certificate"),
                        "{message}"
                    );
                }
            }
        }
    }
}
