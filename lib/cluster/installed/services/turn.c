#include "cluster/installed/services/turn.h"

#include "cluster/installed/identity/lock.h"
#include "cluster/installed/services/health.h"
#include "cluster/plan/paths.h"

enum { TURN_MS = 180000, API_MS = 3000 };

static bool is_serving(void)
{
    return health_problem(COMPONENT_APISERVER) == NULL;
}

/* An upgrade has taken the turn for the sync that it runs, and its way back must always be open. */
static bool takes_turns(const struct host *h)
{
    return h->is_server && cluster_count_servers(&h->cluster) > 1 && *h->previous == '\0';
}

/* The agent may be down too, so it is used only to reach the other servers. */
static struct api *open_api(bool is_own)
{
    struct api *api = api_open(HOST_MASTER_CONF, is_own ? HOST_LOCAL_API : NULL);

    if (api != NULL) {
        api_set_timeout(api, API_MS);
    }
    return api;
}

bool turn_take(const struct host *h, const char *purpose)
{
    const char *obstacle = "there is no API server to ask";
    struct api *api;
    bool serves;

    if (!takes_turns(h)) {
        return true;
    }
    serves = is_serving();
    api = open_api(serves);
    if (api != NULL) {
        obstacle = lock_take(h, api, purpose, TURN_MS);
    }
    /* No check finds every reason why it might not come back. */
    if (obstacle == NULL && serves && !access_other_server_is_ready(h)) {
        obstacle = "no other API server is ready";
        lock_release(api, h->name, purpose);
    }
    api_close(api);
    return obstacle == NULL || !serves || !is_serving() ||
           fail("this server does not restart its store or API server now: %s", obstacle);
}

void turn_end(const struct host *h, const char *purpose)
{
    bool serves = takes_turns(h) && is_serving();
    struct api *api = takes_turns(h) ? open_api(serves) : NULL;

    if (api != NULL && serves) {
        lock_release(api, h->name, purpose);
    } else if (api != NULL) {
        lock_abandon(h, api);
    }
    api_close(api);
}
