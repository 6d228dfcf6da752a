//! People's own tools ask models through a node: real SDKs, real node, scripted provider.

mod assistants;
mod bad_input;
mod budgets;
mod client;
mod egress_guard;
mod embeddings;
mod harness;
mod open_files;
mod sdk_matrix;
mod stops;
mod streams;
mod team;
mod work_per_call;
