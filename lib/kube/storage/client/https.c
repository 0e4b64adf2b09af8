#include "kube/storage/client/https.h"

#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/view.h"
#include "kube/storage/client/kubeconfig.h"
#include "loop/tls_credentials.h"

enum {
    TOKEN_MS = 60 * 1000,
    FILES_MS = 5 * 1000,
    KEEPALIVE_MS = 30 * 1000,
    CONNECT_MS = 10 * 1000, /* after a restart, the server has all nodes in its queue */
    BACKOFF_MIN_MS = 50,
    ANSWER_BYTES_MAX = 1 << 30, /* of answers that are collected */
};

struct kube_https {
    struct log *log;
    struct kubeconfig config;
    struct tls_context *tls;
    struct rpc_client *rpc;
    char *agent;
    uint64_t n_failures; /* of connections */
    bool is_down;
    struct loop_timer token_timer;
    /* To read the kubeconfig again. */
    struct loop_timer files_timer;
    char *file;
    char *server; /* overrides the file's; NULL */
    bool anonymous;
    uint64_t pem_stamp;  /* of the files that it refers to, when they were loaded */
    uint64_t file_stamp; /* of those and itself, at the last check */
};

static void https_on_state(void *ctx, enum rpc_client_state state, const char *text)
{
    struct kube_https *https = ctx;

    if (state == RPC_CLIENT_READY) {
        https->is_down = false;
    } else if (state == RPC_CLIENT_BACKOFF && !rpc_client_reconnects_at_once(https->rpc)) {
        https->is_down = true;
        https->n_failures++;
        log_info(https->log, "cannot connect to the API server",
                 LOG_STR("server", https->config.server.host), LOG_STR("reason", text));
    }
}

void kube_https_set_backoff(struct kube_https *https, unsigned backoff_ms)
{
    rpc_client_set_backoff(https->rpc, backoff_ms);
}

uint64_t kube_https_epoch(const struct kube_https *https)
{
    return https->is_down ? 0 : 1 + https->n_failures;
}

/* What goes with every request. */
static int https_set_fields(struct kube_https *https, const char *token)
{
    struct rpc_metadata fields[3] = {{"user-agent", view_str(https->agent)},
                                     {"accept", VIEW_LITERAL("application/json")}};
    size_t n = 2;
    struct buf bearer;
    int err;

    buf_init(&bearer);
    if (token != NULL) {
        buf_printf(&bearer, "Bearer %s", token);
        fields[n++] = (struct rpc_metadata){"authorization", buf_view(&bearer)};
    }
    err = bearer.failed ? KVS_E_NOMEM : rpc_client_set_metadata(https->rpc, fields, n);
    buf_fini(&bearer);
    return err;
}

/* A token that cannot be read leaves the last one in use. */
static void https_renew_token(struct loop_timer *t)
{
    struct kube_https *https = container_of(t, struct kube_https, token_timer);
    struct kvs_error error;
    struct arena arena;
    const char *token;

    arena_init(&arena, 0);
    if (kubeconfig_read_token(https->config.token_file, &arena, &token, &error) != 0) {
        log_warn(https->log, "cannot read the token file", LOG_STR("reason", error.msg));
    } else if (https_set_fields(https, token) != 0) {
        log_warn(https->log, "out of memory for a new token");
    }
    arena_fini(&arena);
}

static int https_connect(struct kube_https *https, struct loop *l, bool is_lazy)
{
    struct rpc_client_options options = {.target = https->config.server,
                                         .tls = https->tls,
                                         .recv_message_max = ANSWER_BYTES_MAX,
                                         .connect_timeout_ms = CONNECT_MS,
                                         .backoff_min_ms = BACKOFF_MIN_MS,
                                         .keepalive_interval_ms = KEEPALIVE_MS,
                                         .lazy = is_lazy,
                                         .on_state = https_on_state,
                                         .ctx = https};
    int err = rpc_client_new(l, &options, &https->rpc);

    return err == 0 ? https_set_fields(https, https->config.token) : err;
}

static void https_forget_user(struct kubeconfig *config)
{
    struct tls_options *tls = &config->tls;

    config->token = config->token_file = NULL;
    tls->cert_file = tls->cert_text = tls->key_file = tls->key_text = NULL;
}

/* --- a changed kubeconfig --------------------------------------------------------------------- */

/* A number that changes when the file does. */
static uint64_t stamp_of(const char *file)
{
    struct stat st;

    if (file == NULL || stat(file, &st) != 0) {
        return 0;
    }
    return ((uint64_t)st.st_mtim.tv_sec * 1000000000 + (uint64_t)st.st_mtim.tv_nsec) * 31 +
           (uint64_t)st.st_ino * 1000003 + (uint64_t)st.st_size;
}

