/* Deletes the objects that have left a set. */
#include "cluster/installed/content/apply_inventory.h"
#include <stdio.h>

#include "cluster/script/deadline.h"

enum { CONFLICT_MS = 5000 };

enum outcome { PRUNE_DONE, PRUNE_CHANGED, PRUNE_FAILED };

static bool is_dropped(const struct inventory *inv, yyjson_mut_val *key)
{
    yyjson_mut_val *holders = json_find(yyjson_mut_obj_iter_get_val(key), "holders");

    return kube_json_get(holders, inv->set->holder) != NULL &&
           kube_json_get_view(inv->wanted, kube_json_str(key)) == NULL;
}

static bool is_held_elsewhere(const struct apply_set *set, yyjson_mut_val *entry)
{
    JSON_EACH_KEY(holder, json_find(entry, "holders")) {
        if (!yyjson_mut_equals_str(holder, set->holder) &&
            kube_json_get_view(set->members, kube_json_str(holder)) != NULL) {
            return true;
        }
    }
    return false;
}

/* Gives up the dropped objects that another server holds, and forgets those that `ctx` names. */
static bool release(struct inventory *inv, void *ctx)
{
    yyjson_mut_val *done = ctx;

    JSON_EACH_KEY(key, inv->objects) {
        yyjson_mut_val *entry = yyjson_mut_obj_iter_get_val(key);

        if (!is_dropped(inv, key)) {
            continue;
        }
        if (is_held_elsewhere(inv->set, entry)) {
            json_set(json_find(entry, "holders"), inv->set->holder, NULL);
        } else if (kube_json_get_view(done, kube_json_str(key)) != NULL) {
            (void)yyjson_mut_obj_iter_remove(key_on);
        }
    }
    return true;
}

/* --- objects whose deletion takes others along ------------------------------------------------ */

static bool is_disposable(const char *kind, yyjson_mut_val *object)
{
    const char *name = json_str(object, "metadata.name");

    return json_find(object, "metadata.deletionTimestamp") != NULL ||
           !kube_json_is_empty(json_find(object, "metadata.ownerReferences")) ||
           (text_is(kind, "ServiceAccount") && text_is(name, "default")) ||
           (text_is(kind, "ConfigMap") && text_is(name, "kube-root-ca.crt"));
}

/* These return "Kind NAME" of such an object, "" if there is none, or NULL after an error. */
static const char *content_of_list(struct api *api, const char *path, const char *kind, bool any)
{
    struct api_response r = api_get(api, path);

    if (!r.ok) {
        (void)fail("cannot list %s: %s", path, r.message);
        return NULL;
    }
    JSON_EACH(object, json_find(r.body, "items")) {
        if (any ? json_find(object, "metadata.deletionTimestamp") == NULL
                : !is_disposable(kind, object)) {
            return textf("%s %s", kind, json_str(object, "metadata.name"));
        }
    }
    return "";
}

static const char *content_of_group(struct api *api, const char *group, const char *space)
{
    struct api_response r = api_get(api, group);
    const char *found = "";

    if (!r.ok) {
        (void)fail("cannot list the resources of %s: %s", group, r.message);
        return NULL;
    }
    JSON_EACH(resource, json_find(r.body, "resources")) {
        const char *kind = json_str(resource, "kind");

        /* Events and Endpoints have no owner, although controllers make them. */
        if (found != NULL && *found == '\0' && kube_json_get_bool(resource, "namespaced") &&
            strchr(json_str(resource, "name"), '/') == NULL &&
            strstr(json_text(json_find(resource, "verbs")), "\"delete\"") != NULL &&
            !text_is(kind, "Event") && !text_is(kind, "Endpoints")) {
            found = content_of_list(
                api, textf("%s/namespaces/%s/%s", group, space, json_str(resource, "name")), kind,
                false);
        }
    }
    return found;
}

static const char *content_of_namespace(struct api *api, const char *space)
{
    struct api_response r = api_get(api, "/apis");
    const char *found = content_of_group(api, "/api/v1", space);

    if (!r.ok) {
        (void)fail("cannot list the API groups: %s", r.message);
        return NULL;
    }
    JSON_EACH(group, json_find(r.body, "groups")) {
        JSON_EACH(version, json_find(group, "versions")) {
            if (found != NULL && *found == '\0') {
                found = content_of_group(api, textf("/apis/%s", json_str(version, "groupVersion")),
                                         space);
            }
        }
    }
    return found;
}

