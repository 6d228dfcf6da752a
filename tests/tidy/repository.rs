//! Reads the repository: the tracked files and the dependency graph.

use anyhow::{Context, Result, ensure};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The top of the checkout.
pub(crate) fn root() -> PathBuf {
    PathBuf::from("..")
}

/// Every tracked file that exists, relative to the top.
pub(crate) fn tracked_files() -> Result<Vec<String>> {
    let output = Command::new("git")
        .args(["ls-files", "-z"])
        .current_dir(root())
        .output()
        .context("run git ls-files")?;
    ensure!(output.status.success(), "git ls-files failed");
    let names = String::from_utf8(output.stdout)?;
    Ok(names
        .split('\0')
        .filter(|name| !name.is_empty() && root().join(name).is_file())
        .map(str::to_owned)
        .collect())
}

/// Reads a tracked text file.
pub(crate) fn read(name: &str) -> Result<String> {
    std::fs::read_to_string(root().join(name)).with_context(|| format!("read {name}"))
}

/// One package of the workspace.
pub(crate) struct Package {
    pub(crate) name: String,
    /// Relative to the top.
    pub(crate) manifest: PathBuf,
    pub(crate) dependencies: Vec<String>,
    pub(crate) dev_dependencies: Vec<String>,
    pub(crate) integration_tests: Vec<String>,
}

/// The packages of the workspace, from `cargo metadata`.
pub(crate) fn packages() -> Result<Vec<Package>> {
    let output = Command::new(env!("CARGO"))
        .args([
            "metadata",
            "--no-deps",
            "--format-version",
            "1",
            "--offline",
        ])
        .current_dir(root())
        .output()
        .context("run cargo metadata")?;
    ensure!(output.status.success(), "cargo metadata failed");
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout)?;
    let packages = metadata["packages"].as_array().context("no packages")?;
    let top = metadata["workspace_root"].as_str().context("no root")?;
    packages.iter().map(|it| package(it, top)).collect()
}

fn package(value: &serde_json::Value, top: &str) -> Result<Package> {
    let name = value["name"].as_str().context("package without name")?;
    let manifest = value["manifest_path"].as_str().context("no manifest")?;
    let dependencies = value["dependencies"]
        .as_array()
        .context("package without dependencies")?;
    let of_kind = |kind| {
        dependencies
            .iter()
            .filter(|dependency| dependency["kind"].as_str() == kind)
            .filter_map(|dependency| dependency["name"].as_str())
            .map(str::to_owned)
            .collect()
    };
    let targets = value["targets"].as_array().context("no targets")?;
    let tests = targets.iter().filter(|it| it["kind"][0] == "test");
    Ok(Package {
        name: name.to_owned(),
        manifest: Path::new(manifest).strip_prefix(top)?.to_owned(),
        dependencies: of_kind(None),
        dev_dependencies: of_kind(Some("dev")),
        integration_tests: tests
            .filter_map(|it| it["name"].as_str())
            .map(str::to_owned)
            .collect(),
    })
}
