//! What Phoenix finds by the name of a module: views, templates, and the names that routes give.

use super::marked_changes::{check, check_refused, told};
use super::*;

const RENAME: Refactoring = Refactoring::RenameModule;
const VIEW_NAMES: (&str, &str) = ("W.OrderJSON", "W.PurchaseJSON");
const VIEW: (&str, &str) = (
    "lib/v.ex",
    "defmodule W.«Order→Purchase»JSON do\n  def show(a), do: a\nend\n",
);
const WEB: (&str, &str) = (
    "lib/w.ex",
    "defmodule W do\n  def controller do\n    quote do\n      use Phoenix.Controller, formats: [:html, :json, :xml, csv: \"Sheet\"]\n    end\n  end\nend\n",
);

fn controller(body: &str) -> String {
    format!("defmodule W.OrderController do\n  use W, :controller{body}\nend\n")
}

#[test]
fn a_controller_is_given_its_renamed_view() {
    for body in [
        "«→\n\n  plug :put_view, json: W.PurchaseJSON»\n  def show(c, _), do: render(c, :show)",
        "\n  alias A.B«→\n\n  plug :put_view, json: W.PurchaseJSON»\n  plug :put_view, [json: B] when action == :a",
        "«→\n\n  plug :put_view, json: W.PurchaseJSON»\n  plug :put_view, html: Other",
        "\n  plug :put_view, json: W.«Order→Purchase»JSON\n  def show(c, _), do: render(c, :show)",
        "\n  plug :put_view, Other\n  def show(c, _), do: render(c, :show)",
        "\n  def show(c, _), do: c |> put_view(json: W.«Order→Purchase»JSON) |> render(:show)",
    ] {
        let plan = check(
            RENAME,
            VIEW_NAMES,
            &[WEB, VIEW, ("lib/c.ex", &controller(body))],
        );
        assert_eq!(told(&plan), [""; 0], "{body}");
    }
}

#[test]
fn a_view_keeps_its_name_where_a_plug_would_not_do() {
    let renders = controller("\n  def show(c, _), do: render(c, :show)");
    let reason = "W.OrderController finds its view W.OrderJSON by naming convention";
    // Nothing says that this controller is one of Phoenix.
    check_refused(RENAME, VIEW_NAMES, &[VIEW, ("lib/c.ex", &renders)], reason);
    let router =
        "defmodule W.R do\n  pipeline :v2 do\n    plug :put_view, json: W.V2\n  end\nend\n";
    let files = [WEB, VIEW, ("lib/c.ex", &renders), ("lib/r.ex", router)];
    check_refused(RENAME, VIEW_NAMES, &files, reason);
    let named = controller(
        "\n  def show(c, _), do: render(put_view(c, json: W.«Order→Purchase»JSON), :show)",
    );
    check(RENAME, VIEW_NAMES, &[VIEW, ("lib/c.ex", &named)]);
}

#[test]
fn the_formats_of_a_controller_say_which_views_it_has() {
    let all = "defmodule W.«Order→Sale»Controller do\n  use W, :controller\nend\ndefmodule W.«Order→Sale»XML do\nend\ndefmodule W.«Order→Sale»Sheet do\nend\ndefmodule W.OrderView do\nend\n";
    let names = ("W.OrderController", "W.SaleController");
    check(RENAME, names, &[WEB, ("lib/c.ex", all)]);
    let plain = "defmodule W.«Orders→Sales» do\n  use W, :controller\nend\ndefmodule W.«Orders→Sales»HTML do\nend\n";
    check(RENAME, ("W.Orders", "W.Sales"), &[WEB, ("lib/c.ex", plain)]);
    let files = [
        WEB,
        (
            "lib/c.ex",
            &controller("«→\n\n  plug :put_view, csv: W.Table»"),
        ),
        ("lib/v.ex", "defmodule W.«OrderSheet→Table» do\nend\n"),
    ];
    check(RENAME, ("W.OrderSheet", "W.Table"), &files);
}

#[test]
fn functions_that_phoenix_calls_in_views_keep_their_names() {
    let rename = Refactoring::RenameFunction;
    let errors = [(
        "lib/e.ex",
        "defmodule W.ErrorJSON do\n  def render(t, _), do: t\nend\n",
    )];
    check_refused(
        rename,
        ("W.ErrorJSON.render/2", "show"),
        &errors,
        "Phoenix calls it",
    );
    let web = WEB
        .1
        .replace("formats:", "layouts: [html: W.Layouts], formats:");
    let layouts = "defmodule W.Layouts do\n  def app(a), do: a\nend\n";
    let files = [(WEB.0, &*web), ("lib/l.ex", layouts)];
    check_refused(
        rename,
        ("W.Layouts.app/1", "page"),
        &files,
        "Phoenix calls it",
    );
    let files = [
        WEB,
        (
            "lib/c.ex",
            &controller("\n  def show(c, _), do: render(c, :show)"),
        ),
        (
            "lib/v.ex",
            "defmodule W.OrderXML do\n  def show(a), do: a\nend\n",
        ),
    ];
    check_refused(rename, ("W.OrderXML.show/1", "one"), &files, "(lib/c.ex:3)");
}

