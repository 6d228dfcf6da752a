//! Which functions are called inside which sandbox, and with which fixtures.

use super::*;

const REPOS: &str = "defmodule Shop.Store do\n  use Ecto.Repo\nend\n\ndefmodule Shop.Archive do\n  use Ecto.Repo\nend\n";
const ORDERS: &str = r#"defmodule Shop.Orders do
  @moduledoc """
      iex> Shop.Orders.list()
      []
  """
  alias Shop.{Archive, Order, Store}
  def list, do: Store.all(Order)
  def old, do: Archive.all(Order)
  def wipe, do: Store.query!("TRUNCATE orders")
  def mail, do: File.write!("mail", inspect(list()))
  def change(%Order{} = order, attrs \\ %{}), do: Order.changeset(order, attrs)
  def double(n), do: n * 2
end
"#;
const ORDER: &str = "defmodule Shop.Order do\n  use Ecto.Schema\n  schema \"orders\" do\n    field :total, :integer\n  end\n  def changeset(order, _attrs), do: order\nend\n";
const CASES: &str = r#"defmodule Shop.Browsing do
  use ExUnit.CaseTemplate
  using do
    quote do
      import Phoenix.ConnTest
    end
  end
  setup tags do
    Shop.Boxes.open(tags)
  end
end
"#;
const PLAIN_CASE: &str = r#"defmodule Shop.Stored do
  use ExUnit.CaseTemplate
  setup tags do
    Shop.Boxes.open(tags)
  end
end

defmodule Shop.DataCase do
  use ExUnit.CaseTemplate
end

defmodule Shop.Boxes do
  alias Ecto.Adapters.SQL.Sandbox
  alias Shop.Store
  def open(_tags), do: Sandbox.checkout(Store)
end
"#;

fn proposed(module: &str, support: &[(&str, &str)]) -> TestProposal {
    let own = [
        ("lib/shop/repos.ex", REPOS),
        ("lib/shop/orders.ex", ORDERS),
        ("lib/shop/order.ex", ORDER),
    ];
    let (graph, sources) = project(&[&own, support].concat());
    propose(&graph, &sources, module).unwrap()
}

fn reasons(proposal: &TestProposal) -> Vec<String> {
    let skipped = proposal.skipped.iter();
    skipped
        .map(|it| format!("{}: {}", it.function, it.reason))
        .collect()
}

#[test]
fn a_template_is_known_by_what_it_checks_out() {
    let support = [
        ("test/support/a.ex", CASES),
        ("test/support/b.ex", PLAIN_CASE),
    ];
    let proposal = proposed("Shop.Orders", &support);
    assert_eq!(proposal.template, "Shop.Stored");
    assert_eq!(
        reasons(&proposal),
        [
            "old/0: uses a database (Shop.Archive.all, line 8), and Shop.Stored checks out no sandbox of Shop.Archive, so it was not called",
            "wipe/0: uses a database in a way that a test's transaction may not undo (Shop.Store.query!, line 9)",
            "mail/0: works on files (File.write!, line 10)",
        ]
    );
    let recorded: Vec<&String> = proposal.recorded_functions().collect();
    assert_eq!(recorded, ["list/0", "change/2", "double/1"]);
    let plan = proposal.database.unwrap();
    assert_eq!(plan.functions[0].schemas, ["Shop.Order"]);
    assert_eq!(
        plan.changesets,
        [("Shop.Order".into(), "changeset/2".into())]
    );
}

#[test]
fn without_a_template_nothing_reaches_the_repo() {
    let proposal = proposed("Shop.Orders", &[]);
    assert_eq!(
        reasons(&proposal)[0],
        "list/0: uses a database (Shop.Store.all, line 7), and no ExUnit.CaseTemplate of this application checks out an Ecto sandbox, so it was not called"
    );
    assert_eq!((proposal.database, proposal.tests), (None, Vec::new()));
    assert!(proposal.searched.iter().all(|it| it.function != "list/0"));
}

#[test]
fn a_module_without_a_database_does_not_take_its_neighbours_sandbox() {
    let neighbour = "defmodule T do\n  use Shop.DataCase\nend\n";
    let case = PLAIN_CASE
        .replace("Shop.DataCase", "Other")
        .replace("Shop.Stored", "Shop.DataCase");
    let support = [
        ("lib/shop/slug.ex", SLUG),
        ("test/support/b.ex", &case),
        ("test/shop/a_test.exs", neighbour),
        ("test/shop/b_test.exs", neighbour),
    ];
    assert_eq!(
        proposed("Shop.Slug", &support).template,
        "ExUnit.Case, async: true"
    );
}

#[test]
fn fixtures_and_factories_of_every_style_are_tried() {
    let support = r#"defmodule Fixtures do
  def user_fixture(attrs \\ %{}), do: Phoenix.PubSub.broadcast(P, "users", attrs)
  def order_fixture(scope, attrs), do: Shop.Store.insert!(scope, attrs)
  def lasting_fixture, do: Ecto.Adapters.SQL.Sandbox.unboxed_run(Shop.Store, fn -> 1 end)
  def clean, do: File.rm_rf!("tmp")
  def today, do: Date.utc_today()
end

defmodule Machina do
  use ExMachina.Ecto, repo: Shop.Store
  def post_factory, do: %Post{}
end

defmodule Guide do
  def build(:tag), do: %Tag{}
  def insert!(name, attrs \\ []), do: name |> build() |> struct!(attrs) |> Shop.Store.insert!()
end
"#;
    let support = [
        ("test/support/b.ex", PLAIN_CASE),
        ("test/support/f.ex", support),
    ];
    let plan = proposed("Shop.Orders", &support).database.unwrap();
    let calls = plan.fixtures.iter().map(|fixture| {
        let given = fixture.parameters.iter();
        let given: Vec<&str> = given
            .map(|it| it.values.first().unwrap_or(&it.name).as_str())
            .collect();
        format!("{}({})", fixture.call, given.join(", "))
    });
    assert_eq!(
        calls.collect::<Vec<_>>(),
        [
            "Fixtures.order_fixture(scope, attrs)",
            "Fixtures.user_fixture()",
            "Guide.build(:tag)",
            "Guide.insert!(:tag)",
            "Machina.insert(:post)",
        ]
    );
}

#[test]
fn every_planned_function_has_tests_or_a_reason() {
    let proposal = proposed("Shop.Orders", &[("test/support/b.ex", PLAIN_CASE)]);
    let printed = r#"{"aiex_probe": "list/0 scenario 1", "name": "gives []", "body": "an_order()\nassert Orders.list() == []", "directives": ["import Rows"]}"#;
    let found = with_observations(proposal.clone(), &read_observations(printed));
    let text = render(&found, &ids(&found));
    let start = "defmodule Shop.OrdersTest do\n  use Shop.Stored\n\n  import Rows\n\n  alias Shop.Orders\n\n  describe \"list/0\" do\n    @describetag recorded_from:";
    assert!(text.starts_with(start), "{text}");
    assert_eq!(
        reasons(&found)[3],
        "change/2: was not tried: the test run ended before reaching it"
    );
    let printed = r#"{"aiex_probe": "list/0 scenario", "reason": "it takes too long"}"#;
    let found = with_observations(proposal, &read_observations(printed));
    assert_eq!(reasons(&found)[3], "list/0: it takes too long");
}
