//! Which tests a change can have broken, from the compiler's record of who uses whom.
//!
//! The search goes from a changed file to its users, and on. A router is no user of its controllers: it gives their paths,
//! by which tests name them.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use super::test_text::TestText;

/// Phoenix finds these modules by the name of their controller.
const VIEW_ENDINGS: [&str; 3] = ["HTML", "JSON", "View"];

/// The lines of `project_vm/references.exs`.
#[derive(Debug, Default)]
pub(crate) struct References<'r> {
    /// Where the project keeps its tests.
    pub(crate) test_directories: Vec<&'r str>,
    /// The modules of each source file, and of those that compile a template or another file in.
    modules: HashMap<&'r str, Vec<&'r str>>,
    users: HashMap<&'r str, Vec<&'r str>>,
    /// By the module that answers: the router, the path and the name of its helper.
    routes: HashMap<&'r str, Vec<[&'r str; 3]>>,
    /// The keys of the configuration that name a module.
    configured: HashMap<&'r str, Vec<&'r str>>,
    /// The module that starts the application, before every test.
    application: Option<&'r str>,
}

/// What a change reaches, each with the number of steps to it.
#[derive(Debug, Default)]
pub(crate) struct Reach<'r> {
    modules: HashMap<&'r str, usize>,
    /// Paths, each with its helper.
    routes: BTreeMap<(&'r str, &'r str), usize>,
    /// A reached module runs when the application starts, or the configuration hands it to code that is not known.
    pub(crate) is_open: bool,
}

impl<'r> References<'r> {
    pub(crate) fn read(lines: &'r str) -> Self {
        let (mut found, mut externals) = (Self::default(), Vec::new());
        for line in lines.lines() {
            match line.split('\t').collect::<Vec<_>>()[..] {
                ["application", module] => found.application = Some(module),
                ["tests", directory] => found.test_directories.push(directory),
                ["source", path, modules, used] => {
                    let modules: Vec<&str> = modules.split_whitespace().collect();
                    // modules of one file may use each other without a record of it
                    for used in used.split_whitespace().chain(modules.iter().copied()) {
                        found.users.entry(used).or_default().extend(&modules);
                    }
                    found.modules.insert(path, modules);
                }
                ["external", source, path] => externals.push((source, path)),
                ["implementation", module, protocol, data] => {
                    found
                        .users
                        .entry(module)
                        .or_default()
                        .extend([protocol, data]);
                }
                ["route", router, module, path, helper] => {
                    found
                        .routes
                        .entry(module)
                        .or_default()
                        .push([router, path, helper]);
                }
                ["configured", module, key] => {
                    found.configured.entry(module).or_default().push(key);
                }
                _ => {}
            }
        }
        for (source, path) in externals {
            let modules = found.modules.get(source).cloned().unwrap_or_default();
            found.modules.entry(path).or_default().extend(modules);
        }
        found.link_views();
        found
    }

    fn link_views(&mut self) {
        let known: BTreeSet<&str> = self.modules.values().flatten().copied().collect();
        for view in &known {
            let stem = VIEW_ENDINGS.iter().find_map(|end| view.strip_suffix(end));
            let controller = stem.and_then(|stem| known.get(format!("{stem}Controller").as_str()));
            self.users.entry(view).or_default().extend(controller);
        }
        // what a library's protocol or a built-in type is used by says nothing of one implementation
        for users in self.users.values_mut() {
            users.retain(|user| known.contains(user));
        }
    }

    /// The modules that a file is compiled into; `None` when it is not compiled.
    pub(crate) fn modules_of(&self, path: &str) -> Option<&[&'r str]> {
        self.modules.get(path).map(Vec::as_slice)
    }

