/* A parsed page. Internal. */
#ifndef KUBE_USAGE_INT_H
#define KUBE_USAGE_INT_H

#include "base/arena.h"
#include "kube/api/usage/usage.h"

/* One measurement. */
struct usage_point {
    int64_t at_ms;    /* since 1970; 0: none */
    int64_t began_ms; /* start of a container; 0: unknown */
    uint64_t cpu_ns;  /* since it began */
    uint64_t memory_bytes;
};

struct usage_container {
    struct kvs_view namespace;
    struct kvs_view pod;
    struct kvs_view name;
    struct usage_point now;
    struct usage_point before; /* the baseline for the CPU rate */
};

struct usage_page {
    struct arena arena;
    struct usage_container node;        /* without names */
    struct usage_container *containers; /* by namespace, pod, name */
    size_t n;
};

/* -1, 0 or 1 as strcmp; a NULL name comes before all. */
int usage_compare(const struct usage_container *a, const struct usage_container *b);

#endif
