/* Addresses and TLS contexts of the extenders. They are created at startup, so that an invalid URL
 * or certificate is reported early. */
#ifndef KUBE_SCHEDULER_LINKS_H
#define KUBE_SCHEDULER_LINKS_H

#include "kube/control/scheduler/config.h"
#include "loop/addr.h"

struct sched_link {
    struct net_addr target;
    const char *path;        /* in the extender's URL; may be empty */
    struct tls_context *tls; /* NULL: plain HTTP */
};

struct sched_links {
    struct sched_link at[SCHED_EXTENDERS_MAX]; /* in the order of the extenders */
};

/* Borrows from the configuration. `links` must be zeroed; call sched_links_fini also after an
 * error. KVS_E_INVALID, KVS_E_TLS; sets `error`. */
KVS_MUST_USE int sched_links_init(struct sched_links *links,
                                  const struct sched_config *config,
                                  struct kvs_error *error);
void sched_links_fini(struct sched_links *links);

#endif
