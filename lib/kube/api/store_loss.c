#include "kube/api/store_loss.h"

#include "base/attr.h"
#include "kube/storage/registry/loading.h"

enum { CHECK_MS = 1000 };

/* Counts checks and not time, so that a suspended process does not blame the store. */
static void store_loss_check(struct loop_timer *t)
{
    struct store_loss *loss = container_of(t, struct store_loss, timer);
    bool is_there = kube_registry_loaded(loss->registry) == KUBE_LOADED_ALL
                        ? kube_registry_is_connected(loss->registry)
                        : kube_store_answers(kube_registry_store(loss->registry));

    loss->lost_ms = is_there ? 0 : loss->lost_ms + CHECK_MS;
    if (loss->lost_ms > loss->limit_ms) {
        store_loss_stop(loss);
        loss->cb(loss);
    }
}

void store_loss_start(struct store_loss *loss,
                      struct loop *loop,
                      struct kube_registry *registry,
                      uint32_t limit_ms,
                      void (*cb)(struct store_loss *loss))
{
    *loss = (struct store_loss){.registry = registry, .limit_ms = limit_ms, .cb = cb};
    if (limit_ms > 0) {
        loop_timer_init(loop, &loss->timer, store_loss_check);
        loop_timer_start_repeat(&loss->timer, CHECK_MS, CHECK_MS);
    }
}

void store_loss_stop(struct store_loss *loss)
{
    if (loss->limit_ms > 0) {
        loop_timer_stop(&loss->timer);
    }
}
