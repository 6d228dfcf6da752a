//! Cards, tables, figures and fields.

use crate::problem::Fetched;
use crate::routes::PageUrl;
use maud::{Markup, Render, html};

pub(crate) const CHECK: &str = "m3 8.5 3.2 3.2L13 4.5";
pub(crate) const WARNING: &str = "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1";

pub(crate) fn icon(shape: &str) -> Markup {
    html! { svg.icon viewBox="0 0 16 16" aria-hidden="true" { path d=(shape) {} } }
}

pub(crate) fn heading(title: &str, beside: impl Render) -> Markup {
    html! { div.row.top { h1 { (title) } div.row.end { (beside) } } }
}

pub(crate) fn card(title: &str, body: impl Render) -> Markup {
    html! { section.card { h2 { (title) } (body) } }
}

/// The card of a [`crate::viewer::Viewer::card`].
pub(crate) fn card_of<T>(
    title: &str,
    data: &Option<Fetched<T>>,
    body: impl FnOnce(&T) -> Markup,
) -> Markup {
    match data {
        None => html! {},
        Some(Ok(data)) => card(title, body(data)),
        Some(Err(error)) => card(title, error.explained()),
    }
}

pub(crate) fn figure(name: &str, value: impl Render, note: impl Render) -> Markup {
    html! { div { dt { (name) } dd { b { (value) } small { (note) } } } }
}

/// A column whose name starts with `>` holds numbers; one that ends with `?` is left out on a phone.
pub(crate) fn table<const N: usize>(
    name: &str,
    columns: [&str; N],
    rows: impl IntoIterator<Item = [Markup; N]>,
    empty: &str,
) -> Markup {
    let mut rows = rows.into_iter().peekable();
    if rows.peek().is_none() {
        return html! { p.faint { (empty) } };
    }
    let classes = columns.map(|it| match (it.starts_with('>'), it.ends_with('?')) {
        (true, true) => Some("num wide"),
        (true, false) => Some("num"),
        (false, true) => Some("wide"),
        (false, false) => None,
    });
    html! {
        section.scroll aria-label=(name) tabindex="0" { table {
            thead { tr { @for (it, class) in columns.iter().zip(classes) {
                th scope="col" class=[class] { (it.trim_matches(['>', '?'])) }
            } } }
            tbody { @for row in rows { tr { @for (cell, class) in row.iter().zip(classes) { td class=[class] { (cell) } } } } }
        } }
    }
}

/// The cells of a row of a [`table`].
macro_rules! cells { ($($cell:expr),+ $(,)?) => { [$(maud::html! { ($cell) }),+] }; }
pub(crate) use cells;

/// Links that set one field; the first choice has the empty value.
pub(crate) fn choices(url: &PageUrl, name: &str, options: &[(&str, &str)]) -> Markup {
    html! { div.choices { @for (value, text) in options {
        a href=(url.with(name, value)) aria-current=[(url.get(name) == *value).then_some("true")] { (text) }
    } } }
}

pub(crate) fn field(url: &PageUrl, label: &str, name: &str, kind: &str) -> Markup {
    html! { label { (label) input type=(kind) name=(name) value=(url.get(name)); } }
}

pub(crate) fn select(url: &PageUrl, label: &str, name: &str, options: &[(&str, &str)]) -> Markup {
    html! { label { (label) select name=(name) { @for (value, text) in options {
        option value=(value) selected[url.get(name) == *value] { (text) }
    } } } }
}

/// A button of a form that [`crate::actions`] handles.
pub(crate) fn action(what: &str, text: &str) -> Markup {
    html! { button type="submit" name="do" value=(what) { (text) } }
}
