/* Which controllers run: --controllers. */
#ifndef CLOUD_CONTROLLER_MANAGER_SELECTION_H
#define CLOUD_CONTROLLER_MANAGER_SELECTION_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/control/cloud/cloud.h"
#include "kvstore/err.h"

enum { SELECTION_MAX = 4 };

struct selection_options {
    const char *names;   /* "*", or "*,-route", by Kubernetes' names */
    bool without_routes; /* whatever `names` says */
    unsigned service_syncs;
    unsigned node_syncs;
    uint64_t refresh_ms; /* of nodes */
    uint64_t routes_ms;
    const struct cloud_config *config; /* borrowed */
};

/* The controllers as they are configured, ended by NULL. Points into itself: not to be copied. */
struct selection {
    struct controller copies[SELECTION_MAX];
    const struct controller *controllers[SELECTION_MAX + 1];
    unsigned syncs_max; /* of all: none has to wait for another */
};

/* KVS_E_INVALID, in words in `error`: a name is unknown, or nothing is left to run. */
KVS_MUST_USE int selection_make(struct selection *s,
                                const struct selection_options *options,
                                struct kvs_error *error);

/* The service account in kube-system whose role a controller needs, by its name; NULL: the
 * program's own user. */
const char *selection_account(const char *name);

#endif
