#include "kube/api/users/decide.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/file.h"
#include "kube/api/users/reviewer.h"
#include "kube/storage/client/kubeconfig.h"
#include "kube/access/external/reviews.h"

struct decider_counts {
    uint64_t allowed;
    uint64_t denied;
};

struct api_decisions {
    struct kube_api *api;
    struct kube_decision_options options;
    struct api_file file;
    struct deciders *deciders;
    struct api_reviewer **webhooks; /* one per decider; NULL: not a webhook */
    struct decider_counts *counts;  /* one for each decider */
};

/* --- the configuration ------------------------------------------------------------------------ */

/* `ctx` is the decider. An invalid response is not cached. */
static uint32_t decider_keep_ms(void *ctx, struct kvs_view answer)
{
    const struct decider *decider = ctx;
    enum review_verdict verdict;
    BUF(reason);
    int err;

    err = review_access_read(answer, &verdict, &reason);
    return err != 0                    ? 0
           : verdict == REVIEW_ALLOWED ? decider->allowed_ttl_ms
                                       : decider->denied_ttl_ms;
}

static void webhooks_free(struct api_reviewer **webhooks, const struct deciders *deciders)
{
    for (size_t i = 0; webhooks != NULL && i < deciders->n; i++) {
        api_reviewer_free(webhooks[i]);
    }
    kvs_free(webhooks);
}

/* Takes `deciders` and replaces the previous ones. On failure nothing changes. */
static int
decisions_use(struct api_decisions *d, struct deciders *deciders, struct kvs_error *error)
{
    struct api_reviewer **webhooks = kvs_calloc(deciders->n + 1, sizeof(struct api_reviewer *));
    struct decider_counts *counts = kvs_calloc(deciders->n + 1, sizeof *counts);
    int err = webhooks == NULL || counts == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < deciders->n; i++) {
        struct decider *decider = &deciders->items[i];
        const struct api_reviewer_options o = {.kubeconfig = decider->kubeconfig,
                                               .timeout_ms = decider->timeout_ms,
                                               .keep = decider_keep_ms,
                                               .ctx = decider};

        if (decider->kind == DECIDER_WEBHOOK) {
            err = api_reviewer_new(d->api, &o, &webhooks[i], error);
        }
    }
    if (err != 0) {
        webhooks_free(webhooks, deciders);
        deciders_free(deciders);
        kvs_free(counts);
        return err;
    }
    webhooks_free(d->webhooks, d->deciders);
    deciders_free(d->deciders);
    kvs_free(d->counts);
    d->counts = counts;
    d->webhooks = webhooks;
    d->deciders = deciders;
    return 0;
}

/* `text` is the file's content, if there is a file. */
static int decisions_parse(const struct kube_decision_options *o,
                           struct kvs_view text,
                           struct deciders **ret_deciders,
                           struct kvs_error *error)
{
    struct decider_flags flags = o->flags;
    BUF(why);
    int err;

    flags.modes = flags.modes == NULL ? "Node,RBAC" : flags.modes;
    err = o->config_file == NULL ? deciders_of_flags(&flags, ret_deciders, &why)
                                 : deciders_read(text, ret_deciders, &why);
    if (err != 0) {
        error_set(error, err, "%.80s: %.*s",
                  o->config_file == NULL ? "--authorization-mode" : o->config_file, (int)why.len,
                  why.len == 0 ? "" : (const char *)why.data);
    }
    return err;
}

int api_decisions_check(const struct kube_decision_options *o, struct kvs_error *error)
{
    struct deciders *deciders = NULL;
    struct kubeconfig webhook;
    BUF(text);
    int err = 0;

    if (o->config_file != NULL) {
        err = text_file_read(o->config_file, KUBE_JSON_BYTES_MAX, &text, error);
    }
    if (err == 0) {
        err = decisions_parse(o, buf_view(&text), &deciders, error);
    }
    for (size_t i = 0; err == 0 && i < deciders->n; i++) {
        if (deciders->items[i].kind == DECIDER_WEBHOOK) {
            err = kubeconfig_read(deciders->items[i].kubeconfig, &webhook, error);
            if (err == 0) {
                kubeconfig_fini(&webhook);
            } else if (o->config_file != NULL) {
                error_set(error, err, "--authorization-config: kubeConfigFile: %s", error->msg);
            }
        }
    }
    deciders_free(deciders);
    return err;
}

