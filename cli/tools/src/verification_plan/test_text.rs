//! What the text of a test file names: modules, with its aliases expanded, and the paths that it may visit.
//!
//! Test files are not in the compiler's manifest. Naming too much only runs a test more, so comments are not told apart.

use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(crate) struct TestText {
    modules: BTreeSet<String>,
    /// Names between the slashes of strings that begin with one; the empty name for the root.
    segments: BTreeSet<String>,
    /// `order` of `order_path` and `order_url`.
    helpers: BTreeSet<String>,
}

impl TestText {
    pub(crate) fn read(text: &str) -> Self {
        let mut found = Self::default();
        for word in text.split(|c: char| !is_of_name(c) && c != '.') {
            let parts = word
                .split('.')
                .skip_while(|it| it.is_empty() || *it == "Elixir");
            let parts: Vec<&str> = parts
                .take_while(|it| it.starts_with(char::is_uppercase))
                .collect();
            found
                .modules
                .extend((!parts.is_empty()).then(|| parts.join(".")));
            let last = word.rsplit('.').next().unwrap_or_default();
            let helper = last.strip_suffix("_path").or(last.strip_suffix("_url"));
            found.helpers.extend(helper.map(str::to_owned));
        }
        // alias Shop.{Cart, Price}
        for (at, _) in text.match_indices(".{") {
            let parent = text[..at]
                .rsplit(|c: char| !is_of_name(c) && c != '.')
                .next();
            let names = text[at + 2..]
                .split('}')
                .next()
                .unwrap_or_default()
                .split(',');
            let parent = parent.unwrap_or_default();
            found
                .modules
                .extend(names.map(|name| format!("{parent}.{}", name.trim())));
        }
        found.expand_aliases();
        for rest in text.split("\"/").skip(1) {
            let line = rest.lines().next().unwrap_or_default();
            let is_root = line.starts_with(['"', '?', '#']);
            let names = line.split(|c: char| "/?#\"{} ".contains(c));
            found.segments.extend(
                names
                    .filter(|it| is_root || !it.is_empty())
                    .map(str::to_owned),
            );
        }
        found
    }

    /// With `Shop.Orders` in the text, `Orders.Order` may be `Shop.Orders.Order`.
    fn expand_aliases(&mut self) {
        let mut expanded = Vec::new();
        for full in &self.modules {
            if let Some((parent, last)) = full.rsplit_once('.') {
                let below = self.modules.range(format!("{last}.")..format!("{last}/"));
                expanded.extend(below.map(|name| format!("{parent}.{name}")));
            }
        }
        self.modules.extend(expanded);
    }

    pub(crate) fn modules(&self) -> impl Iterator<Item = &str> {
        self.modules.iter().map(String::as_str)
    }

    /// Pages of one resource redirect to each other, so the first fixed name of a route's path decides.
    pub(crate) fn visits(&self, route: &str, helper: &str) -> bool {
        let mut names = route.split('/').filter(|name| !name.is_empty());
        let by_path = match names.find(|name| !name.contains([':', '*'])) {
            Some(name) => self.segments.contains(name),
            None if route == "/" => self.segments.contains(""),
            None => !self.segments.is_empty(),
        };
        by_path || self.helpers.contains(helper)
    }
}

fn is_of_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_a_module_however_it_is_written() {
        for (text, is_named) in [
            ("Shop.Orders.Order.new()", true),
            ("%Elixir.Shop.Orders.Order{}", true),
            ("alias Shop.Orders.{\n  Line,\n  Order\n}", true),
            ("alias Shop.{Cart, Orders}\nOrders.Order.new()", true),
            ("alias Shop.Orders\nOrders.list()", false),
            ("Shop.Orders.OrderLine.new()", false),
        ] {
            let found = TestText::read(text)
                .modules()
                .any(|it| it == "Shop.Orders.Order");
            assert_eq!(found, is_named, "{text}");
        }
    }

    #[test]
    fn knows_the_routes_that_it_may_visit() {
        for (text, route, visits) in [
            ("get(conn, ~p\"/\")", "/", true),
            ("get(conn, \"/?page=2\")", "/", true),
            ("get(conn, ~p\"/orders\")", "/", false),
            ("get(conn, ~p\"/orders\")", "/orders/:id/edit", true),
            ("get(conn, ~p\"/#{shop}/orders\")", "/:shop/orders", true),
            ("get(conn, ~p\"/about\")", "/:page", true),
            ("get(conn, ~p\"/products\")", "/orders", false),
            ("assert 1 == 1", "/*rest", false),
        ] {
            assert_eq!(
                TestText::read(text).visits(route, "none"),
                visits,
                "{text} {route}"
            );
        }
    }
}
