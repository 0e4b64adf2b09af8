/* managedFields of creates, updates and patches. */
#include "kube/schema_sizes.h"
#include "kube/object/managed/managed_fields.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/codec/wire_time.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/json.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/tree.h"
#include "kube/object/managed/managed_fields_int.h"
#include "kube/object/text/timestamp.h"
#include "kube/object/managed/field_text.h"

/* ---- names ---- */

struct kvs_view kube_manager_of_agent(struct kvs_view user_agent, char room[KUBE_MANAGER_NAME_MAX])
{
    const char *at = user_agent.data;
    size_t n = 0;

    for (size_t i = 0; i < user_agent.len && at[i] != '/' && n < KUBE_MANAGER_NAME_MAX; i++) {
        if (at[i] >= ' ' && at[i] <= '~') { /* headers are ASCII */
            room[n++] = at[i];
        }
    }
    return view_make(room, n);
}

/* ---- what is never owned ---- */

static struct kube_field_node managed_named(const char *name, bool member)
{
    return (struct kube_field_node){.element.name = view_str(name), .is_member = member};
}

static int managed_make_strip(struct managed *m)
{
    static const char *const names[] = {
        "clusterName",     "creationTimestamp", "generation", "managedFields", "name", "namespace",
        "resourceVersion", "selfLink",          "uid"};
    struct kube_field_node metadata[ARRAY_LEN(names)];
    struct kube_field_node top[] = {managed_named("apiVersion", true), managed_named("kind", true),
                                    managed_named("metadata", true)};
    int err;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        metadata[i] = managed_named(names[i], true);
    }
    err = kube_field_set_make(&m->arena, metadata, ARRAY_LEN(names), &top[2].below);
    return err != 0 ? err : kube_field_set_make(&m->arena, top, ARRAY_LEN(top), &m->strip);
}

/* Of some kinds, a write to the status cannot change the metadata or the labels either. */
static int managed_make_status_reset(struct managed *m)
{
    size_t type = m->manager->type == NULL ? SIZE_MAX : kube_message_id_of(m->manager->type);
    struct kube_field_node labels = managed_named("labels", true);
    struct kube_field_node nodes[] = {
        managed_named("spec", true),
        managed_named("metadata",
                      type == KUBE_MESSAGE_STORAGE_V1_VOLUMEATTACHMENT ||
                          type == KUBE_MESSAGE_FLOWCONTROL_V1_FLOWSCHEMA ||
                          type == KUBE_MESSAGE_FLOWCONTROL_V1_PRIORITYLEVELCONFIGURATION ||
                          type == KUBE_MESSAGE_ADMISSIONREGISTRATION_V1_VALIDATINGADMISSIONPOLICY)};
    int err = type == KUBE_MESSAGE_APPS_V1_DEPLOYMENT
                  ? kube_field_set_make(&m->arena, &labels, 1, &nodes[1].below)
                  : 0;

    return err != 0 ? err : kube_field_set_make(&m->arena, nodes, ARRAY_LEN(nodes), &m->reset);
}

/* Writers of the object never own its status, those of the status nothing of its spec. Nobody
 * owns the spec of a signing request, which cannot change. */
static int managed_make_reset(struct managed *m)
{
    struct kube_field_node nodes[] = {managed_named("spec", true), managed_named("status", true)};
    const struct kube_manager *by = m->manager;

    if (by->type == kube_message_at(KUBE_MESSAGE_CERTIFICATES_V1_CERTIFICATESIGNINGREQUEST)) {
        return kube_field_set_make(&m->arena, nodes, by->subresource[0] == '\0' ? 2 : 1, &m->reset);
    }
    if (strcmp(by->subresource, "status") == 0) {
        return managed_make_status_reset(m);
    }
    return by->has_status ? kube_field_set_make(&m->arena, &nodes[1], 1, &m->reset) : 0;
}

int managed_init(struct managed *m, const struct kube_manager *manager)
{
    int err;

    *m = (struct managed){.manager = manager};
    arena_init(&m->arena, MANAGED_SCRATCH_MAX);
    arena_set_chunk(&m->arena, 32 * 1024);
    m->typed =
        (struct kube_typed){&m->arena, manager->doc, manager->custom, manager->has_null_timestamps};
    err = managed_make_strip(m);
    return err != 0 ? err : managed_make_reset(m);
}

void managed_fini(struct managed *m)
{
    arena_fini(&m->arena);
}

/* ---- reading ---- */

