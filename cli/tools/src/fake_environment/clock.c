/* Stands between a program and the C library, loaded by LD_PRELOAD: its clock is ahead, its host has another name.
 *
 * The file AIEX_CLOCK holds the seconds, a long; it is read at each call, so a program can move its own clock. Asks the
 * kernel itself and needs nothing that a C library of one maker or version has alone. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

static long ahead_s(void) {
  const char *path = getenv("AIEX_CLOCK");
  int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) return 0;
  long seconds = 0;
  if (read(file, &seconds, sizeof seconds) != sizeof seconds) seconds = 0;
  close(file);
  return seconds;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = (int)syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += ahead_s();
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  struct timespec precise;
  (void)zone;
  if (clock_gettime(CLOCK_REALTIME, &precise) != 0) return -1;
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return 0;
}

time_t time(time_t *copy) {
  struct timespec now;
  if (clock_gettime(CLOCK_REALTIME, &now) != 0) return -1;
  if (copy) *copy = now.tv_sec;
  return now.tv_sec;
}

int gethostname(char *name, size_t size) {
  const char *host = getenv("HOSTNAME");
  struct utsname system;
  if (!host && syscall(SYS_uname, &system) != 0) return -1;
  strncpy(name, host ? host : system.nodename, size);
  return 0;
}
