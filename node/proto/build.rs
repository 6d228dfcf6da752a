//! Compiles the contract without `protoc`.
use prost::Message as _;

/// What clients see.
const CLIENT_FILES: [&str; 9] = [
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
const PEER_FILES: [&str; 3] = [
    "kms/v2/service.proto",
    "aiex/peer/v1/keys.proto",
    "aiex/peer/v1/workspace.proto",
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
    tonic_prost_build::configure()
        .bytes(".aiex")
        .compile_fds(everything)?;
    Ok(())
}