int managed_stamp(struct managed *m, struct managed_entry *entry)
{
    char *text = arena_alloc(&m->arena, KUBE_TIME_TEXT_MAX);

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    entry->time =
        view_make(text, kube_time_print((struct kube_time){.seconds = m->manager->now_s}, text));
    return 0;
}

int managed_add(struct managed *m, const struct managed_entry *entry)
{
    if (m->n == m->room) {
        size_t room = m->room == 0 ? 8 : m->room * 2;
        struct managed_entry *entries = arena_calloc(&m->arena, room, sizeof *entries);

        if (entries == NULL) {
            return KVS_E_NOMEM;
        }
        if (m->n > 0) {
            memcpy(entries, m->entries, m->n * sizeof *entries);
        }
        m->entries = entries;
        m->room = room;
    }
    m->entries[m->n++] = *entry;
    return 0;
}

static bool managed_is(const struct managed_entry *a, const struct managed_entry *b)
{
    return a->applied == b->applied && view_equal(a->manager, b->manager) &&
           view_equal(a->subresource, b->subresource) &&
           (a->applied || view_equal(a->api_version, b->api_version));
}

static struct managed_entry *managed_same(struct managed *m, const struct managed_entry *entry)
{
    for (size_t i = 0; i < m->n; i++) {
        if (managed_is(&m->entries[i], entry)) {
            return &m->entries[i];
        }
    }
    return NULL;
}

struct managed_entry *managed_find(struct managed *m, struct kvs_view manager, bool applied)
{
    const struct managed_entry wanted = {.manager = manager,
                                         .api_version = m->manager->api_version,
                                         .subresource = view_str(m->manager->subresource),
                                         .applied = applied};

    return managed_same(m, &wanted);
}

static bool
managed_defers(const struct managed *m, const struct managed_entry *e, yyjson_mut_val *fields)
{
    if (!yyjson_mut_is_raw(fields)) {
        return m->is_lazy && yyjson_mut_obj_size(fields) > 0;
    }
    return m->is_lazy || (m->is_apply && e->applied && view_equal(e->manager, m->manager->name) &&
                          view_equal_str(e->subresource, m->manager->subresource));
}

static int managed_read_entry(struct managed *m, yyjson_mut_val *from)
{
    yyjson_mut_val *fields = kube_json_get(from, "fieldsV1");
    struct kvs_view operation = kube_json_get_str(from, "operation");
    struct managed_entry entry = {.manager = kube_json_get_str(from, "manager"),
                                  .api_version = kube_json_get_str(from, "apiVersion"),
                                  .subresource = kube_json_get_str(from, "subresource"),
                                  .time = kube_json_get_str(from, "time"),
                                  .applied = view_equal_str(operation, "Apply")};
    int err;

    if ((!entry.applied && !view_equal_str(operation, "Update")) || entry.api_version.len == 0 ||
        !kube_json_is(from, "fieldsType", "FieldsV1")) {
        return KVS_E_MALFORMED;
    }
    if (managed_defers(m, &entry, fields)) {
        entry.unread = fields;
        return managed_add(m, &entry);
    }
    err = kube_field_set_read(&m->arena, m->manager->doc, fields, &entry.set);
    if (err != 0) {
        return err == KVS_E_TOO_LONG ? KVS_E_MALFORMED : err;
    }
    return managed_add(m, &entry);
}

/* Of pointers to entries: those of one identity stand together, in the order in which they came. */
static int managed_identity_order(const void *a, const void *b)
{
    const struct managed_entry *x = *(struct managed_entry *const *)a;
    const struct managed_entry *y = *(struct managed_entry *const *)b;
    int order =
        x->applied != y->applied ? x->applied - y->applied : view_compare(x->manager, y->manager);

    order = order != 0 ? order : view_compare(x->subresource, y->subresource);
    order = order != 0 || x->applied ? order : view_compare(x->api_version, y->api_version);
    return order != 0 ? order : x < y ? -1 : x > y;
}

/* Of one identity the last counts. */
static int managed_unique(struct managed *m)
{
    struct managed_entry **sorted = arena_calloc(&m->arena, m->n, sizeof(struct managed_entry *));
    size_t kept = 0;

    if (sorted == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < m->n; i++) {
        sorted[i] = &m->entries[i];
    }
    qsort(sorted, m->n, sizeof(struct managed_entry *), managed_identity_order);
    for (size_t i = 0; i + 1 < m->n; i++) {
        if (managed_is(sorted[i], sorted[i + 1])) {
            sorted[i]->api_version.len = 0; /* no entry that was read has none */
        }
    }
    for (size_t i = 0; i < m->n; i++) {
        if (m->entries[i].api_version.len > 0) {
            m->entries[kept++] = m->entries[i];
        }
    }
    m->n = kept;
    return 0;
}

