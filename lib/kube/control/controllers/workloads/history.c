#include "kube/control/controllers/workloads/history.h"

#include <stdlib.h>

#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { COLLISIONS_MAX = 1000 };

static struct kvs_view hash_label(const struct owner_kind *kind)
{
    return view_str(kind == &owner_statefulset ? "controller.kubernetes.io/hash" : REVISION_LABEL);
}

static int revision_order(const void *left, const void *right)
{
    const struct revision *a = left;
    const struct revision *b = right;

    if (a->number != b->number) {
        return a->number < b->number ? -1 : 1;
    }
    return view_compare(a->name, b->name);
}

yyjson_mut_val *history_template(const struct revision *r)
{
    return kube_json_get(kube_json_get(kube_json_get(r->object, "data"), "spec"), "template");
}

static bool history_load(struct control_sync *s,
                         const struct owner_kind *kind,
                         yyjson_mut_val *owner,
                         const struct kube_label_selector *selector,
                         struct history *h)
{
    const struct claim claim = {.kind = kind, .owner = owner, .selector = selector};
    struct kube_item **items = NULL;
    size_t n = 0;

    if (!claim_find(s, &claim, "controllerrevisions", &items, &n)) {
        return false;
    }
    h->revisions = arena_calloc(s->arena, n + 1, sizeof *h->revisions);
    if (h->revisions == NULL) {
        s->edit.failed = true;
        return false;
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct revision *r = &h->revisions[h->n++];

        r->object = control_read(s, items[i]);
        r->name = items[i]->name;
        r->number = kube_json_get_int(r->object, "revision", 0);
        (void)kube_item_label(items[i], hash_label(kind), &r->hash);
    }
    qsort(h->revisions, h->n, sizeof *h->revisions, revision_order);
    return !s->edit.failed;
}

/* --- the present template --------------------------------------------------------------------- */

static void add_null_time(struct kube_edit *e, yyjson_mut_val *template)
{
    if (kube_json_is_set(template)) {
        edit_put(e, edit_object(e, template, "metadata"), "creationTimestamp",
                 yyjson_mut_null(e->doc));
    }
}

static void add_null_time_of_volume(struct kube_edit *e, yyjson_mut_val *volume)
{
    add_null_time(e, kube_json_get(kube_json_get(volume, "ephemeral"), "volumeClaimTemplate"));
}

/* What a revision keeps: a patch that replaces the owner's template, as kubectl applies it. Its
 * text is to the byte what Kubernetes' own controllers write, by which they know a template again.
 */
static struct kvs_view history_data(struct control_sync *s, yyjson_mut_val *owner)
{
    yyjson_mut_val *data = edit_new(&s->edit);
    yyjson_mut_val *spec = edit_object(&s->edit, data, "spec");
    struct kvs_view text = {NULL, 0};
    struct buf written;

    edit_put(&s->edit, spec, "template", template_normal(s, template_of(owner)));
    edit_text(&s->edit, edit_object(&s->edit, spec, "template"), "$patch", VIEW_LITERAL("replace"));
    if (kube_gates_minor(controllers_config(s)->gates) < 34) {
        yyjson_mut_val *template = kube_json_get(spec, "template");

        add_null_time(&s->edit, template);
        edit_each(&s->edit, kube_json_get(template, "spec"), "volumes", add_null_time_of_volume);
    }
    buf_init(&written);
    if (s->edit.failed || kube_json_write_go(&written, data) != 0 ||
        arena_copy(s->arena, buf_view(&written), &text) != 0) {
        s->edit.failed = true;
    }
    buf_fini(&written);
    return text;
}

/* Members stay in the order of the text. */
static void history_put_data(struct control_sync *s, yyjson_mut_val *object, struct kvs_view data)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *value = NULL;

    if (!s->edit.failed && kube_json_read_into(s->edit.doc, data, &limits, &value, NULL) != 0) {
        value = NULL;
    }
    edit_put(&s->edit, object, "data", value);
}

/* The name that Kubernetes gives the revision of a stateful set: FNV-1 of the data. */
static void data_hash(struct kvs_view data, int64_t collisions, char ret_hash[TEMPLATE_HASH_MAX])
{
    char probe[24];
    int len = snprintf(probe, sizeof probe, "%lld", (long long)collisions);
    uint32_t hash = 2166136261u;

    for (size_t i = 0; i < data.len; i++) {
        hash = hash * 16777619u ^ ((const uint8_t *)data.data)[i];
    }
    for (int i = 0; i < len; i++) {
        hash = hash * 16777619u ^ (uint8_t)probe[i];
    }
    template_hash_print(hash, ret_hash);
}

static void history_pick_name(struct control_sync *s,
                              yyjson_mut_val *owner,
                              struct kvs_view data,
                              struct history *h,
                              struct revision *r)
{
    char hash[TEMPLATE_HASH_MAX];

