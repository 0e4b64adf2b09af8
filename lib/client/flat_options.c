/* The options of a node and of a client, by the names of their fields. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/nearest.h"
#include "client/flat_int.h"

enum option_type { OPTION_TEXT, OPTION_BOOL, OPTION_U32, OPTION_64, OPTION_LEVEL };
enum option_use { FOR_NODE, FOR_REMOTE, FOR_BOTH };

struct flat_option {
    const char *name;
    enum option_use use;
    enum option_type type;
    size_t offset; /* in struct kvs_db */
};

/* clang-format off */
#define AT(member)                                                                                 \
    _Generic(((struct kvs_db *)NULL)->member, const char *: OPTION_TEXT, bool: OPTION_BOOL,        \
             uint32_t: OPTION_U32, uint64_t: OPTION_64, int64_t: OPTION_64),                       \
    offsetof(struct kvs_db, member)
#define NODE(field)   {#field, FOR_NODE, AT(node_options.field)}
#define REMOTE(field) {#field, FOR_REMOTE, AT(client_options.field)}
/* clang-format on */

static const struct flat_option options[] = {
    {"call_timeout_ms", FOR_BOTH, AT(client_options.call_timeout_ms)},
    {"log_level", FOR_NODE, OPTION_LEVEL, offsetof(struct kvs_db, node_options.log_level)},
    NODE(name),
    NODE(data_dir),
    NODE(wal_dir),
    NODE(listen_client_urls),
    NODE(listen_peer_urls),
    NODE(listen_metrics_urls),
    NODE(advertise_client_urls),
    NODE(initial_advertise_peer_urls),
    NODE(initial_cluster),
    NODE(initial_cluster_token),
    NODE(initial_cluster_existing),
    NODE(force_new_cluster),
    NODE(strict_reconfig_check),
    NODE(heartbeat_ms),
    NODE(election_ms),
    NODE(snapshot_count),
    NODE(quota_backend_bytes),
    NODE(max_request_bytes),
    NODE(max_txn_ops),
    NODE(max_concurrent_streams),
    NODE(max_learners),
    NODE(watch_progress_notify_ms),
    NODE(grpc_keepalive_min_ms),
    NODE(grpc_keepalive_interval_ms),
    NODE(grpc_keepalive_timeout_ms),
    NODE(pre_vote),
    NODE(enable_grpc_gateway),
    NODE(initial_election_tick_advance),
    NODE(auto_compaction_mode),
    NODE(auto_compaction_retention),
    NODE(client_tls.cert_file),
    NODE(client_tls.key_file),
    NODE(client_tls.trusted_ca_file),
    NODE(client_tls.client_cert_auth),
    NODE(peer_tls.cert_file),
    NODE(peer_tls.key_file),
    NODE(peer_tls.trusted_ca_file),
    NODE(peer_tls.client_cert_auth),
    NODE(log_console),
    NODE(client_access.crl_file),
    NODE(client_access.allowed_cn),
    NODE(client_access.allowed_hostname),
    NODE(client_access.skip_client_san_verification),
    NODE(peer_access.crl_file),
    NODE(peer_access.allowed_cn),
    NODE(peer_access.allowed_hostname),
    NODE(peer_access.skip_client_san_verification),
    NODE(tls_limits.cipher_suites),
    NODE(tls_limits.min_version),
    NODE(tls_limits.max_version),
    NODE(auto_tls.client),
    NODE(auto_tls.peer),
    NODE(auto_tls.years),
    NODE(peer_client_cert_file),
    NODE(peer_client_key_file),
    NODE(listen_client_http_urls),
    NODE(socket_reuse_port),
    NODE(cors),
    NODE(host_whitelist),
    NODE(extensive_metrics),
    NODE(auth_token),
    NODE(bcrypt_cost),
    NODE(auth_token_ttl_s),
    NODE(initial_corrupt_check),
    NODE(corrupt_check_ms),
    NODE(log_package_levels),
    NODE(bootstrap_defrag_mb),
    NODE(scrub_interval_ms),
    NODE(join_urls),
    NODE(join_secret),
    NODE(voters),
    NODE(in_memory),
    NODE(history_revisions),
    NODE(remove_absent_ms),
    NODE(leave_on_stop),
    REMOTE(endpoints),
    REMOTE(tls.ca_file),
    REMOTE(tls.cert_file),
    REMOTE(tls.key_file),
    REMOTE(tls.server_name),
    REMOTE(tls.skip_verify),
    REMOTE(use_tls),
    REMOTE(dial_timeout_ms),
    REMOTE(keepalive_time_ms),
    REMOTE(keepalive_timeout_ms),
    REMOTE(send_max_bytes),
    REMOTE(recv_max_bytes),
    REMOTE(require_leader),
    REMOTE(user),
    REMOTE(password),
};

