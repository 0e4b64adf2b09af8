#include "kube/storage/registry/progress.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/attr.h"

bool kube_progress_version(const char *version)
{
    unsigned major;
    unsigned minor;
    unsigned patch;

    if (version == NULL || sscanf(version, "%u.%u.%u", &major, &minor, &patch) != 3) {
        return false;
    }
    if (major != 3) {
        return major > 3;
    }
    return minor == 4 ? patch >= 25 : minor == 5 ? patch >= 8 : minor > 5;
}

static void progress_told(struct kube_store_message *m)
{
    struct kube_progress *t = container_of(m, struct kube_progress, message);

    kvs_assert(t->is_asking);
    t->is_asking = false;
    t->is_given = t->is_new_enough;
    t->cb(t);
}

/* On the client's thread. */
static void
progress_cb(void *ctx, const struct kvs_error *error, const struct kvs_status_resp *resp)
{
    struct kube_progress *t = ctx;

    t->is_new_enough = error->code == 0 && kube_progress_version(resp->version);
    kube_store_post(t->store, &t->message);
}

void kube_progress_ask(struct kube_progress *t)
{
    const struct kvs_status_req req = {0};

    t->is_given = false;
    t->message.deliver = progress_told;
    if (!t->is_asking) {
        t->is_asking = kvs_status(kube_store_client(t->store), &req, NULL, progress_cb, t) == 0;
    }
}
