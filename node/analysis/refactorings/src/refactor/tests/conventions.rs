//! Functions that a library calls by their names: the name follows where it is written, else the rename is refused.

use super::*;

/// Every `old` between `«»` becomes `new`; nothing needs a look.
fn follows(files: &[(&str, &str)], reference: &str) {
    let plan = check(files, reference, "new");
    let told: Vec<_> = plan
        .warnings
        .iter()
        .filter(|it| it.weight == Weight::Code)
        .collect();
    assert_eq!(told, Vec::<&Warning>::new(), "{files:?}");
}

#[test]
fn functions_that_a_declaration_names_follow() {
    for (text, arity) in [
        ("  setup :«old»\n  defp «old»(c), do: c\n", 1),
        (
            "  setup [:other, :«old»]\n  defp «old»(c), do: c\n  defp other(c), do: c\n",
            1,
        ),
        ("  setup_all [:«old»]\n  def «old»(c), do: c\n", 1),
        (
            "  describe \"x\" do\n    setup [:«old», {M, :«old»}]\n  end\n  def «old»(c), do: c\n",
            1,
        ),
        (
            "  plug :«old»\n  plug :«old», a: 1\n  def «old»(c, _), do: c\n",
            2,
        ),
        (
            "  plug :«old» when action in [:index]\n  defp «old»(c, _), do: c\n",
            2,
        ),
        (
            "  pipeline :browser do\n    plug :«old»\n  end\n  def «old»(c, _), do: c\n",
            2,
        ),
        (
            "  scope \"/\" do\n    pipe_through [:api, :«old»]\n  end\n  def «old»(c, _), do: c\n",
            2,
        ),
        ("  @on_load :«old»\n  def «old», do: :ok\n", 0),
        ("  @on_load {:«old», 0}\n  def «old», do: :ok\n", 0),
        (
            "  @before_compile {M, :«old»}\n  defmacro «old»(_), do: nil\n",
            1,
        ),
        ("  action_fallback :«old»\n  def «old»(c, _), do: c\n", 2),
    ] {
        let text = format!("defmodule M do\n{text}end\n");
        follows(&[("lib/m.ex", &text)], &format!("M.old/{arity}"));
    }
}

#[test]
fn the_guard_of_a_plug_follows_the_action() {
    for guard in [
        "action in [:index, :«old»]",
        "action == :«old»",
        "action not in [:«old»]",
        "action in ~w(index «old»)a",
        "action in [:«old»] or action == :«old»",
    ] {
        let controller = format!(
            "defmodule W.C do\n  use W, :controller\n  plug :check when {guard}\n  plug :check, [a: 1] when {guard}\n  def «old»(c, _), do: c\n  defp check(c, _), do: c\nend\n"
        );
        let router = "defmodule W.R do\n  use Phoenix.Router\n  get \"/\", W.C, :«old»\nend\n";
        follows(
            &[("lib/c.ex", &controller), ("lib/r.ex", router)],
            "W.C.old/2",
        );
    }
}

#[test]
fn imported_plugs_follow() {
    let auth = "defmodule W.Auth do\n  def «old»(c, _), do: c\nend\n";
    let router = "defmodule W.R do\n  use Phoenix.Router\n  import W.Auth\n  scope \"/\", W do\n    pipe_through [:browser, :«old»]\n    get \"/\", C, :show\n  end\nend\n";
    follows(
        &[("lib/auth.ex", auth), ("lib/r.ex", router)],
        "W.Auth.old/2",
    );
}