static int decisions_read(struct api_decisions *d, struct kvs_error *error)
{
    struct deciders *deciders;
    int err = decisions_parse(&d->options, buf_view(&d->file.text), &deciders, error);

    return err != 0 ? err : decisions_use(d, deciders, error);
}

static void decisions_changed(struct api_file *f, struct kvs_error *unread)
{
    struct api_decisions *d = container_of(f, struct api_decisions, file);
    struct kvs_error error = {0};

    if (unread != NULL || decisions_read(d, &error) != 0) {
        log_error(d->api->log,
                  "cannot reload the authorization configuration; keeping the previous one",
                  LOG_STR("error", unread != NULL ? unread->msg : error.msg));
    } else {
        log_info(d->api->log, "reloaded the authorization configuration", LOG_STR("file", f->path));
    }
}

int api_decisions_new(struct kube_api *api,
                      const struct kube_api_options *options,
                      struct api_decisions **ret_decisions,
                      struct kvs_error *error)
{
    const char *file = options->decisions.config_file;
    struct api_decisions *d = kvs_calloc(1, sizeof *d);
    int err = 0;

    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    d->api = api;
    d->options = options->decisions;
    if (file != NULL) {
        err = api_file_open(&d->file, api->loop, file, decisions_changed, error);
    }
    if (err == 0) {
        err = decisions_read(d, error);
    }
    if (err != 0) {
        api_decisions_free(d);
        return err;
    }
    *ret_decisions = d;
    return 0;
}

void api_decisions_free(struct api_decisions *d)
{
    if (d != NULL) {
        api_file_close(&d->file);
        webhooks_free(d->webhooks, d->deciders);
        deciders_free(d->deciders);
        kvs_free(d->counts);
        kvs_free(d);
    }
}

#define DECISIONS "apiserver_authorization_decisions_total"

static void
decider_metric(const struct decider *decider, const char *decision, uint64_t count, struct buf *to)
{
    char labels[320];

    if (count > 0) {
        (void)snprintf(labels, sizeof labels, "decision=\"%s\",name=\"%s\",type=\"%s\"", decision,
                       decider->name, decider_kind_name(decider->kind));
        metrics_u64(to, DECISIONS, labels, count);
    }
}

void api_decisions_metrics(const struct kube_api *api, struct buf *to)
{
    const struct api_decisions *d = api->auth->decisions;

    metrics_head(to, DECISIONS, "counter", "Requests that an authorizer has allowed or denied.");
    for (size_t i = 0; i < d->deciders->n; i++) {
        decider_metric(&d->deciders->items[i], "allowed", d->counts[i].allowed, to);
        decider_metric(&d->deciders->items[i], "denied", d->counts[i].denied, to);
    }
}

bool api_decisions_ask(const struct kube_api *api)
{
    const struct api_decisions *d = api->auth->decisions;

    for (size_t i = 0; i < d->deciders->n; i++) {
        if (d->webhooks[i] != NULL) {
            return true;
        }
    }
    return false;
}

/* --- webhooks --------------------------------------------------------------------------------- */

/* The state of one authorization. */
struct question {
    struct api_call *call;
    const struct kube_user *user;
    const struct kube_access *access;
    struct buf *reason; /* NULL: not needed */
    struct api_decision *decision;
};

/* Without a response the webhook's failurePolicy decides. */
static int question_failed(struct question *q, const struct decider *decider, struct kvs_view why)
{
    q->decision->denied = decider->denies_on_failure;
    q->decision->error = arena_strndup(q->call->arena, why.len == 0 ? "" : why.data, why.len);
    return q->decision->error == NULL ? KVS_E_NOMEM : 0;
}

