/* Leases of one store in another: same ids, same TTL, kept alive there. Only the source ends them,
 * as long as this goes on. */
#ifndef KVCTL_LEASE_COPIES_H
#define KVCTL_LEASE_COPIES_H

#include "ctl.h"

struct lease_copy;

struct lease_copies {
    struct kvs_client *from;
    struct kvs_client *to;
    struct lease_copy **copies; /* ascending ids */
    size_t n;
};

/* Takes over what the target has. 0 or a code. */
int lease_copies_init(struct lease_copies *l,
                      struct kvs_client *from,
                      struct kvs_client *to,
                      struct kvs_error *ret_error);

/* After both clients are closed. */
void lease_copies_fini(struct lease_copies *l);

/* The lease exists on the target from now on. 0 or a code. */
int lease_copies_need(struct lease_copies *l, kvs_lease_id id, struct kvs_error *ret_error);

/* Revokes the lease on the target, which deletes its keys there; `ret_revision` is the target's
 * afterwards. If the source still has the lease, it is granted again. 0 or a code. */
int lease_copies_revoke(struct lease_copies *l,
                        kvs_lease_id id,
                        kvs_revision *ret_revision,
                        struct kvs_error *ret_error);

/* Makes what the source has, and ends what it has not, unless keys are attached to it: their
 * deletion is still to come. No change may be in flight. 0 or a code. */
int lease_copies_sync(struct lease_copies *l, struct kvs_error *ret_error);

#endif
