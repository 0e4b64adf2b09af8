#include "kube/control/controllers/network/slices.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { SLICE_MAX = 100 };

static const struct kvs_view service_label = VIEW_LITERAL("kubernetes.io/service-name");
static const struct kvs_view manager_label = VIEW_LITERAL("endpointslice.kubernetes.io/managed-by");

static const struct kvs_view trigger =
    VIEW_LITERAL("endpoints.kubernetes.io/last-change-trigger-time");

/* An endpoint in a slice: which one, and what it says. */
struct slice_entry {
    uint64_t id;
    uint64_t sum;
};

/* A slice that was found right at a revision. */
struct slice_known {
    uint64_t revision;
    uint64_t frame; /* of all but its endpoints */
    size_t n;
    struct slice_entry entries[];
};

struct slice {
    const struct kube_item *item;    /* NULL: new */
    const struct slice_known *known; /* it need not be read */
    yyjson_mut_val *object;          /* NULL: not read yet, see slice_open */
    yyjson_mut_val *endpoints;       /* as it will have them */
    const char *address_type;        /* of its group, as the next */
    uint64_t frame;
    struct slice_entry *entries; /* of `endpoints`, for slice_remember; may be NULL */
    size_t count;
    bool is_placed;  /* belongs to a group */
    bool is_changed; /* will be written */
};

struct slices {
    struct slice *items;
    size_t count;
    size_t capacity;
};

/* The wanted endpoints of a group, found by what identifies them: open addressing. */
struct wanted {
    const struct slice_endpoint *endpoint;
    uint64_t id;
    bool is_placed;
};

struct wanted_set {
    const struct slice_group *group;
    struct wanted *items;
    size_t count;
    size_t size; /* a power of two */
};

/* --- identity --------------------------------------------------------------------------------- */

static struct wanted *wanted_slot(const struct wanted_set *set, uint64_t id)
{
    size_t at = id & (set->size - 1);

    while (set->items[at].endpoint != NULL && set->items[at].id != id) {
        at = (at + 1) & (set->size - 1);
    }
    return &set->items[at];
}

static bool
wanted_collect(struct control_sync *s, const struct slice_group *group, struct wanted_set *ret_set)
{
    *ret_set = (struct wanted_set){.group = group, .size = 16};
    while (ret_set->size < 2 * group->n_endpoints) {
        ret_set->size *= 2;
    }
    ret_set->items = arena_calloc(s->arena, ret_set->size, sizeof *ret_set->items);
    if (ret_set->items == NULL) {
        s->edit.failed = true;
        return false;
    }
    for (size_t i = 0; i < group->n_endpoints; i++) {
        const struct slice_endpoint *e = &group->endpoints[i];
        struct wanted *slot = wanted_slot(ret_set, e->id);

        if (slot->endpoint == NULL) { /* of two with one identity the first counts */
            *slot = (struct wanted){.endpoint = e, .id = e->id};
            ret_set->count++;
        }
    }
    return true;
}

static int wanted_order(const void *a, const void *b)
{
    const struct slice_endpoint *x = (*(struct wanted *const *)a)->endpoint;
    const struct slice_endpoint *y = (*(struct wanted *const *)b)->endpoint;
    int order = view_compare(x->ip, y->ip);

    return order != 0 ? order : (x->id > y->id) - (x->id < y->id);
}

static bool port_is_same(yyjson_mut_val *a, yyjson_mut_val *b)
{
    return kube_json_get_int(a, "port", 0) == kube_json_get_int(b, "port", 0) &&
           view_equal(kube_json_get_str(a, "name"), kube_json_get_str(b, "name")) &&
           view_equal(kube_json_get_str(a, "protocol"), kube_json_get_str(b, "protocol")) &&
           view_equal(kube_json_get_str(a, "appProtocol"), kube_json_get_str(b, "appProtocol"));
}

