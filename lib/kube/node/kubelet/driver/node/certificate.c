#include "kube/node/kubelet/driver/node/certificate.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/error.h"
#include "base/must.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/object/json/json.h"
#include "kube/access/pki/request.h"
#include "base/notify.h"

enum {
    FILE_BYTES_MAX = 1 << 20,
    PAUSE_MIN_MS = 1000,
    PAUSE_MAX_MS = 32 * 1000,
    PATIENCE_MS = 2000,   /* delay before logging that approval is needed */
    CHECK_MS = 10 * 1000, /* interval of checks for an expired certificate */
    LOOK_S = 10,          /* longest timer: the clock may jump */
};

#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"

static int64_t now_s(const struct certificate *c)
{
    const struct clock *clock = loop_clock(c->loop);

    return (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
}

/* --- files ------------------------------------------------------------------------------------ */

/* The key of the first certificate request, kept for a restart. */
static void key_path(const struct certificate *c, char path[CERTIFICATE_PATH_BYTES])
{
    (void)path_format(path, CERTIFICATE_PATH_BYTES, "%s/%s.key.tmp", c->dir, c->kind->file);
}

void certificate_forget_key(const struct certificate *c)
{
    char path[CERTIFICATE_PATH_BYTES];

    key_path(c, path);
    (void)unlink(path);
}

/* Creates a key. When joining, reuses the stored key if there is one. */
static int prepare_key(struct certificate *c, struct kvs_error *error)
{
    char path[CERTIFICATE_PATH_BYTES];
    int err;

    key_path(c, path);
    buf_clear(&c->key);
    if (c->joins && text_file_read(path, FILE_BYTES_MAX, &c->key, NULL) == 0 && c->key.len > 0) {
        return 0;
    }
    err = kube_pki_new_key(&c->key, error);
    return err == 0 && c->joins ? kube_pki_write_secret(path, buf_view(&c->key), error) : err;
}

/* Ignores a stored certificate that has expired or belongs to another node. */
static void read_current(struct certificate *c)
{
    struct kvs_error why = {0};
    BUF(text);

    c->life = (struct kube_pki_life){0, 0};
    if (text_file_read(c->file, FILE_BYTES_MAX, &text, NULL) == 0 &&
        kube_pki_check_pair(buf_view(&text), buf_view(&text), &c->subject, &c->life, &why) != 0) {
        log_warn(c->log, "another certificate is needed", LOG_STR("file", c->file),
                 LOG_STR("reason", why.msg));
    }
    if (c->life.until_s <= now_s(c)) {
        c->life = (struct kube_pki_life){0, 0};
    }
}

/* --- timers ----------------------------------------------------------------------------------- */

static void certificate_ask(struct certificate *c);

static void certificate_look(struct certificate *c)
{
    int64_t left_s = c->due_s - now_s(c);

    if (left_s <= 0) {
        certificate_ask(c);
    } else {
        c->state = CERTIFICATE_RESTING;
        loop_timer_start(&c->timer, left_s < LOOK_S ? (uint64_t)left_s * 1000 : LOOK_S * 1000);
    }
}

/* Waits for at least half of the remaining lifetime, even if a new certificate is already near its
 * expiry. */
static void certificate_rest(struct certificate *c)
{
    int64_t half_s = now_s(c) + (c->life.until_s - now_s(c) + 1) / 2;

    c->due_s = kubelet_certificate_due(c->life.from_s, c->life.until_s, rng_next(&c->rng));
    c->due_s = c->due_s < half_s ? half_s : c->due_s;
    c->pause_ms = 0;
    certificate_look(c);
}

static void certificate_check(struct certificate *c)
{
    if (c->expired != NULL && c->life.until_s != 0 && c->life.until_s <= now_s(c)) {
        c->expired(c);
    }
}

static void certificate_pause(struct certificate *c, const char *what, const char *why)
{
    c->pause_ms = backoff_next(c->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
    c->state = CERTIFICATE_PAUSED;
    c->n_failures++;
    log_warn(c->log, what, LOG_STR("certificate", c->kind->file), LOG_STR("reason", why),
             LOG_DURATION("again-in", (uint64_t)c->pause_ms * 1000000));
    if (c->joins) {
        char status[300];

        (void)snprintf(status, sizeof status, "READY=1\nSTATUS=joining: %.250s", why);
        notify_service_manager(status);
    }
    loop_timer_start(&c->timer, c->pause_ms);
    certificate_check(c);
}

/* --- waiting for approval --------------------------------------------------------------------- */

static void tell_waiting(struct certificate *c)
{
    char text[400];

    (void)snprintf(
        text, sizeof text,
        "waiting for the certificate to be approved; run: kubectl certificate approve %s",
        c->answer.name);
    log_info(c->log, text, LOG_STR("certificate", c->kind->file),
             LOG_STR("signer", c->kind->signer));
    if (c->joins) {
        (void)snprintf(text, sizeof text,
                       "READY=1\nSTATUS=joining: run kubectl certificate approve %s",
                       c->answer.name);
        notify_service_manager(text);
    }
}

static void tell_refused(struct certificate *c)
{
    char text[400];

    (void)snprintf(text, sizeof text,
                   "the certificate was refused; to retry, run: kubectl delete csr %s",
                   c->answer.name);
    buf_append_u8(&c->answer.pem, 0);
    log_error(c->log, text, LOG_STR("certificate", c->kind->file),
              LOG_STR("reason", (const char *)c->answer.pem.data));
}

/* Handles the current CertificateSigningRequest. */
static void consider(struct certificate *c, struct kvs_view json)
{
    if (kubelet_certificate_read(&c->answer, json) != 0 || strcmp(c->answer.uid, c->uid) != 0) {
        c->gone = true; /* replaced by another of the same name */
    } else if (c->answer.state == KUBELET_CERTIFICATE_REFUSED && !c->refused) {
        c->refused = true;
        tell_refused(c);
    }
    if (c->gone || c->answer.state == KUBELET_CERTIFICATE_ISSUED) {
        loop_task_post(c->loop, &c->settle);
    }
}

static void watch_reset(void *ctx)
{
    ((struct certificate *)ctx)->seen = false;
}

static int watch_object(void *ctx, const struct kube_reflect_object *o)
{
    struct certificate *c = ctx;

    c->seen = true;
    consider(c, o->json);
    return 0;
}

static int watch_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct certificate *c = ctx;

    (void)o;
    c->gone = true;
    loop_task_post(c->loop, &c->settle);
    return 0;
}

static void watch_loaded(void *ctx, uint64_t revision)
{
    struct certificate *c = ctx;

    (void)revision;
    if (!c->seen) {
        c->gone = true;
        loop_task_post(c->loop, &c->settle);
    }
}

static void watch_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void watch_wake(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops watch_ops = {
    .reset = watch_reset,
    .put = watch_object,
    .loaded = watch_loaded,
    .changed = watch_object,
    .deleted = watch_deleted,
    .progress = watch_progress,
    .wake = watch_wake,
};

static void certificate_wait(struct certificate *c)
{
    const struct kube_resource *requests = kube_resource_find(
        view_str("certificates.k8s.io"), view_str("v1"), view_str("certificatesigningrequests"));
    char query[300];

    (void)snprintf(query, sizeof query, "fieldSelector=metadata.name%%3D%s", c->answer.name);
    (void)snprintf(c->uid, sizeof c->uid, "%s", c->answer.uid);
    c->gone = c->refused = c->told = false;
    c->state = CERTIFICATE_WAITING;
    must(kube_reflect_open(c->loop, c->log, c->https, requests, query, &watch_ops, c, &c->watch));
    loop_timer_start(&c->timer, PATIENCE_MS);
}

/* --- the outcome ------------------------------------------------------------------------------ */

static int certificate_keep(struct certificate *c, struct kvs_error *error)
{
    struct kvs_view cert = buf_view(&c->answer.pem);
    struct kvs_view key = buf_view(&c->key);
    struct kube_pki_life life;
    int err = kube_pki_check_pair(cert, key, &c->subject, &life, error);

    if (err == 0 && life.until_s <= now_s(c)) {
        /* It was issued for an earlier attempt to join. A new key gives a new request. */
        certificate_forget_key(c);
        err = error_set(error, KVS_E_INVALID, "the certificate has expired");
    }
    if (err == 0) {
        err = kube_pki_store_pair(c->dir, c->kind->file, cert, key, error);
    }
    if (err == 0) {
        c->life = life;
    }
    return err;
}

/* Runs as a task, because a watch cannot be closed from its own callback. */
static void certificate_settle(struct loop_task *t)
{
    struct certificate *c = container_of(t, struct certificate, settle);
    struct kvs_error error = {0};

    kube_reflect_close(c->watch);
    c->watch = NULL;
    if (c->gone) {
        certificate_pause(c, "the certificate request no longer exists", "it was deleted");
    } else if (certificate_keep(c, &error) != 0) {
        certificate_pause(c, "cannot use the certificate", error.msg);
    } else {
        log_info(c->log, "the node has a new certificate", LOG_STR("file", c->file),
                 LOG_DURATION("valid-for", (uint64_t)(c->life.until_s - now_s(c)) * 1000000000));
        certificate_rest(c);
        c->renewed(c);
    }
}

/* --- requesting ------------------------------------------------------------------------------- */

static int certificate_send(struct certificate *c, const char *method, struct kvs_view body)
{
    char path[400] = REQUESTS;

    if (body.len == 0) {
        (void)snprintf(path, sizeof path, REQUESTS "/%s", c->answer.name);
    }
    c->state = CERTIFICATE_ASKING;
    c->call.method = method;
    c->call.path = view_str(path);
    c->call.body = body;
    return kube_https_call(c->https, &c->closed, NULL, &c->call);
}

/* Logs the API server's message and backs off. */
static void pause_refused(struct certificate *c)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    char why[256];

    (void)snprintf(why, sizeof why, "%s", kvs_strerror(c->call.status));
    if (c->call.status == 0) {
        struct kvs_view message = view_str("");

        if (kube_json_read(c->call.json, &limits, kube_json_heap(), &doc, NULL) == 0) {
            message = kube_json_get_str(yyjson_mut_doc_get_root(doc), "message");
        }
        (void)snprintf(why, sizeof why, "%u: %.*s", c->call.code, (int)message.len,
                       message.len > 0 ? (const char *)message.data : "");
    }
    yyjson_mut_doc_free(doc);
    certificate_pause(c, "cannot request a certificate", why);
}

static void certificate_answered(struct kube_call *call)
{
    struct certificate *c = container_of(call, struct certificate, call);
    bool was_there = call->status == 0 && call->code == 409 && c->joins;

    if (c->closed) {
        return;
    }
    if (was_there && certificate_send(c, "GET", view_make(NULL, 0)) == 0) {
        log_info(c->log, "resuming an earlier request for the node's certificate",
                 LOG_STR("name", c->answer.name));
    } else if (!kube_call_is_ok(call) || kubelet_certificate_read(&c->answer, call->json) != 0) {
        pause_refused(c);
    } else if (!kube_pki_request_is_of(buf_view(&c->answer.request), buf_view(&c->key))) {
        certificate_forget_key(c);
        certificate_pause(c, "cannot request a certificate",
                          "the existing request has a different key");
    } else {
        certificate_wait(c);
    }
}

/* The request has a fixed name only when the node is joining. */
static int certificate_write_request(struct certificate *c, struct buf *to, struct kvs_error *error)
{
    BUF(name);
    BUF(pem);
    int err;

    err = prepare_key(c, error);
    if (err == 0) {
        err = kube_pki_new_request(buf_view(&c->key), &c->subject, &pem, error);
    }
    if (err == 0 && c->joins) {
        err = kube_pki_request_name(buf_view(&c->key), &c->subject, c->kind->usages,
                                    KUBELET_CERTIFICATE_USAGES, &name, error);
    }
    if (err == 0) {
        (void)snprintf(c->answer.name, sizeof c->answer.name, "%.*s", (int)name.len,
                       name.len > 0 ? (const char *)name.data : "");
        err = kubelet_certificate_ask(to, c->kind, buf_view(&name), buf_view(&pem));
    }
    return err;
}

static void certificate_ask(struct certificate *c)
{
    struct kvs_error error = {0};
    BUF(body);

    if (certificate_write_request(c, &body, &error) != 0 ||
        certificate_send(c, "POST", buf_view(&body)) != 0) {
        certificate_pause(c, "cannot request a certificate",
                          error.msg[0] != '\0' ? error.msg : "out of memory");
    }
}

/* --- open and close --------------------------------------------------------------------------- */

static void certificate_on_timer(struct loop_timer *t)
{
    struct certificate *c = container_of(t, struct certificate, timer);

    switch (c->state) {
    case CERTIFICATE_WAITING:
        if (c->answer.state == KUBELET_CERTIFICATE_PENDING && !c->told) {
            c->told = true;
            tell_waiting(c);
        }
        loop_timer_start(t, CHECK_MS);
        certificate_check(c);
        break;
    case CERTIFICATE_RESTING:
        certificate_look(c);
        break;
    case CERTIFICATE_PAUSED:
        certificate_ask(c);
        break;
    case CERTIFICATE_ASKING:
        break;
    }
}

int certificate_open(struct certificate *c, struct kvs_error *error)
{
    const struct clock *clock = loop_clock(c->loop);
    char whole[PATH_MAX]; /* absolute, because a kubeconfig refers to it */
    int err = folder_make_all(c->dir, error);

    if (err != 0) {
        return err;
    }
    if (realpath(c->dir, whole) == NULL) {
        return folder_fail(error, c->dir);
    }
    (void)path_format(c->file, sizeof c->file, "%s/%s-current.pem", whole, c->kind->file);
    c->call.cb = certificate_answered;
    buf_init(&c->key);
    kubelet_certificate_answer_init(&c->answer);
    loop_timer_init(c->loop, &c->timer, certificate_on_timer);
    loop_task_init(&c->settle, certificate_settle);
    rng_init(&c->rng, clock->wall_ns(clock->ctx));
    read_current(c);
    c->due_s = kubelet_certificate_due(c->life.from_s, c->life.until_s, rng_next(&c->rng));
    c->due_s = c->joins ? 0 : c->due_s; /* joining always needs a new one */
    certificate_look(c);
    return 0;
}

void certificate_close(struct certificate *c)
{
    if (c->loop == NULL || c->closed) {
        return;
    }
    c->closed = true;
    loop_timer_stop(&c->timer);
    loop_task_cancel(&c->settle);
    kube_reflect_close(c->watch);
    c->watch = NULL;
    buf_fini(&c->key);
    kubelet_certificate_answer_fini(&c->answer);
}
