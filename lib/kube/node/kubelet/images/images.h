/* Image garbage collection: tracks a node's images and picks the least recently used for
 * removal. */
#ifndef KUBE_KUBELET_IMAGES_H
#define KUBE_KUBELET_IMAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/types.h"

struct kubelet_image {
    char id[80];
    uint64_t size_bytes;
    int64_t found_ms; /* 0: it was in the first list */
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

/* Records an image that the runtime lists. `used`: in use by a container, or pinned. */
void kubelet_images_see(
    struct kubelet_images *images, const char *id, uint64_t size_bytes, bool used, int64_t now_ms);

/* Ends a list, and forgets the images that were not in it. */
void kubelet_images_end(struct kubelet_images *images);

/* The next image to remove, or NULL. Skips images younger than `min_age_ms` and those in use at
 * `now_ms`, the time of the last list. */
struct kubelet_image *
kubelet_images_next(const struct kubelet_images *images, int64_t min_age_ms, int64_t now_ms);

/* An image that was neither found nor used at or after `since_ms`, or NULL. */
struct kubelet_image *kubelet_images_unused(const struct kubelet_images *images, int64_t since_ms);

/* The bytes to free to bring a file system down to `low_percent`, once its usage has reached
 * `high_percent`; else 0. */
uint64_t kubelet_images_excess(uint64_t capacity_bytes,
                               uint64_t available_bytes,
                               unsigned high_percent,
                               unsigned low_percent);

#endif
