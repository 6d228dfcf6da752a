/* This library gives the Landlock tier a private loopback, and is loaded through LD_PRELOAD. It turns TCP over IPv4 into
 * abstract unix sockets that are named "$AIEX_LOOPBACK:PORT". It grants nothing, because the kernel refuses internet
 * sockets whether or not the library is loaded.
 *
 * It makes the system calls itself, so that it does not depend on one particular C library or version. */
#include <errno.h>
#include <netinet/in.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

enum { FIRST_FREE_PORT = 32768, FREE_PORTS = 28000, DIGITS = 5, NAME_BYTES_MAX = 64 };

static int fail(int reason) {
  errno = reason;
  return -1;
}

/* Fills in the abstract address that stands for a port, and returns the length of that address. */
static socklen_t name_of(unsigned port, struct sockaddr_un *name) {
  const char *network = getenv("AIEX_LOOPBACK");
  size_t length = network ? strnlen(network, NAME_BYTES_MAX) : 0;
  memset(name, 0, sizeof *name);
  name->sun_family = AF_UNIX;
  if (network) memcpy(name->sun_path + 1, network, length);
  name->sun_path[1 + length] = ':';
  for (int digit = DIGITS; digit > 0; digit--, port /= 10) name->sun_path[1 + length + digit] = (char)('0' + port % 10);
  return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 2 + length + DIGITS);
}

/* Gives the caller the address that the kernel reported. An address of our loopback is shown as 127.0.0.1:PORT. */
static void tell(const struct sockaddr_storage *told, socklen_t length, struct sockaddr *address, socklen_t *room) {
  struct sockaddr_un ours;
  struct sockaddr_in internet = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  const void *answer = told;
  if (!address) return;
  if (length == name_of(0, &ours) && memcmp(told, &ours, length - DIGITS) == 0) {
    unsigned port = 0;
    for (socklen_t at = length - DIGITS; at < length; at++) port = port * 10 + (unsigned)(((const char *)told)[at] - '0');
    internet.sin_port = htons((unsigned short)port);
    answer = &internet;
    length = sizeof internet;
  }
  memcpy(address, answer, length < *room ? length : *room);
  *room = length;
}

static int is_loopback(const struct sockaddr_in *address) {
  unsigned host = ntohl(address->sin_addr.s_addr);
  return host == INADDR_ANY || host >> 24 == IN_LOOPBACKNET;
}

/* Binds a socket to a port of the private loopback, or to any free port if `port` is 0. */
static int take_port(int socket, unsigned port) {
  static unsigned next; /* This is only a hint, so it does no harm if threads race for it. */
  struct sockaddr_un name;
  if (port != 0) return (int)syscall(SYS_bind, socket, &name, name_of(port, &name));
  for (int tries = 0; tries < FREE_PORTS; tries++) {
    unsigned number = (unsigned)getpid() * 97 + next++;
    if (take_port(socket, FIRST_FREE_PORT + number % FREE_PORTS) == 0) return 0;
    if (errno != EADDRINUSE) break;
  }
  return -1;
}

int socket(int family, int type, int protocol) {
  if (family == AF_INET6) return fail(EAFNOSUPPORT);
  if (family == AF_INET && (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM)
    return (int)syscall(SYS_socket, AF_UNIX, type, 0);
  return (int)syscall(SYS_socket, family, type, protocol);
}

int bind(int socket, const struct sockaddr *address, socklen_t length) {
  const struct sockaddr_in *internet = (const void *)address;
  if (address->sa_family != AF_INET) return (int)syscall(SYS_bind, socket, address, length);
  return is_loopback(internet) ? take_port(socket, ntohs(internet->sin_port)) : fail(EADDRNOTAVAIL);
}

int connect(int socket, const struct sockaddr *address, socklen_t length) {
  const struct sockaddr_in *internet = (const void *)address;
  struct sockaddr_un name;
  if (address->sa_family != AF_INET) return (int)syscall(SYS_connect, socket, address, length);
  if (!is_loopback(internet)) return fail(ENETUNREACH);
  /* Servers ask for their peer's address, so the client needs a port. A socket that already has a port keeps it. */
  take_port(socket, 0);
  return (int)syscall(SYS_connect, socket, &name, name_of(ntohs(internet->sin_port), &name));
}

/* We enlarge the queue, because a full queue only delays a TCP client but can fail the client of a unix socket. */
int listen(int socket, int backlog) { return (int)syscall(SYS_listen, socket, backlog < SOMAXCONN ? SOMAXCONN : backlog); }

/* Makes a system call that returns an address, and translates that address for the caller. */
static int ask(long call, int socket, struct sockaddr *address, socklen_t *room, int flags) {
  struct sockaddr_storage told;
  socklen_t length = sizeof told;
  int result = (int)syscall(call, socket, &told, &length, flags);
  if (result >= 0) tell(&told, length, address, room);
  return result;
}

int accept4(int socket, struct sockaddr *address, socklen_t *room, int flags) { return ask(SYS_accept4, socket, address, room, flags); }
int accept(int socket, struct sockaddr *address, socklen_t *room) { return ask(SYS_accept4, socket, address, room, 0); }
int getsockname(int socket, struct sockaddr *address, socklen_t *room) { return ask(SYS_getsockname, socket, address, room, 0); }
int getpeername(int socket, struct sockaddr *address, socklen_t *room) { return ask(SYS_getpeername, socket, address, room, 0); }

/* The options of TCP and IP mean nothing to a unix socket, so we pretend that setting or reading them succeeds. */
int setsockopt(int socket, int level, int option, const void *value, socklen_t length) {
  int result = (int)syscall(SYS_setsockopt, socket, level, option, value, length);
  return result != 0 && errno == EOPNOTSUPP ? 0 : result;
}

int getsockopt(int socket, int level, int option, void *value, socklen_t *room) {
  int result = (int)syscall(SYS_getsockopt, socket, level, option, value, room);
  if (result == 0 || errno != EOPNOTSUPP) return result;
  memset(value, 0, *room);
  return 0;
}