static uint64_t pem_stamp_of(const struct tls_options *tls)
{
    return (stamp_of(tls->cert_file) * 31 + stamp_of(tls->key_file)) * 31 + stamp_of(tls->ca_file);
}

static bool is_same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool is_same_server(const struct kubeconfig *a, const struct kubeconfig *b)
{
    return strcmp(a->server.host, b->server.host) == 0 && a->server.port == b->server.port &&
           a->server.tls == b->server.tls && strcmp(a->prefix, b->prefix) == 0 &&
           is_same_text(a->tls.server_name, b->tls.server_name) &&
           a->tls.insecure_skip_verify == b->tls.insecure_skip_verify;
}

static void https_follow_token(struct kube_https *https)
{
    if (https->config.token_file != NULL) {
        loop_timer_start_repeat(&https->token_timer, TOKEN_MS, TOKEN_MS);
    } else {
        loop_timer_stop(&https->token_timer);
    }
}

/* Swaps `next` with the configuration in use, unless there is an error. */
static int https_adopt(struct kube_https *https, struct kubeconfig *next, struct kvs_error *error)
{
    const struct kubeconfig before = https->config;
    uint64_t pem_stamp = pem_stamp_of(&next->tls);
    bool reconnect =
        https->tls != NULL && (pem_stamp != https->pem_stamp ||
                               !is_same_text(next->tls.cert_text, before.tls.cert_text) ||
                               !is_same_text(next->tls.ca_text, before.tls.ca_text));
    int err = 0;

    if (!is_same_server(next, &before)) {
        /* Its credentials may be those of another cluster. */
        *error = (struct kvs_error){KVS_E_INVALID, "another server requires a restart"};
        return KVS_E_INVALID;
    }
    if (reconnect) {
        err = tls_context_use_credentials(https->tls, &next->tls, error);
    }
    if (err == 0) {
        err = https_set_fields(https, next->token);
    }
    if (err != 0) {
        return err;
    }
    https->config = *next;
    *next = before;
    https->pem_stamp = pem_stamp;
    https_follow_token(https);
    if (reconnect) {
        log_info(https->log, "reconnecting with new certificates",
                 LOG_STR("kubeconfig", https->file));
        rpc_client_renew(https->rpc);
    }
    return 0;
}

/* A connection keeps the certificate that it was made with, even one that had expired by then. */
static void https_check_files(struct loop_timer *t)
{
    struct kube_https *https = container_of(t, struct kube_https, files_timer);
    uint64_t stamp = stamp_of(https->file) + pem_stamp_of(&https->config.tls);
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct kubeconfig next;
    int err;

    if (stamp == https->file_stamp) {
        return;
    }
    https->file_stamp = stamp;
    err = kubeconfig_read_for(https->file, https->server, &next, &error);
    if (err == 0) {
        if (https->anonymous) {
            https_forget_user(&next);
        }
        err = https_adopt(https, &next, &error);
        kubeconfig_fini(&next);
    }
    if (err != 0) {
        log_warn(https->log, "cannot use the changed kubeconfig; keeping the previous one",
                 LOG_STR("kubeconfig", https->file), LOG_STR("reason", error.msg));
    }
}

/* `stamp`: of the kubeconfig, from before it was read. */
static int https_follow_files(struct kube_https *https,
                              const char *kubeconfig,
                              const char *server,
                              uint64_t stamp)
{
    struct stat st;

    if (kubeconfig == NULL || stat(kubeconfig, &st) != 0 || !S_ISREG(st.st_mode)) {
        return 0; /* a pipe can be read only once */
    }
    https->file = kvs_strdup(kubeconfig);
    https->server = server != NULL ? kvs_strdup(server) : NULL;
    https->file_stamp = stamp + https->pem_stamp;
    loop_timer_start_repeat(&https->files_timer, FILES_MS, FILES_MS);
    return https->file == NULL || (server != NULL && https->server == NULL) ? KVS_E_NOMEM : 0;
}

/* --- open and close --------------------------------------------------------------------------- */

enum https_use { HTTPS_USUAL, HTTPS_ANONYMOUS, HTTPS_RARE };

static int https_init(struct kube_https *https,
                      struct loop *l,
                      const char *kubeconfig,
                      const char *server,
                      const char *agent,
                      enum https_use use,
                      struct kvs_error *error)
{
    uint64_t stamp = stamp_of(kubeconfig);
    int err = kubeconfig_read_for(kubeconfig, server, &https->config, error);

