#include "kube/node/kubelet/images/images.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"

void kubelet_images_fini(struct kubelet_images *images)
{
    kvs_free(images->items);
    *images = (struct kubelet_images){0};
}

static struct kubelet_image *find(const struct kubelet_images *images, const char *id)
{
    for (size_t i = 0; i < images->n; i++) {
        if (strcmp(images->items[i].id, id) == 0) {
            return &images->items[i];
        }
    }
    return NULL;
}

void kubelet_images_see(
    struct kubelet_images *images, const char *id, uint64_t size_bytes, bool used, int64_t now_ms)
{
    struct kubelet_image *image = find(images, id);

    if (image == NULL) {
        struct kubelet_image *items =
            kvs_realloc(images->items, (images->n + 1) * sizeof *images->items);

        images->items = items;
        image = &items[images->n++];
        *image = (struct kubelet_image){.found_ms = images->has_begun ? now_ms : 0};
        (void)snprintf(image->id, sizeof image->id, "%s", id);
    }
    image->size_bytes = size_bytes;
    image->used_ms = used ? now_ms : image->used_ms;
    image->listed = true;
}

void kubelet_images_end(struct kubelet_images *images)
{
    size_t n = 0;

    for (size_t i = 0; i < images->n; i++) {
        if (images->items[i].listed) {
            images->items[n] = images->items[i];
            images->items[n++].listed = false;
        }
    }
    images->n = n;
    images->has_begun = true;
}

static bool goes_before(const struct kubelet_image *a, const struct kubelet_image *b)
{
    return a->used_ms != b->used_ms ? a->used_ms < b->used_ms : a->found_ms < b->found_ms;
}

struct kubelet_image *
kubelet_images_next(const struct kubelet_images *images, int64_t min_age_ms, int64_t now_ms)
{
    struct kubelet_image *next = NULL;

    for (size_t i = 0; i < images->n; i++) {
        struct kubelet_image *image = &images->items[i];

        if (image->used_ms < now_ms && now_ms - image->found_ms >= min_age_ms &&
            (next == NULL || goes_before(image, next))) {
            next = image;
        }
    }
    return next;
}

struct kubelet_image *kubelet_images_unused(const struct kubelet_images *images, int64_t since_ms)
{
    for (size_t i = 0; i < images->n; i++) {
        if (images->items[i].used_ms < since_ms && images->items[i].found_ms < since_ms) {
            return &images->items[i];
        }
    }
    return NULL;
}

uint64_t kubelet_images_excess(uint64_t capacity_bytes,
                               uint64_t available_bytes,
                               unsigned high_percent,
                               unsigned low_percent)
{
    uint64_t wanted = capacity_bytes / 100 * (100 - low_percent);
    uint64_t free_percent = capacity_bytes > 0 ? available_bytes * 100 / capacity_bytes : 100;

    return 100 - free_percent >= high_percent && wanted > available_bytes ? wanted - available_bytes
                                                                          : 0;
}
