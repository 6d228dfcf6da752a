//! A worker's Job and Secret, and what their status means. Pure.

use crate::LaunchState;
use aiex_contract::background::WorkerLaunch;
use serde_json::{Value, json};

const MOUNT: &str = "/run/aiex-worker";
const TTL_SECONDS: u64 = 60;

/// Reads a pod template, and has its container `worker` run the worker.
pub(crate) fn template(text: &str) -> Result<Value, String> {
    let mut template: Value =
        serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|it| it.to_string())?;
    if ["/metadata", "/metadata/labels"]
        .iter()
        .any(|it| template.pointer(it).is_some_and(|it| !it.is_object()))
    {
        return Err("its metadata or labels are not objects".to_owned());
    }
    let mut containers = template
        .pointer_mut("/spec/containers")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten();
    let worker = containers
        .find(|it| it["name"] == "worker")
        .ok_or("it has no container named worker")?;
    worker["command"] = json!(["aiex", "serve", "worker", format!("{MOUNT}/launch.json")]);
    worker["terminationMessagePolicy"] = "FallbackToLogsOnError".into();
    extend(
        &mut worker["volumeMounts"],
        Some(json!({"name": "aiex-launch", "mountPath": MOUNT, "readOnly": true})),
    );
    template["spec"]["restartPolicy"] = "Never".into();
    template["spec"]["automountServiceAccountToken"] = false.into();
    Ok(template)
}

/// The Job makes no second pod: the node replaces a worker at once, with a new token.
pub(crate) fn job(
    name: &str,
    session_id: &str,
    mut template: Value,
    host_alias: Option<Value>,
    life_ms: u64,
) -> Value {
    template["metadata"]["labels"]["aiex.dev/session"] = session_id.into();
    extend(&mut template["spec"]["hostAliases"], host_alias);
    extend(
        &mut template["spec"]["volumes"],
        Some(json!({"name": "aiex-launch", "secret": {"secretName": name, "defaultMode": 0o440}})),
    );
    json!({
        "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name, "labels": template["metadata"]["labels"]},
        "spec": {"backoffLimit": 0, "activeDeadlineSeconds": life_ms / 1_000, "ttlSecondsAfterFinished": TTL_SECONDS, "template": template},
    })
}

pub(crate) fn secret(name: &str, job_uid: Option<String>, launch: &WorkerLaunch) -> Value {
    let owner = json!({"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": job_uid});
    json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "ownerReferences": [owner]},
        "immutable": true, "stringData": {"launch.json": json!(launch).to_string()},
    })
}

pub(crate) fn state_of_pod(pod: &Value) -> LaunchState {
    let status = &pod["status"];
    let condition = |kind: &str, is: &str| {
        items(&status["conditions"]).find(|it| it["type"] == kind && it["status"] == is)
    };
    let worker = items(&status["containerStatuses"])
        .find(|it| it["name"] == "worker")
        .map(|it| &it["state"]);
    if !pod["metadata"]["deletionTimestamp"].is_null()
        && condition("DisruptionTarget", "True").is_none()
    {
        return LaunchState::Ended("its pod was deleted".to_owned());
    }
    let ended = condition("DisruptionTarget", "True")
        .or_else(|| worker?.get("terminated"))
        .or((status["phase"] == "Failed").then_some(status));
    if let Some(ended) = ended {
        return LaunchState::Ended(format!("its pod ended: {}", words(ended)));
    }
    if worker.is_some_and(|it| it.get("running").is_some()) {
        return LaunchState::Running;
    }
    let mut containers =
        items(&status["initContainerStatuses"]).chain(items(&status["containerStatuses"]));
    let stuck = containers.find(|it| it["state"]["waiting"]["message"].is_string());
    LaunchState::Pending(match (condition("PodScheduled", "False"), stuck) {
        (Some(why), _) => format!("the pod cannot be scheduled: {}", words(why)),
        (_, Some(it)) => format!(
            "the container {} does not start: {}",
            it["name"],
            words(&it["state"]["waiting"])
        ),
        (None, None) => "the pod is starting".to_owned(),
    })
}

pub(crate) fn state_without_pod(job: &Value, warning: Option<&str>) -> LaunchState {
    if ["failed", "succeeded"]
        .iter()
        .any(|it| job["status"][it].as_u64() > Some(0))
    {
        return LaunchState::Ended("its pod was deleted".to_owned());
    }
    if job["spec"]["suspend"] == true {
        return LaunchState::Queued;
    }
    LaunchState::Pending(match warning {
        Some(warning) => format!("the pod cannot be created: {warning}"),

        None => "the pod is starting".to_owned(),
    })
}

fn words(state: &Value) -> String {
    Vec::from_iter(
        ["reason", "message"]
            .iter()
            .filter_map(|key| Some(state[key].as_str()?.trim())),
    )
    .join(": ")
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn extend(list: &mut Value, item: Option<Value>) {
    *list = items(list).cloned().chain(item).collect();
}
