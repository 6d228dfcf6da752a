//! The attributes of one tag in HEEx.

use super::Tag;
use std::ops::Range;

/// `name={code}`, `name="text"` or `name`. The places are bytes of the template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagAttribute {
    /// Empty for `{@rest}`.
    pub name: Range<usize>,
    /// With its braces or quotes; empty when there is none.
    pub value: Range<usize>,
}

/// Reads the attributes of an opening tag, as far as they are well formed.
pub fn read_attributes(text: &str, tag: &Tag) -> Vec<TagAttribute> {
    let mut attributes = Vec::new();
    let mut at = tag.function.end;
    while let Some(rest) = text.get(at..).map(str::trim_start) {
        let start = text.len() - rest.len();
        let ends = |c: char| c.is_whitespace() || matches!(c, '=' | '>' | '/' | '{');
        let name = start..start + rest.find(ends).unwrap_or(rest.len());
        let has_value = text[name.end..].starts_with('=');
        let value_start = name.end + usize::from(has_value);
        at = value_start + value_length(&text[value_start..]).unwrap_or(0);
        if at == start {
            break;
        }
        let value = value_start..at;
        attributes.push(TagAttribute { name, value });
    }
    attributes
}

fn value_length(text: &str) -> Option<usize> {
    let opening = text.chars().next()?;
    if matches!(opening, '"' | '\'') {
        return text[1..].find(opening).map(|length| length + 2);
    }
    let mut depth = 0_usize;
    let mut bytes = text.bytes().enumerate().filter(|_| opening == '{');
    bytes.find_map(|(at, byte)| {
        depth = depth + usize::from(byte == b'{') - usize::from(byte == b'}');
        (depth == 0).then_some(at + 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read_template;

    #[test]
    fn names_and_values_are_found() {
        for (text, expected) in [
            ("<.a>b={c}", ""),
            (
                "<.a b={%{é: 1}}\n c='>' d {@e}/>",
                "b {%{é: 1}}|c '>'|d | {@e}",
            ),
            ("<.a b={c", "b "),
            ("<.a b=\"", "b |\" "),
        ] {
            let attributes = read_attributes(text, &read_template(text).tags[0]).into_iter();
            let shown = attributes.map(|it| format!("{} {}", &text[it.name], &text[it.value]));
            assert_eq!(shown.collect::<Vec<_>>().join("|"), expected, "{text}");
        }
    }
}
