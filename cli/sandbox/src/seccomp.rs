//! Refuses the system calls that no build or test needs, and that expose more of the kernel to an attack.
//!
//! We list the refused calls instead of the allowed ones, because the BEAM uses many calls and changes between
//! versions. A refused call fails with `EPERM` instead of killing the process, so that a program can carry on without
//! it.

use std::collections::BTreeMap;

use libc::c_long;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, sock_filter,
};

/// The calls that are refused whatever their arguments are.
const REFUSED: &[c_long] = &[
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_pidfd_getfd,
    libc::SYS_kcmp,
    libc::SYS_mount,
    libc::SYS_umount2,
    libc::SYS_move_mount,
    libc::SYS_open_tree,
    libc::SYS_fsopen,
    libc::SYS_fsconfig,
    libc::SYS_fsmount,
    libc::SYS_fspick,
    libc::SYS_mount_setattr,
    libc::SYS_pivot_root,
    libc::SYS_chroot,
    libc::SYS_unshare,
    libc::SYS_setns,
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_keyctl,
    libc::SYS_add_key,
    libc::SYS_request_key,
    libc::SYS_kexec_load,
    libc::SYS_init_module,
    libc::SYS_finit_module,
    libc::SYS_delete_module,
    libc::SYS_io_uring_setup,
    libc::SYS_io_uring_enter,
    libc::SYS_io_uring_register,
    libc::SYS_userfaultfd,
    libc::SYS_swapon,
    libc::SYS_swapoff,
    libc::SYS_reboot,
    libc::SYS_acct,
    libc::SYS_quotactl,
    libc::SYS_syslog,
    libc::SYS_sethostname,
    libc::SYS_setdomainname,
    libc::SYS_settimeofday,
    libc::SYS_clock_settime,
    libc::SYS_clock_adjtime,
    libc::SYS_adjtimex,
    libc::SYS_vhangup,
    libc::SYS_name_to_handle_at,
    libc::SYS_open_by_handle_at,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_iopl,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_ioperm,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_modify_ldt,
];

/// The `ioctl` requests `TIOCSTI` and `TIOCLINUX`, which can type into the person's shell.
const TERMINAL_INPUT: [u64; 2] = [libc::TIOCSTI, 0x541c];

/// Says which kinds of socket a command may open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sockets {
    /// Unix sockets and internet sockets are allowed. This is for a command that has a network of its own.
    Internet,
    /// Only unix sockets are allowed. This is for a command that shares the host's network.
    Local,
    /// Only connected pairs from `socketpair` are allowed. This is for a command that can see the host's socket files.
    None,
}

/// Returns the filters in the order in which they are loaded. A call has to pass all of them.
pub(crate) fn filters(sockets: Sockets) -> Result<Vec<BpfProgram>, seccompiler::Error> {
    let refused = SeccompFilter::new(
        rules(sockets)?,
        SeccompAction::Allow,
        SeccompAction::Errno(libc::EPERM.unsigned_abs()),
        std::env::consts::ARCH.try_into()?,
    )?;
    Ok(vec![refused.try_into()?, absent_calls()])
}

/// Encodes a filter in the format that bubblewrap reads.
pub(crate) fn bytes(program: &BpfProgram) -> Vec<u8> {
    program
        .iter()
        .flat_map(|step| {
            let mut bytes = [0; 8];
            bytes[..2].copy_from_slice(&step.code.to_ne_bytes());
            bytes[2] = step.jt;
            bytes[3] = step.jf;
            bytes[4..].copy_from_slice(&step.k.to_ne_bytes());
            bytes
        })
        .collect()
}

/// Returns the refused calls, each with the conditions under which it is refused. No condition means always.
fn rules(sockets: Sockets) -> Result<BTreeMap<i64, Vec<SeccompRule>>, seccompiler::Error> {
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> =
        REFUSED.iter().map(|call| (*call, Vec::new())).collect();
    let dword = SeccompCmpArgLen::Dword;

    // A new user namespace would give the command capabilities again.
    let new_user = u64::from(libc::CLONE_NEWUSER.unsigned_abs());
    let condition = SeccompCondition::new(
        0,
        SeccompCmpArgLen::Qword,
        SeccompCmpOp::MaskedEq(new_user),
        new_user,
    )?;
    rules.insert(libc::SYS_clone, vec![SeccompRule::new(vec![condition])?]);

    let terminal_input = TERMINAL_INPUT
        .iter()
        .map(|request| {
            SeccompRule::new(vec![SeccompCondition::new(
                1,
                dword.clone(),
                SeccompCmpOp::Eq,
                *request,
            )?])
        })
        .collect::<Result<_, _>>()?;
    rules.insert(libc::SYS_ioctl, terminal_input);

    // A socket is refused if its family differs from every allowed family. No socket has the family `AF_UNSPEC`.
    let families: &[i32] = match sockets {
        Sockets::Internet => &[libc::AF_UNIX, libc::AF_INET, libc::AF_INET6],
        Sockets::Local => &[libc::AF_UNIX],
        Sockets::None => &[libc::AF_UNSPEC],
    };
    let other_families = families
        .iter()
        .map(|family| {
            SeccompCondition::new(
                0,
                dword.clone(),
                SeccompCmpOp::Ne,
                u64::from(family.unsigned_abs()),
            )
        })
        .collect::<Result<_, _>>()?;
    rules.insert(libc::SYS_socket, vec![SeccompRule::new(other_families)?]);
    Ok(rules)
}

/// Returns a filter that makes `clone3` and all x32 calls fail with `ENOSYS`, as if the kernel did not have them.
///
/// The flags of `clone3` lie in memory, where no filter can see them, and the C library falls back to `clone`. The x32
/// calls have other numbers, so they would bypass the list of refused calls.
fn absent_calls() -> BpfProgram {
    const LOAD_WORD: u16 = 0x20;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const JUMP_IF_AT_LEAST: u16 = 0x35;
    const RETURN: u16 = 0x06;
    const X32_BIT: u32 = 0x4000_0000;

    let step = |code, jt, jf, k| sock_filter { code, jt, jf, k };
    let clone3 = u32::try_from(libc::SYS_clone3).unwrap_or(u32::MAX);

    vec![
        step(LOAD_WORD, 0, 0, 0),
        step(JUMP_IF_EQUAL, 2, 0, clone3),
        step(JUMP_IF_AT_LEAST, 1, 0, X32_BIT),
        step(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW),
        step(
            RETURN,
            0,
            0,
            libc::SECCOMP_RET_ERRNO | libc::ENOSYS.unsigned_abs(),
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_build_and_fit_the_kernel() {
        for sockets in [Sockets::Internet, Sockets::Local] {
            let filters = filters(sockets).unwrap();
            assert_eq!(filters.len(), 2);
            assert!(filters[0].len() > REFUSED.len() && filters[0].len() < 4096);
            assert_eq!(bytes(&filters[1]).len(), filters[1].len() * 8);
        }
    }
}
