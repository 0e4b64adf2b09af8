/* A user's extra fields, read from headers: the key is the rest of the header's name after a
 * prefix. Pure; any thread. */
#ifndef KUBE_AUTH_USER_EXTRA_H
#define KUBE_AUTH_USER_EXTRA_H

#include "base/arena.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* Adds a value to a new or existing key. Keys are percent-encoded, since they may contain a slash;
 * one that cannot be decoded is used as it is. `extra` has room for `n` + 1 entries. Borrows the
 * strings. KVS_E_NOMEM. */
KVS_MUST_USE int user_extra_add(struct arena *arena,
                                struct kube_user_extra *extra,
                                size_t *n,
                                struct kvs_view encoded_key,
                                struct kvs_view value);

#endif
