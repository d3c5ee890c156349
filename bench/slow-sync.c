/*
 * Makes the disk of a Node program look like a cloud volume: whatever waits for the disk takes BENCH_SYNC_DELAY_US
 * microseconds longer. `npm run bench -- --sync-delay MS` compiles this file and loads it with LD_PRELOAD.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static struct timespec delay;
static int (*next_fsync)(int);
static int (*next_fdatasync)(int);
static ssize_t (*next_pwrite)(int, const void *, size_t, off64_t);
static ssize_t (*next_pwritev)(int, const struct iovec *, int, off64_t);

__attribute__((constructor)) static void set_up(void) {
  const char *text = getenv("BENCH_SYNC_DELAY_US");
  long us = text == NULL ? 0 : atol(text);
  delay.tv_sec = us / 1000000;
  delay.tv_nsec = us % 1000000 * 1000;
  next_fsync = dlsym(RTLD_NEXT, "fsync");
  next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  next_pwrite = dlsym(RTLD_NEXT, "pwrite64");
  next_pwritev = dlsym(RTLD_NEXT, "pwritev64");
}

static void wait_for_disk(void) {
  struct timespec left = delay;
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {
  }
}

/* A write waits for the disk only if its file was opened that way. O_SYNC includes O_DSYNC. */
static void wait_if_durable(int fd) {
  int flags = fcntl(fd, F_GETFL);
  if (flags != -1 && (flags & O_DSYNC) != 0) wait_for_disk();
}

int fsync(int fd) {
  wait_for_disk();
  return next_fsync(fd);
}

int fdatasync(int fd) {
  wait_for_disk();
  return next_fdatasync(fd);
}

ssize_t pwrite64(int fd, const void *buffer, size_t size, off64_t offset) {
  wait_if_durable(fd);
  return next_pwrite(fd, buffer, size, offset);
}

ssize_t pwritev64(int fd, const struct iovec *buffers, int count, off64_t offset) {
  wait_if_durable(fd);
  return next_pwritev(fd, buffers, count, offset);
}
