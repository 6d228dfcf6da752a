//! HEEx as two things: the tags that call components, and the code in it as one Elixir text.
//!
//! Read by the rules of the template engine itself, which looks for `%>` and counts braces, and never for HTML that is
//! well formed: void elements, scripts and half a page are all the same to it.

use std::ops::Range;

/// A template taken apart. All places are bytes of its text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Template {
    /// The Elixir code where it stands in the template; everything else is blank, lines included.
    pub code: String,
    /// In the order of the text.
    pub tags: Vec<Tag>,
}

/// `<.function …>`, `<Module.function …>` or the tag that closes one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tag {
    pub module: Option<Range<usize>>,
    pub function: Range<usize>,
    pub closes: bool,
}

/// Tags whose text is no template: only `<% %>` counts there.
const RAW_TAGS: [&str; 2] = ["script", "style"];
/// The attribute that says the same of any tag.
const NO_CURLY: &str = "phx-no-curly-interpolation";
/// After so many braces that never close, braces are text: each was looked for to the end.
const UNCLOSED_MAX: u8 = 64;

/// Takes a template apart. Any text has a result; what is no template has neither tags nor code.
pub fn read_template(text: &str) -> Template {
    read(text, false)
}

/// The same for a file. In `.eex` and `.leex` only `<% %>` counts.
pub fn read_template_file(path: &str, text: &str) -> Template {
    read(text, path.ends_with(".eex") || path.ends_with(".leex"))
}

fn read(text: &str, is_eex: bool) -> Template {
    let blank = |byte| if byte == b'\n' { byte } else { b' ' };
    let mut reader = Reader {
        text,
        at: 0,
        code: text.bytes().map(blank).collect(),
        tags: Vec::new(),
        unclosed: 0,
    };
    while is_eex && let Some(found) = reader.rest().find("<%") {
        reader.at += found;
        reader.directive();
    }
    while !is_eex && let Some(found) = reader.find(&['<', '{', '\\']) {
        reader.at = found;
        match text.as_bytes().get(found) {
            Some(b'{') => reader.braces(),
            Some(b'<') => reader.markup(),
            _ => reader.at += 2,
        }
    }
    Template {
        // Code is copied between ASCII marks, so that it stays UTF-8.
        code: String::from_utf8(reader.code).unwrap_or_default(),
        tags: reader.tags,
    }
}

struct Reader<'t> {
    text: &'t str,
    at: usize,
    code: Vec<u8>,
    tags: Vec<Tag>,
    unclosed: u8,
}

