#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/text_file.h"
#include "base/view.h"
#include "config_file.h"
#include "config_flags.h"

enum { BCRYPT_COST_LEAST = 4, BCRYPT_COST_MOST = 31, SECRET_FILE_BYTES_MAX = 4096 };

static const char default_client_urls[] = "http://localhost:2379";
static const char default_peer_urls[] = "http://localhost:2380";

/* Kubernetes makes variables of the services' names, too: ETCD_CLIENT_SERVICE_HOST is harmless. */
static const char *const config_guarded[] = {"CLIENT_CERT",      "CLIENT_CRL", "PEER_CERT",
                                             "PEER_CLIENT_CERT", "PEER_CRL",   "PEER_TRUST",
                                             "TRUSTED_CA",       NULL};

/* --- checks ----------------------------------------------------------------------------------- */

static int config_apply_log(struct config *c, struct kvs_error *ret_error)
{
    static const char *const levels[] = {"debug", "info", "warn", "error", "panic", "fatal"};

    if (c->debug) {
        c->log_level = levels[0];
    }
    for (unsigned i = 0; i < ARRAY_LEN(levels); i++) {
        if (strcmp(c->log_level, levels[i]) == 0) {
            c->node.log_level = i < KVS_LOG_ERROR ? (enum kvs_log_level)i : KVS_LOG_ERROR;
            c->node.log_console = strcmp(c->log_format, "console") == 0;
            if (!c->node.log_console && strcmp(c->log_format, "json") != 0) {
                return error_set(ret_error, KVS_E_INVALID, "unknown log format \"%s\"",
                                 c->log_format);
            }
            return 0;
        }
    }
    return error_set(ret_error, KVS_E_INVALID, "unrecognized level: \"%s\"", c->log_level);
}

static int config_apply_auth(const struct config *c, struct kvs_error *ret_error)
{
    size_t len = strcspn(c->node.auth_token, ",");

    if (strcmp(c->node.auth_token, "simple") != 0 &&
        (len != strlen("jwt") || strncmp(c->node.auth_token, "jwt", len) != 0)) {
        return error_set(ret_error, KVS_E_INVALID,
                         "unknown --auth-token \"%s\": use 'simple' or 'jwt,...'",
                         c->node.auth_token);
    }
    if (c->node.bcrypt_cost < BCRYPT_COST_LEAST || c->node.bcrypt_cost > BCRYPT_COST_MOST) {
        return error_set(ret_error, KVS_E_INVALID, "--bcrypt-cost must be between %d and %d",
                         BCRYPT_COST_LEAST, BCRYPT_COST_MOST);
    }
    return 0;
}

static int config_apply_member(struct config *c, struct kvs_error *ret_error)
{
    struct kvs_node_options *o = &c->node;
    int len;

    if (o->data_dir == NULL || *o->data_dir == '\0') {
        len = snprintf(c->data_dir, sizeof c->data_dir, "%s.etcd", o->name);
        if (len < 0 || (size_t)len >= sizeof c->data_dir) {
            return error_set(ret_error, KVS_E_INVALID, "the name is too long");
        }
        o->data_dir = c->data_dir;
    }
    if (strcmp(c->initial_cluster_state, "existing") == 0) {
        o->initial_cluster_existing = true;
    } else if (strcmp(c->initial_cluster_state, "new") != 0) {
        return error_set(ret_error, KVS_E_INVALID, "unknown initial-cluster-state \"%s\"",
                         c->initial_cluster_state);
    }
    return 0;
}

static int config_apply_secret(struct config *c, struct kvs_error *ret_error)
{
    struct kvs_view secret;
    BUF(text);
    int err;

    if (c->join_secret_file == NULL || *c->join_secret_file == '\0') {
        return 0;
    }
    err = text_file_read(c->join_secret_file, SECRET_FILE_BYTES_MAX, &text, ret_error);
    if (err != 0) {
        return err;
    }
    secret = view_trim_space(buf_view(&text));
    if (secret.len == 0 || memchr(secret.data, '\0', secret.len) != NULL) {
        return error_set(ret_error, KVS_E_INVALID, "%s: the join secret is empty or not text",
                         c->join_secret_file);
    }
    if (c->node.listen_peer_urls == default_peer_urls) {
        c->node.listen_peer_urls += strlen("http://");
    }
    c->node.join_secret = arena_strndup(&c->texts, secret.data, secret.len);
    return c->node.join_secret != NULL ? 0 : error_set(ret_error, KVS_E_NOMEM, "out of memory");
}

static int config_apply_urls(struct kvs_node_options *o, struct kvs_error *ret_error)
{
    if (o->listen_client_urls != default_client_urls && o->advertise_client_urls == NULL) {
        return error_set(ret_error, KVS_E_INVALID,
                         "--advertise-client-urls is required when --listen-client-urls is set "
                         "explicitly");
    }
    if (o->advertise_client_urls == NULL) {
        o->advertise_client_urls = default_client_urls;
    }
    if (o->initial_advertise_peer_urls == NULL && o->join_secret == NULL) {
        o->initial_advertise_peer_urls = default_peer_urls;
    }
    return 0;
}

