#include "kube/api/users/login.h"

#include "base/alloc.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/log.h"
#include "base/text_file.h"
#include "base/view.h"
#include "jws/token.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/file.h"
#include "kube/api/users/keys.h"
#include "kube/api/users/reviewer.h"
#include "kube/storage/client/kubeconfig.h"
#include "kube/access/external/reviews.h"

enum { CA_BYTES_MAX = 1 << 20, WEBHOOK_TIMEOUT_MS = 30000 };

struct api_login {
    struct kube_api *api;
    const char *issuer; /* the cluster's own */
    struct kube_login_options options;
    struct api_file file;
    struct login_config *config;  /* NULL: there are no issuers */
    struct api_keys **keys;       /* one for each of its issuers */
    struct api_reviewer *webhook; /* NULL: none */
};

/* --- the configuration ------------------------------------------------------------------------ */

static void keys_free_all(struct api_keys **keys, const struct login_config *config)
{
    for (size_t i = 0; keys != NULL && i < config->n_issuers; i++) {
        api_keys_free(keys[i]);
    }
    kvs_free(keys);
}

/* Takes `config` and replaces the previous one. On failure nothing changes. */
static int login_use(struct api_login *l, struct login_config *config, struct kvs_error *error)
{
    struct api_keys **keys = kvs_calloc(config->n_issuers + 1, sizeof(struct api_keys *));
    int err = keys == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < config->n_issuers; i++) {
        err = api_keys_new(l->api, &config->issuers[i], &keys[i], error);
    }
    if (err != 0) {
        keys_free_all(keys, config);
        login_config_free(config);
        return err;
    }
    keys_free_all(l->keys, l->config);
    login_config_free(l->config);
    l->keys = keys;
    l->config = config;
    return 0;
}

static int login_fail(int err, const char *file, const struct buf *why, struct kvs_error *error)
{
    return error_set(error, err, "%.80s%s%.*s", file == NULL ? "" : file, file == NULL ? "" : ": ",
                     (int)why->len, why->len == 0 ? "" : (const char *)why->data);
}

static int login_parse_flags(const struct kube_login_options *o,
                             const char *issuer,
                             struct login_config **ret_config,
                             struct kvs_error *error)
{
    struct login_flags flags = o->oidc;
    BUF(text);
    BUF(why);
    int err = 0;

    if (o->oidc_ca_file != NULL) {
        err = text_file_read(o->oidc_ca_file, CA_BYTES_MAX, &text, error);
        buf_append_u8(&text, 0);
        flags.ca_text = text.failed ? NULL : (const char *)text.data;
        err = err == 0 && text.failed ? KVS_E_NOMEM : err;
    }
    if (err == 0) {
        err = login_config_of_flags(&flags, issuer, ret_config, &why);
        err = err != 0 ? login_fail(err, NULL, &why, error) : 0;
    }
    return err;
}

/* An issuer must not be contacted directly because its network was left out by mistake. */
static int login_check_egress(const struct kube_login_options *o,
                              const struct kube_gates *gates,
                              const struct login_config *config,
                              struct buf *why)
{
    const enum kube_gate gate = KUBE_GATE_StructuredAuthenticationConfigurationEgressSelector;

    for (size_t i = 0; i < config->n_issuers; i++) {
        enum login_egress egress = config->issuers[i].egress;

        if (egress == LOGIN_EGRESS_NONE ||
            (kube_gates_is_on(gates, gate) && o->has_egress[egress])) {
            continue;
        }
        buf_printf(why, "jwt[%zu].issuer.egressSelectorType: ", i);
        if (kube_gates_is_on(gates, gate)) {
            buf_append_str(why, "--egress-selector-config-file does not name this network");
        } else {
            buf_printf(why, "the gate %s is off", kube_gate_name(gate));
        }
        return KVS_E_INVALID;
    }
    return 0;
}

/* `text` is the file's content, if there is a file. `ret_config` NULL: there are no issuers. */
static int login_parse(const struct kube_login_options *o,
                       const struct kube_gates *gates,
                       const char *issuer,
                       struct kvs_view text,
                       struct login_config **ret_config,
                       struct kvs_error *error)
{
    BUF(why);
    int err;

