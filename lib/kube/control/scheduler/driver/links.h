/* Where the extenders of a configuration are, and how they are trusted. Made at the start of the
 * program, so that a wrong URL or certificate is noticed then. */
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

/* Borrows from the configuration. `links` is all zero before, and is ended with fini, also after an
 * error. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int sched_links_init(struct sched_links *links,
                                  const struct sched_config *config,
                                  struct kvs_error *error);
void sched_links_fini(struct sched_links *links);

#endif
