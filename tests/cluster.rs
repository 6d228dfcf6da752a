//! Several nodes as one cluster: what people and operators see of it.

mod five_replicas;
mod founding;
mod harness;
mod inspection;
mod joining;
mod lost_shard;
mod note_stream;
mod operators;
mod recovery;
mod relay;
mod stale_survivor;
mod upgrade;
