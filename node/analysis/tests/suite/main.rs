//! The analysis on fixtures, on a corpus and with real Mix.

mod corpus;
mod fixtures;
mod mix;
mod robust;
