//! Routers name controllers and their actions without a call, and without the first part of the name.

use super::*;

const ROUTER: &str = r#"defmodule W.Router do
  use Phoenix.Router

  scope "/", W do
    get "/a", PageController, :index
    resources "/users", UserController, only: [:show]

    scope "/admin", Admin do
      post "/a", PageController, :index
    end
  end

  get "/b", W.PageController, :index
end
"#;

fn web() -> Sources {
    let controller = |name: &str, action: &str| {
        format!("defmodule {name} do\n  def {action}(conn, _), do: conn\nend\n")
    };
    sources(&[
        ("lib/w/router.ex", ROUTER),
        (
            "lib/w/page_controller.ex",
            &controller("W.PageController", "index"),
        ),
        (
            "lib/w/user_controller.ex",
            &controller("W.UserController", "show"),
        ),
        (
            "lib/w/admin/page_controller.ex",
            &controller("W.Admin.PageController", "index"),
        ),
    ])
}

fn changed_lines(after: &Sources) -> Vec<&str> {
    let after = after["lib/w/router.ex"].lines();
    let changed = after.zip(ROUTER.lines()).filter(|(new, old)| new != old);
    changed.map(|(new, _)| new.trim_start()).collect()
}

#[test]
fn routes_follow_a_renamed_action() {
    let (after, plan) = renamed(&web(), "W.PageController.index/2", "home").expect("a plan");
    assert_eq!(
        changed_lines(&after),
        [
            r#"get "/a", PageController, :home"#,
            r#"get "/b", W.PageController, :home"#
        ]
    );
    assert_eq!(plan.warnings, []);
    let error = renamed(&web(), "W.UserController.show/2", "display").expect_err("`resources`");
    assert!(error.to_string().contains("lib/w/router.ex:6"), "{error}");
}

#[test]
fn the_view_of_a_controller_goes_with_it() {
    let mut sources = web();
    let view = "defmodule W.PageHTML do\n  def index(a), do: a\nend\n";
    sources.insert("lib/w/page_html.ex".to_owned(), view.to_owned());
    let plan = |new: &str| {
        let request = Request {
            operation: Refactoring::RenameModule,
            target: "W.PageController".to_owned(),
            name: new.to_owned(),
            mentions: false,
        };
        plan(&graph(&sources), &sources, &request)
    };
    let moved = plan("W.HomeController").expect("a plan");
    let paths = moved
        .edits
        .iter()
        .filter_map(|edit| edit.moved_to.as_deref());
    assert_eq!(
        paths.collect::<Vec<_>>(),
        ["lib/w/home_controller.ex", "lib/w/home_html.ex"]
    );
    let error = plan("W.Home").expect_err("a name without Controller");
    assert!(
        error.to_string().contains("Phoenix finds W.PageHTML"),
        "{error}"
    );
}

#[test]
fn routes_follow_a_renamed_controller() {
    let moved = |new: &str| {
        let request = Request {
            operation: Refactoring::RenameModule,
            target: "W.PageController".to_owned(),
            name: new.to_owned(),
            mentions: false,
        };
        let plan = plan(&graph(&web()), &web(), &request)?;
        let edit = plan
            .edits
            .iter()
            .find(|edit| edit.path.ends_with("router.ex"));
        let edit = edit.expect("the router changes");
        let after = apply(ROUTER, &edit.splices).expect("splices fit");
        Ok::<_, Error>(sources(&[("lib/w/router.ex", &after)]))
    };
    assert_eq!(
        changed_lines(&moved("W.HomeController").expect("a plan")),
        [
            r#"get "/a", HomeController, :index"#,
            r#"get "/b", W.HomeController, :index"#
        ]
    );
    let error = moved("V.PageController")
        .map(|_| ())
        .expect_err("another scope");
    assert!(
        error
            .to_string()
            .contains("prefixes the module name with W,"),
        "{error}"
    );
}

#[test]
fn a_routed_update_is_no_callback() {
    super::marked_changes::check(
        Refactoring::RenameFunction,
        ("W.Users.update/2", "save"),
        &[
            (
                "lib/r.ex",
                "defmodule W.Router do\n  use Phoenix.Router\n  put \"/a\", W.Users, :«update→save»\nend\n",
            ),
            (
                "lib/c.ex",
                "defmodule W.Users do\n  use Phoenix.Controller\n  def «update→save»(conn, _), do: conn\nend\n",
            ),
        ],
    );
}
