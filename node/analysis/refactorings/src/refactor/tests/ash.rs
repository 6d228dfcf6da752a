//! A renamed Ash resource or domain keeps the names that Ash derives from it, or the rename is refused.

use super::marked_changes::{check, check_refused, told};
use super::*;

const RENAME: Refactoring = Refactoring::RenameModule;
const NAMES: (&str, &str) = ("Shop.GiftCard", "Shop.Voucher");
const SHORT_NAME: &str = "«→\n\n  resource do\n    short_name :gift_card\n  end»";

/// The renamed resource, with these options of `use` and this body.
fn resource(options: &str, body: &str) -> String {
    format!("defmodule Shop.«GiftCard→Voucher» do\n  use Ash.Resource{options}\n\n  {body}\nend\n")
}

#[test]
fn the_short_name_stays() {
    for text in [
        resource(SHORT_NAME, "actions do\n  end"),
        resource(
            "",
            "resource do # why«→\n    short_name :gift_card»\n    description \"a\"\n  end",
        ),
        resource(
            "",
            "resource do«→\n    short_name :gift_card\n  » description \"a\" end",
        ),
        resource("", "resource do\n    short_name(:card)\n  end"),
        resource(SHORT_NAME, "").replace('\n', "\r\n"),
    ] {
        assert_eq!(told(&check(RENAME, NAMES, &[("lib/a.ex", &text)])), [""; 0]);
    }

    let moved = "defmodule «Shop→Sales».GiftCard do\n  use Ash.Resource\n  relationships do\n    has_many :uses, Use\n  end\nend\n";
    check(RENAME, (NAMES.0, "Sales.GiftCard"), &[("lib/a.ex", moved)]);
}

#[test]
fn relationships_keep_their_attributes() {
    let own = "relationships do
    belongs_to :owner, Shop.User
    has_many :uses, Shop.Use«→, destination_attribute: :gift_card_id»
    has_one :last, Shop.Use, public?: true«→, destination_attribute: :gift_card_id»
    has_many :sorted, Shop.Use do«→
      destination_attribute :gift_card_id»
      sort :day
    end
    has_many :named, Shop.Use do
      destination_attribute :card_id
    end
    has_many :all, Shop.Use, no_attributes?: true
    many_to_many :shops, Shop.Store, join_relationship: :uses
    many_to_many :twins, __MODULE__ do«→
      source_attribute_on_join_resource :gift_card_id»
      destination_attribute_on_join_resource :twin_id
      through Shop.Twin
    end
  end";
    let other = "defmodule Shop.Store do
  use Ash.Resource
  alias Shop.«GiftCard→Voucher»
  relationships do
    has_many :sold, «GiftCard→Voucher»
    many_to_many :cards, «GiftCard→Voucher», through: Shop.Use«→, destination_attribute_on_join_resource: :gift_card_id»
  end
end
";
    let own = resource(SHORT_NAME, own);
    check(RENAME, NAMES, &[("lib/a.ex", &own), ("lib/b.ex", other)]);
}

#[test]
fn queued_jobs_still_find_their_workers() {
    let body = "oban do
    triggers do
      trigger :send_mail_2 do«→
        worker_module_name Shop.GiftCard.AshOban.Worker.SendMail2
        scheduler_module_name Shop.GiftCard.AshOban.Scheduler.SendMail2»
        action :send
      end
      trigger :expire do
        scheduler_cron false
        worker_module_name Shop.GiftCard.AshOban.Worker.Expire
      end
      trigger :renew do
        scheduler_cron false
        worker_module_name «__MODULE__→Shop.GiftCard».RenewWorker
      end
    end
    scheduled_actions do
      schedule :import, \"0 * * * *\"«→, worker_module_name: Shop.GiftCard.AshOban.ActionWorker.Import»
    end
  end";
    let text = resource(&format!(", extensions: [AshOban]{SHORT_NAME}"), body);
    check(RENAME, NAMES, &[("lib/a.ex", &text)]);
}

