//! A renamed Ecto repo keeps its migrations and the names of its telemetry events.

use super::marked_changes::{check, check_refused};
use super::*;

const RENAME: Refactoring = Refactoring::RenameModule;
const NAMES: (&str, &str) = ("Shop.Repo", "Shop.Store");
const REPO: (&str, &str) = (
    "lib/shop/«repo→store».ex",
    "defmodule Shop.«Repo→Store» do\n  use Ecto.Repo,\n    otp_app: :shop,\n    adapter: Ecto.Adapters.Postgres\nend\n",
);
const MIGRATION: (&str, &str) = (
    "priv/repo/migrations/1_orders.exs",
    "defmodule Shop.Repo.Migrations.Orders do\nend\n",
);

#[test]
fn the_configuration_names_the_folder_of_the_migrations() {
    for config in [
        "import Config\nconfig :shop, Shop.«Repo→Store», database: \"a\"«→, priv: \"priv/repo\"»\n",
        "import Config\nconfig :shop, Shop.«Repo→Store»,\n  database: \"a\"«→,\n  priv: \"priv/repo\"» # why\n",
        "import Config\n\nconfig :shop,\n  ecto_repos: [Shop.«Repo→Store»] # all«→\n\nconfig :shop, Shop.Store, priv: \"priv/repo\"»\n\nimport_config \"dev.exs\"\n",
        // What an environment sets comes later, and wins.
        "import Config«→\n\nconfig :shop, Shop.Store, priv: \"priv/repo\"»\nimport_config \"dev.exs\"\nconfig :shop, Shop.«Repo→Store», database: \"a\"\n",
        "import Config«→\n\nconfig :shop, Shop.Store, priv: \"priv/repo\"»\nif a() do\n  config :shop, Shop.«Repo→Store», priv: \"db\"\nend\n",
        "import Config\nconfig :shop, Shop.«Repo→Store», priv: \"db\"\n",
    ] {
        let files = [REPO, MIGRATION, ("config/config.exs", config)];
        let plan = check(RENAME, NAMES, &files);
        let mut warnings = plan.warnings.iter();
        assert!(warnings.all(|it| it.path != MIGRATION.0), "{plan:?}");
    }
}

#[test]
fn an_umbrella_has_its_configuration_at_the_root() {
    let config = "import Config\nconfig :shop, Shop.«Repo→Store», a: 1«→, priv: \"priv/repo\"»\n";
    let path = format!("apps/shop/{}", REPO.0);
    check(
        RENAME,
        NAMES,
        &[(&path, REPO.1), ("config/config.exs", config)],
    );
}

#[test]
fn the_same_last_part_finds_the_same_folder() {
    let repo = "defmodule «Shop→Store».Repo do\n  use Ecto.Repo, otp_app: :shop\nend\n";
    let config = "import Config\nconfig :shop, «Shop→Store».Repo, database: \"a\"\n";
    let files = [
        ("lib/«shop→store»/repo.ex", repo),
        ("config/config.exs", config),
        MIGRATION,
    ];
    check(RENAME, ("Shop.Repo", "Store.Repo"), &files);
}

#[test]
fn events_keep_the_names_that_the_project_listens_to() {
    let config = "import Config\nconfig :shop, Shop.«Repo→Store», priv: \"db\"«→, telemetry_prefix: [:shop, :repo]»\n";
    for listener in [
        "summary(\"shop.repo.query.total_time\")",
        "attach(\"id\", [\n  :shop,\n  :repo, :query], &f/4, nil)",
        "OpentelemetryEcto.setup([:shop, :repo])",
    ] {
        let files = [REPO, ("config/config.exs", config), ("lib/t.ex", listener)];
        check(RENAME, NAMES, &files);
    }
}

#[test]
fn aliases_of_mix_follow_the_repo() {
    let mix = "[a: [\"ecto.migrate -r Shop.«Repo→Store»\", \"ecto.drop --repo Shop.«Repo→Store»\", \"run priv/repo/seeds.exs\"]]";
    let config = "import Config\nconfig :shop, Shop.«Repo→Store», priv: \"db\"\n";
    let files = [REPO, ("config/config.exs", config), ("mix.exs", mix)];
    check(RENAME, NAMES, &files);
}

#[test]
fn without_a_configuration_only_a_repo_without_migrations_is_renamed() {
    check(RENAME, NAMES, &[REPO]);
    let reason = "Ecto derives `priv: \"priv/repo\"` from this name";
    check_refused(RENAME, NAMES, &[REPO, MIGRATION], reason);
    let helper = "Application.put_env(:shop, Shop.«Repo→Store», priv: \"priv/repo\")";
    let helper = ("test/test_helper.exs", helper);
    check(RENAME, NAMES, &[REPO, MIGRATION, helper]);
}