int managed_unite(struct managed *m,
                  const struct managed_entry *entries,
                  size_t n,
                  const struct kube_field_set **ret_set)
{
    const struct kube_field_set *halves[2] = {NULL, NULL};
    int err;

    if (n < 2) {
        *ret_set = n == 0 ? NULL : entries[0].set;
        return 0;
    }
    err = managed_unite(m, entries, n / 2, &halves[0]);
    if (err == 0) {
        err = managed_unite(m, entries + n / 2, n - n / 2, &halves[1]);
    }
    return err != 0 ? err : kube_field_set_union(&m->arena, halves[0], halves[1], ret_set);
}

int managed_read(struct managed *m, yyjson_mut_val *object)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(object, "metadata"), "managedFields");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *entry;
    int err = 0;

    m->n = 0;
    while (err == 0 && (entry = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = managed_read_entry(m, entry);
    }
    if (err == 0 && m->n > 1) {
        err = managed_unique(m);
    }
    if (err != 0) {
        m->n = 0;
    }
    return err;
}

/* ---- writing ---- */

static int64_t managed_seconds(const struct managed_entry *e)
{
    int64_t seconds = 0;
    int32_t nanos;

    return e->time.len > 0 && kube_wire_time_parse(e->time, false, &seconds, &nanos) ? seconds : 0;
}

static int managed_order(const void *a, const void *b)
{
    const struct managed_entry *x = a;
    const struct managed_entry *y = b;
    int64_t p = managed_seconds(x);
    int64_t q = managed_seconds(y);
    int order;

    if (x->applied != y->applied) {
        return x->applied ? -1 : 1;
    }
    if (p != q) {
        return p < q ? -1 : 1;
    }
    order = view_compare(x->manager, y->manager);
    if (order == 0) {
        order = view_compare(x->api_version, y->api_version);
    }
    return order != 0 ? order : view_compare(x->subresource, y->subresource);
}

static bool
managed_put(struct managed *m, yyjson_mut_val *to, const char *name, struct kvs_view text)
{
    yyjson_mut_doc *doc = m->manager->doc;

    return text.len == 0 || yyjson_mut_obj_add(to, yyjson_mut_str(doc, name),
                                               yyjson_mut_strncpy(doc, text.data, text.len));
}

static int
managed_write_entry(struct managed *m, const struct managed_entry *e, yyjson_mut_val *list)
{
    yyjson_mut_doc *doc = m->manager->doc;
    yyjson_mut_val *to = yyjson_mut_obj(doc);
    yyjson_mut_val *fields = kube_json_copy(doc, e->unread);
    int err = e->unread != NULL         ? 0
              : m->manager->writes_text ? kube_field_text_write(doc, e->set, &fields)
                                        : kube_field_set_write(doc, e->set, &fields);

    if (err != 0 || to == NULL) {
        return KVS_E_NOMEM;
    }
    return managed_put(m, to, "manager", e->manager) &&
                   managed_put(m, to, "operation", view_str(e->applied ? "Apply" : "Update")) &&
                   managed_put(m, to, "apiVersion", e->api_version) &&
                   managed_put(m, to, "time", e->time) &&
                   managed_put(m, to, "fieldsType", VIEW_LITERAL("FieldsV1")) &&
                   yyjson_mut_obj_add(to, yyjson_mut_str(doc, "fieldsV1"), fields) &&
                   managed_put(m, to, "subresource", e->subresource) &&
                   yyjson_mut_arr_append(list, to)
               ? 0
               : KVS_E_NOMEM;
}

int managed_write(struct managed *m, yyjson_mut_val *object)
{
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    yyjson_mut_val *list = yyjson_mut_arr(m->manager->doc);
    int err = list == NULL ? KVS_E_NOMEM : 0;

    if (m->n > 0) {
        qsort(m->entries, m->n, sizeof *m->entries, managed_order);
    }
    for (size_t i = 0; err == 0 && i < m->n; i++) {
        if (m->entries[i].set != NULL || m->entries[i].unread != NULL) {
            err = managed_write_entry(m, &m->entries[i], list);
        }
    }
    if (err != 0 || metadata == NULL) {
        return err;
    }
    if (yyjson_mut_arr_size(list) == 0) {
        (void)yyjson_mut_obj_remove_key(metadata, "managedFields");
        return 0;
    }
    return kube_tree_set(m->manager->doc, metadata, VIEW_LITERAL("managedFields"), list);
}