#[test]
fn functions_of_a_module_that_a_declaration_names_stay() {
    let module = "defmodule W.C do\n  def init(o), do: o\n  def call(c, _), do: c\n  def show(c, _), do: c\n  def start(_, _), do: 1\n  def main(a), do: a\n  def on_mount(_, _, _, s), do: s\n  def child_spec(a), do: a\nend\n";
    let router =
        |routes: &str| format!("defmodule W.R do\n  use Phoenix.Router\n  {routes}\nend\n");
    let resources = "`resources` routes requests to it by this name (lib/r.ex:3)";
    for (text, function, reason) in [
        (router("resources \"/items\", W.C"), "show/2", resources),
        (router("resources \"/items\", W.C, only: @some"), "show/2", resources),
        (router("resources \"/items\", W.C, except: [:index], singleton: true"), "show/2", resources),
        (router("scope \"/\", W do resources \"/a\", C do resources \"/b\", B end end"), "show/2", resources),
        (router("plug W.C"), "call/2", "`plug W.C` requires a function of this name (lib/r.ex:3)"),
        (router("plug W.C, a: 1"), "init/1", "`plug W.C, a: 1` requires"),
        (router("forward \"/a\", W.C"), "call/2", "`forward \"/a\", W.C` requires"),
        (router("get \"/a\", to: W.C"), "call/2", "requires a function"),
        (router("action_fallback W.C"), "call/2", "`action_fallback W.C` requires"),
        (router("on_mount {W.C, :admin}"), "on_mount/4", "`on_mount {W.C, :admin}` requires"),
        (router("live_session :a, on_mount: [W.C] do\n  end"), "on_mount/4", "requires a function"),
        (
            "defmodule P do\n  use Mix.Project\n  def application, do: [mod: {W.C, []}]\nend\n".to_owned(),
            "start/2",
            "requires a function",
        ),
        (
            "defmodule P do\n  use Mix.Project\n  def project, do: [escript: [main_module: W.C]]\nend\n".to_owned(),
            "main/1",
            "requires a function",
        ),
        (
            "defmodule P do\n  use Application\n  def start(_, _), do: Supervisor.start_link([W.C], strategy: :one_for_one)\nend\n".to_owned(),
            "child_spec/1",
            "a supervisor calls it by this name to start its module (lib/r.ex:3)",
        ),
    ] {
        check_refused(&[("lib/c.ex", module), ("lib/r.ex", &text)], &format!("W.C.{function}"), "other", reason);
    }
    // Only what the route leads to is bound.
    let free = router("resources \"/items\", W.C, except: [:show]");
    let files = sources(&[("lib/c.ex", module), ("lib/r.ex", &free)]);
    renamed(&files, "W.C.show/2", "display").expect("no route leads there");
}

#[test]
fn what_use_defines_too_keeps_its_name() {
    let base = "defmodule Base do\n  defmacro __using__(_) do\n    quote do\n      def label, do: \"base\"\n      defoverridable label: 0\n    end\n  end\nend\n";
    let own = "defmodule Item do\n  use Base\n  def label, do: \"item\"\nend\n";
    let files = [("lib/base.ex", base), ("lib/item.ex", own)];
    let reason = "`use Base` also defines it, and calls of the old name would reach that definition (lib/base.ex:4)";
    check_refused(&files, "Item.label/0", "title", reason);
}

#[test]
fn a_library_may_call_what_nothing_else_calls() {
    let told = |text: &str, function: &str| {
        let files = sources(&[("lib/mail.ex", text)]);
        let (_, plan) = renamed(&files, function, "pause").expect("renamed");
        let warnings = plan.warnings.into_iter();
        warnings
            .map(|it| format!("{}: {}", it.line, it.message))
            .collect::<Vec<_>>()
    };
    let mail = "defmodule Mail do\n  use Acme.Job\n  def backoff(n), do: n\n  def own(n), do: n\n  def f, do: own(1)\nend\n";
    assert_eq!(
        told(mail, "Mail.backoff/1"),
        ["2: Mail uses Acme.Job, which may call backoff/1 by this name"]
    );
    assert_eq!(told(mail, "Mail.own/1"), Vec::<String>::new());
    let plain = "defmodule Mail do\n  use GenServer\n  def backoff(n), do: n\nend\n";
    assert_eq!(told(plain, "Mail.backoff/1"), Vec::<String>::new());
}

