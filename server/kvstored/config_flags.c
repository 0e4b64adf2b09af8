/* etcd's flags, one a row: those of 3.4 to 3.6. Most of the names that began with "experimental-"
 * have lost that since, and both are taken. */
#include "config_flags.h"

#include <string.h>

#include "base/attr.h"

#define AT(field) offsetof(struct config, field)

static const struct config_row config_rows[] = {
    {"Member", "name", FLAG_STRING, AT(node.name), "default", "name of this member"},
    {NULL, "data-dir", FLAG_STRING, AT(node.data_dir), "${name}.etcd", "data directory"},
    {NULL, "wal-dir", FLAG_STRING, AT(node.wal_dir), "",
     "separate directory for the write-ahead log"},
    {NULL, "config-file", FLAG_STRING, AT(config_file), "",
     "YAML file with these settings; other flags and environment variables are then ignored"},
    {NULL, "snapshot-count", FLAG_U64, AT(node.snapshot_count), "10000",
     "log entries kept for slow followers; those further behind get a snapshot"},
    {NULL, "heartbeat-interval", FLAG_UINT, AT(node.heartbeat_ms), "100",
     "milliseconds between heartbeats of the leader"},
    {NULL, "election-timeout", FLAG_UINT, AT(node.election_ms), "1000",
     "milliseconds without a leader before an election"},
    {NULL, "initial-election-tick-advance", FLAG_BOOL, AT(node.initial_election_tick_advance),
     "true", "shorten the first election timeout after a start"},
    {NULL, "listen-peer-urls", FLAG_STRING, AT(node.listen_peer_urls), "http://localhost:2380",
     "URLs to listen on for other members"},
    {NULL, "listen-client-urls", FLAG_STRING, AT(node.listen_client_urls), "http://localhost:2379",
     "URLs to listen on for clients (gRPC and HTTP)"},
    {NULL, "listen-client-http-urls", FLAG_STRING, AT(node.listen_client_http_urls), "",
     "URLs to listen on for HTTP only; --listen-client-urls then serves only gRPC"},
    {NULL, "socket-reuse-port", FLAG_BOOL, AT(node.socket_reuse_port), "false",
     "share ports with other processes that allow it (SO_REUSEPORT)"},
    {NULL, "quota-backend-bytes", FLAG_I64, AT(node.quota_backend_bytes), "0",
     "database size in bytes that raises the NOSPACE alarm; 0: 2 GiB"},
    {NULL, "max-txn-ops", FLAG_U32, AT(node.max_txn_ops), "128",
     "maximum number of operations in a transaction"},
    {NULL, "max-request-bytes", FLAG_U32, AT(node.max_request_bytes), "1572864",
     "maximum size of a client request in bytes"},
    {NULL, "max-concurrent-streams", FLAG_U32, AT(node.max_concurrent_streams), "4294967295",
     "maximum number of open streams per client connection, and of JSON requests in total"},
    {NULL, "grpc-keepalive-min-time", FLAG_DURATION_MS, AT(node.grpc_keepalive_min_ms), "5s",
     "minimum interval between pings from a client"},
    {NULL, "grpc-keepalive-interval", FLAG_DURATION_MS, AT(node.grpc_keepalive_interval_ms), "2h",
     "interval between pings to a client; 0: no pings"},
    {NULL, "grpc-keepalive-timeout", FLAG_DURATION_MS, AT(node.grpc_keepalive_timeout_ms), "20s",
     "how long to wait for the response to a ping before closing the connection"},
    {NULL, "enable-grpc-gateway", FLAG_BOOL, AT(node.enable_grpc_gateway), "true",
     "also serve the API as JSON: POST /v3/..."},

    {"Clustering", "initial-advertise-peer-urls", FLAG_STRING, AT(node.initial_advertise_peer_urls),
     "http://localhost:2380", "peer URLs of this member to advertise to other members"},
    {NULL, "initial-cluster", FLAG_STRING, AT(node.initial_cluster),
     "default=http://localhost:2380", "initial members of the cluster: name=url,..."},
    {NULL, "initial-cluster-state", FLAG_STRING, AT(initial_cluster_state), "new",
     "'new', or 'existing' to join a running cluster"},
    {NULL, "initial-cluster-token", FLAG_STRING, AT(node.initial_cluster_token), "etcd-cluster",
     "unique token of the cluster, so that members of different clusters never mix"},
    {NULL, "join-urls", FLAG_STRING, AT(node.join_urls), "",
     "peer addresses of members through which to join a cluster; needs --join-secret-file"},
    {NULL, "voters", FLAG_U32, AT(node.voters), "0",
     "number of voters that the leader keeps, 3 or 5; 0: every member votes"},
    {NULL, "remove-absent-after", FLAG_DURATION_MS, AT(node.remove_absent_ms), "0s",
     "time after which the leader removes a member that does not answer; 0: never"},
    {NULL, "leave-on-stop", FLAG_BOOL, AT(node.leave_on_stop), "false",
     "leave the cluster on SIGTERM, if enough members stay; needs --join-urls"},
    {NULL, "advertise-client-urls", FLAG_STRING, AT(node.advertise_client_urls),
     "http://localhost:2379", "client URLs of this member to advertise to clients"},
    {NULL, "strict-reconfig-check", FLAG_BOOL, AT(node.strict_reconfig_check), "true",
     "reject membership changes that would lose quorum"},
    {NULL, "pre-vote", FLAG_BOOL, AT(node.pre_vote), "true",
     "run a pre-vote before each election, so that a returning member does not disrupt the "
     "cluster"},
    {NULL, "max-learners", FLAG_U32, AT(node.max_learners), "1",
     "maximum number of learners in the cluster"},
    {NULL, "experimental-max-learners", FLAG_U32, AT(node.max_learners), "1",
     "older name of --max-learners"},
    {NULL, "auto-compaction-mode", FLAG_STRING, AT(node.auto_compaction_mode), "periodic",
     "'periodic' or 'revision': how --auto-compaction-retention is interpreted"},
    {NULL, "auto-compaction-retention", FLAG_STRING, AT(node.auto_compaction_retention), "0",
     "history to keep: a duration such as '1h', or a number of revisions; 0: no automatic "
     "compaction"},
    {NULL, "force-new-cluster", FLAG_BOOL, AT(node.force_new_cluster), "false",
     "start a new one-member cluster from the existing data"},

    {NULL, "bootstrap-defrag-threshold-megabytes", FLAG_U32, AT(node.bootstrap_defrag_mb), "0",
     "defragment at startup if at least this many megabytes are free; 0: never"},
    {NULL, "experimental-bootstrap-defrag-threshold-megabytes", FLAG_U32,
     AT(node.bootstrap_defrag_mb), "0", "older name of --bootstrap-defrag-threshold-megabytes"},
    {NULL, "initial-corrupt-check", FLAG_BOOL, AT(node.initial_corrupt_check), "false",
     "compare data with the other members at startup, and exit if it differs"},
    {NULL, "experimental-initial-corrupt-check", FLAG_BOOL, AT(node.initial_corrupt_check), "false",
     "older name of --initial-corrupt-check"},
    {NULL, "corrupt-check-time", FLAG_DURATION_MS, AT(node.corrupt_check_ms), "0s",
     "interval at which the leader compares all members' data; 0: never"},
    {NULL, "experimental-corrupt-check-time", FLAG_DURATION_MS, AT(node.corrupt_check_ms), "0s",
     "older name of --corrupt-check-time"},
    {NULL, "scrub-interval", FLAG_DURATION_MS, AT(node.scrub_interval_ms), "24h",
     "interval between background integrity checks of the database file; 0: never"},
    {NULL, "feature-gates", FLAG_STRING, AT(feature_gates), "",
     "'InitialCorruptCheck=true' is the same as --initial-corrupt-check"},

    {"Security", "cert-file", FLAG_STRING, AT(node.client_tls.cert_file), "",
     "server certificate for clients"},
    {NULL, "key-file", FLAG_STRING, AT(node.client_tls.key_file), "", "key of --cert-file"},
    {NULL, "trusted-ca-file", FLAG_STRING, AT(node.client_tls.trusted_ca_file), "",
     "CA that signs client certificates; clients must present one"},
    {NULL, "client-cert-auth", FLAG_BOOL, AT(node.client_tls.client_cert_auth), "false",
     "require client certificates; without --trusted-ca-file, signed by a system CA"},
    {NULL, "client-crl-file", FLAG_STRING, AT(node.client_access.crl_file), "",
     "revocation list (CRL) for client certificates"},
    {NULL, "client-cert-allowed-cn", FLAG_STRING, AT(node.client_access.allowed_cn), "",
     "only accept client certificates with one of these common names: a,b"},
    {NULL, "client-cert-allowed-hostname", FLAG_STRING, AT(node.client_access.allowed_hostname), "",
     "only accept client certificates valid for one of these hosts: a,b"},
    {NULL, "auto-tls", FLAG_BOOL, AT(node.auto_tls.client), "false",
     "serve clients with a self-signed certificate if --cert-file is not given"},
    {NULL, "join-secret-file", FLAG_STRING, AT(join_secret_file), "",
     "file with a secret that all members share; replaces --initial-cluster and peer certificates"},
    {NULL, "peer-cert-file", FLAG_STRING, AT(node.peer_tls.cert_file), "",
     "certificate for connections between members"},
    {NULL, "peer-key-file", FLAG_STRING, AT(node.peer_tls.key_file), "", "key of --peer-cert-file"},
    {NULL, "peer-client-cert-file", FLAG_STRING, AT(node.peer_client_cert_file), "",
     "client certificate for connections to other members, if different from --peer-cert-file"},
    {NULL, "peer-client-key-file", FLAG_STRING, AT(node.peer_client_key_file), "",
     "key of --peer-client-cert-file"},
    {NULL, "peer-trusted-ca-file", FLAG_STRING, AT(node.peer_tls.trusted_ca_file), "",
     "CA that signs member certificates; members must present one"},
    {NULL, "peer-client-cert-auth", FLAG_BOOL, AT(node.peer_tls.client_cert_auth), "false",
     "require member certificates; without --peer-trusted-ca-file, signed by a system CA"},
    {NULL, "peer-crl-file", FLAG_STRING, AT(node.peer_access.crl_file), "",
     "revocation list (CRL) for member certificates"},
    {NULL, "peer-cert-allowed-cn", FLAG_STRING, AT(node.peer_access.allowed_cn), "",
     "only accept member certificates with one of these common names: a,b"},
    {NULL, "peer-cert-allowed-hostname", FLAG_STRING, AT(node.peer_access.allowed_hostname), "",
     "only accept member certificates valid for one of these hosts: a,b"},
    {NULL, "peer-skip-client-san-verification", FLAG_BOOL,
     AT(node.peer_access.skip_client_san_verification), "false",
     "accept a member's certificate even if it does not contain the member's address"},
    {NULL, "experimental-peer-skip-client-san-verification", FLAG_BOOL,
     AT(node.peer_access.skip_client_san_verification), "false",
     "older name of --peer-skip-client-san-verification"},
    {NULL, "peer-auto-tls", FLAG_BOOL, AT(node.auto_tls.peer), "false",
     "encrypt between members with self-signed certificates if --peer-cert-file is not given"},
    {NULL, "self-signed-cert-validity", FLAG_UINT, AT(node.auto_tls.years), "1",
     "validity of self-signed certificates in years"},
    {NULL, "cipher-suites", FLAG_STRING, AT(node.tls_limits.cipher_suites), "",
     "only use these TLS cipher suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,..."},
    {NULL, "tls-min-version", FLAG_STRING, AT(node.tls_limits.min_version), "TLS1.2",
     "minimum TLS version: TLS1.2 or TLS1.3"},
    {NULL, "tls-max-version", FLAG_STRING, AT(node.tls_limits.max_version), "",
     "maximum TLS version"},
    {NULL, "cors", FLAG_STRING, AT(node.cors), "*",
     "origins of web pages that may use the JSON gateway: https://a.example,..."},
    {NULL, "host-whitelist", FLAG_STRING, AT(node.host_whitelist), "*",
     "host names allowed in HTTP requests without TLS: a,b"},
    {NULL, "auth-token", FLAG_STRING, AT(node.auth_token), "simple",
     "type of authentication token: 'simple', or 'jwt,option=value,...'"},
    {NULL, "auth-token-ttl", FLAG_UINT, AT(node.auth_token_ttl_s), "300",
     "seconds after which an unused simple token expires"},
    {NULL, "bcrypt-cost", FLAG_UINT, AT(node.bcrypt_cost), "10",
     "bcrypt cost for password hashes, from 4 to 31; each step doubles the time"},

    {"Monitoring and logging", "listen-metrics-urls", FLAG_STRING, AT(node.listen_metrics_urls), "",
     "additional URLs to listen on for /metrics and /health"},
    {NULL, "metrics", FLAG_STRING, AT(metrics), "basic",
     "'extensive' adds histograms of gRPC call durations"},
    {NULL, "watch-progress-notify-interval", FLAG_DURATION_MS, AT(node.watch_progress_notify_ms),
     "10m", "interval between progress notifications to watchers"},
    {NULL, "experimental-watch-progress-notify-interval", FLAG_DURATION_MS,
     AT(node.watch_progress_notify_ms), "10m", "older name of --watch-progress-notify-interval"},
    {NULL, "log-level", FLAG_STRING, AT(log_level), "info",
     "debug, info, warn, error, panic or fatal"},
    {NULL, "debug", FLAG_BOOL, AT(debug), "false", "older form of --log-level=debug"},
    {NULL, "log-package-levels", FLAG_STRING, AT(node.log_package_levels), "",
     "log levels by etcd package name: raft=DEBUG,etcdserver=WARNING"},
    {NULL, "log-format", FLAG_STRING, AT(log_format), "json", "json or console"},
    {NULL, "log-outputs", FLAG_STRING, AT(log_outputs), "default",
     "log destinations: 'stdout', 'stderr' (the default) or files, separated by commas"},
    {NULL, "log-output", FLAG_STRING, AT(log_outputs), "default", "older name of --log-outputs"},
    {NULL, "enable-log-rotation", FLAG_BOOL, AT(log_rotation), "false",
     "rotate the log file named in --log-outputs"},
    {NULL, "log-rotation-config-json", FLAG_STRING, AT(log_rotation_json),
     CONFIG_LOG_ROTATION_DEFAULT,
     "maxsize in MB, maxage in days and maxbackups (0: no limit), localtime, compress"},
    {NULL, "check-files", FLAG_BOOL, AT(check_files), "false",
     "check the flags and the files that they name, change nothing, and exit"},
    {NULL, "version", FLAG_BOOL, AT(version), "false", "print the version and exit"},
    {NULL, "help", FLAG_BOOL, AT(help), "false", "print this text and exit"},
    {NULL, "h", FLAG_BOOL, AT(help), "false", "print this text and exit"},
};

