#include "cluster/installed/identity/lock.h"

#include <stdlib.h>
#include <time.h>

#include "cluster/installed/identity/access.h"
#include "cluster/installed/state/finding.h"
#include "cluster/script/deadline.h"

enum { HOLD_S = 300, RELEASE_MS = 15000 };

struct lock {
    const char *node; /* "": none */
    const char *purpose;
    long long since_s; /* 0 once it is abandoned, which earlier releases take for expired */
};

enum lock_state {
    LOCK_FREE,
    LOCK_HELD,
    LOCK_STUCK, /* with a server that has not come back */
};

static struct lock lock_of(struct api_response r)
{
    yyjson_mut_val *data = json_find(r.body, "data");

    return (struct lock){json_str(data, "node"), json_str(data, "purpose"),
                         json_decimal(data, "since")};
}

static enum lock_state state_of(const struct host *h, struct lock lock)
{
    if (*lock.node == '\0') {
        return LOCK_FREE;
    }
    if (llabs(time(NULL) - lock.since_s) < HOLD_S) {
        return LOCK_HELD;
    }
    if (text_is(lock.node, h->name) || !cluster_has_server(&h->cluster, lock.node)) {
        return LOCK_FREE;
    }
    return access_server_is_ready(h, lock.node) ? LOCK_FREE : LOCK_STUCK;
}

/* `read` is the response with which it was read. */
static struct api_response lock_write(struct api *api, struct api_response read, struct lock lock)
{
    json_set(read.body, "data",
             jsonf("{\"node\":%s,\"purpose\":%s,\"since\":\"%lld\"}", text_quoted(lock.node),
                   text_quoted(lock.purpose), lock.since_s));
    return api_call(api, "PUT", LOCK_PATH, NULL, json_text(read.body));
}

/* A user may have deleted it. Only servers may create it again. */
static struct api_response lock_read(struct api *api)
{
    struct api_response r = api_get(api, LOCK_PATH);

    if (r.code != 404) {
        return r;
    }
    return api_call(api, "POST", "/api/v1/namespaces/kube-system/configmaps", NULL,
                    "{\"metadata\":{\"name\":\"keelson-lock\"}}");
}

static const char *stuck_text(struct lock lock)
{
    return textf("the API server on %s has not come back from its %s", lock.node, lock.purpose);
}

const char *lock_take(const struct host *h, struct api *api, const char *purpose, unsigned wait_ms)
{
    struct deadline deadline = deadline_in(wait_ms);
    struct api_response r;

    do {
        struct lock lock;

        r = lock_read(api);
        if (!r.ok) {
            continue;
        }
        lock = lock_of(r);
        switch (state_of(h, lock)) {
        case LOCK_STUCK:
            return textf("%s. Run keelson doctor there, or keelson remove %s if it is lost",
                         stuck_text(lock), lock.node);
        case LOCK_HELD:
            if (text_is(lock.node, h->name)) {
                return NULL;
            }
            deadline.what = textf("the %s of %s", lock.purpose, lock.node);
            r.message = textf("%s is still in progress", deadline.what);
            break;
        case LOCK_FREE:
            r = lock_write(api, r, (struct lock){h->name, purpose, time(NULL)});
            if (r.ok) {
                return NULL;
            }
            break;
        }
    } while ((r.ok || r.code == 409) && deadline_pause(&deadline));
    return r.message;
}

static void lock_end(struct api *api, const char *node, const char *purpose, bool abandons)
{
    struct deadline deadline = deadline_in(RELEASE_MS);
    struct api_response r;

    do {
        struct lock lock;

        r = api_get(api, LOCK_PATH);
        lock = lock_of(r);
        if (r.ok && text_is(lock.node, node) &&
            (purpose == NULL || text_is(lock.purpose, purpose))) {
            lock.since_s = 0;
            r = lock_write(api, r, abandons ? lock : (struct lock){"", "", time(NULL)});
        }
    } while (!r.ok && r.code != 404 && deadline_pause(&deadline));
}

void lock_release(struct api *api, const char *node, const char *purpose)
{
    lock_end(api, node, purpose, false);
}

void lock_abandon(const struct host *h, struct api *api)
{
    lock_end(api, h->name, NULL, true);
}

void lock_diagnose(const struct host *h, struct api *api, yyjson_mut_val *findings)
{
    struct lock lock = lock_of(api_once(api, "GET", LOCK_PATH, NULL));

    if (state_of(h, lock) == LOCK_STUCK) {
        finding_add(
            findings,
            (struct finding){
                .id = "restarts-stopped",
                .cause = textf("The other servers do not restart, and so do not apply new settings "
                               "or certificates, because %s.",
                               stuck_text(lock)),
                .fix = textf(
                    "Run keelson doctor there. If it is lost, run keelson remove %s on a server.",
                    lock.node),
                .is_elsewhere = true});
    }
}
