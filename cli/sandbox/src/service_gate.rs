//! Lets only Mix tasks in the test environment reach the granted services, and decides that for each connection.
//!
//! A granted database server holds the development database too, and no checkpoint covers it. The words of a script do
//! not say which of its programs will connect, so the gate asks the kernel who owns the connecting socket. A Mix task
//! that starts with `MIX_ENV=test` gets a key in its environment, and programs that it starts inherit that key.
//!
//! This prevents accidents. It is no boundary against hostile code, which could use the same credentials in a test.

use std::{
    collections::BTreeSet,
    fs,
    net::TcpStream,
    os::unix::fs::MetadataExt as _,
    sync::{Mutex, MutexGuard, PoisonError},
};

use aiex_project::clock::unique_name;

use crate::process_table::{has_variable, with_variable};

/// The variable that holds the key in a Mix task that may connect.
pub const TEST_TASK_VARIABLE: &str = "AIEX_TEST_TASK";

/// Decides about the connections of one command.
#[derive(Debug)]
pub struct ServiceGate {
    key: String,
    /// The ports that tests may reach. Every connection to any other port is refused.
    test_ports: Vec<u16>,
    /// The process that was admitted last. A pool opens many connections, so this process is looked at first.
    last_admitted: Mutex<Option<i32>>,
    refused_ports: Mutex<BTreeSet<u16>>,
}

impl ServiceGate {
    pub fn new(test_ports: Vec<u16>) -> Self {
        Self {
            key: unique_name(),
            test_ports,
            last_admitted: Mutex::default(),
            refused_ports: Mutex::default(),
        }
    }

    /// Returns the value of [`TEST_TASK_VARIABLE`] that this gate accepts.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns the ports that some program other than a test tried to reach.
    pub fn refused_ports(&self) -> BTreeSet<u16> {
        locked(&self.refused_ports).clone()
    }

    /// Returns true if a connection that the sandbox has accepted on this port may be forwarded.
    pub(crate) fn admits(&self, client: &TcpStream, port: u16) -> bool {
        if self.test_ports.contains(&port) && self.is_from_test_task(client, port) {
            return true;
        }

        // A test that only probes the port, or whose VM is ending, may be gone before we find its socket.
        if !peer::hangs_up(client) {
            locked(&self.refused_ports).insert(port);
        }
        false
    }

    fn is_from_test_task(&self, client: &TcpStream, port: u16) -> bool {
        let marker = format!("{TEST_TASK_VARIABLE}={}", self.key);
        // An alias in the test environment may start another Mix in the development environment.
        let is_test_task =
            |pid: i32| has_variable(pid, &marker) && has_variable(pid, "MIX_ENV=test");

        // Under Landlock the connection is a unix socket, and the kernel names its peer.
        let Ok(client_address) = client.peer_addr() else {
            return peer::process_id(client).is_some_and(is_test_task);
        };

        let is_client =
            |pid: &i32| is_test_task(*pid) && holds_connection(*pid, client_address.port(), port);
        let mut last_admitted = locked(&self.last_admitted);
        let found = last_admitted
            .filter(is_client)
            .or_else(|| with_variable(&marker).into_iter().find(is_client));
        *last_admitted = found.or(*last_admitted);
        found.is_some()
    }
}

/// Returns true if a process holds the TCP socket between these two ports of its own network.
fn holds_connection(pid: i32, from_port: u16, to_port: u16) -> bool {
    let inode = ["tcp", "tcp6"].into_iter().find_map(|table| {
        let table = fs::read_to_string(format!("/proc/{pid}/net/{table}")).ok()?;
        socket_inode(&table, from_port, to_port)
    });
    let (Some(inode), Ok(descriptors)) = (inode, fs::read_dir(format!("/proc/{pid}/fd"))) else {
        return false;
    };

    descriptors.flatten().any(|descriptor| {
        fs::metadata(descriptor.path()).is_ok_and(|open| {
            open.ino() == inode && std::os::unix::fs::FileTypeExt::is_socket(&open.file_type())
        })
    })
}

/// Finds a connection in the text of `/proc/net/tcp`, whose addresses end with the port in hexadecimal.
fn socket_inode(table: &str, from_port: u16, to_port: u16) -> Option<u64> {
    let [from, to] = [from_port, to_port].map(|port| format!(":{port:04X}"));

    table.lines().find_map(|line| {
        let fields = Vec::from_iter(line.split_whitespace());
        let [_, local, remote, _, _, _, _, _, _, inode, ..] = fields[..] else {
            return None;
        };
        // A connection that has ended stays in the table for a while, without an inode.
        let inode = inode.parse().ok().filter(|inode| *inode != 0)?;
        (local.ends_with(&from) && remote.ends_with(&to)).then_some(inode)
    })
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(target_os = "linux")]
mod peer {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    use std::net::TcpStream;

    /// A process that is ending loses its environment a moment before its sockets close.
    const HANG_UP_WAIT: Timespec = Timespec {
        tv_sec: 0,
        tv_nsec: 200_000_000,
    };

    pub(crate) fn process_id(client: &TcpStream) -> Option<i32> {
        let credentials = rustix::net::sockopt::socket_peercred(client).ok()?;
        Some(credentials.pid.as_raw_nonzero().get())
    }

    pub(crate) fn hangs_up(client: &TcpStream) -> bool {
        let mut watched = [PollFd::new(client, PollFlags::RDHUP)];
        poll(&mut watched, Some(&HANG_UP_WAIT)).is_ok_and(|ready| ready > 0)
    }
}

/// Other systems forward no services, so no gate is asked there.
#[cfg(not(target_os = "linux"))]
mod peer {
    use std::net::TcpStream;

    pub(crate) const fn process_id(_client: &TcpStream) -> Option<i32> {
        None
    }

    pub(crate) const fn hangs_up(_client: &TcpStream) -> bool {
        false
    }
}
