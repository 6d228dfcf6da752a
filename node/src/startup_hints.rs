//! What a person can do about a start that failed.

use crate::first_token::Unwritable;
use crate::restore::KeyNotTaken;

/// What to do about a certificate that cannot be used.
pub(crate) const CERTIFICATE_HINT: &str =
    "node.tls_certificate and node.tls_key must name readable PEM files that belong together";

/// True when a service manager should not start the node again.
pub(crate) fn needs_operator(error: &anyhow::Error) -> bool {
    use aiex_coordinator::Error as E;
    matches!(
        error.downcast_ref(),
        Some(E::ClusterExists { .. } | E::Cloned { .. } | E::Removed { .. })
    ) || is_bad_certificate(error)
}

fn is_bad_certificate(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(aiex_api::Error::Tls(_)))
}

/// What a person can do about a failed start, by what failed.
pub(crate) fn of(error: &anyhow::Error) -> &'static str {
    use aiex_coordinator::Error as E;
    // RocksDB tells it in words only
    if format!("{error:#}").contains("Too many open files") {
        return aiex_llm::OPEN_FILES_HINT;
    }
    if error.chain().any(|cause| cause.is::<Unwritable>()) {
        return "name a writable file with --bootstrap-token-file; the next start creates the token";
    }
    if error.chain().any(|cause| {
        matches!(
            cause.downcast_ref(),
            Some(aiex_security::Error::KeyService(_))
        )
    }) {
        return "check cluster.kms_socket, and the log of the KMS plugin";
    }
    if is_bad_certificate(error) {
        return CERTIFICATE_HINT;
    }
    if error.is::<KeyNotTaken>() {
        return "--restore fills an empty directory, and --restore-key names a copy of keys/master.key of the cluster that was backed up (docs/operations.md)";
    }
    let cluster = error.chain().find_map(|cause| cause.downcast_ref::<E>());
    match cluster {
        Some(E::DataDirectory(aiex_coordinator::StorageError::Locked { .. })) => {
            return "a data directory belongs to one running node; name another with --data-dir";
        }
        Some(E::DataDirectory(aiex_coordinator::StorageError::ReadOnly { .. })) => {
            return "check its owner, its mode and whether its file system is mounted read-only, or name another with --data-dir";
        }
        Some(E::Storage { .. }) => return "check node.data_dir and the space left on its disk",
        Some(E::NotAdmitted { .. } | E::NoWayBack) => {
            return aiex_coordinator::JOIN_HINT;
        }
        Some(E::ClusterExists { .. }) => {
            return "check --data-dir. After a lost disk, add --join with a member's peer address, or --restore a backup. For a new cluster, stop the old nodes and move the token file away";
        }
        Some(E::Cloned { .. }) => {
            return "give this node an empty data directory and --join; it then gets its own id";
        }
        Some(E::Removed { .. }) => {
            return "its data directory still holds encrypted data and the master key; delete it. With an empty data directory and --join, the node joins under a new id";
        }
        Some(E::DataDirectory(aiex_coordinator::StorageError::Format { .. })) => {
            return "start the release that wrote it (docs/upgrading.md), or name another directory with --data-dir";
        }
        Some(E::Backup { .. }) => {
            return "the cluster that was backed up is unaffected; see docs/operations.md for how to restore";
        }
        Some(E::Port { .. }) => {
            return "choose another address in [cluster], or port 0 for any free port";
        }
        _ => {}
    }
    let io = error
        .chain()
        .find_map(|cause| cause.downcast_ref::<std::io::Error>());
    match io.map(std::io::Error::kind) {
        Some(std::io::ErrorKind::AddrInUse) => {
            "another process listens there; choose another address with --client-address or --operations-address (port 0 picks a free port)"
        }
        Some(std::io::ErrorKind::PermissionDenied) => {
            "check the owner and the mode of the data directory, and ports below 1024"
        }
        _ => "see the lines above and docs/configuration.md",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_node_says_what_is_left_on_its_disk() {
        let node = aiex_coordinator::NodeId(3);
        let error = anyhow::Error::new(aiex_coordinator::Error::Removed { node }).context("fatal");
        assert!(of(&error).contains("master key; delete it"));
    }
}
