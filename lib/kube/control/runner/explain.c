/* One sync, looked at instead of carried out. */
#include "base/view.h"
#include "kube/control/runner/control_int.h"

int control_explain(struct kube_client *client,
                    const struct controller *controller,
                    void *state,
                    struct kvs_view key,
                    uint64_t now_ns,
                    const struct control_answer *answer,
                    struct buf *out)
{
    struct control c = {.options = {.client = client}};
    struct control_worker w = {.control = &c, .controller = controller, .state = state};
    struct control_run r = {.explain = out, .answer = answer};
    bool failed;

    rng_init(&c.rng, 1);
    control_run_init(&r, &w, key, now_ns, &c.rng);
    failed = r.sync.edit.failed || out->failed;
    control_run_fini(&r);
    return failed ? KVS_E_NOMEM : 0;
}