static bool option_is_named(const char *known, const char *name)
{
    for (; *known != '\0' && *name != '\0'; known++, name++) {
        if (*known != *name && (strchr("._", *known) == NULL || strchr("._-", *name) == NULL)) {
            return false;
        }
    }
    return *known == *name;
}

static bool option_number(const char *value, uint64_t max, uint64_t *ret_number)
{
    char *end;

    errno = 0;
    *ret_number = strtoull(value, &end, 10);
    return *value >= '0' && *value <= '9' && *end == '\0' && errno == 0 && *ret_number <= max;
}

/* Borrows `value`. NULL, or what it should have been; then the store will not open. */
static const char *option_assign(enum option_type type, void *to, const char *value)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    uint64_t number;

    switch (type) {
    case OPTION_TEXT:
        *(const char **)to = value;
        break;
    case OPTION_BOOL:
        *(bool *)to = strcmp(value, "true") == 0;
        return *(bool *)to || strcmp(value, "false") == 0 ? NULL : "true or false";
    case OPTION_U32:
        if (!option_number(value, UINT32_MAX, &number)) {
            return "a whole number from 0 to 2^32-1";
        }
        *(uint32_t *)to = (uint32_t)number;
        break;
    case OPTION_64:
        return option_number(value, INT64_MAX, to) ? NULL : "a whole number from 0 to 2^63-1";
    case OPTION_LEVEL:
        for (enum kvs_log_level level = KVS_LOG_DEBUG; level <= KVS_LOG_ERROR; level++) {
            if (strcmp(value, levels[level]) == 0) {
                *(enum kvs_log_level *)to = level;
                return NULL;
            }
        }
        return "debug, info, warn or error";
    }
    return NULL;
}

static int option_set(struct kvs_db *db, const struct flat_option *o, const char *value)
{
    const char *expected;
    const char *copy;

    if (db->client != NULL || value == NULL) {
        return error_set(&db->error, KVS_E_INVALID, "cannot set the option %s: %s", o->name,
                         value == NULL ? "the value is NULL" : "the store is open");
    }
    copy = arena_strndup(&db->arena, value, strlen(value));
    if (copy == NULL) {
        return client_error_set(&db->error, KVS_E_NOMEM, NULL);
    }
    expected = option_assign(o->type, (char *)db + o->offset, copy);
    if (expected != NULL) {
        return error_set(&db->error, KVS_E_INVALID, "the option %s must be %s, not \"%s\"", o->name,
                         expected, value);
    }
    if (o->use == FOR_NODE) {
        db->node_option = o->name;
    } else if (o->use == FOR_REMOTE) {
        db->remote_option = o->name;
    }
    return 0;
}

int kvs_db_set(struct kvs_db *db, const char *name, const char *value)
{
    struct nearest meant = {.word = name != NULL ? name : ""};

    if (db == NULL || db->error.code != 0) {
        return db == NULL ? KVS_E_NOMEM : db->error.code;
    }
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (option_is_named(options[i].name, meant.word)) {
            return option_set(db, &options[i], value);
        }
        nearest_try(&meant, options[i].name);
    }
    if (nearest_close(&meant) != NULL) {
        return error_set(&db->error, KVS_E_INVALID, "unknown option \"%s\"; did you mean %s?",
                         meant.word, meant.best);
    }
    return error_set(&db->error, KVS_E_INVALID, "unknown option \"%s\"", meant.word);
}
