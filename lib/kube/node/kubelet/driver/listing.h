/* Sorted directory listings. Blocking; any thread. */
#ifndef KUBELET_LISTING_H
#define KUBELET_LISTING_H

#include "base/buf.h"

struct listing_entry {
    char name[256];
    bool is_directory; /* false for a symbolic link */
};

struct listing {
    const struct listing_entry *entries; /* sorted by name, without "." and ".." */
    size_t n;
    struct buf memory;
};

/* Lists the entries of `path` whose names start with `prefix`. Returns 0 or an errno; after an
 * error the listing is empty. Call listing_fini in both cases. */
int listing_read(struct listing *l, const char *path, const char *prefix);
void listing_fini(struct listing *l);

#endif
