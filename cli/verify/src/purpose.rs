//! What a verdict is for, and what follows from that.

/// The question that a verdict answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VerdictPurpose {
    /// Checks an edit in a turn. The turn's last check follows, so some tests may be left for it.
    Edit,
    /// Checks all the work of a turn, at its end or before a commit.
    LastCheck,
    /// Checks a refactoring, which is reverted unless it passes, and which may rename tests.
    Refactoring,
    /// Checks a change for the command line, a review, the hook or the tool `verify`.
    Request,
    /// Checks the whole tree with every step. No failure is excused by the base.
    Suite,
    /// Asks only what `mix test` asks: whether the project compiles and its tests pass.
    Tests,
    /// Checks the result of a task.
    Delivery,
}

impl VerdictPurpose {
    /// Returns true if no later verdict would confirm this one, so that it must not rely on a warm VM.
    pub const fn needs_new_vm(self) -> bool {
        match self {
            Self::LastCheck | Self::Refactoring | Self::Delivery => true,
            Self::Edit | Self::Request | Self::Suite | Self::Tests => false,
        }
    }

    /// Returns true if the verdict is about the tree and not about a change, so that every failure counts.
    pub const fn counts_every_failure(self) -> bool {
        match self {
            Self::Suite | Self::Tests | Self::Delivery => true,
            Self::Edit | Self::LastCheck | Self::Refactoring | Self::Request => false,
        }
    }
}
