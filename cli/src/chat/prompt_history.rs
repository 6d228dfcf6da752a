//! Earlier requests, and drafts that were never sent. The chats of a checkout share one file of them.

const ENTRIES_MAX: usize = 200;
const BYTES_MAX: usize = 4 << 20;

#[derive(Debug, Clone, Default)]
pub(super) struct PromptHistory {
    entries: Vec<String>,
    /// The place of the entry that is shown, and the draft that it hides.
    recalled: Option<(usize, String)>,
    unsaved: Vec<String>,
    /// What this chat has put into the file for the case that it is killed.
    saved_drafts: Vec<String>,
}

impl PromptHistory {
    pub(super) fn of(entries: Vec<String>) -> Self {
        Self {
            entries,
            ..Self::default()
        }
    }

    pub(super) const fn is_recalling(&self) -> bool {
        self.recalled.is_some()
    }

    /// Also keeps the draft that the text was recalled over.
    pub(super) fn remember(&mut self, text: &str) {
        let draft = self.recalled.take().unwrap_or_default().1;
        self.push(&draft);
        self.push(text);
        cut(&mut self.entries);
        cut(&mut self.unsaved);
    }

    /// The text to show in place of `shown`, if there is one in that direction.
    pub(super) fn recall(&mut self, shown: String, older: bool) -> Option<String> {
        let from = self.recalled.as_ref().map(|it| it.0);
        let place = if older {
            from.unwrap_or(self.entries.len()).checked_sub(1)?
        } else {
            from? + 1
        };
        let entry = self.entries.get(place).cloned();
        if from.is_some() && !self.entries.contains(&shown) {
            self.push(&shown);
        }
        let draft = self.recalled.take().map_or(shown, |it| it.1);
        if entry.is_none() {
            return Some(draft);
        }
        self.recalled = Some((place, draft));
        entry
    }

    pub(super) fn needs_saving(&self, shown: &str) -> bool {
        !self.unsaved.is_empty() || self.drafts(shown) != self.saved_drafts
    }

    pub(super) fn save_into(&mut self, file: &mut Vec<String>, shown: &str) {
        for old in &self.saved_drafts {
            if let Some(at) = file.iter().rposition(|it| it == old) {
                file.remove(at);
            }
        }
        self.saved_drafts = self.drafts(shown);
        file.append(&mut self.unsaved);
        file.extend_from_slice(&self.saved_drafts);
        cut(file);
    }

    fn drafts(&self, shown: &str) -> Vec<String> {
        let hidden = self.recalled.iter().map(|it| it.1.as_str());
        hidden
            .chain([shown])
            .map(|it| it.trim().to_owned())
            .filter(|it| !it.is_empty() && !self.entries.contains(it))
            .collect()
    }

    fn push(&mut self, text: &str) {
        let text = text.trim();
        if !text.is_empty() && self.entries.last().is_none_or(|it| it != text) {
            self.entries.push(text.to_owned());
            self.unsaved.push(text.to_owned());
        }
    }
}

/// The oldest go.
fn cut(entries: &mut Vec<String>) {
    let mut bytes = 0;
    let kept = entries
        .iter()
        .rev()
        .take(ENTRIES_MAX)
        .take_while(|it| {
            bytes += it.len();
            bytes <= BYTES_MAX
        })
        .count();
    entries.drain(..entries.len() - kept);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_chats_keep_each_others_drafts_and_only_their_own_latest() {
        let (mut one, mut other, mut file) = (
            PromptHistory::default(),
            PromptHistory::default(),
            Vec::new(),
        );
        one.save_into(&mut file, "fi");
        other.save_into(&mut file, "why");
        one.remember("fix");
        one.save_into(&mut file, "and");
        assert_eq!(file, ["why", "fix", "and"]);
        assert!(!one.needs_saving("and") && one.needs_saving(""));
    }
}
