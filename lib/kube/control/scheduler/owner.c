/* What owns pods. Pods that say nothing about how to spread them are spread together with those
 * that the same services and the same controller select. */
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

struct sched_owner {
    struct kvs_view key; /* kind and key: "Service ns/name" */
    struct sched_selector *selector;
    uint64_t selector_bits;
};

/* Of the four kinds that own pods. */
static const char *owner_kind(enum sched_kind kind)
{
    static const char *const names[SCHED_KIND_COUNT] = {
        [SCHED_SERVICE] = "Service",
        [SCHED_REPLICATION_CONTROLLER] = "ReplicationController",
        [SCHED_REPLICA_SET] = "ReplicaSet",
        [SCHED_STATEFUL_SET] = "StatefulSet",
    };

    return names[kind];
}

/* A map of labels as the text of a selector; nothing selects nothing. */
static int map_read(yyjson_mut_val *map, struct kvs_view namespace, struct sched_selector **ret)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    struct sched_who who = {.namespace = namespace};
    yyjson_mut_val *key;
    struct buf text;
    int err;

    if (yyjson_mut_obj_size(map) == 0) {
        return sched_selector_read_labels(NULL, NULL, &who, ret);
    }
    buf_init(&text);
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        buf_append_str(&text, text.len > 0 ? "," : "");
        buf_append_view(&text, kube_json_str(key));
        buf_append_str(&text, "=");
        buf_append_view(&text, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    }
    err = text.failed ? KVS_E_NOMEM : sched_selector_parse(buf_view(&text), namespace, ret);
    buf_fini(&text);
    return err;
}

static int selector_read(enum sched_kind kind,
                         yyjson_mut_val *object,
                         struct kvs_view namespace,
                         struct sched_selector **ret)
{
    yyjson_mut_val *selector = kube_json_get(kube_json_get(object, "spec"), "selector");
    struct sched_who who = {.namespace = namespace};

    if (kind == SCHED_SERVICE || kind == SCHED_REPLICATION_CONTROLLER) {
        return map_read(selector, namespace, ret);
    }
    return sched_selector_read_labels(selector, NULL, &who, ret);
}

static void owner_free(struct sched_owner *o)
{
    if (o != NULL) {
        sched_selector_unref(o->selector);
        kvs_free((void *)o->key.data);
        kvs_free(o);
    }
}

static int
owner_key(struct sched *s, enum sched_kind kind, struct kvs_view namespace, struct kvs_view name)
{
    buf_clear(&s->scratch);
    buf_append_view(&s->scratch, namespace);
    buf_append_u8(&s->scratch, '/');
    buf_append_str(&s->scratch, owner_kind(kind));
    buf_append_u8(&s->scratch, '/');
    buf_append_view(&s->scratch, name);
    return s->scratch.failed ? KVS_E_NOMEM : 0;
}

static int owner_new(struct sched *s,
                     enum sched_kind kind,
                     struct sched_namespace *ns,
                     yyjson_mut_val *object,
                     struct sched_owner **ret_owner)
{
    struct sched_owner *o = kvs_calloc(1, sizeof *o);

    if (o == NULL) {
        return KVS_E_NOMEM;
    }
    o->key = view_make(kvs_strndup((char *)s->scratch.data, s->scratch.len), s->scratch.len);
    if (o->key.data == NULL || selector_read(kind, object, ns->name, &o->selector) != 0) {
        owner_free(o);
        return KVS_E_NOMEM;
    }
    o->selector_bits = sched_selector_bits(o->selector);
    *ret_owner = o;
    return 0;
}