static int question_matches(struct question *q,
                            const struct decider *decider,
                            bool *ret_matches,
                            struct buf *why)
{
    yyjson_mut_doc *doc;
    yyjson_mut_val *spec;
    int err;

    *ret_matches = true;
    if (decider->conditions == NULL) {
        return 0;
    }
    doc = kube_json_new(kube_json_heap());
    spec = doc == NULL ? NULL : review_access_spec(doc, q->user, q->access);
    err = spec == NULL ? KVS_E_NOMEM : decider_matches(decider, spec, ret_matches, why);
    yyjson_mut_doc_free(doc);
    return err;
}

static int question_hear(struct question *q, const struct decider *decider, struct kvs_view answer)
{
    enum review_verdict verdict = REVIEW_NO_OPINION;
    BUF(reason);
    int err;

    err = review_access_read(answer, &verdict, &reason);
    if (err == KVS_E_INVALID) {
        err = question_failed(q, decider, buf_view(&reason));
    } else if (err == 0) {
        q->decision->allowed = verdict == REVIEW_ALLOWED;
        q->decision->denied = verdict == REVIEW_DENIED;
        if (q->reason != NULL && reason.len > 0) {
            if (verdict != REVIEW_NO_OPINION) {
                buf_clear(q->reason);
            }
            buf_append_str(q->reason, q->reason->len > 0 ? "\n" : "");
            buf_append_view(q->reason, buf_view(&reason));
        }
    }
    return err;
}

static int question_ask(struct question *q, const struct decider *decider, struct api_reviewer *r)
{
    struct kvs_view answer = {"", 0};
    BUF(text);
    bool matches;
    int err;

    err = question_matches(q, decider, &matches, &text);
    if (err == KVS_E_INVALID) {
        err = question_failed(q, decider, buf_view(&text));
    } else if (err == 0 && matches) {
        err = review_access_write(decider->version, q->user, q->access, &text);
        if (err == 0) {
            err = api_reviewer_ask(r, q->call, buf_view(&text), &answer);
        }
        if (err == KVS_E_MALFORMED) {
            answer = VIEW_LITERAL("cannot send a name that is not UTF-8 to the webhook");
            err = KVS_E_UNAVAILABLE;
        }
        if (err == KVS_E_UNAVAILABLE) {
            err = question_failed(q, decider, answer);
        } else if (err == 0) {
            err = question_hear(q, decider, answer);
        }
    }
    return err;
}

/* --- the decision ----------------------------------------------------------------------------- */

int api_decide(struct api_call *c,
               const struct kube_user *user,
               const struct kube_access *access,
               struct buf *reason,
               struct api_decision *ret_decision)
{
    const struct api_decisions *d = c->api->auth->decisions;
    struct kube_authorizer *own = c->api->auth->authorizer;
    struct api_decision decision = {.allowed = kube_user_in(user, KUBE_GROUP_MASTERS)};
    struct question q = {c, user, access, reason, &decision};
    int err = 0;

    for (size_t i = 0; err == 0 && !decision.allowed && !decision.denied && i < d->deciders->n;
         i++) {
        const struct decider *decider = &d->deciders->items[i];

        switch (decider->kind) {
        case DECIDER_NODE:
            decision.allowed = kube_authorize_node(own, user, access, reason);
            break;
        case DECIDER_RBAC:
            decision.allowed = kube_authorize_rbac(own, user, access, reason);
            break;
        case DECIDER_WEBHOOK:
            err = question_ask(&q, decider, d->webhooks[i]);
            break;
        case DECIDER_ALLOW:
            decision.allowed = true;
            break;
        case DECIDER_DENY: /* has no opinion: the next one may still allow it */
            if (reason != NULL) {
                buf_printf(reason, "%sEverything is forbidden.", reason->len > 0 ? "\n" : "");
            }
            break;
        case DECIDER_KIND_COUNT:
            break;
        }
        if (decision.allowed || decision.denied) {
            decision.count = decision.allowed ? &d->counts[i].allowed : &d->counts[i].denied;
        }
    }
    *ret_decision = decision;
    return err != 0 ? err : reason != NULL && reason->failed ? KVS_E_NOMEM : 0;
}
