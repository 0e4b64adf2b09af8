#include "kube/control/controllers/service_pods.h"

#include "base/alloc.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/text_id.h"

/* A selector as it was at a revision of the service; one allocation with its texts. */
struct service_selector {
    uint64_t revision;
    size_t n_labels; /* 0: selects no pods */
    bool publishes_not_ready;
    struct kube_label labels[];
};

void service_selectors_fini(void *state)
{
    struct service_selectors *selectors = state;
    struct service_selector *selector;
    size_t at = 0;

    while ((selector = map_next(&selectors->by_uid, &at)) != NULL) {
        kvs_free(selector);
    }
    map_fini(&selectors->by_uid);
}

/* --- reading selectors ------------------------------------------------------------------------ */

static size_t selector_text_bytes(yyjson_val *labels)
{
    yyjson_obj_iter iter = yyjson_obj_iter_with(labels);
    yyjson_val *key;
    size_t bytes = 0;

    while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
        bytes += yyjson_get_len(key) + yyjson_get_len(yyjson_obj_iter_get_val(key));
    }
    return bytes;
}

static struct kvs_view selector_keep(char **text, yyjson_val *value)
{
    struct kvs_view kept = view_make(*text, yyjson_get_len(value));

    if (kept.len > 0) {
        memcpy(*text, yyjson_get_str(value), kept.len);
    }
    *text += kept.len;
    return kept;
}

/* NULL if there is no memory. */
static struct service_selector *selector_read(const struct kube_item *service)
{
    struct kvs_view json = kube_item_json(service);
    yyjson_doc *doc =
        yyjson_read_opts((char *)(uintptr_t)json.data, json.len, 0, kube_json_heap(), NULL);
    yyjson_val *spec = yyjson_obj_get(yyjson_doc_get_root(doc), "spec");
    yyjson_val *labels = yyjson_obj_get(spec, "selector");
    bool is_elsewhere = yyjson_equals_str(yyjson_obj_get(spec, "type"), "ExternalName");
    size_t n = is_elsewhere ? 0 : yyjson_obj_size(labels);
    struct service_selector *selector = NULL;
    yyjson_obj_iter iter = yyjson_obj_iter_with(labels);
    char *text;

    if (doc != NULL) {
        selector = kvs_malloc(sizeof *selector + n * sizeof selector->labels[0] +
                              selector_text_bytes(labels));
    }
    if (selector != NULL) {
        selector->revision = service->revision;
        selector->n_labels = n;
        selector->publishes_not_ready =
            yyjson_get_bool(yyjson_obj_get(spec, "publishNotReadyAddresses"));
        text = (char *)&selector->labels[n];
        for (size_t i = 0; i < n; i++) {
            yyjson_val *key = yyjson_obj_iter_next(&iter);

            selector->labels[i].key = selector_keep(&text, key);
            selector->labels[i].value = selector_keep(&text, yyjson_obj_iter_get_val(key));
        }
    }
    yyjson_doc_free(doc);
    return selector;
}

/* NULL if there is no memory to keep it: then nobody knows. */
static const struct service_selector *selector_of(struct service_selectors *selectors,
                                                  const struct kube_item *service)
{
    uint64_t id = text_id(service->uid);
    struct service_selector *selector = map_get(&selectors->by_uid, id);

    if (selector != NULL && selector->revision == service->revision) {
        return selector;
    }
    kvs_free(map_remove(&selectors->by_uid, id));
    selector = selector_read(service);
    if (selector != NULL && map_put(&selectors->by_uid, id, selector) != 0) {
        kvs_free(selector);
        selector = NULL;
    }
    return selector;
}

static bool selector_matches(const struct service_selector *selector, const struct kube_item *pod)
{
    struct kvs_view value;

    if (pod == NULL || selector->n_labels == 0) {
        return false;
    }
    for (size_t i = 0; i < selector->n_labels; i++) {
        if (!kube_item_label(pod, selector->labels[i].key, &value) ||
            !view_equal(value, selector->labels[i].value)) {
            return false;
        }
    }
    return true;
}

/* --- changes ---------------------------------------------------------------------------------- */

void service_map_service(struct control_map *m,
                         const struct kube_item *old,
                         const struct kube_item *now)
{
    struct service_selectors *selectors = control_map_state(m);

    if (now == NULL) {
        kvs_free(map_remove(&selectors->by_uid, text_id(old->uid)));
    }
    control_map_self(m, old, now);
}