static bool ports_are_same(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter x = yyjson_mut_arr_iter_with(a);
    yyjson_mut_arr_iter y = yyjson_mut_arr_iter_with(b);
    yyjson_mut_val *port;

    if (yyjson_mut_arr_size(a) != yyjson_mut_arr_size(b)) {
        return false;
    }
    while ((port = yyjson_mut_arr_iter_next(&x)) != NULL) {
        if (!port_is_same(port, yyjson_mut_arr_iter_next(&y))) {
            return false;
        }
    }
    return true;
}

/* --- what is there ---------------------------------------------------------------------------- */

static struct slice *slices_add(struct control_sync *s, struct slices *slices)
{
    if (slices->count == slices->capacity) {
        size_t capacity = 2 * slices->capacity + 8;
        struct slice *items = arena_calloc(s->arena, capacity, sizeof *items);

        if (items == NULL) {
            s->edit.failed = true;
            return NULL;
        }
        if (slices->count > 0) {
            memcpy(items, slices->items, slices->count * sizeof *items);
        }
        slices->items = items;
        slices->capacity = capacity;
    }
    return &slices->items[slices->count++];
}

static const struct slice_known *slice_recall(const struct slice_memory *memory,
                                              const struct kube_item *item)
{
    const struct slice_known *known =
        memory == NULL ? NULL : map_get(&memory->by_uid, text_id(item->uid));

    return known != NULL && known->revision == item->revision ? known : NULL;
}

static void slices_find(struct control_sync *s,
                        const struct slice_memory *memory,
                        const struct slice_owner *owner,
                        struct slices *slices)
{
    struct kvs_view name = owner->service;
    struct kube_label_requirement named = {
        .key = service_label, .op = KUBE_LABEL_EQUALS, .values = &name, .n_values = 1};
    const struct kube_label_selector selector = {.items = &named, .count = 1};
    const struct control_filter filter = {.namespace = owner->namespace, .selector = &selector};
    struct kube_item **items;
    size_t n = control_find(s, "endpointslices", &filter, &items);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct kvs_view manager;
        struct slice *slice;

        if (!kube_item_label(items[i], manager_label, &manager) ||
            !view_equal(manager, owner->manager) || items[i]->is_deleting) {
            continue;
        }
        slice = slices_add(s, slices);
        if (slice != NULL) {
            *slice = (struct slice){.item = items[i], .known = slice_recall(memory, items[i])};
        }
    }
}

/* --- one group -------------------------------------------------------------------------------- */

/* Reads the object, if nobody has. */
static yyjson_mut_val *slice_read(struct control_sync *s, struct slice *slice)
{
    if (slice->object == NULL) {
        slice->object = control_read(s, slice->item);
    }
    return slice->object;
}

static void slice_add(struct control_sync *s,
                      struct slice *slice,
                      struct wanted *wanted,
                      yyjson_mut_val *endpoint)
{
    wanted->is_placed = true;
    if (slice->entries != NULL) {
        slice->entries[slice->count] = (struct slice_entry){wanted->id, wanted->endpoint->sum};
    }
    slice->count++;
    if (!yyjson_mut_arr_append(slice->endpoints, endpoint)) {
        s->edit.failed = true;
    }
}

static yyjson_mut_val *
wanted_make(struct control_sync *s, const struct wanted_set *set, const struct wanted *wanted)
{
    return set->group->make(s, set->group->ctx, wanted->endpoint->from);
}

