//! A model's Markdown. HTML in it stays text, images are links, and only web links are links.

use super::code;
use aiex_display::visible;
use maud::{Markup, html};
use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag};

/// What is nested deeper keeps its text and loses its form.
const DEPTH_MAX: usize = 16;

pub(crate) fn is_web_link(url: &str) -> bool {
    url.starts_with("https://") || url.starts_with("http://")
}

pub(crate) fn markdown(text: &str) -> Markup {
    html! { div.prose { (children(&mut Parser::new_ext(text, Options::ENABLE_TABLES), 0, false)) } }
}

/// Up to the end of the open element.
fn children(events: &mut Parser<'_>, depth: usize, is_head: bool) -> Markup {
    let mut parts = Vec::new();
    let mut skipped = 0;
    while let Some(event) = events.next() {
        match event {
            Event::Start(_) if depth >= DEPTH_MAX => skipped += 1,
            Event::End(_) if skipped > 0 => skipped -= 1,
            Event::End(_) => break,
            Event::Start(Tag::CodeBlock(kind)) => {
                let text = events.by_ref().map_while(|it| match it {
                    Event::Text(text) => Some(text.into_string()),
                    _ => None,
                });
                let is_elixir =
                    matches!(kind, CodeBlockKind::Fenced(name) if name.starts_with("elixir"));
                parts.push(code::block(&text.collect::<String>(), is_elixir));
            }
            Event::Start(tag) => parts.push(element(
                &tag,
                &children(events, depth + 1, tag == Tag::TableHead),
                is_head,
            )),
            Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => {
                parts.push(html! { (visible(&text)) });
            }
            Event::Code(text) => parts.push(html! { code { (visible(&text)) } }),
            Event::HardBreak => parts.push(html! { br; }),
            Event::Rule => parts.push(html! { hr; }),
            _ => parts.push(html! { " " }),
        }
    }
    html! { @for part in parts { (part) } }
}

fn element(tag: &Tag<'_>, inner: &Markup, is_head: bool) -> Markup {
    match tag {
        Tag::Paragraph => html! { p { (inner) } },
        Tag::HtmlBlock => html! { pre.text { (inner) } },
        Tag::Heading { .. } => html! { p { b { (inner) } } },
        Tag::BlockQuote(_) => html! { blockquote { (inner) } },
        Tag::List(Some(start)) => html! { ol start=(start) { (inner) } },
        Tag::List(None) => html! { ul { (inner) } },
        Tag::Item => html! { li { (inner) } },
        Tag::Emphasis => html! { em { (inner) } },
        Tag::Strong => html! { strong { (inner) } },
        Tag::Table(_) => html! { table { tbody { (inner) } } },
        Tag::TableHead | Tag::TableRow => html! { tr { (inner) } },
        Tag::TableCell if is_head && !inner.0.is_empty() => html! { th scope="col" { (inner) } },
        Tag::TableCell => html! { td { (inner) } },
        Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. } if is_web_link(dest_url) => {
            html! {
                a href=(dest_url) rel="noreferrer" { @if inner.0.is_empty() { (dest_url) } @else { (inner) } }
            }
        }
        _ => inner.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::markdown;

    #[test]
    fn nothing_in_an_answer_runs_or_loads() {
        let shown = markdown("**a** <img src=x> [b](javascript:c) ![d](https://e.example/\"f)").0;
        assert!(
            shown.contains(
                "<strong>a</strong> &lt;img src=x&gt; b <a href=\"https://e.example/&quot;f\""
            ),
            "{shown}"
        );
        assert!(markdown(&(">".repeat(8000) + "deep")).0.contains("deep"));
    }
}
