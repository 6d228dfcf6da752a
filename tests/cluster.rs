//! Three nodes as one cluster: what people and operators see of it.

mod founding;
mod harness;
mod inspection;
mod joining;
mod note_stream;
mod operators;
mod recovery;
mod relay;
mod upgrade;
