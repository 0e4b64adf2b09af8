/* Users and roles of etcd's database, as ours. */
#include "etcd/auth.h"

#include <stddef.h>

#include "base/bytes.h"
#include "base/view.h"
#include "etcd/db.h"
#include "rpc/pb.h"

#define FIELD(num, k, type, member)                                                                \
    {                                                                                              \
        .number = (num), .kind = (k), .at = offsetof(type, member), .has_at = PB_ABSENT            \
    }
#define LIST(num, k, type, member, count, msg)                                                     \
    {                                                                                              \
        .number = (num), .kind = (k), .at = offsetof(type, member),                                \
        .count_at = offsetof(type, count), .has_at = PB_ABSENT, .message = (msg)                   \
    }
#define MESSAGE(table, type)                                                                       \
    {                                                                                              \
        .fields = (table), .n_fields = ARRAY_LEN(table), .size_bytes = sizeof(type),               \
        .case_at = PB_ABSENT                                                                       \
    }

/* authpb: options are one flag, which lies in the user. */
struct flag_only {
    bool flag;
};
static const struct pb_field option_fields[] = {FIELD(1, PB_BOOL, struct flag_only, flag)};
static const struct pb_message options = MESSAGE(option_fields, struct flag_only);

static const struct pb_field user_fields[] = {
    FIELD(1, PB_BYTES, struct auth_user, name),
    FIELD(2, PB_BYTES, struct auth_user, hash),
    LIST(3, PB_BYTES_LIST, struct auth_user, roles, n_roles, NULL),
    {.number = 4,
     .kind = PB_MSG,
     .at = offsetof(struct auth_user, no_password),
     .has_at = PB_ALWAYS, /* as etcd writes it */
     .message = &options},
};
const struct pb_message etcd_user_message = MESSAGE(user_fields, struct auth_user);

static const struct pb_field perm_fields[] = {
    FIELD(1, PB_I32, struct kvs_perm, type),
    FIELD(2, PB_BYTES, struct kvs_perm, key),
    FIELD(3, PB_BYTES, struct kvs_perm, range_end),
};
static const struct pb_message perm_message = MESSAGE(perm_fields, struct kvs_perm);

static const struct pb_field role_fields[] = {
    FIELD(1, PB_BYTES, struct auth_role, name),
    LIST(2, PB_MSG_LIST, struct auth_role, perms, n_perms, &perm_message),
};
const struct pb_message etcd_role_message = MESSAGE(role_fields, struct auth_role);

struct auth_import {
    struct auth_store *to;
    struct arena arena; /* of one record */
    struct auth_state state;
};

static int name_check(struct kvs_view name)
{
    return name.len == 0 ? KVS_E_DAMAGED : name.len > AUTH_NAME_BYTES_MAX ? KVS_E_TOO_LONG : 0;
}

static int state_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct auth_import *i = ctx;

    if (view_equal_str(key, "authEnabled") && value.len == 1) {
        i->state.enabled = *(const uint8_t *)value.data == 1;
    } else if (view_equal_str(key, "authRevision") && value.len == 8) {
        i->state.revision = load_be64(value.data);
    }
    return 0;
}

static int user_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct auth_import *i = ctx;
    struct auth_user user;
    int err = pb_decode(&i->arena, value, &etcd_user_message, &user);

    (void)key; /* the name again */
    if (err == 0) {
        err = name_check(user.name);
    }
    for (size_t n = 0; err == 0 && n < user.n_roles; n++) {
        err = name_check(user.roles[n]);
    }
    if (err == 0 && user.hash.len > AUTH_HASH_BYTES_MAX) {
        err = KVS_E_DAMAGED;
    }
    if (err == 0) {
        err = auth_user_put(i->to, &user);
    }
    arena_reset(&i->arena);
    return err;
}

static int role_read(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct auth_import *i = ctx;
    struct auth_role role;
    int err = pb_decode(&i->arena, value, &etcd_role_message, &role);

    (void)key; /* the name again */
    if (err == 0) {
        err = name_check(role.name);
    }
    for (size_t n = 0; err == 0 && n < role.n_perms; n++) {
        int type = role.perms[n].type;

        err = type >= KVS_PERM_READ && type <= KVS_PERM_READWRITE ? 0 : KVS_E_DAMAGED;
    }
    if (err == 0) {
        err = auth_role_put(i->to, &role);
    }
    arena_reset(&i->arena);
    return err;
}

int etcd_auth_read(const struct bolt *b, struct auth_store *to)
{
    struct auth_import i = {.to = to, .state = {.revision = 1}};
    int err;

    arena_init(&i.arena, 0);
    err = etcd_bucket_scan(b, "authRoles", role_read, &i);
    if (err == 0) {
        err = etcd_bucket_scan(b, "authUsers", user_read, &i);
    }
    if (err == 0) {
        err = etcd_bucket_scan(b, "auth", state_read, &i);
    }
    auth_state_set(to, &i.state);
    arena_fini(&i.arena);
    return err;
}

int etcd_auth_import(const struct bolt *b, struct apply *to)
{
    struct auth_store *s = auth_store_new();
    int err = s != NULL ? etcd_auth_read(b, s) : KVS_E_NOMEM;

    for (size_t at = 0; err == 0 && at < auth_role_count(s); at++) {
        err = apply_load_role(to, auth_role_at(s, at));
    }
    for (size_t at = 0; err == 0 && at < auth_user_count(s); at++) {
        err = apply_load_user(to, auth_user_at(s, at));
    }
    if (err == 0) {
        err = apply_load_auth_state(to, auth_state(s));
    }
    auth_store_free(s);
    return err;
}
