#include "cluster/installed/content/apply_run.h"

#include "cluster/installed/content/apply_inventory.h"
#include "cluster/script/deadline.h"
#include "kube/object/text/percent.h"

enum {
    OBJECTS_MAX = 2000, /* the inventory must fit into a ConfigMap */
    DEFINITION_MS = 10000,
};

/* The order of applying. */
enum rank { RANK_DEFINITION, RANK_REFERENCED, RANK_OTHER, RANK_WEBHOOK };

/* Definitions are a stage of their own, because the kinds of the others depend on them. */
struct stage {
    enum rank first;
    enum rank last;
};

struct run {
    struct inventory inventory;
    struct stage stage;
    yyjson_mut_val *resources; /* {apiVersion: its list of resources} */
    yyjson_mut_val *defined;   /* {apiVersion/Kind: ""} of the CRDs that were just applied */
    bool ok;
};

static enum rank rank_of(const struct apply_item *item)
{
    static const char *const referenced[] = {
        "ClusterRole",   "ClusterRoleBinding", "ConfigMap",   "IngressClass", "LimitRange",
        "PriorityClass", "ResourceQuota",      "Role",        "RoleBinding",  "RuntimeClass",
        "Secret",        "ServiceAccount",     "StorageClass"};
    struct kvs_view kind = kube_json_get_str(item->object, "kind");

    if (view_equal_str(kind, "Namespace") || view_equal_str(kind, "CustomResourceDefinition")) {
        return RANK_DEFINITION;
    }
    for (size_t i = 0; i < ARRAY_LEN(referenced); i++) {
        if (view_equal_str(kind, referenced[i])) {
            return RANK_REFERENCED;
        }
    }
    return view_ends_with(kind, "WebhookConfiguration") ? RANK_WEBHOOK : RANK_OTHER;
}

static bool is_in_stage(const struct run *run, const struct apply_item *item)
{
    return rank_of(item) >= run->stage.first && rank_of(item) <= run->stage.last;
}

/* --- from kinds to paths ---------------------------------------------------------------------- */

static const char *path_escape(const char *text)
{
    BUF(b);

    percent_encode(&b, view_str(text), "-._:/");
    return text_take(&b).data;
}

static const char *path_of_version(const char *version)
{
    return textf("/%s/%s", strchr(version, '/') == NULL ? "api" : "apis", path_escape(version));
}

static yyjson_mut_val *known_resource(struct run *run, const char *version, const char *kind)
{
    JSON_EACH(resource, kube_json_get(run->resources, version)) {
        if (kube_json_is(resource, "kind", kind) &&
            strchr(json_str(resource, "name"), '/') == NULL) {
            return resource;
        }
    }
    return NULL;
}

static yyjson_mut_val *find_resource(struct run *run, const struct apply_item *item)
{
    const char *version = json_str(item->object, "apiVersion");
    const char *kind = json_str(item->object, "kind");
    const char *name = textf("%s/%s", version, kind);
    struct deadline deadline =
        deadline_in(kube_json_get(run->defined, name) != NULL ? DEFINITION_MS : 0);
    yyjson_mut_val *resource = known_resource(run, version, kind);
    struct api_response r = {0};

    while (resource == NULL) {
        r = api_get(run->inventory.api, path_of_version(version));
        json_set(run->resources, version, json_find(r.body, "resources"));
        resource = known_resource(run, version, kind);
        if (resource == NULL && !deadline_pause(&deadline)) {
            json_set(run->defined, name, NULL);
            (void)fail("%s: %s", item->source,
                       r.ok || r.code == 404
                           ? textf("the cluster has no kind %s in %s", kind, version)
                           : r.message);
            break;
        }
    }
    return resource;
}

static bool resolve(struct run *run, struct apply_item *item)
{
    yyjson_mut_val *resource = find_resource(run, item);
    yyjson_mut_val *metadata = json_find(item->object, "metadata");
    const char *version = json_str(item->object, "apiVersion");
    const char *name = json_str(metadata, "name");
    const char *space = json_str(metadata, "namespace");
    const char *scope = "";
    const char *key;

    if (resource == NULL) {
        run->inventory.set->is_incomplete = true; /* it may be a misspelt kind */
        return false;
    }
    if (kube_json_get_bool(resource, "namespaced")) {
        space = *space == '\0' ? "default" : space;
        scope = textf("/namespaces/%s", path_escape(space));
        json_set_str(metadata, "namespace", space);
    } else {
        space = "";
        json_set(metadata, "namespace", NULL);
    }
    key = textf("%.*s/%s/%s/%s", strchr(version, '/') == NULL ? 0 : (int)strcspn(version, "/"),
                version, json_str(resource, "kind"), space, name);
    if (kube_json_get(run->inventory.wanted, key) != NULL) {
        return fail("%s: already defined in %s", item->source,
                    text_of(kube_json_get_str(run->inventory.wanted, key)));
    }
    json_set_str(run->inventory.wanted, key, item->source);
    item->key = key;
    item->path = textf("%s%s/%s/%s", path_of_version(version), scope, json_str(resource, "name"),
                       path_escape(name));
    return true;
}

/* --- applying --------------------------------------------------------------------------------- */

