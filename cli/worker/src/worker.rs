//! A worker's life: it claims the session, does its job on a thread that may block, and ends when it is replaced.

use crate::link::{WorkerLink, patiently};
use crate::tasks;
use aiex_checkpoints::Checkpoints;
use aiex_client::{Client, Endpoints, Token};
use aiex_contract::background::{
    BackgroundChange, BackgroundStatus, SentWork, WorkerJob, WorkerLaunch, WorkerNews,
};
use aiex_contract::{ErrorCode, Obstacle, Restrictions, RuleFile};
use aiex_executor::agent_setup::AgentSetup;
use aiex_executor::project_state::ProjectState;
use aiex_executor::tool_host::Variables;
use aiex_executor::upload_sources::{WorkingTree, send_sources};
use aiex_executor::{Error, ExcludedFiles, PersonalPlaces, RulesFor, now_unix_ms, request_id};
use serde::Deserialize;
use tokio::runtime::Handle;
use tokio::sync::watch;

/// Shorter values are not looked for in outputs.
const SECRET_BYTES_MIN: usize = 8;

pub(crate) struct WorkerRun {
    pub(crate) launch: WorkerLaunch,
    pub(crate) link: WorkerLink,
    pub(crate) executor_id: String,
    /// Both as of the claim, or of the last step at the forge.
    pub(crate) status: BackgroundStatus,
    pub(crate) work: SentWork,
    /// As of the claim. Has the sender's rules from outside of the tree.
    pub(crate) rule_files: Vec<RuleFile>,
    pub(crate) latest: watch::Receiver<BackgroundStatus>,
    pub(crate) trees: aiex_checkpoints::Config,
    pub(crate) state: ProjectState,
    pub(crate) variables: Variables,
    /// See [`aiex_tools::Policy::database_numbers`].
    pub(crate) database_numbers: Option<std::path::PathBuf>,
    pub(crate) leftovers: crate::Leftovers,
    /// As after the first compile.
    pub(crate) dependencies: crate::dependencies::SourceHashes,
    /// The ignored paths that the first compile wrote.
    pub(crate) built: std::collections::BTreeSet<std::path::PathBuf>,
}

/// Of `.aiex.toml`, which the sender has checked.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ProjectLimits {
    pub(crate) exclude: Vec<String>,
    pub(crate) read_only: bool,
    pub(crate) deny_tools: Vec<String>,
    pub(crate) strict_migrations: bool,
    pub(crate) checks: Vec<String>,
    pub(crate) radar_names: bool,
}

/// Runs until the job is done, or the node no longer wants this worker. The caller then ends the process.
///
/// # Errors
/// Whatever ended it; the session has been told if another worker would fare no better.
pub async fn serve(
    mut launch: WorkerLaunch,
    variables: Variables,
    users_database_numbers: std::path::PathBuf,
    leftovers: crate::Leftovers,
) -> Result<(), Error> {
    launch.directory = launch
        .directory
        .canonicalize()
        .map_err(|error| Error::file("use", &launch.directory, error))?;
    let config = aiex_client::Config {
        ca_pem: launch.ca_pem.clone().map(String::into_bytes),
        ..Default::default()
    };
    let (endpoints, token) = (
        Endpoints::parse(&launch.endpoint)?,
        Token::new(&launch.token)?,
    );
    let client =
        patiently(|| Client::connect_with(endpoints.clone(), token.clone(), config.clone()))
            .await?;
    let (mut link, executor_id) = (
        WorkerLink::new(client, launch.session_id.clone()),
        request_id(),
    );
    let status = link
        .change(BackgroundChange::Claim {
            executor_id: executor_id.clone(),
            job: launch.job,
            gives_results: true,
        })
        .await?;
    link.epoch = status.state.epoch;
    let (answers, latest) = watch::channel(status.clone());
    let run = WorkerRun {
        trees: aiex_checkpoints::Config {
            root: launch.directory.join("tree"),
            store: launch.directory.join("trees"),
            hidden: Vec::new(),
        },
        state: ProjectState::open(&launch.directory.join("state"))?,
        work: status.work().cloned().unwrap_or_default(),
        rule_files: status.rule_files.clone(),
        link: link.clone(),
        built: Default::default(),
        dependencies: Default::default(),
        database_numbers: database_numbers(&launch, users_database_numbers),
        launch,
        executor_id,
        status,
        latest,
        leftovers,
        variables,
    };
    let runtime = Handle::current();
    let ended = tokio::select! {
        replaced = tasks::report(&link, answers) => return unless_released(replaced),
        ended = tokio::task::spawn_blocking(move || runtime.block_on(run.do_job())) => ended.map_err(|it| Error::internal(it.to_string()))?,
    };
    tell_end(&link, ended).await
}

