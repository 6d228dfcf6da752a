//! Makes a footprint of a client's report and of the texts that the node has from the report before. Blocking.

use super::CHANGES_MAX;
use crate::services::Services;
use aiex_analysis::CodeGraph;
use aiex_contract::FileChange;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::conflicts::{FOOTPRINT_BYTES_MAX, FOOTPRINT_FILES_MAX, FOOTPRINT_TEXT_BYTES_MAX};
use aiex_proto::v1::{FootprintEntry, ReportFootprintRequest};
use aiex_radar::{Footprint, LiveTree};
use std::collections::BTreeMap;

const NAME_BYTES_MAX: usize = 1024;
const DIGEST_BYTES_MAX: usize = 64;

pub(crate) fn check_limits(report: &ReportFootprintRequest) -> Result<(), Refusal> {
    let is_name = |it: &String| (1..=NAME_BYTES_MAX).contains(&it.len());
    let is_named = |it: &FootprintEntry| {
        is_name(&it.path)
            && it.digest.len() <= DIGEST_BYTES_MAX
            && it.versions.len() <= aiex_proto::conflicts::FOOTPRINT_VERSIONS_MAX
    };
    if !(is_name(&report.project)
        && report.branch.len() <= NAME_BYTES_MAX
        && is_name(&report.executor_id)
        && report.files.iter().all(is_named))
    {
        return Err(Refusal::invalid(
            format!(
                "project, executor id and paths must have 1 to {NAME_BYTES_MAX} bytes, and digests at most {DIGEST_BYTES_MAX}"
            ),
            "correct the request",
        ));
    }
    let mut texts = report
        .files
        .iter()
        .flat_map(|it| it.before.iter().chain(&it.after).chain(&it.versions));
    if report.files.len() > FOOTPRINT_FILES_MAX
        || texts.any(|it| it.len() > FOOTPRINT_TEXT_BYTES_MAX)
    {
        return Err(too_large());
    }
    Ok(())
}

/// The paths whose texts neither the report nor the node has.
pub(crate) fn missing_paths(report: &ReportFootprintRequest, earlier: &LiveTree) -> Vec<String> {
    let is_missing =
        |it: &&FootprintEntry| !has_text(it) && earlier.digests.get(&it.path) != Some(&it.digest);
    report
        .files
        .iter()
        .filter(is_missing)
        .map(|it| it.path.clone())
        .collect()
}

/// Brings `tree` up to a report that has nothing missing.
pub(crate) fn update(
    services: &Services,
    tree: &mut LiveTree,
    report: ReportFootprintRequest,
) -> Result<(), Refusal> {
    // also later than a report that a node with a faster clock took
    tree.reported_unix_ms = services.now_unix_ms().max(tree.reported_unix_ms + 1);
    let digests = BTreeMap::from_iter(
        report
            .files
            .iter()
            .map(|it| (it.path.clone(), it.digest.clone())),
    );
    if digests == tree.digests {
        return Ok(());
    }
    if !services.radar.admits_change(&tree.key.user) {
        let message = format!(
            "conflict detection accepts at most {CHANGES_MAX} changes a minute from one person"
        );
        return Err(Refusal::new(
            ErrorCode::LimitReached,
            message,
            "try again in a minute",
        ));
    }
    let mut known = BTreeMap::from_iter(
        tree.footprint
            .changes()
            .into_iter()
            .map(|it| (it.path.clone(), it)),
    );
    let versions = BTreeMap::from_iter(report.files.iter().filter_map(|it| {
        let texts = if has_text(it) {
            &it.versions
        } else {
            tree.footprint.versions.get(&it.path)?
        };
        (!texts.is_empty()).then(|| (it.path.clone(), texts.clone()))
    }));
    let changes = Vec::from_iter(report.files.into_iter().filter_map(|it| {
        if has_text(&it) {
            Some(FileChange {
                path: it.path,
                before: it.before,
                after: it.after,
            })
        } else {
            known.remove(&it.path)
        }
    }));
    let texts = changes
        .iter()
        .flat_map(|it| it.before.iter().chain(&it.after));
    if texts
        .chain(versions.values().flatten())
        .map(String::len)
        .sum::<usize>()
        > FOOTPRINT_BYTES_MAX
    {
        return Err(too_large());
    }
    let workspace = Some(&report.workspace_id).filter(|it| !it.is_empty());
    let (index, no_project) = (
        workspace
            .map(|it| services.workspaces.index(it))
            .transpose()?,
        CodeGraph::default(),
    );
    let project = index.as_ref().map_or(&no_project, |it| it.graph());
    tree.footprint = Footprint::new(changes, project, &tree.footprint);
    (tree.footprint.versions, tree.digests) = (versions.into(), digests);
    Ok(())
}

const fn has_text(file: &FootprintEntry) -> bool {
    file.before.is_some() || file.after.is_some()
}

fn too_large() -> Refusal {
    Refusal::new(
        ErrorCode::LimitReached,
        format!(
            "conflict detection accepts at most {FOOTPRINT_FILES_MAX} files and {} MiB of changes, and {} KiB per file",
            FOOTPRINT_BYTES_MAX >> 20,
            FOOTPRINT_TEXT_BYTES_MAX >> 10
        ),
        "fetch the remote, or merge some of the changes",
    )
}