#[test]
fn a_sigil_follows_its_function() {
    let text = |letter: &str| {
        format!(
            "defmodule K do\n  def sigil_{letter}(text, _), do: text\n  def f, do: ~{letter}(a b) <> ~s(k)\nend\n"
        )
    };
    let before = sources(&[("lib/k.ex", &text("k"))]);
    let (after, _) = renamed(&before, "K.sigil_k/2", "sigil_m").expect("renamed");
    assert_eq!(after["lib/k.ex"], text("m"));
    let reason = "`~k` calls it, so its new name must have the form sigil_x (lib/k.ex:3)";
    check_refused(&[("lib/k.ex", &text("k"))], "K.sigil_k/2", "words", reason);
}

#[test]
fn functions_made_by_code_are_told_as_such() {
    let money = "defmodule Money do\n  for {name, rate} <- [eur: 1] do\n    def unquote(:\"from_#{name}\")(x), do: x * unquote(rate)\n  end\n  def pay, do: from_eur(3)\nend\n";
    let made = "the function you named has no `def` of its own; Money may generate it with `def unquote(name)` (lib/money.ex:3)";
    let base = "defmodule Base do\n  defmacro __using__(_) do\n    quote do\n      def label(x), do: x\n    end\n  end\nend\n";
    let item = "defmodule Item do\n  use Base\nend\n";
    let files = sources(&[
        ("lib/base.ex", base),
        ("lib/item.ex", item),
        ("lib/money.ex", money),
    ]);
    for (target, reason) in [
        ("Money.from_eur/1", made),
        ("Money.from_eur/2", "there is no function Money.from_eur/2"),
        (
            "Item.label/1",
            "`use Base` injects label/1 into Item (lib/base.ex:4)",
        ),
    ] {
        let request = Request {
            operation: Refactoring::RenameFunction,
            target: target.to_owned(),
            name: "other".to_owned(),
            mentions: false,
        };
        let error = plan(&graph(&files), &files, &request)
            .expect_err(target)
            .to_string();
        assert!(error.contains(reason), "{target}: {error}");
    }
}

#[test]
fn views_are_found_by_the_names_of_templates() {
    let controller = |body: &str| {
        format!(
            "defmodule W.PageController do\n  use W, :controller\n  def show(conn, _), do: {body}\nend\n"
        )
    };
    let view = "defmodule W.PageHTML do\n  def «old»(a), do: a\nend\n";
    for body in [
        "render(conn, :«old»)",
        "conn |> put_status(:ok) |> render(:«old», a: 1)",
        "render(conn, \"«old».html\", a: 1)",
    ] {
        let files = [
            ("lib/c.ex", controller(body)),
            ("lib/v.ex", view.to_owned()),
        ];
        let files: Vec<(&str, &str)> = files.iter().map(|(p, t)| (*p, t.as_str())).collect();
        follows(&files, "W.PageHTML.old/1");
    }
    let json = "defmodule W.PageJSON do\n  def show(a), do: a\nend\n";
    let html = json.replace("JSON", "HTML");
    for (body, function, reason) in [
        (
            "render(conn)",
            "W.PageController.show/2",
            "`render` finds W.PageJSON.show/1 by this name (lib/c.ex:3)",
        ),
        (
            "render(conn, a: 1)",
            "W.PageController.show/2",
            "`render` finds",
        ),
        (
            "conn |> render()",
            "W.PageController.show/2",
            "`render` finds",
        ),
        (
            "render(conn)",
            "W.PageJSON.show/1",
            "requires a function of this name (lib/c.ex:3)",
        ),
        (
            "render(conn, :show)",
            "W.PageJSON.show/1",
            "the name here also refers to W.PageHTML.show/1 (lib/c.ex:3)",
        ),
    ] {
        let controller = controller(body);
        let mut files = vec![("lib/c.ex", controller.as_str()), ("lib/j.ex", json)];
        if body.contains(":show") {
            files.push(("lib/v.ex", &html));
        }
        check_refused(&files, function, "display", reason);
    }
}

