/* Back-off for runtime calls that no worker orders: the removal of unused sandboxes and
 * containers. Each poll of the runtime finds them again until a call has succeeded. Log lines
 * about repeated failures use it too. */
#ifndef KUBELET_RETRIES_H
#define KUBELET_RETRIES_H

#include <stdbool.h>
#include <stdint.h>

enum { RETRIES_MAX = 256 };

/* All zero at first. */
struct retries {
    struct retry {
        uint64_t id;     /* a hash */
        uint64_t due_ms; /* of the next try */
        uint32_t wait_ms;
    } items[RETRIES_MAX];
};

/* Whether a call about `id` may be made now; if so, it is counted. Waits double from 1 s to about
 * a minute. Beyond RETRIES_MAX ids, the one that has been due the longest is forgotten. */
bool retries_take(struct retries *r, const char *id, uint64_t now_ms);

#endif
