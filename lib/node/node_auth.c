/* Calls of etcd's Auth service. What only asks is a linearizable read, what changes something is an
 * entry; passwords are worked on elsewhere, since that takes long on purpose.
 *
 *   asks      read -> answer
 *   changes   propose -> answer
 *   password  read -> hash (elsewhere) -> propose -> answer
 *   login     read -> compare (elsewhere) -> propose -> answer
 *              ^------ users have changed meanwhile ------'
 *
 * A login is an entry so that every member knows it, whoever leads, and after a restart, too. */
#include <string.h>

#include "auth/password.h"
#include "auth/token.h"
#include "base/assert.h"
#include "base/base64.h"
#include "base/view.h"
#include "node/digest.h"
#include "node/node_int.h"

/* Of passwords that wait for a worker: each takes some 50 ms of a processor. */
#define NODE_PASSWORDS_MAX 256

/* A login that is used is renewed when half of its time is over, and tried again so often. */
#define NODE_RENEW_RETRY_MS 1000

static void auth_step_read(struct node_auth *a);

static struct auth_store *auth_store_of(const struct node *n)
{
    return apply_auth_store(n->apply);
}

/* The name may be anything that somebody typed; the log escapes it. */
static void auth_finish(struct node_auth *a, int status)
{
    if (a->req.op == KVS_AUTH_AUTHENTICATE && status == KVS_E_AUTH_FAILED) {
        const char *name = arena_strndup(a->arena, a->req.user.data, a->req.user.len);

        log_warn(a->node->env.log, "failed login: unknown user or wrong password",
                 LOG_STR("user-name", name != NULL ? name : "?"));
    }
    buf_fini(&a->hash);
    a->status = status;
    a->cb(a);
}

/* --- Questions -------------------------------------------------------------------------------- */

