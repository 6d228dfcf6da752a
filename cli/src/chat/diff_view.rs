//! Hunks on the screen: one below the other, or old beside new.

use super::blocks::LayoutOptions;
use super::styled::{faint, plain, strong, wrapped};
use crate::present::plan::{one_line, visible};
use aiex_executor::hunks::DiffHunk;
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span};
use similar::ChangeTag;

/// Below this, two columns of code cannot be read.
const SIDE_BY_SIDE_WIDTH_MIN: usize = 80;
const COLUMN_WIDTH_MAX: usize = 104;

pub(super) fn lines(hunks: &[DiffHunk], options: LayoutOptions) -> Vec<Line<'static>> {
    let mut all = Vec::new();
    for hunk in hunks {
        let place = if hunk.label.is_empty() {
            format!(":{}", hunk.old.start + 1)
        } else {
            format!(" {}", hunk.label)
        };
        let heading = vec![
            Span::styled(format!("  {}", one_line(&hunk.path)), strong()),
            Span::styled(place, faint()),
        ];
        all.extend(wrapped(&heading.into(), options.width, 4));
        if options.side_by_side && options.width >= SIDE_BY_SIDE_WIDTH_MIN && hunk.label.is_empty()
        {
            all.extend(side_by_side(
                hunk,
                COLUMN_WIDTH_MAX.min((options.width - 2) / 2),
            ));
        } else {
            all.extend(hunk.lines.iter().flat_map(|line| one(line, options.width)));
        }
    }
    all
}

fn side_by_side(hunk: &DiffHunk, column: usize) -> Vec<Line<'static>> {
    let mut all = Vec::new();
    for run in hunk
        .lines
        .chunk_by(|one, next| (one.0 == ChangeTag::Equal) == (next.0 == ChangeTag::Equal))
    {
        let without = |tag| {
            Vec::from_iter(
                run.iter()
                    .filter(|line| line.0 != tag)
                    .flat_map(|line| one(line, column)),
            )
        };
        let (old, new) = (without(ChangeTag::Insert), without(ChangeTag::Delete));
        for row in 0..old.len().max(new.len()) {
            let [mut left, right] =
                [&old, &new].map(|side| side.get(row).cloned().unwrap_or_default());
            let gap = " ".repeat((column + 1).saturating_sub(left.width()));
            left.push_span(Span::styled(gap + "│", faint()));
            left.extend(right);
            all.push(left);
        }
    }
    all
}

fn one((tag, text): &(ChangeTag, String), width: usize) -> Vec<Line<'static>> {
    let style = match tag {
        ChangeTag::Insert => Style::default().fg(Color::Green),
        ChangeTag::Delete => Style::default().fg(Color::Red),
        ChangeTag::Equal => Style::default(),
    };
    wrapped(
        &Line::styled(
            format!(
                "  {tag}{}",
                plain(&visible(text.trim_end_matches(['\r', '\n'])))
            ),
            style,
        ),
        width,
        6,
    )
}
