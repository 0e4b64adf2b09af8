/* The clusterTrustBundle sources of projected volumes. Bundles are watched while a pod uses any.
 * Loop thread. */
#ifndef KUBELET_TRUST_BUNDLES_H
#define KUBELET_TRUST_BUNDLES_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Both may be repeated. */
void trust_bundles_want(struct pod *p);
void trust_bundles_release(struct pod *p);

bool trust_bundles_are_awaited(const struct pod *p);

/* Appends the distinct certificates that `source` selects, in a stable order. Errors are described
 * in `why`. */
KVS_MUST_USE int
trust_bundles_read(const struct pod *p, yyjson_mut_val *source, struct buf *to, struct buf *why);

#endif
