//! The top-level modules of the command line form no import cycle.

use crate::tidy::repository::{read, tracked_files};
use anyhow::Result;
use std::collections::BTreeSet;

#[test]
fn imports_form_no_cycle() -> Result<()> {
    let mut imports = BTreeSet::new();
    for name in tracked_files()? {
        let Some(path) = name
            .strip_prefix("cli/src/")
            .and_then(|it| it.strip_suffix(".rs"))
        else {
            continue;
        };
        if path.split('/').any(|part| part == "tests") {
            continue;
        }
        let text = read(&name)?;
        let code = text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or(&text);
        for rest in code.split("crate::").skip(1) {
            let list = rest.strip_prefix('{').and_then(|it| it.split(';').next());
            for target in list.unwrap_or(first_word(rest)).split(',') {
                imports.insert([path, target.trim()].map(|it| first_word(it).to_owned()));
            }
        }
    }
    assert!(imports.contains(&["commands", "args"].map(str::to_owned)));
    // An import that none leads to, or that leads to none, is in no cycle.
    loop {
        let before = imports.clone();
        imports.retain(|[from, to]| {
            from != to
                && before.iter().any(|it| it[1] == *from)
                && before.iter().any(|it| it[0] == *to)
        });
        if imports == before {
            break;
        }
    }
    assert!(
        imports.is_empty(),
        "these imports form a cycle: {imports:?}"
    );
    Ok(())
}

fn first_word(text: &str) -> &str {
    text.split(|it: char| !it.is_alphanumeric() && it != '_')
        .next()
        .unwrap_or(text)
}
