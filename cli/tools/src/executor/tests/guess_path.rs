//! Paths as models write them.

use super::*;

#[test]
fn a_path_that_can_only_mean_one_file_is_that_file() {
    let kit = kit();
    kit.put("lib/shop/cart.ex", "defmodule Shop.Cart do\nend\n");
    kit.put("lib/shop/price.ex", "defmodule Shop.Price do\nend\n");
    kit.put("test/shop/price.ex", "");
    let real = kit.project.path().canonicalize().unwrap();
    let real = format!("{}/lib/shop/cart.ex", real.display());
    for path in [
        "/lib/shop/cart.ex",
        "cart.ex",
        "shop/cart.ex",
        "Shop.Cart",
        &real,
    ] {
        let outcome = kit.run("read_file", json!({ "path": path }));
        let begins = outcome
            .output
            .starts_with("lib/shop/cart.ex lines 1-2 of 2");
        assert!(begins, "{path}: {}", outcome.output);
    }
    let edits = json!([{"old": "end", "new": "  @a 1\nend"}]);
    let outcome = kit.run("edit_file", json!({"path": "cart.ex", "edits": edits}));
    assert_eq!(
        outcome.changes[0].path, "lib/shop/cart.ex",
        "{}",
        outcome.output
    );
    for (path, told) in [
        ("price.ex", "`price.ex` does not exist"),
        ("lib/shop/carts.ex", "the nearest is `lib/shop/cart.ex`"),
        ("/etc/passwd", "it is absolute"),
    ] {
        let outcome = kit.run("read_file", json!({ "path": path }));
        assert!(outcome.output.contains(told), "{path}: {}", outcome.output);
    }
    let all = kit.run("list_files", json!({"path": ""}));
    assert!(all.output.contains("lib/shop/cart.ex"), "{}", all.output);
}
