/* What is allowed is what is done: authorization reads a URL by itself, so that it can refuse
 * before anything is looked up. Wherever the router finds a resource, both have to mean the same.
 */
#ifndef KUBE_ACCESS_AGREES_H
#define KUBE_ACCESS_AGREES_H

#include <string.h>

#include "base/view.h"
#include "kube/access/auth/access.h"
#include "kube/object/rest/route.h"

/* The first difference; NULL if there is none. */
static inline const char *access_differs(const struct kube_access *a, const struct kube_route *r)
{
    const char *sub = r->sub == KUBE_SUB_NONE ? "" : kube_subresource_name(r->sub);
    bool is_namespace = strcmp(r->resource->plural, "namespaces") == 0;
    bool one = r->name.len > 0;

    if (!a->is_resource) {
        return "kind";
    }
    /* OPTIONS has no verb, so that only "*" allows it, and only proxies pass it on. */
    if (a->verb.len == 0 ? r->sub != KUBE_SUB_PROXY
                         : !view_equal_str(a->verb, kube_action_name(r->action))) {
        return "verb";
    }
    if (!view_equal_str(a->group, r->resource->group) ||
        !view_equal_str(a->version, r->resource->version)) {
        return "group";
    }
    if (!view_equal_str(a->resource, r->resource->plural)) {
        return "resource";
    }
    if (!view_equal_str(a->sub, sub)) {
        return "subresource";
    }
    if (!view_equal(a->namespace, is_namespace ? r->name : r->namespace)) {
        return "namespace";
    }
    /* A collection may be asked for one name by a field selector. */
    return one && !view_equal(a->name, r->name) ? "name" : NULL;
}

#endif