#[test]
fn a_view_is_the_one_that_was_put() {
    let view = "defmodule W.Oops do\n  def «old»(a), do: a\nend\n";
    let own = "defmodule W.PageHTML do\n  def old(a), do: a\nend\n";
    for (head, body) in [
        ("", "conn |> put_view(W.Oops) |> render(:«old», a: 1)"),
        (
            "",
            "conn |> put_view(html: W.Oops) |> put_status(404) |> render(\"«old».html\")",
        ),
        ("", "render(put_view(conn, W.Oops), :«old»)"),
        (
            "alias W.Oops",
            "conn |> Phoenix.Controller.put_view(html: Oops, json: Oops) |> render(:«old»)",
        ),
    ] {
        for name in ["W.PageController", "W.Guard"] {
            let text =
                format!("defmodule {name} do\n  {head}\n  def show(conn, _), do: {body}\nend\n");
            follows(
                &[("lib/c.ex", &text), ("lib/o.ex", view), ("lib/v.ex", own)],
                "W.Oops.old/1",
            );
        }
    }
    let plug = "defmodule W.PageController do\n  plug :put_view, html: W.Oops\n  def show(conn, _), do: render(conn, :«old»)\nend\n";
    follows(&[("lib/c.ex", plug), ("lib/o.ex", view)], "W.Oops.old/1");
    check_refused(
        &[
            ("lib/c.ex", &plug.replace("«old»", "old")),
            ("lib/o.ex", &view.replace("«old»", "old")),
            ("lib/v.ex", own),
        ],
        "W.Oops.old/1",
        "new",
        "the name here also refers to W.PageHTML.old/1 (lib/c.ex:3)",
    );
}

#[test]
fn a_view_that_is_put_elsewhere_is_told() {
    let view = "defmodule W.Oops do\n  def old(a), do: a\nend\n";
    let own = "defmodule W.PageHTML do\n  def old(a), do: a\nend\n";
    let router = "defmodule W.R do\n  use Phoenix.Router\n  pipeline :web do\n    plug :put_view, html: W.Oops\n  end\nend\n";
    for body in [
        "old(conn, _), do: render(conn)",
        "show(conn, _), do: render(conn, :old)",
        "show(conn, _), do: render(conn, \"old.html\")",
    ] {
        let controller = format!("defmodule W.PageController do\n  def {body}\nend\n");
        let files = sources(&[
            ("lib/c.ex", &controller),
            ("lib/o.ex", view),
            ("lib/r.ex", router),
            ("lib/v.ex", own),
        ]);
        let (_, plan) = renamed(&files, "W.Oops.old/1", "new").expect("renamed");
        let told: Vec<String> = plan
            .warnings
            .iter()
            .map(|it| format!("{}:{}: {}", it.path, it.line, it.message))
            .collect();
        assert_eq!(
            told,
            [
                "lib/c.ex:2: this call may render W.Oops.old/1, because lib/r.ex:4 sets that module as the view"
            ],
            "{body}"
        );
    }
}

#[test]
fn helpers_of_routes_follow_the_action() {
    let controller = "defmodule W.PageController do\n  def «old»(c, _), do: Routes.page_path(c, :«old»)\n  def b(c), do: {page_url(c, :«old»), Routes.other_path(c, :old), Routes.admin_page_path(c, :«old», 1)}\nend\n";
    let router =
        "defmodule W.R do\n  use Phoenix.Router\n  get \"/\", W.PageController, :«old»\nend\n";
    let files = [("lib/c.ex", controller), ("lib/r.ex", router)];
    let plan = check(&files, "W.PageController.old/2", "new");
    let told: Vec<u32> = plan.warnings.iter().map(|it| it.line).collect();
    assert_eq!(told, [3], "the path of another controller");
}

