//! The pieces of a conversation, and their lines for a width.

use super::styled::{self, faint, strong};
use super::{diff_view, markdown};
use crate::present::plan::one_line;
use aiex_executor::ToolUse;
use aiex_executor::hunks::DiffHunk;
use aiex_tool_calls::{Tool, headline};
use ratatui::style::Color;
use ratatui::text::{Line, Span};

/// Lines of one block that are shown while details are hidden.
const FOLDED_LINES: usize = 20;
/// More, as from a rename or a formatter, are folded together.
const HUNKS_APART_MAX: usize = 20;

/// All that the lines of a block depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LayoutOptions {
    pub(super) width: usize,
    pub(super) details: bool,
    pub(super) side_by_side: bool,
}

impl LayoutOptions {
    /// Keeps the first lines, and the `last` ones.
    fn folded_before(self, mut lines: Vec<Line<'static>>, last: usize) -> Vec<Line<'static>> {
        if !self.details && lines.len() > FOLDED_LINES + 1 {
            let hidden = FOLDED_LINES - 1 - last..lines.len() - last;
            let more = Line::styled(format!("  … {} more lines (Ctrl-O)", hidden.len()), faint());
            lines.splice(hidden, [more]);
        }
        lines
    }
}

#[derive(Debug)]
pub(super) enum ChatBlock {
    /// With its author, unless it was typed here.
    Asked { text: String, by: String },
    /// Markdown; a long answer is several blocks.
    Answer(String),
    /// What a model thought; one line until it is unfolded.
    Reasoning(String),
    /// Text for people with the colours of a theme.
    Told(String),
    /// The same, never folded.
    Help(String),
    /// A call that has no outcome yet.
    Running {
        call_id: String,
        heading: String,
        /// The diff of each file, or the end of its output.
        parts: Vec<String>,
    },
    Call {
        heading: String,
        /// All of a command that the heading cuts short.
        command: String,
        hunks: Vec<DiffHunk>,
        /// Stands for the output until that is unfolded.
        excerpt: String,
        output: String,
        verdict: String,
    },
}

impl ChatBlock {
    pub(super) fn lines(&self, options: LayoutOptions, you: &str) -> Vec<Line<'static>> {
        let width = options.width;
        // the end of an output says how it went; a verdict has its first failure at the top
        let folded = |lines| options.folded_before(lines, 4);
        let mut lines = match self {
            Self::Asked { text, by } => folded(asked(text, if by == you { "" } else { by }, width)),
            Self::Answer(text) => markdown::lines(text, width),
            Self::Reasoning(text) if options.details => {
                let lines = text
                    .lines()
                    .map(|line| Line::styled(format!("  {}", styled::plain(line)), faint()));
                lines
                    .flat_map(|line| styled::wrapped(&line, width, 2))
                    .collect()
            }
            Self::Reasoning(text) => {
                let words = text.split_whitespace().count();
                vec![Line::styled(
                    format!("  reasoned in {words} words (Ctrl-O)"),
                    faint(),
                )]
            }
            Self::Told(text) => folded(styled::themed(text, width)),
            Self::Help(text) => styled::themed(text, width),
            Self::Running { heading, parts, .. } => {
                let together = if parts.len() > HUNKS_APART_MAX {
                    parts.len()
                } else {
                    1
                };
                let shown = parts
                    .chunks(together)
                    .flat_map(|parts| folded(styled::themed(&parts.join("\n"), width)));
                let files = styled::themed(&files_line(parts), width);
                [styled::themed(heading, width), shown.collect(), files].concat()
            }
            Self::Call {
                heading,
                command,
                hunks,
                excerpt,
                output,
                verdict,
            } => {
                let output = if options.details && !output.is_empty() {
                    output
                } else {
                    excerpt
                };
                // each by itself, or the fold would hide whole files
                let files = hunks
                    .chunk_by(|one, next| one.path == next.path || hunks.len() > HUNKS_APART_MAX);
                let diffs = files.flat_map(|file| folded(diff_view::lines(file, options)));
                let [heading, output, verdict] =
                    [heading, output, verdict].map(|text| styled::themed(text, width));
                [
                    heading,
                    folded(styled::themed(command, width)),
                    diffs.collect(),
                    output,
                    options.folded_before(verdict, 0),
                ]
                .concat()
            }
        };
        lines.push(Line::default());
        lines
    }
}

/// The lines of a command that its headline cuts short. In auto mode, no question has shown them.
pub(super) fn long_command(call: &ToolUse) -> Option<String> {
    let Ok(Tool::RunCommand(command)) = Tool::parse(&call.name, &call.arguments) else {
        return None;
    };
    let words = command.argv.join(" ");
    let lines = words.lines().map(|line| format!("  │ {}", one_line(line)));
    headline(&call.name, &call.arguments)
        .ends_with('…')
        .then(|| Vec::from_iter(lines).join("\n"))
}

/// The end of a block stays on the screen when its first diffs do not.
fn files_line(diffs: &[String]) -> String {
    if !(2..=HUNKS_APART_MAX).contains(&diffs.len()) {
        return String::new();
    }
    let headings = diffs.iter().filter_map(|diff| diff.lines().next());
    let names = Vec::from_iter(headings.map(str::trim)).join(", ");
    format!("  {} files: {names}", diffs.len())
}

fn asked(text: &str, by: &str, width: usize) -> Vec<Line<'static>> {
    let first = styled::plain(format!("{by} › ").trim_start());
    let lines = text.lines().enumerate().flat_map(|(number, line)| {
        let mark = Span::styled(
            if number == 0 { first.as_str() } else { "  " },
            strong().fg(Color::Cyan),
        );
        styled::wrapped(
            &Line::from(vec![mark, Span::styled(styled::plain(line), strong())]),
            width,
            2,
        )
    });
    lines.collect()
}
