#include "kube/node/kubelet/driver/volumes/pod_certificates.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/metrics.h"
#include "base/must.h"
#include "kube/access/pki/request.h"
#include "kube/node/kubelet/driver/watched.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/pem.h"
#include "kube/object/text/quote.h"

enum {
    ID_BYTES = 256,
    LOOK_MS = 60 * 1000,
    UNSEEN_MS = 10 * 60 * 1000, /* after this, a request that the watch never showed is lost */
    RETRY_DOUBLINGS = 6,
    JITTER_S = 5 * 60,
    OVERDUE_S = 10 * 60,
};

enum stage {
    STAGE_RESTING, /* until the refresh or the next attempt */
    STAGE_QUEUED,  /* for a key */
    STAGE_BUSY,    /* a worker thread or a call has it */
    STAGE_WAITING, /* for the signer */
    STAGE_DENIED,  /* this and the next are final */
    STAGE_FAILED,
};

struct credential {
    struct kubelet *kubelet;
    struct pod *pod; /* NULL: released while busy */
    struct list of_pod;
    struct list queued;
    char id[ID_BYTES];
    char volume[64];
    size_t index;
    enum stage stage;
    struct loop_timer timer;
    uint64_t due_ms; /* of the next attempt, or of giving up a missing request; loop clock */
    unsigned n_failures;
    struct kvs_error error; /* of the last attempt */

    /* The worker thread uses only these. */
    struct loop_work work;
    char key_type[16];
    struct buf next_key;
    struct buf stub;
    int key_err;

    struct buf request; /* "namespace/name" */
    struct buf key;
    struct buf chain; /* empty: none has been issued */
    int64_t refresh_s;
    int64_t until_s;
    bool is_overdue;
    bool is_expired;
};

static struct corev1_pod_certificate_projection source_of(const struct credential *c)
{
    struct corev1_volume volume = {.json = volumes_find(c->pod, view_str(c->volume))};
    yyjson_mut_val *source = yyjson_mut_arr_get(FIELD(volume, projected, sources).json, c->index);

    return FIELD(JSON_AS(corev1_volume_projection, source), podCertificate);
}

static void credential_free(struct credential *c)
{
    buf_fini(&c->next_key);
    buf_fini(&c->stub);
    buf_fini(&c->request);
    buf_fini(&c->key);
    buf_fini(&c->chain);
    kvs_free(c);
}

/* The next attempt uses the same key. */
static void credential_retry(struct credential *c, const char *step, const char *why)
{
    uint64_t wait_ms = UINT64_C(1000) << c->n_failures;

    (void)error_set(&c->error, KVS_E_UNAVAILABLE, "while %s: %s", step, why);
    failure_note(c->kubelet, "FailedPodCertificate", c->id, c->error.msg);
    c->n_failures += c->n_failures < RETRY_DOUBLINGS;
    c->stage = STAGE_RESTING;
    c->due_ms = loop_now_ms(c->kubelet->loop) + wait_ms;
    loop_timer_start(&c->timer, wait_ms);
}

/* --- asking ----------------------------------------------------------------------------------- */

/* The answer's object. NULL if the call has failed, or if `c` has been freed. */
static yyjson_mut_val *take_answer(struct credential *c,
                                   const struct kube_call *call,
                                   const char *step,
                                   struct kube_edit *e)
{
    yyjson_mut_val *object = call->status == 0 ? edit_json(e, call->json) : NULL;

    if (c->pod == NULL) {
        credential_free(c);
        return NULL;
    }
    if (object == NULL || !kube_call_is_ok(call)) {
        credential_retry(c, step,
                         object == NULL ? "no answer from the API server"
                                        : cri_text(kube_json_get_str(object, "message").data));
        return NULL;
    }
    return object;
}

static void request_created(void *ctx, const struct kube_call *call)
{
    struct credential *c = ctx;
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *request = take_answer(c, call, "creating PodCertificateRequest", &e);

    if (request != NULL) {
        buf_clear(&c->request);
        buf_printf(&c->request, "%s/%.*s", c->pod->worker->namespace,
                   PRINT_VIEW(kube_meta_name(request)));
        c->error.msg[0] = '\0';
        c->stage = STAGE_WAITING;
        c->due_ms = loop_now_ms(c->kubelet->loop) + UNSEEN_MS;
        loop_timer_start(&c->timer, 1); /* the watch may be ahead */
    }
    yyjson_mut_doc_free(e.doc);
}