#[test]
fn whoever_gets_a_module_may_call_its_functions() {
    let hook = "defmodule W.Hook do\n  def on_mount(_, _, _, s), do: s\n  def own(s), do: on_mount(1, 2, 3, s)\nend\ndefmodule W.Page do\n  def f(s), do: W.Hook.own(s)\nend\n";
    let told = |text: &str, function: &str| {
        let files = sources(&[("lib/hook.ex", hook), ("lib/w.ex", text)]);
        let (_, plan) = renamed(&files, function, "new").expect("renamed");
        let warnings = plan.warnings.into_iter();
        warnings
            .map(|it| format!("{}: {}", it.line, it.message))
            .collect::<Vec<_>>()
    };
    for body in [
        "def live, do: quote(do: on_mount(W.Hook))",
        "@hooks [W.Hook]",
        "def f(s), do: run(s, {W.Hook, 1})",
    ] {
        let text = format!("defmodule W do\n  {body}\nend\n");
        let reason = "2: W.Hook is passed as a value here, and the code that receives it may call W.Hook.on_mount/4";
        assert_eq!(told(&text, "W.Hook.on_mount/4"), [reason], "{body}");
        assert_eq!(told(&text, "W.Hook.own/1"), Vec::<String>::new(), "{body}");
    }
    for body in [
        "import W.Hook",
        "def f(s), do: W.Hook.f(s)",
        "@spec f(W.Hook.t) :: 1\n  def f(%W.Hook{}), do: 1",
    ] {
        let text = format!("defmodule W do\n  {body}\nend\n");
        assert_eq!(
            told(&text, "W.Hook.on_mount/4"),
            Vec::<String>::new(),
            "{body}"
        );
    }
}

#[test]
fn quoted_code_calls_what_its_user_has() {
    let kit = "defmodule Kit do\n  defmacro m(x), do: quote(do: help(unquote(x)))\n  def help(x), do: x\nend\n";
    let user = "defmodule User do\n  import Kit, only: [m: 1]\n  def help(x), do: [x]\n  def f, do: m(1)\nend\n";
    let reason =
        "quoted code calls it, and in User that may resolve to another function (lib/kit.ex:2)";
    let files = [("lib/kit.ex", kit), ("lib/user.ex", user)];
    check_refused(&files, "Kit.help/1", "other", reason);
    let user =
        "defmodule User do\n  require Kit\n  def aid(x), do: [x]\n  def f, do: Kit.m(1)\nend\n";
    let files = [("lib/kit.ex", kit), ("lib/user.ex", user)];
    check_refused(&files, "Kit.help/1", "aid", reason);
    renamed(&sources(&files), "Kit.help/1", "other").expect("nobody else has one");
    let files = sources(&[files[0], files[1], ("lib/o.ex", "defmodule O do\nend\n")]);
    let request = Request {
        operation: Refactoring::MoveFunction,
        target: "Kit.help/1".to_owned(),
        name: "O".to_owned(),
        mentions: false,
    };
    let error = plan(&graph(&files), &files, &request).expect_err("a quoted call");
    assert!(
        error.to_string().contains("quoted code calls it here"),
        "{error}"
    );
}

#[test]
fn a_behaviour_calls_only_those_who_implement_it() {
    let shape =
        "defmodule Shape do\n  @callback area(term) :: term\n  def f(it, x), do: it.area(x)\nend\n";
    let disc = "defmodule Disc do\n  @behaviour Shape\n  def area(x), do: x\nend\n";
    let town = "defmodule Town do\n  def «old»(x), do: x\n  def f, do: «old»(1)\nend\n"
        .replace("old", "area");
    let town = town.replace("«area»", "«old»");
    let files = [
        ("lib/disc.ex", disc),
        ("lib/shape.ex", shape),
        ("lib/town.ex", &town),
    ];
    let plan = check(&files, "Town.area/1", "size");
    let told: Vec<&str> = plan.warnings.iter().map(|it| it.message.as_str()).collect();
    assert_eq!(
        told,
        [".area is called here on a module or map that is known only at run time"]
    );
}
