/* Directory trees that may contain mount points. What is mounted in a tree is not part of it, even
 * if it is a bind mount of the same file system. Blocking; any thread. */
#ifndef BASE_TREE_H
#define BASE_TREE_H

#include "base/buf.h"

/* Removes `path` and everything below it, at any depth. Follows no symbolic link and enters no
 * mount. Stops at the first failure and returns its errno: EBUSY for a mount point. Returns 0 also
 * if `path` does not exist. */
int tree_remove(const char *path);

struct tree_usage {
    uint64_t bytes; /* of allocated blocks */
    uint64_t inodes;
};

/* Measures `path` and everything below it, at any depth, while others may change it. Follows no
 * symbolic link and enters no mount. What cannot be read or is moved meanwhile is left out. */
struct tree_usage tree_measure(const char *path);

/* Appends the mount points at or below the absolute `path`, each with its NUL, in the order of
 * mounting. Links in all but the last component of `path` are resolved; the mounts themselves are
 * not accessed, since they may hang. False if the list cannot be read. */
KVS_MUST_USE bool tree_mounts(const char *path, struct buf *to);

#endif
