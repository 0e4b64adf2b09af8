/* Records of users, roles and logins in the store's file (docs/internals/format.md), all in table
 * `auth`:
 *
 *   's'             -> version u8 | flags u8 | revision le64 | pruned at le64
 *   'u' name        -> version u8 | flags u8 | since le64 | hash | list of roles
 *   'r' name        -> version u8 | list of (type u8, key, range_end)
 *   't' token       -> version u8 | revision le64 | expires at le64 | user
 *
 * While authentication is on there is also a record in `members` that versions without it refuse:
 * they would open the store to everybody. */
#include <string.h>

#include "apply/apply_int.h"
#include "apply/codec.h"
#include "apply/stored.h"
#include "base/assert.h"
#include "base/view.h"

#define RECORD_VERSION 1

#define STATE_ENABLED    1u
#define USER_NO_PASSWORD 1u

#define PERM_BYTES 3 /* the least that one takes */

static const uint8_t guard_key[9] = {APPLY_MEMBERS_GUARD};

/* --- Writing ---------------------------------------------------------------------------------- */

struct auth_key {
    uint8_t bytes[1 + AUTH_NAME_BYTES_MAX];
};

static struct kvs_view auth_key_make(struct auth_key *key, char tag, struct kvs_view name)
{
    kvs_assert(name.len < sizeof key->bytes);
    key->bytes[0] = (uint8_t)tag;
    if (name.len > 0) {
        memcpy(key->bytes + 1, name.data, name.len);
    }
    return view_make(key->bytes, 1 + name.len);
}

/* What a->record holds. */
static int record_put(struct apply *a, char tag, struct kvs_view name)
{
    struct auth_key key;

    return a->record.failed ? KVS_E_NOMEM
                            : mvcc_meta_put(a->store, BACKEND_AUTH, auth_key_make(&key, tag, name),
                                            buf_view(&a->record));
}

static int record_delete(struct apply *a, char tag, struct kvs_view name)
{
    struct auth_key key;

    return mvcc_meta_delete(a->store, BACKEND_AUTH, auth_key_make(&key, tag, name));
}

static void record_begin(struct apply *a)
{
    buf_clear(&a->record);
    buf_append_u8(&a->record, RECORD_VERSION);
}

static int save_guard(struct apply *a, bool enabled)
{
    struct kvs_view key = view_make(guard_key, sizeof guard_key);

    return enabled ? mvcc_meta_put(a->store, BACKEND_MEMBERS, key, (struct kvs_view){0})
                   : mvcc_meta_delete(a->store, BACKEND_MEMBERS, key);
}

static int save_state(void *ctx, const struct auth_state *state)
{
    struct apply *a = ctx;
    int err;

    record_begin(a);
    buf_append_u8(&a->record, state->enabled ? STATE_ENABLED : 0);
    buf_append_le64(&a->record, state->revision);
    buf_append_le64(&a->record, state->pruned_ms);
    err = record_put(a, STORED_AUTH_STATE, (struct kvs_view){0});
    return err != 0 ? err : save_guard(a, state->enabled);
}

void auth_user_encode(const struct auth_user *user, struct buf *to)
{
    buf_append_u8(to, user->no_password ? USER_NO_PASSWORD : 0);
    buf_append_le64(to, user->since);
    write_bytes(to, user->hash);
    write_varint(to, user->n_roles);
    for (size_t i = 0; i < user->n_roles; i++) {
        write_bytes(to, user->roles[i]);
    }
}

static int save_user(void *ctx, const struct auth_user *user)
{
    struct apply *a = ctx;

    record_begin(a);
    auth_user_encode(user, &a->record);
    return record_put(a, STORED_AUTH_USER, user->name);
}

void auth_role_encode(const struct auth_role *role, struct buf *to)
{
    write_varint(to, role->n_perms);
    for (size_t i = 0; i < role->n_perms; i++) {
        buf_append_u8(to, (uint8_t)role->perms[i].type);
        write_bytes(to, role->perms[i].key);
        write_bytes(to, role->perms[i].range_end);
    }
}

static int save_role(void *ctx, const struct auth_role *role)
{
    struct apply *a = ctx;

    record_begin(a);
    auth_role_encode(role, &a->record);
    return record_put(a, STORED_AUTH_ROLE, role->name);
}

static int save_token(void *ctx, const struct auth_token *token)
{
    struct apply *a = ctx;

    record_begin(a);
    buf_append_le64(&a->record, token->revision);
    buf_append_le64(&a->record, token->expires_ms);
    buf_append_view(&a->record, token->user);
    return record_put(a, STORED_AUTH_TOKEN, view_make(token->id, sizeof token->id));
}

static int user_gone(void *ctx, struct kvs_view name)
{
    return record_delete(ctx, STORED_AUTH_USER, name);
}

static int role_gone(void *ctx, struct kvs_view name)
{
    return record_delete(ctx, STORED_AUTH_ROLE, name);
}

static int token_gone(void *ctx, const uint8_t id[AUTH_TOKEN_BYTES])
{
    return record_delete(ctx, STORED_AUTH_TOKEN, view_make(id, AUTH_TOKEN_BYTES));
}

struct auth_saver persist_auth_saver(struct apply *a)
{
    return (struct auth_saver){
        .state = save_state,
        .user = save_user,
        .user_gone = user_gone,
        .role = save_role,
        .role_gone = role_gone,
        .token = save_token,
        .token_gone = token_gone,
        .ctx = a,
    };
}

