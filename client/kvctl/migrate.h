/* A running etcd moves to a cluster of kvstored that was made from a copy of it.
 *
 *   catching up -> users -> [no more writes] -> comparing -> following -> [etcd has stopped]
 *
 * In brackets: with --cut-over. Changes are followed all the time, also while keys are compared,
 * and after any failure from wherever the target is then. */
#ifndef KVCTL_MIGRATE_H
#define KVCTL_MIGRATE_H

#include "endpoints.h"
#include "interrupt.h"

struct migrate_setup {
    struct kvs_client *from;
    struct kvs_client_options from_options; /* for its TLS settings */
    struct endpoints from_endpoints;
    struct kvs_client *to;
    struct endpoints to_endpoints;
    struct interrupt *interrupt;
    bool cut_over;
};

/* Returns an exit code, having said why. Closes both clients; borrows the rest. */
int migrate_stores(const struct migrate_setup *setup);

#endif
