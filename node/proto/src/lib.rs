//! The client contract: messages, services and the error codes both sides agree on.
//!
//! Generated from `proto/aiex/v1/*.proto` without `protoc`. This crate holds no behaviour beyond the
//! error-code table in [`code`] and the differences of file lists; conversions to and from domain types live with the crates that own them.

pub mod code;
pub mod conflicts;
mod fault_tolerance;
mod file_list;
mod task_words;

/// Version 1 of the contract.
#[allow(clippy::all, clippy::pedantic, unreachable_pub)]
pub mod v1 {
    tonic::include_proto!("aiex.v1");
}

/// What nodes say to each other on behalf of clients; not part of the contract.
pub mod peer {
    /// Version 1 of it.
    #[allow(clippy::all, clippy::pedantic, unreachable_pub)]
    pub mod v1 {
        tonic::include_proto!("aiex.peer.v1");
    }
}

/// The KMS v2 contract of Kubernetes.
#[allow(clippy::all, clippy::pedantic, unreachable_pub)]
pub mod kms {
    tonic::include_proto!("v2");
}

/// The encoded file descriptors of the contract, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/aiex.v1.bin"));

/// How many bytes a message takes on the wire.
pub fn encoded_bytes(message: &impl prost::Message) -> usize {
    message.encoded_len()
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
