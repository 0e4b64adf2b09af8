/* The objects that a pod refers to: configMaps, secrets, service account tokens, claims and their
 * volumes, and its runtime class. They are fetched before use and cached, so containers can restart
 * while the API server is unavailable. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/claim.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/runtime/providers.h"
#include "kube/node/kubelet/driver/volumes/pod_certificates.h"
#include "kube/node/kubelet/driver/volumes/trust_bundles.h"

enum {
    FRESH_MS = 1000,    /* an object this fresh is not fetched again */
    PATIENCE_MS = 5000, /* after this, the cached objects are used */
    NAME_BYTES = 256,
    TOKEN_S = 3600,
    TOKEN_KEPT_MAX_MS = 24 * 3600 * 1000,
};

static const struct {
    const char *what;     /* in messages */
    const char *resource; /* in paths */
} kinds[REFERENCE_KINDS] = {
    [REFERENCE_CONFIG_MAP] = {"configmap", "configmaps"},
    [REFERENCE_SECRET] = {"secret", "secrets"},
    [REFERENCE_CLAIM] = {"persistentvolumeclaim", "persistentvolumeclaims"},
    [REFERENCE_VOLUME] = {"persistentvolume", "persistentvolumes"},
    [REFERENCE_ACCOUNT] = {"serviceaccount", "serviceaccounts"},
    [REFERENCE_TOKEN] = {"token", ""},
    [REFERENCE_RUNTIME_CLASS] = {"runtimeclass", "runtimeclasses"},
};

struct reference {
    struct list node; /* in pod->references */
    struct pod *pod;
    enum reference_kind kind;
    char name[NAME_BYTES]; /* for a token, its audience */
    int64_t expiration_s;
    bool wanted;
    bool asking;
    bool known; /* fetched, or known not to exist */
    uint64_t read_ms;
    int64_t taken_ms; /* for a token; both by the wall clock, which may be set back */
    int64_t renew_ms;
    yyjson_mut_doc *doc;
    char why[160]; /* the last request's failure */
};

/* --- what a pod refers to --------------------------------------------------------------------- */

/* NULL if the name is too long. */
static struct reference *
want(struct pod *p, enum reference_kind kind, struct kvs_view name, int64_t expiration_s)
{
    struct reference *s;

    LIST_FOREACH(it, &p->references)
    {
        s = list_entry(it, struct reference, node);
        if (s->kind == kind && view_equal_str(name, s->name) && s->expiration_s == expiration_s) {
            s->wanted = true;
            return s;
        }
    }
    if (name.len >= NAME_BYTES) {
        return NULL; /* a lookup will report it as unavailable */
    }
    s = kvs_calloc(1, sizeof *s);
    s->pod = p;
    s->kind = kind;
    s->expiration_s = expiration_s;
    s->wanted = true;
    (void)snprintf(s->name, sizeof s->name, "%.*s", (int)name.len, (const char *)name.data);
    list_push_back(&p->references, &s->node);
    return s;
}

static void
want_reference(struct pod *p, enum reference_kind kind, yyjson_mut_val *reference, const char *name)
{
    if (kube_json_is_set(reference)) {
        (void)want(p, kind, kube_json_get_str(reference, name), 0);
    }
}

static void want_variables(struct pod *p, yyjson_mut_val *container)
{
    JSON_EACH(item, kube_json_get(container, "env")) {
        yyjson_mut_val *from = kube_json_get(item, "valueFrom");

        want_reference(p, REFERENCE_CONFIG_MAP, kube_json_get(from, "configMapKeyRef"), "name");
        want_reference(p, REFERENCE_SECRET, kube_json_get(from, "secretKeyRef"), "name");
    }
    JSON_EACH(item, kube_json_get(container, "envFrom")) {
        want_reference(p, REFERENCE_CONFIG_MAP, kube_json_get(item, "configMapRef"), "name");
        want_reference(p, REFERENCE_SECRET, kube_json_get(item, "secretRef"), "name");
    }
}

static void want_claim(struct pod *p, yyjson_mut_val *volume)
{
    ARENA(arena);
    struct kvs_view name = kubelet_claim_name(pod_object(p), volume, &arena);

    if (name.len > 0) {
        (void)want(p, REFERENCE_CLAIM, name, 0);
    }
}

