// An LD_PRELOAD library that steps the wall clock of one process, or blocks its fsyncs.
// FAULT_CONTROL names a file with the values below, which the benchmark changes in place.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define POLL_US 10000

static volatile struct {
  int32_t clock_step_s;
  int32_t is_hung;
  int32_t has_taken_effect;
} *control;

static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map_control(void) {
  const char *path = getenv("FAULT_CONTROL");
  if (path == NULL) return;
  int file = open(path, O_RDWR);
  void *mapped = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  control = mapped;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  if (real_clock_gettime == NULL) real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  int result = real_clock_gettime(clock, time);
  int is_wall_clock = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (control != NULL && is_wall_clock && control->clock_step_s != 0) {
    time->tv_sec += control->clock_step_s;
    control->has_taken_effect = 1;
  }
  return result;
}

int gettimeofday(struct timeval *time, void *zone) {
  struct timespec now;
  int result = clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(time, &now);
  return result;
}

static int call_when_resumed(long number, int file) {
  while (control != NULL && control->is_hung) {
    control->has_taken_effect = 1;
    usleep(POLL_US);
  }
  return syscall(number, file);
}

int fsync(int file) { return call_when_resumed(SYS_fsync, file); }

int fdatasync(int file) { return call_when_resumed(SYS_fdatasync, file); }

// The node looks up its FFI symbols in libc's handle, which bypasses LD_PRELOAD. The handle of the
// program has the same symbols, and prefers this library's.
void *dlopen(const char *name, int flags) {
  void *(*real_dlopen)(const char *, int) = dlsym(RTLD_NEXT, "dlopen");
  return real_dlopen(name != NULL && strcmp(name, "libc.so.6") == 0 ? NULL : name, flags);
}
