// Library for LD_PRELOAD that adds CLOCK_SHIFT_SECONDS to the wall clock of a process.
// The clock is right while the working directory has a file named `right_clock`.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
  static _Thread_local int (*real)(clockid_t, struct timespec *);
  static _Thread_local long shift;
  if (!real) {
    real = dlsym(RTLD_NEXT, "clock_gettime");
    shift = atol(getenv("CLOCK_SHIFT_SECONDS"));
  }
  int failed = real(clock, time);
  int error = errno;
  if (!failed && clock == CLOCK_REALTIME && access("right_clock", F_OK)) {
    time->tv_sec += shift;
  }
  errno = error;
  return failed;
}
