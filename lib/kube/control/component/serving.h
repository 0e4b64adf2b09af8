/* What a component serves over HTTPS: /healthz, /livez, /readyz and /metrics, to those whom
 * access.h allows. Loop thread. */
#ifndef KUBE_COMPONENT_SERVING_H
#define KUBE_COMPONENT_SERVING_H

#include "base/log.h"
#include "kube/control/component/component.h"
#include "kube/object/rest/health.h"

struct component_serving;

struct component_serving_options {
    struct loop *loop;
    struct log *log;
    const struct kube_component_serving *where; /* its port is not 0 */
    const char *name;                           /* for a certificate that is made here */
    const struct kube_gates *gates;
    const struct kube_health_check *checks;
    bool is_trial; /* it neither listens nor stores a certificate */
    void (*metrics)(void *ctx, struct buf *to);
    void (*failed)(void *ctx, const char *why); /* as in client_ca.h */
    void *ctx;                                  /* of all */
};

/* Borrows what the options point to. Errors as rpc_listen, KVS_E_TLS, KVS_E_NOMEM, in words in
 * `error`. */
KVS_MUST_USE int component_serving_open(const struct component_serving_options *options,
                                        struct component_serving **ret_serving,
                                        struct kvs_error *error);

/* Calls that are under way are cut off. NULL is allowed. */
void component_serving_free(struct component_serving *s);

#endif
