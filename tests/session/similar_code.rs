//! Near copies of a function: in the findings, in an explanation and in a prompt.

use crate::session::harness::{World, check_has};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};

const SHIPPING: &str = "defmodule Shop.Road do
  def freight(parcels, options) do
    rate = Keyword.get(options, :rate, 19)
    net = parcels |> Enum.reject(& &1.free?) |> Enum.map(&(&1.grams * &1.count)) |> Enum.sum()
    if net > 0, do: {:ok, net + div(net * rate, 100)}, else: {:error, :nothing_to_carry}
  end
end
";

#[test]
fn a_near_copy_is_found_explained_and_only_named_in_a_prompt() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([Step::text("By weight.")]))?;
    world.write("lib/shop/road.ex", SHIPPING)?;
    world.write(
        "lib/shop/sea.ex",
        SHIPPING.replace("Road", "Sea").replace("net", "sum"),
    )?;
    let found = world.run(&["analyze", "code", "lib", "--findings"])?;
    check_has(
        found.expect(0)?,
        &[
            "lib/shop/sea.ex:2",
            "near copy of Shop.Road.freight/2",
            "[similar_function]",
        ],
    )?;
    let explained = world.run(&["explain", "code", "Shop.Road.freight/2"])?;
    check_has(
        explained.expect(0)?,
        &["Similar functions", "Shop.Sea.freight/2"],
    )?;
    world
        .ask(&["how is `freight` computed for parcels?"])?
        .expect(0)?;
    let prompt = serde_json::to_string(&world.requests())?;
    ensure!(prompt.matches("nothing_to_carry").count() == 1, "{prompt}");
    check_has(&prompt, &["is a near copy of Shop."])
}
