/* Counts failures, and logs those that no event describes. */
#include <stdio.h>

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/server/measures.h"

void failure_note(struct kubelet *k, const char *reason, const char *subject, const char *why)
{
    char key[PATH_BYTES];

    if (k->stopping) {
        return;
    }
    measures_failed(k, reason);
    (void)snprintf(key, sizeof key, "%s %s", reason, subject);
    if (retries_take(&k->logged_failures, key, loop_now_ms(k->loop))) {
        log_warn(k->log, "an operation failed", LOG_STR("reason", reason),
                 LOG_STR("subject", subject), LOG_STR("why", why));
    }
}
