#include "cluster/installed/services/fallback.h"

#include "base/checksum.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/services/turn.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

bool fallback_is_active(const struct host *h)
{
    return *h->rejected != '\0';
}

/* Of the flags and the files that they name. Files outside /etc may be logs, which keep changing.
 */
static const char *inputs_hash(const struct host *h)
{
    const char *text = textf("%s%s%s", json_text(h->cluster.files),
                             json_text(h->cluster.components), json_text(h->components));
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
    h->rejected = "";
    if (!is_healthy_after_restart(h)) {
        h->rejected = inputs_hash(h);
        if (is_healthy_after_restart(h)) {
            return true;
        }
        h->rejected = ""; /* the flags are not the cause */
    }
    h->proven = h->cluster.components;
    return host_save(h);
}

bool fallback_try_flags(struct host *h)
{
    bool ok;

    if (h->proven == NULL || kube_json_equal(h->proven, h->cluster.components)) {
        h->rejected = "";
        h->proven = h->cluster.components;
        return host_save(h);
    }
    if (text_is(h->rejected, inputs_hash(h))) {
        return true;
    }
    /* The next server waits until this one is healthy again. */
    if (!turn_take(h, "change of flags")) {
        return false;
    }
    ok = try_flags(h);
    turn_end(h, "change of flags");
    return ok;
}
