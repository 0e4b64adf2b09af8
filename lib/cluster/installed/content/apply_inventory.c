#include "cluster/installed/content/apply_inventory.h"

#include "cluster/script/deadline.h"

#define CONFIG_MAPS "/api/v1/namespaces/kube-system/configmaps"

enum { CONFLICT_MS = 15000 };

static void register_holder(struct inventory *inv, yyjson_mut_val *holders)
{
    const struct apply_set *set = inv->set;

    if (kube_json_is(holders, set->holder, set->holder_id)) {
        return;
    }
    json_set_str(holders, set->holder, set->holder_id);
    JSON_EACH_KEY(key, inv->objects) {
        json_set(json_object(yyjson_mut_obj_iter_get_val(key), "holders"), set->holder, NULL);
    }
}

static struct api_response
save(struct api *api, const char *name, const char *version, const char *text)
{
    const char *map = textf("{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":"
                            "\"%s\",\"resourceVersion\":\"%s\"},\"data\":{\"inventory\":%s}}",
                            name, version, text_quoted(text));

    return *version == '\0' ? api_call(api, "POST", CONFIG_MAPS, NULL, map)
                            : api_call(api, "PUT", textf(CONFIG_MAPS "/%s", name), NULL, map);
}

bool inventory_update(struct inventory *inv,
                      bool (*change)(struct inventory *inv, void *ctx),
                      void *ctx)
{
    const char *name = textf("keelson-%s", inv->set->name);
    struct deadline deadline = deadline_in(CONFLICT_MS);
    struct api_response r;

    do {
        yyjson_mut_val *root;
        const char *before;
        const char *after;

        r = api_get(inv->api, textf(CONFIG_MAPS "/%s", name));
        if (!r.ok && r.code != 404) {
            break;
        }
        root = r.ok ? json_parse(view_str(json_str(r.body, "data.inventory"))) : jsonf("{}");
        if (!yyjson_mut_is_obj(root)) {
            return fail("the ConfigMap kube-system/%s is damaged; delete it to continue", name);
        }
        inv->objects = json_object(root, "objects");
        before = json_text(root);
        register_holder(inv, json_object(root, "holders"));
        if (change != NULL && !change(inv, ctx)) {
            return false;
        }
        after = json_text(root);
        if (text_is(before, after)) {
            return true;
        }
        r = save(inv->api, name, json_str(r.body, "metadata.resourceVersion"), after);
    } while (r.code == 409 && deadline_pause(&deadline));
    return r.ok || fail("cannot update the ConfigMap kube-system/%s: %s", name, r.message);
}

bool inventory_owns(const struct inventory *inv, yyjson_mut_val *entry, yyjson_mut_val *live)
{
    yyjson_mut_val *annotations = json_find(live, "metadata.annotations");

    if (kube_json_is(entry, "uid", INVENTORY_PENDING)) {
        return view_starts_with(kube_json_get_str(annotations, INVENTORY_ANNOTATION),
                                inv->set->name);
    }
    return !kube_json_is(entry, "uid", "") &&
           kube_json_is(entry, "uid", json_str(live, "metadata.uid"));
}
