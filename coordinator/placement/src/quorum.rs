//! The one test of whether a group can work: a majority of its voters answers.

use std::fmt;

use crate::NodeId;

/// How the voters of one group stand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    voters: usize,
    silent: Vec<NodeId>,
}

impl Quorum {
    /// Counts the voters that answer.
    pub fn of<'v>(
        voters: impl IntoIterator<Item = &'v NodeId>,
        answers: impl Fn(NodeId) -> bool,
    ) -> Self {
        let mut silent = Vec::from_iter(voters.into_iter().copied());
        let voters = silent.len();
        silent.retain(|node| !answers(*node));
        silent.sort();
        Self { voters, silent }
    }

    /// How many more voters may fail; below 0, how many have to come back.
    pub fn margin(&self) -> i32 {
        (self.voters - self.silent.len()) as i32 - (self.voters / 2 + 1) as i32
    }

    /// Whether a majority answers.
    pub fn holds(&self) -> bool {
        self.margin() >= 0
    }

    /// The voters that do not answer, in order.
    pub fn silent(&self) -> &[NodeId] {
        &self.silent
    }
}

/// What brings a lost quorum back.
impl fmt::Display for Quorum {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.silent.iter().map(ToString::to_string));
        match -self.margin() {
            1 => write!(formatter, "start {}", names.join(" or ")),
            needed => write!(formatter, "start {needed} of {}", names.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quorum(voters: u64, silent: u64) -> Quorum {
        Quorum::of(&Vec::from_iter((1..=voters).map(NodeId)), |node| {
            node.0 > silent
        })
    }

    #[test]
    fn the_margin_is_what_a_majority_leaves() {
        for (voters, silent, margin) in [
            (0, 0, -1),
            (1, 0, 0),
            (2, 1, -1),
            (3, 0, 1),
            (3, 1, 0),
            (4, 2, -1),
            (5, 0, 2),
            (5, 2, 0),
            (5, 4, -2),
        ] {
            assert_eq!(
                quorum(voters, silent).margin(),
                margin,
                "{silent} of {voters}"
            );
        }
        assert_eq!(quorum(3, 2).to_string(), "start n1 or n2");
        assert_eq!(quorum(3, 3).to_string(), "start 2 of n1, n2, n3");
    }
}
