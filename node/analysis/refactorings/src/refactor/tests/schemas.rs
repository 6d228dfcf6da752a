//! A renamed schema keeps the columns of its associations and the names of its forms.

use super::marked_changes::{check, check_refused, told};
use super::*;

const RENAME: Refactoring = Refactoring::RenameModule;
const NAMES: (&str, &str) = ("Shop.Order", "Shop.Purchase");
const PATH: &str = "lib/shop/«order→purchase».ex";

fn order(head: &str, fields: &str) -> String {
    format!(
        "defmodule Shop.«Order→Purchase» do\n  {head}\n  schema \"orders\" do\n    {fields}\n  end\n  def changeset(o, a), do: cast(o, a, [])\nend\n"
    )
}

#[test]
fn associations_keep_their_keys() {
    for fields in [
        "has_many :items, Shop.Item«→, foreign_key: :order_id»",
        "has_one(:bill, Shop.Bill, on_replace: :delete«→, foreign_key: :order_id»)",
        "has_many :items, Shop.Item, [references: :code«→, foreign_key: :order_code»]",
        "has_many :parts, Shop.«Order→Purchase»«→, foreign_key: :order_id»",
        "has_many :items, Shop.Item, foreign_key: :of",
        "has_many :tags, through: [:items, :tags]",
        "belongs_to :user, Shop.User",
        "many_to_many :tags, Shop.GiftTag, join_through: \"ot\"«→, join_keys: [order_id: :id, gift_tag_id: :id]»",
        "many_to_many :tags, Shop.Tag, join_through: \"ot\", join_keys: [a: :id, b: :id]",
        "embeds_one :note, Note do\n      has_many :a, Shop.A\n    end",
    ] {
        check(RENAME, NAMES, &[(PATH, &order("use Ecto.Schema", fields))]);
    }
    let tag = "defmodule Shop.Tag do\n  alias Shop.«Order→Purchase»\n  schema \"tags\" do\n    has_many :a, «Order→Purchase»\n    many_to_many :b, «Order→Purchase», join_through: \"ot\"«→, join_keys: [tag_id: :id, order_id: :id]»\n  end\nend\n";
    check(RENAME, NAMES, &[(PATH, &order("", "")), ("lib/t.ex", tag)]);
}

#[test]
fn the_key_follows_the_primary_key() {
    let fields = "has_many :items, Shop.Item«→, foreign_key: :order_uuid»";
    let key = "@primary_key {:uuid, :binary_id, autogenerate: true}";
    check(RENAME, NAMES, &[(PATH, &order(key, fields))]);
    let base = format!(
        "defmodule Shop.Schema do\n  defmacro __using__(_) do\n    quote do\n      {key}\n    end\n  end\nend\n"
    );
    let schema = order("use Shop.Schema", fields);
    check(RENAME, NAMES, &[(PATH, &schema), ("lib/s.ex", &base)]);
}

#[test]
fn a_key_that_cannot_be_written_out_is_refused() {
    let reason = "Ecto derives the keys of this association from the name of Shop.Order";
    let computed = order("", "has_many :items, Shop.Item, @options");
    check_refused(RENAME, NAMES, &[(PATH, &computed)], reason);
    let fields = "defmodule Shop.Fields do\n  defmacro notes do\n    quote do: has_many(:notes, Shop.Note)\n  end\nend\n";
    let schema = order("import Shop.Fields", "notes()");
    check_refused(
        RENAME,
        NAMES,
        &[(PATH, &schema), ("lib/f.ex", fields)],
        reason,
    );
}

#[test]
fn the_same_last_part_gives_the_same_keys() {
    let schema = "defmodule «Shop→Sales».Order do\n  schema \"orders\" do\n    has_many :items, Shop.Item\n  end\nend\n";
    check(
        RENAME,
        ("Shop.Order", "Sales.Order"),
        &[("lib/o.ex", schema)],
    );
}

#[test]
fn modules_that_an_embed_defines_go_along() {
    let schema = order(
        "",
        "embeds_many :notes, Note, on_replace: :delete do\n      embeds_one :by, Author do\n      end\n    end",
    );
    let user = "{%Shop.«Order→Purchase».Note{}, Shop.«Order→Purchase».Note.Author}";
    check(RENAME, NAMES, &[(PATH, &schema), ("lib/u.exs", user)]);
}

