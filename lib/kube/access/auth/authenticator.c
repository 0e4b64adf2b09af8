#include "kube/access/auth/authenticator.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/list.h"
#include "base/view.h"
#include "kube/access/auth/bootstrap_token.h"
#include "kube/access/auth/name_table.h"
#include "kube/access/auth/rbac_int.h"
#include "kube/access/auth/token_file.h"
#include "kube/object/meta/object_meta.h"

enum {
    KNOWN_MAX = 1024,    /* tokens remembered, some 5 KB each */
    DELETION_GRACE = 60, /* s that a token outlives the end of what it is bound to */
    KEY_MAX = 512,       /* of an object in a cache */
    LEEWAY_S = 60,       /* by which clocks may differ, as kube-apiserver has it */
};

/* A token whose signature holds. */
struct known_token {
    struct name_entry entry; /* name: the token */
    struct list node;        /* oldest first */
    struct arena arena;
    struct kube_account_token claims;
    struct kube_user user;
    uint64_t seen[4]; /* revisions at which account, pod, secret and node were there */
};

struct kube_authenticator {
    struct kube_authenticator_options options;
    struct token_file *file;
    struct name_table known;
    struct list order;
};

static int64_t authenticator_now_s(const struct kube_authenticator *a)
{
    const struct clock *clock = a->options.clock;

    return (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
}

/* --- remembered tokens ------------------------------------------------------------------------ */

static void known_free(struct known_token *k)
{
    arena_fini(&k->arena);
    kvs_free(k);
}

static int known_fill(struct kube_authenticator *a, struct known_token *k, struct kvs_view token)
{
    struct buf payload;
    int err;

    buf_init(&payload);
    err = jwt_verify(a->options.key, token, &payload);
    if (err == 0) {
        err = kube_account_token_read(&k->arena, buf_view(&payload), &k->claims);
    }
    if (err == 0) {
        err = kube_account_token_user(&k->arena, &k->claims, &k->user);
    }
    if (err == 0) {
        err = arena_copy(&k->arena, token, &k->entry.name);
    }
    buf_fini(&payload);
    return err;
}

static int known_get(struct kube_authenticator *a, struct kvs_view token, struct known_token **ret)
{
    struct name_entry *e = name_table_find(&a->known, 0, view_make("", 0), token);
    struct known_token *k;
    int err;

    if (e != NULL) {
        *ret = container_of(e, struct known_token, entry);
        return 0;
    }
    k = kvs_calloc(1, sizeof *k);
    if (k == NULL) {
        return KVS_E_NOMEM;
    }
    arena_init(&k->arena, 0);
    err = known_fill(a, k, token);
    if (err == 0) {
        err = name_table_add(&a->known, &k->entry);
    }
    if (err != 0) {
        known_free(k);
        return err;
    }
    list_push_back(&a->order, &k->node);
    if (a->known.count > KNOWN_MAX) {
        struct known_token *oldest =
            container_of(list_pop_front(&a->order), struct known_token, node);

        name_table_remove(&a->known, &oldest->entry);
        known_free(oldest);
    }
    *ret = k;
    return 0;
}

/* --- is it still good? ------------------------------------------------------------------------ */

/* The same object, and if it has been deleted, not for long. */
static bool bound_is(const struct kube_item *item,
                     const struct kube_token_object *o,
                     int64_t now_s,
                     bool *ret_deleting)
{
    struct kube_time deleted;
    yyjson_mut_val *object;
    yyjson_mut_doc *doc;
    bool is;

    if (rbac_parse(item, &doc) != 0) {
        return false;
    }
    object = yyjson_mut_doc_get_root(doc);
    is = view_equal(kube_meta_uid(object), o->uid);
    *ret_deleting = kube_meta_is_deleting(object);
    if (is && *ret_deleting) {
        is = kube_time_parse(kube_meta_deletion_timestamp(object), &deleted, NULL) == 0 &&
             now_s < deleted.seconds + DELETION_GRACE;
    }
    yyjson_mut_doc_free(doc);
    return is;
}

/* `seen` is the revision at which the object was found to be right: it is read once. */
static bool bound_is_there(const struct kube_cache *cache,
                           struct kvs_view namespace,
                           const struct kube_token_object *o,
                           int64_t now_s,
                           uint64_t *seen)
{
    char key[KEY_MAX];
    const struct kube_item *item;
    bool deleting;
    int len;

    if (o->name.len == 0) {
        return true; /* not bound to one */
    }
    if (namespace.len + o->name.len + 2 > sizeof key) {
        return false;
    }
    len = snprintf(key, sizeof key, "%.*s%s%.*s", (int)namespace.len,
                   namespace.len == 0 ? "" : (const char *)namespace.data,
                   namespace.len == 0 ? "" : "/", (int)o->name.len, (const char *)o->name.data);
    item = kube_cache_get(cache, view_make(key, (size_t)len));
    if (item == NULL) {
        return false;
    }
    if (item->revision == *seen) {
        return true;
    }
    if (!bound_is(item, o, now_s, &deleting)) {
        return false;
    }
    *seen = deleting ? 0 : item->revision;
    return true;
}

static bool issuer_is_known(const struct kube_authenticator_options *o, struct kvs_view issuer)
{
    for (size_t i = 0; i < o->n_other_issuers; i++) {
        if (view_equal_str(issuer, o->other_issuers[i])) {
            return true;
        }
    }
    return view_equal_str(issuer, o->issuer);
}

static bool known_is_good(const struct kube_authenticator *a, struct known_token *k)
{
    const struct kube_authenticator_options *o = &a->options;
    const struct kube_account_token *t = &k->claims;
    int64_t now_s = authenticator_now_s(a);

    return now_s < t->expires_s + LEEWAY_S && now_s >= t->not_before_s - LEEWAY_S &&
           issuer_is_known(o, t->issuer) &&
           bound_is_there(o->accounts, t->namespace, &t->account, now_s, &k->seen[0]) &&
           bound_is_there(o->pods, t->namespace, &t->pod, now_s, &k->seen[1]) &&
           bound_is_there(o->secrets, t->namespace, &t->secret, now_s, &k->seen[2]) &&
           /* With a pod the node only says where it ran. */
           (t->pod.name.len > 0 ||
            bound_is_there(o->nodes, view_make("", 0), &t->node, now_s, &k->seen[3]));
}

/* --- audiences -------------------------------------------------------------------------------- */

static bool audience_in(const struct kvs_view *list, size_t n, struct kvs_view audience)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal(list[i], audience)) {
            return true;
        }
    }
    return false;
}