static const char *content_of_definition(struct api *api, yyjson_mut_val *spec)
{
    JSON_EACH(version, json_find(spec, "versions")) {
        if (kube_json_get_bool(version, "served")) {
            return content_of_list(api,
                                   textf("/apis/%s/%s/%s", json_str(spec, "group"),
                                         json_str(version, "name"), json_str(spec, "names.plural")),
                                   json_str(spec, "names.kind"), true);
        }
    }
    return "";
}

static bool is_container(yyjson_mut_val *key)
{
    return view_starts_with(kube_json_str(key), "/Namespace/") ||
           view_starts_with(kube_json_str(key), "apiextensions.k8s.io/");
}

/* --- deleting --------------------------------------------------------------------------------- */

static enum outcome prune_object(struct inventory *inv, yyjson_mut_val *key, yyjson_mut_val *live)
{
    yyjson_mut_val *entry = yyjson_mut_obj_iter_get_val(key);
    const char *name = json_str(live, "metadata.name");
    const char *content = "";
    struct api_response r;

    if (!inventory_owns(inv, entry, live)) {
        return PRUNE_DONE;
    }
    if (is_container(key)) {
        content = kube_json_is(live, "kind", "Namespace")
                      ? content_of_namespace(inv->api, name)
                      : content_of_definition(inv->api, json_find(live, "spec"));
    }
    if (content == NULL) {
        return PRUNE_FAILED;
    }
    if (*content != '\0') {
        (void)fail("%s %s is not deleted, because that would delete %s", json_str(live, "kind"),
                   name, content);
        return PRUNE_DONE;
    }
    r = api_call(inv->api, "DELETE", json_str(entry, "path"), NULL,
                 textf("{\"propagationPolicy\":\"Background\",\"preconditions\":{\"uid\":\"%s\","
                       "\"resourceVersion\":\"%s\"}}",
                       json_str(live, "metadata.uid"), json_str(live, "metadata.resourceVersion")));
    if (r.ok) {
        const char *space = json_str(live, "metadata.namespace");

        (void)printf("Deleted %s %s%s%s, which is no longer in the %s.\n", json_str(live, "kind"),
                     space, *space == '\0' ? "" : "/", name, inv->set->name);
    }
    if (r.ok || r.code == 404 || r.code == 409) {
        return r.code == 409 ? PRUNE_CHANGED : PRUNE_DONE;
    }
    (void)fail("cannot delete %s %s: %s", json_str(live, "kind"), name, r.message);
    return PRUNE_FAILED;
}

/* Adds {KEY: object} to `live` for the dropped objects; the value is null if it does not exist. */
static bool read_dropped(struct inventory *inv, bool containers, yyjson_mut_val *live)
{
    bool ok = true;

    JSON_EACH_KEY(key, inv->objects) {
        if (is_dropped(inv, key) && is_container(key) == containers) {
            const char *path = json_str(yyjson_mut_obj_iter_get_val(key), "path");
            struct api_response r = api_get(inv->api, path);

            if (r.ok || r.code == 404) {
                json_set(live, json_str(key, ""), r.ok ? r.body : jsonf("null"));
            } else {
                ok = fail("cannot read %s: %s", path, r.message);
            }
        }
    }
    return ok;
}

/* Objects are read before the inventory: whoever claims one later changes its resourceVersion. */
static enum outcome prune_round(struct inventory *inv, bool containers)
{
    yyjson_mut_val *live = jsonf("{}");
    yyjson_mut_val *done = jsonf("{}");
    enum outcome worst = read_dropped(inv, containers, live) ? PRUNE_DONE : PRUNE_FAILED;

    if (kube_json_is_empty(live)) {
        return worst;
    }
    if (!inventory_update(inv, release, done)) {
        return PRUNE_FAILED;
    }
    JSON_EACH_KEY(key, inv->objects) {
        yyjson_mut_val *object = kube_json_get_view(live, kube_json_str(key));

        if (object != NULL && is_dropped(inv, key)) {
            enum outcome outcome = prune_object(inv, key, object);

            if (outcome == PRUNE_DONE) {
                json_set_str(done, json_str(key, ""), "");
            }
            worst = outcome > worst ? outcome : worst;
        }
    }
    return inventory_update(inv, release, done) ? worst : PRUNE_FAILED;
}

static bool prune_all(struct inventory *inv, bool containers)
{
    struct deadline deadline = deadline_in(CONFLICT_MS);
    enum outcome outcome;

    do {
        outcome = prune_round(inv, containers);
    } while (outcome == PRUNE_CHANGED && deadline_pause(&deadline));
    if (outcome == PRUNE_CHANGED) {
        return fail("cannot prune an object that keeps changing");
    }
    return outcome == PRUNE_DONE;
}

bool inventory_prune(struct inventory *inv)
{
    return prune_all(inv, false) && prune_all(inv, true);
}
