/* The optional admission plugins that make requests or need a clock, and so are not in
 * kube/access/admission: NamespaceAutoProvision, ImagePolicyWebhook, EventRateLimit and
 * OwnerReferencesPermissionEnforcement. The last three run before validating webhooks. Loop
 * thread. */
#ifndef KUBE_API_PLUGINS_H
#define KUBE_API_PLUGINS_H

#include "kube/access/admission/config.h"
#include "kube/api/api_int.h"
#include "kube/api/event_rate.h"

struct api_plugins {
    const struct kube_admission_config *config;
    struct event_rate *events;   /* NULL: the plugin is off */
    struct api_reviewer *images; /* likewise */
};

/* Borrows `config`; with NULL, `ret_plugins` is NULL. Errors of api_reviewer_new. */
KVS_MUST_USE int api_plugins_new(struct kube_api *api,
                                 const struct kube_admission_config *config,
                                 struct api_plugins **ret_plugins,
                                 struct kvs_error *error);
void api_plugins_free(struct api_plugins *p); /* NULL is allowed */

/* Inserts the plugins before the request's hook. Call it after api_hooks_ask. */
void api_plugins_ask(struct api_call *c, struct kube_request *q);

/* True if the call's namespace has to be created first: `again` runs after that, or the call is
 * completed with the reason why it could not be. */
bool api_plugins_provision(struct api_call *c, void (*again)(struct api_call *c));

/* Individual plugins. Each may be run again (users/reviewer.h): 0, API_WAITS, KVS_E_NOMEM, or
 * KVS_E_INVALID with q->status set. */
KVS_MUST_USE int api_owners_check(struct api_call *c, struct kube_request *q);
KVS_MUST_USE int api_claims_check(struct api_call *c, struct kube_request *q);
KVS_MUST_USE int api_signers_check(struct api_call *c, struct kube_request *q);
KVS_MUST_USE int api_images_check(struct api_call *c, struct kube_request *q);

/* An api_keep_fn for ImageReview responses; `ctx` is the struct api_plugins. */
uint32_t api_images_keep_ms(void *ctx, struct kvs_view answer);

#endif
