//! The screen: the conversation, a dialog or what may be typed next, the prompt, and the status line.

use super::Chat;
use super::blocks::LayoutOptions;
use super::styled::{cut, faint, plain};
use aiex_executor::Mode;
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Color;
use ratatui::text::{Line, Span, Text};
use ratatui::widgets::{Paragraph, Wrap};

/// Below this nothing can be read.
const COLUMNS_MIN: u16 = 20;
const ROWS_MIN: u16 = 6;
const CANDIDATES_SHOWN: usize = 6;

impl Chat {
    pub(super) fn draw(&mut self, frame: &mut Frame<'_>) {
        let area = frame.area();
        if area.width < COLUMNS_MIN || area.height < ROWS_MIN {
            let text = format!("too small: {COLUMNS_MIN}×{ROWS_MIN} is needed");
            return frame.render_widget(Paragraph::new(text).wrap(Wrap::default()), area);
        }
        match &self.browser {
            Some(browser) => browser.draw(frame, area),
            None => self.draw_conversation(frame, area),
        }
        for cell in &mut frame.buffer_mut().content {
            self.settings.theme.apply(cell);
        }
    }

    fn draw_conversation(&mut self, frame: &mut Frame<'_>, area: Rect) {
        let width = usize::from(area.width);
        let options = LayoutOptions {
            width,
            details: self.details,
            side_by_side: self.settings.side_by_side,
        };
        let prompt = self.prompt.height(area.width - 2).min(area.height / 2 - 1);
        let free = area.height - prompt - 2;
        let dialog = self.dialog(options, usize::from(free - free / 4));
        let rows = [dialog.len().min(free.into()) as u16, 1, prompt, 1].map(Constraint::Length);
        let [above, extra, rule, prompt, status] =
            Layout::vertical([&[Constraint::Fill(1)], &rows[..]].concat()).areas(area);

        // a short conversation stands right above the prompt
        let lines = self.conversation.view(options, above.height.into());
        let height = lines.len() as u16;
        frame.render_widget(
            Text::from(lines),
            Rect {
                y: above.bottom() - height,
                height,
                ..above
            },
        );
        frame.render_widget(Text::from(dialog), extra);
        frame.render_widget(self.rule(width), rule);
        let [mark, text] =
            Layout::horizontal([Constraint::Length(2), Constraint::Min(1)]).areas(prompt);
        frame.render_widget(Span::styled("› ", Color::Cyan), mark);
        self.prompt.draw(frame, text, self.invitation());
        frame.render_widget(self.status_line(width), status);
    }

    /// The line above the prompt names what is not the usual way.
    fn rule(&self, width: usize) -> Line<'static> {
        let mode = Some(self.mode.get())
            .filter(|mode| *mode != Mode::Ask)
            .map(|mode| format!(" {} (Shift-Tab) ", mode.name()));
        let effort = self.effort.as_ref().map(|it| format!(" effort {it} "));
        let labels = mode.into_iter().chain(effort);
        let labels =
            labels.flat_map(|it| [Span::styled("──", faint()), Span::styled(it, Color::Yellow)]);
        Line::from_iter(labels.chain([Span::styled("─".repeat(width), faint())]))
    }

    fn dialog(&mut self, options: LayoutOptions, height: usize) -> Vec<Line<'static>> {
        if let Some(rewind) = &self.rewind {
            return rewind.lines(options.width, height);
        }
        if let Some(picker) = &self.picker {
            return picker.lines(options.width, height);
        }
        let candidates = self.prompt.candidates();
        if candidates.is_empty()
            && let Some(place) = self.shown_approval()
        {
            return self.approvals[place].lines(options, height);
        }
        let line = |text: String| Line::styled(cut(&plain(&text), options.width), faint());
        if candidates.is_empty() {
            let queued = self.queue.iter().map(|text| {
                line(format!(
                    "  queued: {}",
                    text.lines().next().unwrap_or_default()
                ))
            });
            let step = self
                .conversation
                .present_step()
                .map(|it| line(format!("  {it}")));
            return step
                .into_iter()
                .chain(queued.take(3))
                .take(height)
                .collect();
        }
        let (chosen, room) = (self.prompt.chosen, height.min(CANDIDATES_SHOWN));
        let shown = candidates
            .iter()
            .enumerate()
            .skip((chosen + 1).saturating_sub(room))
            .take(room);
        shown
            .map(|(place, (name, help))| match place == chosen {
                true => line(format!("▸ {name:18} {help}")).style(Color::Cyan),
                false => line(format!("  {name:18} {help}")),
            })
            .collect()
    }

    fn invitation(&self) -> &'static str {
        match (self.facts.drives(), self.conversation.is_running()) {
            (false, _) => "Another user is driving; / for commands",
            _ if self.shown_approval().is_some() => "Answer, or say what to do instead",
            (true, true) => "Enter steers, Tab queues",
            (true, false) => "Ask, or tell what to do",
        }
    }
}