static void want_volume(struct pod *p, yyjson_mut_val *volume)
{
    bool may_watch = p->file == NULL && p->stage < POD_RELEASED && !p->kubelet->stopping;

    want_claim(p, volume);
    want_reference(p, REFERENCE_CONFIG_MAP, kube_json_get(volume, "configMap"), "name");
    want_reference(p, REFERENCE_SECRET, kube_json_get(volume, "secret"), "secretName");
    JSON_EACH(source, kube_json_get(kube_json_get(volume, "projected"), "sources")) {
        yyjson_mut_val *token = kube_json_get(source, "serviceAccountToken");

        want_reference(p, REFERENCE_CONFIG_MAP, kube_json_get(source, "configMap"), "name");
        want_reference(p, REFERENCE_SECRET, kube_json_get(source, "secret"), "name");
        if (token != NULL) {
            (void)want(p, REFERENCE_TOKEN, kube_json_get_str(token, "audience"),
                       kube_json_get_int(token, "expirationSeconds", TOKEN_S));
        }
        if (may_watch && kube_json_is_set(kube_json_get(source, "clusterTrustBundle"))) {
            trust_bundles_want(p);
        }
        if (may_watch && kube_json_is_set(kube_json_get(source, "podCertificate"))) {
            pod_certificates_want(p, volume, JSON_INDEX(source));
        }
    }
}

static void want_all(struct pod *p)
{
    yyjson_mut_val *spec = kube_json_get(pod_object(p), "spec");

    LIST_FOREACH(it, &p->references)
    {
        list_entry(it, struct reference, node)->wanted = false;
    }
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        want_variables(p, pod_container(p, (int)i));
    }
    JSON_EACH(volume, kube_json_get(spec, "volumes")) {
        want_volume(p, volume);
    }
    JSON_EACH(volume, kube_json_get(spec, "imagePullSecrets")) {
        want_reference(p, REFERENCE_SECRET, volume, "name");
    }
    if (providers_use_accounts(p->kubelet) &&
        kube_json_get_str(spec, "serviceAccountName").len > 0) {
        want_reference(p, REFERENCE_ACCOUNT, spec, "serviceAccountName");
    }
    if (p->worker->sandbox != KUBELET_SANDBOX_READY &&
        kube_json_get_str(spec, "runtimeClassName").len > 0) {
        want_reference(p, REFERENCE_RUNTIME_CLASS, spec, "runtimeClassName");
    }
}

/* --- fetching --------------------------------------------------------------------------------- */

/* A bound claim stays bound while pods use it. */
static bool is_settled(const struct reference *s)
{
    yyjson_mut_val *object = yyjson_mut_doc_get_root(s->doc);
    yyjson_mut_val *owner = kube_json_get(kube_json_get(object, "spec"), "claimRef");

    return (s->kind == REFERENCE_VOLUME && kube_json_get_str(owner, "uid").len > 0) ||
           (s->kind == REFERENCE_CLAIM &&
            kube_json_is(kube_json_get(object, "status"), "phase", "Bound"));
}

static bool is_fresh(const struct reference *s)
{
    const struct kubelet *k = s->pod->kubelet;
    int64_t now_ms = kubelet_now_ms(k);

    if (s->doc != NULL && is_settled(s)) {
        return true;
    }
    return s->kind == REFERENCE_TOKEN
               ? s->doc != NULL && now_ms >= s->taken_ms && now_ms < s->renew_ms
               : s->known && loop_now_ms(k->loop) - s->read_ms < FRESH_MS;
}

/* A callback may free the pod, or wait again. */
static void references_notify(struct pod *p)
{
    struct list waiting;
    struct list *it;

    list_init(&waiting);
    while ((it = list_pop_front(&p->references_waiters)) != NULL) {
        list_push_back(&waiting, it);
    }
    while ((it = list_pop_front(&waiting)) != NULL) {
        struct references_wait *w = list_entry(it, struct references_wait, node);

        w->done(w);
    }
}

/* A pod that is new to this kubelet waits a moment for its bundles and certificates, so that a
 * prompt signer causes no failed mount. */
static bool awaits_signers(const struct pod *p)
{
    return loop_now_ms(p->kubelet->loop) - p->born_ms < PATIENCE_MS &&
           (trust_bundles_are_awaited(p) || pod_certificates_are_awaited(p));
}

static void references_complete(struct pod *p)
{
    if (awaits_signers(p)) {
        loop_timer_start(&p->references_timer, PATIENCE_MS);
        return;
    }
    if (p->references_pending == 0) {
        loop_timer_stop(&p->references_timer);
    }
    references_notify(p);
}

static void references_resume(struct pod *p)
{
    if (p->references_timer.active && p->references_pending == 0 && !awaits_signers(p)) {
        loop_timer_start(&p->references_timer, 1);
    }
}

