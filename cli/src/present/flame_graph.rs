//! Flame graphs as a page without scripts: callers on top, width by weight, a click widens a function.

use super::html_escape::escape;
use aiex_proto::v1::ProfileStack;

/// Deepest function that is drawn; browsers flatten what is nested much deeper.
const DEPTH_MAX: usize = 200;

const HEAD: &str = r#"<!doctype html><html lang="en"><meta charset="utf-8"><style>
body { font: 14px system-ui, sans-serif; margin: 1.5rem; color: #222; background: #fff }
ul { display: flex; margin: 0; padding: 0; list-style: none }
li { min-width: 0; flex: none }
b { display: block; font: 11px/16px monospace; white-space: nowrap; overflow: hidden; text-indent: 2px;
    background: #d5dde6; box-shadow: inset -1px -1px #fff; cursor: zoom-in }
b.own { background: #f6b26b }
b:hover { background: #ffe599 }
li:focus-within { width: 100% !important }
ul:focus-within > li:not(:focus-within) { display: none }
</style>"#;

/// A page with one graph for each heading.
pub(crate) fn page(title: &str, graphs: &[(String, &[ProfileStack])]) -> String {
    let title = escape(title);
    let mut page = format!(
        "{HEAD}<title>{title}</title><h1>{title}</h1><p>Callers are on top; functions of Aiex are orange. Click one to widen it, and outside the graph to go back."
    );
    for (heading, stacks) in graphs {
        page += &format!("<h2>{}</h2>", escape(heading));
        let mut stacks: Vec<_> = stacks.iter().collect();
        stacks.sort_by_key(|stack| &stack.functions);
        callees(&mut page, &stacks, 0, weight(&stacks));
    }
    page
}

fn weight(stacks: &[&ProfileStack]) -> f64 {
    stacks
        .iter()
        .map(|stack| stack.weight as f64)
        .sum::<f64>()
        .max(1.0)
}

/// Draws the functions at `depth` of sorted stacks that are the same above it.
fn callees(page: &mut String, stacks: &[&ProfileStack], depth: usize, total: f64) {
    let caller = weight(stacks);
    page.push_str("<ul>");
    for same in stacks.chunk_by(|a, b| a.functions.get(depth) == b.functions.get(depth)) {
        let Some(name) = same[0].functions.get(depth).filter(|_| depth < DEPTH_MAX) else {
            continue;
        };
        let class = if name.trim_start_matches('<').starts_with("aiex_") {
            " class=own"
        } else {
            ""
        };
        let (name, width, share) = (
            escape(name),
            100.0 * weight(same) / caller,
            100.0 * weight(same) / total,
        );
        *page += &format!(
            r#"<li style="width:{width:.2}%"><b tabindex=0{class} title="{share:.1} %: {name}">{name}</b>"#
        );
        callees(page, same, depth + 1, total);
    }
    page.push_str("</ul>");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_is_as_wide_as_its_share_of_its_caller() {
        let stacks =
            [("main;<T>", 1), ("other", 4), ("main", 3)].map(|(stack, weight)| ProfileStack {
                functions: stack.split(';').map(str::to_owned).collect(),
                weight,
            });
        let page = page("n1", &[("heap".to_owned(), &stacks)]);
        assert_eq!(page.matches(">main<").count(), 1);
        assert!(
            page.contains(r#"width:25.00%"><b tabindex=0 title="12.5 %: &lt;T&gt;">"#),
            "{page}"
        );
    }
}
