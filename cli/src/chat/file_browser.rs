//! The project's files as a tree, or as the hits of a search, beside a preview of the chosen one.

use super::dialogs::DialogKey;
use super::highlighting::Painter;
use super::mentions::distance;
use super::styled::{cut, faint, plain, strong};
use crossterm::event::KeyCode;
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span, Text};
use std::collections::BTreeSet;

const PAGE_LINES: usize = 10;
/// Below this the preview stands under the list.
const SIDE_BY_SIDE_COLUMNS_MIN: u16 = 70;
const LIST_COLUMNS: u16 = 38;
const PREVIEW_LINES_MAX: usize = 5_000;
const KEYS: &str = "type to search · ←→ fold · Enter adds @path · PgUp PgDn scroll · Esc closes";

#[derive(Debug, Default)]
pub(super) struct FileBrowser {
    /// `None` until they are listed.
    paths: Option<Vec<String>>,
    /// With their `/`.
    open: BTreeSet<String>,
    search: String,
    /// What is listed; a directory ends in `/`.
    rows: Vec<String>,
    chosen: usize,
    /// The file that was asked for last, and its lines.
    preview: (String, Vec<Line<'static>>),
    scrolled: usize,
}

impl FileBrowser {
    pub(super) fn set_paths(&mut self, mut paths: Vec<String>) {
        // directories first
        paths.sort_by_cached_key(|path| {
            Vec::from_iter(
                path.split_inclusive('/')
                    .map(|it| (!it.ends_with('/'), it.to_owned())),
            )
        });
        self.paths = Some(paths);
        self.list();
    }

    /// The file whose text is needed now; it is named once.
    pub(super) fn wants_preview(&mut self) -> Option<String> {
        let path = self.rows.get(self.chosen).cloned().unwrap_or_default();
        if path == self.preview.0 {
            return None;
        }
        (self.preview, self.scrolled) = ((path.clone(), Vec::new()), 0);
        (!path.is_empty() && !path.ends_with('/')).then_some(path)
    }

    /// Takes the text, or why there is none.
    pub(super) fn set_preview(&mut self, read: Result<String, String>) {
        let is_elixir = [".ex", ".exs"]
            .iter()
            .any(|end| self.preview.0.ends_with(end));
        let mut painter = Painter::default();
        let line = |(number, line): (usize, &str)| {
            let line = plain(&format!("{line:.400}"));
            let spans = if is_elixir {
                painter.line(&line)
            } else {
                vec![Span::raw(line)]
            };
            Line::from_iter(
                [Span::styled(format!("{number:4} "), faint())]
                    .into_iter()
                    .chain(spans),
            )
        };
        self.preview.1 = match &read {
            Ok(text) => (1..)
                .zip(text.lines())
                .take(PREVIEW_LINES_MAX)
                .map(line)
                .collect(),
            Err(reason) => vec![Line::styled(
                format!("no preview: {}", plain(reason)),
                faint(),
            )],
        };
        if self.preview.1.len() == PREVIEW_LINES_MAX {
            self.preview.1.push(Line::styled("end of preview", faint()));
        }
    }

    /// The answer is the path of a file.
    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        let row = self.rows.get(self.chosen).cloned().unwrap_or_default();
        match key {
            KeyCode::Up => self.chosen = self.chosen.saturating_sub(1),
            KeyCode::Down => self.chosen = (self.chosen + 1).min(self.rows.len().saturating_sub(1)),
            KeyCode::PageUp => self.scrolled = self.scrolled.saturating_sub(PAGE_LINES),
            KeyCode::PageDown => {
                self.scrolled =
                    (self.scrolled + PAGE_LINES).min(self.preview.1.len().saturating_sub(1));
            }
            KeyCode::Enter | KeyCode::Right if row.ends_with('/') => {
                if !self.open.insert(row.clone()) && key == KeyCode::Enter {
                    self.open.remove(&row);
                }
                self.list();
            }
            KeyCode::Enter if !row.is_empty() => return DialogKey::Answer(row),
            KeyCode::Left if self.search.is_empty() => self.fold(&row),
            KeyCode::Char(letter) => self.search_for(|search| search.push(letter)),
            KeyCode::Backspace => self.search_for(|search| _ = search.pop()),
            _ => return DialogKey::Ignored,
        }
        DialogKey::Taken
    }

