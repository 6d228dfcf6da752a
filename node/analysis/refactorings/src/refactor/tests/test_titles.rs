//! `describe "total/1"` follows the function that its tests are about, and no other of that name.

use super::marked_changes::check;
use super::*;

#[test]
fn a_title_follows_the_function_under_test() {
    let code = "defmodule Shop.Cart do\n  def «total→sum»(a), do: a\nend\ndefmodule Admin.Cart do\n  def total(a), do: a\nend\ndefmodule Invoice do\n  def total(a), do: a\nend\n";
    let (cart, invoice) = ("Shop.Cart.«total→sum»(1)", "Invoice.total(1)");
    let both = format!("{cart} == {invoice}");
    for (module, title, body) in [
        ("Shop.CartTest", "«total→sum»/1", cart),
        ("Shop.CartTest", "«total→sum»/1", "helper()"),
        ("Shop.CartTest", "«total→sum»/1", &both),
        ("Shop.CartTest", "total/1", invoice),
        ("InvoiceTest", "total/1", invoice),
        ("InvoiceTest", "total/1", &both),
        ("InvoiceTest", "total/1", "helper()"),
        ("InvoiceTest", "Shop.Cart.«total→sum»/1", "helper()"),
        ("Admin.CartTest", "Cart.total/1", "Admin.Cart.total(1)"),
        ("CheckoutTest", "«total→sum»/1", cart),
        ("CheckoutTest", "Cart.«total→sum»/1", &both),
        ("CheckoutTest", "art.total/1", cart),
        ("CheckoutTest", "total/1", &both),
        ("CheckoutTest", "total/1", "Library.total(1)"),
        ("CheckoutTest", "total/1", "helper()"),
    ] {
        let test = format!(
            "defmodule {module} do\n  describe \"{title}\" do\n    test \"a\", do: {body}\n  end\nend\n"
        );
        let files = [("lib/a.ex", code), ("test/a_test.exs", &test)];
        check(
            Refactoring::RenameFunction,
            ("Shop.Cart.total/1", "sum"),
            &files,
        );
    }
}
