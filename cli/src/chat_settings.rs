//! `[chat]` in the user's configuration.

use ratatui::buffer::Cell;
use ratatui::style::{Color, Modifier};
use serde::Deserialize;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ChatSettings {
    /// Unless an option names another.
    pub(crate) mode: aiex_executor::Mode,
    pub(crate) theme: ColorTheme,
    /// The wheel scrolls; selecting text then needs Shift.
    pub(crate) mouse: bool,
    pub(crate) side_by_side: bool,
    pub(crate) plain: bool,
    /// The bell rings when a question waits, and when a long turn ends.
    pub(crate) notify: bool,
    /// The last ones give way on a narrow screen.
    pub(crate) status: Vec<StatusItem>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StatusItem {
    People,
    Model,
    Budget,
    Context,
    Node,
    Lag,
    Title,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ColorTheme {
    /// The terminal's own palette.
    Terminal,
    /// Darker colours, for a white background.
    Light,
    /// Nothing faint, and blue against orange in place of green against red.
    Contrast,
    Mono,
}

impl Default for ChatSettings {
    fn default() -> Self {
        use StatusItem::{Budget, Context, Lag, Model, Node, People};
        Self {
            mode: aiex_executor::Mode::Ask,
            theme: ColorTheme::Terminal,
            mouse: false,
            side_by_side: false,
            plain: false,
            notify: true,
            status: vec![People, Model, Budget, Context, Node, Lag],
        }
    }
}

impl ColorTheme {
    /// Recolours a cell that was drawn in the terminal's palette.
    pub(crate) fn apply(self, cell: &mut Cell) {
        cell.fg = match (self, cell.fg) {
            (Self::Mono, _) => Color::Reset,
            (Self::Light, Color::Yellow) => Color::Indexed(130),
            (Self::Light, Color::Cyan) => Color::Indexed(24),
            (Self::Light, Color::Green) => Color::Indexed(22),
            (Self::Contrast, Color::Green | Color::Blue) => Color::Indexed(75),
            (Self::Contrast, Color::Red) => Color::Indexed(208),
            (_, color) => color,
        };
        if self == Self::Contrast {
            cell.modifier.remove(Modifier::DIM);
        }
    }
}
