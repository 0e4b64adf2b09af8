#include "kube/node/dns/search.h"

#include <string.h>

#include "kube/node/dns/zone_int.h"

/* The pod's namespace; empty if no pod has the address. */
static struct kvs_view client_namespace(const struct dns_cluster *c, const struct kube_ip *client)
{
    const struct dns_address *a = dns_cluster_address(c, client->bytes);

    while (a != NULL && a->kind != DNS_POD) {
        a = dns_cluster_same_address(a->next, client->bytes);
    }
    return a != NULL ? dns_object_namespace(&((const struct dns_pod *)a->owner)->object)
                     : view_make("", 0);
}

static bool cluster_has(const struct dns_zone_options *o,
                        const struct dns_cluster *c,
                        const struct dns_name *name)
{
    struct found f;

    zone_find(o, c, &o->primary, name, &f);
    return f.kind != FOUND_NOTHING;
}

/* The first `len` bytes of `name`, then `end`. */
static bool name_join(const struct dns_name *name,
                      size_t len,
                      const struct dns_name *end,
                      struct dns_name *ret_name)
{
    ret_name->len = (uint8_t)len;
    memcpy(ret_name->wire, name->wire, len);
    return dns_name_add(ret_name, end);
}

enum dns_search dns_search(const struct dns_zone_options *o,
                           const struct dns_cluster *c,
                           const struct kube_ip *client,
                           const struct dns_name *name,
                           struct dns_name *ret_target)
{
    struct kvs_view namespace = client_namespace(c, client);
    struct dns_name services = {.len = 0};
    struct dns_name first = {.len = 0};
    struct dns_name root;
    size_t base;

    dns_name_root(&root);
    if (namespace.len == 0 || !dns_name_add_label(&services, VIEW_LITERAL("svc")) ||
        !dns_name_add(&services, &o->primary) || !dns_name_add_label(&first, namespace) ||
        !dns_name_add(&first, &services) || name->len <= first.len ||
        !dns_name_is_in(name, &first) || cluster_has(o, c, name)) {
        return DNS_SEARCH_NONE;
    }
    base = (size_t)name->len - first.len;
    if ((name_join(name, base, &services, ret_target) && cluster_has(o, c, ret_target)) ||
        (name_join(name, base, &o->primary, ret_target) && cluster_has(o, c, ret_target))) {
        return DNS_SEARCH_CLUSTER;
    }
    return name_join(name, base, &root, ret_target) ? DNS_SEARCH_OUTSIDE : DNS_SEARCH_NONE;
}
