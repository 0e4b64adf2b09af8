/* A private data directory on the memory file system, where a sync costs nothing. Its user holds a
 * lock on it, so one without a lock was left by a process that was killed. Blocking; any thread. */
#ifndef NODE_MEMORY_DIR_H
#define NODE_MEMORY_DIR_H

#include "base/attr.h"
#include "kvstore/err.h"

struct memory_dir {
    char path[40]; /* empty: there is none */
    int fd;        /* holds the lock */
};

/* Also removes this user's abandoned directories. KVS_E_IO. */
KVS_MUST_USE int memory_dir_create(struct memory_dir *ret_dir, struct kvs_error *ret_error);

/* With all that is in it. A zeroed struct is allowed. */
void memory_dir_remove(struct memory_dir *dir);

#endif
