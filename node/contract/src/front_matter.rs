//! The `key: value` lines between two `---` at the top of a skill or a custom command.
//!
//! Not a YAML parser: people write `description: Use it: now`, which YAML refuses.

/// A Markdown file, with line feeds and without a byte-order mark.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FrontMatter {
    lines: Vec<String>,
    /// What follows the front matter, trimmed.
    pub body: String,
}

impl FrontMatter {
    pub fn read(text: &str) -> Self {
        let text = text
            .trim_start_matches('\u{feff}')
            .trim_start()
            .replace("\r\n", "\n")
            .replace('\r', "\n");
        let lines = Vec::from_iter(text.lines().map(str::to_owned));
        let mut parts = lines.splitn(3, |it| it.trim_end() == "---");
        let (front, body) = match (parts.next(), parts.next(), parts.next()) {
            (Some([]), Some(front), Some(body)) => (front, body),
            _ => (&[][..], &lines[..]),
        };
        Self {
            lines: front.to_vec(),
            body: body.join("\n").trim().to_owned(),
        }
    }

    /// In one line; without that key, the first line of the body.
    pub fn description(&self) -> String {
        self.value("description").unwrap_or_else(|| {
            self.body
                .lines()
                .next()
                .unwrap_or_default()
                .trim_matches(['#', ' '])
                .to_owned()
        })
    }

    /// False for a skill that only a person may call.
    pub fn is_for_models(&self) -> bool {
        !self
            .value("disable-model-invocation")
            .is_some_and(|it| it.to_lowercase().starts_with("true"))
    }

    fn value(&self, key: &str) -> Option<String> {
        let mut lines = self.lines.iter().map(String::as_str);
        let first = lines.find_map(|it| it.strip_prefix(key)?.trim_start().strip_prefix(':'))?;
        let first = Some(first).filter(|it| !it.trim_start().starts_with(['>', '|']));
        let rest = lines.take_while(|it| it.is_empty() || it.starts_with([' ', '\t']));
        let words = Vec::from_iter(
            first
                .into_iter()
                .chain(rest)
                .flat_map(str::split_whitespace),
        );
        Some(words.join(" ").trim_matches(['"', '\'']).to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_is_read_in_each_way_that_it_is_written() {
        for (skill, body) in [
            (
                "---\nname: a\ndescription: Use it: now\n---\nText\n---\nMore",
                "Text\n---\nMore",
            ),
            (
                "\u{feff}--- \ndescription: \"Use it: now\"\nname: a\n---\t\n",
                "",
            ),
            (
                "\n---\ndescription: >-\n  Use it:\n\n  now\nname: a\n---",
                "",
            ),
            ("---\n---\n\n# Use it: now\nText", "# Use it: now\nText"),
            ("Use it: now\n---\na\n---", "Use it: now\n---\na\n---"),
        ] {
            for end in ["\n", "\r\n", "\r"] {
                let read = FrontMatter::read(&skill.replace('\n', end));
                assert_eq!(
                    (&*read.description(), &*read.body, read.is_for_models()),
                    ("Use it: now", body, true),
                    "{skill:?}"
                );
            }
        }
        assert!(
            !FrontMatter::read("---\ndisable-model-invocation: true # ours\n---").is_for_models()
        );
    }
}
