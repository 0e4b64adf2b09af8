#include "kube/node/kubelet/driver/runtime/providers.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/kubelet/images/credentials.h"
#include "kube/node/kubelet/driver/child.h"
#include "kube/node/kubelet/images/provider.h"
#include "kube/object/meta/object_meta.h"
#include "kube/node/kubelet/driver/server/measures.h"

enum { RUN_MS = 60 * 1000, TOKEN_S = 3600 };

/* One run of a provider, and then its cached response. */
struct answer {
    struct list node;
    struct kubelet *kubelet;
    yyjson_mut_val *provider;
    struct child child;
    bool is_pending;
    struct list waiters; /* struct providers_query */
    yyjson_mut_doc *response;
    struct kubelet_provided provided;
    struct loop_timer expiry;
    struct buf owner; /* for whom it is: a uid, then annotations; empty: for the node */
    char *token;      /* that the provider got */
    char repository[];
};

static void query_continue(struct providers_query *q);

static void answer_free(struct answer *a)
{
    list_remove(&a->node);
    loop_timer_stop(&a->expiry);
    yyjson_mut_doc_free(a->response);
    buf_fini(&a->owner);
    kvs_free(a->token);
    kvs_free(a);
}

static void answer_expire(struct loop_timer *t)
{
    answer_free(container_of(t, struct answer, expiry));
}

static void log_failure(const struct answer *a, const char *why)
{
    measures_failed(a->kubelet, "FailedCredentialProvider");
    log_warn(a->kubelet->log, "credential provider failed",
             LOG_STR("provider", kube_json_get_str(a->provider, "name").data),
             LOG_STR("image", a->repository), LOG_STR("why", why));
}

/* Registries may repeat: the credentials of several providers are tried in turn. */
static void query_take(struct providers_query *q, const struct answer *a)
{
    JSON_EACH_KEY(key, a->provided.registries) {
        (void)yyjson_mut_obj_add(a->owner.len > 0 ? q->of_account : q->of_node,
                                 kube_json_copy(q->doc, key),
                                 kube_json_copy(q->doc, yyjson_mut_obj_iter_get_val(key)));
    }
}

/* --- running a provider ----------------------------------------------------------------------- */

static bool is_for_one_token(yyjson_mut_val *provider)
{
    return kube_json_is(kube_json_get(provider, "tokenAttributes"), "cacheType", "Token");
}

static void answer_known(struct child *c, const char *why, struct kvs_view output)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct answer *a = container_of(c, struct answer, child);
    struct list *it;

    if (why == NULL && kube_json_read(output, &limits, kube_json_heap(), &a->response, NULL) != 0) {
        why = "the output is not JSON"; /* the parser's message could quote a password */
    }
    if (why == NULL) {
        why = kubelet_provider_response(a->provider, yyjson_mut_doc_get_root(a->response),
                                        &a->provided);
    }
    if (a->token != NULL && is_for_one_token(a->provider)) {
        a->provided.keep_ms = 0; /* each run gets a new token */
    } else if (why == NULL && a->token != NULL &&
               memmem(output.data, output.len, a->token, strlen(a->token)) != NULL) {
        why = "a response that contains the pod's token needs the cacheType Token";
    }
    if (why != NULL) {
        log_failure(a, why);
        a->provided = (struct kubelet_provided){0};
    }
    a->is_pending = false;
    list_remove(&a->node);
    while ((it = list_pop_front(&a->waiters)) != NULL) {
        query_take(list_entry(it, struct providers_query, node), a);
        query_continue(list_entry(it, struct providers_query, node));
    }
    if (a->provided.keep_ms == 0) {
        answer_free(a);
        return;
    }
    list_push_back(&a->kubelet->provider_answers, &a->node);
    loop_timer_start(&a->expiry, a->provided.keep_ms);
}

