//! The three calls of `seccomp_unotify(2)`, for which neither rustix nor seccompiler has a safe form.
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

/// Has the command announce its writes, to whoever reads `socket`. Where the kernel refuses, it runs unwatched.
pub(crate) fn announce_writes(command: &mut Command, socket: Arc<OwnedFd>) {
    let filter = system_calls::filter();
    // SAFETY: the closure makes system calls only; it allocates nothing and takes no lock.
    unsafe {
        command.pre_exec(move || {
            install(&filter).map_or(Ok(()), |listener| send_socket(&socket, 0, &listener))
        });
    }
}

/// The next call that waits.
pub(super) fn receive(listener: &OwnedFd) -> io::Result<libc::seccomp_notif> {
    // SAFETY: it consists of numbers, and the kernel wants them zero.
    let mut call: libc::seccomp_notif = unsafe { std::mem::zeroed() };
    // SAFETY: this request writes one `seccomp_notif`.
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

/// Fails when the call was taken back meanwhile.
pub(super) fn let_go_on(listener: &OwnedFd, id: u64) -> io::Result<()> {
    let mut answer = libc::seccomp_notif_resp {
        id,
        val: 0,
        error: 0,
        flags: libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32,
    };
    // SAFETY: this request reads one `seccomp_notif_resp`.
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

/// Needs Linux 5.19, from which on a signal does not break off a call that is being looked at.
fn install(filter: &[libc::sock_filter]) -> Option<OwnedFd> {
    rustix::thread::set_no_new_privs(true).ok()?;
    let program = libc::sock_fprog {
        len: filter.len().try_into().ok()?,
        filter: filter.as_ptr().cast_mut(),
    };
    let flags =
        libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    // SAFETY: the kernel only reads the program, which lives until the call returns.
    let listener = unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const program,
        )
    };
    let listener = i32::try_from(listener).ok().filter(|it| *it >= 0)?;
    // SAFETY: the kernel has just opened it, and nobody else has it.
    Some(unsafe { OwnedFd::from_raw_fd(listener) })
}