/* Keeps of a slice what is wanted. */
static void slice_keep(struct control_sync *s, struct slice *slice, const struct wanted_set *set)
{
    yyjson_mut_val *before = kube_json_get(slice_read(s, slice), "endpoints");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(before);
    yyjson_mut_val *endpoint;

    slice->known = NULL;
    slice->endpoints = yyjson_mut_arr(s->edit.doc);
    slice->entries = arena_calloc(s->arena, SLICE_MAX, sizeof *slice->entries);
    while (!s->edit.failed && (endpoint = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        yyjson_mut_val *ip = yyjson_mut_arr_get_first(kube_json_get(endpoint, "addresses"));
        struct kvs_view uid = kube_json_get_str(kube_json_get(endpoint, "targetRef"), "uid");
        struct wanted *found = wanted_slot(set, slice_endpoint_id(kube_json_str(ip), uid));
        yyjson_mut_val *made;

        if (found->endpoint == NULL || found->is_placed || slice->count == SLICE_MAX) {
            slice->is_changed = true;
            continue;
        }
        made = wanted_make(s, set, found);
        slice->is_changed = slice->is_changed || !kube_json_equal(endpoint, made);
        slice_add(s, slice, found, made);
    }
}

/* True if it is known, and all that it has is wanted as it is. */
static bool slice_stays(struct slice *slice, const struct wanted_set *set)
{
    const struct slice_known *known = slice->known;

    if (known == NULL) {
        return false;
    }
    for (size_t i = 0; i < known->n; i++) {
        const struct wanted *found = wanted_slot(set, known->entries[i].id);

        if (found->endpoint == NULL || found->is_placed ||
            found->endpoint->sum != known->entries[i].sum) {
            return false;
        }
    }
    for (size_t i = 0; i < known->n; i++) {
        wanted_slot(set, known->entries[i].id)->is_placed = true;
    }
    slice->count = known->n;
    return true;
}

/* It is to have more endpoints: what it has is copied, if it has not been read yet. */
static void slice_open(struct control_sync *s, struct slice *slice)
{
    slice->is_changed = true;
    slice->known = NULL;
    if (slice->endpoints == NULL) {
        slice->endpoints =
            kube_json_copy(s->edit.doc, kube_json_get(slice_read(s, slice), "endpoints"));
        s->edit.failed = s->edit.failed || slice->endpoints == NULL;
    }
}

/* Of those that are written anyway the fullest first. NULL if there is none with room. */
static struct slice *
slices_with_room(struct slices *slices, size_t first, bool changed, size_t need)
{
    struct slice *best = NULL;

    for (size_t i = first; i < slices->count; i++) {
        struct slice *slice = &slices->items[i];

        if (slice->is_placed && slice->is_changed == changed && slice->count > 0 &&
            slice->count + need <= SLICE_MAX && (best == NULL || slice->count > best->count)) {
            best = slice;
        }
    }
    return best;
}

static struct slice *
slices_add_new(struct control_sync *s, struct slices *slices, const struct slice_group *group)
{
    struct slice *slice = slices_add(s, slices);

    if (slice != NULL) {
        *slice = (struct slice){.object = edit_new(&s->edit),
                                .address_type = group->address_type,
                                .endpoints = yyjson_mut_arr(s->edit.doc),
                                .is_placed = true,
                                .is_changed = true};
        edit_text(&s->edit, slice->object, "addressType", view_str(group->address_type));
        edit_copy(&s->edit, slice->object, "ports", group->ports);
    }
    return slice;
}

/* Where the next of `left` endpoints goes. */
static struct slice *slices_choose(struct control_sync *s,
                                   struct slices *slices,
                                   const struct slice_group *group,
                                   size_t left)
{
    struct slice *slice = slices_with_room(slices, 0, true, 1);

    if (slice == NULL && left < SLICE_MAX) {
        slice = slices_with_room(slices, 0, false, left);
    }
    return slice != NULL ? slice : slices_add_new(s, slices, group);
}

/* Those that are in no slice yet, by address. */
static struct wanted **
wanted_left(struct control_sync *s, const struct wanted_set *set, size_t *ret_n)
{
    struct wanted **left = arena_calloc(s->arena, set->count + 1, sizeof(void *));

    *ret_n = 0;
    if (left == NULL) {
        s->edit.failed = true;
        return NULL;
    }
    for (size_t i = 0; i < set->size; i++) {
        if (set->items[i].endpoint != NULL && !set->items[i].is_placed) {
            left[(*ret_n)++] = &set->items[i];
        }
    }
    qsort(left, *ret_n, sizeof(void *), wanted_order);
    return left;
}

static void slices_fill(struct control_sync *s, struct slices *slices, const struct wanted_set *set)
{
    struct slice *slice = NULL;
    size_t n;
    struct wanted **left = wanted_left(s, set, &n);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (slice == NULL || slice->count == SLICE_MAX) {
            slice = slices_choose(s, slices, set->group, n - i);
            if (slice == NULL) {
                return;
            }
            slice_open(s, slice);
        }
        slice_add(s, slice, left[i], wanted_make(s, set, left[i]));
    }
}

