//! Tells the person how to get the best sandbox, based on why its probes failed.

use crate::Tier;

/// The phrases that bubblewrap prints when it is not allowed to create or use a user namespace.
const NO_NAMESPACES: [&str; 4] = [
    "RTM_NEWADDR",
    "uid map",
    "new namespace",
    "unprivileged user namespace",
];

const ALLOW_NAMESPACES: &str = "bubblewrap may not use user namespaces. On Ubuntu 24.04 AppArmor forbids them; allow them with: \
    sudo apt install apparmor-profiles && \
    sudo install -m 644 /usr/share/apparmor/extra-profiles/bwrap-userns-restrict /etc/apparmor.d/ && \
    sudo apparmor_parser -r /etc/apparmor.d/bwrap-userns-restrict. \
    In a container, its runtime has to allow user namespaces";

/// Returns the advice for the best tier, which has `failed`. `note` says why, and is searched only for bubblewrap's own
/// messages.
pub(crate) fn remedy(failed: Tier, has_bubblewrap: bool, note: &str) -> &'static str {
    if failed == Tier::Container {
        "start the container; the prefix must run a program in the project's directory there, with standard input \
         and no terminal, as `docker compose exec -T web` does"
    } else if failed == Tier::Seatbelt {
        "the macOS sandbox failed its self-test, which happens when aiex itself runs in a sandbox; run Elixir in a container \
         (aiex create grant --help), or set allow_unsandboxed = true in config.toml"
    } else if NO_NAMESPACES.iter().any(|phrase| note.contains(phrase)) {
        ALLOW_NAMESPACES
    } else if !has_bubblewrap {
        "install bubblewrap: sudo apt install bubblewrap"
    } else if note.contains("Unknown option") {
        "upgrade bubblewrap to 0.6 or newer"
    } else {
        "bubblewrap is installed and does not start; see why with: bwrap --unshare-all --ro-bind / / true"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_installed_bubblewrap_is_never_to_be_installed() {
        for (note, says) in [
            (
                "bwrap: loopback: Failed RTM_NEWADDR: Operation not permitted",
                "AppArmor",
            ),
            ("bwrap: setting up uid map: Permission denied", "AppArmor"),
            (
                "bwrap: No permissions to create new namespace",
                "user namespaces",
            ),
            ("bwrap: Unknown option --add-seccomp-fd", "0.6"),
            ("bwrap: Can't mount proc", "does not start"),
        ] {
            let remedy = remedy(Tier::Bubblewrap, true, note);
            assert!(
                remedy.contains(says) && !remedy.contains("install bubblewrap"),
                "{note}"
            );
        }
        assert!(remedy(Tier::Bubblewrap, false, "").contains("install bubblewrap"));
    }
}