static void request_create(struct credential *c, yyjson_mut_val *account, struct kube_edit *e)
{
    struct corev1_pod_certificate_projection source = source_of(c);
    const struct kubelet_worker *w = c->pod->worker;
    yyjson_mut_val *spec = edit_new(e);
    struct buf path = {0};
    struct buf body = {0};

    edit_text(e, spec, "signerName", FIELD_TEXT(source, signerName));
    edit_text(e, spec, "podName", view_str(w->name));
    edit_text(e, spec, "podUID", view_str(w->uid));
    edit_text(e, spec, "serviceAccountName", kube_meta_name(account));
    edit_text(e, spec, "serviceAccountUID", kube_meta_uid(account));
    edit_text(e, spec, "nodeName", view_str(c->kubelet->options.hostname));
    edit_text(e, spec, "nodeUID", view_str(c->kubelet->node.uid));
    edit_text(e, spec, "stubPKCS10Request", buf_view(&c->stub));
    edit_copy(e, spec, "maxExpirationSeconds", FIELD(source, maxExpirationSeconds).json);
    edit_copy(e, spec, "unverifiedUserAnnotations", FIELD(source, userAnnotations).json);
    buf_printf(&path, "/apis/certificates.k8s.io/v1/namespaces/%s/podcertificaterequests",
               w->namespace);
    buf_printf(&body,
               "{\"metadata\":{\"generateName\":\"req-\",\"ownerReferences\":[{\"apiVersion\":"
               "\"v1\",\"kind\":\"Pod\",\"name\":\"%s\",\"uid\":\"%s\"}]},\"spec\":",
               w->name, w->uid);
    body.failed = kube_json_write(&body, spec) != 0;
    buf_append_str(&body, "}");
    api_send(c->kubelet, "POST", NULL, &path, &body, request_created, c);
}

static void account_fetched(void *ctx, const struct kube_call *call)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *account = take_answer(ctx, call, "fetching service account", &e);

    if (account != NULL) {
        request_create(ctx, account, &e);
    }
    yyjson_mut_doc_free(e.doc);
}

/* The account may have been replaced since the last request. */
static void account_fetch(struct credential *c)
{
    struct kvs_view name =
        FIELD_TEXT(JSON_AS(corev1_pod, pod_object(c->pod)), spec, serviceAccountName);
    struct buf path = {0};
    struct buf body = {0};

    if (name.len == 0) {
        credential_retry(c, "fetching service account", "the pod has none");
        return;
    }
    c->stage = STAGE_BUSY;
    buf_printf(&path, "/api/v1/namespaces/%s/serviceaccounts/%.*s", c->pod->worker->namespace,
               PRINT_VIEW(name));
    api_send(c->kubelet, "GET", NULL, &path, &body, account_fetched, c);
}

/* --- keys ------------------------------------------------------------------------------------- */

/* An RSA key takes seconds. Making one at a time leaves the other threads to volumes and cgroups.
 */
static void keys_continue(struct kubelet *k)
{
    struct list *next = k->signers.is_making_key ? NULL : list_pop_front(&k->signers.keyless);

    if (next != NULL) {
        struct credential *c = list_entry(next, struct credential, queued);

        c->stage = STAGE_BUSY;
        k->signers.is_making_key = true;
        k->n_working++;
        must(loop_work_submit(k->loop, &c->work));
    }
}

static void key_make(struct loop_work *work)
{
    struct credential *c = container_of(work, struct credential, work);

    buf_clear(&c->next_key);
    c->key_err = kube_pki_new_stub(c->key_type, &c->next_key, &c->stub);
}

static void key_made(struct loop_work *work)
{
    struct credential *c = container_of(work, struct credential, work);
    struct kubelet *k = c->kubelet;

    if (c->pod == NULL) {
        credential_free(c);
    } else if (c->key_err != 0) {
        credential_retry(c, "generating keypair", kvs_strerror(c->key_err));
    } else {
        account_fetch(c);
    }
    k->signers.is_making_key = false;
    keys_continue(k);
    kubelet_end_work(k);
}

/* --- the signer's answer ---------------------------------------------------------------------- */

static void take_issued(struct credential *c, yyjson_mut_val *status)
{
    ARENA(arena);
    struct kube_pem pem = {.rest = kube_json_get_str(status, "certificateChain"), .arena = &arena};
    int64_t now_ms = kubelet_now_ms(c->kubelet);

    buf_clear(&c->chain);
    while (kube_pem_next(&pem)) {
        kube_pem_write_certificate(&c->chain, pem.der);
    }
    buf_fini(&c->key);
    c->key = c->next_key;
    buf_init(&c->next_key);
    buf_clear(&c->stub);
    c->refresh_s = kube_json_get_time(status, "beginRefreshAt") + now_ms % JITTER_S;
    c->until_s = kube_json_get_time(status, "notAfter");
    c->is_overdue = c->is_expired = false;
    c->n_failures = 0;
    c->stage = STAGE_RESTING;
    /* A node whose clock is ahead must not flood the signer. */
    c->due_ms = now_ms / 1000 < c->refresh_s ? 0 : loop_now_ms(c->kubelet->loop) + LOOK_MS;
}