static const char **command_of(const struct answer *a, struct arena *arena)
{
    yyjson_mut_val *args = kube_json_get(a->provider, "args");
    const char **argv = arena_calloc(arena, yyjson_mut_arr_size(args) + 2, sizeof *argv);
    size_t n = 0;

    argv[n++] = arena_printf(arena, "%s/%.*s", a->kubelet->options.provider_dir,
                             PRINT_VIEW(kube_json_get_str(a->provider, "name")))
                    .data;
    JSON_EACH(arg, args) {
        argv[n++] = yyjson_mut_get_str(arg);
    }
    return argv;
}

/* The provider's variables replace the kubelet's. */
static const char **environment_of(const struct answer *a, struct arena *arena)
{
    struct kubelet_variables all = kubelet_variables_make(arena);
    const char **texts;

    for (char **own = environ; *own != NULL; own++) {
        const char *equals = strchr(*own, '=');

        if (equals != NULL) {
            kubelet_variables_set(&all, view_between(*own, equals), view_str(equals + 1));
        }
    }
    JSON_EACH(item, kube_json_get(a->provider, "env")) {
        kubelet_variables_set(&all, kube_json_get_str(item, "name"),
                              kube_json_get_str(item, "value"));
    }
    texts = arena_calloc(arena, all.n + 1, sizeof *texts);
    for (size_t i = 0; i < all.n; i++) {
        texts[i] = arena_printf(arena, "%.*s=%.*s", PRINT_VIEW(all.items[i].name),
                                PRINT_VIEW(all.items[i].value))
                       .data;
    }
    return texts;
}

static bool answer_run(struct answer *a)
{
    const char *annotations = a->owner.len > 0 ? strchr((const char *)a->owner.data, '{') : "";
    struct kvs_error error = {0};
    struct program_options options;
    ARENA(arena);
    BUF(request);
    bool runs;

    kubelet_provider_request(a->provider, a->repository, a->token, view_str(annotations), &request);
    options = (struct program_options){.argv = command_of(a, &arena),
                                       .environment = environment_of(a, &arena),
                                       .input = buf_view(&request)};
    a->child.done = answer_known;
    runs = child_start(a->kubelet, &a->child, options, RUN_MS, &error) == 0;
    if (!runs) {
        log_failure(a, error.msg);
    }
    return runs;
}

static void token_issued(void *ctx, const struct kube_call *call)
{
    yyjson_doc *doc = yyjson_read(call->json.data, call->json.len, 0);
    const char *token = yyjson_get_str(yyjson_doc_ptr_get(doc, "/status/token"));
    struct answer *a = ctx;
    char why[500];

    a->token = token != NULL ? kvs_strdup(token) : NULL;
    (void)snprintf(why, sizeof why, "no service account token: the API server returned %u: %s",
                   call->code, cri_text(yyjson_get_str(yyjson_doc_ptr_get(doc, "/message"))));
    yyjson_doc_free(doc);
    if (a->token == NULL || a->kubelet->stopping || !answer_run(a)) {
        answer_known(&a->child, a->token == NULL ? why : "it was not started", view_str(""));
    }
}

/* A cached response, a run that is in progress, or a new run, which takes the contents of `owner`.
 * NULL if none could be started. */
static struct answer *
answer_for(const struct pod *p, yyjson_mut_val *provider, const char *repository, struct buf *owner)
{
    struct kubelet *k = p->kubelet;
    size_t size = strlen(repository) + 1;
    struct answer *a;

    LIST_FOREACH(it, &k->provider_answers)
    {
        a = list_entry(it, struct answer, node);
        if (a->provider == provider && view_equal(buf_view(&a->owner), buf_view(owner)) &&
            kubelet_provider_covers(a->provided.scope, a->repository, repository)) {
            return a;
        }
    }
    a = kvs_calloc(1, sizeof *a + size);
    *a = (struct answer){.kubelet = k,
                         .provider = provider,
                         .is_pending = true,
                         .provided.scope = KUBELET_FOR_IMAGE};
    memcpy(a->repository, repository, size);
    list_init(&a->waiters);
    list_push_back(&k->provider_answers, &a->node);
    loop_timer_init(k->loop, &a->expiry, answer_expire);
    a->owner = *owner;
    buf_init(owner);
    if (a->owner.len > 0) {
        references_request_token(p,
                                 kube_json_get_str(kube_json_get(provider, "tokenAttributes"),
                                                   "serviceAccountTokenAudience"),
                                 TOKEN_S, token_issued, a);
    } else if (!answer_run(a)) {
        answer_free(a);
        return NULL;
    }
    return a;
}

