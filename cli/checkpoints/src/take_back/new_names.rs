//! A step may have moved a file that cannot get its old name back. To take the new name away would lose its content.

use super::PathHistory;
use super::plan::{Plan, Planned, Reason};
use crate::tree::{PathChange, TreeEntry};
use std::collections::BTreeMap;
use std::path::Path;

/// Takes those files out of the plan that got the very bytes which a path that stays once had, and those that were made
/// by the step which deleted it.
pub(super) fn keep_new_names(plan: &mut Plan, histories: &BTreeMap<&Path, PathHistory<'_>>) {
    let stuck = plan.left.iter().map(|it| (it.path.clone(), it.reason));
    let mut stuck = Vec::from_iter(stuck.filter(|(_, reason)| *reason != Reason::SavedMeanwhile));
    while let Some((path, reason)) = stuck.pop() {
        for (step, old, _) in &histories[&*path] {
            let Some(content) = old.before.as_ref().and_then(TreeEntry::content) else {
                continue;
            };
            let is_gone = old.after.is_none() && reason != Reason::AuthorUnknown;
            let got_it = |(made_in, new, _): &(usize, &PathChange, _)| {
                new.after.as_ref().and_then(TreeEntry::content) == Some(content)
                    || is_gone && made_in == step && new.before.is_none()
            };
            let is_new_name = |Planned { change, .. }: &mut Planned| {
                change.path != path
                    && change
                        .before
                        .as_ref()
                        .and_then(TreeEntry::content)
                        .is_some()
                    && histories[&*change.path].iter().any(got_it)
            };
            for kept in Vec::from_iter(plan.changes.extract_if(.., is_new_name)) {
                plan.leave(&kept.change.path, Reason::MayBeRenamed);
                stuck.push((kept.change.path, Reason::MayBeRenamed));
            }
        }
    }
}