    for (int i = 0; i < COLLISIONS_MAX && !s->edit.failed; i++) {
        data_hash(data, h->collisions, hash);
        r->hash = sync_print(s, "%s", hash);
        r->name = sync_print(s, "%.*s-%s", PRINT_VIEW(kube_meta_name(owner)), hash);
        if (control_item(s->control, "controllerrevisions", kube_meta_namespace(owner), r->name) ==
            NULL) {
            return;
        }
        h->collisions++;
    }
}

static void history_add(struct control_sync *s,
                        const struct owner_kind *kind,
                        yyjson_mut_val *owner,
                        struct history *h)
{
    yyjson_mut_val *template = template_of(owner);
    struct kvs_view data = history_data(s, owner);
    struct revision *r = &h->revisions[h->n];
    yyjson_mut_val *object = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, object, "metadata");

    r->number = h->n == 0 ? 1 : saturate_add(h->revisions[h->n - 1].number, 1);
    history_pick_name(s, owner, data, h, r);
    edit_text(&s->edit, metadata, "name", r->name);
    edit_text(&s->edit, metadata, "namespace", kube_meta_namespace(owner));
    if (kube_json_is_set(kube_json_get(kube_json_get(template, "metadata"), "labels"))) {
        edit_copy(&s->edit, metadata, "labels",
                  kube_json_get(kube_json_get(template, "metadata"), "labels"));
    }
    edit_map(&s->edit, edit_object(&s->edit, metadata, "labels"), hash_label(kind), r->hash);
    if (kube_meta_annotations(owner) != NULL) {
        edit_copy(&s->edit, metadata, "annotations", kube_meta_annotations(owner));
    }
    edit_append(&s->edit, metadata, "ownerReferences", owner_reference(s, kind, owner));
    history_put_data(s, object, data);
    edit_int(&s->edit, object, "revision", r->number);
    r->object = object;
    h->current = r;
    h->n++;
    r->created = control_create(s, "controllerrevisions", kube_meta_namespace(owner), object);
    control_subject(r->created, VIEW_LITERAL("the next revision"));
}

/* A template that was used before is the newest again: under the next number. */
static void history_renumber(struct control_sync *s, struct history *h)
{
    if (h->current == &h->revisions[h->n - 1]) {
        return;
    }
    h->current->number = saturate_add(h->revisions[h->n - 1].number, 1);
    edit_int(&s->edit, h->current->object, "revision", h->current->number);
    control_subject(control_update(s, "controllerrevisions", NULL, h->current->object),
                    VIEW_LITERAL("the next revision"));
}

/* The newest one of the present template. */
static struct revision *
history_match(struct control_sync *s, struct history *h, yyjson_mut_val *owner)
{
    yyjson_mut_val **templates = arena_calloc(s->arena, h->n + 1, sizeof(void *));
    size_t found;

    if (templates == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    for (size_t i = 0; i < h->n; i++) {
        templates[i] = history_template(&h->revisions[h->n - 1 - i]);
    }
    found = template_find(s, template_of(owner), templates, h->n);
    return found < h->n ? &h->revisions[h->n - 1 - found] : NULL;
}

bool history_read(struct control_sync *s,
                  const struct owner_kind *kind,
                  yyjson_mut_val *owner,
                  const struct kube_label_selector *selector,
                  struct history *ret)
{
    *ret = (struct history){
        .collisions = kube_json_get_int(kube_json_get(owner, "status"), "collisionCount", 0)};
    if (!history_load(s, kind, owner, selector, ret)) {
        return false;
    }
    ret->current = history_match(s, ret, owner);
    if (kube_meta_is_deleting(owner)) {
        return !s->edit.failed;
    }
    if (ret->current == NULL) {
        history_add(s, kind, owner, ret);
    } else {
        history_renumber(s, ret);
    }
    return !s->edit.failed;
}

struct revision *history_find(const struct history *h, struct kvs_view name)
{
    for (size_t i = 0; i < h->n; i++) {
        if (view_equal(h->revisions[i].name, name)) {
            return &h->revisions[i];
        }
    }
    return NULL;
}

void history_forget(struct control_sync *s,
                    yyjson_mut_val *owner,
                    const struct history *h,
                    bool (*is_live)(void *ctx, const struct revision *r),
                    void *ctx)
{
    int64_t limit = kube_json_get_int(kube_json_get(owner, "spec"), "revisionHistoryLimit", 10);
    int64_t n_dead = 0;

    for (size_t i = 0; i < h->n; i++) {
        n_dead += &h->revisions[i] != h->current && !is_live(ctx, &h->revisions[i]);
    }
    for (size_t i = 0; i < h->n && limit >= 0 && n_dead > limit; i++) {
        const struct revision *r = &h->revisions[i];

        if (r != h->current && !is_live(ctx, r)) {
            (void)control_delete_unchanged(s, "controllerrevisions",
                                           control_item(s->control, "controllerrevisions",
                                                        kube_meta_namespace(owner), r->name),
                                           NULL);
            n_dead--;
        }
    }
}