/* Flags that scripts and kubeadm pass to etcd and that change nothing here. */
static const char *const without_effect[] = {
    "backend-batch-interval",
    "backend-batch-limit",
    "backend-bbolt-freelist-type",
    "client-cert-file",
    "client-key-file",
    "compact-hash-check-time",
    "compaction-batch-limit",
    "compaction-sleep-interval",
    "distributed-tracing-address",
    "distributed-tracing-instance-id",
    "distributed-tracing-sampling-rate",
    "distributed-tracing-service-name",
    "downgrade-check-time",
    "experimental-backend-bbolt-freelist-type",
    "experimental-compact-hash-check-time",
    "experimental-compaction-batch-limit",
    "experimental-compaction-sleep-interval",
    "experimental-distributed-tracing-address",
    "experimental-distributed-tracing-instance-id",
    "experimental-distributed-tracing-sampling-rate",
    "experimental-distributed-tracing-service-name",
    "experimental-downgrade-check-time",
    "experimental-snapshot-catchup-entries",
    "experimental-warning-apply-duration",
    "experimental-warning-unary-request-duration",
    "logger",
    "max-snapshots",
    "max-wals",
    "proxy-dial-timeout",
    "proxy-failure-wait",
    "proxy-read-timeout",
    "proxy-refresh-interval",
    "proxy-write-timeout",
    "raft-read-timeout",
    "raft-write-timeout",
    "snapshot-catchup-entries",
    "v2-deprecation",
    "warning-apply-duration",
    "warning-unary-request-duration",
};

