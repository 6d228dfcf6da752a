//! The section `[workers]` of a node's settings.

use aiex_contract::Obstacle;
use aiex_forge::{ForgeKind, repository_url};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Described in `docs/workers.md`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub launcher: Option<LauncherKind>,
    /// Set by `aiex` for its private node.
    #[serde(skip)]
    pub is_private: bool,
    pub program: Option<PathBuf>,
    pub endpoint: Option<String>,
    pub ca_file: Option<PathBuf>,
    pub closed_address: Option<String>,
    pub namespace: String,
    pub team_namespaces: BTreeMap<String, String>,
    pub running_max: usize,
    pub team_running_max: usize,
    pub idle_ms: u64,
    pub start_ms_max: u64,
    pub silence_ms: u64,
    pub life_ms_max: u64,
    pub seed_bytes_max: u64,
    pub forge_poll_ms: u64,
    pub webhook_secret: Option<String>,
    pub forge_template: Option<PathBuf>,
    pub pool: Vec<PoolConfig>,
    pub forge: Vec<ForgeConfig>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LauncherKind {
    None,
    Process,
    Kubernetes,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PoolConfig {
    pub name: String,
    pub elixir: Option<String>,
    pub template: Option<PathBuf>,
    pub services: Vec<u16>,
    pub variables: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForgeConfig {
    pub url: String,
    pub kind: ForgeKind,
    pub api_url: Option<String>,
    /// With `app_id`, the private key of that GitHub App.
    pub token: String,
    pub app_id: Option<String>,
    /// `Name <address>`.
    pub committer: Option<String>,
    pub branch_prefix: Option<String>,
    /// Empty: everybody.
    #[serde(default)]
    pub teams: Vec<String>,
}

impl ForgeConfig {
    /// The repository at `url`, with a token that is valid now.
    ///
    /// # Errors
    /// When a GitHub App cannot sign in.
    pub async fn signed_in(
        &self,
        url: String,
        token: secrecy::SecretString,
    ) -> Result<aiex_forge::ForgeRepository, aiex_forge::Error> {
        let repository = aiex_forge::ForgeRepository {
            kind: self.kind,
            url,
            api_url: self.api_url.clone(),
            token,
        };
        repository.signed_in(self.app_id.as_deref()).await
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            launcher: None,
            is_private: false,
            program: None,
            endpoint: None,
            ca_file: None,
            closed_address: None,
            namespace: "aiex-workers".to_owned(),
            team_namespaces: BTreeMap::new(),
            running_max: 4,
            team_running_max: 4,
            idle_ms: 300_000,
            start_ms_max: 600_000,
            silence_ms: 15_000,
            life_ms_max: 6 * 3_600_000,
            seed_bytes_max: 2 << 30,
            forge_poll_ms: 300_000,
            webhook_secret: None,
            forge_template: None,
            pool: vec![PoolConfig {
                name: "default".to_owned(),
                ..PoolConfig::default()
            }],
            forge: Vec::new(),
        }
    }
}

impl Config {
    pub fn kind(&self) -> LauncherKind {
        self.launcher.unwrap_or(if self.is_private {
            LauncherKind::Process
        } else {
            LauncherKind::None
        })
    }

    /// # Errors
    /// The first setting that cannot be used.
    pub fn check(&self) -> Result<(), String> {
        let has_pods = self.kind() == LauncherKind::Kubernetes;
        let flaws = [
            (
                self.forge_poll_ms < 1_000,
                "workers.forge_poll_ms is below 1000",
            ),
            (
                self.forge
                    .iter()
                    .any(|it| it.app_id.is_some() && it.kind != ForgeKind::Github),
                "workers.forge.app_id is only for the kind github",
            ),
            (
                self.forge
                    .iter()
                    .flat_map(|it| &it.committer)
                    .any(|it| !it.contains('@')),
                "workers.forge.committer is not \"Name <address>\"",
            ),
            (
                self.running_max.min(self.team_running_max) == 0,
                "workers.running_max or workers.team_running_max is 0",
            ),
            (self.silence_ms < 3_000, "workers.silence_ms is below 3000"),
            (
                self.life_ms_max < 60_000,
                "workers.life_ms_max is below 60000",
            ),
            (
                self.pool.is_empty() || self.pool.iter().any(|it| it.name.is_empty()),
                "workers.pool is empty, or a pool has no name",
            ),
            (
                has_pods && self.endpoint.is_none(),
                "workers.endpoint is not set",
            ),
            (
                has_pods && self.pool.iter().any(|it| it.template.is_none()),
                "a workers.pool has no template",
            ),
            (
                has_pods && !self.forge.is_empty() && self.forge_template.is_none(),
                "workers.forge_template is not set",
            ),
        ];
        flaws
            .into_iter()
            .find(|it| it.0)
            .map_or(Ok(()), |it| Err(it.1.to_owned()))
    }

    /// The pool of that name, else the first with the project's minor version of Elixir.
    ///
    /// # Errors
    /// When there is none.
    pub fn pool_for(&self, name: &str, elixir: &str) -> Result<&PoolConfig, Obstacle> {
        let minor =
            |version: &str| Vec::from_iter(version.split(['.', '-']).take(2).map(str::to_owned));
        let fits = |pool: &&PoolConfig| match name {
            "" => {
                elixir.is_empty()
                    || pool
                        .elixir
                        .as_ref()
                        .is_none_or(|has| minor(has) == minor(elixir))
            }
            name => pool.name == name,
        };
        self.pool.iter().find(fits).ok_or_else(|| {
            let pools = self.pool.iter().map(|it| {
                it.elixir.as_ref().map_or_else(
                    || it.name.clone(),
                    |has| format!("{} (Elixir {has})", it.name),
                )
            });
            Obstacle {
                cause: match name {
                    "" => format!("the project uses Elixir {elixir:.32}, which no worker pool has"),
                    name => format!("there is no worker pool {name:.64}"),
                },
                remedy: format!(
                    "ask an operator to add a worker pool, or choose with --pool: {}",
                    Vec::from_iter(pools).join(", ")
                ),
            }
        })
    }

    /// The first forge of a Git remote that one of a person's teams may use, and the repository's address there.
    ///
    /// # Errors
    /// When there is none.
    pub fn forge_for(
        &self,
        remote: &str,
        teams: &[String],
    ) -> Result<(&ForgeConfig, String), Obstacle> {
        let mut open = self
            .forge
            .iter()
            .filter(|it| it.teams.is_empty() || it.teams.iter().any(|team| teams.contains(team)));
        open.find_map(|forge| Some((forge, repository_url(remote, &forge.url)?)))
            .ok_or_else(|| Obstacle {
                cause: format!(
                    "the cluster has no forge token (Git host access token) that you may use for {:.200}",
                    aiex_forge::without_credentials(remote).trim_start_matches("ssh://")
                ),
                remedy: "an operator adds a [[workers.forge]] section for the repository; see docs/workers.md"
                    .to_owned(),
            })
    }
}
