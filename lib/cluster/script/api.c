#include "cluster/script/api.h"

#include "cluster/script/api_wire.h"
#include "cluster/script/deadline.h"

/* An API server answers 504 while its store restarts or has no leader. */
static bool is_temporary(unsigned code)
{
    return code == 0 || code == 429 || code == 503 || code == 504;
}

struct api_response api_call(struct api *api,
                             const char *method,
                             const char *path,
                             const char *content_type,
                             const char *body)
{
    struct deadline deadline = deadline_in(api_timeout(api));
    struct api_response r;

    do {
        r = api_exchange(api, method, path, content_type, body);
    } while (is_temporary(r.code) && deadline_pause(&deadline));
    return r;
}

struct api_response api_get(struct api *api, const char *path)
{
    return api_call(api, "GET", path, NULL, NULL);
}

struct api_response
api_once(struct api *api, const char *method, const char *path, const char *body)
{
    return api_exchange(api, method, path, NULL, body);
}

yyjson_mut_val *api_get_items(struct api *api, const char *path)
{
    yyjson_mut_val *items = jsonf("[]");
    const char *next = "";

    do {
        struct api_response r = api_get(api, textf("%s%climit=100&continue=%s", path,
                                                   strchr(path, '?') != NULL ? '&' : '?', next));
        yyjson_mut_val *page = json_find(r.body, "items");

        if (!r.ok || r.body == NULL) {
            (void)fail("cannot list %s: %s", path, r.ok ? "the answer is not JSON" : r.message);
            return NULL;
        }
        while (yyjson_mut_arr_append(items, yyjson_mut_arr_remove_first(page))) {
        }
        next = json_str(r.body, "metadata.continue");
    } while (*next != '\0');
    return items;
}

bool api_apply(struct api *api, const char *path, const char *object)
{
    struct api_response r = api_call(
        api, "PATCH", textf("%s?fieldManager=keelson&force=true", path), API_APPLY_PATCH, object);

    return r.ok || fail("cannot apply %s: %s", path, r.message);
}

bool api_patch(struct api *api, const char *path, const char *patch)
{
    struct api_response r = api_call(api, "PATCH", path, API_MERGE_PATCH, patch);

    return r.ok || fail("cannot update %s: %s", path, r.message);
}

bool api_delete(struct api *api, const char *path)
{
    struct api_response r = api_call(api, "DELETE", path, NULL, NULL);

    return r.ok || r.code == 404 || fail("cannot delete %s: %s", path, r.message);
}
