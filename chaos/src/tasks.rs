//! Everything that runs beside the one who makes the faults: the clients, and the ear for Ctrl-C.

use crate::workloads::calls::{self, Caller};
use crate::workloads::{Shift, Visitor, event_streams, lists, notes, session_heads};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

/// What a client does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Writer,
    Reader,
    Follower,
}

/// The clients of a run; they end with their shift.
#[derive(Debug, Default)]
pub(crate) struct Crowd(JoinSet<()>);

impl Crowd {
    /// Lets a client in.
    pub(crate) fn enter(&mut self, runtime: &Runtime, role: Role, visitor: Visitor, shift: &Shift) {
        let shift = shift.clone();
        let place = runtime.handle();
        match role {
            Role::Writer => self.0.spawn_on(notes::write(visitor, shift), place),
            Role::Reader => self.0.spawn_on(session_heads::read(visitor, shift), place),
            Role::Follower => self
                .0
                .spawn_on(event_streams::follow(visitor, shift), place),
        };
    }

    /// Lets somebody's tool in.
    pub(crate) fn call(&mut self, runtime: &Runtime, caller: Caller, shift: &Shift) {
        let call = calls::call(caller, shift.clone());
        self.0.spawn_on(call, runtime.handle());
    }

    /// Lets somebody in who asks one node for lists.
    pub(crate) fn list(&mut self, runtime: &Runtime, node: usize, caller: Caller, shift: &Shift) {
        self.0
            .spawn_on(lists::list(node, caller, shift.clone()), runtime.handle());
    }

    /// Waits until everybody has left.
    ///
    /// # Errors
    /// When somebody panicked or stayed longer than `limit`.
    pub(crate) async fn leave(mut self, limit: Duration) -> anyhow::Result<()> {
        let everybody = async {
            while let Some(left) = self.0.join_next().await {
                left?;
            }
            anyhow::Ok(())
        };
        tokio::time::timeout(limit, everybody).await?
    }
}

/// Hears Ctrl-C, or the wish to end, once.
///
/// # Errors
/// When signals cannot be heard.
pub(crate) fn interruption(runtime: &Runtime) -> std::io::Result<Receiver<()>> {
    let _inside = runtime.enter();
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let (sender, receiver) = channel();
    runtime.handle().spawn(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
        let _ = sender.send(());
        // the sender stays, so that the receiver can go on measuring time
        std::future::pending::<()>().await;
    });
    Ok(receiver)
}
