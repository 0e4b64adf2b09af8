#include "kube/storage/client/accounts.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/list.h"
#include "base/view.h"
#include "kube/storage/client/client_int.h"
#include "kube/storage/client/https_call.h"
#include "kube/object/json/json.h"

#define ACCOUNTS "/api/v1/namespaces/kube-system/serviceaccounts"

enum {
    UNAUTHORIZED = 401,
    NOT_FOUND = 404,
    CONFLICT = 409,
    TOKEN_S = 3600, /* the lowest maximum that a server can be configured with */
    RENEW_MS = TOKEN_S * 1000 / 2,
    TEXT_MAX = 512,
};

struct account {
    struct kube_client client;
    struct list node;
    struct kube_accounts *all;
    const char *name;
    char *token;          /* NULL: none */
    uint64_t renew_at_ms; /* of the loop */
    struct list waiting;  /* calls that wait for the token */
    struct kube_call ask;
    bool asking;
};

struct account_call {
    struct kube_call sent; /* its path and body are copies, stored after this struct */
    struct list node;
    struct account *account;
    struct kube_call *call;
};

struct kube_accounts {
    struct loop *loop;
    struct kube_https *asks;
    struct kube_https *https;
    const bool *closing;
    struct list accounts;
};

/* --- calls ------------------------------------------------------------------------------------ */

static void call_end(struct account_call *c, const struct kube_call *answer)
{
    struct kube_call *call = c->call;

    call->status = answer->status;
    call->code = answer->code;
    call->json = answer->json;
    call->revision = answer->revision;
    kvs_free(c);
    call->cb(call);
}

static void call_answered(struct kube_call *sent)
{
    struct account_call *c = container_of(sent, struct account_call, sent);

    if (sent->code == UNAUTHORIZED) {
        c->account->renew_at_ms = 0; /* the account was recreated, or the server's keys changed */
    }
    call_end(c, sent);
}

static int call_send(struct account_call *c)
{
    const struct account *a = c->account;

    return kube_https_call(a->all->https, a->all->closing, a->token, &c->sent);
}

static struct account_call *account_call_new(struct account *a, struct kube_call *call)
{
    struct account_call *c = kvs_calloc(1, sizeof *c + call->path.len + call->body.len);
    char *text;

    if (c == NULL) {
        return NULL;
    }
    text = (char *)(c + 1);
    c->account = a;
    c->call = call;
    c->sent = *call;
    c->sent.cb = call_answered;
    c->sent.path = view_make(text, call->path.len);
    c->sent.body = view_make(text + call->path.len, call->body.len);
    memcpy(text, call->path.data, call->path.len);
    if (call->body.len > 0) {
        memcpy(text + call->path.len, call->body.data, call->body.len);
    }
    return c;
}

/* --- the token -------------------------------------------------------------------------------- */

static int
account_post(struct account *a, void (*cb)(struct kube_call *c), const char *path, const char *body)
{
    a->ask = (struct kube_call){
        .cb = cb, .method = "POST", .path = view_str(path), .body = view_str(body)};
    return kube_https_call(a->all->asks, a->all->closing, NULL, &a->ask);
}

static int account_ask(struct account *a, void (*cb)(struct kube_call *c))
{
    char path[TEXT_MAX];
    char body[TEXT_MAX];

    (void)snprintf(path, sizeof path, ACCOUNTS "/%s/token", a->name);
    (void)snprintf(body, sizeof body,
                   "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"TokenRequest\","
                   "\"spec\":{\"expirationSeconds\":%d}}",
                   TOKEN_S);
    return account_post(a, cb, path, body);
}

static int account_make(struct account *a, void (*cb)(struct kube_call *c))
{
    char body[TEXT_MAX];

    (void)snprintf(body, sizeof body,
                   "{\"apiVersion\":\"v1\",\"kind\":\"ServiceAccount\","
                   "\"metadata\":{\"name\":\"%s\",\"namespace\":\"kube-system\"}}",
                   a->name);
    return account_post(a, cb, ACCOUNTS, body);
}

/* KVS_E_MALFORMED if the response has no token; KVS_E_NOMEM. */
static int account_take_token(struct account *a, struct kvs_view json)
{
    yyjson_doc *doc = yyjson_read_opts((char *)(uintptr_t)json.data, json.len, YYJSON_READ_NOFLAG,
                                       kube_json_heap(), NULL);
    const char *text = yyjson_get_str(yyjson_ptr_get(yyjson_doc_get_root(doc), "/status/token"));
    char *token = text != NULL ? kvs_strdup(text) : NULL;
    int err = text == NULL ? KVS_E_MALFORMED : KVS_E_NOMEM;

    yyjson_doc_free(doc);
    if (token == NULL) {
        return err;
    }
    kvs_free(a->token);
    a->token = token;
    a->renew_at_ms = loop_now_ms(a->all->loop) + RENEW_MS;
    return 0;
}

