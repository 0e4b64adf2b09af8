/* A reloaded configuration takes effect when its KMS providers have a key, so that a reload does
 * not stop writes. The first one takes effect at once: a plugin may be a pod that needs this server
 * in order to start. */
#include <openssl/evp.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/storage/encryption/sealer_int.h"

enum { RELOAD_MS = 10000, FILE_BYTES_MAX = 1 << 20 };

/* --- waiters ---------------------------------------------------------------------------------- */

static void sealer_wake(struct list *waits)
{
    struct list all;

    list_init(&all);
    list_splice_back(&all, waits);
    while (!list_empty(&all)) {
        struct kube_seal_wait *w = container_of(list_pop_front(&all), struct kube_seal_wait, node);

        w->cb(w);
    }
}

void kube_sealer_wait(struct kube_sealer *s, struct kube_seal_wait *w)
{
    list_push_back(&s->waits, &w->node);
}

void kube_sealer_await_keys(struct kube_sealer *s, struct kube_seal_wait *w)
{
    list_push_back(&s->keys, &w->node);
}

void kube_seal_wait_cancel(struct kube_seal_wait *w)
{
    if (w->node.next != NULL) {
        list_remove(&w->node);
    }
}

/* --- KMS providers ---------------------------------------------------------------------------- */

static void sealer_changed(void *ctx, bool recovered);

static struct seal_kms_options sealer_kms_options(struct kube_sealer *s,
                                                  const struct seal_provider *p)
{
    return (struct seal_kms_options){.loop = s->options.loop,
                                     .log = s->options.log,
                                     .name = p->name,
                                     .endpoint = p->endpoint,
                                     .timeout_ms = p->timeout_ms,
                                     .changed = sealer_changed,
                                     .ctx = s};
}

static bool sealer_has_kms(const struct seal_config *config, const struct seal_kms *kms)
{
    for (const struct seal_provider *p = config == NULL ? NULL : config->providers; p != NULL;
         p = p->next) {
        if (p->kms == kms) {
            return true;
        }
    }
    return false;
}

/* Frees a configuration and the KMS providers that `other` does not have. */
static void sealer_drop(struct seal_config *config, const struct seal_config *other)
{
    for (struct seal_provider *p = config == NULL ? NULL : config->providers; p != NULL;
         p = p->next) {
        if (p->kms != NULL && !sealer_has_kms(other, p->kms)) {
            seal_kms_free(p->kms);
        }
    }
    seal_config_free(config);
}

/* A provider that a reload does not change is kept, with its cached keys. */
static int sealer_open_kms(struct kube_sealer *s, struct seal_provider *p)
{
    const struct seal_kms_options o = sealer_kms_options(s, p);

    for (const struct seal_provider *old = s->config == NULL ? NULL : s->config->providers;
         old != NULL; old = old->next) {
        if (old->kms != NULL && seal_kms_is(old->kms, &o)) {
            p->kms = old->kms;
            return 0;
        }
    }
    return seal_kms_new(&o, &p->kms);
}

/* --- configurations --------------------------------------------------------------------------- */

static bool sealer_next_is_ready(const struct kube_sealer *s)
{
    for (const struct seal_provider *p = s->next->providers; p != NULL; p = p->next) {
        if (p->kms != NULL &&
            !(s->config == NULL ? seal_kms_is_tried(p->kms) : seal_kms_is_ready(p->kms))) {
            return false;
        }
    }
    return true;
}

static void sealer_count_reload(struct kube_sealer *s, bool ok)
{
    const struct clock *clock = clock_system();

    s->reloads.ok += ok;
    s->reloads.failed += !ok;
    s->reloaded_ns[ok] = clock->wall_ns(clock->ctx);
}

static void sealer_install(struct kube_sealer *s)
{
    struct seal_config *old = s->config;

    s->config = s->next;
    s->next = NULL;
    seal_places_settle(s);
    if (old == NULL) {
        if (s->ready_cb != NULL) {
            s->ready_cb(s->ready_ctx);
        }
        return;
    }
    sealer_drop(old, s->config);
    sealer_count_reload(s, true);
    log_info(s->options.log, "reloaded the encryption configuration",
             LOG_STR("file", s->options.path));
    sealer_wake(&s->waits);
    sealer_wake(&s->keys);
}

