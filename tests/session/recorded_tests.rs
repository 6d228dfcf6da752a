//! Tests that record what code gives today hold on another machine, too.

use crate::session::harness::World;
use aiex_tests::{copy_tree, run_to_end};
use anyhow::{Result, ensure};
use std::process::Command;

/// Beside ordinary functions, those whose values a machine or a moment decides.
const PLACES: &str = r#"defmodule Shop.Places do
  @built Date.utc_today().year
  @root Path.expand("../..", __DIR__)
  @elixir System.version()
  @address System.get_env("SHOP_ADDRESS", "http://localhost")

  def template(name), do: Application.app_dir(:shop, "priv/" <> name)
  def settings(name), do: Path.expand("~/" <> name)
  def scratch(name), do: Path.join(System.tmp_dir!(), name)
  def footer(name), do: "© #{@built} #{name}"
  def root, do: @root
  def agent, do: "shop/#{Application.spec(:shop, :vsn)} (#{@elixir})"
  def address(path), do: @address <> path
  def workers(n) when is_integer(n), do: n * System.schedulers_online()
  def local(hour) when hour in 0..23, do: :calendar.universal_time_to_local_time({{2024, 2, 29}, {hour, 0, 0}})

  def price(cents) when is_integer(cents) and cents < 0, do: {:error, :negative}
  def price(cents) when is_integer(cents), do: {:ok, div(cents, 100), rem(cents, 100)}
  def slug(text) when is_binary(text), do: text |> String.downcase() |> String.replace(" ", "-")
end
"#;

#[test]
fn generated_tests_hold_nothing_of_this_machine() -> Result<()> {
    let world = World::shop()?;
    world.write("lib/shop/places.ex", PLACES)?;
    let ran = world.run(&["create", "tests", "Shop.Places", "--yes"])?;
    let said = ran.expect(0)?;
    ensure!(said.contains("depend on this machine"), "{said}");
    let path = "test/shop/places_test.exs";
    let tests = world.read(path)?;
    for ordinary in ["Places.price(", "Places.slug("] {
        ensure!(tests.contains(ordinary), "no {ordinary} in\n{tests}");
    }
    let away = world.home.path().join("away/shop");
    copy_tree(&world.project, &away)?;
    let home = world.home.path().join("away/home");
    std::fs::create_dir(&home)?;
    let mut mix = Command::new("mix");
    mix.args(["test", path]).current_dir(&away);
    let variables = [
        ("TZ", "Asia/Kolkata"),
        ("USER", "somebody"),
        ("LOGNAME", "somebody"),
        ("SHOP_ADDRESS", "https://shop.example"),
        ("ELIXIR_ERL_OPTIONS", "+S 7:7"),
    ];
    mix.envs(variables).env("HOME", &home).env("TMPDIR", &home);
    run_to_end(&mut mix)?.expect(0)?;
    Ok(())
}
