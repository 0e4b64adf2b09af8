#include "kube/storage/registry/conversion.h"

#include "base/view.h"
#include "kube/storage/registry/registry_int.h"

void kube_registry_set_converter(struct kube_registry *r, struct kube_converter *converter)
{
    r->converter = converter;
}

int kube_registry_convert(struct kube_registry *r, struct kube_conversion *c)
{
    if (r->converter == NULL) {
        kube_status_plain(
            c->status, 500,
            view_str("only an API server can call conversion webhooks: send the request to one"));
        return KVS_E_INVALID;
    }
    return r->converter->convert(r->converter, c);
}

void kube_conversion_cancel(struct kube_conversion *c)
{
    list_remove(&c->node);
}
