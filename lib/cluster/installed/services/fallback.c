#include "cluster/installed/services/fallback.h"

#include "base/checksum.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/services/services.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

enum { LOCK_WAIT_MS = 180000, LOCK_API_MS = 3000 };

bool fallback_is_active(const struct host *h)
{
    return *json_str(h->machine, "rejected") != '\0';
}

static yyjson_mut_val *flags_of(yyjson_mut_val *document)
{
    yyjson_mut_val *flags = kube_json_get(document, "components");

    return flags != NULL ? flags : jsonf("{}");
}

/* Of the flags and the files that they name. Files outside /etc may be logs, which keep changing.
 */
static const char *inputs_hash(const struct host *h)
{
    const char *text =
        textf("%s%s", json_text(flags_of(h->cluster)), json_text(flags_of(h->machine)));
    uint64_t hash = checksum64(text, strlen(text), 0);

    for (const char *at = text; (at = strstr(at, "\"/")) != NULL; at++) {
        const char *path = text_of(view_make(at + 1, strcspn(at + 1, "\"")));
        const char *state =
            textf("%d%s", files_exists(path),
                  view_starts_with(view_str(path), "/etc/") ? text_of(files_read(path)) : "");

        hash = checksum64(state, strlen(state), hash);
    }
    return textf("%016llx", (unsigned long long)hash);
}

static bool is_healthy_after_restart(struct host *h)
{
    return host_save(h) && services_write(h, false) &&
           services_update(h, COMPONENT_COUNT - 1, true) && services_wait(h);
}

static bool try_flags(struct host *h)
{
    json_set(h->machine, "rejected", NULL);
    if (!is_healthy_after_restart(h)) {
        json_set_str(h->machine, "rejected", inputs_hash(h));
        if (is_healthy_after_restart(h)) {
            return true;
        }
        json_set(h->machine, "rejected", NULL); /* the flags are not the cause */
    }
    json_set(json_object(h->machine, "proven"), "components", flags_of(h->cluster));
    return host_save(h);
}

bool fallback_try_flags(struct host *h)
{
    yyjson_mut_val *proven = kube_json_get(h->machine, "proven");
    struct api *api = NULL;
    bool has_lock = false;
    bool ok;

    if (proven == NULL || kube_json_equal(flags_of(proven), flags_of(h->cluster))) {
        json_set(h->machine, "rejected", NULL);
        json_set(json_object(h->machine, "proven"), "components", flags_of(h->cluster));
        return host_save(h);
    }
    if (text_is(json_str(h->machine, "rejected"), inputs_hash(h))) {
        return true;
    }
    /* The next server waits until this one is healthy again. */
    if (h->is_server && (api = api_open(HOST_MASTER_CONF, NULL)) != NULL) {
        api_set_timeout(api, LOCK_API_MS);
        has_lock = lock_take(api, h->name, "change of flags", LOCK_WAIT_MS, NULL);
    }
    ok = try_flags(h);
    if (has_lock) {
        lock_release(api, h->name, "change of flags");
    }
    api_close(api);
    return ok;
}
