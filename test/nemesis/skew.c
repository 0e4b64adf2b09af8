/* LD_PRELOAD for a server: its clocks are shifted by the two numbers in the file $KEELSON_SKEW,
 * which may change at any time. Unlike libfaketime, it needs no dlsym, locks or allocations, so it
 * can stand in front of a sanitizer; a time namespace cannot jump while a process is in it. */
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

struct skew {
    int64_t wall_s;
    int64_t monotonic_s;
};

static const struct skew none;
static const volatile struct skew *skew = &none;

__attribute__((constructor)) static void skew_map(void)
{
    const char *path = getenv("KEELSON_SKEW");
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *mapped = mmap(NULL, sizeof none, PROT_READ, MAP_SHARED, fd, 0);

    if (mapped == MAP_FAILED) {
        abort();
    }
    (void)close(fd);
    skew = mapped;
}

EXPORTED int clock_gettime(clockid_t id, struct timespec *now)
{
    int err = (int)syscall(SYS_clock_gettime, id, now);

    if (err == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
        now->tv_sec += skew->wall_s;
    } else if (err == 0 && (id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE)) {
        now->tv_sec += skew->monotonic_s;
    }
    return err;
}

EXPORTED time_t time(time_t *ret)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL) {
        *ret = now.tv_sec;
    }
    return now.tv_sec;
}

/* The kernel knows nothing of the shift. All timed waits of the store are on CLOCK_MONOTONIC. */
EXPORTED int
pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
    struct timespec real = {until->tv_sec - skew->monotonic_s, until->tv_nsec};

    return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC, &real);
}
