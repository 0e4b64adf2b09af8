/* The key that signs tokens. Making one takes a tenth of a second, and ten times that on a busy
 * machine, so the first start does not wait for it: a worker makes it while the server answers, and
 * only who wants a token waits.
 *
 *   there at the start:  OPEN
 *   not there:           MAKING (a worker) -> OPEN, or FAILED: no tokens until the next start */
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "kube/api/api_auth.h"
#include "kube/access/pki/pki.h"

struct key_making {
    struct loop_work work;
    struct api_auth *auth; /* one reference */
    struct jwt_key *key;
    struct kvs_error error;
    int err;
    const char *public_file;
    char private_file[]; /* and the other one behind it */
};

static void key_make(struct loop_work *w)
{
    struct key_making *m = container_of(w, struct key_making, work);

    m->err = kube_pki_ensure_key(m->private_file, m->public_file, &m->error);
    if (m->err == 0) {
        m->err = jwt_key_open(m->private_file, &m->key, &m->error);
    }
}

static void key_made(struct loop_work *w)
{
    struct key_making *m = container_of(w, struct key_making, work);
    struct api_auth *a = m->auth;
    struct list waiting;

    a->key = m->key;
    a->making_key = false;
    if (m->err != 0) {
        log_error(a->log, "cannot issue service account tokens", LOG_STR("error", m->error.msg));
    } else if (a->authenticator != NULL) {
        kube_authenticator_set_key(a->authenticator, a->key);
    }
    list_init(&waiting);
    list_splice_back(&waiting, &a->waiting);
    while (!list_empty(&waiting)) {
        struct api_key_wait *wait =
            container_of(list_pop_front(&waiting), struct api_key_wait, node);

        wait->cb(wait);
    }
    kvs_free(m);
    api_auth_unref(a);
}

/* The files are read before the server answers, so that a bad one stops the start. */
static int key_open_all(struct api_auth *a,
                        const char *private_file,
                        const char *public_file,
                        struct kvs_error *error)
{
    int err =
        access(private_file, F_OK) == 0 ? 0 : kube_pki_ensure_key(private_file, public_file, error);

    if (err == 0) {
        err = jwt_key_open(private_file, &a->key, error);
    }
    for (size_t i = 0; err == 0 && i < a->tokens.n_key_files; i++) {
        err = jwt_key_trust(a->key, a->tokens.key_files[i], error);
    }
    return err;
}

int api_key_open(struct api_auth *a,
                 struct loop *loop,
                 const char *private_file,
                 const char *public_file,
                 struct kvs_error *error)
{
    size_t len = strlen(private_file) + 1;
    struct key_making *m;
    int err;

    if (access(private_file, F_OK) == 0 || a->tokens.n_key_files > 0) {
        return key_open_all(a, private_file, public_file, error);
    }
    m = kvs_calloc(1, sizeof *m + len + strlen(public_file) + 1);
    if (m == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(m->private_file, private_file, len);
    memcpy(m->private_file + len, public_file, strlen(public_file) + 1);
    m->public_file = m->private_file + len;
    m->auth = api_auth_ref(a);
    m->work = (struct loop_work){.run = key_make, .done = key_made};
    err = loop_work_submit(loop, &m->work);
    if (err != 0) {
        api_auth_unref(a);
        kvs_free(m);
        return err;
    }
    a->making_key = true;
    return 0;
}

void api_key_wait(struct api_auth *a, struct api_key_wait *w)
{
    if (a->making_key) {
        list_push_back(&a->waiting, &w->node);
    } else {
        w->cb(w);
    }
}
