//! Three nodes as one cluster: what people and operators see of it.

mod harness;
mod joining;
mod operators;
mod relay;
mod upgrade;