/* ---- changes ---- */

int managed_empty_object(struct managed *m, yyjson_mut_val **ret_object)
{
    yyjson_mut_val *object = yyjson_mut_obj(m->manager->doc);
    struct kube_report report;
    int err;

    if (object == NULL) {
        return KVS_E_NOMEM;
    }
    *ret_object = object;
    if (m->manager->type == NULL) {
        return 0; /* a custom resource has nothing by itself */
    }
    kube_report_init(&report, false);
    err = kube_decode(m->manager->doc, m->manager->type, object, &report);
    kube_report_fini(&report);
    return err;
}

static int
all_changes(struct managed *m, const struct kube_comparison *c, const struct kube_field_set **ret)
{
    int err = kube_field_set_union(&m->arena, c->modified, c->added, ret);

    return err != 0 ? err : kube_field_set_union(&m->arena, *ret, c->removed, ret);
}

int managed_reduce(struct managed *m,
                   const struct managed_entry *self,
                   const struct kube_comparison *comparison)
{
    const struct kube_field_set *changed;
    int err = all_changes(m, comparison, &changed);

    for (size_t i = 0; err == 0 && i < m->n; i++) {
        struct managed_entry *e = &m->entries[i];
        const struct kube_comparison *other = managed_other(m, e);
        const struct kube_field_set *lost = changed;

        if (e != self) {
            err = other == NULL ? 0 : all_changes(m, other, &lost);
            err =
                err != 0 ? err : kube_field_set_difference(&m->arena, e->set, lost, false, &e->set);
        }
    }
    return err;
}

/* The oldest updates become one entry per version, so that no more than the maximum are left. */
static int managed_cap(struct managed *m)
{
    size_t updates = 0;
    size_t first = SIZE_MAX;
    struct managed_entry *ancient;
    size_t n = 0;

    for (size_t i = 0; i < m->n; i++) {
        updates += !m->entries[i].applied && m->entries[i].set != NULL ? 1 : 0;
    }
    if (updates <= KUBE_MANAGED_UPDATES_MAX) {
        return 0;
    }
    ancient = arena_calloc(&m->arena, updates, sizeof *ancient);
    if (ancient == NULL) {
        return KVS_E_NOMEM;
    }
    qsort(m->entries, m->n, sizeof *m->entries, managed_order); /* updates are last, oldest first */
    for (size_t i = 0; i < m->n && updates > KUBE_MANAGED_UPDATES_MAX; i++) {
        struct managed_entry *e = &m->entries[i];

        if (e->applied || e->set == NULL) {
            continue;
        }
        if (first == SIZE_MAX) {
            first = i;
            ancient[n++] = *e;
        } else if (view_equal(m->entries[first].api_version, e->api_version)) {
            m->entries[first].manager = VIEW_LITERAL("ancient-changes");
            m->entries[first].subresource = view_make(NULL, 0);
            m->entries[first].time = e->time;
            ancient[n++] = *e;
            e->set = NULL;
            updates--;
        }
    }
    return managed_unite(m, ancient, n, &m->entries[first].set);
}

/* Reads the sets that the write may change. A malformed one is dropped. */
static int managed_read_affected(struct managed *m,
                                 const struct managed_entry *self,
                                 const struct kube_comparison *c)
{
    for (struct managed_entry *e = m->entries; m->n > 0 && e < m->entries + m->n; e++) {
        if (e->unread != NULL &&
            (m->n >= KUBE_MANAGED_UPDATES_MAX || managed_is(e, self) ||
             managed_other(m, e) != NULL || kube_field_set_may_overlap(e->unread, c->added) ||
             kube_field_set_may_overlap(e->unread, c->modified) ||
             kube_field_set_may_overlap(e->unread, c->removed))) {
            if (kube_field_set_read(&m->arena, m->manager->doc, e->unread, &e->set) ==
                KVS_E_NOMEM) {
                return KVS_E_NOMEM;
            }
            e->unread = NULL;
        }
    }
    return 0;
}

