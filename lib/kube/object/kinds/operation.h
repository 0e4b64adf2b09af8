/* Every verb on every resource and subresource: the permission that it needs and the fields that it
 * may change. One table, in operation.c. Pure; any thread.
 *
 * Each request needs its own verb on "RESOURCE" or "RESOURCE/SUBRESOURCE"
 * (kube/access/auth/access.h). A row names what it needs beyond that. Roles and bindings are also
 * subject to kube/access/auth/escalation.h. */
#ifndef KUBE_OPERATION_H
#define KUBE_OPERATION_H

#include "kube/object/json/json.h"
#include "kube/object/rest/route.h"

/* Lists are separated by spaces; fields are paths such as "spec.replicas". */
struct kube_operation_rule {
    enum kube_resource_id id; /* the only resource that it applies to; KUBE_RES_OTHER: any */
    unsigned traits;          /* enum kube_trait: those that the resource must have */
    enum kube_subresource sub;
    unsigned verbs;      /* enum kube_verb */
    const char *changes; /* fields taken from the request; "*": all; NULL: the body is not an object
                            of the resource, or there is none */
    const char *except;  /* fields among those that stay as they are; NULL: none */
    bool creates;        /* a missing object is created, which also needs the verb create; of
                            patches, only an apply does that */
    const char *signer_verb; /* also needed, on the request's signer; NULL: none */
};

/* NULL: the resource or subresource does not have this verb. */
const struct kube_operation_rule *kube_operation_rule(const struct kube_route *route);

/* Resets all fields of `object` that the route may not change to those of `old`, or removes them if
 * `old` is NULL. Pointers into `object` are invalid afterwards. KVS_E_NOMEM. */
KVS_MUST_USE int kube_operation_confine(const struct kube_route *route,
                                        yyjson_mut_doc *doc,
                                        yyjson_mut_val *object,
                                        yyjson_mut_val *old);

#endif