const SALES: (&str, &str) = (
    "lib/sales.ex",
    "defmodule Sales do\n  def change_order(o), do: Shop.«Order→Purchase».changeset(o, %{})\n  def change_user(u), do: User.changeset(u, %{})\nend\n",
);
const USER: (&str, &str) = (
    "lib/user.ex",
    "defmodule User do\n  schema \"users\" do\n  end\n  def changeset(u, a), do: cast(u, a, [])\nend\n",
);

fn live(body: &str) -> String {
    format!(
        "defmodule W.Form do\n  def handle_event(_, %{{\"order\" => p}}, s), do: {{s, Sales.change_order(p)}}\n  {body}\nend\n"
    )
}

#[test]
fn forms_keep_the_name_of_their_parameters() {
    let schema = order("", "");
    for body in [
        "def f(o), do: to_form(Sales.change_order(o)«→, as: :order»)",
        "def f(o), do: o |> Sales.change_order() |> to_form(«→as: :order»)",
        "def f(changeset), do: Phoenix.Component.to_form(changeset, action: :validate«→, as: :order»)",
        "def f(changeset), do: to_form(changeset, as: \"other\")",
        "def f(assigns), do: ~H\"<.form for={@change_email_form} /><.form for={@changeset.params} />\"",
        "def f(params), do: {to_form(params), to_form(%{\"q\" => 1})}",
        "def f(o, u), do: {to_form(Sales.change_order(o)«→, as: :order»), to_form(Sales.change_user(u))}",
        "def f(assigns), do: ~H\"<.form :let={f} for={@changeset}«→ as={:order}» id='>'></.form><.form for={@form} />\"",
        "def f(assigns), do: ~H\"<.simple_form for={@changeset} as={:a} /><.form for={to_form(@changeset«→, as: :order»)} />\"",
    ] {
        let live = live(body);
        check(
            RENAME,
            NAMES,
            &[(PATH, &schema), SALES, USER, ("lib/f.ex", &live)],
        );
    }
}

#[test]
fn a_form_in_a_template_belongs_to_the_changesets_of_its_controller() {
    let controller = |name: &str, key: &str| {
        format!(
            "defmodule W.{name}Controller do\n  def new(c, %{{\"{key}\" => p}}), do: render(c, :new, changeset: Sales.change_{key}(p))\nend\n"
        )
    };
    let view = |name: &str, folder: &str| {
        format!("defmodule W.{name}HTML do\n  embed_templates \"{folder}/*\"\nend\n")
    };
    let files = [
        (PATH, &*order("", "")),
        SALES,
        USER,
        ("lib/oc.ex", &controller("Order", "order")),
        ("lib/oh.ex", &view("Order", "o")),
        (
            "lib/o/new.html.heex",
            "<.form\n  for={@changeset}«→\n  as={:order}»\n>\n</.form>",
        ),
        ("lib/uc.ex", &controller("User", "user")),
        ("lib/uh.ex", &view("User", "u")),
        ("lib/u/new.html.heex", "<.form for={@changeset}></.form>"),
    ];
    assert_eq!(told(&check(RENAME, NAMES, &files)), [""; 0]);
}

#[test]
fn a_form_of_an_unclear_schema_is_refused_or_told() {
    let schema = order("", "");
    let both =
        live("def f(changeset), do: to_form(changeset)\n  def g(u), do: Sales.change_user(u)");
    let files = [(PATH, &*schema), SALES, USER, ("lib/f.ex", &both)];
    let reason = "its parameters would no longer arrive under \"order\" (lib/f.ex:3:25)";
    check_refused(RENAME, NAMES, &files, reason);
    let alone = "defmodule W.Any do\n  def f(changeset), do: to_form(changeset)\nend\n";
    let files = [
        (PATH, &*schema),
        SALES,
        ("lib/f.ex", &live("")),
        ("lib/a.ex", alone),
    ];
    let told = told(&check(RENAME, NAMES, &files));
    assert!(
        matches!(&told[..], [it] if it.starts_with("lib/a.ex:2: if this form")),
        "{told:?}"
    );
}
