//! What a request wants gone, as opposed to the place from which it should go.

use crate::names_in_text::plain;
use crate::small_model::request_intent::{CHANGING, REMOVING, is_among, orders};

/// Prepositions and conjunctions: what follows is a place, a replacement or a reason.
const ENDS_OBJECT: &str = "after as at because before by for from if in inside into of on since so that to when where which with within";
/// The name follows their preposition, as in "the route for /cart".
const NAMED_LATER: [&str; 3] = ["definition", "route", "routes"];

/// Returns the objects of the verbs that remove or rename: "the rounding" of "Remove the rounding from total/1".
pub(super) fn removed_names(request: &str) -> String {
    let is_verb = |word: &str| is_among(&CHANGING, word) || is_among(&REMOVING, word);
    let mut names = Vec::new();
    for order in orders(request, &REMOVING) {
        // a verb counts only at the start of a clause: "delete" and "update" also name functions
        let clauses = order.chunk_by(|before, word| !(starts_item(before) && is_verb(word)));
        for clause in clauses.filter(|clause| is_among(&REMOVING, clause[0])) {
            names.extend(objects(&clause[1..]));
        }
    }
    names.retain(|word| !word.ends_with("'s"));
    names.join(" ")
}

/// After a preposition, an item is another object only if it repeats it: "a/1 to b/1 and c/1 to d/1".
fn objects<'t>(words: &[&'t str]) -> Vec<&'t str> {
    let mut objects = Vec::new();
    let mut first_ending = None;
    for item in words.split_inclusive(|word| starts_item(word)) {
        let end = object_end(item);
        let ending = item.get(end).copied();
        if first_ending.is_none() || first_ending == ending {
            objects.extend(&item[..end]);
            first_ending = ending;
        }
    }
    objects
}

fn object_end(item: &[&str]) -> usize {
    let ends_at = |at: &usize| {
        let is_named_later = item[..*at]
            .last()
            .is_some_and(|it| NAMED_LATER.contains(it));
        !is_named_later && ENDS_OBJECT.split(' ').any(|it| it == item[*at])
    };
    (0..item.len()).find(ends_at).unwrap_or(item.len())
}

fn starts_item(word: &str) -> bool {
    word.ends_with(',') || is_among(&["also", "and", "then"], plain(word))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::names_in_text::mentions;

    #[test]
    fn only_the_object_of_the_verb_is_removed() {
        for (request, is_removed) in [
            ("Remove total/1", true),
            ("Please delete the unused function `total` from A.", true),
            ("Remove a/1, b/1 and total/1 in lib/a.ex", true),
            ("Remove update/2 and total/1", true),
            ("Remove the definition of total/1", true),
            ("Rename a/1 to b/1 and total/1 to sum/1", true),
            ("Replace A.total/1 with sum/1", true),
            ("Remove the rounding from a/1, then inline total/1", true),
            ("Remove the rounding from total/1", false),
            ("Remove the rounding from a/1 and total/1", false),
            ("Remove the rounding from a/1 and total/1 in A", false),
            ("Remove total/1's rounding", false),
            ("Replace the loop in total/1", false),
            ("Move the check into total/1", false),
            ("Inline a/1 into total/1", false),
            ("Remove a/1 and fix total/1", false),
            ("Remove a/1, because total/1 does the same", false),
            ("Do not remove total/1", false),
            ("Remove", false),
        ] {
            let names = removed_names(request);
            assert_eq!(mentions(&names, "total"), is_removed, "{request}");
        }
    }
}
