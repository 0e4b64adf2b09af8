/* Detects outages of the API server, for a periodic sync. A lost connection shows by itself; a
 * server or store that hangs shows only in a probe. */
#ifndef KUBE_CONTROLLERS_OUTAGE_H
#define KUBE_CONTROLLERS_OUTAGE_H

#include "kube/control/runner/control.h"

struct outage {
    uint64_t probed_ns; /* when the pending probe was sent; 0: none */
    uint64_t n_bad;     /* probes that failed or were slow */
    bool has_failed;    /* the last probe */
};

/* Takes the result of a probe, if any. First in each sync of the key that probes. */
void outage_update(const struct control_sync *s, struct outage *o);

/* Probes if there is a suspicion, or until a probe succeeds again. The key waits for the result. */
void outage_probe(struct control_sync *s, struct outage *o, bool is_suspected);

/* As kube_client_epoch, including the outages that probes found. */
uint64_t outage_epoch(const struct control_sync *s, const struct outage *o);

#endif