/* The slices of this group only are in `slices`. */
static void
slices_place(struct control_sync *s, struct slices *slices, const struct slice_group *group)
{
    struct wanted_set set;

    if (!wanted_collect(s, group, &set)) {
        return;
    }
    for (size_t i = 0; i < slices->count && !s->edit.failed; i++) {
        struct slice *slice = &slices->items[i];

        slice->is_placed = true;
        slice->address_type = group->address_type;
        slice->frame = group->frame;
        if (!slice_stays(slice, &set)) {
            slice_keep(s, slice, &set);
        }
    }
    slices_fill(s, slices, &set);
}

/* --- memory ----------------------------------------------------------------------------------- */

void slice_memory_fini(struct slice_memory *memory)
{
    struct slice_known *known;
    size_t at = 0;

    while ((known = map_next(&memory->by_uid, &at)) != NULL) {
        kvs_free(known);
    }
    map_fini(&memory->by_uid);
}

void slice_memory_forget(struct slice_memory *memory, const struct kube_item *slice)
{
    kvs_free(map_remove(&memory->by_uid, text_id(slice->uid)));
}

/* Without memory it is read again. */
static void slice_remember(struct slice_memory *memory, const struct slice *slice)
{
    struct slice_known *known;

    if (memory == NULL || slice->entries == NULL || slice->count == 0) {
        return;
    }
    slice_memory_forget(memory, slice->item);
    known = kvs_malloc(sizeof *known + slice->count * sizeof known->entries[0]);
    if (known == NULL) {
        return;
    }
    *known = (struct slice_known){slice->item->revision, slice->frame, slice->count};
    memcpy(known->entries, slice->entries, slice->count * sizeof known->entries[0]);
    if (map_put(&memory->by_uid, text_id(slice->item->uid), known) != 0) {
        kvs_free(known);
    }
}

/* What slices of this group and owner have besides endpoints. */
static uint64_t
frame_of(struct control_sync *s, const struct slice_owner *owner, const struct slice_group *group)
{
    const struct kvs_view texts[] = {view_str(group->address_type),
                                     view_str(owner->kind),
                                     owner->name,
                                     owner->uid,
                                     owner->service,
                                     owner->manager};
    yyjson_mut_val *const trees[] = {group->ports, owner->labels, owner->annotations};
    uint64_t frame = 0;
    struct buf text;

    buf_init(&text);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        frame = text_id_add(frame, texts[i]);
    }
    for (size_t i = 0; i < sizeof trees / sizeof trees[0]; i++) {
        if (trees[i] != NULL && kube_json_write(&text, trees[i]) != 0) {
            s->edit.failed = true;
        }
        buf_append_u8(&text, 0);
    }
    frame = text_id_add(frame, buf_view(&text));
    buf_fini(&text);
    return frame;
}

/* --- all -------------------------------------------------------------------------------------- */

