//! A quick lexer for comparing functions: a whole project is read without parsing it again.

use aiex_syntax::chunk::FunctionKind;

/// A line of a template or a heredoc weighs about as much as a line of code.
pub(super) const LINE_TOKENS: usize = 5;
/// Words that give code its shape.
const KEYWORDS: [&str; 24] = [
    "after", "and", "case", "catch", "cond", "do", "else", "end", "false", "fn", "for", "if", "in",
    "nil", "not", "or", "quote", "receive", "rescue", "true", "try", "unless", "when", "with",
];

#[derive(Debug, Clone, Copy)]
pub(super) struct CodeToken {
    /// The same for all variables, for all atoms, and so on.
    pub(super) shape: u64,
    /// Of a literal, a module or a call: what a copy keeps when its own names change.
    pub(super) word: Option<u64>,
}

/// The tokens from the first `def` on, of a function that is called `own_name`.
pub(super) fn tokens(text: &str, own_name: &str) -> Vec<CodeToken> {
    let (mut rest, mut before) = (text.as_bytes(), &b""[..]);
    let mut found = Vec::new();
    while let Some(length) = length(rest) {
        let token;
        (token, rest) = rest.split_at(length.min(rest.len()));
        let is_head =
            str::from_utf8(token).is_ok_and(|it| FunctionKind::from_keyword(it).is_some());
        if token[0].is_ascii_whitespace() || token[0] == b'#' || found.is_empty() && !is_head {
            continue;
        }
        let is_named = token != own_name.as_bytes()
            && (matches!(before, b"." | b"@") || rest.starts_with(b"("));
        match token {
            // icons have the same frame, and differ in one line
            [b'~', ..] if token.windows(5).any(|it| it == b"<path") => {
                found.extend(std::iter::repeat_n(
                    line_of_text(token),
                    token.split(|it| *it == b'\n').count() * LINE_TOKENS,
                ));
            }
            [b'"' | b'\'' | b'~', _, ..] => {
                let weight = if token.contains(&b'\n') {
                    LINE_TOKENS
                } else {
                    1
                };
                let lines = token.split(|it| *it == b'\n').map(line_of_text);
                found.extend(lines.flat_map(|it| std::iter::repeat_n(it, weight)));
            }
            _ => found.push(classified(
                if is_head { b"do" } else { token },
                is_named,
                rest,
            )),
        }
        before = token;
    }
    found
}

/// A line of a string counts by its words outside of `#{…}`, where variables are.
fn line_of_text(line: &[u8]) -> CodeToken {
    let mut is_code = false;
    let text = line.trim_ascii().iter().filter(|byte| {
        is_code = **byte == b'{' || is_code && **byte != b'}';
        !is_code
    });
    CodeToken {
        shape: 1,
        word: Some(text.fold(0, |hash, it| mix(hash, u64::from(*it)))),
    }
}

/// Scatters the bits of two numbers (the finaliser of SplitMix64).
pub(super) const fn mix(hash: u64, more: u64) -> u64 {
    let hash = (hash.rotate_left(23) ^ more).wrapping_add(0x9e37_79b9_7f4a_7c15);
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

fn classified(token: &[u8], is_named: bool, after: &[u8]) -> CodeToken {
    let hash = || token.iter().fold(0, |hash, it| mix(hash, u64::from(*it)));
    let (shape, is_word) = match token {
        [b':', _, ..] => (2, true),
        [b'0'..=b'9', ..] | [b'?', _, ..] => (3, true),
        [b'A'..=b'Z', ..] => (4, true),
        _ if !is_letter(token[0]) || KEYWORDS.iter().any(|it| it.as_bytes() == token) => {
            (hash(), false)
        }
        _ => (
            5,
            is_named || after.starts_with(b":") && !after.starts_with(b"::"),
        ),
    };
    CodeToken {
        shape,
        word: is_word.then(hash),
    }
}

const fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte >= 0x80
}

/// Of the token that the text begins with; `None` at its end.
fn length(text: &[u8]) -> Option<usize> {
    let run = |from: usize, goes_on: fn(u8) -> bool| {
        from + text[from..].iter().take_while(|it| goes_on(**it)).count()
    };
    let name = |from| run(from, |it| is_letter(it) || it == b'?' || it == b'!');
    Some(match text {
        [] => return None,
        [b'#', ..] => run(0, |it| it != b'\n'),
        [b'"' | b'\'', ..] => quoted(text, true),
        [b'~', first, ..] if first.is_ascii_alphabetic() => {
            let opens = run(1, |it| it.is_ascii_alphanumeric());
            opens + quoted(&text[opens..], first.is_ascii_lowercase())
        }
        [b'?', b'\\', ..] => 3,
        [b'?', ..] => 2,
        [b':', first, ..] if is_letter(*first) => name(1),
        [first, ..] if is_letter(*first) => name(0),
        [first, ..] if first.is_ascii_whitespace() => run(0, |it| it.is_ascii_whitespace()),
        [
            b'(' | b')' | b'[' | b']' | b'{' | b'}' | b',' | b'.' | b'@' | b'%' | b'&',
            ..,
        ] => 1,
        _ => run(1, |it| b"<>=|+-*/\\".contains(&it)),
    })
}

/// The length of a string or a sigil, from its opening mark on.
fn quoted(text: &[u8], interpolates: bool) -> usize {
    let closing: &[u8] = match text {
        [] => return 0,
        [b'"', b'"', b'"', ..] | [b'\'', b'\'', b'\'', ..] => &text[..3],
        [b'(', ..] => b")",
        [b'[', ..] => b"]",
        [b'{', ..] => b"}",
        [b'<', ..] => b">",
        _ => &text[..1],
    };
    let (mut at, mut depth) = (closing.len(), 0_u32);
    while let Some(rest) = text.get(at..).filter(|it| !it.is_empty()) {
        match rest {
            _ if depth == 0 && rest.starts_with(closing) => return at + closing.len(),
            [b'\\', ..] => at += 1,
            [b'#', b'{', ..] if interpolates && depth == 0 => (at, depth) = (at + 1, 1),
            [b'{', ..] if depth > 0 => depth += 1,
            [b'}', ..] if depth > 0 => depth -= 1,
            _ => {}
        }
        at += 1;
    }
    text.len()
}
