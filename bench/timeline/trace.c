/*
 * Records when each thread of a Node program reads, writes and syncs, in the file BENCH_TRACE.<pid>. `npm run bench -- timeline`
 * compiles this file and loads it with LD_PRELOAD. events.mjs reads the records.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum kind { SOCKET_READ = 1, SOCKET_WRITE, WAKE_UP, SYNCED_WRITE, FILE_WRITE, SYNC };

struct record {
  uint64_t began_ns, ended_ns;
  uint16_t kind, own_port, peer_port, unused;
  uint64_t bytes;
};

#define RECORDS_MAX (1 << 21)
static struct record *records;
static uint32_t count;

static uint64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000ull + time.tv_nsec;
}

__attribute__((constructor)) static void set_up(void) {
  char path[4096];
  snprintf(path, sizeof path, "%s.%d", getenv("BENCH_TRACE"), getpid());
  int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  size_t size = RECORDS_MAX * sizeof *records;
  if (fd < 0 || ftruncate(fd, size) != 0) abort();
  records = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (records == MAP_FAILED) abort();
  close(fd);
}

static uint16_t port_of(int fd, int (*name_of)(int, struct sockaddr *, socklen_t *)) {
  struct sockaddr_in6 address = {0};
  socklen_t size = sizeof address;
  name_of(fd, (struct sockaddr *)&address, &size);
  return ntohs(address.sin6_port);
}

/* `kind` is what the call is on a socket, or SYNC. A write to anything but a socket or a file wakes another thread. */
static void note(enum kind kind, int fd, uint64_t began_ns, ssize_t bytes) {
  struct record one = {began_ns, now(), kind, 0, 0, 0, bytes};
  int error = errno;
  struct stat status;
  if (records == NULL || bytes < 0 || fstat(fd, &status) != 0) one.kind = 0;
  else if (S_ISSOCK(status.st_mode)) {
    one.own_port = port_of(fd, (void *)getsockname);
    one.peer_port = port_of(fd, (void *)getpeername);
  } else if (kind == SOCKET_READ) one.kind = 0;
  else if (kind == SOCKET_WRITE && !S_ISREG(status.st_mode)) one.kind = WAKE_UP;
  else if (kind == SOCKET_WRITE) one.kind = fcntl(fd, F_GETFL) & O_DSYNC ? SYNCED_WRITE : FILE_WRITE;
  uint32_t at = one.kind == 0 ? RECORDS_MAX : __atomic_fetch_add(&count, 1, __ATOMIC_RELAXED);
  if (at < RECORDS_MAX) records[at] = one;
  errno = error;
}

#define TRACE(type, name, kind, parameters, arguments) \
  type name parameters { \
    static type (*next) parameters; \
    if (next == NULL) next = dlsym(RTLD_NEXT, #name); \
    uint64_t began_ns = now(); \
    type result = next arguments; \
    note(kind, fd, began_ns, result); \
    return result; \
  }

TRACE(ssize_t, read, SOCKET_READ, (int fd, void *buffer, size_t size), (fd, buffer, size))
TRACE(ssize_t, write, SOCKET_WRITE, (int fd, const void *buffer, size_t size), (fd, buffer, size))
TRACE(ssize_t, writev, SOCKET_WRITE, (int fd, const struct iovec *parts, int n), (fd, parts, n))
TRACE(ssize_t, pwrite64, SOCKET_WRITE, (int fd, const void *buffer, size_t size, off64_t at), (fd, buffer, size, at))
TRACE(ssize_t, pwritev64, SOCKET_WRITE, (int fd, const struct iovec *parts, int n, off64_t at), (fd, parts, n, at))
TRACE(int, fsync, SYNC, (int fd), (fd))
TRACE(int, fdatasync, SYNC, (int fd), (fd))
