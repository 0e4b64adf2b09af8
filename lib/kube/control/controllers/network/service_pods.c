#include "kube/control/controllers/network/service_pods.h"

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/text_id.h"

/* A service's selector; one allocation with its texts. */
struct service_selector {
    struct service_selector *next; /* with the same label_id */
    uint64_t label_id;
    size_t depth;            /* of its chain when it joined; 0: it is in none */
    struct kvs_view service; /* key */
    size_t n_labels;         /* 0: selects no pods */
    bool publishes_not_ready;
    struct kube_label labels[];
};

void service_selectors_fini(void *state)
{
    struct service_selectors *selectors = state;
    struct service_selector *selector;
    size_t at = 0;

    while ((selector = map_next(&selectors->by_key, &at)) != NULL) {
        kvs_free(selector);
    }
    map_fini(&selectors->by_key);
    map_fini(&selectors->by_label);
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
                              selector_text_bytes(labels) + service->key.len);
    }
    if (selector != NULL) {
        selector->depth = 0;
        selector->n_labels = n;
        selector->publishes_not_ready =
            yyjson_get_bool(yyjson_obj_get(spec, "publishNotReadyAddresses"));
        text = (char *)&selector->labels[n];
        for (size_t i = 0; i < n; i++) {
            yyjson_val *key = yyjson_obj_iter_next(&iter);

            selector->labels[i].key = selector_keep(&text, key);
            selector->labels[i].value = selector_keep(&text, yyjson_obj_iter_get_val(key));
        }
        selector->service =
            view_make(memcpy(text, service->key.data, service->key.len), service->key.len);
    }
    yyjson_doc_free(doc);
    return selector;
}

static uint64_t label_id(struct kvs_view namespace, const struct kube_label *label)
{
    return checksum64(label->value.data, label->value.len,
                      checksum64(label->key.data, label->key.len, text_id(namespace)));
}

/* Files it under the label with the shortest chain. False: out of memory. */
static bool selectors_add(struct service_selectors *selectors, const struct kube_item *service)
{
    struct service_selector *selector = selector_read(service);

    if (selector == NULL || map_put(&selectors->by_key, text_id(service->key), selector) != 0) {
        kvs_free(selector);
        return false;
    }
    for (size_t i = 0; i < selector->n_labels; i++) {
        uint64_t id = label_id(service->namespace, &selector->labels[i]);
        struct service_selector *first = map_get(&selectors->by_label, id);
        size_t depth = first == NULL ? 1 : first->depth + 1;

        if (i == 0 || depth < selector->depth) {
            selector->next = first;
            selector->label_id = id;
            selector->depth = depth;
        }
    }
    return selector->depth == 0 || map_put(&selectors->by_label, selector->label_id, selector) == 0;
}

static bool selectors_remove(struct service_selectors *selectors, const struct kube_item *service)
{
    struct service_selector *selector = map_remove(&selectors->by_key, text_id(service->key));
    bool ok = true;

    if (selector != NULL && selector->depth > 0) {
        struct service_selector *first = map_remove(&selectors->by_label, selector->label_id);
        struct service_selector **at = &first;

        while (*at != selector) {
            at = &(*at)->next;
        }
        *at = selector->next;
        ok = first == NULL || map_put(&selectors->by_label, selector->label_id, first) == 0;
    }
    kvs_free(selector);
    return ok;
}

static bool selector_matches(const struct service_selector *selector, const struct kube_item *pod)
{
    struct kvs_view value;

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

    selectors->is_incomplete = selectors->is_incomplete ||
                               !selectors_remove(selectors, old != NULL ? old : now) ||
                               (now != NULL && !selectors_add(selectors, now));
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

static void map_selecting(struct control_map *m, const struct kube_item *pod, bool is_leaving)
{
    const struct service_selectors *selectors = control_map_state(m);

    for (size_t i = 0; pod != NULL && i < pod->n_labels; i++) {
        const struct service_selector *selector =
            map_get(&selectors->by_label, label_id(pod->namespace, &pod->labels[i]));

        for (; selector != NULL; selector = selector->next) {
            if ((!is_leaving || selector->publishes_not_ready) && selector_matches(selector, pod)) {
                control_map_key(m, selector->service);
            }
        }
    }
}

static void map_all(struct control_map *m, struct kvs_view namespace)
{
    struct kube_cache *services = control_cache(control_map_control(m), "services");
    struct kube_keymap_at at = kube_cache_seek(services, namespace);
    const struct kube_item *service;

    while ((service = kube_cache_next(services, &at, namespace)) != NULL) {
        control_map_key(m, service->key);
    }
}

static void map_pod(struct control_map *m,
                    const struct kube_item *old,
                    const struct kube_item *now,
                    bool with_leaving)
{
    const struct service_selectors *selectors = control_map_state(m);
    bool is_leaving = !with_leaving && pod_is_leaving(old) && pod_is_leaving(now);

    if (pod_looks_same(old, now)) {
        return;
    }
    if (selectors->is_incomplete) {
        map_all(m, (now == NULL ? old : now)->namespace);
    } else {
        map_selecting(m, old, is_leaving);
        map_selecting(m, now, is_leaving);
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
