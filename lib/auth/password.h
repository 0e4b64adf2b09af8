/* Passwords as etcd keeps them: bcrypt, "$2a$10$...". Any thread; slow on purpose, so never on a
 * loop. The only user of libcrypt. */
#ifndef AUTH_PASSWORD_H
#define AUTH_PASSWORD_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

enum { AUTH_COST_MIN = 4, AUTH_COST_MAX = 31, AUTH_COST_DEFAULT = 10, AUTH_SALT_BYTES = 16 };

/* Appends the hash. `cost` doubles the time with each step. KVS_E_INVALID: a password with a 0 byte
 * in it; KVS_E_NOMEM. */
KVS_MUST_USE int auth_password_hash(struct kvs_view password, unsigned cost, struct buf *to);

/* The same with a salt of AUTH_SALT_BYTES that no other password has; NULL: a random one. */
KVS_MUST_USE int auth_password_hash_salted(struct kvs_view password,
                                           unsigned cost,
                                           const uint8_t *salt,
                                           struct buf *to);

/* False also if `hash` is none. */
bool auth_password_matches(struct kvs_view password, struct kvs_view hash);

/* Whether it looks like one that auth_password_matches can use. */
bool auth_password_is_hash(struct kvs_view hash);

#endif
