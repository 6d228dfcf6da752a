//! Compiles the contract without `protoc`.
use prost::Message as _;

/// What clients see.
const CLIENT_FILES: [&str; 11] = [
    "aiex/v1/worker.proto",
    "aiex/v1/conflict.proto",
    "aiex/v1/audit.proto",
    "aiex/v1/policy.proto",
    "aiex/v1/sign_on.proto",
    "aiex/v1/session.proto",
    "aiex/v1/workspace.proto",
    "aiex/v1/cluster.proto",
    "aiex/v1/admin.proto",
    "aiex/v1/budget.proto",
    "aiex/v1/settings.proto",
];
/// What only nodes say, to each other and to a key service.
const PEER_FILES: [&str; 5] = [
    "aiex/peer/v1/footprint.proto",
    "aiex/peer/v1/metrics.proto",
    "kms/v2/service.proto",
    "aiex/peer/v1/keys.proto",
    "aiex/peer/v1/workspace.proto",
];

/// Messages whose JSON is the output of `aiex --json`, so their field names are promised, too.
const AS_JSON: &str = "SessionSummary NodeStatus ShardStatus ClusterStatus MemoryPart SlowCall TokenInfo Budget KeyInfo \
    ClusterKeyReply ClusterKeyVersion KeyAge NodeKeysInfo TemplateInfo SessionCost TaskPullRequest HealthProblem RefusalRow \
    ShowMetricsReply MetricPoint ClusterChange ProviderMetrics ConflictReport TreeConflict ConflictingSession SurvivingReplica";
/// Fields that this JSON never has, or only when they are set.
const LEFT_OUT: [(&str, &str); 2] = [
    (
        "skip",
        "SessionSummary.awaited_calls NodeStatus.problems TokenInfo.renewable_until_unix_ms Budget.unpriced ClusterStatus.shards \
        TokenInfo.frees_name ConflictReport.missing_paths ConflictReport.reported_unix_ms",
    ),
    (
        "skip_serializing_if = \"crate::is_default\"",
        "TemplateInfo.source SessionSummary.cost SessionSummary.task_state SessionSummary.task_result SessionSummary.task_pull_request \
        SessionSummary.task_next_action ClusterStatus.problems ShardStatus.remedy",
    ),
];

#[allow(
    clippy::disallowed_methods,
    reason = "cargo tells a build script where to write by a variable"
)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=proto");
    let contract = protox::compile(CLIENT_FILES, ["proto"])?;
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("aiex.v1.bin"), contract.encode_to_vec())?;
    let everything = CLIENT_FILES.iter().chain(&PEER_FILES);
    let everything = protox::compile(everything, ["proto"])?;
    let mut builder = tonic_prost_build::configure().bytes(".aiex");
    for message in AS_JSON.split(' ') {
        builder =
            builder.message_attribute(format!(".aiex.v1.{message}"), "#[derive(serde::Serialize)]");
    }
    for (rule, fields) in LEFT_OUT {
        for field in fields.split(' ') {
            builder =
                builder.field_attribute(format!(".aiex.v1.{field}"), format!("#[serde({rule})]"));
        }
    }
    builder.compile_fds(everything)?;
    for package in ["aiex.v1.rs", "aiex.peer.v1.rs"] {
        use_native_async_traits(&out.join(package))?;
    }
    Ok(())
}

/// `async_trait` adds lifetime bounds to each method, and under those the compiler proves anew for each handler that all of
/// the node's state is `Send` and `Sync`. For a plain `async fn` it reuses the proof. tonic has no option for this.
fn use_native_async_traits(file: &std::path::Path) -> std::io::Result<()> {
    let code = std::fs::read_to_string(file)?;
    std::fs::write(
        file,
        code.replace("#[async_trait]", "#[trait_variant::make(Send)]"),
    )
}
