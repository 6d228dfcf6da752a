//! Template files under renames: what the code of the project calls there changes, every other byte stays.

use super::*;

const PAGE: &str = "<!doctype html>\n<br><p>card Ui.card é {card}</p>\n<.«old» :if={@a} b='<.card>' c=\"{card(1)}\">\n  <script>card({a: 1})</script>\n  <Ui.«old» /><%= for i <- «old»(@x) do %>{i |> «old»()}<% end %>\n  <%!-- <.card /> --%><odd @click=[x]\n</.«old»>\n</nonsense>";

#[test]
fn functions_are_renamed_in_template_files() {
    let ui = "defmodule ShopWeb.Ui do\n  def «old»(assigns), do: assigns\nend\n";
    let web = "defmodule ShopWeb do\n  defmacro __using__(_) do\n    quote do\n      import ShopWeb.Ui\n      alias ShopWeb.Ui\n    end\n  end\nend\n";
    let html = "defmodule ShopWeb.PageHTML do\n  use ShopWeb\n  embed_templates \"page_html/*\"\n  def f(a), do: «old»(a)\nend\n";
    let other = "defmodule ShopWeb.OtherHTML do\n  embed_templates \"other/*\"\n  def card(a), do: a\nend\n";
    let marked = [
        ("lib/shop_web.ex", web),
        ("lib/shop_web/ui.ex", ui),
        ("lib/shop_web/page_html.ex", html),
        ("lib/shop_web/page_html/show.html.heex", PAGE),
        ("lib/shop_web/other.ex", other),
        ("lib/shop_web/other/show.html.heex", "<.card />"),
        ("lib/nobody.html.heex", "<.card />"),
    ];
    let marked: Vec<(&str, String)> = marked
        .iter()
        .map(|(path, text)| (*path, (*text).to_owned()))
        .collect();
    let before: Sources = marked
        .iter()
        .map(|(path, text)| ((*path).to_owned(), text.replace("«old»", "card")))
        .collect();
    let (after, plan) =
        renamed(&before, "ShopWeb.Ui.card/1", "panel").unwrap_or_else(|error| panic!("{error}"));
    for (path, text) in &marked {
        assert_eq!(after[*path], text.replace("«old»", "panel"), "{path}");
    }
    let left: Vec<&str> = plan
        .warnings
        .iter()
        .map(|warning| warning.path.as_str())
        .collect();
    assert_eq!(left, ["lib/nobody.html.heex"]);
}

/// Renames a module and gives the files by their new paths.
fn moved(files: &[(&str, &str)], old: &str, new: &str) -> Result<Sources, Error> {
    let before = sources(files);
    let request = Request {
        operation: Refactoring::RenameModule,
        target: old.to_owned(),
        name: new.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&before), &before, &request)?;
    let mut after = before;
    for edit in &plan.edits {
        let text = after.remove(&edit.path).expect("a known file");
        let path = edit.moved_to.as_ref().unwrap_or(&edit.path);
        after.insert(
            path.clone(),
            apply(&text, &edit.splices).expect("splices fit"),
        );
    }
    Ok(after)
}

#[test]
fn modules_are_renamed_in_template_files() {
    let page =
        "<br>Shop.Cart Cart.list\n<Cart.list a={Shop.Cart.f(Cart)} b={%Cart.Item{}} /></Cart.list>";
    let html = "defmodule W.PageHTML do\n  alias Shop.Cart\n  embed_templates \"pages/*\"\nend\n";
    let files = [
        (
            "lib/shop/cart.ex",
            "defmodule Shop.Cart do\n  defmodule Item do\n  end\nend\n",
        ),
        ("lib/w/page_html.ex", html),
        ("lib/w/pages/show.html.heex", page),
    ];
    let after = moved(&files, "Shop.Cart", "Shop.Basket").unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        after["lib/w/pages/show.html.heex"],
        "<br>Shop.Cart Cart.list\n<Basket.list a={Shop.Basket.f(Basket)} b={%Basket.Item{}} /></Basket.list>"
    );
    // The templates are found from where the module's file stands.
    let after =
        moved(&files, "W.PageHTML", "W.Pages.HomeHTML").unwrap_or_else(|error| panic!("{error}"));
    assert!(
        after.contains_key("lib/w/page_html.ex")
            && after.contains_key("lib/w/pages/show.html.heex")
    );
}

#[test]
fn templates_that_are_found_by_name_move_with_their_module() {
    let files = [
        ("lib/w/views/page_view.ex", "defmodule W.PageView do\nend\n"),
        ("lib/w/templates/page/show.html.heex", "a"),
        ("lib/w/live/cart_live.ex", "defmodule W.CartLive do\nend\n"),
        ("lib/w/live/cart_live.html.heex", "a"),
        // Other files of these names do not hold them back.
        (
            "test/w/read_test.exs",
            "File.read!(\"other/show.html.heex\")\nFile.read!(\"other/cart_live.ex\")",
        ),
    ];
    for (old, new, path) in [
        (
            "W.PageView",
            "W.HomeView",
            "lib/w/templates/home/show.html.heex",
        ),
        (
            "W.CartLive",
            "W.BasketLive",
            "lib/w/live/basket_live.html.heex",
        ),
    ] {
        let after = moved(&files, old, new).unwrap_or_else(|error| panic!("{error}"));
        assert!(after.contains_key(path), "{:?}", after.keys());
    }
    let refused = moved(&files, "W.PageView", "W.Home").expect_err("no view any more");
    assert!(
        refused
            .to_string()
            .contains("found by the name of its view"),
        "{refused}"
    );
}
