//! Changes by place: where bytes of a known text go and what comes instead. A rename of thousands of places in a large file
//! stays a small record.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Stretches of one length that get the same new text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ByteRanges {
    /// Bytes from the start of each stretch to the start of the next; the first counts from the start of the text.
    pub steps: Vec<usize>,
    pub length: usize,
    pub text: String,
}

impl ByteRanges {
    /// Gathers replacements: start, end and new text, ascending and apart from each other.
    pub fn gather<'t>(replacements: impl Iterator<Item = (usize, usize, &'t str)>) -> Vec<Self> {
        let mut gathered: BTreeMap<(usize, &str), (usize, Vec<usize>)> = BTreeMap::new();
        for (start, end, text) in replacements {
            let (last, steps) = gathered.entry((end - start, text)).or_default();
            steps.push(start - *last);
            *last = start;
        }
        let places = |((length, text), (_, steps)): ((usize, &str), (usize, Vec<usize>))| Self {
            steps,
            length,
            text: text.to_owned(),
        };
        gathered.into_iter().map(places).collect()
    }

    /// The new text; `None` when a place lies outside of the old one, within a character, or in another place.
    pub fn apply(places: &[Self], text: &str) -> Option<String> {
        let mut stretches = Vec::new();
        for same in places {
            let mut start = 0usize;
            for step in &same.steps {
                start = start.checked_add(*step)?;
                stretches.push((start, start.checked_add(same.length)?, &same.text));
            }
        }
        stretches.sort_unstable();
        let mut new = String::with_capacity(text.len());
        let mut at = 0;
        for (start, end, instead) in stretches {
            text.get(start..end)?;
            new.push_str(text.get(at..start)?);
            new.push_str(instead);
            at = end;
        }
        new.push_str(text.get(at..)?);
        Some(new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gathers_equal_replacements_and_applies_them_in_order() {
        let old = "ping(ping, x) größe ping";
        let replacements = [
            (0, 4, "answer"),
            (5, 9, "answer"),
            (11, 12, ""),
            (22, 22, "!"),
        ];
        let places = ByteRanges::gather(replacements.into_iter());
        assert_eq!(places.len(), 3, "{places:?}");
        let new = ByteRanges::apply(&places, old);
        assert_eq!(new.as_deref(), Some("answer(answer, ) größe !ping"));
        let json = serde_json::to_string(&places[2]).unwrap();
        assert_eq!(json, r#"{"steps":[0,5],"length":4,"text":"answer"}"#);
    }

    #[test]
    fn refuses_places_that_do_not_fit() {
        let one = |steps: &[usize], length| ByteRanges {
            steps: steps.to_vec(),
            length,
            text: String::new(),
        };
        for places in [
            one(&[3], 2),
            one(&[2], 1),
            one(&[0, 1], 2),
            one(&[1, usize::MAX], 1),
        ] {
            assert_eq!(
                ByteRanges::apply(std::slice::from_ref(&places), "xyß"),
                None,
                "{places:?}"
            );
        }
        assert_eq!(
            ByteRanges::apply(&[one(&[1], 3)], "xyß").as_deref(),
            Some("x")
        );
    }
}
