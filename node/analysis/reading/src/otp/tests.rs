//! Facts of small modules.

use super::{MessageKind, ModuleFacts, facts};
use crate::analyze::analyze_file;

fn only(text: &str) -> ModuleFacts {
    facts(&analyze_file("a.ex", text), text).remove(0)
}

#[test]
fn a_server_shows_its_messages() {
    let facts = only(
        r#"defmodule Shop.Stock do
  use GenServer
  def start_link(opts), do: GenServer.start_link(__MODULE__, opts, name: __MODULE__)
  def take(id), do: GenServer.call(__MODULE__, {:take, id})
  @impl true
  def init(opts) do
    :ets.new(:stock, [:named_table])
    Process.send_after(self(), :tick, 100)
    {:ok, %{items: opts}}
  end
  @impl true
  def handle_call({:take, id}, _from, state) when is_integer(id), do: {:reply, id, state}
  @impl true
  def handle_info(:tick, state), do: {:noreply, state}
  def handle_info(other, state), do: {:noreply, [other | state]}
end"#,
    );
    let messages: Vec<(MessageKind, &str, bool, u32)> = facts
        .messages
        .iter()
        .map(|message| {
            (
                message.kind,
                message.pattern.as_str(),
                message.catch_all,
                message.line,
            )
        })
        .collect();
    assert_eq!(
        messages,
        [
            (MessageKind::Call, "{:take, id}", false, 12),
            (MessageKind::Info, ":tick", false, 14),
            (MessageKind::Info, "other", true, 15),
        ]
    );
    assert_eq!(facts.messages[0].guard.as_deref(), Some("is_integer(id)"));
    let sent: Vec<String> = facts
        .sent
        .iter()
        .map(|sent| format!("{} {} {} {}", sent.from, sent.how, sent.to, sent.message))
        .collect();
    assert_eq!(
        sent,
        [
            "take/1 GenServer.call __MODULE__ {:take, id}",
            "init/1 Process.send_after self() :tick"
        ]
    );
    assert_eq!(facts.initial_state, Some(("%{items: opts}".to_owned(), 9)));
    assert_eq!(facts.registrations[0].name, "__MODULE__");
    assert_eq!(
        (facts.tables[0].name.as_str(), facts.tables[0].line),
        (":stock", 7)
    );
}

#[test]
fn a_supervisor_lists_its_children() {
    let facts = only(
        r#"defmodule Shop.Application do
  use Application
  alias Shop.{Stock, Repo}
  def start(_type, _args) do
    children = [
      Repo,
      {Stock, name: Stock},
      Supervisor.child_spec({Task, fn -> :ok end}, id: :warm),
      %{id: X, start: {Shop.Legacy, :start_link, []}},
      pool(3)
    ]
    opts = [strategy: :one_for_one, name: Shop.Supervisor]
    Supervisor.start_link(children, opts)
  end
end"#,
    );
    let supervision = facts.supervision.expect("it supervises");
    let modules: Vec<Option<&str>> = supervision
        .children
        .iter()
        .map(|child| child.module.as_deref())
        .collect();
    assert_eq!(
        modules,
        [
            Some("Shop.Repo"),
            Some("Shop.Stock"),
            Some("Task"),
            Some("Shop.Legacy"),
            None
        ]
    );
    assert_eq!(supervision.strategy.as_deref(), Some("one_for_one"));
    assert_eq!((supervision.children[1].line, supervision.line), (7, 13));
}

#[test]
fn routes_carry_their_scopes() {
    let text = include_str!("../../../tests/fixtures/schema.ex");
    let all = facts(&analyze_file("a.ex", text), text);
    let routes: Vec<String> = all[1]
        .routes
        .iter()
        .map(|route| {
            let (handler, action) = (route.handler.as_deref(), route.action.as_deref());
            format!(
                "{} {} {} {} {}",
                route.line,
                route.verb,
                route.path,
                handler.unwrap_or("-"),
                action.unwrap_or("-")
            )
        })
        .collect();
    assert_eq!(
        routes,
        [
            "28 get / ShopWeb.PageController :home",
            "29 resources /orders ShopWeb.OrderController only: [:index, :show]",
            "30 live /cart ShopWeb.CartLive -",
            "33 post /admin/reset ShopWeb.Admin.ToolController :reset",
        ]
    );
    let schema = &all[0].schemas[0];
    let fields: Vec<String> = schema
        .fields
        .iter()
        .map(|field| format!("{} {} {}", field.kind, field.name, field.of))
        .collect();
    assert_eq!(schema.source.as_deref(), Some("orders"));
    assert_eq!(
        fields,
        [
            "field state :string",
            "belongs_to buyer Shop.Buyer",
            "has_many lines Shop.Line",
            "timestamps timestamps "
        ]
    );
}