static void take_refusal(struct credential *c, struct metav1_condition condition, bool is_denied)
{
    ARENA(arena);
    BUF(reason);
    BUF(message);

    kube_quote(&reason, FIELD_TEXT(condition, reason));
    kube_quote(&message, FIELD_TEXT(condition, message));
    c->stage = is_denied ? STAGE_DENIED : STAGE_FAILED;
    (void)error_set(&c->error, KVS_E_PERMISSION,
                    "PodCertificateRequest was permanently %s: reason=%.*s message=%.*s",
                    is_denied ? "denied" : "failed", PRINT_VIEW(buf_view(&reason)),
                    PRINT_VIEW(buf_view(&message)));
    pod_event(c->pod, KUBELET_WHOLE_POD, true, is_denied ? "Denied" : "Failed",
              arena_printf(&arena, "PodCertificateRequest %.*s %s, reason=%.*s, message=%.*s",
                           PRINT_VIEW(buf_view(&c->request)), is_denied ? "was denied" : "failed",
                           PRINT_VIEW(buf_view(&reason)), PRINT_VIEW(buf_view(&message)))
                  .data);
}

static void request_look(struct credential *c)
{
    struct certificatesv1_pod_certificate_request request = {
        .json = watched_get(c->kubelet->signers.requests, buf_view(&c->request))};

    if (request.json != NULL) {
        c->due_ms = 0;
    } else if (loop_now_ms(c->kubelet->loop) >= c->due_ms) {
        credential_retry(c, "waiting for the signer", "the PodCertificateRequest was deleted");
    }
    FIELD_EACH(condition, request, status, conditions) {
        struct field_text type = FIELD(condition, type);

        if (field_is(type, "Issued")) {
            take_issued(c, FIELD(request, status).json);
        } else if (field_is(type, "Denied") || field_is(type, "Failed")) {
            take_refusal(c, condition, field_is(type, "Denied"));
        }
        if (c->stage != STAGE_WAITING) {
            references_changed(c->pod);
            return;
        }
    }
}

static void requests_changed(struct kubelet *k)
{
    struct kube_keymap_at at = {0, 0};
    struct credential *c;

    while ((c = kube_keymap_next(&k->signers.credentials, &at, NULL)) != NULL) {
        if (c->stage == STAGE_WAITING) {
            request_look(c);
        }
    }
}

/* --- time ------------------------------------------------------------------------------------- */

static void warn_of_age(struct credential *c, int64_t now_s)
{
    if (!c->is_overdue && now_s > c->refresh_s + OVERDUE_S) {
        c->is_overdue = true;
        pod_event(c->pod, KUBELET_WHOLE_POD, true, "CertificateOverdueForRefresh",
                  "PodCertificate refresh overdue");
    }
    if (!c->is_expired && now_s > c->until_s) {
        c->is_expired = true;
        pod_event(c->pod, KUBELET_WHOLE_POD, true, "CertificateExpired", "PodCertificate expired");
    }
}

static void credential_look(struct loop_timer *t)
{
    struct credential *c = container_of(t, struct credential, timer);
    struct kubelet *k = c->kubelet;
    int64_t now_s = kubelet_now_ms(k) / 1000;
    uint64_t loop_ms = loop_now_ms(k->loop);

    loop_timer_start(t, LOOK_MS);
    if (c->chain.len > 0) {
        warn_of_age(c, now_s);
    }
    if (c->stage == STAGE_WAITING) {
        request_look(c);
    }
    if (c->stage != STAGE_RESTING || now_s < c->refresh_s) {
        return;
    }
    if (loop_ms < c->due_ms) {
        loop_timer_start(t, c->due_ms - loop_ms);
    } else if (c->stub.len > 0) {
        account_fetch(c);
    } else {
        c->stage = STAGE_QUEUED;
        list_push_back(&k->signers.keyless, &c->queued);
        keys_continue(k);
    }
}

/* --- pods ------------------------------------------------------------------------------------- */

static struct credential *
credential_find(const struct pod *p, yyjson_mut_val *volume, size_t index, char ret_id[ID_BYTES])
{
    (void)snprintf(ret_id, ID_BYTES, "%.128s/%.63s/%zu", p->worker->uid,
                   cri_text(kube_json_get_str(volume, "name").data), index);
    return kube_keymap_get(&p->kubelet->signers.credentials, view_str(ret_id));
}

