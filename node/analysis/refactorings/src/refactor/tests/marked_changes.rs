//! Projects that show their change in place: `«before→after»`, in a text or in a path.

use super::*;

/// One side of every mark.
fn side(marked: &str, is_after: bool) -> String {
    let mut parts = marked.split('«');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (change, rest) = part.split_once('»').expect("a closed mark");
        let (before, after) = change.split_once('→').expect("two sides");
        text.push_str(if is_after { after } else { before });
        text.push_str(rest);
    }
    text
}

fn project(marked: &[(&str, &str)], is_after: bool) -> Sources {
    let file = |(path, text): &(&str, &str)| (side(path, is_after), side(text, is_after));
    marked.iter().map(file).collect()
}

/// The plan for the project as it is before.
pub(super) fn planned(
    operation: Refactoring,
    (target, name): (&str, &str),
    marked: &[(&str, &str)],
) -> Result<Plan, Error> {
    let before = project(marked, false);
    let request = Request {
        operation,
        target: target.to_owned(),
        name: name.to_owned(),
        mentions: false,
    };
    plan(&graph(&before), &before, &request)
}

/// The marked changes are made, and no others. A file that is made is left out.
pub(super) fn check(operation: Refactoring, names: (&str, &str), marked: &[(&str, &str)]) -> Plan {
    let plan = planned(operation, names, marked).unwrap_or_else(|e| panic!("{marked:?}: {e}"));
    let mut after = project(marked, false);
    for edit in plan.edits.iter().filter(|edit| !edit.is_new()) {
        let text = after.remove(&edit.path).expect("a known file");
        let path = edit.moved_to.as_ref().unwrap_or(&edit.path);
        let text = apply(&text, &edit.splices).expect("splices fit");
        after.insert(path.clone(), text);
    }
    let expected = project(marked, true);
    assert!(after.keys().eq(expected.keys()), "{:?}", after.keys());
    for (path, text) in &expected {
        assert_eq!(after[path], *text, "{path}");
    }
    plan
}

/// The refusal, followed by its hint, says this.
pub(super) fn check_refused(
    operation: Refactoring,
    names: (&str, &str),
    marked: &[(&str, &str)],
    expected: &str,
) {
    let error = planned(operation, names, marked).expect_err(expected);
    let told = format!("{error}; {}", error.hint());
    assert!(told.contains(expected), "{told}");
}

/// The warnings that can change what the program does.
pub(super) fn told(plan: &Plan) -> Vec<String> {
    let weighty = plan.warnings.iter().filter(|it| it.weight == Weight::Code);
    let lines = weighty.map(|it| format!("{}:{}: {}", it.path, it.line, it.message));
    lines.collect()
}
