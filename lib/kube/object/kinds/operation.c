#include "kube/object/kinds/operation.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/custom/custom.h"

#define GET    KUBE_VERB_GET
#define CREATE KUBE_VERB_CREATE
#define UPDATE KUBE_VERB_UPDATE
#define PATCH  KUBE_VERB_PATCH
#define DELETE KUBE_VERB_DELETE
#define WRITE  (UPDATE | PATCH)

/* The resources that a row applies to. */
#define ALL         KUBE_RES_OTHER, 0
#define ONLY(id)    id, 0
#define WITH(trait) KUBE_RES_OTHER, trait

/* What identifies the object, and the server's own record of the change. Later steps check these,
 * so they come from the request in any case. */
#define IDENTITY                                                                                   \
    "metadata.name metadata.namespace metadata.uid metadata.resourceVersion "                      \
    "metadata.managedFields"
/* Stands for the path that a custom resource's definition gives. */
#define REPLICAS "spec.replicas"

/* The first row that matches counts. "status" is only an exception for resources that have the
 * subresource. */
static const struct kube_operation_rule rules[] = {
    /* resources, subresource, verbs, changes, except, creates, signer_verb */
    {ALL, KUBE_SUB_NONE, GET | KUBE_VERB_LIST | KUBE_VERB_WATCH, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_NONE, DELETE | KUBE_VERB_DELETECOLLECTION, NULL, NULL, false, NULL},
    {ONLY(KUBE_RES_NODE), KUBE_SUB_NONE, CREATE, "*", NULL, false, NULL},
    {ALL, KUBE_SUB_NONE, CREATE, "*", "status", false, NULL},
    {ONLY(KUBE_RES_NAMESPACE), KUBE_SUB_NONE, UPDATE, "*", "status spec.finalizers", false, NULL},
    {ONLY(KUBE_RES_NAMESPACE), KUBE_SUB_NONE, PATCH, "*", "status spec.finalizers", true, NULL},
    {WITH(KUBE_TRAIT_CREATED_BY_UPDATE), KUBE_SUB_NONE, UPDATE, "*", "status", true, NULL},
    {ALL, KUBE_SUB_NONE, UPDATE, "*", "status", false, NULL},
    {ALL, KUBE_SUB_NONE, PATCH, "*", "status", true, NULL},

    {ALL, KUBE_SUB_STATUS, GET, NULL, NULL, false, NULL},
    {ONLY(KUBE_RES_CERTIFICATE_SIGNING_REQUEST), KUBE_SUB_STATUS, WRITE, "metadata status", NULL,
     false, "sign"},
    {ONLY(KUBE_RES_DEPLOYMENT), KUBE_SUB_STATUS, WRITE, "metadata status", "metadata.labels", false,
     NULL},
    {ONLY(KUBE_RES_POD), KUBE_SUB_STATUS, WRITE, "metadata status", "metadata.ownerReferences",
     false, NULL},
    {WITH(KUBE_TRAIT_STATUS_KEEPS_METADATA), KUBE_SUB_STATUS, WRITE, IDENTITY " status", NULL,
     false, NULL},
    {ALL, KUBE_SUB_STATUS, WRITE, "metadata status", NULL, false, NULL},

    {ALL, KUBE_SUB_SCALE, GET, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_SCALE, WRITE, IDENTITY " " REPLICAS, NULL, false, NULL},
    {ALL, KUBE_SUB_APPROVAL, GET, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_APPROVAL, WRITE, "metadata status.conditions", NULL, false, "approve"},
    {ALL, KUBE_SUB_FINALIZE, UPDATE, "metadata spec", NULL, false, NULL},
    {ALL, KUBE_SUB_EPHEMERALCONTAINERS, GET, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_EPHEMERALCONTAINERS, WRITE, IDENTITY " spec.ephemeralContainers", NULL, false,
     NULL},
    {ALL, KUBE_SUB_RESIZE, GET, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_RESIZE, WRITE, IDENTITY " spec.containers spec.initContainers spec.resources",
     NULL, false, NULL},

    /* The server assigns the pod and adds the binding's annotations; deletes it; stores nothing. */
    {ALL, KUBE_SUB_BINDING, CREATE, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_EVICTION, CREATE, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_TOKEN, CREATE, NULL, NULL, false, NULL},

    /* Passed on to a kubelet, pod or service. */
    {ALL, KUBE_SUB_LOG, GET, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_EXEC, GET | CREATE, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_ATTACH, GET | CREATE, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_PORTFORWARD, GET | CREATE, NULL, NULL, false, NULL},
    {ALL, KUBE_SUB_PROXY, GET | CREATE | WRITE | DELETE, NULL, NULL, false, NULL},
};

enum { CHANGES_MAX = 8 };

/* Takes the next word off a list. False at its end. */
static bool word_next(const char **list, struct kvs_view *ret_word)
{
    size_t len = *list == NULL ? 0 : strcspn(*list, " ");

    if (len == 0) {
        return false;
    }
    *ret_word = view_make(*list, len);
    *list += len + ((*list)[len] == ' ');
    return true;
}

static bool words_have(const char *list, struct kvs_view wanted)
{
    struct kvs_view word;

    while (word_next(&list, &word)) {
        if (view_equal(word, wanted)) {
            return true;
        }
    }
    return false;
}

