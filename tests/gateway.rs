//! People's own tools ask models through a node: real SDKs, real node, scripted provider.

mod assistants;
mod aws_role;
mod bad_input;
mod budget_subjects;
mod budgets;
mod client;
mod egress_guard;
mod embeddings;
mod harness;
mod open_files;
mod overload;
mod plain_turns;
mod priced_fields;
mod provider_keys;
mod sdk_matrix;
mod stops;
mod streams;
mod team;
mod token_calibration;
mod work_per_call;