int sched_owner_apply(struct sched *s,
                      enum sched_kind kind,
                      struct kvs_view key,
                      yyjson_mut_val *object)
{
    const char *slash = memchr(key.data, '/', key.len);
    size_t len = slash != NULL ? (size_t)(slash - (const char *)key.data) : 0;
    struct kvs_view name = slash != NULL ? view_make(slash + 1, key.len - len - 1) : key;
    struct sched_owner *o = NULL;
    struct sched_owner *old;
    struct sched_namespace *ns;

    if (sched_namespace_get(s, view_make(key.data, len), &ns) != 0 ||
        owner_key(s, kind, ns->name, name) != 0) {
        return KVS_E_NOMEM;
    }
    old = kube_keymap_get(&s->owners, buf_view(&s->scratch));
    if (object != NULL && owner_new(s, kind, ns, object, &o) != 0) {
        return KVS_E_NOMEM;
    }
    if (o != NULL && old != NULL &&
        view_equal(buf_view(&o->selector->text), buf_view(&old->selector->text))) {
        owner_free(o); /* Something else has changed. */
        return 0;
    }
    if (old != NULL) {
        (void)kube_keymap_remove(&s->owners, old->key);
        owner_free(old);
    }
    ns->owners_changed++;
    s->changes++; /* default constraints may be required ones */
    if (o != NULL && sched_keep(&s->owners, o->key, o) != 0) {
        owner_free(o);
        return KVS_E_NOMEM;
    }
    return 0;
}

bool sched_owner_object(enum sched_kind kind, struct kvs_view entry, struct buf *to)
{
    struct kvs_view name = view_str(owner_kind(kind));
    const char *text = entry.data;
    const char *slash = memchr(text, '/', entry.len);
    size_t before = slash != NULL ? (size_t)(slash - text) + 1 : entry.len;

    if (entry.len <= before + name.len || memcmp(text + before, name.data, name.len) != 0 ||
        text[before + name.len] != '/') {
        return false;
    }
    buf_append(to, text, before);
    buf_append(to, text + before + name.len + 1, entry.len - before - name.len - 1);
    return true;
}

static void text_join(struct buf *to, const struct sched_selector *selector)
{
    buf_append_str(to, to->len > 0 ? "," : "");
    kube_label_selector_print(&selector->labels, to);
}

/* All services of the namespace that select the class. */
static int services_join(struct sched *s, const struct sched_class *class, struct buf *to)
{
    struct sched_who who = sched_class_who(class);
    struct kube_keymap_at at;
    struct sched_owner *o;
    struct kvs_view key;

    if (owner_key(s, SCHED_SERVICE, class->namespace->name, view_make("", 0)) != 0) {
        return KVS_E_NOMEM;
    }
    at = kube_keymap_seek(&s->owners, buf_view(&s->scratch));
    while ((o = kube_keymap_next(&s->owners, &at, &key)) != NULL && key.len >= s->scratch.len &&
           memcmp(key.data, s->scratch.data, s->scratch.len) == 0) {
        if (sched_bits_may_match(o->selector_bits, class->label_bits) &&
            sched_selector_matches(o->selector, &who)) {
            text_join(to, o->selector);
        }
    }
    return 0;
}

static int controller_join(struct sched *s, const struct sched_class *class, struct buf *to)
{
    static const enum sched_kind kinds[] = {SCHED_REPLICATION_CONTROLLER, SCHED_REPLICA_SET,
                                            SCHED_STATEFUL_SET};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct sched_owner *o;

        if (!view_equal_str(class->owner_kind, owner_kind(kinds[i]))) {
            continue;
        }
        if (owner_key(s, kinds[i], class->namespace->name, class->owner) != 0) {
            return KVS_E_NOMEM;
        }
        o = kube_keymap_get(&s->owners, buf_view(&s->scratch));
        if (o != NULL && !o->selector->labels.nothing) {
            text_join(to, o->selector);
        }
    }
    return 0;
}

int sched_owners_select(struct sched *s,
                        const struct sched_class *class,
                        struct sched_selector **ret_selector)
{
    struct buf text;
    int err;

    buf_init(&text);
    err = services_join(s, class, &text);
    err = err != 0 ? err : controller_join(s, class, &text);
    if (err == 0 && text.failed) {
        err = KVS_E_NOMEM;
    }
    *ret_selector = NULL;
    if (err == 0 && text.len > 0) {
        err = sched_selector_parse(buf_view(&text), class->namespace->name, ret_selector);
    }
    buf_fini(&text);
    return err;
}

void sched_owners_fini(struct sched *s)
{
    struct kube_keymap_at at = {0};
    struct sched_owner *o;

    while ((o = kube_keymap_next(&s->owners, &at, NULL)) != NULL) {
        owner_free(o);
    }
    kube_keymap_fini(&s->owners);
}
