//! How well a ranking did.

/// Hits that somebody looks at.
pub const RANK_MAX: usize = 10;

/// Sums over questions.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Standing {
    pub questions: usize,
    reciprocal: f64,
    first: usize,
    found: usize,
}

impl Standing {
    /// Counts the place of the first right hit, from 0; `None` when it is not among the first ten.
    pub fn add(&mut self, rank: Option<usize>) {
        self.questions += 1;
        if let Some(rank) = rank.filter(|rank| *rank < RANK_MAX) {
            self.reciprocal += 1.0 / (rank + 1) as f64;
            self.first += usize::from(rank == 0);
            self.found += 1;
        }
    }

    /// The mean reciprocal rank (MRR@10).
    pub fn mean_reciprocal_rank(&self) -> f64 {
        self.reciprocal / self.questions.max(1) as f64
    }

    /// The share of questions whose answer comes first.
    pub fn first_share(&self) -> f64 {
        self.first as f64 / self.questions.max(1) as f64
    }

    /// The share of questions whose answer is among the first ten.
    pub fn found_share(&self) -> f64 {
        self.found as f64 / self.questions.max(1) as f64
    }

    /// Adds the questions of another.
    pub fn join(&mut self, other: &Self) {
        self.questions += other.questions;
        self.reciprocal += other.reciprocal;
        self.first += other.first;
        self.found += other.found;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_hits_count_less() {
        let mut standing = Standing::default();
        for rank in [Some(0), Some(1), Some(10), None] {
            standing.add(rank);
        }
        let figures = (
            standing.mean_reciprocal_rank(),
            standing.first_share(),
            standing.found_share(),
        );
        assert_eq!(figures, (0.375, 0.25, 0.5));
    }
}
