/* Computes Retry-After for rejected requests. It grows with the rate of rejections, like TCP's
 * backoff. The times are kube-apiserver's. */
#include "base/backoff.h"
#include "kube/access/flow/series.h"

/* The number of rejections in the last `seconds` complete seconds. */
static uint64_t retry_count(const struct flow_retry *r, unsigned seconds)
{
    uint64_t n = 0;

    for (unsigned i = 1; i <= seconds && i <= r->at_s; i++) {
        n += r->counts[(r->at_s - i) % (FLOW_RETRY_MAX_S + 1)];
    }
    return n;
}

static void retry_forget(struct flow_retry *r, uint64_t now_s)
{
    uint64_t passed = now_s - r->at_s;

    if (passed > FLOW_RETRY_MAX_S) {
        passed = FLOW_RETRY_MAX_S + 1;
    }
    for (uint64_t i = 0; i < passed; i++) {
        r->counts[(now_s - i) % (FLOW_RETRY_MAX_S + 1)] = 0;
    }
    r->at_s = now_s;
}

unsigned flow_retry_refused(struct flow_retry *r, uint64_t now_s)
{
    uint64_t n;

    r->after_s = r->after_s == 0 ? 1 : r->after_s;
    if (now_s > r->at_s) {
        retry_forget(r, now_s);
        n = retry_count(r, r->after_s);
        if (n >= 3 * (uint64_t)r->after_s && now_s - r->raised_s >= r->after_s) {
            r->after_s = backoff_next(r->after_s, 1, FLOW_RETRY_MAX_S);
            r->raised_s = now_s;
        } else if (n < r->after_s && r->after_s > 1) {
            r->after_s--;
        }
    }
    r->counts[r->at_s % (FLOW_RETRY_MAX_S + 1)]++;
    return r->after_s;
}
