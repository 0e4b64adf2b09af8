/* Gives one store the users, roles and passwords of another. No call of etcd's API returns a
 * password's hash, so they are read from a snapshot of each store, held in temporary files. */
#ifndef KVCTL_AUTH_COPY_H
#define KVCTL_AUTH_COPY_H

#include "ctl.h"
#include "endpoints.h"

/* Changes whenever users or roles do. */
struct auth_version {
    uint64_t revision; /* 0: the store does not tell */
    bool enabled;
};

struct auth_copy {
    /* Set by the caller; borrowed. */
    struct kvs_client *from;
    const struct kvs_client_options *from_options;
    const struct endpoints *from_endpoints;
    struct kvs_client *to;
    const struct endpoints *to_endpoints;
    bool may_enable; /* authentication may be turned on in the target */

    struct auth_version copied;
    bool behind;        /* a change was seen and is not copied yet */
    bool left_off;      /* authentication is on in the source, and was left off in the target */
    bool to_failed;     /* the last error was the target's */
    unsigned n_changes; /* made by the last call */
};

/* Copies what differs; cheap if copied.revision is not 0 and still the source's. Both clients need
 * the role root. After an error a part may be copied; calling again completes it. 0 or a code. */
int auth_copy_sync(struct auth_copy *c, struct kvs_error *ret_error);

#endif