static const char *const without_effect_bool[] = {
    "enable-pprof",
    "enable-v2",
    "experimental-compact-hash-check-enabled",
    "experimental-enable-lease-checkpoint",
    "experimental-enable-lease-checkpoint-persist",
    "experimental-memory-mlock",
    "experimental-stop-grpc-service-on-defrag",
    "experimental-txn-mode-write-with-shared-buffer",
    "memory-mlock",
    "socket-reuse-address",
};

/* Whoever sets these counts on them: any value but etcd's default stops the start. */
static const struct flag config_refused[] = {
#define MEMBERS "list the members in --initial-cluster"
#define TRACING "tracing is not implemented"
    {NULL, "proxy", FLAG_REFUSED, NULL, "off", "connect clients directly to the members"},
    {NULL, "discovery", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "discovery-fallback", FLAG_REFUSED, NULL, "proxy", MEMBERS},
    {NULL, "discovery-proxy", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "discovery-srv", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "discovery-srv-name", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "discovery-token", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "discovery-endpoints", FLAG_REFUSED, NULL, "", MEMBERS},
    {NULL, "enable-distributed-tracing", FLAG_REFUSED_BOOL, NULL, "false", TRACING},
    {NULL, "experimental-enable-distributed-tracing", FLAG_REFUSED_BOOL, NULL, "false", TRACING},
    {NULL, "experimental-enable-v2v3", FLAG_REFUSED, NULL, "", "the v2 API is not served"},
    {NULL, "unsafe-no-fsync", FLAG_REFUSED_BOOL, NULL, "false",
     "acknowledged writes are always on disk"},
#undef MEMBERS
#undef TRACING
};

