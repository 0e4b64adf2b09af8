/* Extended resources, such as example.com/gpu, that a DeviceClass provides. On a node that does not
 * advertise such a resource itself, the pod gets a ResourceClaim for it. The claim's name follows
 * from the pod, so a second attempt finds the claim of the first. */
#include <stdio.h>

#include "base/checksum.h"
#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"

enum { ASKS_MAX = 256, POD_NAME_MAX = 31 };

/* One container's request for one extended resource. */
struct sched_device_ask {
    struct kvs_view container;
    struct kvs_view request; /* its name in the claim */
    uint32_t resource;
    int64_t count;
    bool stays; /* not an init container that ends */
};

/* --- what a pod asks for ---------------------------------------------------------------------- */

static void asks_read(struct sched *s,
                      struct sched_class *class,
                      yyjson_mut_val *container,
                      size_t index,
                      bool stays,
                      struct buf *asks)
{
    JSON_EACH_KEY(key, kube_json_get(kube_json_get(container, "resources"), "requests")) {
        struct kvs_view name = kube_json_str(key);
        struct sched_device_ask ask = {.stays = stays};

        if (!sched_resource_is_extended(name) &&
            !view_starts_with(name, KUBE_CLASS_RESOURCE_PREFIX)) {
            continue;
        }
        ask.request =
            arena_printf(&class->arena, "container-%zu-request-%zu", index, JSON_INDEX(key));
        ask.container =
            arena_printf(&class->arena, "%.*s", PRINT_VIEW(kube_json_get_str(container, "name")));
        must(sched_resource_get(s, name, &ask.resource));
        ask.count = sched_amount(ask.resource, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
        if (ask.count > 0) {
            buf_append(asks, &ask, sizeof ask);
        }
    }
}

void device_asks_read(struct sched *s, yyjson_mut_val *spec, struct sched_class *class)
{
    struct kvs_view copy = {NULL, 0};
    size_t index = 0;
    BUF(asks);

    if (class->n_extras == 0 || !kube_gates_is_on(s->gates, KUBE_GATE_DRAExtendedResource)) {
        return;
    }
    JSON_EACH(container, kube_json_get(spec, "initContainers")) {
        asks_read(s, class, container, index++, kube_json_is(container, "restartPolicy", "Always"),
                  &asks);
    }
    JSON_EACH(container, kube_json_get(spec, "containers")) {
        asks_read(s, class, container, index++, true, &asks);
    }
    if (asks.len <= ASKS_MAX * sizeof *class->device_asks) {
        copy = arena_dup(&class->arena, buf_view(&asks));
    }
    class->device_asks = copy.data;
    class->n_device_asks = copy.len / sizeof *class->device_asks;
}

/* --- which class provides it ------------------------------------------------------------------ */

/* Of several classes, the newest one; of those, the first by name. */
static const struct device_object *provider_of(const struct sched *s, uint32_t resource)
{
    struct kvs_view name = sched_resource_name(s, resource);
    const struct device_object *best = NULL;
    const struct device_object *class;
    struct kube_keymap_at at = {0};

    if (s->devices == NULL) {
        return NULL;
    }
    if (view_cut_prefix(name, KUBE_CLASS_RESOURCE_PREFIX, &name)) {
        return kube_keymap_get(&s->devices->classes, name);
    }
    while ((class = kube_keymap_next(&s->devices->classes, &at, NULL)) != NULL) {
        if (view_equal(kube_json_get_str(device_spec(class), "extendedResourceName"), name) &&
            (best == NULL ||
             view_compare(kube_meta_text(class->doc->root, "creationTimestamp"),
                          kube_meta_text(best->doc->root, "creationTimestamp")) > 0)) {
            best = class;
        }
    }
    return best;
}

bool sched_devices_provide(const struct sched *s,
                           const struct sched_class *class,
                           const struct sched_node *n,
                           uint32_t resource)
{
    for (size_t i = 0; i < n->n_extras; i++) {
        if (n->extras[i].resource == resource && n->extras[i].amount > 0) {
            return false;
        }
    }
    for (size_t i = 0; i < class->n_device_asks; i++) {
        if (class->device_asks[i].resource == resource) {
            return provider_of(s, resource) != NULL;
        }
    }
    return false;
}

bool device_has_provider(const struct sched *s, const struct sched_class *class)
{
    for (size_t i = 0; i < class->n_device_asks; i++) {
        if (provider_of(s, class->device_asks[i].resource) != NULL) {
            return true;
        }
    }
    return false;
}

/* --- the claim -------------------------------------------------------------------------------- */

static struct kvs_view key_of(const struct sched_pod *pod, char text[DEVICE_KEY_MAX])
{
    struct kvs_view name = view_trim(
        view_make(pod->name.data, pod->name.len < POD_NAME_MAX ? pod->name.len : POD_NAME_MAX),
        ".");

    (void)snprintf(text, DEVICE_KEY_MAX, "%.*s%.*s-extended-resources-%012llx",
                   (int)(pod->key.len - pod->name.len), (const char *)pod->key.data,
                   PRINT_VIEW(name),
                   (unsigned long long)(checksum64(pod->uid.data, pod->uid.len, 0) >> 16));
    return view_str(text);
}

struct device_object *device_extended_claim(const struct sched *s, const struct sched_pod *pod)
{
    char key[DEVICE_KEY_MAX];