/* A token is renewed after 80 % of its lifetime, or after a day. */
static void reference_take(struct reference *s, struct kvs_view json)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    struct kvs_error why = {0};

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, &why) != 0) {
        (void)snprintf(s->why, sizeof s->why, "%.150s", why.msg);
        return;
    }
    yyjson_mut_doc_free(s->doc);
    s->doc = doc;
    s->known = true;
    if (s->kind == REFERENCE_TOKEN) {
        int64_t now_ms = kubelet_now_ms(s->pod->kubelet);
        int64_t end_s = kube_json_get_time(kube_json_get(yyjson_mut_doc_get_root(doc), "status"),
                                           "expirationTimestamp");
        int64_t kept_ms = (end_s * 1000 - now_ms) / 5 * 4;

        s->taken_ms = now_ms;
        s->renew_ms = now_ms + (kept_ms < TOKEN_KEPT_MAX_MS ? kept_ms : TOKEN_KEPT_MAX_MS);
    }
}

static void reference_fetch(struct reference *s);

/* Fetches the volume that the claim names. */
static void ask_bound(struct reference *claim)
{
    yyjson_mut_val *spec = kube_json_get(yyjson_mut_doc_get_root(claim->doc), "spec");
    struct kvs_view name = kube_json_get_str(spec, "volumeName");
    struct reference *s = name.len > 0 ? want(claim->pod, REFERENCE_VOLUME, name, 0) : NULL;

    if (s != NULL && !s->asking && !is_fresh(s)) {
        reference_fetch(s);
    }
}

static void reference_fetched(void *ctx, const struct kube_call *call)
{
    struct reference *s = ctx;
    struct pod *p = s->pod;

    kvs_assert(s->asking && p->references_pending > 0);
    s->asking = false;
    s->why[0] = '\0';
    s->read_ms = loop_now_ms(p->kubelet->loop);
    if (kube_call_is_ok(call)) {
        reference_take(s, call->json);
    } else if (call->status == 0 && call->code == 404) {
        yyjson_mut_doc_free(s->doc);
        s->doc = NULL;
        s->known = true;
    } else if (call->status != 0) {
        (void)snprintf(s->why, sizeof s->why, "%.150s", kvs_strerror(call->status));
    } else {
        (void)snprintf(s->why, sizeof s->why, "the API server returned %u", call->code);
    }
    if (s->kind == REFERENCE_CLAIM && s->doc != NULL) {
        ask_bound(s);
    }
    p->references_pending--;
    if (p->references_pending > 0) {
        return;
    }
    pod_release(p);
    loop_timer_stop(&p->references_timer);
    if (list_empty(&p->references_waiters)) {
        pod_step(p); /* its removal may be waiting for this */
    } else {
        references_complete(p);
    }
}

/* The API server is not responding; containers start with the cached objects. */
static void references_timed_out(struct loop_timer *t)
{
    references_notify(container_of(t, struct pod, references_timer));
}

void references_request_token(const struct pod *p,
                              struct kvs_view audience,
                              int64_t expiration_s,
                              api_answer_fn *answer,
                              void *ctx)
{
    yyjson_mut_val *pod = pod_object(p);
    const char *account = kube_json_get_str(kube_json_get(pod, "spec"), "serviceAccountName").data;
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%s/serviceaccounts/%s/token", p->worker->namespace,
               account != NULL ? account : "default");
    buf_append_str(&body, "{\"kind\":\"TokenRequest\",\"apiVersion\":\"authentication.k8s.io/v1\","
                          "\"spec\":{\"audiences\":[");
    if (audience.len > 0) {
        buf_append_json(&body, audience);
    }
    buf_printf(&body,
               "],\"expirationSeconds\":%lld,\"boundObjectRef\":{\"kind\":\"Pod\",\"apiVersion\":"
               "\"v1\",\"name\":\"%s\",\"uid\":\"%s\"}}}",
               (long long)expiration_s, p->worker->name, p->worker->uid);
    api_send(p->kubelet, "POST", NULL, &path, &body, answer, ctx);
}

static void reference_fetch(struct reference *s)
{
    struct buf path;
    struct buf body;

    kvs_assert(!s->asking);
    s->asking = true;
    s->pod->references_pending++;
    if (s->kind == REFERENCE_TOKEN) {
        references_request_token(s->pod, view_str(s->name), s->expiration_s, reference_fetched, s);
        return;
    }
    buf_init(&path);
    buf_init(&body);
    buf_append_str(&path,
                   s->kind == REFERENCE_RUNTIME_CLASS ? "/apis/node.k8s.io/v1/" : "/api/v1/");
    if (s->kind != REFERENCE_VOLUME && s->kind != REFERENCE_RUNTIME_CLASS) {
        buf_printf(&path, "namespaces/%s/", s->pod->worker->namespace);
    }
    buf_printf(&path, "%s/%s", kinds[s->kind].resource, s->name);
    api_send(s->pod->kubelet, "GET", NULL, &path, &body, reference_fetched, s);
}