#[test]
fn views_that_only_a_default_names_keep_their_names() {
    let endpoint = (
        "lib/e.ex",
        "defmodule W.Endpoint do\n  use Phoenix.Endpoint, otp_app: :w\nend\n",
    );
    let errors = ("lib/v.ex", "defmodule W.«ErrorView→Errors» do\nend\n");
    let names = ("W.ErrorView", "W.Errors");
    let reason = "Phoenix derives the name W.ErrorView from W.Endpoint";
    check_refused(RENAME, names, &[endpoint, errors], reason);
    check_refused(
        RENAME,
        ("W.Endpoint", "V.Endpoint"),
        &[endpoint, errors],
        reason,
    );
    let config = "config :w, W.Endpoint, render_errors: [view: W.«ErrorView→Errors»]";
    check(
        RENAME,
        names,
        &[endpoint, errors, ("config/config.exs", config)],
    );
    let layout = "defmodule W.LayoutView do\nend\ndefmodule W.AController do\n  use Phoenix.Controller, namespace: W\nend\n";
    let reason = "W.LayoutView from W.AController";
    check_refused(
        RENAME,
        ("W.LayoutView", "W.FrameView"),
        &[("lib/l.ex", layout)],
        reason,
    );
}

#[test]
fn a_live_view_keeps_its_template_beside_embedded_ones() {
    let live = "defmodule W.«Cart→Basket»Live do\n  use W, :live_view\n  embed_templates \"parts/*\"\nend\n";
    let mut files = vec![
        ("lib/w/«cart→basket»_live.ex", live),
        ("lib/w/«cart→basket»_live.html.heex", "a"),
        ("lib/w/parts/row.html.heex", "b"),
    ];
    let names = ("W.CartLive", "W.BasketLive");
    check(RENAME, names, &files);
    files.push(("lib/w/basket_live.html.heex", "c"));
    check_refused(
        RENAME,
        names,
        &files,
        "lib/w/basket_live.html.heex already exists",
    );
}

fn router(options: &str, routes: &str) -> String {
    format!(
        "defmodule W.Router do\n  use Phoenix.Router{options}\n  scope \"/\", W do\n    {routes}\n  end\nend\n"
    )
}

#[test]
fn routes_keep_the_names_of_parameters_and_helpers() {
    let controller = ("lib/c.ex", "defmodule W.«Order→Sale»Controller do\nend\n");
    let names = ("W.OrderController", "W.SaleController");
    for routes in [
        "resources \"/o\", «Order→Sale»Controller«→, name: \"order\"» do\n      resources \"/i\", I\n    end",
        "resources \"/o\", «Order→Sale»Controller, name: \"o\" do\n      resources \"/i\", I\n    end",
        "resources \"/o\", «Order→Sale»Controller",
        "if @dev do\n      get \"/o\", «Order→Sale»Controller, :a\n    else\n      get \"/o\", «Order→Sale»Controller, :b\n    end",
    ] {
        check(
            RENAME,
            names,
            &[controller, ("lib/r.ex", &router("", routes))],
        );
    }
    let helper = (
        "lib/u.heex",
        "<a href={Routes.admin_order_path(@conn, :a)} />",
    );
    for (options, routes) in [
        ("", "get \"/o\", «Order→Sale»Controller, :a«→, as: :order»"),
        ("", "get \"/o\", «Order→Sale»Controller, :a, as: :o"),
        (
            "",
            "resources \"/o\", «Order→Sale»Controller, only: [:show]«→, name: \"order\"»",
        ),
        (", helpers: false", "get \"/o\", «Order→Sale»Controller, :a"),
    ] {
        check(
            RENAME,
            names,
            &[controller, helper, ("lib/r.ex", &router(options, routes))],
        );
    }
}

#[test]
fn a_live_route_keeps_a_name_for_its_helper() {
    let live = ("lib/l.ex", "defmodule W.«OrderLive→Orders».Index do\nend\n");
    for (options, routes) in [
        (
            "",
            "live \"/o\", «OrderLive→Orders».Index, :index«→, as: :order_index»",
        ),
        ("", "live \"/o\", «OrderLive→Orders».Index"),
        (
            ", helpers: false",
            "live \"/o\", «OrderLive→Orders».Index, :index",
        ),
    ] {
        let files = [live, ("lib/r.ex", &router(options, routes))];
        check(RENAME, ("W.OrderLive.Index", "W.Orders.Index"), &files);
    }
}

#[test]
fn the_helpers_of_a_router_go_with_it() {
    let files = [
        (
            "lib/r.ex",
            "defmodule W.«Router→Paths» do\n  use Phoenix.Router\nend\n",
        ),
        ("lib/u.exs", "alias W.«Router→Paths».Helpers, as: Routes"),
    ];
    check(RENAME, ("W.Router", "W.Paths"), &files);
}

#[test]
fn names_that_are_stored_outside_the_code_are_told() {
    let text = "defmodule «Mail→Post» do\n  use Oban.Worker\nend\n";
    let told = told(&check(RENAME, ("Mail", "Post"), &[("lib/j.ex", text)]));
    assert!(
        matches!(&told[..], [it] if it.contains("jobs in the database")),
        "{told:?}"
    );
}