int managed_track(struct managed *m,
                  struct kvs_view manager,
                  const char *subresource,
                  yyjson_mut_val *from,
                  yyjson_mut_val *to)
{
    struct managed_entry self = {.manager = manager.len == 0 ? VIEW_LITERAL("unknown") : manager,
                                 .api_version = m->manager->api_version,
                                 .subresource = view_str(subresource)};
    struct kube_comparison c;
    struct managed_entry *previous;
    int err = managed_compare(m, from, to, &c);

    if (err == 0) {
        err = managed_read_affected(m, &self, &c);
    }
    if (err == 0) {
        err = managed_reduce(m, NULL, &c);
    }
    if (err == 0) {
        err = kube_field_set_union(&m->arena, c.modified, c.added, &self.set);
    }
    if (err == 0) {
        err = kube_field_set_difference(&m->arena, self.set, m->strip, false, &self.set);
    }
    if (err != 0 || self.set == NULL) {
        return err;
    }
    err = managed_stamp(m, &self);
    if (err != 0) {
        return err;
    }
    previous = managed_same(m, &self);
    if (previous == NULL) {
        err = managed_add(m, &self);
    } else {
        previous->time = self.time;
        err = kube_field_set_union(&m->arena, previous->set, self.set, &previous->set);
    }
    return err != 0 ? err : managed_cap(m);
}

/* ---- the whole ---- */

/* [{}]: the client wants them gone. */
static bool managed_is_reset(yyjson_mut_val *object)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(object, "metadata"), "managedFields");
    yyjson_mut_val *only = yyjson_mut_arr_get_first(list);

    return yyjson_mut_arr_size(list) == 1 && yyjson_mut_is_obj(only) &&
           yyjson_mut_obj_size(only) == 0;
}

/* The object's own, so that clients may change them; what is there if it has none that are right,
 * so that clients that know nothing of them lose none. */
static int managed_read_either(struct managed *m, yyjson_mut_val *old, yyjson_mut_val *object)
{
    int err = 0;

    if (m->manager->subresource[0] == '\0') {
        if (managed_is_reset(object)) {
            return 0;
        }
        err = managed_read(m, object);
    }
    if (err == 0 && m->n > 0) {
        return 0;
    }
    if (err == 0 || err == KVS_E_MALFORMED) {
        err = old == NULL ? 0 : managed_read(m, old);
    }
    return err == KVS_E_MALFORMED ? 0 : err;
}

static int managed_update(struct managed *m, yyjson_mut_val *old, yyjson_mut_val *object)
{
    yyjson_mut_val *from = old;
    int err = managed_read_either(m, old, object);

    if (err == 0 && old == NULL) {
        err = managed_empty_object(m, &from);
    }
    /* Nobody has been watching this object so far: it goes on like that until it is applied. */
    if (err == 0 && (old == NULL || m->n > 0)) {
        err = managed_track(m, m->manager->name, m->manager->subresource, from, object);
    }
    return err != 0 ? err : managed_write(m, object);
}

int kube_managed_update(const struct kube_manager *manager,
                        yyjson_mut_val *old,
                        yyjson_mut_val *object)
{
    struct managed m;
    int err = managed_init(&m, manager);

    /* Only a write to the object itself can bring entries that need checking. */
    m.is_lazy = manager->subresource[0] != '\0';
    if (err == 0) {
        err = managed_update(&m, old, object);
    }
    managed_fini(&m);
    return err;
}

/* ---- times ---- */

/* In any order: times are part of it. */
static bool managed_lists_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(a);
    struct kube_list_index others;
    yyjson_mut_val *entry;
    bool equal = true;

    if (yyjson_mut_arr_size(a) != yyjson_mut_arr_size(b)) {
        return false;
    }
    kube_list_index_init(&others, b, "manager,operation,apiVersion,fieldsType,subresource");
    while (equal && (entry = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_val *other = kube_list_index_find(&others, entry);

        equal = other != NULL &&
                kube_json_equal(kube_json_get(entry, "fieldsV1"), kube_json_get(other, "fieldsV1"));
    }
    kube_list_index_fini(&others);
    return equal;
}

bool kube_managed_only_times(yyjson_mut_doc *doc, yyjson_mut_val *object, yyjson_mut_val *old)
{
    yyjson_mut_val *new_list = kube_json_get(kube_json_get(object, "metadata"), "managedFields");
    yyjson_mut_val *old_list = kube_json_get(kube_json_get(old, "metadata"), "managedFields");
    yyjson_mut_val saved;
    yyjson_mut_val *copy;

    if (new_list == NULL || old_list == NULL || !managed_lists_equal(new_list, old_list)) {
        return false;
    }
    copy = kube_json_copy(doc, old_list);
    if (copy == NULL) {
        return false; /* One write too many does no harm. */
    }
    saved = *new_list;
    kube_tree_assign(new_list, copy);
    if (kube_json_equal(object, old)) {
        return true;
    }
    kube_tree_assign(new_list, &saved);
    return false;
}