void pod_certificates_want(struct pod *p, yyjson_mut_val *volume, size_t index)
{
    struct kubelet *k = p->kubelet;
    char id[ID_BYTES];
    struct credential *c = credential_find(p, volume, index, id);
    char query[400];
    void *old;

    if (k->signers.requests == NULL) {
        (void)snprintf(query, sizeof query, "fieldSelector=spec.nodeName%%3D%s",
                       k->options.hostname);
        k->signers.requests =
            watched_open(k, KUBE_RES_POD_CERTIFICATE_REQUEST, query, requests_changed);
        list_init(&k->signers.keyless);
    }
    if (c == NULL) {
        c = kvs_malloc(sizeof *c);
        *c = (struct credential){
            .kubelet = k, .pod = p, .index = index, .work = {.run = key_make, .done = key_made}};
        memcpy(c->id, id, sizeof id);
        (void)snprintf(c->volume, sizeof c->volume, "%.*s",
                       PRINT_VIEW(kube_json_get_str(volume, "name")));
        (void)snprintf(c->key_type, sizeof c->key_type, "%s",
                       cri_text(FIELD_TEXT(source_of(c), keyType).data));
        list_init(&c->queued);
        list_init(&c->of_pod);
        list_push_back(&p->credentials, &c->of_pod);
        loop_timer_init(k->loop, &c->timer, credential_look);
        must(kube_keymap_put(&k->signers.credentials, view_str(c->id), c, &old));
    }
    loop_timer_start(&c->timer, 1); /* also because the clock may have jumped */
}

void pod_certificates_release(struct pod *p)
{
    struct signers_state *s = &p->kubelet->signers;
    struct list *it;

    while ((it = list_pop_front(&p->credentials)) != NULL) {
        struct credential *c = list_entry(it, struct credential, of_pod);

        (void)kube_keymap_remove(&s->credentials, view_str(c->id));
        list_remove(&c->queued);
        loop_timer_stop(&c->timer);
        c->pod = NULL;
        if (c->stage != STAGE_BUSY) {
            credential_free(c);
        }
    }
    if (s->credentials.count == 0) {
        kube_keymap_fini(&s->credentials);
        watched_close(&s->requests);
    }
}

bool pod_certificates_are_awaited(const struct pod *p)
{
    LIST_FOREACH(it, &p->credentials)
    {
        const struct credential *c = list_entry(it, struct credential, of_pod);

        if (c->chain.len == 0 && c->stage < STAGE_DENIED) {
            return true;
        }
    }
    return false;
}

int pod_certificates_read(const struct pod *p,
                          yyjson_mut_val *volume,
                          const struct kubelet_file *file,
                          struct buf *to,
                          struct buf *why)
{
    char id[ID_BYTES];
    const struct credential *c = credential_find(p, volume, file->source_index, id);

    if (c == NULL || c->chain.len == 0) {
        buf_append_str(why, c != NULL && c->error.msg[0] != '\0'
                                ? c->error.msg
                                : "credential bundle is not issued yet");
        return KVS_E_UNAVAILABLE;
    }
    if (file->has_key) {
        buf_append_view(to, buf_view(&c->key));
    }
    if (file->has_chain) {
        buf_append_view(to, buf_view(&c->chain));
    }
    return 0;
}

/* --- metrics ---------------------------------------------------------------------------------- */

static const char *state_of(const struct credential *c)
{
    if (c->stage >= STAGE_DENIED) {
        return c->stage == STAGE_DENIED ? "denied" : "failed";
    }
    if (c->is_expired || c->is_overdue) {
        return c->is_expired ? "expired" : "overdue_for_refresh";
    }
    return c->chain.len > 0 ? "fresh" : "not_yet_issued";
}

void pod_certificates_metrics(const struct kubelet *k, struct buf *to)
{
    static const char name[] = "kubelet_podcertificate_states";
    struct kube_keymap counts = {0};
    struct kube_keymap_at at = {0, 0};
    const struct credential *c;
    struct kvs_view labels;
    uint64_t *count;
    ARENA(arena);

    while ((c = kube_keymap_next(&k->signers.credentials, &at, NULL)) != NULL) {
        char signer[METRICS_VALUE_BYTES];
        void *old = NULL;

        labels = arena_printf(&arena, "signer_name=\"%s\",state=\"%s\"",
                              metrics_label_value(FIELD_TEXT(source_of(c), signerName), signer),
                              state_of(c));
        count = arena_alloc(&arena, sizeof *count);
        must(kube_keymap_put(&counts, labels, count, &old));
        *count = old == NULL ? 1 : *(uint64_t *)old + 1;
    }
    if (counts.count > 0) {
        metrics_head(to, name, "gauge", "The podCertificate sources of the node's pods.");
    }
    at = (struct kube_keymap_at){0, 0};
    while ((count = kube_keymap_next(&counts, &at, &labels)) != NULL) {
        metrics_u64(to, name, labels.data, *count);
    }
    kube_keymap_fini(&counts);
}