/// The requests of a router with these routes, as `METHOD path handler action`.
fn requests(routes: &str) -> Vec<String> {
    let facts = only(&format!(
        "defmodule W.Router do\n  use Phoenix.Router\n  alias W.Shared\n  {routes}\nend"
    ));
    let routes = facts.routes.iter();
    let shown = routes.flat_map(|route| {
        let handler = route.handler.clone().unwrap_or_default();
        let requests = route.requests().into_iter();
        requests.map(move |it| {
            let action = it.action.unwrap_or_default();
            format!("{} {} {handler} {action}", it.method, it.path)
                .trim_end()
                .to_owned()
        })
    });
    shown.collect()
}

#[test]
fn resources_are_written_out() {
    assert_eq!(
        requests("resources \"/users\", UserController"),
        [
            "GET /users UserController index",
            "GET /users/:id/edit UserController edit",
            "GET /users/new UserController new",
            "GET /users/:id UserController show",
            "POST /users UserController create",
            "PATCH /users/:id UserController update",
            "DELETE /users/:id UserController delete",
        ]
    );
    for (options, expected) in [
        ("only: [:show]", vec!["GET /u/:id A show"]),
        (
            "only: ~w(show)a, param: \"slug\"",
            vec!["GET /u/:slug A show"],
        ),
        (
            "singleton: true, except: [:edit, :new, :update, :delete]",
            vec!["GET /u A show", "POST /u A create"],
        ),
        ("only: actions()", vec![]),
        ("only: [:show | more()]", vec![]),
    ] {
        let found = requests(&format!("resources \"/u\", A, {options}"));
        assert_eq!(found, expected, "{options}");
    }
}

#[test]
fn scopes_change_paths_and_names_like_phoenix_does() {
    for (routes, expected) in [
        (
            "scope \"/a\", W do\n scope \"/b\", C do\n get \"/\", D, :e\n end\n end",
            "GET /a/b W.C.D e",
        ),
        ("get \"/\", Shared.D, :e", "GET / W.Shared.D e"),
        (
            "scope \"/a\", W do\n get \"/d\", X.D, :e, alias: false\n end",
            "GET /a/d X.D e",
        ),
        (
            "scope \"/a\", W do\n scope \"/b\", alias: false do\n get \"/\", D, :e\n end\n end",
            "GET /a/b D e",
        ),
        (
            "scope path: \"/a\", alias: W do\n match :move, \"/d\", D, :e\n end",
            "MOVE /a/d W.D e",
        ),
        (
            "scope @prefix do\n live \"/d\", D, :e\n end",
            "GET /#{@prefix}/d D",
        ),
        ("scope \"/a\" do\n forward \"/d\", D\n end", "* /a/d/* D"),
        (
            "resources \"/us\", W.UserController, only: [] do\n get \"/d\", D, :e\n end",
            "GET /us/:user_id/d D e",
        ),
        (
            "resources \"/me\", A, singleton: true, only: [] do\n get \"/d\", D, :e\n end",
            "GET /me/d D e",
        ),
    ] {
        assert_eq!(requests(routes), [expected], "{routes}");
    }
}

#[test]
fn what_libraries_call_is_among_the_calls() {
    let text = r#"defmodule Shop.Application do
  use Application
  alias Shop.Stock
  def start(_type, _args) do
    children = [Stock, {Phoenix.PubSub, name: Shop}, worker(Shop.Old, [])]
    Supervisor.start_link(children, strategy: :one_for_one)
  end
end

defmodule Shop.Router do
  use Phoenix.Router
  scope "/shop", Shop do
    get "/", PageController, :index
    live "/live", PageLive, :index
    resources "/orders", OrderController, only: [:show, :update]
  end
end

defmodule Shop.Order do
  use Ecto.Schema
  schema "orders" do
    field :total, :integer
    belongs_to :user, Shop.User
  end
end
"#;
    let file = analyze_file("a.ex", text);
    let declared = file.calls.iter().filter(|call| call.form.is_declared());
    let shown: Vec<String> = declared
        .map(|call| {
            let name = &text[call.name_start_byte as usize..call.name_end_byte as usize];
            let module = call.module.as_deref().unwrap_or_default();
            let chunk = call.from_chunk.trim_start_matches("a.ex#");
            format!(
                "{}: {chunk} {module}.{}/{} {name:?}",
                call.line, call.function, call.arity
            )
        })
        .collect();
    assert_eq!(
        shown,
        [
            "5: Shop.Application:def:start/2 Shop.Stock.child_spec/1 \"\"",
            "5: Shop.Application:def:start/2 Phoenix.PubSub.child_spec/1 \"\"",
            "13: Shop.Router:data:scope \"/shop\" Shop.PageController.index/2 \"index\"",
            "15: Shop.Router:data:scope \"/shop\" Shop.OrderController.show/2 \"\"",
            "15: Shop.Router:data:scope \"/shop\" Shop.OrderController.update/2 \"\"",
            "23: Shop.Order:data:schema \"orders\" Shop.User.__schema__/1 \"\"",
        ]
    );
}
