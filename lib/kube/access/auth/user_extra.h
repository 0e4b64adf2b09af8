/* Further facts about a user, as headers tell them: the key stands in the header's name, behind a
 * prefix. Pure; any thread. */
#ifndef KUBE_AUTH_USER_EXTRA_H
#define KUBE_AUTH_USER_EXTRA_H

#include "base/arena.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* One more value of a key, which may have come before. Keys are percent-encoded, since they may
 * have a slash in them; one that is not is what it is. `extra` has room for one more than `n`.
 * Borrows the texts. KVS_E_NOMEM. */
KVS_MUST_USE int user_extra_add(struct arena *arena,
                                struct kube_user_extra *extra,
                                size_t *n,
                                struct kvs_view encoded_key,
                                struct kvs_view value);

#endif