impl<'t> Reader<'t> {
    /// What is still to be read; empty inside a character, which only a backslash can lead to.
    fn rest(&self) -> &'t str {
        self.text.get(self.at..).unwrap_or_default()
    }

    /// The next of some marks.
    fn find(&mut self, marks: &[char]) -> Option<usize> {
        while self.at < self.text.len() && !self.text.is_char_boundary(self.at) {
            self.at += 1;
        }
        self.rest().find(marks).map(|found| self.at + found)
    }

    /// Goes behind the next `mark`, or to the end.
    fn skip_past(&mut self, mark: &str) {
        let found = self.rest().find(mark);
        self.at = found.map_or(self.text.len(), |found| self.at + found + mark.len());
    }

    fn markup(&mut self) {
        let rest = self.rest();
        let next = rest[1..].chars().next();
        if rest.starts_with("<%") {
            self.directive();
        } else if rest.starts_with("<!--") {
            self.raw_until("-->");
        } else if rest.starts_with("</") {
            self.at += 2;
            self.tag_name(true);
        } else if next.is_some_and(|c| c == '.' || c == ':' || c.is_ascii_alphabetic()) {
            self.at += 1;
            self.opening();
        } else {
            self.at += 1;
        }
    }

    /// `<% … %>` in its forms.
    fn directive(&mut self) {
        let rest = self.rest();
        if rest.starts_with("<%!--") {
            return self.skip_past("--%>");
        }
        if rest.starts_with("<%#") {
            return self.skip_past("%>");
        }
        if rest.starts_with("<%%") {
            self.at += 3;
            return;
        }
        let shown = rest[2..].starts_with(['=', '|', '/']);
        let start = self.at + 2 + usize::from(shown);
        self.skip_past("%>");
        let end = if self.text[..self.at].ends_with("%>") {
            self.at - 2
        } else {
            self.at
        };
        self.take(start.min(end)..end);
    }

    /// `{ … }`: braces are counted, whatever they stand in.
    fn braces(&mut self) {
        let start = self.at + 1;
        self.at = start;
        if self.unclosed == UNCLOSED_MAX {
            return;
        }
        let mut depth = 1_usize;
        while let Some(found) = self.find(&['{', '}', '\\']) {
            self.at = found + 1;
            match self.text.as_bytes().get(found) {
                Some(b'{') => depth += 1,
                Some(b'}') => depth -= 1,
                _ if self.rest().starts_with(['{', '}']) => self.at += 1,
                _ => {}
            }
            if depth == 0 {
                return self.take(start..found);
            }
        }
        // Never closed: then it was a brace in a text.
        self.unclosed += 1;
        self.at = start;
    }

    fn opening(&mut self) {
        let start = self.at;
        let name = self.tag_name(false);
        while let Some(found) = self.find(&['>', '/', '{', '<', '"', '\'']) {
            self.at = found;
            let rest = self.rest();
            match rest.as_bytes().first() {
                Some(b'>') => {
                    self.at += 1;
                    break;
                }
                Some(b'/') if rest.starts_with("/>") => {
                    self.at += 2;
                    return;
                }
                Some(b'{') => self.braces(),
                Some(b'<') if rest.starts_with("<%") => self.directive(),
                // The tag was none, or is not finished yet.
                Some(b'<') => return,
                Some(quote @ (b'"' | b'\'')) => {
                    let closing = rest[1..].find(char::from(*quote));
                    self.at += closing.map_or(1, |length| length + 2);
                }
                _ => self.at += 1,
            }
        }
        let is_raw = RAW_TAGS.contains(&name) || self.text[start..self.at].contains(NO_CURLY);
        if is_raw {
            self.raw_until(&format!("</{name}"));
        }
    }

    /// Text in which braces mean nothing.
    fn raw_until(&mut self, end: &str) {
        let stop = self
            .rest()
            .find(end)
            .map_or(self.text.len(), |found| self.at + found);
        let text = self.text;
        while let Some(found) = text.get(self.at..stop).and_then(|raw| raw.find("<%")) {
            self.at += found;
            self.directive();
        }
        self.at = self.at.max(stop);
        if !end.starts_with("</") {
            self.at = (self.at + end.len()).min(self.text.len());
        }
    }

    /// Reads a tag's name and keeps it when it names a component.
    fn tag_name(&mut self, closes: bool) -> &'t str {
        let start = self.at;
        let ends =
            |c: char| c.is_whitespace() || matches!(c, '>' | '/' | '=' | '{' | '<' | '"' | '\'');
        let written = self.rest();
        let written = &written[..written.find(ends).unwrap_or(written.len())];
        self.at = start + written.len();
        let Some((module, function)) = written.rsplit_once('.') else {
            return written;
        };
        let is_module = module.is_empty() || module.starts_with(|c: char| c.is_ascii_uppercase());
        if is_module && function.starts_with(|c: char| c == '_' || c.is_lowercase()) {
            self.tags.push(Tag {
                module: (!module.is_empty()).then(|| start..start + module.len()),
                function: self.at - function.len()..self.at,
                closes,
            });
        }
        written
    }

    /// Copies a piece of code, and ends it so that the next piece is another expression.
    fn take(&mut self, range: Range<usize>) {
        let written = without_comment(self.text.get(range.clone()).unwrap_or_default());
        if written.trim().is_empty() {
            return;
        }
        let end = range.start + written.len();
        self.code[range.start..end].copy_from_slice(written.as_bytes());
        // Behind `->` something has to stand, for there may be only text.
        let is_clause =
            written.trim_end().ends_with("->") && self.text[range.end..].starts_with("%>");
        let ending: &[u8] = if is_clause { b"0;" } else { b";" };
        for (byte, mark) in self.code.iter_mut().skip(range.end).zip(ending) {
            *byte = *mark;
        }
    }
}