#[test]
fn extensions_keep_their_names_and_an_unknown_one_is_named() {
    let options = ", data_layer: Ash.DataLayer.Mnesia, extensions: [AshAdmin.Resource, AshPaperTrail.Resource, Own.Search]\
        «→\n\n  admin do\n    name \"GiftCard\"\n  end\n\n  mnesia do\n    table Shop.GiftCard\n  end»";
    let text = resource(&format!("{options}{SHORT_NAME}"), "");
    let domain = "resources do\n  resource Shop.«GiftCard→Voucher».Version\nend\n";

    let told = told(&check(
        RENAME,
        NAMES,
        &[("lib/a.ex", &text), ("lib/b.exs", domain)],
    ));
    assert!(
        matches!(&told[..], [only] if only.contains("Own.Search")),
        "{told:?}"
    );
}

#[test]
fn a_fragment_is_changed_unless_another_resource_has_it_too() {
    let own = resource(", fragments: [Shop.Links]", "");
    let fragment = "defmodule Shop.Links do\n  use Spark.Dsl.Fragment, of: Ash.Resource\n  resource do\n    short_name :card\n  end\n  relationships do\n    has_many :uses, Shop.Use«→, destination_attribute: :gift_card_id»\n  end\nend\n";
    let other = "defmodule Shop.Store do\n  use Ash.Resource, fragments: [Shop.Links]\nend\n";

    let files = [
        ("lib/a.ex", &*own),
        ("lib/b.ex", fragment),
        ("lib/c.ex", other),
    ];
    check(RENAME, NAMES, &files[..2]);
    check_refused(RENAME, NAMES, &files, "shared with other resources");
}

#[test]
fn what_no_option_can_keep_is_refused() {
    let based = "defmodule Shop.GiftCard do\n  use Shop.Resource\nend\n";
    let base = |quoted: &str| {
        format!(
            "defmodule Shop.Resource do\n  defmacro __using__(_) do\n    quote do\n      use Ash.Resource\n      {quoted}\n    end\n  end\nend\n"
        )
    };

    for (text, base, reason) in [
        (
            &*resource(", extensions: [AshEvents.Events]", ""),
            base(""),
            "in every event",
        ),
        (
            &resource(
                "",
                "relationships do\n    has_many :uses, Use, @options\n  end",
            ),
            base(""),
            "`destination_attribute`",
        ),
        (
            based,
            base("relationships do\n        has_many :notes, Note\n      end"),
            "`destination_attribute`",
        ),
        (
            based,
            base("resource do\n        short_name name_of(__MODULE__)\n      end"),
            "`short_name :gift_card`",
        ),
        (
            "defmodule Shop.GiftCard do\n  use AshPostgres.Repo, otp_app: :shop\nend\n",
            base(""),
            "resource_snapshots/gift_card",
        ),
    ] {
        check_refused(
            RENAME,
            NAMES,
            &[("lib/a.ex", text), ("lib/b.ex", &base)],
            reason,
        );
    }
}

#[test]
fn a_domain_keeps_its_trace_name_and_is_refused_when_its_events_are_handled() {
    let names = ("Shop.Sales", "Shop.Orders");
    let domain = "defmodule Shop.«Sales→Orders» do\n  use Ash.Domain«→\n\n  execution do\n    trace_name \"sales\"\n  end»\nend\n";
    let told = told(&check(RENAME, names, &[("lib/a.ex", domain)]));
    assert!(
        matches!(&told[..], [only] if only.contains("[:ash, :orders]")),
        "{told:?}"
    );

    for handler in [
        "summary(\"ash.sales.read.stop.duration\")",
        "attach([:ash, :sales, :read, :stop])",
    ] {
        let files = [("lib/a.ex", domain), ("lib/b.exs", handler)];
        check_refused(RENAME, names, &files, "lib/b.exs uses the telemetry events");
    }
}
