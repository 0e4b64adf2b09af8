/* In /etc/ld.so.preload of a test machine: adds the seconds in /etc/clock-offset, which may change
 * at any time, to the wall clock. Unlike libfaketime it needs no dlsym, so it works in front of a
 * sanitizer. File times, timers of the kernel and Go programs keep the real time. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const int64_t none;
static const volatile int64_t *offset_s = &none;

__attribute__((constructor)) static void map_offset(void)
{
    int fd = open("/etc/clock-offset", O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        void *mapped = mmap(NULL, sizeof none, PROT_READ, MAP_SHARED, fd, 0);

        offset_s = mapped != MAP_FAILED ? mapped : &none;
        (void)close(fd);
    }
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    int err = (int)syscall(SYS_clock_gettime, id, now);

    if (err == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
        now->tv_sec += *offset_s;
    }
    return err;
}

int gettimeofday(struct timeval *now, void *zone)
{
    int err = (int)syscall(SYS_gettimeofday, now, zone);

    if (err == 0) {
        now->tv_sec += *offset_s;
    }
    return err;
}

time_t time(time_t *ret)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL) {
        *ret = now.tv_sec;
    }
    return now.tv_sec;
}
