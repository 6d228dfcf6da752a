//! The footprints that one node knows, in memory only. Of two reports of a tree, the later one counts.

use crate::Footprint;
use aiex_contract::SessionId;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const IDLE_MS_MAX: i64 = 24 * 3_600_000;
const BRANCH_IDLE_MS_MAX: i64 = 14 * IDLE_MS_MAX;
/// Trees and bytes of text, of one person and of all. Beyond them the oldest reports are dropped.
const OF_USER_MAX: (usize, usize) = (256, 64 << 20);
const OF_ALL_MAX: (usize, usize) = (8192, 256 << 20);
const DROPPED_MAX: usize = 8192;

/// One checkout of one person. The sessions in it share its files, so they cannot conflict.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TreeKey {
    pub project: String,
    pub user: String,
    pub executor_id: String,
}

/// The last report of a working tree.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LiveTree {
    pub key: TreeKey,
    /// Random. Stands for the key in ids, as a hash of the key could be guessed.
    pub pseudonym: u64,
    /// The one that worked there last.
    pub session: Option<SessionId>,
    pub reported_unix_ms: i64,
    /// By path, what the client calls the versions that the footprint has.
    pub digests: BTreeMap<String, String>,
    pub footprint: Footprint,
    /// Set when it has commits, or an open pull request.
    pub branch: String,
    pub shows_name: bool,
    /// The same for all attempts of one `--best-of`.
    pub attempt_of: Option<String>,
}

impl TreeKey {
    /// A checkout has a key for each of its branches with commits.
    pub fn new(project: &str, user: &str, checkout: &str, branch: &str) -> Self {
        Self {
            project: project.to_owned(),
            user: user.to_owned(),
            executor_id: format!("{checkout}\n{branch}").trim_end().to_owned(),
        }
    }

    pub fn is_same_checkout(&self, other: &Self) -> bool {
        (&self.project, &self.user, self.executor_id.lines().next())
            == (
                &other.project,
                &other.user,
                other.executor_id.lines().next(),
            )
    }
}

impl LiveTree {
    /// False for the same checkout, the same session, and attempts of one task.
    pub fn can_meet(&self, other: &Self) -> bool {
        self.key.project == other.key.project
            && !self.key.is_same_checkout(&other.key)
            && (self.session.is_none() || self.session != other.session)
            && (self.attempt_of.is_none() || self.attempt_of != other.attempt_of)
    }
}

#[derive(Debug, Default)]
pub struct FootprintBoard {
    trees: BTreeMap<TreeKey, BoardEntry>,
    /// Evicted trees without their footprints, until they report again or would have ended.
    dropped: BTreeMap<TreeKey, LiveTree>,
    revision: u64,
}

#[derive(Debug)]
struct BoardEntry {
    tree: Arc<LiveTree>,
    bytes: usize,
    revision: u64,
    is_copy: bool,
}

impl FootprintBoard {
    /// Grows with every change.
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    pub fn get(&self, key: &TreeKey) -> Option<Arc<LiveTree>> {
        self.trees.get(key).map(|it| Arc::clone(&it.tree))
    }

    pub fn trees(&self) -> impl Iterator<Item = &Arc<LiveTree>> {
        self.trees.values().map(|it| &it.tree)
    }

    /// The trees whose changes were dropped at a limit, so that a report can say that it lacks them.
    pub fn dropped(&self) -> impl Iterator<Item = &LiveTree> {
        self.dropped.values()
    }

    /// The sessions of all trees, also of dropped ones.
    pub fn sessions(&self) -> BTreeSet<SessionId> {
        let kept = self.trees().filter_map(|tree| tree.session);
        let dropped = self.dropped().filter_map(|tree| tree.session);
        kept.chain(dropped).collect()
    }

    /// Keeps a report, unless a later one is known. `is_copy`: another node took it.
    pub fn put(&mut self, tree: Arc<LiveTree>, is_copy: bool) {
        if self
            .get(&tree.key)
            .is_some_and(|it| it.reported_unix_ms >= tree.reported_unix_ms)
        {
            return;
        }
        self.revision += 1;
        let (key, bytes) = (tree.key.clone(), tree.footprint.text_bytes());
        self.dropped.remove(&key);
        self.trees.insert(
            key.clone(),
            BoardEntry {
                tree,
                bytes,
                revision: self.revision,
                is_copy,
            },
        );
        self.evict(|it| it.user == key.user, OF_USER_MAX);
        self.evict(|_| true, OF_ALL_MAX);
    }

    /// What a node lacks that has heard up to `revision`: at first everything, then the reports that were made here.
    pub fn news(&self, revision: Option<u64>) -> Vec<Arc<LiveTree>> {
        let is_new =
            |it: &&BoardEntry| revision.is_none_or(|heard| it.revision > heard && !it.is_copy);
        self.trees
            .values()
            .filter(is_new)
            .map(|it| Arc::clone(&it.tree))
            .collect()
    }

    /// Replaces footprints by empty ones, so that the other nodes hear of it.
    pub fn clear(&mut self, is_over: impl Fn(&LiveTree) -> bool, now_unix_ms: i64) {
        self.dropped.retain(|_, tree| !is_over(tree));
        for it in Vec::from_iter(
            self.trees()
                .filter(|it| !it.footprint.is_empty() && is_over(it))
                .cloned(),
        ) {
            self.put(
                Arc::new(LiveTree {
                    key: it.key.clone(),
                    pseudonym: it.pseudonym,
                    reported_unix_ms: now_unix_ms.max(it.reported_unix_ms + 1),
                    ..Default::default()
                }),
                false,
            );
        }
    }

    pub fn forget(&mut self, is_over: impl Fn(&LiveTree) -> bool) {
        self.dropped.retain(|_, tree| !is_over(tree));
        self.revision += self.trees.extract_if(.., |_, it| is_over(&it.tree)).count() as u64;
    }

    /// Forgets the trees that nobody has worked in for a day, and branches after two weeks.
    pub fn expire(&mut self, now_unix_ms: i64) {
        self.forget(|it| {
            now_unix_ms - it.reported_unix_ms
                > if it.branch.is_empty() {
                    IDLE_MS_MAX
                } else {
                    BRANCH_IDLE_MS_MAX
                }
        });
    }

    fn evict(&mut self, counts: impl Fn(&TreeKey) -> bool, (trees_max, bytes_max): (usize, usize)) {
        loop {
            let counted = || self.trees.values().filter(|it| counts(&it.tree.key));
            let is_full = counted().count() > trees_max
                || counted().map(|it| it.bytes).sum::<usize>() > bytes_max;
            let Some(oldest) = counted()
                .filter(|_| is_full)
                .min_by_key(|it| it.tree.reported_unix_ms)
            else {
                return;
            };
            let tree = Arc::clone(&oldest.tree);
            self.trees.remove(&tree.key);
            if !tree.footprint.is_empty() {
                self.note_dropped(&tree);
            }
        }
    }

    fn note_dropped(&mut self, tree: &LiveTree) {
        let bare = LiveTree {
            digests: BTreeMap::new(),
            footprint: Footprint::default(),
            ..tree.clone()
        };
        self.dropped.insert(tree.key.clone(), bare);
        if self.dropped.len() > DROPPED_MAX
            && let Some(oldest) = self.dropped().min_by_key(|tree| tree.reported_unix_ms)
        {
            let key = oldest.key.clone();
            self.dropped.remove(&key);
        }
    }
}
