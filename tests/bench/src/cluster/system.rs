//! The systems that are compared, and how each is started.

use crate::Bench;
use crate::cluster::aiex::Aiex;
use crate::cluster::driver::Cluster;
use crate::cluster::etcd::Etcd;
use anyhow::Context as _;
use clap::ValueEnum;
use serde::Serialize;
use std::fmt;
use std::path::Path;

/// A replicated store, in the order in which a round measures them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum System {
    /// Notes to sessions
    Aiex,
    /// The same with the programs of --earlier
    Earlier,
    /// Values at keys
    Etcd,
}

impl System {
    pub(crate) const ALL: [Self; 3] = [Self::Aiex, Self::Earlier, Self::Etcd];

    /// Starts three members on empty folders below `home`; ready when they take appends.
    pub(crate) async fn start(
        self,
        bench: &Bench,
        home: &Path,
    ) -> anyhow::Result<Box<dyn Cluster>> {
        Ok(match self {
            Self::Aiex => Box::new(Aiex::start(&bench.binaries, home).await?),
            Self::Earlier => {
                let earlier = bench.earlier.as_ref().context("give --earlier")?;
                Box::new(Aiex::start(earlier, home).await?)
            }
            Self::Etcd => Box::new(Etcd::start(&bench.peers, home).await?),
        })
    }
}

impl fmt::Display for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Aiex => "Aiex",
            Self::Earlier => "the last release",
            Self::Etcd => "etcd",
        })
    }
}
