#include "etcd/auth_diff.h"

#include "auth/password.h"
#include "base/base64.h"
#include "base/error.h"
#include "base/view.h"
#include "etcd/auth.h"
#include "etcd/source.h"

/* For a user whose hash is empty or malformed, and who therefore cannot log in. Sending no hash
 * would set an empty password. */
#define HASH_OF_NO_PASSWORD "$2a$10$....................................................."

struct diff {
    struct auth_store *wanted;
    struct auth_store *present;
    kvs_auth_change_fn fn;
    void *ctx;
    int err; /* the first; nothing is sent after it */
};

static void diff_send(struct diff *d, struct kvs_auth_req req)
{
    if (d->err == 0) {
        d->err = d->fn(d->ctx, &req);
    }
}

/* ---- roles ---- */

/* What the role allows for exactly this range, or -1. etcd may list a range twice. */
static int perm_type(const struct auth_role *role, const struct kvs_perm *range)
{
    int type = -1;

    for (size_t i = 0; role != NULL && i < role->n_perms; i++) {
        const struct kvs_perm *p = &role->perms[i];

        if (view_equal(p->key, range->key) && view_equal(p->range_end, range->range_end)) {
            type = type < 0 || type == p->type ? p->type : KVS_PERM_READWRITE;
        }
    }
    return type;
}

static void role_diff(struct diff *d, const struct auth_role *wanted)
{
    const struct auth_role *present = auth_role_find(d->present, wanted->name);

    if (present == NULL) {
        diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_ROLE_ADD, .role = wanted->name});
    }
    for (size_t i = 0; present != NULL && i < present->n_perms; i++) {
        const struct auth_role earlier = {.perms = present->perms, .n_perms = i};
        const struct kvs_perm *p = &present->perms[i];

        if (perm_type(wanted, p) < 0 && perm_type(&earlier, p) < 0) {
            diff_send(d, (struct kvs_auth_req){
                             .op = KVS_AUTH_ROLE_REVOKE, .role = wanted->name, .perm = *p});
        }
    }
    for (size_t i = 0; i < wanted->n_perms; i++) {
        struct kvs_perm p = wanted->perms[i];

        p.type = perm_type(wanted, &p);
        if (p.type != perm_type(present, &p)) {
            diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_ROLE_GRANT,
                                               .role = wanted->name,
                                               .has_perm = true,
                                               .perm = p});
        }
    }
}

static bool role_is_deleted(const struct diff *d, struct kvs_view name)
{
    return auth_role_find(d->present, name) != NULL && auth_role_find(d->wanted, name) == NULL;
}

/* ---- users ---- */

static struct kvs_view usable_hash(const struct auth_user *user)
{
    return auth_password_is_hash(user->hash) ? user->hash : view_str(HASH_OF_NO_PASSWORD);
}

static void password_send(struct diff *d, enum kvs_auth_op op, const struct auth_user *user)
{
    struct kvs_auth_req req = {.op = op, .user = user->name, .no_password = user->no_password};
    char text[2 * AUTH_HASH_BYTES_MAX];

    if (!user->no_password) {
        base64_encode(text, usable_hash(user));
        req.hashed_password = view_make(text, base64_size(usable_hash(user).len));
    }
    diff_send(d, req);
}

static void user_diff(struct diff *d, const struct auth_user *wanted)
{
    const struct auth_user *present = auth_user_find(d->present, wanted->name);

    if (present != NULL && present->no_password != wanted->no_password) {
        diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_USER_DELETE, .user = wanted->name});
        present = NULL;
    }
    if (present == NULL) {
        password_send(d, KVS_AUTH_USER_ADD, wanted);
    }
    for (size_t i = 0; i < wanted->n_roles; i++) {
        struct kvs_view role = wanted->roles[i];

        /* The role root can be granted although it was deleted. */
        if (present == NULL || !auth_user_has_role(present, role) || role_is_deleted(d, role)) {
            diff_send(d, (struct kvs_auth_req){
                             .op = KVS_AUTH_USER_GRANT_ROLE, .user = wanted->name, .role = role});
        }
    }
}

static void password_diff(struct diff *d, const struct auth_user *wanted)
{
    const struct auth_user *present = auth_user_find(d->present, wanted->name);

    if (present != NULL && !present->no_password && !wanted->no_password &&
        !view_equal(usable_hash(present), usable_hash(wanted))) {
        password_send(d, KVS_AUTH_USER_CHANGE_PASSWORD, wanted);
    }
}

static void user_losses(struct diff *d, const struct auth_user *present)
{
    const struct auth_user *wanted = auth_user_find(d->wanted, present->name);

    if (wanted == NULL) {
        diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_USER_DELETE, .user = present->name});
        return;
    }
    for (size_t i = 0; i < present->n_roles && present->no_password == wanted->no_password; i++) {
        struct kvs_view role = present->roles[i];

        if (!auth_user_has_role(wanted, role) && !role_is_deleted(d, role)) {
            diff_send(d, (struct kvs_auth_req){
                             .op = KVS_AUTH_USER_REVOKE_ROLE, .user = present->name, .role = role});
        }
    }
}

/* ---- all ---- */

/* What may lock the sender out comes late: by then the wanted administrators exist. */
static void diff_run(struct diff *d)
{
    bool wanted_on = auth_state(d->wanted)->enabled;
    bool present_on = auth_state(d->present)->enabled;

    if (present_on && !wanted_on) {
        diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_DISABLE});
    }
    for (size_t i = 0; i < auth_role_count(d->present); i++) {
        struct kvs_view name = auth_role_at(d->present, i)->name;

        if (role_is_deleted(d, name)) {
            diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_ROLE_DELETE, .role = name});
        }
    }
    for (size_t i = 0; i < auth_role_count(d->wanted); i++) {
        role_diff(d, auth_role_at(d->wanted, i));
    }
    for (size_t i = 0; i < auth_user_count(d->wanted); i++) {
        user_diff(d, auth_user_at(d->wanted, i));
    }
    for (size_t i = 0; i < auth_user_count(d->wanted); i++) {
        password_diff(d, auth_user_at(d->wanted, i));
    }
    for (size_t i = 0; i < auth_user_count(d->present); i++) {
        user_losses(d, auth_user_at(d->present, i));
    }
    if (wanted_on && !present_on) {
        diff_send(d, (struct kvs_auth_req){.op = KVS_AUTH_ENABLE});
    }
}

static int file_read(const char *path, struct auth_store *to, struct kvs_error *ret_error)
{
    struct import_source *source = NULL;
    int err = to != NULL ? import_open(path, &source, NULL) : KVS_E_NOMEM;

    if (err == 0) {
        err = import_is_directory(source) ? KVS_E_INVALID : etcd_auth_read(&source->bolt, to);
    }
    import_close(source);
    return err == 0 ? 0
                    : error_set(ret_error, err,
                                "cannot read users and roles from a snapshot in etcd's format: %s",
                                kvs_strerror(err));
}

int etcd_auth_diff(const char *wanted_path,
                   const char *present_path,
                   kvs_auth_change_fn fn,
                   void *ctx,
                   struct kvs_error *ret_error)
{
    struct diff d = {.wanted = auth_store_new(), .present = auth_store_new(), .fn = fn, .ctx = ctx};

    d.err = file_read(wanted_path, d.wanted, ret_error);
    if (d.err == 0) {
        d.err = file_read(present_path, d.present, ret_error);
    }
    if (d.err == 0) {
        diff_run(&d);
    }
    auth_store_free(d.wanted);
    auth_store_free(d.present);
    return d.err;
}
