/* Users, roles and whether authentication is on, in etcd's database. */
#ifndef ETCD_AUTH_H
#define ETCD_AUTH_H

#include "apply/apply.h"
#include "etcd/bolt.h"
#include "rpc/pb.h"

/* authpb.User and authpb.Role, as struct auth_user and struct auth_role. */
extern const struct pb_message etcd_user_message;
extern const struct pb_message etcd_role_message;

/* Fills the empty store `to`. KVS_E_DAMAGED, KVS_E_TOO_LONG (a name), KVS_E_NOMEM. */
KVS_MUST_USE int etcd_auth_read(const struct bolt *b, struct auth_store *to);

/* The same for a state machine, before its first entry is applied. */
KVS_MUST_USE int etcd_auth_import(const struct bolt *b, struct apply *to);

#endif
