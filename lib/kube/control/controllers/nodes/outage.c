#include "kube/control/controllers/nodes/outage.h"

#define SLOW_NS UINT64_C(2000000000)

/* Needs the store. 404 is a good response. */
#define PROBE_PATH "/api/v1/nodes/keelson-probe"

static bool probe_is_slow(const struct control_sync *s, const struct outage *o)
{
    return o->probed_ns != 0 && s->steady_ns > o->probed_ns + SLOW_NS;
}

void outage_update(const struct control_sync *s, struct outage *o)
{
    if (s->answer != NULL) {
        o->has_failed = s->answer->status != 0 || s->answer->code >= 500 || s->answer->code == 429;
        o->n_bad += o->has_failed || probe_is_slow(s, o);
    }
    o->probed_ns = 0;
}

void outage_probe(struct control_sync *s, struct outage *o, bool is_suspected)
{
    if ((is_suspected || o->has_failed) && s->answer == NULL && s->epoch != 0) {
        control_ask(s, PROBE_PATH);
        o->probed_ns = s->steady_ns;
    }
}

uint64_t outage_epoch(const struct control_sync *s, const struct outage *o)
{
    return s->epoch == 0 || o->has_failed || probe_is_slow(s, o) ? 0 : s->epoch + o->n_bad;
}
