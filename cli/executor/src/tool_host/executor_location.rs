//! Opens the executor of a project, with what the person's settings allow.

use crate::error::Error;
use crate::mcp_servers::PinnedServer;
use crate::project_state::ProjectState;
use aiex_checkpoints::Retention;
use aiex_proto::code::ErrorCode;
use aiex_tools::{Config, Executor, Grant, OutsideDirectory, Policy, SyntaxCheck, SyntaxProblem};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

/// Where the executor works.
#[derive(Debug, Clone)]
pub struct ExecutorLocation {
    pub project_root: PathBuf,
    pub state_dir: PathBuf,
    /// This program's own directories: no part of any project.
    pub own_directories: Vec<PathBuf>,
    pub read_outside: Vec<PathBuf>,
    pub allow_unsandboxed: bool,
    pub limits: aiex_tools::CommandLimits,
    pub search_path: Option<OsString>,
    pub variables: Variables,
    pub grants: Vec<Grant>,
    pub declined: Vec<Grant>,
    /// Keeps the answers about grants.
    pub state: ProjectState,
    pub allow_unchecked: bool,
    pub share_test_database: bool,
    /// See [`Policy::database_numbers`].
    pub database_numbers: Option<PathBuf>,
    pub keep_failed: bool,
    pub strict_migrations: bool,
    pub tests_ms_max: Option<u64>,
    /// See [`Policy::worker`].
    pub worker: Option<String>,
    /// Starts the project's VM ahead of the first change.
    pub warms_up: bool,
    /// The VMs of verdicts stay in `background` for the next turn.
    pub keeps_vms: bool,
    /// Nobody has agreed to anything yet: until somebody does, the project's code cannot write the tree.
    pub awaits_yes: bool,
    pub checkpoints: Option<(aiex_checkpoints::Config, Retention)>,
    pub servers: Vec<PinnedServer>,
    pub links: crate::mcp_servers::ServerLinks,
    pub attendance: aiex_tools::Attendance,
    pub deny_list: aiex_policy::DenyList,
    pub ask_list: aiex_policy::DenyList,
    pub guarded_settings: Vec<String>,
    pub hooks: Vec<aiex_tools::Hook>,
    /// See [`Policy::proposed_checks`].
    pub proposed_checks: Vec<String>,
    pub background: aiex_tools::BackgroundCommands,
    /// Set in a worker's pod, which is then the sandbox.
    pub tunnel: Option<aiex_tools::Tunnel>,
}

impl ExecutorLocation {
    /// With nothing granted, no Elixir, no checkpoints and no MCP servers.
    pub fn new(project_root: PathBuf, state: ProjectState) -> Self {
        Self {
            state_dir: state.tools_dir(),
            own_directories: Vec::new(),
            read_outside: Vec::new(),
            allow_unsandboxed: false,
            limits: aiex_tools::CommandLimits::default(),
            search_path: None,
            variables: Variables::default(),
            grants: Vec::new(),
            declined: Vec::new(),
            allow_unchecked: false,
            share_test_database: false,
            database_numbers: None,
            keep_failed: false,
            strict_migrations: false,
            tests_ms_max: None,
            worker: None,
            warms_up: false,
            keeps_vms: false,
            awaits_yes: false,
            checkpoints: None,
            tunnel: None,
            servers: Vec::new(),
            links: Default::default(),
            attendance: aiex_tools::Attendance::Nobody,
            deny_list: Default::default(),
            ask_list: Default::default(),
            guarded_settings: Vec::new(),
            hooks: Vec::new(),
            proposed_checks: Vec::new(),
            background: aiex_tools::BackgroundCommands::default(),
            project_root,
            state,
        }
    }
}

/// Environment variables by name. Their values are never printed.
#[derive(Clone, Default)]
pub struct Variables(pub BTreeMap<String, String>);

impl fmt::Debug for Variables {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.0.keys()).finish()
    }
}

/// Lends the tools our parser, so that an edit is checked without running anything.
struct ElixirSyntax;

impl SyntaxCheck for ElixirSyntax {
    fn check(&self, path: &str, text: &str) -> Vec<SyntaxProblem> {
        if !(path.ends_with(".ex") || path.ends_with(".exs")) {
            return Vec::new();
        }
        let problem = |error: aiex_analysis::SyntaxError| SyntaxProblem {
            line: error.line as usize,
            column: error.column as usize,
            message: error.message,
        };
        aiex_analysis::syntax_errors(text)
            .into_iter()
            .map(problem)
            .collect()
    }

    fn left_behind(
        &self,
        changes: &[aiex_tools::FileChange],
        unseen: &[&str],
        project: &dyn Fn() -> BTreeMap<String, String>,
    ) -> BTreeSet<(String, String)> {
        aiex_analysis::refactor::left_behind(changes, unseen, project)
    }
}

fn read_only(directories: Vec<PathBuf>) -> Vec<OutsideDirectory> {
    let lent = |path| OutsideDirectory {
        path,
        writable: false,
    };
    directories.into_iter().map(lent).collect()
}

pub fn open(mut place: ExecutorLocation) -> Result<Executor, Error> {
    for server in &place.servers {
        server.add_cut_tools_to(&mut place.deny_list);
        server.add_cut_tools_to(&mut place.ask_list);
    }
    let config = Config {
        project_root: place.project_root,
        state_dir: place.state_dir,
        policy: Policy {
            outside: read_only(place.read_outside),
            hidden: place.own_directories,
            sandbox: place
                .tunnel
                .as_ref()
                .map(|_| aiex_tools::sandbox::Tier::Pod),
            limits: place.limits,
            allow_unsandboxed: place.allow_unsandboxed,
            grants: place.grants,
            declined: place.declined,
            allow_unchecked: place.allow_unchecked,
            share_test_database: place.share_test_database,
            database_numbers: place.database_numbers,
            worker: place.worker,
            repository: place.state.main_checkout().map(|(root, state)| {
                aiex_tools::SharedRepository {
                    project_root: root.clone(),
                    state_dir: state.tools_dir(),
                }
            }),
            attendance: place.attendance,
            deny_list: place.deny_list,
            ask_list: place.ask_list,
            guarded_settings: place.guarded_settings,
            hooks: place.hooks,
            keep_failed: place.keep_failed,
            strict_migrations: place.strict_migrations,
            tests_ms_max: place.tests_ms_max,
            proposed_checks: place.proposed_checks,
            ..Policy::default()
        },
        syntax: Some(Arc::new(ElixirSyntax)),
        search_path: place
            .search_path
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned(),
        variables: place.variables.0,
    };
    let opened = Executor::new(config).map(|it| {
        it.analysing_with(Arc::new(crate::code_analysis::ElixirAnalysis::default()))
            .keeping_commands_in(place.background)
            .dialling_through(place.tunnel)
            .keeping_checkpoints_in(place.checkpoints.map(|(store, _)| store))
    });
    let opened = opened.map(|it| if place.warms_up { it.warming_up() } else { it });
    let opened = opened.map(|it| {
        if place.awaits_yes {
            it.before_any_yes()
        } else {
            it
        }
    });
    opened.map_err(|error| {
        let message = format!("cannot start the tools: {error}");
        Error::refused(ErrorCode::Internal, message, error.hint())
    })
}
