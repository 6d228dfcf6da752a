//! Who asks for a verdict, and what follows from that.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VerdictPurpose {
    /// Of an edit in a turn; the last check follows, so tests may be left for it.
    Edit,
    LastCheck,
    /// It is put back unless it passes, and may rename tests.
    Refactoring,
    /// The command line, a review, the tool `verify`, an edit that no last check follows.
    Request,
    /// `verify changes --all`.
    WholeSuite,
    /// A task's result.
    Delivery,
}

impl VerdictPurpose {
    /// Nothing comes after these that would confirm them.
    pub const fn needs_new_vm(self) -> bool {
        match self {
            Self::LastCheck | Self::Refactoring | Self::Delivery => true,
            Self::Edit | Self::Request | Self::WholeSuite => false,
        }
    }

    /// Every test file runs, and every failure counts.
    pub const fn is_absolute(self) -> bool {
        match self {
            Self::WholeSuite | Self::Delivery => true,
            Self::Edit | Self::LastCheck | Self::Refactoring | Self::Request => false,
        }
    }
}
