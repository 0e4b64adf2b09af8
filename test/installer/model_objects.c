/* The API server's objects, without validation. An apply counts as a merge patch. */
#include "world.h"

yyjson_mut_val *object_find(yyjson_mut_val *data, const char *key)
{
    return kube_json_get(json_find(data, "objects"), key);
}

yyjson_mut_val *object_list(yyjson_mut_val *data, const char *prefix)
{
    yyjson_mut_val *items = jsonf("[]");

    JSON_EACH_KEY(key, json_find(data, "objects")) {
        if (view_starts_with(kube_json_str(key), prefix)) {
            (void)yyjson_mut_arr_append(items, json_copy(yyjson_mut_obj_iter_get_val(key)));
        }
    }
    return items;
}

yyjson_mut_val *object_put(yyjson_mut_val *data, const char *key, yyjson_mut_val *object)
{
    yyjson_mut_val *old = object_find(data, key);
    yyjson_mut_val *metadata = json_object(object, "metadata");
    long long version = kube_json_get_int(data, "version", 0) + 1;
    const char *space = strchr(key, '/') + 1;

    JSON_EACH_KEY(name, json_find(object, "stringData")) {
        json_set_str(json_object(object, "data"), json_str(name, ""),
                     text_base64(kube_json_str(yyjson_mut_obj_iter_get_val(name))));
    }
    json_set(object, "stringData", NULL);
    json_set_str(metadata, "name", strrchr(key, '/') + 1);
    json_set_str(metadata, "namespace", text_of(view_make(space, strcspn(space, "/"))));
    json_set_str(metadata, "uid",
                 old != NULL ? json_str(old, "metadata.uid") : textf("%08llx", version));
    json_set(metadata, "resourceVersion", json_find(old, "metadata.resourceVersion"));
    if (old == NULL || !kube_json_equal(old, object)) {
        json_set_str(metadata, "resourceVersion", textf("%lld", version));
        json_set(data, "version", jsonf("%lld", version));
        json_set(json_find(data, "objects"), key, object);
    }
    return object;
}

static yyjson_mut_val *merge(yyjson_mut_val *object, yyjson_mut_val *patch)
{
    if (!yyjson_mut_is_obj(patch)) {
        return yyjson_mut_is_null(patch) ? NULL : patch;
    }
    object = yyjson_mut_is_obj(object) ? object : jsonf("{}");
    JSON_EACH_KEY(key, patch) {
        const char *name = json_str(key, "");

        json_set(object, name,
                 merge(kube_json_get(object, name), yyjson_mut_obj_iter_get_val(key)));
    }
    return object;
}

static yyjson_mut_val *discovery(void)
{
    static const char *const kinds[][2] = {{"Namespace", "namespaces"},
                                           {"ClusterRole", "clusterroles"},
                                           {"ClusterRoleBinding", "clusterrolebindings"},
                                           {"StorageClass", "storageclasses"},
                                           {"IngressClass", "ingressclasses"},
                                           {"ServiceAccount", "serviceaccounts"},
                                           {"ConfigMap", "configmaps"},
                                           {"Service", "services"},
                                           {"DaemonSet", "daemonsets"}};
    enum { FIRST_NAMESPACED = 5 };
    yyjson_mut_val *list = jsonf("[]");

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        (void)yyjson_mut_arr_append(
            list, jsonf("{\"kind\":\"%s\",\"name\":\"%s\",\"namespaced\":%s}", kinds[i][0],
                        kinds[i][1], i >= FIRST_NAMESPACED ? "true" : "false"));
    }
    return api_model_reply(200, jsonf("{\"resources\":%s}", json_text(list)));
}

static const char *parameter(const char *path, const char *start)
{
    const char *at = strstr(path, start);

    return at == NULL ? NULL
                      : text_of(view_make(at + strlen(start), strcspn(at + strlen(start), "&")));
}

static yyjson_mut_val *list(yyjson_mut_val *data, const char *prefix, const char *path)
{
    const char *label = parameter(path, "labelSelector=");
    const char *type = parameter(path, "fieldSelector=type%3D");
    yyjson_mut_val *items = jsonf("[]");

    JSON_EACH(object, object_list(data, prefix)) {
        if ((label == NULL || kube_json_get(json_find(object, "metadata.labels"), label) != NULL) &&
            (type == NULL || kube_json_is(object, "type", type))) {
            (void)yyjson_mut_arr_append(items, json_copy(object));
        }
    }
    return api_model_reply(200, jsonf("{\"items\":%s}", json_text(items)));
}

static yyjson_mut_val *change(yyjson_mut_val *data,
                              const char *method,
                              const char *key,
                              bool may_create,
                              yyjson_mut_val *body)
{
    yyjson_mut_val *old = object_find(data, key);
    const char *version = json_str(body, "metadata.resourceVersion");

    if (old == NULL && !may_create) {
        return api_model_refuse(404, textf("%s was not found", key));
    }
    if (text_is(method, "DELETE")) {
        json_set(json_find(data, "objects"), key, NULL);
    }
    if (text_is(method, "DELETE") || text_is(method, "GET")) {
        return api_model_reply(200, old);
    }
    if (old != NULL &&
        (text_is(method, "POST") ||
         (*version != '\0' && !text_is(version, json_str(old, "metadata.resourceVersion"))))) {
        return api_model_refuse(409, textf("%s exists, or has changed", key));
    }
    return api_model_reply(
        old == NULL ? 201 : 200,
        object_put(data, key, text_is(method, "PATCH") ? merge(json_copy(old), body) : body));
}

yyjson_mut_val *
object_answer(yyjson_mut_val *data, const char *method, const char *path, yyjson_mut_val *body)
{
    const char *words[10] = {0};
    const char **at = words + (view_starts_with(view_str(path), "/apis") ? 3 : 2);
    const char *space = "";
    const char *name;
    size_t n = 0;

    for (const char *rest = path; *rest == '/'; rest += 1 + strcspn(rest + 1, "/?")) {
        words[n++] = text_of(view_make(rest + 1, strcspn(rest + 1, "/?")));
    }
    if (at[0] == NULL) {
        return discovery();
    }
    if (text_is(at[0], "namespaces") && at[1] != NULL && at[2] != NULL) {
        space = at[1];
        at += 2;
    }
    name = at[1] != NULL ? at[1] : json_str(body, "metadata.name");
    if (*name == '\0') {
        return list(data, textf("%s/%s", at[0], space), path);
    }
    return change(data, method, textf("%s/%s/%s", at[0], space, name),
                  text_is(method, "POST") || strstr(path, "fieldManager=") != NULL, body);
}