/* "Name=true,Name=false". Of etcd's gates, one means something here. */
static int config_apply_gates(struct config *c,
                              flags_warn_fn warn,
                              void *warn_ctx,
                              struct kvs_error *ret_error)
{
    static const char check[] = "InitialCorruptCheck";
    const char *rest = c->feature_gates;
    struct kvs_view gate;

    while (rest != NULL && view_next_item(&rest, &gate)) {
        const char *at = gate.data;
        const char *equals = memchr(at, '=', gate.len);
        size_t name_len = equals != NULL ? (size_t)(equals - at) : gate.len;
        struct kvs_view value =
            equals != NULL ? view_make(equals + 1, gate.len - name_len - 1) : (struct kvs_view){0};
        bool on = view_equal(value, view_str("true"));

        if (!on && !view_equal(value, view_str("false"))) {
            return error_set(ret_error, KVS_E_INVALID,
                             "--feature-gates: %.*s must be true or false", (int)name_len, at);
        }
        if (view_equal(view_make(at, name_len), view_str(check))) {
            c->node.initial_corrupt_check = on;
        } else if (on && warn != NULL) {
            warn(warn_ctx, "feature-gates", "accepted, but only InitialCorruptCheck has an effect");
        }
    }
    return 0;
}

static int config_apply(struct config *c, struct kvs_error *ret_error)
{
    int err = config_apply_secret(c, ret_error);

    if (err == 0) {
        err = config_apply_urls(&c->node, ret_error);
    }
    if (err == 0) {
        err = config_apply_member(c, ret_error);
    }
    if (err == 0) {
        err = config_apply_auth(c, ret_error);
    }
    if (err == 0 && strcmp(c->metrics, "basic") != 0 && strcmp(c->metrics, "extensive") != 0) {
        err = error_set(ret_error, KVS_E_INVALID, "unknown --metrics \"%s\"", c->metrics);
    }
    c->node.extensive_metrics = strcmp(c->metrics, "extensive") == 0;
    return err != 0 ? err : config_apply_log(c, ret_error);
}

/* --- where it is said ------------------------------------------------------------------------- */

static void config_init(struct config *c)
{
    *c = (struct config){.initial_cluster_state = "new",
                         .metrics = "basic",
                         .log_level = "info",
                         .log_format = "json",
                         .log_outputs = "default",
                         .log_rotation_json = CONFIG_LOG_ROTATION_DEFAULT};
    kvs_node_options_init(&c->node);
    c->node.auth_token = "simple";
    c->node.bcrypt_cost = 10;
    arena_init(&c->texts, 0);
    c->node.data_dir = NULL;
    c->node.listen_client_urls = default_client_urls;
    c->node.listen_peer_urls = default_peer_urls;
}

/* A file that is named replaces whatever else is said. */
static int
config_read(struct config *c, struct flags *f, int argc, char **argv, struct kvs_error *ret_error)
{
    struct flags first = *f; /* only finds out where the settings are */
    int err;

    first.quiet = true;
    err = flags_parse_command_line(&first, argc, argv, ret_error);
    const char *file = c->config_file;
    bool check_files = c->check_files;

    if (err != 0 || c->version || c->help) {
        return err;
    }
    if (file == NULL || *file == '\0') {
        file = getenv("ETCD_CONFIG_FILE");
    }
    config_init(c);
    err = file != NULL && *file != '\0' ? config_file_load(file, f, &c->texts, ret_error)
                                        : flags_parse(f, argc, argv, ret_error);
    c->check_files |= check_files; /* No file may turn a check into a start. */
    return err;
}

int config_load(struct config *c,
                int argc,
                char **argv,
                flags_warn_fn warn,
                void *warn_ctx,
                struct kvs_error *ret_error)
{
    struct config_table t;
    struct flags f = {.table = t.flags,
                      .env_prefix = "ETCD_",
                      .guarded = config_guarded,
                      .guarded_section = "Security"};
    int err;

    config_init(c);
    config_table_init(&t, c);
    f.n = t.n;
    f.warn = warn;
    f.warn_ctx = warn_ctx;
    err = config_read(c, &f, argc, argv, ret_error);
    if (err != 0 || c->version || c->help) {
        return err;
    }
    err = config_apply_gates(c, warn, warn_ctx, ret_error);
    return err != 0 ? err : config_apply(c, ret_error);
}

void config_fini(struct config *c)
{
    arena_fini(&c->texts);
}

void config_usage(struct config *c)
{
    struct config_table t;
    struct flags f = {.table = t.flags, .env_prefix = "ETCD_"};

    (void)printf("Usage:\n\n  kvstored [flags]\n      Start a store node.\n\n"
                 "  kvstored --config-file FILE\n      The same with settings from a file.\n");
    config_table_init(&t, c);
    f.n = t.n;
    flags_print(&f);
}