/* --- Loading ---------------------------------------------------------------------------------- */

/* To after the version. */
static int record_open(struct kvs_view value, struct reader *ret_reader)
{
    reader_init(ret_reader, value);
    if (value.len == 0) {
        return KVS_E_DAMAGED;
    }
    return read_u8(ret_reader) == RECORD_VERSION ? 0 : KVS_E_VERSION;
}

int stored_auth_state(struct kvs_view value, struct auth_state *ret_state)
{
    struct reader r;
    int err = record_open(value, &r);

    if (err != 0) {
        return err;
    }
    ret_state->enabled = read_flags(&r, STATE_ENABLED) != 0;
    ret_state->revision = read_le64(&r);
    ret_state->pruned_ms = read_le64(&r);
    return reader_finish(&r) != 0 ? KVS_E_DAMAGED : 0;
}

int stored_auth_user(struct kvs_view name,
                     struct kvs_view value,
                     struct arena *arena,
                     struct auth_user *ret_user)
{
    struct auth_user user = {.name = name};
    struct reader r;
    int err = record_open(value, &r);

    if (err != 0) {
        return err;
    }
    user.no_password = read_flags(&r, USER_NO_PASSWORD) != 0;
    user.since = read_le64(&r);
    user.hash = read_bytes(&r, AUTH_HASH_BYTES_MAX);
    user.n_roles = read_count(&r, SIZE_MAX, 1);
    user.roles = arena_calloc(arena, user.n_roles, sizeof *user.roles);
    if (user.roles == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < user.n_roles; i++) {
        user.roles[i] = read_bytes(&r, AUTH_NAME_BYTES_MAX);
    }
    *ret_user = user;
    return reader_finish(&r) != 0 ? KVS_E_DAMAGED : 0;
}

int stored_auth_role(struct kvs_view name,
                     struct kvs_view value,
                     struct arena *arena,
                     struct auth_role *ret_role)
{
    struct auth_role role = {.name = name};
    struct reader r;
    int err = record_open(value, &r);

    if (err != 0) {
        return err;
    }
    role.n_perms = read_count(&r, SIZE_MAX, PERM_BYTES);
    role.perms = arena_calloc(arena, role.n_perms, sizeof *role.perms);
    if (role.perms == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < role.n_perms; i++) {
        role.perms[i].type = read_u8(&r);
        role.perms[i].key = read_bytes(&r, SIZE_MAX);
        role.perms[i].range_end = read_bytes(&r, SIZE_MAX);
    }
    *ret_role = role;
    return reader_finish(&r) != 0 ? KVS_E_DAMAGED : 0;
}

static int load_state(struct apply *a, struct kvs_view value)
{
    struct auth_state state;
    int err = stored_auth_state(value, &state);

    if (err == 0) {
        auth_state_set(a->auth, &state);
    }
    return err;
}

static int load_user(struct apply *a, struct kvs_view name, struct kvs_view value)
{
    struct auth_user user;
    int err = stored_auth_user(name, value, &a->scratch, &user);

    return err != 0 ? err : auth_user_put(a->auth, &user);
}

static int load_role(struct apply *a, struct kvs_view name, struct kvs_view value)
{
    struct auth_role role;
    int err = stored_auth_role(name, value, &a->scratch, &role);

    return err != 0 ? err : auth_role_put(a->auth, &role);
}

static int load_token(struct apply *a, struct kvs_view id, struct kvs_view value)
{
    struct auth_token token = {0};
    struct reader r;
    int err = record_open(value, &r);

    if (err != 0) {
        return err;
    }
    token.revision = read_le64(&r);
    token.expires_ms = read_le64(&r);
    if (r.err != 0 || id.len != sizeof token.id) {
        return KVS_E_DAMAGED;
    }
    memcpy(token.id, id.data, id.len);
    token.user = view_make(r.at, reader_left(&r));
    return auth_token_put(a->auth, &token);
}

static int load_auth(void *ctx, struct kvs_view key, struct kvs_view value)
{
    struct apply *a = ctx;
    struct kvs_view name = view_make((const char *)key.data + 1, key.len - 1);

    arena_reset(&a->scratch);
    switch (*(const char *)key.data) {
    case STORED_AUTH_STATE:
        return load_state(a, value);
    case STORED_AUTH_USER:
        return load_user(a, name, value);
    case STORED_AUTH_ROLE:
        return load_role(a, name, value);
    case STORED_AUTH_TOKEN:
        return load_token(a, name, value);
    default:
        return KVS_E_VERSION;
    }
}

int persist_auth_load(struct apply *a)
{
    return mvcc_meta_scan(a->store, BACKEND_AUTH, load_auth, a);
}

/* --- From another store ----------------------------------------------------------------------- */

int apply_load_user(struct apply *a, const struct auth_user *user)
{
    int err = save_user(a, user);

    return err != 0 ? err : auth_user_put(a->auth, user);
}

int apply_load_role(struct apply *a, const struct auth_role *role)
{
    int err = save_role(a, role);

    return err != 0 ? err : auth_role_put(a->auth, role);
}

int apply_load_auth_state(struct apply *a, const struct auth_state *state)
{
    auth_state_set(a->auth, state);
    return save_state(a, state);
}