    *ret_config = NULL;
    if (o->config_file == NULL) {
        return o->oidc.issuer_url == NULL ? 0 : login_parse_flags(o, issuer, ret_config, error);
    }
    err = login_config_read(text, issuer, ret_config, &why);
    if (err == 0 && (err = login_check_egress(o, gates, *ret_config, &why)) != 0) {
        login_config_free(*ret_config);
        *ret_config = NULL;
    }
    return err != 0 ? login_fail(err, o->config_file, &why, error) : 0;
}

int api_login_check(const struct kube_login_options *o,
                    const struct kube_gates *gates,
                    const char *issuer,
                    struct kvs_error *error)
{
    struct login_config *config = NULL;
    struct kubeconfig webhook;
    BUF(text);
    int err = 0;

    if (o->config_file != NULL) {
        err = text_file_read(o->config_file, KUBE_JSON_BYTES_MAX, &text, error);
    }
    if (err == 0) {
        err = login_parse(o, gates, issuer, buf_view(&text), &config, error);
    }
    login_config_free(config);
    if (err == 0 && o->webhook_file != NULL) {
        err = kubeconfig_read(o->webhook_file, &webhook, error);
        if (err == 0) {
            kubeconfig_fini(&webhook);
        }
    }
    return err;
}

static int login_read(struct api_login *l, struct kvs_error *error)
{
    struct login_config *config;
    int err = login_parse(&l->options, kube_registry_gates(l->api->registry), l->issuer,
                          buf_view(&l->file.text), &config, error);

    return err != 0 || config == NULL ? err : login_use(l, config, error);
}

