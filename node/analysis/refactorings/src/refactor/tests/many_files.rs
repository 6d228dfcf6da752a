//! A rename has no limit of files.

use super::marked_changes::check;
use super::*;

const FILES: usize = 1_500;

#[test]
fn a_callback_is_renamed_in_every_implementation() {
    let behaviour = "defmodule Step do\n  @callback «run_it→apply_it»(term) :: term\n  def «run_it→apply_it»(x), do: x\nend\n";
    let step = |at: usize| {
        let text = format!(
            "defmodule S{at}.Step do\n  @behaviour Step\n  def «run_it→apply_it»(x), do: Step.«run_it→apply_it»(x)\nend\n"
        );
        (format!("lib/s{at}.ex"), text)
    };
    let steps: Vec<(String, String)> = (0..FILES).map(step).collect();
    let mut files: Vec<(&str, &str)> = steps.iter().map(|(p, t)| (&**p, &**t)).collect();
    files.push(("lib/step.ex", behaviour));
    check(
        Refactoring::RenameFunction,
        ("Step.run_it/1", "apply_it"),
        &files,
    );
}

#[test]
fn a_module_is_renamed_in_every_caller() {
    let caller = |at: usize| {
        let text = format!("defmodule P{at} do\n  def all, do: «Shop→Store».Cart.all({at})\nend\n");
        (format!("lib/p{at}.ex"), text)
    };
    let callers: Vec<(String, String)> = (0..FILES).map(caller).collect();
    let mut files: Vec<(&str, &str)> = callers.iter().map(|(p, t)| (&**p, &**t)).collect();
    files.push(("lib/cart.ex", "defmodule «Shop→Store».Cart do\nend\n"));
    check(
        Refactoring::RenameModule,
        ("Shop.Cart", "Store.Cart"),
        &files,
    );
}