static void claim_item(struct run *run, const struct apply_item *item, yyjson_mut_val *live)
{
    struct inventory *inv = &run->inventory;
    yyjson_mut_val *entry = json_object(inv->objects, item->key);
    yyjson_mut_val *holders = json_object(entry, "holders");
    const char *uid = json_str(live, "metadata.uid");

    if (live == NULL) {
        uid = INVENTORY_PENDING;
    } else if (!inventory_owns(inv, entry, live) &&
               (item->created_uid == NULL || !text_is(item->created_uid, uid))) {
        uid = "";
    }
    json_set_str(entry, "uid", uid);
    json_set_str(entry, "path", item->path);
    if (kube_json_get(holders, inv->set->holder) == NULL) {
        json_set(holders, inv->set->holder, jsonf("true"));
        json_set(entry, "claims",
                 jsonf("%lld", (long long)kube_json_get_int(entry, "claims", 0) + 1));
    }
}

/* Records the stage's objects and who created them. */
static bool claim(struct inventory *inv, void *ctx)
{
    struct run *run = ctx;

    for (struct apply_item *item = inv->set->first; item != NULL; item = item->next) {
        struct api_response r;

        if (item->key == NULL || !is_in_stage(run, item)) {
            continue;
        }
        r = api_get(inv->api, item->path);
        if (r.ok || r.code == 404) {
            claim_item(run, item, r.ok ? r.body : NULL);
            continue;
        }
        run->ok = fail("%s: %s", item->source, r.message);
        item->key = NULL;
        if (r.code == 0) {
            return false;
        }
    }
    return true;
}

static void note_definition(struct run *run, yyjson_mut_val *spec)
{
    JSON_EACH(version, json_find(spec, "versions")) {
        json_set_str(run->defined,
                     textf("%s/%s/%s", json_str(spec, "group"), json_str(version, "name"),
                           json_str(spec, "names.kind")),
                     "");
    }
}

static struct api_response send_item(struct run *run, struct apply_item *item, const char *query)
{
    return api_call(run->inventory.api, "PATCH",
                    textf("%s?fieldManager=keelson-%s&force=true&fieldValidation=Strict%s",
                          item->path, run->inventory.set->name, query),
                    API_APPLY_PATCH, json_text(item->object));
}

/* False if the API server does not respond, which would make each further object wait. */
static bool apply_item(struct run *run, struct apply_item *item)
{
    struct inventory *inv = &run->inventory;
    int64_t claims = kube_json_get_int(kube_json_get(inv->objects, item->key), "claims", 0);
    struct api_response r;

    json_set_str(json_object(json_find(item->object, "metadata"), "annotations"),
                 INVENTORY_ANNOTATION, textf("%s/%lld", inv->set->name, (long long)claims));
    r = send_item(run, item, "");
    if (!r.ok) {
        run->ok = fail("%s: %s", item->source, r.message);
    } else if (json_find(r.body, "metadata.deletionTimestamp") != NULL) {
        run->ok = fail("%s: it is being deleted, and will be created again", item->source);
    } else if (kube_json_is(r.body, "kind", "CustomResourceDefinition")) {
        note_definition(run, json_find(r.body, "spec"));
    }
    if (r.code == 201) {
        item->created_uid = json_str(r.body, "metadata.uid");
    }
    return r.code != 0;
}

/* The claim comes first, so that a crash leaves no object that the inventory does not know. */
static bool apply_stage(struct run *run, struct stage stage)
{
    struct apply_item *first = run->inventory.set->first;
    bool has_created = false;

    run->stage = stage;
    for (struct apply_item *item = first; item != NULL; item = item->next) {
        if (is_in_stage(run, item) && !resolve(run, item)) {
            run->ok = false;
        }
    }
    if (!inventory_update(&run->inventory, claim, run)) {
        return false;
    }
    for (enum rank rank = stage.first; rank <= stage.last; rank++) {
        for (struct apply_item *item = first; item != NULL; item = item->next) {
            if (item->key == NULL || rank_of(item) != rank) {
                continue;
            }
            if (!apply_item(run, item)) {
                return false;
            }
            has_created = has_created || item->created_uid != NULL;
        }
    }
    return !has_created || inventory_update(&run->inventory, claim, run);
}

bool apply_try(struct apply_set *set, struct api *api, yyjson_mut_val *seen)
{
    struct run run = {.inventory = {.set = set, .api = api, .wanted = seen},
                      .resources = jsonf("{}"),
                      .defined = jsonf("{}")};

    for (struct apply_item *item = set->first; item != NULL; item = item->next) {
        struct api_response r;

        if (!resolve(&run, item)) {
            return false;
        }
        if (!(r = send_item(&run, item, "&dryRun=All")).ok) {
            return fail("%s: %s", item->source, r.message);
        }
    }
    return !set->is_incomplete;
}

bool apply_run(struct apply_set *set, struct api *api)
{
    struct run run = {.inventory = {.set = set, .api = api, .wanted = jsonf("{}")},
                      .resources = jsonf("{}"),
                      .defined = jsonf("{}"),
                      .ok = true};

    if (set->count > OBJECTS_MAX) {
        return fail("the %s have %zu objects; the limit is %d", set->name, set->count, OBJECTS_MAX);
    }
    /* The first request also shows whether the API server responds. */
    if (!inventory_update(&run.inventory, NULL, NULL) ||
        !apply_stage(&run, (struct stage){RANK_DEFINITION, RANK_DEFINITION}) ||
        !apply_stage(&run, (struct stage){RANK_REFERENCED, RANK_WEBHOOK})) {
        return false;
    }
    if (set->is_incomplete || (set->has_user_data && !run.ok)) {
        return fail("nothing is pruned until the %s are corrected", set->name);
    }
    return inventory_prune(&run.inventory) && run.ok;
}