    return s->devices == NULL || pod->class->n_device_asks == 0
               ? NULL
               : kube_keymap_get(&s->devices->claims, key_of(pod, key));
}

struct writer {
    struct kube_edit edit;
    const struct sched *sched;
    const struct sched_device_ask *begin;
    const struct sched_device_ask *end;
    yyjson_mut_val *devices; /* of the claim's spec */
    yyjson_mut_val *status;
};

static void request_add(struct writer *w, const struct sched_device_ask *ask, int64_t count)
{
    yyjson_mut_val *request = edit_new(&w->edit);
    yyjson_mut_val *exactly = edit_object(&w->edit, request, "exactly");

    edit_text(&w->edit, request, "name", ask->request);
    edit_text(&w->edit, exactly, "deviceClassName", provider_of(w->sched, ask->resource)->key);
    edit_text(&w->edit, exactly, "allocationMode", VIEW_LITERAL("ExactCount"));
    edit_int(&w->edit, exactly, "count", count);
    edit_append(&w->edit, w->devices, "requests", request);
}

static void mapping_add(struct writer *w,
                        const struct sched_device_ask *ask,
                        const struct sched_device_ask *owner)
{
    yyjson_mut_val *mapping = edit_new(&w->edit);

    edit_text(&w->edit, mapping, "containerName", ask->container);
    edit_text(&w->edit, mapping, "resourceName", sched_resource_name(w->sched, ask->resource));
    edit_text(&w->edit, mapping, "requestName", owner->request);
    edit_append(&w->edit, w->status, "requestMappings", mapping);
}

/* An init container borrows the devices of containers that start after it. Returns what it lacks.
 */
static int64_t borrow(struct writer *w, const struct sched_device_ask *ask, bool maps)
{
    int64_t lacks = ask->count;

    for (const struct sched_device_ask *later = ask; lacks > 0 && later < w->end; later++) {
        if (later->stays && later->resource == ask->resource) {
            lacks -= later->count;
            if (maps) {
                mapping_add(w, ask, later);
            }
        }
    }
    return lacks;
}

/* Init containers share one request for the rest, since they run one at a time. */
static void resource_add(struct writer *w, uint32_t resource)
{
    const struct sched_device_ask *neediest = NULL;
    int64_t most = 0;

    for (const struct sched_device_ask *ask = w->begin; ask < w->end; ask++) {
        if (ask->resource == resource && borrow(w, ask, false) > most) {
            most = borrow(w, ask, false);
            neediest = ask;
        }
    }
    for (const struct sched_device_ask *ask = w->begin; ask < w->end; ask++) {
        if (ask->resource != resource) {
            continue;
        }
        if (ask->stays || ask == neediest) {
            request_add(w, ask, ask->stays ? ask->count : most);
        }
        if (borrow(w, ask, true) > 0 && neediest != NULL) {
            mapping_add(w, ask, neediest);
        }
    }
}

int device_draft_init(struct device_draft *draft,
                      const struct sched_cycle *c,
                      const struct sched_node *n)
{
    static const char frame[] =
        "{\"apiVersion\":\"resource.k8s.io/v1\",\"kind\":\"ResourceClaim\",\"metadata\":{"
        "\"annotations\":{\"" KUBE_CLAIM_EXTENDED "\":\"true\"},"
        "\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"controller\":true}]}}";
    struct writer w = {.sched = c->sched, .begin = c->class->device_asks};
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *claim;

    *draft = (struct device_draft){0};
    if (c->class->n_device_asks == 0) {
        return 0;
    }
    w.end = w.begin + c->class->n_device_asks;
    w.edit.doc = draft->claim.doc = kube_json_new(kube_json_heap());
    draft->claim.key = key_of(c->pod, draft->key);
    (void)kube_claim_split(draft->claim.key, &namespace, &name);
    claim = edit_json(&w.edit, view_str(frame));
    yyjson_mut_doc_set_root(w.edit.doc, claim);
    edit_text(&w.edit, kube_meta_get(claim), "name", name);
    edit_text(&w.edit, kube_meta_controller(claim), "name", c->pod->name);
    edit_text(&w.edit, kube_meta_controller(claim), "uid", c->pod->uid);
    w.devices = edit_object(&w.edit, edit_object(&w.edit, claim, "spec"), "devices");
    w.status = edit_new(&w.edit);
    edit_text(&w.edit, w.status, "resourceClaimName", name);
    for (size_t i = 0; i < c->class->n_extras; i++) {
        if (sched_devices_provide(c->sched, c->class, n, c->class->extras[i].resource)) {
            resource_add(&w, c->class->extras[i].resource);
        }
    }
    draft->status = kube_json_is_empty(w.devices) ? NULL : w.status;
    return w.edit.failed ? KVS_E_NOMEM : 0;
}

void device_draft_fini(struct device_draft *draft)
{
    yyjson_mut_doc_free(draft->claim.doc);
}

/* Admission may have added selectors or tolerations. */
bool device_draft_matches(yyjson_mut_val *draft, yyjson_mut_val *claim)
{
    JSON_EACH(request, kube_claim_requests(draft)) {
        yyjson_mut_val *wanted = kube_json_get(request, "exactly");
        yyjson_mut_val *found = kube_json_get(
            kube_claim_find(kube_claim_requests(claim), "name", kube_json_get_str(request, "name")),
            "exactly");

        if (kube_json_get_int(found, "count", 0) != kube_json_get_int(wanted, "count", 0) ||
            !view_equal(kube_json_get_str(found, "deviceClassName"),
                        kube_json_get_str(wanted, "deviceClassName"))) {
            return false;
        }
    }
    return yyjson_mut_arr_size(kube_claim_requests(draft)) ==
           yyjson_mut_arr_size(kube_claim_requests(claim));
}