static void sealer_changed(void *ctx, bool recovered)
{
    struct kube_sealer *s = ctx;

    if (s->next != NULL && sealer_next_is_ready(s)) {
        sealer_install(s);
    }
    sealer_wake(&s->waits);
    if (recovered) {
        sealer_wake(&s->keys);
    }
}

static int sealer_prepare(struct kube_sealer *s, struct seal_config *config)
{
    int err = 0;

    for (struct seal_provider *p = config->providers; err == 0 && p != NULL; p = p->next) {
        err = p->method == SEAL_KMS ? sealer_open_kms(s, p) : 0;
    }
    if (err != 0) {
        sealer_drop(config, s->config);
        return err;
    }
    sealer_drop(s->next, s->config);
    s->next = config;
    if (sealer_next_is_ready(s)) {
        sealer_install(s);
    }
    return 0;
}

/* `ret_same`: the file is unchanged. */
static int sealer_read(struct kube_sealer *s, bool *ret_same, struct kvs_error *error)
{
    uint8_t digest[SEAL_DIGEST_BYTES];
    struct kvs_error why = {0};
    struct seal_config *config;
    BUF(text);
    int err;

    err = text_file_read(s->options.path, FILE_BYTES_MAX, &text, error);
    if (err == 0 && EVP_Digest(text.data, text.len, digest, NULL, EVP_sha256(), NULL) != 1) {
        err = KVS_E_NOMEM;
    }
    *ret_same = err == 0 && memcmp(digest, s->digest, sizeof digest) == 0;
    if (err == 0 && !*ret_same) {
        memcpy(s->digest, digest, sizeof digest);
        err = seal_config_read(buf_view(&text), &config, &why);
        if (err != 0) {
            error_set(error, err, "%s: %s", s->options.path,
                      err == KVS_E_NOMEM ? "out of memory" : why.msg);
        } else {
            err = sealer_prepare(s, config);
        }
    }
    return err;
}

static void sealer_reload(struct loop_timer *t)
{
    struct kube_sealer *s = container_of(t, struct kube_sealer, reload);
    struct kvs_error error = {0};
    bool same;

    if (sealer_read(s, &same, &error) != 0) {
        sealer_count_reload(s, false);
        log_error(s->options.log,
                  "cannot reload the encryption configuration; keeping the previous one",
                  LOG_STR("reason", error.msg));
    }
}

/* --- interface -------------------------------------------------------------------------------- */

int kube_sealer_open(const struct kube_sealer_options *options,
                     struct kube_sealer **ret_sealer,
                     struct kvs_error *error)
{
    struct kube_sealer *s = kvs_calloc(1, sizeof *s);
    bool same;
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->options = *options;
    list_init(&s->waits);
    list_init(&s->keys);
    loop_timer_init(options->loop, &s->reload, sealer_reload);
    *ret_sealer = s;
    err = seal_places_new(s);
    if (err == 0) {
        err = sealer_read(s, &same, error);
    }
    if (err != 0) {
        *ret_sealer = NULL;
        kube_sealer_free(s);
        return err;
    }
    if (options->reloads) {
        loop_timer_start_repeat(&s->reload, RELOAD_MS, RELOAD_MS);
    }
    return 0;
}

bool kube_sealer_is_ready(const struct kube_sealer *s)
{
    return s->config != NULL;
}

void kube_sealer_on_ready(struct kube_sealer *s, void (*cb)(void *ctx), void *ctx)
{
    s->ready_cb = cb;
    s->ready_ctx = ctx;
}

void kube_sealer_free(struct kube_sealer *s)
{
    if (s == NULL) {
        return;
    }
    loop_timer_stop(&s->reload);
    sealer_drop(s->next, s->config);
    sealer_drop(s->config, NULL);
    kvs_free(s->places);
    kvs_free(s);
}
