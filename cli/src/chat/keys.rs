//! What each key does.

use super::dialogs::{DialogKey, RewindDialog};
use super::{Chat, ChatAction, Purpose};
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

const PAGE_LINES: isize = 10;

impl Chat {
    pub(super) fn key(&mut self, key: KeyEvent) {
        self.remark.clear();
        let escaped = std::mem::take(&mut self.escaped);
        let control = key.modifiers.contains(KeyModifiers::CONTROL);
        match key.code {
            KeyCode::Char('c') if control => self.interrupt(),
            KeyCode::Char('d') if control && self.prompt.is_empty() => {
                self.actions.push(ChatAction::Leave);
            }
            KeyCode::Char('z') if control => self.actions.push(ChatAction::Suspend),
            KeyCode::Char('g') if control => self.actions.push(ChatAction::Edit),
            KeyCode::Char('o') if control => self.details = !self.details,
            KeyCode::Char('t') if control => {
                self.settings.side_by_side = !self.settings.side_by_side;
            }
            KeyCode::PageUp => self.conversation.scroll(PAGE_LINES),
            KeyCode::PageDown => self.conversation.scroll(-PAGE_LINES),
            code if self.rewind.is_some() => self.choose_turn(code),
            // a question that comes while somebody types takes none of their letters for an answer
            code if key.modifiers.is_empty() && self.prompt.is_empty() && self.answer(code) => {}
            KeyCode::Esc if self.stop() => {}
            KeyCode::Esc => self.escape(escaped),
            KeyCode::Enter if key.modifiers.is_empty() => self.enter(true),
            KeyCode::Tab if self.is_busy() && self.prompt.candidates().is_empty() => {
                self.enter(false);
            }
            code => {
                if code == KeyCode::Char('@') && self.prompt.mentions.begin_listing() {
                    self.actions.push(ChatAction::ListMentions);
                }
                self.prompt.key(key);
            }
        }
    }

    pub(super) fn paste(&mut self, text: &str) {
        if !self.prompt.paste(text) {
            "that is too long for a question: name a file instead".clone_into(&mut self.remark);
        }
    }

    /// Gives a key to the approval that is shown; false when it is none of its keys.
    pub(super) fn answer(&mut self, key: KeyCode) -> bool {
        let Some(place) = self.shown_approval() else {
            return false;
        };
        let words = match self.approvals[place].key(key) {
            DialogKey::Ignored => return false,
            DialogKey::Taken => return true,
            DialogKey::Answer(words) => words,
        };
        let mut dialog = self.approvals.remove(place);
        self.approvals
            .retain(|other| other.call_id != dialog.call_id);
        let verb = if words == "no" { "deny" } else { "approve" };
        match dialog.request {
            Some(id) => self.actions.push(ChatAction::Answer {
                id,
                call_id: dialog.call_id,
                words,
            }),
            None => {
                self.run_words(&[verb, "call", "--", &dialog.call_id], Purpose::Quiet);
                dialog.answered_by = Some(self.last_id);
                self.approvals.push(dialog);
            }
        }
        true
    }

    fn enter(&mut self, steers: bool) {
        if !self.prompt.continue_line() {
            let text = self.prompt.take();
            self.submit(text, steers);
        }
    }

    /// Ends what runs, and gives back what waited for it; false when there is nothing of ours to end.
    fn stop(&mut self) -> bool {
        match self.request(|it| it.is_exclusive() || *it == Purpose::Verb) {
            Some(id) => self.actions.push(ChatAction::Cancel { id }),
            None if self.conversation.is_running()
                && self.facts.presence.is_some()
                && self.facts.drives()
                && self.facts.is_connected =>
            {
                self.run_words(&["cancel", "turn"], Purpose::Quiet);
            }
            None => return false,
        }
        if !std::mem::take(&mut self.queue).is_empty() {
            "what was queued is not sent; ↑ brings it back".clone_into(&mut self.remark);
        }
        "stopping".clone_into(&mut self.conversation.activity);
        true
    }

    /// Ctrl-C: closes a dialog, else empties the prompt, else ends what runs, else leaves.
    fn interrupt(&mut self) {
        if self.rewind.take().is_none() && self.prompt.take().is_empty() && !self.stop() {
            self.actions.push(ChatAction::Leave);
        }
    }

    fn escape(&mut self, again: bool) {
        if self.is_busy() || self.conversation.turns.is_empty() {
            return;
        }
        if again {
            self.rewind = Some(RewindDialog::new(self.conversation.turns.clone()));
        } else {
            self.escaped = true;
            "Esc again goes back in time".clone_into(&mut self.remark);
        }
    }

    fn choose_turn(&mut self, key: KeyCode) {
        match self.rewind.as_mut().map(|dialog| dialog.key(key)) {
            Some(DialogKey::Answer(command)) => {
                self.rewind = None;
                self.submit(command, false);
            }
            _ if key == KeyCode::Esc => self.rewind = None,
            _ => {}
        }
    }
}