/// Drops a comment on the last line: the code behind this piece is on the same line.
fn without_comment(code: &str) -> &str {
    let line = code.rfind('\n').map_or(0, |at| at + 1);
    let (mut is_blank, mut in_text) = (true, false);
    for (at, c) in code[line..].char_indices() {
        if c == '#' && is_blank && !in_text {
            return &code[..line + at];
        }
        in_text ^= c == '"';
        is_blank = c.is_whitespace();
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The code without its blanks, and the names of the tags.
    fn read(text: &str) -> (String, Vec<String>) {
        let template = read_template(text);
        assert_eq!(template.code.len(), text.len(), "{text}");
        assert_eq!(
            template.code.lines().count(),
            text.lines().count(),
            "{text}"
        );
        let words: Vec<&str> = template.code.split_whitespace().collect();
        let tags = template.tags.iter().map(|tag| {
            let module = tag.module.clone().map_or("", |module| &text[module]);
            let slash = if tag.closes { "/" } else { "" };
            format!("{slash}{module}.{}", &text[tag.function.clone()])
        });
        (words.join(" "), tags.collect())
    }

    #[test]
    fn code_and_components_are_found() {
        for (text, code, tags) in [
            ("<p>a.b(c) é</p>", "", &[][..]),
            ("<br><img src=\"{x}\"> {y}", "y;", &[]),
            (
                "<.a b={c(1)} :if={d}>{e}</.a>",
                "c(1); d; e;",
                &[".a", "/.a"],
            ),
            (
                "<A.B.c_d x='>' /><:col :let={r}>{r}</:col>",
                "r; r;",
                &["A.B.c_d"],
            ),
            (
                "<%= for x <- y do %><%= x %><% end %>",
                "for x <- y do ; x ; end ;",
                &[],
            ),
            (
                "<%= case x do %><% {:ok, a} -> %>b<% _ -> %><% end %>",
                "case x do ; {:ok, a} -> 0; _ -> 0; end ;",
                &[],
            ),
            ("<%!-- <.a> {b} --%><%# c() %><%% d() %>{e}", "e;", &[]),
            ("<!-- <.a> {b} <%= c %> -->{d}", "c ; d;", &[]),
            ("<script>if (a) { b() } <%= c %></script>{d}", "c ; d;", &[]),
            ("<pre phx-no-curly-interpolation>{a}</pre>{b}", "b;", &[]),
            ("\\{a} {%{b: {1}}}", "%{b: {1}};", &[]),
            ("{a # why\n} {b # \"c\"}", "a # why ; b ;", &[]),
            ("{\"#{a} # b\"}", "\"#{a} # b\";", &[]),
            ("1 < 2 <", "", &[]),
            ("{a <.b", "", &[".b"]),
            ("<.a <.b>", "", &[".a", ".b"]),
            ("<%= a", "a", &[]),
            ("\\é{a}", "a;", &[]),
        ] {
            let (found_code, found_tags) = read(text);
            assert_eq!(
                (found_code.as_str(), found_tags.as_slice()),
                (
                    code,
                    &tags.iter().map(|t| (*t).to_owned()).collect::<Vec<_>>()[..]
                ),
                "{text}"
            );
        }
    }

    #[test]
    fn a_text_full_of_open_braces_is_not_read_again_for_each() {
        let text = "{".repeat(1 << 20);
        assert_eq!(read(&text), (String::new(), Vec::new()));
    }

    proptest::proptest! {
        #[test]
        fn any_text_has_a_result(text in "([<>{}%=/.#!\\\\\"' a-cA-Z\n-]|<%|%>|-->|é|<script>){0,60}") {
            read(&text);
        }
    }
}
