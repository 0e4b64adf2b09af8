/* Images on a node's disk, and which of them may go when it fills up: those that have not been used
 * for the longest. */
#ifndef KUBE_KUBELET_IMAGES_H
#define KUBE_KUBELET_IMAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/types.h"

struct kubelet_image {
    char id[80];
    uint64_t size_bytes;
    int64_t found_ms; /* 0: it was there from the beginning */
    int64_t used_ms;  /* 0: never, as far as is known */
    bool listed;
};

/* All zero at first. */
struct kubelet_images {
    struct kubelet_image *items;
    size_t n;
    bool has_begun;
};

void kubelet_images_fini(struct kubelet_images *images);

/* One of those that the runtime has now; `used`: by a container, or never to be removed. Without
 * memory it stays unknown, and on the disk. */
void kubelet_images_see(
    struct kubelet_images *images, const char *id, uint64_t size_bytes, bool used, int64_t now_ms);

/* All have been seen: what was not is forgotten. */
void kubelet_images_end(struct kubelet_images *images);

/* The next to be removed, younger ones than `min_age_ms` apart; NULL: none. Those that are used at
 * `now_ms`, the time of the last list, stay. */
struct kubelet_image *
kubelet_images_next(const struct kubelet_images *images, int64_t min_age_ms, int64_t now_ms);

/* How much has to go of a file system that is fuller than `high_percent`, so that it is not fuller
 * than `low_percent`; 0: nothing. */
uint64_t kubelet_images_excess(uint64_t capacity_bytes,
                               uint64_t available_bytes,
                               unsigned high_percent,
                               unsigned low_percent);

#endif
