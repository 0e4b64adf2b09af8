#include "cluster/installed/identity/lock.h"

#include <stdlib.h>
#include <time.h>

#include "cluster/script/deadline.h"

enum { HOLD_S = 300, RELEASE_MS = 15000 };

static bool lock_is_held(yyjson_mut_val *lock)
{
    long long age_s = time(NULL) - strtoll(json_str(lock, "data.since"), NULL, 10);

    return *json_str(lock, "data.node") != '\0' && llabs(age_s) < HOLD_S;
}

static struct api_response
lock_write(struct api *api, yyjson_mut_val *lock, const char *node, const char *purpose)
{
    json_set(lock, "data",
             jsonf("{\"node\":%s,\"purpose\":%s,\"since\":\"%lld\"}", text_quoted(node),
                   text_quoted(purpose), (long long)time(NULL)));
    return api_call(api, "PUT", LOCK_PATH, NULL, json_text(lock));
}

bool lock_take(struct api *api,
               const char *node,
               const char *purpose,
               unsigned wait_ms,
               const char **ret_reason)
{
    struct deadline deadline = deadline_in(wait_ms);
    struct api_response r;

    do {
        r = api_get(api, LOCK_PATH);
        if (r.ok && lock_is_held(r.body) && text_is(json_str(r.body, "data.node"), node)) {
            return true;
        }
        if (r.ok && lock_is_held(r.body)) {
            r.message = textf("the %s of %s is still in progress", json_str(r.body, "data.purpose"),
                              json_str(r.body, "data.node"));
        } else if (r.ok) {
            r = lock_write(api, r.body, node, purpose);
            if (r.ok) {
                return true;
            }
        }
    } while ((r.ok || r.code == 409) && deadline_pause(&deadline));
    if (ret_reason != NULL) {
        *ret_reason = r.message;
    }
    return false;
}

void lock_release(struct api *api, const char *node, const char *purpose)
{
    struct deadline deadline = deadline_in(RELEASE_MS);
    struct api_response r;

    do {
        r = api_get(api, LOCK_PATH);
        if (r.ok && text_is(json_str(r.body, "data.node"), node) &&
            text_is(json_str(r.body, "data.purpose"), purpose)) {
            r = lock_write(api, r.body, "", "");
        }
    } while (!r.ok && deadline_pause(&deadline));
}
