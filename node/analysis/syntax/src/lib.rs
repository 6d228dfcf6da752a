//! Elixir text as a syntax tree, and what one tree tells: variable scopes, literals, typespecs.

pub mod chunk;
pub mod chunk_splitting;
pub mod doctest;
pub mod literal;
pub mod names;
pub mod scope;
pub mod source_provider;
pub mod splice;
mod syntax;
pub mod typespec;

pub use syntax::*;
