/* Watches trigger a check of the caches for missing objects. The timer retries failed creations. */
#include "kube/api/upkeep/upkeep.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/bootstrap.h"
#include "kube/api/manifests.h"

enum { PERIOD_MS = 10000 };

/* What bootstrap.c creates. */
static const struct {
    const char *group;
    const char *plural;
} followed[] = {{"", "namespaces"}, {"scheduling.k8s.io", "priorityclasses"}};

struct upkeep_follow {
    struct kube_upkeep *upkeep;
    struct api_follow follow;
};

struct kube_upkeep {
    struct kube_registry *registry;
    struct kube_trust trust;
    struct kvs_error error; /* of publishing the ConfigMap */
    struct log *log;
    struct loop_timer timer;
    struct loop_task closing_task;
    struct upkeep_follow follows[ARRAY_LEN(followed)];
    bool busy; /* creating */
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static void upkeep_look(struct kube_upkeep *u);

static void upkeep_free(struct kube_upkeep *u)
{
    void (*cb)(void *ctx) = u->close_cb;
    void *ctx = u->close_ctx;

    kvs_free(u);
    cb(ctx);
}

static void upkeep_restored(void *ctx, int status)
{
    struct kube_upkeep *u = ctx;

    u->busy = false;
    if (u->closing) {
        upkeep_free(u);
    } else if (status != 0) { /* the timer tries again */
        log_warn(u->log, "cannot recreate deleted system objects",
                 LOG_STR("reason", kvs_strerror(status)));
    }
}

static void upkeep_look(struct kube_upkeep *u)
{
    if (u->busy || u->closing || !kube_bootstrap_is_missing(u->registry)) {
        return;
    }
    log_info(u->log, "recreating deleted system objects");
    u->busy = kube_bootstrap_restore(u->registry, upkeep_restored, u) == 0;
}

/* Polls, because a watch of all ConfigMaps would trigger too often. */
static void upkeep_tell(struct kube_upkeep *u)
{
    const struct kube_manifests_options o = {.registry = u->registry,
                                             .trust = u->trust,
                                             .error = &u->error,
                                             .cb = upkeep_restored,
                                             .ctx = u};

    if (!u->busy && !u->closing && !kube_trust_is_told(&u->trust)) {
        log_info(u->log, "recreating the ConfigMap extension-apiserver-authentication");
        u->error = (struct kvs_error){0};
        u->busy = kube_manifests_start(&o) == 0;
    }
}

static void upkeep_changed(struct api_follow *f)
{
    upkeep_look(container_of(f, struct upkeep_follow, follow)->upkeep);
}

static void upkeep_tick(struct loop_timer *t)
{
    struct kube_upkeep *u = container_of(t, struct kube_upkeep, timer);

    if (kube_registry_loaded(u->registry) == KUBE_LOADED_ALL) {
        upkeep_look(u);
        upkeep_tell(u);
    }
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int kube_upkeep_open(const struct kube_trust *trust,
                     struct log *log,
                     struct kube_upkeep **ret_upkeep)
{
    struct kube_upkeep *u = kvs_calloc(1, sizeof *u);

    if (u == NULL) {
        return KVS_E_NOMEM;
    }
    u->registry = trust->registry;
    u->trust = *trust;
    u->log = log;
    for (size_t i = 0; i < ARRAY_LEN(followed); i++) {
        const struct kube_resource *r = kube_resource_find(
            view_str(followed[i].group), view_str("v1"), view_str(followed[i].plural));

        u->follows[i].upkeep = u;
        api_follow_open(&u->follows[i].follow, u->registry, kube_registry_cache(u->registry, r),
                        upkeep_changed);
    }
    loop_timer_init(kube_registry_loop(u->registry), &u->timer, upkeep_tick);
    loop_timer_start_repeat(&u->timer, PERIOD_MS, PERIOD_MS);
    *ret_upkeep = u;
    return 0;
}

static void upkeep_closed(struct loop_task *t)
{
    upkeep_free(container_of(t, struct kube_upkeep, closing_task));
}

void kube_upkeep_close(struct kube_upkeep *u, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!u->closing);
    u->closing = true;
    u->close_cb = cb;
    u->close_ctx = ctx;
    loop_timer_stop(&u->timer);
    for (size_t i = 0; i < ARRAY_LEN(followed); i++) {
        api_follow_close(&u->follows[i].follow);
    }
    if (!u->busy) {
        loop_task_init(&u->closing_task, upkeep_closed);
        loop_task_post(kube_registry_loop(u->registry), &u->closing_task);
    }
}