/// A private worker shares the user's database server, and the processes of a pool share its services.
fn database_numbers(
    launch: &WorkerLaunch,
    users: std::path::PathBuf,
) -> Option<std::path::PathBuf> {
    if launch.is_private {
        return Some(users);
    }
    let has_neighbours = !launch.is_pod && !launch.services.is_empty();
    has_neighbours.then(|| launch.directory.with_file_name("test-databases"))
}

async fn tell_end(link: &WorkerLink, ended: Result<(), Error>) -> Result<(), Error> {
    let news = match &ended {
        Ok(()) => return Ok(()),
        Err(
            Error::Refused {
                code: ErrorCode::Conflict | ErrorCode::LimitReached | ErrorCode::PermissionDenied,
                message,
                hint,
            }
            | Error::Settings { message, hint },
        ) => WorkerNews::GaveUp {
            failure: Obstacle {
                cause: message.clone(),
                remedy: hint.clone(),
            },
        },
        Err(_) => WorkerNews::Alive,
    };
    link.tell(news)
        .await
        .map_or_else(unless_released, |_| ended)
}

/// That the node no longer hears this worker is its usual end, and no failure of its pod.
fn unless_released(refusal: Error) -> Result<(), Error> {
    match refusal {
        Error::Refused {
            code: ErrorCode::Conflict | ErrorCode::Unauthenticated,
            ..
        } => Ok(()),
        other => Err(other),
    }
}

impl WorkerRun {
    async fn do_job(mut self) -> Result<(), Error> {
        match self.launch.job {
            WorkerJob::Tools => self.run_turns().await,
            WorkerJob::Fetch | WorkerJob::Publish => self.serve_forge().await,
        }
    }

    pub(crate) fn store(&self) -> Result<Checkpoints<'_>, Error> {
        Ok(Checkpoints::open(&self.trees, now_unix_ms())?.temporary())
    }

    /// A pool's variables may be secrets that the session's readers do not have.
    pub(crate) fn without_variables(&self, text: &str) -> String {
        let values = self
            .launch
            .variables
            .iter()
            .filter_map(|name| self.variables.0.get_key_value(name));
        values
            .filter(|(_, value)| value.len() >= SECRET_BYTES_MIN)
            .fold(text.to_owned(), |text, (name, value)| {
                text.replace(value, &format!("[{name}]"))
            })
    }

    pub(crate) fn limits(&self) -> Result<ProjectLimits, Error> {
        let read = toml::from_str(
            self.work
                .request
                .project_file
                .trim_start_matches('\u{feff}'),
        );
        read.map_err(|error| {
            Error::settings(
                format!(".aiex.toml cannot be read: {}", error.message()),
                "fix the file, then run the task again",
            )
        })
    }

    /// A tree that comes from a forge has these files, too.
    pub(crate) fn excluded(&self) -> Result<ExcludedFiles, Error> {
        let root = &self.trees.root;
        let excluded = ExcludedFiles::of_globs(root, None, &self.limits()?.exclude)?;
        Ok(excluded.with_lists(&AgentSetup::of_tree(root)))
    }

    /// The sender's rules, without those that the policy has closed since.
    pub(crate) fn person(&self, now: &Restrictions) -> PersonalPlaces {
        let is_closed = |path: &str| now.unreadable.iter().any(|rule| rule.covers(path));
        let mut earlier = self.rule_files.clone();
        earlier.retain(|file| !file.kept_path().is_some_and(is_closed));
        PersonalPlaces {
            purpose: RulesFor::Worker { earlier },
            ..PersonalPlaces::default()
        }
    }

    /// Sends the sources that a turn's context comes from.
    pub(crate) async fn sync(&self) -> Result<String, Error> {
        let now = self.link.tell(WorkerNews::Alive).await?;
        let tree = WorkingTree {
            project: &self.status.project,
            root: &self.trees.root,
            exclude: &self.excluded()?,
            state: &self.state,
            person: &self.person(&now.restrictions),
        };
        Ok(send_sources(&self.link.client, tree, &|_| {}).await?.0)
    }
}