    loop_timer_init(l, &https->token_timer, https_renew_token);
    loop_timer_init(l, &https->files_timer, https_check_files);
    if (err != 0) {
        return err;
    }
    https->anonymous = use == HTTPS_ANONYMOUS;
    if (https->anonymous) {
        https_forget_user(&https->config);
    }
    https->pem_stamp = pem_stamp_of(&https->config.tls);
    if (https->config.server.tls) {
        err = tls_context_new_client(&https->config.tls, &https->tls, error);
        if (err != 0) {
            return err;
        }
    }
    https->agent = kvs_strdup(agent);
    err = https->agent == NULL ? KVS_E_NOMEM : https_connect(https, l, use == HTTPS_RARE);
    if (err == 0) {
        err = https_follow_files(https, kubeconfig, server, stamp);
    }
    if (err != 0) {
        *error = (struct kvs_error){.code = err};
        (void)strncpy(error->msg, kvs_strerror(err), sizeof error->msg - 1);
        return err;
    }
    https_follow_token(https);
    return 0;
}

static int https_open(struct loop *l,
                      struct log *log,
                      const char *kubeconfig,
                      const char *server,
                      const char *agent,
                      enum https_use use,
                      struct kube_https **ret_https,
                      struct kvs_error *error)
{
    struct kube_https *https = kvs_calloc(1, sizeof *https);
    int err;

    if (https == NULL) {
        *error = (struct kvs_error){KVS_E_NOMEM, "out of memory"};
        return KVS_E_NOMEM;
    }
    https->log = log;
    err = https_init(https, l, kubeconfig, server, agent, use, error);
    if (err != 0) {
        kube_https_close(https);
        return err;
    }
    *ret_https = https;
    return 0;
}

int kube_https_open(struct loop *l,
                    struct log *log,
                    const char *kubeconfig,
                    const char *agent,
                    struct kube_https **ret_https,
                    struct kvs_error *error)
{
    return https_open(l, log, kubeconfig, NULL, agent, HTTPS_USUAL, ret_https, error);
}

int kube_https_open_lazily(struct loop *l,
                           struct log *log,
                           const char *kubeconfig,
                           const char *agent,
                           struct kube_https **ret_https,
                           struct kvs_error *error)
{
    return https_open(l, log, kubeconfig, NULL, agent, HTTPS_RARE, ret_https, error);
}

int kube_https_open_at(struct loop *l,
                       struct log *log,
                       const char *kubeconfig,
                       const char *server,
                       const char *agent,
                       struct kube_https **ret_https,
                       struct kvs_error *error)
{
    return https_open(l, log, kubeconfig, server, agent, HTTPS_USUAL, ret_https, error);
}

int kube_https_open_anonymous(struct loop *l,
                              struct log *log,
                              const char *kubeconfig,
                              const char *server,
                              const char *agent,
                              struct kube_https **ret_https,
                              struct kvs_error *error)
{
    return https_open(l, log, kubeconfig, server, agent, HTTPS_ANONYMOUS, ret_https, error);
}

int kube_https_use_pair(struct kube_https *https, const char *file, struct kvs_error *error)
{
    int err = https->tls == NULL ? 0 : tls_context_use_pair(https->tls, file, error);

    if (err == 0) {
        loop_timer_stop(&https->files_timer);
        rpc_client_renew(https->rpc);
    }
    return err;
}

void kube_https_close(struct kube_https *https)
{
    if (https == NULL) {
        return;
    }
    loop_timer_stop(&https->token_timer);
    loop_timer_stop(&https->files_timer);
    rpc_client_free(https->rpc);
    tls_context_free(https->tls);
    kubeconfig_fini(&https->config);
    kvs_free(https->agent);
    kvs_free(https->file);
    kvs_free(https->server);
    kvs_free(https);
}

int kube_https_start(struct kube_https *https,
                     struct rpc_client_http *h,
                     const struct rpc_http_question *question)
{
    struct rpc_http_question prefixed = *question;
    struct buf path;
    int err;

    if (https->config.prefix[0] == '\0') {
        return rpc_client_http_start(https->rpc, h, question);
    }
    buf_init(&path);
    buf_append_str(&path, https->config.prefix);
    buf_append_view(&path, question->path);
    prefixed.path = buf_view(&path);
    err = path.failed ? KVS_E_NOMEM : rpc_client_http_start(https->rpc, h, &prefixed);
    buf_fini(&path);
    return err;
}
