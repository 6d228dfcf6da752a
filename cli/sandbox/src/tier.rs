//! The kinds of sandbox, and what each can do.

use serde::{Deserialize, Serialize};

/// How well commands are fenced in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tier {
    /// Namespaces by bubblewrap, and seccomp.
    Bubblewrap,
    /// Landlock and seccomp; a loopback only for programs that use the C library.
    Landlock,
    /// Landlock inside a worker's pod, whose loopback and tree are its own. Never chosen unless the policy names it.
    Pod,
    /// `sandbox-exec` of macOS; no loopback of its own.
    Seatbelt,
    /// Whatever the person's command prefix leads to.
    Container,
    /// None, and the policy allows that.
    Unsandboxed,
    /// None: commands are refused.
    None,
}

impl Tier {
    /// Those that this system may have, best first.
    pub(crate) const TRIED: &[Self] = if cfg!(target_os = "macos") {
        &[Self::Seatbelt]
    } else {
        &[Self::Bubblewrap, Self::Landlock]
    };

    /// Whether a job can be kept from single files and directories of the project, and from writing it.
    pub const fn can_hide_files(self) -> bool {
        matches!(self, Self::Bubblewrap | Self::Landlock | Self::Seatbelt)
    }

    /// Says whether each connection to a granted service passes through Aiex, which can then refuse it.
    pub const fn forwards_services(self) -> bool {
        matches!(self, Self::Bubblewrap | Self::Landlock)
    }

    /// Whether a job can reach listed hosts, and no others.
    pub const fn has_proxy(self) -> bool {
        matches!(
            self,
            Self::Bubblewrap | Self::Landlock | Self::Pod | Self::Seatbelt
        )
    }

    /// Whether a job can create and delete entries at the project's top, beside those that it may not write.
    pub const fn can_write_top(self) -> bool {
        !matches!(self, Self::Landlock)
    }

    /// Whether a job's ports are those of the machine, so that it needs a grant to reach its own server.
    pub const fn shares_loopback(self) -> bool {
        matches!(self, Self::Seatbelt)
    }

    /// What it lacks beside bubblewrap.
    pub const fn limits(self) -> &'static str {
        match self {
            Self::Landlock => {
                "commands cannot create files at the project's top or beside a private file, and are refused under a policy's file rules"
            }
            Self::Seatbelt => {
                "commands share /tmp and the ports of this machine, and are refused under a policy's file rules"
            }
            Self::Unsandboxed => "commands can read and write all that you can",
            Self::Bubblewrap | Self::Pod | Self::Container | Self::None => "",
        }
    }

    /// The name in results and records.
    pub fn name(self) -> &'static str {
        match self {
            Self::Bubblewrap => "bubblewrap",
            Self::Landlock => "landlock",
            Self::Pod => "pod",
            Self::Seatbelt => "seatbelt",
            Self::Container => "container",
            Self::Unsandboxed => "unsandboxed",
            Self::None => "none",
        }
    }
}
