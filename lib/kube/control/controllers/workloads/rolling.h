/* The sizes of the replica sets of a deployment: whose pods may come and whose have to go, while
 * at most `wanted` + `surge` exist and at least `wanted` - `unavailable` can be used. Numbers in,
 * numbers out. */
#ifndef KUBE_CONTROLLERS_ROLLING_H
#define KUBE_CONTROLLERS_ROLLING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rolling_set {
    int64_t size;      /* pods that it is to have; what the functions change */
    int64_t available; /* pods that could be used when it was last looked at */
    int64_t scale;     /* pods that all sets could have when it got its size; 0: not told */
    size_t age;        /* greater: newer */
};

struct rolling {
    int64_t wanted;
    int64_t surge;
    int64_t unavailable;
    struct rolling_set **old; /* oldest first */
    size_t n_old;
    struct rolling_set *current; /* of the present template; NULL: none yet */
};

/* The size that the current set may have next: as much of what is missing as the surge allows. */
int64_t rolling_next_size(const struct rolling *r);

/* Makes old sets smaller: first by pods that cannot be used anyway, then as far as enough others
 * are available. False if nothing changed. */
bool rolling_shrink(struct rolling *r);

/* `wanted` has changed while several sets have pods: each of `sets` gets its part of the
 * difference, the largest what rounding leaves. Sorts the list. `n_pods` exist: counts for a set
 * that does not say what it was scaled for. */
void rolling_spread(const struct rolling *r,
                    struct rolling_set **sets,
                    size_t n_sets,
                    int64_t n_pods);

#endif