static void login_changed(struct api_file *f, struct kvs_error *unread)
{
    struct api_login *l = container_of(f, struct api_login, file);
    struct kvs_error error = {0};

    if (unread != NULL || login_read(l, &error) != 0) {
        log_error(l->api->log,
                  "cannot reload the authentication configuration; keeping the previous one",
                  LOG_STR("error", unread != NULL ? unread->msg : error.msg));
    } else {
        log_info(l->api->log, "reloaded the authentication configuration",
                 LOG_STR("file", f->path));
    }
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static uint32_t login_keep_ms(void *ctx, struct kvs_view answer)
{
    const struct api_login *l = ctx;

    (void)answer;
    return l->options.webhook_ttl_ms;
}

static int login_open(struct api_login *l, struct kvs_error *error)
{
    const struct api_reviewer_options webhook = {.kubeconfig = l->options.webhook_file,
                                                 .timeout_ms = WEBHOOK_TIMEOUT_MS,
                                                 .keep = login_keep_ms,
                                                 .ctx = l};
    int err = 0;

    if (l->options.config_file != NULL) {
        err = api_file_open(&l->file, l->api->loop, l->options.config_file, login_changed, error);
    }
    if (err == 0) {
        err = login_read(l, error);
    }
    if (err == 0 && l->options.webhook_file != NULL) {
        err = api_reviewer_new(l->api, &webhook, &l->webhook, error);
    }
    return err;
}

int api_login_new(struct kube_api *api,
                  const struct kube_api_options *options,
                  struct api_login **ret_login,
                  struct kvs_error *error)
{
    struct api_login *l = kvs_calloc(1, sizeof *l);
    int err;

    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->api = api;
    l->issuer = options->issuer;
    l->options = options->login;
    err = login_open(l, error);
    if (err != 0) {
        api_login_free(l);
        return err;
    }
    *ret_login = l;
    return 0;
}

void api_login_free(struct api_login *l)
{
    if (l != NULL) {
        api_file_close(&l->file);
        keys_free_all(l->keys, l->config);
        login_config_free(l->config);
        api_reviewer_free(l->webhook);
        kvs_free(l);
    }
}

void api_login_metrics(const struct api_login *l, struct buf *to)
{
    if (l->config == NULL || l->config->n_issuers == 0 ||
        !kube_gates_is_on(kube_registry_gates(l->api->registry),
                          KUBE_GATE_StructuredAuthenticationConfigurationJWKSMetrics)) {
        return;
    }
    for (enum api_keys_metric metric = 0; metric < API_KEYS_METRIC_COUNT; metric++) {
        api_keys_metric_head(metric, to);
        for (size_t i = 0; i < l->config->n_issuers; i++) {
            api_keys_metric_write(metric, l->config->issuers[i].url, api_keys_fetches(l->keys[i]),
                                  to);
        }
    }
}

/* --- tokens ----------------------------------------------------------------------------------- */

/* Every authenticated user is in this group. */
static int login_add_group(struct arena *arena, struct kube_user *user)
{
    struct kvs_view *groups;

    if (kube_user_in(user, KUBE_GROUP_AUTHENTICATED) || kube_user_in(user, KUBE_GROUP_ANYBODY) ||
        view_equal_str(user->name, KUBE_USER_ANONYMOUS)) {
        return 0;
    }
    groups = arena_calloc(arena, user->n_groups + 1, sizeof *groups);
    if (groups == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < user->n_groups; i++) {
        groups[i] = user->groups[i];
    }
    groups[user->n_groups++] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    user->groups = groups;
    return 0;
}

static const struct login_issuer *login_issuer(const struct api_login *l, struct kvs_view token)
{
    const struct login_issuer *issuer = NULL;
    BUF(payload);

    if (l->config == NULL || l->config->n_issuers == 0) {
        return NULL;
    }
    if (jws_peek(token, &payload) == 0) {
        issuer = login_find(l->config, buf_view(&payload));
    }
    return issuer;
}

static int login_by_issuer(struct api_call *c,
                           const struct login_issuer *issuer,
                           struct kvs_view token,
                           struct kube_user *ret_user,
                           struct buf *why)
{
    const struct api_login *l = c->api->auth->login;
    const struct clock *clock = clock_system();
    BUF(payload);
    int err;

    err = api_keys_verify(l->keys[issuer - l->config->issuers], c, token, &payload, why);
    if (err == 0) {
        err =
            login_user(issuer, buf_view(&payload),
                       (int64_t)(clock->wall_ns(clock->ctx) / 1000000000), c->arena, ret_user, why);
    }
    return err;
}

/* A webhook that returns no audiences has not checked them; its response counts for this
 * server's. */
static int login_by_webhook(struct api_call *c,
                            struct kvs_view token,
                            struct kube_token_audiences *audiences,
                            struct kube_user *ret_user,
                            struct buf *why)
{
    const struct api_login *l = c->api->auth->login;
    const struct kube_token_audiences *own = &c->api->auth->audiences;
    const struct kvs_view *asked = audiences->n == 0 ? own->at : audiences->at;
    struct review_token_answer answer;
    struct kvs_view text = {"", 0};
    struct buf question;
    int err;

    buf_init(&question);
    err = review_token_write(l->options.webhook_version, token, asked,
                             audiences->n == 0 ? own->n : audiences->n, &question);
    if (err == 0) {
        err = api_reviewer_ask(l->webhook, c, buf_view(&question), &text);
    }
    buf_fini(&question);
    if (err == KVS_E_UNAVAILABLE || err == KVS_E_MALFORMED) {
        buf_append_view(why, err == KVS_E_MALFORMED ? VIEW_LITERAL("the token is not valid text")
                                                    : text);
        return KVS_E_INVALID;
    }
    if (err == 0) {
        err = review_token_read(text, c->arena, &answer, why);
    }
    if (err == 0) {
        err = kube_token_audiences_meet(
            c->arena, own, answer.n_audiences == 0 ? own->at : answer.audiences,
            answer.n_audiences == 0 ? own->n : answer.n_audiences, audiences);
    }
    if (err == 0) {
        *ret_user = answer.user;
    }
    return err;
}

int api_login_token(struct api_call *c,
                    struct kvs_view token,
                    struct kube_token_audiences *audiences,
                    struct kube_user *ret_user,
                    struct buf *why)
{
    const struct api_login *l = c->api->auth->login;
    const struct login_issuer *issuer = login_issuer(l, token);
    const struct kube_token_audiences *own = &c->api->auth->audiences;
    int err = KVS_E_INVALID;

    if (issuer != NULL) {
        err = login_by_issuer(c, issuer, token, ret_user, why);
        if (err == 0) {
            err = kube_token_audiences_meet(c->arena, own, own->at, own->n, audiences);
        }
    }
    if (err == KVS_E_INVALID && l->webhook != NULL) {
        buf_append_str(why, why->len > 0 ? ", " : "");
        err = login_by_webhook(c, token, audiences, ret_user, why);
    }
    return err == 0 ? login_add_group(c->arena, ret_user) : err;
}

bool api_login_admits_anonymous(const struct api_call *c)
{
    const struct api_login *l = c->api->auth->login;

    return l->config != NULL && l->config->says_anonymous
               ? login_admits_anonymous(l->config, rpc_call_path(c->call))
               : !l->options.no_anonymous;
}
