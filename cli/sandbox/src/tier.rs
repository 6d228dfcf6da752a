//! Names the kinds of sandbox, and says what each of them can do.

use serde::{Deserialize, Serialize};

/// The kind of sandbox in which commands run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tier {
    /// Commands run in bubblewrap's namespaces, under a seccomp filter.
    Bubblewrap,
    /// Commands run under Landlock and a seccomp filter. Only programs that use the C library get a loopback.
    Landlock,
    /// Commands run under Landlock in a worker's pod, which has its own loopback and its own tree. This tier is chosen
    /// only if the policy names it.
    Pod,
    /// Commands run under `sandbox-exec` on macOS, and share the machine's loopback.
    Seatbelt,
    /// Commands run wherever the person's command prefix leads.
    Container,
    /// Commands run without a sandbox, because the policy allows that.
    Unsandboxed,
    /// There is no sandbox, so commands are refused.
    None,
}

impl Tier {
    /// The tiers that are tried on this system, from the best to the worst.
    pub(crate) const TRIED: &[Self] = if cfg!(target_os = "macos") {
        &[Self::Seatbelt]
    } else {
        &[Self::Bubblewrap, Self::Landlock]
    };

    /// Returns true if a job can be kept from reading single files and directories of the project, and from writing the
    /// project.
    pub const fn can_hide_files(self) -> bool {
        matches!(self, Self::Bubblewrap | Self::Landlock | Self::Seatbelt)
    }

    /// Returns true if each connection to a granted service passes through Aiex, which can then refuse it.
    pub const fn forwards_services(self) -> bool {
        matches!(self, Self::Bubblewrap | Self::Landlock)
    }

    /// Returns true if a job can be given a proxy that reaches the listed hosts and no others.
    pub const fn has_proxy(self) -> bool {
        matches!(
            self,
            Self::Bubblewrap | Self::Landlock | Self::Pod | Self::Seatbelt
        )
    }

    /// Returns true if a job can create and delete entries in the project's top directory, where protected entries also
    /// lie.
    pub const fn can_write_top(self) -> bool {
        !matches!(self, Self::Landlock)
    }

    /// Returns true if a job's ports are the machine's ports, so that the job needs a grant even to reach its own
    /// server.
    pub const fn shares_loopback(self) -> bool {
        matches!(self, Self::Seatbelt)
    }

    /// Describes what this tier lacks in comparison with bubblewrap. The text is empty if there is nothing to tell the
    /// person.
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

    /// Returns the name that results and records use for this tier.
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
