#include "kube/control/cloud/provider.h"

#include <stddef.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"

static const struct {
    const char *name;
    size_t at;
} methods[] = {
    {"instances.exists", offsetof(struct cloud_provider_ops, instance_exists)},
    {"instances.shutdown", offsetof(struct cloud_provider_ops, instance_is_shut_down)},
    {"instances.metadata", offsetof(struct cloud_provider_ops, instance_metadata)},
    {"loadBalancers.get", offsetof(struct cloud_provider_ops, balancer_get)},
    {"loadBalancers.ensure", offsetof(struct cloud_provider_ops, balancer_ensure)},
    {"loadBalancers.update", offsetof(struct cloud_provider_ops, balancer_update)},
    {"loadBalancers.delete", offsetof(struct cloud_provider_ops, balancer_delete)},
    {"routes.list", offsetof(struct cloud_provider_ops, route_list)},
    {"routes.create", offsetof(struct cloud_provider_ops, route_create)},
    {"routes.delete", offsetof(struct cloud_provider_ops, route_delete)},
};

struct kvs_view cloud_call_method(const struct kube_call *c)
{
    const char *slash = memchr(c->path.data, '/', c->path.len);

    return view_make(c->path.data,
                     slash == NULL ? c->path.len : (size_t)(slash - (const char *)c->path.data));
}

int cloud_provider_call(void *provider, struct kube_call *c)
{
    struct cloud_provider *p = provider;
    struct kvs_view method = cloud_call_method(c);

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (view_equal_str(method, methods[i].name)) {
            cloud_fn *fn = *(cloud_fn *const *)((const char *)p->ops + methods[i].at);

            return fn == NULL ? KVS_E_UNSUPPORTED : fn(p, c);
        }
    }
    return KVS_E_UNSUPPORTED;
}
