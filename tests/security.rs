//! Audit, sign-on, policy, redaction and keys, with real programs and with judges that we did not write.

mod audit_log;
mod conflicts;
mod console;
mod doors;
mod every_route;
mod harness;
mod incremental_backup;
mod key_rotation;
mod policy;
mod redaction;
mod refusals;
mod setters;
mod shard_split;
mod shared_forks;
mod sign_on;
mod templates;
mod workers;
