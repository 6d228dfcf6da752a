//! Workers as Kubernetes Jobs. Templates pass through as JSON, so fields of any Kubernetes version are kept.

pub(crate) mod manifests;

use crate::{Config, LaunchState, Launched, Launcher, PoolConfig};
use aiex_contract::background::{WorkerJob, WorkerLaunch};
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, PostParams,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

const ANSWER_WITHIN: Option<Duration> = Some(Duration::from_secs(10));
const CONNECT_WITHIN: Duration = Duration::from_secs(1);

pub(crate) struct JobWorkers {
    client: kube::Client,
    config: Config,
    templates: BTreeMap<PathBuf, Value>,
}

impl JobWorkers {
    pub(crate) fn open(config: &Config) -> Result<Self, String> {
        let mut access = kube::Config::incluster()
            .map_err(|error| format!("the node has no Kubernetes service account: {error}"))?;
        (
            access.connect_timeout,
            access.read_timeout,
            access.write_timeout,
        ) = (ANSWER_WITHIN, ANSWER_WITHIN, ANSWER_WITHIN);
        let mut templates = BTreeMap::new();
        for path in config
            .pool
            .iter()
            .flat_map(|it| &it.template)
            .chain(&config.forge_template)
        {
            let text = std::fs::read_to_string(path).map_err(|it| it.to_string());
            let template = text
                .and_then(|it| manifests::template(&it))
                .map_err(|cause| format!("{}: {cause}", path.display()))?;
            templates.insert(path.clone(), template);
        }
        Ok(Self {
            client: access.try_into().map_err(cause)?,
            config: config.clone(),
            templates,
        })
    }

    fn api(&self, worker: &Launched, kind: &str) -> Api<DynamicObject> {
        let kind = GroupVersionKind::gvk(if kind == "Job" { "batch" } else { "" }, "v1", kind);
        Api::namespaced_with(
            self.client.clone(),
            &worker.namespace,
            &ApiResource::from_gvk(&kind),
        )
    }

    async fn create(
        &self,
        worker: &Launched,
        kind: &str,
        manifest: Value,
    ) -> Result<DynamicObject, String> {
        let object = serde_json::from_value(manifest).map_err(|it| it.to_string())?;
        self.api(worker, kind)
            .create(&PostParams::default(), &object)
            .await
            .map_err(cause)
    }

    async fn state(&self, worker: &Launched) -> Result<LaunchState, kube::Error> {
        let name = worker.name();
        let pods = self
            .api(worker, "Pod")
            .list(&ListParams::default().labels(&format!("batch.kubernetes.io/job-name={name}")))
            .await?;
        if let Some(pod) = pods.items.first() {
            return Ok(manifests::state_of_pod(&json!(pod)));
        }
        let Some(job) = self.api(worker, "Job").get_opt(&name).await? else {
            return Ok(LaunchState::Unknown);
        };
        let events = self
            .api(worker, "Event")
            .list(
                &ListParams::default()
                    .fields(&format!("involvedObject.name={name},type=Warning"))
                    .limit(1),
            )
            .await?;
        Ok(manifests::state_without_pod(
            &job.data,
            events
                .items
                .first()
                .and_then(|it| it.data["message"].as_str()),
        ))
    }
}

#[async_trait::async_trait]
impl Launcher for JobWorkers {
    async fn start(
        &self,
        worker: &Launched,
        pool: &PoolConfig,
        mut launch: WorkerLaunch,
    ) -> Result<(), String> {
        let runs_tools = worker.job == WorkerJob::Tools;
        let path = if runs_tools {
            &pool.template
        } else {
            &self.config.forge_template
        };
        let template = path
            .as_ref()
            .and_then(|it| self.templates.get(it))
            .ok_or("no pod template is configured for workers")?;
        (launch.is_pod, launch.directory) = (true, "/work".into());
        launch.toolchain = blake3::hash(template.to_string().as_bytes()).to_string();
        if let Some(closed) = self.config.closed_address.as_ref().filter(|_| runs_tools) {
            launch.closed_address = Some(listening(closed).await?);
        }
        let endpoint = url::Url::parse(&launch.endpoint)
            .map_err(|error| format!("workers.endpoint: {error}"))?;
        let mut alias = None;
        if let Some(host) = endpoint.domain() {
            alias =
                Some(json!({"ip": resolve(&format!("{host}:0")).await?.ip(), "hostnames": [host]}));
        }
        let job = self
            .create(
                worker,
                "Job",
                manifests::job(
                    &worker.name(),
                    &launch.session_id,
                    template.clone(),
                    alias,
                    self.config.life_ms_max,
                ),
            )
            .await?;
        let secret = self
            .create(
                worker,
                "Secret",
                manifests::secret(&worker.name(), job.metadata.uid, &launch),
            )
            .await;
        if secret.is_err() {
            self.stop(worker).await?;
        }
        secret.map(drop)
    }

    async fn look(&self, worker: &Launched) -> LaunchState {
        self.state(worker)
            .await
            .unwrap_or_else(|error| LaunchState::Pending(cause(error)))
    }

    async fn stop(&self, worker: &Launched) -> Result<(), String> {
        match self
            .api(worker, "Job")
            .delete(&worker.name(), &DeleteParams::background())
            .await
        {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            deleted => deleted.map(drop).map_err(cause),
        }
    }
}

/// That a pod cannot connect proves something only where the node can.
pub(crate) async fn listening(address: &str) -> Result<SocketAddr, String> {
    let failed = |cause: &dyn std::fmt::Display| {
        format!("the node cannot connect to workers.closed_address, {address}: {cause}")
    };
    let mut cause = std::io::ErrorKind::TimedOut.into();
    for found in tokio::net::lookup_host(address)
        .await
        .map_err(|it| failed(&it))?
    {
        match tokio::time::timeout(CONNECT_WITHIN, tokio::net::TcpStream::connect(found)).await {
            Ok(Ok(_)) => return Ok(found),
            Ok(Err(error)) => cause = error,
            Err(_) => {}
        }
    }
    Err(failed(&cause))
}

async fn resolve(address: &str) -> Result<SocketAddr, String> {
    let mut found = tokio::net::lookup_host(address)
        .await
        .map_err(|error| format!("cannot resolve {address}: {error}"))?;
    found
        .next()
        .ok_or_else(|| format!("{address} resolves to no IP address"))
}

fn cause(error: kube::Error) -> String {
    match error {
        kube::Error::Api(status) => format!("Kubernetes refused: {}", status.message),
        other => format!("cannot reach the Kubernetes API: {other}"),
    }
}