static int answer_names(struct node_auth *a, const struct kvs_view *names, size_t n)
{
    a->resp.names = arena_calloc(a->arena, n, sizeof *names);
    if (a->resp.names == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (arena_copy(a->arena, names[i], &a->resp.names[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    a->resp.n_names = n;
    return 0;
}

static int answer_user(struct node_auth *a, struct auth_store *s)
{
    const struct auth_user *user = auth_user_find(s, a->req.user);

    return user != NULL ? answer_names(a, user->roles, user->n_roles) : KVS_E_USER_NOT_FOUND;
}

static int answer_users(struct node_auth *a, struct auth_store *s)
{
    size_t n = auth_user_count(s);
    struct kvs_view *names = arena_calloc(a->arena, n, sizeof *names);

    for (size_t i = 0; names != NULL && i < n; i++) {
        names[i] = auth_user_at(s, i)->name;
    }
    return names != NULL ? answer_names(a, names, n) : KVS_E_NOMEM;
}

static int answer_roles(struct node_auth *a, struct auth_store *s)
{
    size_t n = auth_role_count(s);
    struct kvs_view *names = arena_calloc(a->arena, n, sizeof *names);

    for (size_t i = 0; names != NULL && i < n; i++) {
        names[i] = auth_role_at(s, i)->name;
    }
    return names != NULL ? answer_names(a, names, n) : KVS_E_NOMEM;
}

static int answer_role(struct node_auth *a, struct auth_store *s)
{
    /* What the role root may do is not written down in it. */
    static const struct kvs_perm everything = {KVS_PERM_READWRITE, {"", 0}, {"", 1}};
    const struct auth_role *role = auth_role_find(s, a->req.role);
    bool is_root = view_equal_str(a->req.role, AUTH_ROOT);
    const struct kvs_perm *perms = is_root ? &everything : role != NULL ? role->perms : NULL;
    size_t n = is_root ? 1 : role != NULL ? role->n_perms : 0;

    if (role == NULL) {
        return KVS_E_ROLE_NOT_FOUND;
    }
    a->resp.perms = arena_calloc(a->arena, n, sizeof *perms);
    if (a->resp.perms == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        a->resp.perms[i].type = perms[i].type;
        if (arena_copy(a->arena, perms[i].key, &a->resp.perms[i].key) != 0 ||
            arena_copy(a->arena, perms[i].range_end, &a->resp.perms[i].range_end) != 0) {
            return KVS_E_NOMEM;
        }
    }
    a->resp.n_perms = n;
    return 0;
}

static int answer_state(struct node_auth *a, struct auth_store *s)
{
    a->resp.enabled = auth_state(s)->enabled;
    a->resp.auth_revision = auth_state(s)->revision;
    return 0;
}

/* Root may ask for everything, others for what concerns them. */
static int question_permit(struct node_auth *a, struct auth_store *s)
{
    if (a->req.op == KVS_AUTH_USER_GET) {
        return auth_check_look_at_user(s, &a->caller, a->req.user);
    }
    if (a->req.op == KVS_AUTH_ROLE_GET) {
        return auth_check_look_at_role(s, &a->caller, a->req.role);
    }
    return auth_check_root(s, &a->caller);
}

typedef int (*answer_fn)(struct node_auth *a, struct auth_store *s);

static const answer_fn answers[KVS_AUTH_OP_COUNT] = {
    [KVS_AUTH_STATUS] = answer_state,    [KVS_AUTH_USER_GET] = answer_user,
    [KVS_AUTH_USER_LIST] = answer_users, [KVS_AUTH_ROLE_GET] = answer_role,
    [KVS_AUTH_ROLE_LIST] = answer_roles,
};

static int auth_answer(struct node_auth *a, struct auth_store *s)
{
    int err = question_permit(a, s);

    a->resp.header = node_header(a->node);
    return err != 0 ? err : answers[a->req.op](a, s);
}

bool node_auth_is_change(enum kvs_auth_op op)
{
    return answers[op] == NULL && op != KVS_AUTH_AUTHENTICATE;
}

/* --- Changes ---------------------------------------------------------------------------------- */

/* What the client is to show from now on. */
static int answer_token(struct node_auth *a)
{
    BUF(token);

    auth_token_write(a->secret, mvcc_applied_index(a->node->mvcc), &token);
    return token.failed ? KVS_E_NOMEM : arena_copy(a->arena, buf_view(&token), &a->resp.token);
}

static void auth_write_cb(struct node_write *w)
{
    struct node_auth *a = container_of(w, struct node_auth, write);
    int err = w->status != 0 ? w->status : w->result.status;
    bool is_login = a->req.op == KVS_AUTH_AUTHENTICATE;

    if (is_login && w->status == 0 && err == KVS_E_AUTH_OLD_REVISION) {
        auth_step_read(a);
        return;
    }
    if (err == 0) {
        a->resp.header = node_header(a->node);
        a->resp.header.revision = w->result.u.auth.revision;
        err = is_login ? answer_token(a) : 0;
    }
    auth_finish(a, err);
}

static int auth_propose(struct node_auth *a)
{
    struct apply_entry entry = {
        .kind = APPLY_AUTH,
        .u.auth = {.op = (int)a->req.op,
                   .user = a->req.user,
                   .hash = buf_view(&a->hash),
                   .no_password = a->req.no_password,
                   .role = a->req.role,
                   .has_perm = a->req.has_perm,
                   .perm = a->req.perm},
    };
    uint8_t id[AUTH_TOKEN_BYTES];

    if (a->req.op == KVS_AUTH_AUTHENTICATE) {
        int err = auth_secret_new(a->secret);

        if (err != 0) {
            return err;
        }
        digest_sha256(view_make(a->secret, sizeof a->secret), id);
        entry.u.auth.hash = (struct kvs_view){0};
        entry.u.auth.token = view_make(id, sizeof id);
        entry.u.auth.checked = a->checked;
        entry.u.auth.now_ms = node_cluster_time_ms(a->node);
        entry.u.auth.expires_ms = entry.u.auth.now_ms + a->node->config.token_ttl_ms;
    }
    a->write = (struct node_write){.cb = auth_write_cb, .arena = a->arena, .caller = &a->caller};
    return node_submit(a->node, &entry, &a->write);
}

/* --- Passwords -------------------------------------------------------------------------------- */

static void password_run(struct node_work *w)
{
    struct node_auth *a = container_of(w, struct node_auth, work);

    if (a->req.op == KVS_AUTH_AUTHENTICATE) {
        a->work_status =
            auth_password_matches(a->req.password, buf_view(&a->hash)) ? 0 : KVS_E_AUTH_FAILED;
    } else {
        a->work_status = auth_password_hash(a->req.password, a->cost, &a->hash);
    }
}

/* A web token says all by itself: no entry is needed. That the user is the same as when the
 * password was read is told by the revision in it. */
static int answer_jwt(struct node_auth *a)
{
    BUF(token);
    int err;

    err = auth_jwt_sign(a->node->config.jwt, a->req.user, a->checked,
                        node_cluster_time_ms(a->node) / 1000, &token);
    if (err == 0) {
        err = arena_copy(a->arena, buf_view(&token), &a->resp.token);
    }
    a->resp.header = node_header(a->node);
    return err;
}

static void password_done(struct node_work *w)
{
    struct node_auth *a = container_of(w, struct node_auth, work);
    struct node *n = a->node;
    int err = a->work_status;

    n->n_passwords--;
    if (err == 0 && a->req.op == KVS_AUTH_AUTHENTICATE && n->config.jwt != NULL) {
        auth_finish(a, answer_jwt(a));
    } else if (err == 0) {
        err = auth_propose(a);
    }
    if (err != 0) {
        auth_finish(a, err);
    }
    node_work_done(n); /* last: the node may be gone */
}

static int password_start(struct node_auth *a)
{
    struct node *n = a->node;
    int err;

    if (n->n_passwords >= NODE_PASSWORDS_MAX) {
        return KVS_E_TOO_MANY_REQUESTS;
    }
    a->cost = n->config.bcrypt_cost;
    a->work = (struct node_work){.run = password_run, .done = password_done};
    err = node_work_submit(n, &a->work);
    n->n_passwords += err == 0;
    return err;
}

/* The user as he is now; whether he is the same is looked at when the login is applied. */
static int login_start(struct node_auth *a, struct auth_store *s)
{
    const struct auth_user *user = auth_user_find(s, a->req.user);

    if (!auth_state(s)->enabled) {
        return KVS_E_AUTH_NOT_ENABLED;
    }
    if (user == NULL || user->no_password) {
        return KVS_E_AUTH_FAILED;
    }
    a->checked = auth_state(s)->revision;
    buf_clear(&a->hash);
    buf_append_view(&a->hash, user->hash);
    return a->hash.failed ? KVS_E_NOMEM : password_start(a);
}

/* A password that comes as its hash, as from another store. */
static int hash_take(struct node_auth *a)
{
    struct kvs_view text = a->req.hashed_password;
    uint8_t *at = buf_reserve(&a->hash, text.len / 4 * 3 + 3);
    size_t bad_at;

    if (at == NULL) {
        return KVS_E_NOMEM;
    }
    if (!base64_decode(at, text, &a->hash.len, &bad_at) ||
        !auth_password_is_hash(buf_view(&a->hash))) {
        return KVS_E_INVALID;
    }
    return auth_propose(a);
}

/* --- Steps ------------------------------------------------------------------------------------ */

static bool needs_hash(const struct kvs_auth_req *req)
{
    return (req->op == KVS_AUTH_USER_ADD && !req->no_password) ||
           req->op == KVS_AUTH_USER_CHANGE_PASSWORD;
}

static void auth_read_cb(struct node_read *r)
{
    struct node_auth *a = container_of(r, struct node_auth, read);
    struct auth_store *s = auth_store_of(a->node);
    int err = r->status;

    if (err == 0 && answers[a->req.op] != NULL) {
        auth_finish(a, auth_answer(a, s));
        return;
    }
    if (err == 0 && a->req.op == KVS_AUTH_AUTHENTICATE) {
        err = login_start(a, s);
    } else if (err == 0) {
        err = auth_check_root(s, &a->caller); /* before any work is done for a stranger */
        if (err == 0) {
            err = a->req.password.len == 0 && a->req.hashed_password.len > 0 ? hash_take(a)
                                                                             : password_start(a);
        }
    }
    if (err != 0) {
        auth_finish(a, err);
    }
}

static int auth_read(struct node_auth *a)
{
    a->read = (struct node_read){.cb = auth_read_cb};
    return node_read_cluster(a->node, &a->read);
}

static void auth_step_read(struct node_auth *a)
{
    int err = auth_read(a);

    if (err != 0) {
        auth_finish(a, err);
    }
}

/* The caller may go before the call is over. */
static int caller_copy(struct node_auth *a, const struct auth_caller *caller)
{
    a->caller = *caller;
    return arena_copy(a->arena, caller->user, &a->caller.user);
}

int node_auth(struct node *n, const struct auth_caller *caller, struct node_auth *a)
{
    int err = caller_copy(a, caller);

    a->node = n;
    a->resp = (struct kvs_auth_resp){0};
    buf_init(&a->hash);
    if (err == 0 &&
        (a->req.user.len > AUTH_NAME_BYTES_MAX || a->req.role.len > AUTH_NAME_BYTES_MAX)) {
        err = KVS_E_TOO_LONG;
    }
    if (err == 0) {
        bool reads =
            answers[a->req.op] != NULL || needs_hash(&a->req) || a->req.op == KVS_AUTH_AUTHENTICATE;

        err = reads ? auth_read(a) : auth_propose(a);
    }
    if (err != 0) {
        buf_fini(&a->hash);
    }
    return err;
}

/* --- Logins that are used --------------------------------------------------------------------- */

/* Each use lets a login last the whole time again; that is written down now and then. */
static void token_renew(struct node *n, const struct auth_token *token, uint64_t now_ms)
{
    struct apply_entry entry = {
        .kind = APPLY_AUTH,
        .u.auth = {.op = AUTH_RENEW,
                   .token = view_make(token->id, sizeof token->id),
                   .now_ms = now_ms,
                   .expires_ms = now_ms + n->config.token_ttl_ms},
    };

    if (token->expires_ms - now_ms <= n->config.token_ttl_ms / 2 &&
        now_ms >= token->asked_ms + NODE_RENEW_RETRY_MS) {
        auth_token_asked(auth_store_of(n), token->id, now_ms);
        if (node_submit_quiet(n, &entry) != 0) {
            log_debug(n->env.log, "cannot renew a login now; its next use tries again");
        }
    }
}

bool node_token_user(struct node *n, struct kvs_view secret, struct auth_caller *ret_caller)
{
    uint8_t id[AUTH_TOKEN_BYTES];
    uint64_t now_ms = node_cluster_time_ms(n);
    const struct auth_token *token;

    digest_sha256(secret, id);
    token = auth_check_token(auth_store_of(n), id, now_ms);
    if (token == NULL) {
        return false;
    }
    token_renew(n, token, now_ms);
    *ret_caller = (struct auth_caller){
        .kind = AUTH_CALLER_USER,
        .user = token->user,
        .revision = auth_state(auth_store_of(n))->revision,
    };
    return true;
}

bool node_jwt_user(struct node *n, struct kvs_view token, struct auth_caller *ret_caller)
{
    struct auth_claims claims;

    if (!auth_jwt_read(n->config.jwt, token, node_cluster_time_ms(n) / 1000, &n->jwt_memory,
                       &claims)) {
        return false;
    }
    *ret_caller = (struct auth_caller){AUTH_CALLER_USER, claims.user, claims.revision};
    return true;
}
