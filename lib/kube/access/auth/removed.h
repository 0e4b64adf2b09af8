/* The client certificates of machines that were removed from an installed cluster. A machine's
 * certificate has the UID "keelson:TAG". The Secret kube-system/keelson-removed has these keys:
 *
 *     NODE   a machine of this name was removed. Its kubelet and kube-proxy now need the tag that
 *            is the value, as it is written in JSON. It is random, so no earlier certificate has it
 *     _TAG   a server was removed. Certificates of other users with this tag are refused
 *
 * One thread, that of the caches. */
#ifndef KUBE_AUTH_REMOVED_H
#define KUBE_AUTH_REMOVED_H

#include "kube/object/cache/cache.h"
#include "kube/object/json/json.h"

#define KUBE_REMOVED_SECRET  "keelson-removed"
#define KUBE_REMOVED_KEY     "kube-system/" KUBE_REMOVED_SECRET
#define KUBE_REMOVED_UID     "keelson:"
#define KUBE_REMOVED_MESSAGE "this machine was removed from the cluster"

/* All zero at first, except `secrets`. */
struct kube_removed {
    const struct kube_cache *secrets;
    uint64_t revision; /* of `doc` */
    yyjson_mut_doc *doc;
};

void kube_removed_fini(struct kube_removed *r);
/* For a caller that reads the Secret itself while the cache is not loaded. NULL: there is none.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_removed_set(struct kube_removed *r, const struct kube_item *secret);
/* True for the user of a kubelet or kube-proxy. `user` may be NULL. */
bool kube_removed_is_node(const char *user);
/* False if no list can refuse this certificate. */
bool kube_removed_may_apply(const char *user, const char *uid);
/* `user` and `uid` are of a certificate's subject, and may be NULL. KVS_E_PERMISSION if its machine
 * was removed; KVS_E_NOMEM. */
KVS_MUST_USE int kube_removed_check(struct kube_removed *r, const char *user, const char *uid);
/* The same for a node, by a copy of the Secret. */
bool kube_removed_has_node(yyjson_mut_val *secret, struct kvs_view node, const char *uid);

#endif
