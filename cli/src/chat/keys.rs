//! What each key does.

use super::dialogs::{DialogKey, RewindDialog};
use super::modes::PLAN_QUESTION;
use super::{Chat, ChatAction, Purpose};
use crate::approval::LIMIT_QUESTION;
use crate::person::ApprovalChoice;
use crate::turn::GO_ON;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

const PAGE_LINES: isize = 10;
const CHOICE_BYTES_MAX: usize = 4;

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
            KeyCode::Char('f') if control && self.browser.is_none() => self.browse_files(),
            KeyCode::Char('v') if control => self.actions.push(ChatAction::PasteImage),
            KeyCode::BackTab => self.set_mode(self.mode.get().next()),
            _ if control && (self.browser.is_some() || self.picker.is_some()) => {}
            code if self.browser.is_some() => self.browse(code),
            code if self.picker.is_some() => self.pick_session(code),
            KeyCode::PageUp => self.conversation.scroll(PAGE_LINES),
            KeyCode::PageDown => self.conversation.scroll(-PAGE_LINES),
            code if self.rewind.is_some() => self.choose_turn(code),
            // letters go to the prompt, and only Enter makes an answer of them
            code if key.modifiers.is_empty()
                && self.prompt.is_empty()
                && self.steer_approval(code) => {}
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
            "that is too long for a question: mention a file instead".clone_into(&mut self.remark);
        }
    }

    /// Gives a key that types nothing to the approval that is shown; false when it is none of its keys.
    fn steer_approval(&mut self, key: KeyCode) -> bool {
        self.shown_approval().is_some_and(|place| {
            let taken = self.approvals[place].key(key);
            self.settle(place, taken, None)
        })
    }

    /// Gives a line to the approval that is shown: a choice, or else a no and what to do instead. False for a command,
    /// and when nothing is asked.
    pub(super) fn answer(&mut self, line: &str) -> bool {
        let place = self.shown_approval();
        let Some(place) = place.filter(|_| !line.is_empty() && !line.starts_with(['/', '!']))
        else {
            return false;
        };
        match self.approvals[place].choose(&line.to_lowercase()) {
            DialogKey::Ignored => {
                self.settle(place, DialogKey::Answer("no".to_owned()), Some(line))
            }
            taken => self.settle(place, taken, None),
        }
    }

    fn settle(&mut self, place: usize, taken: DialogKey, instead: Option<&str>) -> bool {
        let words = match taken {
            DialogKey::Ignored => return false,
            DialogKey::Taken => return true,
            DialogKey::Answer(words) => words,
        };
        let mut dialog = self.approvals.remove(place);
        self.approvals
            .retain(|other| other.call_id != dialog.call_id);
        if dialog.call_id == PLAN_QUESTION {
            self.plan_answered(&words, instead);
            return true;
        }
        if dialog.call_id == LIMIT_QUESTION {
            let next = instead.or((words == "yes").then_some(GO_ON));
            self.submit(next.unwrap_or_default().to_owned(), false);
            return true;
        }
        if let Some(text) = instead.filter(|_| dialog.request.is_some() || self.facts.drives()) {
            self.queue.push_front(text.to_owned());
        }
        match dialog.request {
            Some(id) => {
                let choice = ApprovalChoice {
                    call_id: dialog.call_id,
                    plan: dialog.plan,
                    words,
                };
                self.actions.push(ChatAction::Answer { id, choice });
            }
            None => {
                let plan = dialog.plan.as_ref().map(|it| format!("--plan={it}"));
                let reason = instead.map(|it| format!("--reason={it}"));
                let (verb, option) = if words == "no" {
                    ("deny", reason)
                } else {
                    ("approve", plan)
                };
                let command = [verb, "call"]
                    .into_iter()
                    .chain(option.as_deref())
                    .chain(["--", &dialog.call_id]);
                self.run_words(&Vec::from_iter(command), Purpose::Quiet);
                dialog.answered_by = Some(self.last_id);
                self.approvals.push(dialog);
            }
        }
        true
    }

    fn enter(&mut self, steers: bool) {
        let is_early = self
            .shown_approval()
            .is_some_and(|place| !self.approvals[place].is_armed);
        // what was typed before the question could be read stays in the prompt
        if (steers && is_early) || self.prompt.continue_line() {
            return;
        }
        let typed = self.prompt.text();
        // a choice is not worth recalling
        if typed.trim().len() <= CHOICE_BYTES_MAX && self.shown_approval().is_some() {
            self.prompt.drop_choice();
        } else {
            self.prompt.take();
        }
        if !(steers && self.answer(typed.trim())) {
            self.submit(typed.trim().to_owned(), steers);
        }
    }

    /// Ends what runs, and gives back what waited for it; false when there is nothing of ours to end.
    fn stop(&mut self) -> bool {
        match self.request(|it| it.is_exclusive() || matches!(it, Purpose::Verb | Purpose::Review))
        {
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
            "queued messages were not sent; ↑ recalls them".clone_into(&mut self.remark);
        }
        "stopping".clone_into(&mut self.conversation.activity);
        true
    }

    /// Ctrl-C: closes a dialog, else empties the prompt, else ends what runs, else leaves.
    fn interrupt(&mut self) {
        let had_list = self.browser.take().is_some() | self.picker.take().is_some();
        if !had_list
            && self.rewind.take().is_none()
            && self.prompt.take().is_empty()
            && !self.stop()
        {
            self.actions.push(ChatAction::Leave);
        }
    }

    pub(super) fn escape(&mut self, again: bool) {
        if self.is_busy() || self.conversation.turns.is_empty() {
            return;
        }
        if again {
            self.rewind = Some(RewindDialog::new(self.conversation.turns.clone()));
        } else {
            self.escaped = true;
            "press Esc again to rewind".clone_into(&mut self.remark);
        }
    }

    fn browse(&mut self, key: KeyCode) {
        match self.browser.as_mut().map(|browser| browser.key(key)) {
            Some(DialogKey::Answer(path)) => {
                self.browser = None;
                self.paste(&format!("@{} ", path.replace(' ', "\\ ")));
            }
            _ if key == KeyCode::Esc => self.browser = None,
            _ => {}
        }
    }

    fn pick_session(&mut self, key: KeyCode) {
        match self.picker.as_mut().map(|picker| picker.key(key)) {
            Some(DialogKey::Answer(command)) => {
                self.picker = None;
                self.submit(command, false);
            }
            _ if key == KeyCode::Esc => self.picker = None,
            _ => {}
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
