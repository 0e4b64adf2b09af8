/* Finds host names and ports in a text of any format. */
#ifndef PREVIEW_ENGINE_CHECKS_MENTIONS_H
#define PREVIEW_ENGINE_CHECKS_MENTIONS_H

#include "base/arena.h"
#include "kvstore/types.h"

/* An address in a workload's variables, arguments or ConfigMaps. */
struct mention {
    struct kvs_view place; /* where it stands; the same if only the address is edited */
    struct kvs_view host;
    int64_t port;              /* 0: unknown */
    struct kvs_view namespace; /* these two are empty for an address outside the cluster */
    struct kvs_view service;
    bool is_certain; /* it can only mean a Service */
    bool is_own;     /* it stands in the pod's spec, not in a ConfigMap */
};

typedef void mention_fn(void *ctx, const struct mention *m);

struct mention_search {
    struct arena *arena;       /* for the places */
    struct kvs_view namespace; /* of the workload */
    bool (*is_namespace)(const struct mention_search *x, struct kvs_view name);
    mention_fn *fn;
    void *ctx;
    bool is_own;
};

/* `key` is the name of the variable, flag or file. Hosts and Services borrow from `text`. */
void mention_search(const struct mention_search *x, const char *key, const char *text);

#endif