_Static_assert(ARRAY_LEN(config_rows) + ARRAY_LEN(without_effect) + ARRAY_LEN(without_effect_bool) +
                       ARRAY_LEN(config_refused) <=
                   CONFIG_FLAGS_MAX,
               "the table has room for all flags");

static void table_add_without_effect(struct config_table *t,
                                     struct config *c,
                                     enum flag_type type,
                                     const char *const *names,
                                     size_t n)
{
    for (size_t i = 0; i < n; i++) {
        t->flags[t->n++] = (struct flag){
            NULL, names[i], type, &c->ignored, "", "accepted for compatibility; no effect",
        };
    }
}

void config_table_init(struct config_table *t, struct config *c)
{
    t->n = 0;
    for (size_t i = 0; i < ARRAY_LEN(config_rows); i++) {
        const struct config_row *r = &config_rows[i];

        t->flags[t->n++] = (struct flag){
            r->section, r->name, r->type, (char *)c + r->offset, r->default_text, r->help,
        };
    }
    t->flags[t->n].section = NULL;
    table_add_without_effect(t, c, FLAG_NO_EFFECT, without_effect, ARRAY_LEN(without_effect));
    t->flags[ARRAY_LEN(config_rows)].section = "Accepted without effect";
    table_add_without_effect(t, c, FLAG_NO_EFFECT_BOOL, without_effect_bool,
                             ARRAY_LEN(without_effect_bool));
    memcpy(&t->flags[t->n], config_refused, sizeof config_refused);
    t->n += ARRAY_LEN(config_refused);
}
