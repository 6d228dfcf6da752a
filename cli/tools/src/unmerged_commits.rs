//! What the conflict radar needs to know of a branch.

/// The commits of a checkout that are not merged.
#[derive(Debug, Clone, Default)]
pub struct UnmergedCommits {
    /// Where they begin; `None` without any.
    pub base: Option<String>,
    /// Empty without any, and on no branch.
    pub branch: String,
    pub open_branches: Vec<String>,
    /// By path, the texts that they wrote, the newest first.
    pub versions: std::collections::BTreeMap<String, Vec<String>>,
    /// The paths of which a limit has cut off older texts, or all.
    pub lacking_versions: std::collections::BTreeSet<String>,
}
