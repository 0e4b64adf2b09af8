#include "base/fork.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <unistd.h>

enum { FORK_FDS_MAX = 1 << 20 };

/* Without a lock, since the child gets it in whatever state another thread has left it. */
static struct {
    pthread_once_t once;
    atomic_uint generation;
    atomic_int end; /* above the highest descriptor so far */
} forks = {.once = PTHREAD_ONCE_INIT};

static _Atomic uint64_t fork_fds[FORK_FDS_MAX / 64];

static void fork_in_child(void)
{
    (void)atomic_fetch_add(&forks.generation, 1);
    for (int fd = atomic_load(&forks.end) - 1; fd >= 0; fd--) {
        if ((atomic_load(&fork_fds[fd / 64]) >> (fd % 64) & 1) != 0) {
            fork_keeps(fd);
            (void)close(fd);
        }
    }
}

static void fork_register(void)
{
    (void)pthread_atfork(NULL, NULL, fork_in_child); /* without memory, children inherit */
}

unsigned fork_generation(void)
{
    (void)pthread_once(&forks.once, fork_register);
    return atomic_load(&forks.generation);
}

void fork_closes(int fd)
{
    int end = atomic_load(&forks.end);

    if (fd < 0 || fd >= FORK_FDS_MAX) {
        return;
    }
    (void)pthread_once(&forks.once, fork_register);
    while (end <= fd && !atomic_compare_exchange_weak(&forks.end, &end, fd + 1)) {
    }
    (void)atomic_fetch_or(&fork_fds[fd / 64], UINT64_C(1) << (fd % 64));
}

void fork_keeps(int fd)
{
    if (fd >= 0 && fd < atomic_load(&forks.end)) {
        (void)atomic_fetch_and(&fork_fds[fd / 64], ~(UINT64_C(1) << (fd % 64)));
    }
}
