//! From one place of a block to a later one: what is evaluated between, and whether the way there is sure.

use crate::refactor::evaluation_order::{Obstacle, is_sequence, way};
use crate::refactor::parsed_file::{ParsedFile, Rejection};
use aiex_syntax::{call_name, named_children};
use tree_sitter::Node;

/// Where a journey begins: in a block, behind one of its statements or at its start.
#[derive(Debug, Clone, Copy)]
pub(in crate::refactor) struct Origin<'t> {
    pub(in crate::refactor) block: Node<'t>,
    pub(in crate::refactor) after: Option<Node<'t>>,
}

pub(super) struct Journey<'t> {
    /// What is evaluated on the way.
    pub(super) between: Vec<Node<'t>>,
    /// Why the end may be reached never, often or elsewhere.
    pub(super) obstacle: Option<Obstacle>,
}

/// Follows evaluation to a later place, also into the blocks of `if`, `fn` and the like.
///
/// # Errors
/// When nothing is evaluated there.
pub(super) fn journey<'t>(
    file: &ParsedFile<'_>,
    origin: Origin<'t>,
    to: Node<'t>,
) -> Result<Journey<'t>, Rejection> {
    let mut journey = Journey {
        between: Vec::new(),
        obstacle: None,
    };
    let mut place = to;
    loop {
        let way = way(file, place)?;
        journey.between.extend(way.before);
        journey.obstacle = Obstacle::stricter(journey.obstacle, way.obstacle);
        let Some(block) = way.statement.parent() else {
            return Ok(journey);
        };
        if is_sequence(block) {
            let earlier = named_children(block).into_iter();
            let earlier = earlier.take_while(|statement| *statement != way.statement);
            let is_before = |statement: &Node<'t>| {
                let after = origin.after.filter(|_| block == origin.block);
                after.is_some_and(|after| statement.start_byte() <= after.start_byte())
            };
            journey.between.extend(earlier.skip_while(is_before));
        }
        if block == origin.block {
            return Ok(journey);
        }
        let mut owners = std::iter::successors(Some(block), Node::parent);
        let owner =
            owners.find(|above| matches!(above.kind(), "call" | "anonymous_function" | "block"));
        let Some(owner) = owner else {
            return Ok(journey);
        };
        journey.obstacle = Obstacle::stricter(journey.obstacle, obstacle(file, owner));
        place = owner;
    }
}

/// What a block does with the code in it.
fn obstacle(file: &ParsedFile<'_>, owner: Node<'_>) -> Option<Obstacle> {
    if owner.kind() == "block" {
        return None;
    }
    let Some(name) = call_name(owner, file.text) else {
        return Some(Obstacle::elsewhere(
            "it is inside an anonymous function, which runs only when called",
        ));
    };
    Some(match name {
        "if" | "unless" | "case" | "cond" | "with" => {
            Obstacle::perhaps(format!("it is in a branch of `{name}`, which may not run"))
        }
        "for" => Obstacle::perhaps("`for` may run the expression many times or never"),
        "try" => Obstacle::perhaps("it is inside a `try`, which may rescue what it raises"),
        "receive" => Obstacle::perhaps("it comes after a `receive`, which blocks"),
        _ => Obstacle::elsewhere(format!("it is inside the block of the macro `{name}`")),
    })
}
