/* The objects as they really are in the store, for checks, users and neighbours. They are parsed
 * here, so that no check depends on the code under test. Leases and events are left out. */
#ifndef SIM_CLUSTER_OBJECTS_H
#define SIM_CLUSTER_OBJECTS_H

#include <string.h>

#include "kube/object/json/json.h"
#include "sim.h"

/* Valid until the cluster runs again. */
struct object {
    struct object *next;      /* of this resource */
    enum kube_resource_id id; /* KUBE_RES_OTHER: a custom resource */
    const char *kind;
    const char *namespace;
    const char *name;
    const char *uid;
    const char *owner; /* the uid of its controller; "" */
    bool is_deleting;
    uint64_t created_revision;
    uint64_t revision;
    yyjson_val *root;
    yyjson_doc *doc;
};

/* `old` is NULL for a new object, and `now` for one that is gone. */
typedef void objects_change_fn(const struct object *old, const struct object *now);

void objects_apply(const struct kvs_event *event);
void objects_on_change(objects_change_fn *fn);
/* Prints each stored value with the trace. */
void objects_print_values(void);

const struct object *objects_first(enum kube_resource_id id);
/* The namespace is ignored for a resource that has none. NULL if there is no such object. */
const struct object *
objects_find(enum kube_resource_id id, const char *namespace, const char *name);
const struct object *objects_by_uid(const char *uid);

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are declared */
#define EACH_OBJECT(o, id) for (const struct object *o = objects_first(id); o != NULL; o = o->next)
#define EACH_ITEM(item, list)                                                                      \
    for (yyjson_val *item##_list = (list), *item = json_next(item##_list, NULL); item != NULL;     \
         item = json_next(item##_list, item))
/* NOLINTEND(bugprone-macro-parentheses) */

/* The item of an array after `item`, or the first; NULL after the last. */
yyjson_val *json_next(yyjson_val *list, yyjson_val *item);
/* `path` is a JSON pointer. A missing string is "", and a missing number 0. */
const char *json_text(yyjson_val *value, const char *path);
yyjson_val *object_get(const struct object *o, const char *path);
const char *object_text(const struct object *o, const char *path);
int object_int(const struct object *o, const char *path);
bool object_is(const struct object *o, const char *path, const char *text);
/* True if the condition of this type is "True". */
bool object_has(const struct object *o, const char *condition);
/* True if it has all labels of the map. */
bool object_matches(const struct object *o, yyjson_val *labels);

bool object_pod_is_finished(const struct object *pod);
/* Neither finished nor being deleted. */
bool object_pod_is_active(const struct object *pod);

static inline bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

#endif
