#include "kube/api/forward/slices.h"

#include "base/rand.h"
#include "base/search.h"
#include "kube/object/json/fields.h"

/* A Service can have any number of slices, so a search ends after this many wrong addresses. */
enum { POD_CHECKS_MAX = 1000 };

/* On the heap. NULL without an item, or out of memory. */
static yyjson_mut_doc *parse(const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    if (item == NULL ||
        kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return NULL;
    }
    return doc;
}

/* The Service "kubernetes" always has the cluster's primary family. */
static const char *primary_family(struct kube_registry *registry)
{
    const struct kube_cache *all =
        kube_registry_cache(registry, kube_resource_of(KUBE_RES_SERVICE));
    yyjson_mut_doc *doc = parse(kube_cache_get(all, view_str("default/kubernetes")));
    struct corev1_service service = {.json = yyjson_mut_doc_get_root(doc)};
    bool is_six = view_contains(FIELD_TEXT(service, spec, clusterIP), ":");

    yyjson_mut_doc_free(doc);
    return is_six ? "IPv6" : "IPv4";
}

/* Appends a pointer to the item of each EndpointSlice of the Service, and returns their number. */
static size_t slices_of(struct kube_api *api, const struct api_slice_search *s, struct buf *to)
{
    const struct kube_cache *all =
        kube_registry_cache(api->registry, kube_resource_of(KUBE_RES_ENDPOINT_SLICE));
    struct kube_keymap_at at = kube_cache_seek(all, s->namespace);
    struct kvs_view owner;
    const void *item;

    while ((item = kube_cache_next(all, &at, s->namespace)) != NULL) {
        if (kube_item_label(item, view_str("kubernetes.io/service-name"), &owner) &&
            view_equal(owner, s->service->name)) {
            buf_append(to, (const void *)&item, sizeof item);
        }
    }
    return to->len / sizeof item;
}

static bool check_pod(void *ctx, struct kvs_view pod, struct kvs_view ip)
{
    struct api_slice_search *s = ctx;

    s->n_pod_checks++;
    return s->is_pods(s->ctx, pod, ip);
}

/* Goes round the slices twice: for the primary family, and for the other. */
bool api_slices_find(struct kube_api *api, struct api_slice_search *s, struct net_addr *ret_target)
{
    const char *family = primary_family(api->registry);
    BUF(items);
    size_t n = slices_of(api, s, &items);
    bool is_found = false;
    struct rng chance;
    uint32_t first;

    rng_init(&chance, s->chance);
    first = (uint32_t)rng_next(&chance);
    for (size_t i = 0; !is_found && i / 2 < n && s->n_pod_checks < POD_CHECKS_MAX; i++) {
        yyjson_mut_doc *doc = parse(((const void **)items.data)[(first + i) % n]);
        struct discoveryv1_endpoint_slice slice = {.json = yyjson_mut_doc_get_root(doc)};

        is_found = field_is(FIELD(slice, addressType), family) == (i < n) &&
                   relay_slice_target(slice.json, s->service, s->port, rng_next(&chance),
                                      s->is_pods == NULL ? NULL : check_pod, s, ret_target);
        yyjson_mut_doc_free(doc);
    }
    return is_found;
}
