//! Wraps the three calls of `seccomp_unotify(2)`, because neither rustix nor seccompiler offers a safe form of them.
#![allow(unsafe_code)]

use std::{
    io,
    os::{
        fd::{AsRawFd, FromRawFd, OwnedFd},
        unix::process::CommandExt,
    },
    process::Command,
    sync::Arc,
};

use super::{super::forwarder::send_socket, system_calls};

/// Makes the command announce its writes to whoever receives the listener from `socket`. If the kernel refuses the
/// filter, the command runs unwatched.
pub(crate) fn announce_writes(command: &mut Command, socket: Arc<OwnedFd>) {
    let filter = system_calls::filter();

    // SAFETY: The closure only makes system calls. It allocates nothing and takes no lock.
    unsafe {
        command.pre_exec(move || {
            install(&filter).map_or(Ok(()), |listener| send_socket(&socket, 0, &listener))
        });
    }
}

/// Receives the next system call that is waiting for our answer.
pub(super) fn receive(listener: &OwnedFd) -> io::Result<libc::seccomp_notif> {
    // SAFETY: The struct consists only of numbers, and the kernel requires them to be zero.
    let mut call: libc::seccomp_notif = unsafe { std::mem::zeroed() };
    // SAFETY: This request writes one `seccomp_notif`.
    let code = unsafe {
        libc::ioctl(
            listener.as_raw_fd(),
            libc::SECCOMP_IOCTL_NOTIF_RECV,
            &raw mut call,
        )
    };

    (code == 0)
        .then_some(call)
        .ok_or_else(io::Error::last_os_error)
}

/// Lets a waiting call go on. This fails if the call has been withdrawn in the meantime.
pub(super) fn let_go_on(listener: &OwnedFd, id: u64) -> io::Result<()> {
    let mut answer = libc::seccomp_notif_resp {
        id,
        val: 0,
        error: 0,
        flags: libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32,
    };

    // SAFETY: This request reads one `seccomp_notif_resp`.
    let code = unsafe {
        libc::ioctl(
            listener.as_raw_fd(),
            libc::SECCOMP_IOCTL_NOTIF_SEND,
            &raw mut answer,
        )
    };

    (code == 0)
        .then_some(())
        .ok_or_else(io::Error::last_os_error)
}

/// Installs the filter in this process, and returns its listener. This needs Linux 5.19, the first version in which an
/// ordinary signal does not interrupt a call that we are examining.
fn install(filter: &[libc::sock_filter]) -> Option<OwnedFd> {
    rustix::thread::set_no_new_privs(true).ok()?;
    let program = libc::sock_fprog {
        len: filter.len().try_into().ok()?,
        filter: filter.as_ptr().cast_mut(),
    };
    let flags =
        libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;

    // SAFETY: The kernel only reads the program, which lives until the call returns.
    let listener = unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const program,
        )
    };

    let listener = i32::try_from(listener)
        .ok()
        .filter(|descriptor| *descriptor >= 0)?;
    // SAFETY: The kernel has just opened the descriptor, and nobody else owns it.
    Some(unsafe { OwnedFd::from_raw_fd(listener) })
}
