/* ResourceQuota: how much of what a namespace may hold. Usage stands in the status of the quota.
 * Whoever writes an object that is counted writes the quotas with it, on the condition that they
 * are what the request was judged by, so that no two requests share what is left for one. What
 * objects give back when they go, the quota controller finds out with the same functions. */
#ifndef KUBE_QUOTA_H
#define KUBE_QUOTA_H

#include "kube/access/admission/admission.h"
#include "kube/object/pod/amounts.h"

/* A quota with the request's usage in it. */
struct kube_charge {
    const struct kube_item *item; /* what the request was judged by; borrowed from the cache */
    yyjson_mut_val *quota;        /* of the request's document, as it is to be written */
};

struct kube_charges {
    struct kube_charge *items; /* in the request's arena */
    size_t n;
};

/* False if no quota can count the request. */
bool kube_quota_may_charge(const struct kube_admission *a);

/* Charges the object to every quota that counts it; without the plugin, to none. KVS_E_INVALID
 * (`exceeded quota: ...`), KVS_E_NOMEM. */
KVS_MUST_USE int kube_quota_charge(struct kube_admission *a, struct kube_charges *ret_charges);

/* What an object uses of all that quotas can count: "count/pods", "requests.cpu". `now_s` says
 * whether a pod that is being deleted still counts. The names live in the arena. */
struct kube_amounts kube_quota_usage(struct arena *arena,
                                     const struct kube_gates *gates,
                                     const struct kube_resource *r,
                                     yyjson_mut_val *object,
                                     int64_t now_s);

/* After the name of a DeviceClass. */
#define KUBE_QUOTA_DEVICES ".deviceclass.resource.k8s.io/devices"

struct kube_quota_caches {
    const struct kube_cache *classes;
    const struct kube_cache *claims;
    const struct kube_cache *pods;
};

/* Adds to a ResourceClaim's usage the extended resources that its classes provide. */
void kube_quota_add_extended(struct kube_edit *e,
                             const struct kube_quota_caches *caches,
                             yyjson_mut_val *claim,
                             struct kube_amounts *usage);

/* True if the quota counts objects like this one, by its scopes. */
bool kube_quota_selects(yyjson_mut_val *quota,
                        const struct kube_resource *r,
                        yyjson_mut_val *object);

/* True if objects of the resource are what a quota counts under `name`. */
bool kube_quota_counts(const struct kube_resource *r, struct kvs_view name);

#endif