    /// Follows the users of changed modules. `support` are modules of the tests, which may name paths as tests do.
    pub(crate) fn reach(&self, changed: &[&'r str], support: &[(&'r str, &TestText)]) -> Reach<'r> {
        let mut reach = Reach::default();
        let mut waiting: VecDeque<(&str, usize)> = changed.iter().map(|it| (*it, 0)).collect();
        while let Some((module, steps)) = waiting.pop_front() {
            if reach.modules.contains_key(module) {
                continue;
            }
            reach.modules.insert(module, steps);
            reach.is_open |= self.application == Some(module);
            let routes = self.routes.get(module).map_or(&[][..], Vec::as_slice);
            let mut next: Vec<&str> = self.users.get(module).cloned().unwrap_or_default();
            next.retain(|user| !routes.iter().any(|[router, ..]| router == user));
            let own = self
                .routes
                .values()
                .flatten()
                .filter(|[router, ..]| *router == module);
            for [_, path, helper] in routes.iter().chain(own) {
                reach.routes.entry((path, helper)).or_insert(steps + 1);
                next.extend(
                    support
                        .iter()
                        .filter(|it| it.1.visits(path, helper))
                        .map(|it| it.0),
                );
            }
            for key in self.configured.get(module).into_iter().flatten() {
                match self.users.get_key_value(key) {
                    Some((own, _)) => next.push(own),
                    // a library's list of workers, say: tests of a worker name it
                    None => reach.is_open |= steps == 0 || !key.starts_with(char::is_uppercase),
                }
            }
            waiting.extend(next.into_iter().map(|user| (user, steps + 1)));
        }
        reach
    }
}

impl Reach<'_> {
    /// The steps from the change to the nearest thing that a test file names.
    pub(crate) fn steps_to(&self, test: &TestText) -> Option<usize> {
        let named = test.modules().filter_map(|module| self.modules.get(module));
        let routes = self.routes.iter();
        let visited = routes.filter(|((path, helper), _)| test.visits(path, helper));
        named.chain(visited.map(|(_, steps)| steps)).min().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOP: &str = "\
source\tlib/order.ex\tOrder\t
source\tlib/orders.ex\tOrders\tOrder
source\tlib/order_controller.ex\tWeb.OrderController\tOrders Web.Router
source\tlib/order_html.ex\tWeb.OrderHTML\tWeb.Parts Web.Router
external\tlib/order_html.ex\tlib/order_html/index.html.heex
source\tlib/parts.ex\tWeb.Parts\t
source\tlib/cart_live.ex\tWeb.CartLive\tWeb.Parts Web.Router
source\tlib/guard.ex\tWeb.Guard\t
source\tlib/router.ex\tWeb.Router\tWeb.OrderController Web.CartLive Web.Guard
source\tlib/endpoint.ex\tWeb.Endpoint\tWeb.Router
source\tlib/error_html.ex\tWeb.ErrorHTML\t
source\tlib/chars.ex\tString.Chars.Order\t
source\tlib/mailer.ex\tFakeMailer\t
source\tlib/cache.ex\tCache\t
source\tlib/boot.ex\tBoot\tCache
application\tBoot
source\ttest/support/steps.ex\tSteps\t
implementation\tString.Chars.Order\tString.Chars\tOrder
route\tWeb.Router\tWeb.OrderController\t/orders/:id\torder
route\tWeb.Router\tWeb.CartLive\t/:shop/cart\t
configured\tWeb.ErrorHTML\tWeb.Endpoint
configured\tFakeMailer\tmailer
";
    const TESTS: [(&str, &str); 5] = [
        ("orders", "Orders.create(%{})"),
        ("page", "get(conn, ~p\"/orders/#{order}\")"),
        ("live", "live(conn, \"/main/cart?step=2\")"),
        ("steps", "import Steps"),
        ("endpoint", "Web.Endpoint.url()"),
    ];

    #[test]
    fn follows_callers_routes_templates_components_and_configuration() {
        let references = References::read(SHOP);
        let steps =
            TestText::read("def visit(conn), do: get(conn, Routes.order_path(conn, :index))");
        for (changed, expected) in [
            ("lib/order.ex", "orders page steps"),
            ("lib/chars.ex", "orders page steps"),
            ("lib/order_html/index.html.heex", "page steps"),
            ("lib/cart_live.ex", "live"),
            ("lib/parts.ex", "page live steps"),
            ("lib/guard.ex", "page live steps endpoint"),
            ("lib/error_html.ex", "endpoint"),
            ("lib/mailer.ex", "open"),
            ("lib/cache.ex", "open"),
        ] {
            let reach = references.reach(
                references.modules_of(changed).unwrap(),
                &[("Steps", &steps)],
            );
            let reached = TESTS
                .iter()
                .filter(|it| reach.steps_to(&TestText::read(it.1)).is_some());
            let names: Vec<&str> = reached
                .map(|it| it.0)
                .chain(reach.is_open.then_some("open"))
                .collect();
            assert_eq!(names.join(" "), expected, "{changed}");
        }
    }
}