/* Sends the waiting calls, or ends them with `refusal`. */
static void account_release(struct account *a, const struct kube_call *refusal)
{
    struct list waiting;
    struct list *node;

    list_init(&waiting);
    list_splice_back(&waiting, &a->waiting);
    while ((node = list_pop_front(&waiting)) != NULL) {
        struct account_call *c = container_of(node, struct account_call, node);
        struct kube_call failed = {.status = refusal == NULL ? call_send(c) : 0};

        if (refusal != NULL) {
            call_end(c, refusal);
        } else if (failed.status != 0) {
            call_end(c, &failed);
        }
    }
}

static void account_end_ask(struct account *a, const struct kube_call *refusal)
{
    kvs_assert(a->asking);
    a->asking = false;
    account_release(a, refusal);
}

static void account_fail(struct account *a, int err)
{
    const struct kube_call failed = {.status = err};

    account_end_ask(a, &failed);
}

static void account_asked_again(struct kube_call *ask)
{
    struct account *a = container_of(ask, struct account, ask);
    const struct kube_call answer = *ask;
    int err;

    if (!kube_call_is_ok(&answer)) {
        account_end_ask(a, &answer);
    } else if ((err = account_take_token(a, answer.json)) != 0) {
        account_fail(a, err);
    } else {
        account_end_ask(a, NULL);
    }
}

static void account_made(struct kube_call *ask)
{
    struct account *a = container_of(ask, struct account, ask);
    const struct kube_call answer = *ask;
    int err;

    if (!kube_call_is_ok(&answer) && answer.code != CONFLICT) {
        account_end_ask(a, &answer);
        return;
    }
    err = account_ask(a, account_asked_again);
    if (err != 0) {
        account_fail(a, err);
    }
}

static void account_asked(struct kube_call *ask)
{
    struct account *a = container_of(ask, struct account, ask);
    int err;

    if (ask->code != NOT_FOUND) {
        account_asked_again(ask);
        return;
    }
    err = account_make(a, account_made);
    if (err != 0) {
        account_fail(a, err);
    }
}

static int account_call(struct kube_client *client, struct kube_call *call)
{
    struct account *a = container_of(client, struct account, client);
    struct account_call *c = *a->all->closing ? NULL : account_call_new(a, call);
    int err = 0;

    if (c == NULL) {
        return *a->all->closing ? KVS_E_CLOSED : KVS_E_NOMEM;
    }
    if (!a->asking && loop_now_ms(a->all->loop) < a->renew_at_ms) {
        err = call_send(c);
    } else {
        if (!a->asking) {
            err = account_ask(a, account_asked);
            a->asking = err == 0;
        }
        if (err == 0) {
            list_push_back(&a->waiting, &c->node);
        }
    }
    if (err != 0) {
        kvs_free(c);
    }
    return err;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static const struct kube_client_ops account_ops = {.call = account_call};

struct kube_client *kube_accounts_get(struct kube_accounts *all, const char *name)
{
    struct account *a;

    for (struct list *at = all->accounts.next; at != &all->accounts; at = at->next) {
        a = container_of(at, struct account, node);
        if (strcmp(a->name, name) == 0) {
            return &a->client;
        }
    }
    a = kvs_calloc(1, sizeof *a);
    if (a == NULL) {
        return NULL;
    }
    a->client.ops = &account_ops;
    a->all = all;
    a->name = name;
    list_init(&a->waiting);
    list_push_back(&all->accounts, &a->node);
    return &a->client;
}

int kube_accounts_open(const struct kube_client_https_options *options,
                       struct kube_https *asks,
                       const bool *closing,
                       struct kube_accounts **ret_accounts,
                       struct kvs_error *error)
{
    struct kube_accounts *all = kvs_calloc(1, sizeof *all);
    int err;

    if (all == NULL) {
        *error = (struct kvs_error){KVS_E_NOMEM, "out of memory"};
        return KVS_E_NOMEM;
    }
    all->loop = options->loop;
    all->asks = asks;
    all->closing = closing;
    list_init(&all->accounts);
    err = kube_https_open_anonymous(options->loop, options->log, options->kubeconfig,
                                    options->server, options->agent, &all->https, error);
    if (err != 0) {
        kvs_free(all);
        return err;
    }
    *ret_accounts = all;
    return 0;
}

void kube_accounts_close(struct kube_accounts *all)
{
    struct list *node;

    if (all == NULL) {
        return;
    }
    kube_https_close(all->https);
    while ((node = list_pop_front(&all->accounts)) != NULL) {
        struct account *a = container_of(node, struct account, node);

        kvs_free(a->token);
        kvs_free(a);
    }
    kvs_free(all);
}
