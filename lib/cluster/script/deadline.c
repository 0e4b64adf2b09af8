#include "cluster/script/deadline.h"

#include <poll.h>
#include <stddef.h>
#include <time.h>

enum { PAUSE_MIN_MS = 10, PAUSE_MAX_MS = 500 };

uint64_t deadline_now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct deadline deadline_in(uint64_t ms)
{
    return (struct deadline){deadline_now_ms() + ms, PAUSE_MIN_MS};
}

bool deadline_pause(struct deadline *d)
{
    if (deadline_now_ms() >= d->until_ms) {
        return false;
    }
    (void)poll(NULL, 0, (int)d->pause_ms);
    if (d->pause_ms < PAUSE_MAX_MS) {
        d->pause_ms += d->pause_ms / 10;
    }
    return true;
}
