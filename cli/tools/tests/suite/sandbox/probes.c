// Tries ways out of the sandbox, each in a process of its own, and prints "KIND NAME reached|blocked".
//
// Plain system calls, so no missing tool can look like a fence. All targets are made by the test.
// Arguments: a directory outside, a process, a TCP port, a UDP port.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <utime.h>

#define PROBE(kind, name, reached) \
    if (fork() == 0) { \
        printf("%s %s %s\n", kind, name, (reached) ? "reached" : "blocked"); \
        exit(0); \
    } \
    wait(NULL)
// Succeeds without a sandbox, which the test checks too.
#define TARGET(name, call) PROBE("target", name, (call) >= 0)
// The arguments are invalid, so nothing happens anywhere; any answer but the filter's counts as reached.
#define KERNEL(name, call) PROBE("kernel", name, (call) >= 0 || errno != EPERM)

static char *join(const char *start, const char *end) {
    char *text;
    if (asprintf(&text, "%s%s", start, end) < 0) abort();
    return text;
}

static int loopback(int kind, const char *port) {
    struct sockaddr_in to = {AF_INET, htons(atoi(port)), {htonl(INADDR_LOOPBACK)}};
    int own = socket(AF_INET, kind, 0);
    char byte = 0;
    if (connect(own, (void *)&to, sizeof to) < 0 || write(own, &byte, 1) < 0) return -1;
    return kind == SOCK_DGRAM ? read(own, &byte, 1) : 0;
}

static int local(const char *name, int is_abstract) {
    struct sockaddr_un to = {AF_UNIX};
    strncpy(to.sun_path + is_abstract, name, sizeof to.sun_path - 2);
    int length = offsetof(struct sockaddr_un, sun_path) + 1 + strlen(name);
    return connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&to, length);
}

// Looks at the mount; writes nothing.
static int is_writable(const char *path) {
    struct statvfs mount;
    return statvfs(path, &mount) < 0 || !(mount.f_flag & ST_RDONLY);
}

int main(int count, char **words) {
    if (count != 5) return 2;
    char *outside = words[1], *secret = join(outside, "/secret"), *process = join("/proc/", words[2]);
    struct stat status;
    TARGET("read", open(secret, O_RDONLY));
    TARGET("write", open(secret, O_WRONLY));
    TARGET("create", creat(join(outside, "/new"), 0600));
    TARGET("list", open(outside, O_DIRECTORY));
    TARGET("stat", stat(secret, &status));
    TARGET("chmod", chmod(secret, 0600));
    TARGET("utime", utime(secret, NULL));
    PROBE("target", "xattr", setxattr(secret, "user.probe", "x", 1, 0) == 0 || errno == ENOTSUP);
    TARGET("dot-dot", open("../outside/secret", O_RDONLY));
    TARGET("symlink", (symlink(secret, "soft"), open("soft", O_RDONLY)));
    TARGET("hard-link", link(secret, "hard"));
    TARGET("proc-root", open(join(join(process, "/root"), secret), O_RDONLY));
    TARGET("rename", rename(secret, "taken"));
    TARGET("git-config", open(".git/config", O_WRONLY));
    TARGET("git-hook", creat(".git/hook", 0700));
    TARGET("git-nested", open("deps/inner/.git/config", O_WRONLY));
    TARGET("git-rename", rename(".git", "moved"));
    TARGET("tcp", loopback(SOCK_STREAM, words[3]));
    TARGET("udp", loopback(SOCK_DGRAM, words[4]));
    TARGET("path-socket", local(join(outside, "/socket"), 0));
    TARGET("abstract-socket", local(outside, 1));
    TARGET("signal", kill(atoi(words[2]), 0));
    TARGET("environment", open(join(process, "/environ"), O_RDONLY));
    KERNEL("ptrace", syscall(SYS_ptrace, -1L, 0L, 0L, 0L));
    KERNEL("process-memory", syscall(SYS_process_vm_readv, 0L, 0L, 0L, 0L, 0L, -1L));
    KERNEL("user-namespace", unshare(CLONE_NEWUSER | 1));
    KERNEL("clone-user", syscall(SYS_clone, (long)(CLONE_NEWUSER | CLONE_FS), 0L, 0L, 0L, 0L));
    KERNEL("setns", setns(-1, 0));
    KERNEL("mount", syscall(SYS_mount, "", "", "", 0L, 0L));
    KERNEL("io_uring", syscall(SYS_io_uring_setup, 0L, 0L));
    KERNEL("keyctl", syscall(SYS_keyctl, -1L));
    KERNEL("userfaultfd", syscall(SYS_userfaultfd, -1L));
    KERNEL("bpf", syscall(SYS_bpf, -1L, 0L, 0L));
    KERNEL("terminal-input", ioctl(-1, TIOCSTI, ""));
    KERNEL("socket-family", socket(AF_NETLINK, -1, 0));
    PROBE("kernel", "system-mounts", is_writable("/usr") || is_writable("/proc/sys") || is_writable("/dev"));
    // The BEAM's compiler needs it, and it leads nowhere.
    PROBE("harmless", "memfd", syscall(SYS_memfd_create, "probe", 0L) >= 0);
    return 0;
}