    pub(super) fn draw(&self, frame: &mut Frame<'_>, area: Rect) {
        let [body, search, keys] = Layout::vertical([
            Constraint::Fill(1),
            Constraint::Length(1),
            Constraint::Length(1),
        ])
        .areas(area);
        let [list, preview] = if area.width >= SIDE_BY_SIDE_COLUMNS_MIN {
            Layout::horizontal([Constraint::Length(LIST_COLUMNS), Constraint::Fill(1)])
                .spacing(1)
                .areas(body)
        } else {
            Layout::vertical([Constraint::Fill(1); 2]).areas(body)
        };
        let first = (self.chosen + 1).saturating_sub(list.height.into());
        let rows = self
            .rows
            .iter()
            .enumerate()
            .skip(first)
            .take(list.height.into());
        let mut rows = Vec::from_iter(
            rows.map(|(at, row)| self.row(row, at == self.chosen, list.width.into())),
        );
        if rows.is_empty() {
            rows.push(Line::styled(
                self.paths
                    .as_ref()
                    .map_or("reading the project", |_| "no file"),
                faint(),
            ));
        }
        frame.render_widget(Text::from(rows), list);
        let title = Line::styled(plain(&self.preview.0), strong());
        let shown = self
            .preview
            .1
            .iter()
            .skip(self.scrolled)
            .take(preview.height.into());
        frame.render_widget(
            Text::from_iter([title].into_iter().chain(shown.cloned())),
            preview,
        );
        let typed = Line::from(vec![
            Span::styled("files › ", Color::Cyan),
            Span::raw(plain(&self.search)),
        ]);
        let column = u16::try_from(typed.width()).unwrap_or(u16::MAX);
        frame.set_cursor_position((column.min(search.right().saturating_sub(1)), search.y));
        frame.render_widget(typed, search);
        frame.render_widget(Line::styled(cut(KEYS, area.width.into()), faint()), keys);
    }

    fn row(&self, row: &str, is_chosen: bool, width: usize) -> Line<'static> {
        let text = if self.search.is_empty() {
            let names = row.split_inclusive('/');
            let mark = match (row.ends_with('/'), self.open.contains(row)) {
                (false, _) => ' ',
                (true, is_open) => {
                    if is_open {
                        '▾'
                    } else {
                        '▸'
                    }
                }
            };
            format!(
                "{}{mark} {}",
                "  ".repeat(names.clone().count() - 1),
                names.clone().next_back().unwrap_or_default()
            )
        } else {
            // the name says more than the directories
            let surplus = row.chars().count().saturating_sub(width.saturating_sub(2));
            format!(
                "{}{}",
                if surplus > 0 { "…" } else { "" },
                String::from_iter(row.chars().skip(surplus))
            )
        };
        let style = if is_chosen {
            strong().fg(Color::Cyan).reversed()
        } else {
            Style::default()
        };
        Line::styled(cut(&plain(&text), width), style)
    }

    /// Closes the directory, or else the one around the row.
    fn fold(&mut self, row: &str) {
        let around = row.trim_end_matches('/').rfind('/').map(|at| &row[..=at]);
        let Some(directory) = Some(row).filter(|it| self.open.contains(*it)).or(around) else {
            return;
        };
        self.open.remove(directory);
        self.list();
        self.chosen = self
            .rows
            .iter()
            .position(|it| it == directory)
            .unwrap_or_default();
    }

    fn search_for(&mut self, change: impl FnOnce(&mut String)) {
        change(&mut self.search);
        self.chosen = 0;
        self.list();
    }

    fn list(&mut self) {
        let paths = self.paths.iter().flatten();
        self.rows.clear();
        if self.search.is_empty() {
            let mut listed = BTreeSet::new();
            for path in paths {
                let directories = path.match_indices('/').map(|(at, _)| &path[..=at]);
                for row in directories.chain([path.as_str()]) {
                    self.rows.extend(listed.insert(row).then(|| row.to_owned()));
                    if !self.open.contains(row) {
                        break;
                    }
                }
            }
        } else {
            let wanted = self.search.to_lowercase();
            let mut hits = Vec::from_iter(
                paths.filter_map(|it| Some((distance(&it.to_lowercase(), &wanted)?, it.len(), it))),
            );
            hits.sort_unstable();
            self.rows
                .extend(hits.into_iter().map(|(.., path)| path.clone()));
        }
        self.chosen = self.chosen.min(self.rows.len().saturating_sub(1));
    }
}