static const struct kube_operation_rule *rule_find(const struct kube_route *route, unsigned verb)
{
    const struct kube_resource *r = route->resource;

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (rules[i].sub == route->sub && (rules[i].verbs & verb) != 0 &&
            (rules[i].id == KUBE_RES_OTHER || rules[i].id == r->id) &&
            (r->traits & rules[i].traits) == rules[i].traits) {
            return &rules[i];
        }
    }
    return NULL;
}

const struct kube_operation_rule *kube_operation_rule(const struct kube_route *route)
{
    unsigned verb = kube_action_verb(route->action);

    /* While a definition is being deleted, admission refuses new objects with that reason. */
    return route->sub == KUBE_SUB_NONE && route->resource->custom == NULL &&
                   (route->resource->verbs & verb) == 0
               ? NULL
               : rule_find(route, verb);
}

/* --- fields ----------------------------------------------------------------------------------- */

/* Takes the first name off a path. */
static struct kvs_view path_next(struct kvs_view *path)
{
    const char *text = path->data;
    const char *dot = memchr(text, '.', path->len);
    size_t len = dot == NULL ? path->len : (size_t)(dot - text);
    size_t skip = len + (dot != NULL);

    *path = view_make(text + skip, path->len - skip);
    return view_make(text, len);
}

static yyjson_mut_val *field_get(yyjson_mut_val *object, struct kvs_view path)
{
    while (object != NULL && path.len > 0) {
        object = kube_json_get_view(object, path_next(&path));
    }
    return object;
}

/* Moves `value` to `path`; NULL removes the field. False if out of memory. */
static bool
field_set(yyjson_mut_doc *doc, yyjson_mut_val *object, struct kvs_view path, yyjson_mut_val *value)
{
    struct kvs_view name = path_next(&path);
    yyjson_mut_val *inner = path.len == 0 ? value : kube_json_get_view(object, name);

    if (value == NULL && path.len == 0) {
        (void)yyjson_mut_obj_remove_keyn(object, name.data, name.len);
        return true;
    }
    if (path.len > 0 && yyjson_mut_is_obj(inner)) {
        return field_set(doc, inner, path, value);
    }
    if (value == NULL) {
        return true;
    }
    if (path.len > 0) {
        inner = yyjson_mut_obj(doc);
        if (inner == NULL || !field_set(doc, inner, path, value)) {
            return false;
        }
    }
    return yyjson_mut_obj_put(object, yyjson_mut_strncpy(doc, name.data, name.len), inner);
}

/* Makes `object` a copy of `old`. Members that `changes` names are about to be replaced, so they
 * only keep their place. */
static bool
object_reset(yyjson_mut_doc *doc, yyjson_mut_val *object, yyjson_mut_val *old, const char *changes)
{
    (void)yyjson_mut_obj_clear(object);
    JSON_EACH_KEY(key, old) {
        yyjson_mut_val *value = words_have(changes, kube_json_str(key))
                                    ? yyjson_mut_null(doc)
                                    : kube_json_copy(doc, yyjson_mut_obj_iter_get_val(key));

        if (!yyjson_mut_obj_add(object, kube_json_copy(doc, key), value)) {
            return false;
        }
    }
    return true;
}

static bool confine_to(const struct kube_resource *r,
                       yyjson_mut_doc *doc,
                       yyjson_mut_val *object,
                       yyjson_mut_val *old,
                       const char *changes)
{
    struct kvs_view paths[CHANGES_MAX];
    yyjson_mut_val *values[CHANGES_MAX];
    struct kvs_view path;
    size_t n = 0;
    bool ok;

    for (const char *at = changes; word_next(&at, &path); n++) {
        kvs_assert(n < CHANGES_MAX);
        if (r->custom != NULL && view_equal_str(path, REPLICAS)) {
            const char *own = kube_defined_of(r)->scale.spec_path;

            path = view_str(own + (own[0] == '.'));
        }
        paths[n] = path;
        values[n] = field_get(object, path);
    }
    ok = object_reset(doc, object, old, changes);
    for (size_t i = 0; ok && i < n; i++) {
        ok = field_set(doc, object, paths[i], values[i]);
    }
    return ok;
}

int kube_operation_confine(const struct kube_route *route,
                           yyjson_mut_doc *doc,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old)
{
    const struct kube_resource *r = route->resource;
    unsigned change = route->action == KUBE_ACTION_PATCH ? PATCH : UPDATE;
    const struct kube_operation_rule *rule = rule_find(route, old == NULL ? CREATE : change);
    struct kvs_view path;
    bool ok;

    kvs_assert(rule != NULL && rule->changes != NULL);
    ok = strcmp(rule->changes, "*") == 0 || confine_to(r, doc, object, old, rule->changes);
    for (const char *at = rule->except; ok && word_next(&at, &path);) {
        yyjson_mut_val *before = field_get(old, path);
        yyjson_mut_val *copy = before == NULL ? NULL : kube_json_copy(doc, before);

        if (!view_equal_str(path, "status") || (r->subresources & KUBE_SUB_STATUS) != 0) {
            ok = (before == NULL || copy != NULL) && field_set(doc, object, path, copy);
        }
    }
    return ok ? 0 : KVS_E_NOMEM;
}