int kube_token_audiences_meet(struct arena *arena,
                              const struct kube_token_audiences *own,
                              const struct kvs_view *has,
                              size_t n_has,
                              struct kube_token_audiences *audiences)
{
    const struct kvs_view *asked = audiences->n == 0 ? own->at : audiences->at;
    size_t n_asked = audiences->n == 0 ? own->n : audiences->n;
    struct kvs_view *common = arena_calloc(arena, n_asked, sizeof *common);
    size_t n = 0;

    if (common == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n_asked; i++) {
        if (audience_in(has, n_has, asked[i])) {
            common[n++] = asked[i];
        }
    }
    if (n == 0) {
        return KVS_E_INVALID;
    }
    audiences->at = common;
    audiences->n = n;
    return 0;
}

/* --- the whole -------------------------------------------------------------------------------- */

int kube_authenticate(struct kube_authenticator *a,
                      struct arena *arena,
                      struct kvs_view token,
                      struct kube_token_audiences *audiences,
                      struct kube_token_use *use,
                      struct kube_user *ret_user)
{
    const struct kvs_view issuer = view_str(a->options.issuer);
    const struct kube_token_audiences only = {&issuer, 1};
    const struct kube_token_audiences *own =
        a->options.audiences.n > 0 ? &a->options.audiences : &only;
    struct kube_token_audiences none = {NULL, 0};
    const struct kube_user *user = a->file == NULL ? NULL : token_file_find(a->file, token);
    struct kube_token_audiences met;
    struct known_token *k = NULL;
    int err;

    audiences = audiences == NULL ? &none : audiences;
    met = *audiences;
    if (user != NULL) {
        err = kube_token_audiences_meet(arena, own, own->at, own->n, audiences);
        return err != 0 ? err : kube_user_copy(arena, user, ret_user);
    }
    if (a->options.bootstrap_tokens && kube_bootstrap_token_is(token)) {
        err = kube_token_audiences_meet(arena, own, own->at, own->n, audiences);
        return err != 0 ? err
                        : kube_bootstrap_token_user(arena, a->options.secrets,
                                                    authenticator_now_s(a), token, ret_user);
    }
    if (a->options.key == NULL) {
        return KVS_E_INVALID;
    }
    err = known_get(a, token, &k);
    if (err != 0) {
        return err;
    }
    if (k->claims.is_legacy) {
        err = kube_token_audiences_meet(arena, own, own->at, own->n, &met);
    } else if (known_is_good(a, k)) {
        err =
            kube_token_audiences_meet(arena, own, k->claims.audiences, k->claims.n_audiences, &met);
    } else {
        err = KVS_E_INVALID;
    }
    if (err == 0 && kube_token_is_of_secret(&k->claims)) {
        err = kube_secret_token_check(arena, a->options.secrets, a->options.accounts, token,
                                      &k->claims, authenticator_now_s(a), use);
    }
    if (err != 0) {
        return err;
    }
    *audiences = met;
    return kube_user_copy(arena, &k->user, ret_user);
}

int kube_authenticator_new(const struct kube_authenticator_options *options,
                           struct kube_authenticator **ret_authenticator,
                           struct kvs_error *error)
{
    struct kube_authenticator *a = kvs_calloc(1, sizeof *a);
    int err;

    if (a == NULL) {
        return KVS_E_NOMEM;
    }
    a->options = *options;
    list_init(&a->order);
    if (options->token_file != NULL) {
        err = token_file_open(options->token_file, &a->file, error);
        if (err != 0) {
            kvs_free(a);
            return err;
        }
    }
    *ret_authenticator = a;
    return 0;
}

void kube_authenticator_set_key(struct kube_authenticator *a, const struct jwt_key *key)
{
    struct list *node;

    /* Remembered tokens may be of a key that has been withdrawn. */
    while ((node = list_pop_front(&a->order)) != NULL) {
        known_free(container_of(node, struct known_token, node));
    }
    name_table_fini(&a->known);
    a->options.key = key;
}

void kube_authenticator_free(struct kube_authenticator *a)
{
    if (a == NULL) {
        return;
    }
    kube_authenticator_set_key(a, NULL);
    token_file_free(a->file);
    kvs_free(a);
}
