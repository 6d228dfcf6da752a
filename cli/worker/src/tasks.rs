//! The tasks of a worker; all end with its process.

use crate::link::WorkerLink;
use aiex_contract::background::{BackgroundStatus, WorkerNews};
use aiex_executor::Error;
use aiex_proto::v1::TunnelFrame;
use aiex_tools::Tunnel;
use std::io;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::watch;

const REPORT_EVERY: Duration = Duration::from_secs(1);

/// Reports that the worker lives, and passes on the answers. Ends only when it has been replaced or cut off.
pub(crate) async fn report(link: &WorkerLink, answers: watch::Sender<BackgroundStatus>) -> Error {
    loop {
        tokio::time::sleep(REPORT_EVERY).await;
        match link.tell(WorkerNews::Alive).await {
            Ok(status) => drop(answers.send_replace(status)),
            Err(error) => return error,
        }
    }
}

/// For the proxy's threads. Each connection is a task that ends with it.
pub(crate) fn tunnel(link: WorkerLink) -> Tunnel {
    let runtime = Handle::current();
    Tunnel(Arc::new(move |destination| {
        let (ours, theirs) = UnixStream::pair()?;
        ours.set_nonblocking(true)?;
        let first = TunnelFrame {
            session_id: link.session_id.clone(),
            epoch: link.epoch,
            destination: destination.to_owned(),
            ..Default::default()
        };
        let opened = async {
            link.client
                .open_tunnel(first, tokio::net::UnixStream::from_std(ours)?)
                .await
                .map_err(|it| io::Error::other(it.message))
        };
        runtime.spawn(runtime.block_on(opened)?);
        Ok(theirs)
    }))
}