/* --- queries ---------------------------------------------------------------------------------- */

static struct kvs_view account_name(const struct pod *p)
{
    return kube_json_get_str(kube_json_get(pod_object(p), "spec"), "serviceAccountName");
}

bool providers_use_accounts(const struct kubelet *k)
{
    JSON_EACH(provider, k->options.providers) {
        if (kube_json_is_set(kube_json_get(provider, "tokenAttributes"))) {
            return true;
        }
    }
    return false;
}

yyjson_mut_val *providers_account(const struct pod *p)
{
    yyjson_mut_val *account = NULL;
    BUF(why);
    int err;

    err = references_object(p, REFERENCE_ACCOUNT, account_name(p), &account, &why);
    return err == 0 ? account : NULL;
}

/* False if the provider is not asked for this pod. */
static bool write_owner(const struct providers_query *q, yyjson_mut_val *provider, struct buf *to)
{
    yyjson_mut_val *token = kube_json_get(provider, "tokenAttributes");
    bool is_complete;

    if (!kube_json_is_set(token) || account_name(q->pod).len == 0) {
        return !kube_json_get_bool(token, "requireServiceAccount");
    }
    if (q->account == NULL) {
        log_warn(q->pod->kubelet->log, "cannot get the service account for a credential provider",
                 LOG_STR("pod", q->pod->worker->name));
        return false;
    }
    buf_append_view(to,
                    kube_meta_uid(is_for_one_token(provider) ? pod_object(q->pod) : q->account));
    is_complete = kubelet_provider_annotations(provider, q->account, to);
    buf_append_u8(to, 0);
    return is_complete;
}

static void query_continue(struct providers_query *q)
{
    yyjson_mut_val *provider;

    while (q->repository != NULL &&
           (provider = yyjson_mut_arr_get(q->pod->kubelet->options.providers, q->next++)) != NULL) {
        struct answer *a = NULL;
        BUF(owner);

        if (kubelet_provider_matches(provider, q->repository) && write_owner(q, provider, &owner)) {
            a = answer_for(q->pod, provider, q->repository, &owner);
        }

        if (a != NULL && a->is_pending) {
            list_push_back(&a->waiters, &q->node);
            return;
        }
        if (a != NULL) {
            query_take(q, a);
        }
    }
    q->done(q);
}

void providers_ask(struct pod *p,
                   const char *image,
                   struct providers_query *q,
                   void (*done)(struct providers_query *q))
{
    *q = (struct providers_query){.pod = p, .done = done};
    q->doc = p->kubelet->options.providers != NULL ? kube_json_new(kube_json_heap()) : NULL;
    if (q->doc != NULL) {
        ARENA(arena);

        q->repository =
            yyjson_mut_get_str(yyjson_mut_strcpy(q->doc, kubelet_repository(image, &arena)));
        q->of_node = yyjson_mut_obj(q->doc);
        q->of_account = yyjson_mut_obj(q->doc);
        q->account = yyjson_mut_val_mut_copy(q->doc, providers_account(p));
    }
    query_continue(q);
}

void providers_append(const struct providers_query *q,
                      struct arena *arena,
                      struct kubelet_credentials *to)
{
    size_t first = to->n;

    if (q->repository == NULL) {
        return;
    }
    kubelet_credentials_append(q->of_account, q->repository, arena, to);
    for (size_t i = first; i < to->n; i++) {
        to->items[i].account = q->account;
    }
    kubelet_credentials_append(q->of_node, q->repository, arena, to);
}

void providers_close(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->provider_answers)
    {
        struct answer *a = list_entry(it, struct answer, node);

        if (!a->is_pending) {
            answer_free(a);
        }
    }
}
