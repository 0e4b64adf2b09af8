/* Internals of the proxy's driver. */
#ifndef KUBE_PROXY_DRIVER_INT_H
#define KUBE_PROXY_DRIVER_INT_H

#include "base/metrics.h"
#include "kube/storage/client/https.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/proxy/driver/announcer.h"
#include "kube/node/proxy/driver/balancers.h"
#include "kube/node/proxy/driver/driver.h"
#include "kube/node/proxy/driver/kernel.h"
#include "kube/node/proxy/driver/latency.h"
#include "kube/node/proxy/driver/network.h"
#include "kube/node/proxy/driver/policies.h"
#include "kube/node/proxy/driver/worker.h"
#include "kube/node/proxy/world.h"

/* One watch. */
struct proxy_feed {
    struct proxy_driver *driver;
    enum proxy_kind kind; /* PROXY_KIND_COUNT: this node */
    struct kube_reflect *reflect;
    bool loaded;
};

/* A job for the worker: writes the rules, or checks that they still exist. */
struct proxy_job {
    struct proxy_errand errand;
    const struct proxy_kernel_ops *ops;
    struct proxy_kernel *kernel;
    struct buf scripts[2]; /* empty: nothing to write in that family */
    bool looks;
    bool is_first;                   /* of this process */
    const struct proxy_flows *flows; /* the world's; unchanged while the job runs */
    int flows_status;
    size_t n_forgotten;
    uint64_t took_ns;
    int status;
    struct kvs_error error;
};

struct proxy_driver {
    struct proxy_driver_options options;
    char node[254];
    struct proxy_settings settings;
    struct proxy_ranges ranges; /* of this node's pods */
    const struct proxy_kernel_ops *ops;
    struct proxy_kernel *kernel;
    struct proxy_world world;
    struct kube_https *https;
    struct proxy_worker worker;
    struct proxy_network *network; /* NULL: another program provides it */
    struct proxy_policies *policies;
    struct proxy_feed feeds[PROXY_KIND_COUNT + 1];
    struct proxy_balancers balancers;
    struct proxy_announcer *announcer;
    struct loop_hook hook;
    struct loop_timer pause; /* no writes while it runs */
    struct loop_timer look;
    struct proxy_job job;
    bool working;   /* a worker has the job */
    bool has_begun; /* the common parts are written */
    bool afresh;    /* existing rules caused a failure: remove them first */
    bool is_ready;
    bool node_leaves;        /* it is being deleted, or an autoscaler will delete it */
    uint32_t pause_ms;       /* after the next failure */
    uint64_t waiting_since;  /* loop_now_ms; 0: nothing waits */
    uint64_t queued_wall_ns; /* time of the last change */
    uint64_t synced_wall_ns; /* time of the last successful write */
    uint64_t n_changes[PROXY_KIND_COUNT];
    uint64_t n_failures;
    struct metrics_histogram sync;
    struct proxy_latency latency;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

#endif
