/* Changes of users and roles in etcd's log. Ours have the same effect and count the auth revision
 * alike, which later requests are checked against; passwords and permissions need more care. */
#include "auth/password.h"
#include "auth/ranges.h"
#include "base/base64.h"
#include "base/bytes.h"
#include "base/view.h"
#include "etcd/replay.h"

#define BCRYPT_PASSWORD_BYTES 72 /* a longer one is cut off or refused, by release */

/* ---- passwords ---- */

/* Before 3.5 the log holds the password itself. The salt is unique without being random, so that
 * all members that are made from these files are equal. */
static int password_hash(struct etcd_replay *r,
                         uint64_t index,
                         struct etcd_request *request,
                         struct arena *arena)
{
    uint8_t salt[AUTH_SALT_BYTES];
    BUF(hash);
    int err;

    if (request->auth.password.len > BCRYPT_PASSWORD_BYTES) {
        return etcd_replay_undecided(r, "a password of more than 72 bytes");
    }
    store_be64(salt, request->id);
    store_be64(salt + 8, index);
    err = auth_password_hash_salted(request->auth.password, AUTH_COST_DEFAULT, salt, &hash);
    if (err == 0) {
        err = arena_copy(arena, buf_view(&hash), &request->entry.u.auth.hash);
    }
    return err;
}

static int password_decode(struct etcd_request *request, struct arena *arena)
{
    struct kvs_view text = request->auth.hashed_password;
    uint8_t *hash = arena_calloc(arena, text.len / 4 * 3 + 3, 1);
    size_t bad_at;
    size_t len;

    if (hash == NULL) {
        return KVS_E_NOMEM;
    }
    if (base64_decode(hash, text, &len, &bad_at)) {
        request->entry.u.auth.hash = view_make(hash, len);
    } else {
        request->entry.kind = 0; /* etcd refuses it */
    }
    return 0;
}

static int password_set(struct etcd_replay *r,
                        uint64_t index,
                        struct etcd_request *request,
                        struct arena *arena)
{
    const struct kvs_auth_req *req = &request->auth;
    const struct auth_user *user = auth_user_find(apply_auth_store(r->state), req->user);

    if ((req->op == KVS_AUTH_USER_ADD) != (user == NULL)) {
        request->entry.kind = 0; /* the user exists already, or does not exist */
        return 0;
    }
    if (user != NULL ? user->no_password : req->no_password) {
        return 0;
    }
    if (req->hashed_password.len > 0) {
        return password_decode(request, arena);
    }
    /* Since 3.5 an empty password leaves an empty hash, so every login fails. */
    if (req->password.len == 0 && r->version == 0) {
        return etcd_replay_undecided(r, "an empty password");
    }
    return req->password.len == 0 && r->version >= 305 ? 0
                                                       : password_hash(r, index, request, arena);
}

/* ---- permissions ---- */

/* etcd replaces only the first permission with the same key. If that has another range end, the new
 * one is added, even beside one of the same range; the role then has both. */
static int role_grant(struct etcd_replay *r, const struct kvs_auth_req *req, struct arena *arena)
{
    const struct auth_store *s = apply_auth_store(r->state);
    const struct auth_role *old = auth_role_find(s, req->role);
    struct auth_state state = *auth_state(s);
    struct auth_role role = {.name = req->role};
    size_t at = 0;
    int err;

    if (old == NULL || !req->has_perm) {
        return 0;
    }
    if (req->perm.type < KVS_PERM_READ || req->perm.type > KVS_PERM_READWRITE) {
        return KVS_E_INVALID;
    }
    if (!auth_range_is_valid(req->perm.key, req->perm.range_end)) {
        /* Refused since 3.4.25 and 3.5.8. */
        return etcd_replay_undecided(r, "a permission for an empty range");
    }
    role.perms = arena_calloc(arena, old->n_perms + 1, sizeof *role.perms);
    if (role.perms == NULL) {
        return KVS_E_NOMEM;
    }
    while (at < old->n_perms && view_compare(old->perms[at].key, req->perm.key) < 0) {
        role.perms[role.n_perms++] = old->perms[at++];
    }
    if (at < old->n_perms && view_equal(old->perms[at].key, req->perm.key) &&
        view_equal(old->perms[at].range_end, req->perm.range_end)) {
        at++;
    } else {
        while (at < old->n_perms && view_equal(old->perms[at].key, req->perm.key)) {
            role.perms[role.n_perms++] = old->perms[at++];
        }
    }
    role.perms[role.n_perms++] = req->perm;
    while (at < old->n_perms) {
        role.perms[role.n_perms++] = old->perms[at++];
    }
    state.revision++;
    err = apply_load_role(r->state, &role);
    return err != 0 ? err : apply_load_auth_state(r->state, &state);
}

int etcd_replay_auth(struct etcd_replay *r,
                     uint64_t index,
                     struct etcd_request *request,
                     struct arena *arena)
{
    const struct kvs_auth_req *req = &request->auth;

    if (req->op == KVS_AUTH_ROLE_GRANT) {
        request->entry.kind = 0;
        return role_grant(r, req, arena);
    }
    request->entry.caller.kind = AUTH_CALLER_PROCESS;
    request->entry.u.auth = (struct auth_change){.op = (int)req->op,
                                                 .user = req->user,
                                                 .no_password = req->no_password,
                                                 .role = req->role,
                                                 .perm = req->perm};
    return req->op == KVS_AUTH_USER_ADD || req->op == KVS_AUTH_USER_CHANGE_PASSWORD
               ? password_set(r, index, request, arena)
               : 0;
}
