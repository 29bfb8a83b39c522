/*
 * Steps the wall clock for the programs of one test host. Linux has only one wall clock, so every
 * program loads this through /etc/ld.so.preload. It adds the seconds in /run/clock, which it maps,
 * so a step takes effect at once and without a variable that units and tasks would have to inherit.
 *
 * Monotonic clocks are left alone, as in a real step. So are the times of files, deadlines that
 * the kernel compares with its wall clock, and programs that bypass libc, such as those in Go.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *offset;
static int (*real)(clockid_t, struct timespec *);

__attribute__((constructor)) static void load(void) {
  real = dlsym(RTLD_NEXT, "clock_gettime");
  int file = open("/run/clock", O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  void *mapped = mmap(NULL, sizeof *offset, PROT_READ, MAP_SHARED, file, 0);
  if (mapped != MAP_FAILED) offset = mapped;
  close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  // The constructor of another library may ask first.
  if (!real) load();
  int result = real(clock, now);
  if (result == 0 && offset && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += *offset;
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  struct timespec exact;
  clock_gettime(CLOCK_REALTIME, &exact);
  if (zone) *(struct timezone *)zone = (struct timezone){0, 0};
  if (now) TIMESPEC_TO_TIMEVAL(now, &exact);
  return 0;
}

time_t time(time_t *now) {
  struct timespec exact;
  clock_gettime(CLOCK_REALTIME, &exact);
  if (now) *now = exact.tv_sec;
  return exact.tv_sec;
}
