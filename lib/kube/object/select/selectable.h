/* Which paths of a kind may stand in a field selector, and what they are when the object lacks
 * them. Facts: the ToSelectableFields and AddFieldLabelConversions functions of Kubernetes 1.32. */
#ifndef KUBE_SELECTABLE_H
#define KUBE_SELECTABLE_H

#include "kube/object/schema/resource.h"

enum { KUBE_SELECTABLES_MAX = 16 };

struct kube_selectable {
    const char *name;   /* as in a selector */
    const char *path;   /* in the object; NULL: the same */
    const char *absent; /* value if the object lacks it */
    const char *second; /* looked up if nothing stands at `path`; NULL: none */
};

/* Ended by a NULL name. "metadata.name" first, then "metadata.namespace" if there are any. */
const struct kube_selectable *kube_selectables(const struct kube_resource *r);

/* What a client of `r`'s version calls `field` is called this in the table; static. NULL: clients
 * may not select by it. */
const char *kube_selectable_name(const struct kube_resource *r, struct kvs_view field);

#endif