static struct kvs_view pod_field(const struct kube_item *pod, struct kvs_view name)
{
    struct kvs_view value = {NULL, 0};

    if (pod != NULL) {
        (void)kube_item_field(pod, name, &value);
    }
    return value;
}

static bool pod_same_field(const struct kube_item *a, const struct kube_item *b, const char *name)
{
    return view_equal(pod_field(a, view_str(name)), pod_field(b, view_str(name)));
}

static bool pod_same_labels(const struct kube_item *a, const struct kube_item *b)
{
    if (a->n_labels != b->n_labels) {
        return false;
    }
    for (size_t i = 0; i < a->n_labels; i++) {
        if (!view_equal(a->labels[i].key, b->labels[i].key) ||
            !view_equal(a->labels[i].value, b->labels[i].value)) {
            return false;
        }
    }
    return true;
}

/* What is in the endpoints of a service is immutable in a pod but for these. */
static bool pod_looks_same(const struct kube_item *old, const struct kube_item *now)
{
    if (pod_field(old, VIEW_LITERAL("status.podIP")).len == 0 &&
        pod_field(now, VIEW_LITERAL("status.podIP")).len == 0) {
        return true; /* behind nothing, before and after */
    }
    return old != NULL && now != NULL && old->is_ready == now->is_ready &&
           old->is_deleting == now->is_deleting && pod_same_field(old, now, "status.podIP") &&
           pod_same_field(old, now, "status.phase") && pod_same_field(old, now, "spec.nodeName") &&
           pod_same_labels(old, now);
}

static bool pod_is_leaving(const struct kube_item *pod)
{
    return pod == NULL || pod->is_deleting;
}

static void map_pod(struct control_map *m,
                    const struct kube_item *old,
                    const struct kube_item *now,
                    bool with_leaving)
{
    const struct kube_item *pod = now == NULL ? old : now;
    struct kube_cache *services = control_cache(control_map_control(m), "services");
    struct kvs_view prefix = view_make(pod->key.data, pod->namespace.len + 1); /* with the slash */
    struct kube_keymap_at at = kube_keymap_seek(&services->objects, prefix);
    const struct kube_item *service;
    bool is_leaving = !with_leaving && pod_is_leaving(old) && pod_is_leaving(now);

    if (pod_looks_same(old, now)) {
        return;
    }
    while ((service = kube_keymap_next(&services->objects, &at, NULL)) != NULL &&
           view_equal(service->namespace, pod->namespace)) {
        const struct service_selector *selector = selector_of(control_map_state(m), service);

        if (selector != NULL && is_leaving && !selector->publishes_not_ready) {
            continue;
        }
        if (selector == NULL || selector_matches(selector, old) ||
            selector_matches(selector, now)) {
            control_map_key(m, service->key);
        }
    }
}

void service_map_pod(struct control_map *m,
                     const struct kube_item *old,
                     const struct kube_item *now)
{
    map_pod(m, old, now, true);
}

void service_map_staying_pod(struct control_map *m,
                             const struct kube_item *old,
                             const struct kube_item *now)
{
    map_pod(m, old, now, false);
}

/* --- the other way ---------------------------------------------------------------------------- */

size_t service_find_pods(struct control_sync *s,
                         struct kvs_view namespace,
                         yyjson_mut_val *selector,
                         struct kube_item ***ret_items)
{
    yyjson_mut_val *wrapped = yyjson_mut_obj(s->edit.doc);
    struct control_filter filter = {.namespace = namespace};
    struct kube_label_selector parsed;
    size_t n;
    int err;

    *ret_items = NULL;
    if (wrapped == NULL || !yyjson_mut_obj_add_val(s->edit.doc, wrapped, "matchLabels",
                                                   kube_json_copy(s->edit.doc, selector))) {
        s->edit.failed = true;
        return 0;
    }
    err = kube_label_selector_read(wrapped, &parsed, NULL);
    if (err != 0) { /* a value that no label can have selects nothing */
        s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
        return 0;
    }
    filter.selector = &parsed;
    n = control_find(s, "pods", &filter, ret_items);
    kube_label_selector_fini(&parsed);
    return n;
}