static void
slice_set_metadata(struct control_sync *s, const struct slice_owner *owner, yyjson_mut_val *object)
{
    yyjson_mut_val *metadata = edit_object(&s->edit, object, "metadata");
    yyjson_mut_val *labels;
    yyjson_mut_val *reference;

    edit_copy(&s->edit, metadata, "labels", owner->labels);
    labels = edit_object(&s->edit, metadata, "labels");
    edit_map(&s->edit, labels, manager_label, owner->manager);
    edit_map(&s->edit, labels, service_label, owner->service);
    if (owner->annotations != NULL) {
        edit_copy(&s->edit, metadata, "annotations",
                  yyjson_mut_obj_size(owner->annotations) > 0 ? owner->annotations : NULL);
    }
    kube_json_remove(metadata, "ownerReferences");
    reference = edit_new(&s->edit);
    edit_text(&s->edit, reference, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(&s->edit, reference, "kind", view_str(owner->kind));
    edit_text(&s->edit, reference, "name", owner->name);
    edit_text(&s->edit, reference, "uid", owner->uid);
    edit_bool(&s->edit, reference, "controller", true);
    edit_bool(&s->edit, reference, "blockOwnerDeletion", true);
    edit_append(&s->edit, metadata, "ownerReferences", reference);
}

static void
slice_set_trigger(struct control_sync *s, const struct slice_owner *owner, yyjson_mut_val *object)
{
    char text[KUBE_TIME_TEXT_MAX];
    size_t len = kube_time_print((struct kube_time){.seconds = owner->trigger_s}, text);
    const struct kvs_view value = view_make(text, len);

    if (kube_meta_set_annotation(s->edit.doc, object, trigger,
                                 owner->trigger_s == 0 ? NULL : &value) != 0) {
        s->edit.failed = true;
    }
}

static void
slice_report(struct control_sync *s, const struct slice_owner *owner, struct control_effect *e)
{
    if (owner->object != NULL) {
        control_event_failed(s, e, owner->object, "FailedToUpdateEndpointSlices",
                             "Error writing an EndpointSlice: %M");
    }
}

static void
slice_create(struct control_sync *s, const struct slice_owner *owner, struct slice *slice)
{
    size_t size = owner->service.len + 2;
    char *name = arena_alloc(s->arena, size);

    if (name == NULL) {
        s->edit.failed = true;
        return;
    }
    (void)snprintf(name, size, "%.*s-", (int)owner->service.len, (const char *)owner->service.data);
    edit_text(&s->edit, edit_object(&s->edit, slice->object, "metadata"), "generateName",
              view_str(name));
    slice_set_metadata(s, owner, slice->object);
    slice_set_trigger(s, owner, slice->object);
    edit_put(&s->edit, slice->object, "endpoints", slice->endpoints);
    slice_report(s, owner, control_create(s, "endpointslices", owner->namespace, slice->object));
}

/* A slice that nobody needs any more, of the same kind of addresses: it becomes `slice`. */
static bool slice_recycle(struct control_sync *s, struct slices *old, struct slice *slice)
{
    for (size_t i = 0; i < old->count; i++) {
        struct slice *spare = &old->items[i];

        if (!spare->is_placed &&
            kube_json_is(slice_read(s, spare), "addressType", slice->address_type)) {
            spare->is_placed = true;
            edit_copy(&s->edit, spare->object, "ports", kube_json_get(slice->object, "ports"));
            slice->item = spare->item;
            slice->object = spare->object;
            return true;
        }
    }
    return false;
}

static void slice_update(struct control_sync *s,
                         struct slice_memory *memory,
                         const struct slice_owner *owner,
                         struct slice *slice)
{
    yyjson_mut_val *before;

    if (slice->known != NULL) {
        return;
    }
    before = kube_json_copy(s->edit.doc, kube_json_get(slice->object, "metadata"));
    slice_set_metadata(s, owner, slice->object);
    if (slice->is_changed) {
        edit_put(&s->edit, slice->object, "endpoints", slice->endpoints);
    }
    if (slice->is_changed || !kube_json_equal(before, kube_json_get(slice->object, "metadata"))) {
        slice_set_trigger(s, owner, slice->object);
        slice_report(s, owner, control_update(s, "endpointslices", NULL, slice->object));
    } else {
        slice_remember(memory, slice);
    }
}

static void slices_write(struct control_sync *s,
                         struct slice_memory *memory,
                         const struct slice_owner *owner,
                         struct slices *old,
                         struct slices *placed)
{
    for (size_t i = 0; i < placed->count && !s->edit.failed; i++) {
        struct slice *slice = &placed->items[i];

        if (slice->item == NULL && !slice_recycle(s, old, slice)) {
            slice_create(s, owner, slice);
        } else {
            slice_update(s, memory, owner, slice);
        }
    }
    for (size_t i = 0; i < old->count && !s->edit.failed; i++) {
        if (!old->items[i].is_placed) {
            slice_report(s, owner,
                         control_delete_unchanged(s, "endpointslices", old->items[i].item, NULL));
        }
    }
}

static bool
slice_is_of(struct control_sync *s, struct slice *slice, const struct slice_group *group)
{
    if (slice->known != NULL && slice->known->frame == group->frame) {
        return true;
    }
    if (!kube_json_is(slice_read(s, slice), "addressType", group->address_type) ||
        !ports_are_same(kube_json_get(slice->object, "ports"), group->ports)) {
        return false;
    }
    slice->known = NULL; /* the owner has changed */
    return true;
}

/* Moves the slices of a group from `old` to a list of their own. */
static struct slices
slices_of_group(struct control_sync *s, struct slices *old, const struct slice_group *group)
{
    struct slices own = {NULL, 0, 0};

    for (size_t i = 0; i < old->count && !s->edit.failed; i++) {
        struct slice *slice = &old->items[i];
        struct slice *copy;

        if (slice->is_placed || !slice_is_of(s, slice, group)) {
            continue;
        }
        copy = slices_add(s, &own);
        if (copy != NULL) {
            *copy = *slice;
            slice->is_placed = true;
        }
    }
    return own;
}

/* Adds what a group has come to; a slice that it left empty goes back. */
static void slices_collect(struct control_sync *s,
                           struct slices *old,
                           struct slices *all,
                           const struct slices *own)
{
    for (size_t i = 0; i < own->count && !s->edit.failed; i++) {
        struct slice *to = slices_add(s, own->items[i].count > 0 ? all : old);

        if (to != NULL) {
            *to = own->items[i];
            to->is_placed = own->items[i].count > 0;
        }
    }
}

static bool slice_is_empty(struct control_sync *s, struct slice *slice, const char *address_type)
{
    return kube_json_is(slice_read(s, slice), "addressType", address_type) &&
           yyjson_mut_arr_size(kube_json_get(slice->object, "endpoints")) == 0 &&
           yyjson_mut_arr_size(kube_json_get(slice->object, "ports")) == 0;
}

/* One empty slice says that there is nothing behind the service. */
static void slices_add_empty(struct control_sync *s,
                             struct slices *old,
                             struct slices *all,
                             const char *address_type)
{
    const struct slice_group none = {.address_type = address_type,
                                     .ports = yyjson_mut_arr(s->edit.doc)};

    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->items[i].address_type, address_type) == 0) {
            return;
        }
    }
    for (size_t i = 0; i < old->count; i++) {
        if (!old->items[i].is_placed && slice_is_empty(s, &old->items[i], address_type)) {
            struct slice *kept = slices_add(s, all);

            old->items[i].is_placed = true;
            if (kept != NULL) {
                *kept = old->items[i];
                kept->address_type = address_type;
                kept->is_changed = false;
            }
            return;
        }
    }
    (void)slices_add_new(s, all, &none);
}

void slices_settle(struct control_sync *s,
                   struct slice_memory *memory,
                   const struct slice_owner *owner,
                   struct slice_group *groups,
                   size_t n_groups,
                   const char *const *address_types)
{
    struct slices old = {NULL, 0, 0};
    struct slices all = {NULL, 0, 0};

    slices_find(s, memory, owner, &old);
    for (size_t i = 0; i < n_groups && !s->edit.failed; i++) {
        struct slices own;

        groups[i].frame = frame_of(s, owner, &groups[i]);
        own = slices_of_group(s, &old, &groups[i]);
        slices_place(s, &own, &groups[i]);
        slices_collect(s, &old, &all, &own);
    }
    for (size_t i = 0; address_types != NULL && address_types[i] != NULL; i++) {
        slices_add_empty(s, &old, &all, address_types[i]);
    }
    if (!s->edit.failed) {
        slices_write(s, memory, owner, &old, &all);
    }
}
