#include "kube/access/flow/work.h"

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/object/select/field_selector.h"

/* The values of kube-apiserver. */
enum {
    SEATS_MAX = 10,
    OBJECTS_PER_SEAT = 100,
    WATCHERS_PER_SEAT = 10,
    EVENT_NS = 5000000, /* seat time for sending one event to its watchers */
};

struct kube_flow_work kube_flow_list_work(const struct kube_flow_list *list, unsigned seats_max)
{
    size_t page =
        list->limit > 0 && list->limit < list->n_stored ? (size_t)list->limit : list->n_stored;
    size_t n = !list->is_past       ? list->n_stored
               : list->has_selector ? list->n_stored + page
                                    : 2 * page;
    size_t seats = (n + OBJECTS_PER_SEAT - 1) / OBJECTS_PER_SEAT;
    size_t most = seats_max == 0 || seats_max > SEATS_MAX ? SEATS_MAX : seats_max;

    return (struct kube_flow_work){.seats = (unsigned)(seats < 1      ? 1
                                                       : seats > most ? most
                                                                      : seats)};
}

struct kube_flow_work kube_flow_write_work(size_t n_watchers)
{
    struct kube_flow_work work = kube_flow_small_work();
    size_t seats = (n_watchers + WATCHERS_PER_SEAT - 1) / WATCHERS_PER_SEAT;

    if (n_watchers >= WATCHERS_PER_SEAT) {
        work.final_seats = (unsigned)(seats > SEATS_MAX ? SEATS_MAX : seats);
        work.final_ns = (uint64_t)seats * EVENT_NS / work.final_seats; /* fewer seats, for longer */
    }
    return work;
}

/* --- watch counts ----------------------------------------------------------------------------- */

/* The watches of one scope: a resource, its objects in a namespace, or one object. */
struct kube_flow_watched {
    uint64_t id;
    size_t n;
};

void kube_flow_watchers_init(struct kube_flow_watchers *w)
{
    map_init(&w->places);
}

void kube_flow_watchers_fini(struct kube_flow_watchers *w)
{
    struct kube_flow_watched *place;
    size_t at = 0;

    while ((place = map_next(&w->places, &at)) != NULL) {
        kvs_free(place);
    }
    map_fini(&w->places);
}

/* A hash collision only merges the counts of two scopes. */
static uint64_t
watchers_id(const struct kube_access *a, struct kvs_view namespace, struct kvs_view name)
{
    const struct kvs_view parts[] = {a->group, a->resource, namespace, name};
    uint64_t id = 0;

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        id = checksum64(parts[i].data, parts[i].len, id + 1);
    }
    return id;
}

/* Each kubelet watches the pods of its node, so a pod concerns only one such watch. */
bool kube_flow_is_of_node(const struct kube_access *a)
{
    struct kube_field_selector fields;
    struct kvs_view node;
    bool is_one;

    if (a->fields.len == 0 || !view_equal_str(a->resource, "pods") ||
        kube_field_selector_parse(a->fields, &fields, NULL) != 0) {
        return false;
    }
    is_one =
        kube_field_selector_exact(&fields, VIEW_LITERAL("spec.nodeName"), &node) && node.len > 0;
    kube_field_selector_fini(&fields);
    return is_one;
}

struct kube_flow_watched *kube_flow_watchers_add(struct kube_flow_watchers *w,
                                                 const struct kube_access *watch)
{
    uint64_t id = watchers_id(watch, watch->namespace, watch->name);
    struct kube_flow_watched *place = map_get(&w->places, id);

    if (kube_flow_is_of_node(watch)) {
        return NULL;
    }
    if (place == NULL) {
        place = kvs_calloc(1, sizeof *place);
        if (place == NULL || map_put(&w->places, id, place) != 0) {
            kvs_free(place);
            return NULL;
        }
        place->id = id;
    }
    place->n++;
    return place;
}

void kube_flow_watchers_remove(struct kube_flow_watchers *w, struct kube_flow_watched *place)
{
    if (place != NULL && --place->n == 0) {
        kvs_free(map_remove(&w->places, place->id));
    }
}

static size_t watchers_at(const struct kube_flow_watchers *w,
                          const struct kube_access *write,
                          struct kvs_view namespace,
                          struct kvs_view name)
{
    const struct kube_flow_watched *place =
        map_get(&w->places, watchers_id(write, namespace, name));

    return place == NULL ? 0 : place->n;
}

size_t kube_flow_watchers_of(const struct kube_flow_watchers *w, const struct kube_access *write)
{
    const struct kvs_view any = {"", 0};
    size_t n;

    if (w->places.count == 0) {
        return 0;
    }
    n = watchers_at(w, write, any, any);
    if (write->namespace.len > 0) {
        n += watchers_at(w, write, write->namespace, any);
    }
    return write->name.len == 0 ? n : n + watchers_at(w, write, write->namespace, write->name);
}
