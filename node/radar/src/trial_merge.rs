//! Merges two changes of one file, which may start from different commits.

use crate::footprint::FootprintFile;
use similar::{MergeResolution, TextMerge};
use std::ops::Range;

pub(crate) enum TrialMerge {
    Clean(String),
    /// Our lines of each conflict, and about where theirs begin; counted from 1.
    Conflicts(Vec<(Range<u32>, u32)>),
}

pub(crate) fn merge(ours: &FootprintFile, theirs: &FootprintFile) -> TrialMerge {
    let their_text = on_our_base(ours, theirs);
    let merge = TextMerge::from_lines(ours.before(), ours.after(), their_text.as_str());
    if !merge.is_conflicted() {
        return TrialMerge::Clean(merge.to_string());
    }
    let line = |index: usize| index as u32 + 1;
    let places = merge.conflicts().map(|it| {
        (
            line(it.ours_range().start)..line(it.ours_range().end),
            line(it.theirs_range().start),
        )
    });
    TrialMerge::Conflicts(places.collect())
}

/// Their change applied to our base, without the parts where the bases differ: those have met in Git already, or will.
pub(crate) fn on_our_base(ours: &FootprintFile, theirs: &FootprintFile) -> String {
    if ours.before() == theirs.before() {
        return theirs.after().to_owned();
    }
    let merge = TextMerge::from_lines(theirs.before(), ours.before(), theirs.after());
    let mut text = String::new();
    for region in merge.regions() {
        if region.resolution() == MergeResolution::Theirs {
            text.extend(region.theirs_range().filter_map(|it| merge.theirs_line(it)));
        } else {
            text.extend(region.ours_range().filter_map(|it| merge.ours_line(it)));
        }
    }
    text
}