static void references_all_cached(struct loop_task *t)
{
    struct pod *p = container_of(t, struct pod, references_task);

    pod_release(p);
    references_complete(p);
}

void references_fetch(struct pod *p, struct references_wait *w)
{
    bool is_held = p->references_pending > 0;

    list_init(&w->node);
    list_push_back(&p->references_waiters, &w->node);
    want_all(p);
    LIST_FOREACH(it, &p->references)
    {
        struct reference *s = list_entry(it, struct reference, node);

        if (s->wanted && !s->asking && !is_fresh(s)) {
            reference_fetch(s);
        } else if (s->wanted && s->kind == REFERENCE_CLAIM) {
            ask_bound(s); /* the request for its volume may have failed */
        }
    }
    if (p->references_pending > 0) {
        if (!is_held) {
            pod_hold(p);
        }
        if (!p->references_timer.active) {
            loop_timer_start(&p->references_timer, PATIENCE_MS);
        }
    } else if (list_empty(&p->references_task.node)) {
        pod_hold(p);
        loop_task_post(p->kubelet->loop, &p->references_task);
    }
}

void references_expire(struct pod *p)
{
    LIST_FOREACH(it, &p->references)
    {
        list_entry(it, struct reference, node)->read_ms = 0;
    }
}

void references_changed(struct pod *p)
{
    references_resume(p);
    if (p->worker->unprepared > 0) {
        p->worker->due_ms = 0;
        loop_timer_start(&p->timer, 1);
    } else if (p->refresh.active) { /* otherwise one is in progress */
        loop_timer_start(&p->refresh, 1);
    }
}

void references_release(struct pod *p)
{
    trust_bundles_release(p);
    pod_certificates_release(p);
    references_resume(p);
}

/* --- lookup ----------------------------------------------------------------------------------- */

int references_object(const struct pod *p,
                      enum reference_kind kind,
                      struct kvs_view name,
                      yyjson_mut_val **ret_object,
                      struct buf *why)
{
    LIST_FOREACH(it, &p->references)
    {
        const struct reference *s = list_entry(it, struct reference, node);

        if (s->kind == kind && view_equal_str(name, s->name) && s->known) {
            *ret_object = s->doc != NULL ? yyjson_mut_doc_get_root(s->doc) : NULL;
            return 0;
        }
    }
    buf_printf(why, "failed to sync %s cache: timed out waiting for the condition",
               kinds[kind].what);
    return KVS_E_UNAVAILABLE;
}

static int references_find(void *ctx,
                           enum kubelet_object kind,
                           struct kvs_view name,
                           yyjson_mut_val **ret_object,
                           struct buf *why)
{
    return references_object(ctx, kind == KUBELET_SECRET ? REFERENCE_SECRET : REFERENCE_CONFIG_MAP,
                             name, ret_object, why);
}

struct kubelet_lookup references_lookup(struct pod *p)
{
    return (struct kubelet_lookup){.find = references_find, .ctx = p};
}

struct kvs_view references_token(const struct pod *p,
                                 struct kvs_view audience,
                                 int64_t expiration_s,
                                 const char **ret_why)
{
    *ret_why = "the API server has not issued one yet";
    LIST_FOREACH(it, &p->references)
    {
        const struct reference *s = list_entry(it, struct reference, node);

        if (s->kind == REFERENCE_TOKEN && view_equal_str(audience, s->name) &&
            s->expiration_s == expiration_s) {
            if (s->doc != NULL) {
                return kube_json_get_str(kube_json_get(yyjson_mut_doc_get_root(s->doc), "status"),
                                         "token");
            }
            *ret_why = s->why[0] != '\0' ? s->why : *ret_why;
        }
    }
    return view_make(NULL, 0);
}

/* --- init and fini ---------------------------------------------------------------------------- */

void references_init(struct pod *p)
{
    list_init(&p->references);
    list_init(&p->credentials);
    list_init(&p->references_waiters);
    loop_task_init(&p->references_task, references_all_cached);
    loop_timer_init(p->kubelet->loop, &p->references_timer, references_timed_out);
}

void references_fini(struct pod *p)
{
    references_release(p);
    loop_task_cancel(&p->references_task);
    loop_timer_stop(&p->references_timer);
    LIST_FOREACH_SAFE(it, after, &p->references)
    {
        struct reference *s = list_entry(it, struct reference, node);

        yyjson_mut_doc_free(s->doc);
        kvs_free(s);
    }
}
