/* The way up: what is started in which order.
 *
 *   loop, backend thread -> store -> log (recovered) -> identity -> transport -> node -> clients
 *
 *   <data-dir>/store   the LMDB environment
 *   <data-dir>/wal     the log, unless --wal-dir names another place */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "node/data_dir.h"
#include "node/kvs_node.h"
#include "node/node_level.h"
#include "node/repair_files.h"
#include "replica/log_thread.h"
#include "loop/stream.h"

#define OPEN_REQUEST_BYTES (10u * 1024 * 1024) /* above, a warning: as etcd */
#define OPEN_SMALL_GAP_MS  60000

/* --- disk --- */

/* With the directories above it. Nobody else needs to look inside. */
static int open_make_dir(struct kvs_node *k, const char *path, struct kvs_error *ret_error)
{
    char parent[KVS_NODE_PATH_MAX];
    struct stat st;

    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        size_t len = (size_t)(slash - path);

        memcpy(parent, path, len);
        parent[len] = '\0';
        (void)mkdir(parent, 0700); /* the last one tells */
    }
    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        return error_set(ret_error, KVS_E_IO, "cannot create directory %s: %s", path,
                         strerror(errno));
    }
    if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)) {
        return error_set(ret_error, KVS_E_IO, "%s is not a directory", path);
    }
    if ((st.st_mode & 077) != 0) {
        log_warn(k->log, "other users can access the data directory; mode 0700 is recommended",
                 LOG_STR("path", path));
    }
    return 0;
}

/* What was to become a member with data must not become one without, because it was killed. */
static int open_check_restored(const struct kvs_node_options *o,
                               const char *wal_dir,
                               struct kvs_error *ret_error)
{
    char path[KVS_NODE_PATH_MAX + 32];
    struct stat st;

    if (!path_format(path, sizeof path, "%s/" KVS_NODE_RESTORE_PART, o->data_dir)) {
        return error_errno(ret_error, path);
    }
    return wal_exists(disk_posix(), wal_dir) || stat(path, &st) != 0
               ? 0
               : error_set(ret_error, KVS_E_DAMAGED,
                           "%s: a snapshot restore was interrupted; run it again", path);
}

static int
open_paths_make(struct kvs_node *k, struct kvs_node_paths *p, struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    struct stat st;
    int len = snprintf(p->store, sizeof p->store, "%s/store", o->data_dir);
    int err;

    if (len < 0 || (size_t)len >= sizeof p->store) {
        return error_set(ret_error, KVS_E_INVALID, "the data directory's path is too long");
    }
    if (o->wal_dir != NULL && *o->wal_dir != '\0') {
        len = snprintf(p->wal, sizeof p->wal, "%s", o->wal_dir);
    } else {
        len = snprintf(p->wal, sizeof p->wal, "%s/wal", o->data_dir);
    }
    if (len < 0 || (size_t)len >= sizeof p->wal) {
        return error_set(ret_error, KVS_E_INVALID, "the log directory's path is too long");
    }
    err = stat(p->store, &st) == 0 || wal_exists(disk_posix(), p->wal)
              ? 0
              : kvs_node_take_over(o, k->log, ret_error);
    if (err == 0) {
        err = open_check_restored(o, p->wal, ret_error);
    }
    if (err == 0) {
        err = data_dir_check(k->log, o->data_dir, p->wal, ret_error);
    }
    k->made.data_dir = stat(o->data_dir, &st) != 0;
    k->made.wal_dir = stat(p->wal, &st) != 0;
    k->made.store = stat(p->store, &st) != 0;
    if (err == 0) {
        err = open_make_dir(k, o->data_dir, ret_error);
    }
    return err != 0 ? err : open_make_dir(k, p->wal, ret_error);
}

/* Before anything in the directory is touched: another process may be at work there. */
static int open_lock(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct disk *disk = disk_posix();
    char path[KVS_NODE_PATH_MAX];
    int len = snprintf(path, sizeof path, "%s/lock", k->options.data_dir);
    int err = len > 0 && (size_t)len < sizeof path ? disk->lock(disk->ctx, path, &k->lock)
                                                   : KVS_E_INVALID;

    if (err == KVS_E_LOCKED) {
        return error_set(ret_error, err,
                         "%s is in use by another process, or by a store that is open in this one",
                         k->options.data_dir);
    }
    return err == 0 ? 0 : error_set(ret_error, err, "cannot lock %s: %s", path, kvs_strerror(err));
}

static int open_store(struct kvs_node *k, const char *dir, struct kvs_error *ret_error)
{
    struct mvcc_options options;

    mvcc_options_init(&options);
    options.dir = dir;
    options.device = backend_thread_device(k->backend);
    options.small_gap_ms = OPEN_SMALL_GAP_MS;
    options.verify = k->options.initial_corrupt_check;
    options.scrub_interval_ms = k->options.scrub_interval_ms;
    /* Unless it founds a cluster alone, it does not know yet what the other members can read. */
    options.new_format = k->cluster.n_members == 1 ? MVCC_FORMAT_OWN : MVCC_FORMAT_FIRST;
    options.hash_seed = k->seed;
    options.clock = loop_clock(k->loop);
    options.progress = kvs_node_store_progress;
    options.progress_ctx = k;
    return mvcc_open(&options, &k->store, ret_error);
}

/* --- parts --- */

/* Nobody can show a certificate there, though it was meant. */
static void open_warn_plain(struct kvs_node *k,
                            const struct net_addr *addresses,
                            size_t n,
                            const struct kvs_tls_files *files,
                            const char *message)
{
    for (size_t i = 0; i < n; i++) {
        char url[NET_TEXT_MAX];

        if (!addresses[i].tls && (files->client_cert_auth || files->trusted_ca_file != NULL)) {
            log_warn(k->log, message, LOG_STR("url", net_addr_url(&addresses[i], url)));
        }
    }
}

static void open_share_ports(const struct kvs_node *k, struct net_addr *addresses, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        addresses[i].shared = k->options.socket_reuse_port;
    }
}

static int open_transport(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct net_addr listen[KVS_NODE_LISTENERS_MAX];
    struct peer_transport_options options = {
        .loop = k->loop,
        .cluster_id = k->cluster_id,
        .member_id = k->member_id,
        .log = k->log,
        .seed = k->seed,
        .listen = listen,
        .server_tls = k->peer_server_tls,
        .client_tls = k->peer_client_tls,
        .check_address = !k->options.peer_access.skip_client_san_verification,
        .describe = kvs_node_describe,
        .hash = kvs_node_tell_hash,
        .copy = kvs_node_donate,
        .join = k->options.join_secret != NULL ? kvs_node_admit : NULL,
        .locate = kvs_node_tell_place,
        .link = kvs_node_peer_link,
        .ctx = k,
    };
    int err = kvs_node_addresses(k->options.listen_peer_urls, listen, &options.n_listen, ret_error);

    open_share_ports(k, listen, options.n_listen);
    if (err == 0) {
        open_warn_plain(k, listen, options.n_listen, &k->options.peer_tls,
                        "scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client "
                        "cert auth for this URL");
    }
    return err != 0 ? err : peer_transport_new(&options, &k->transport, ret_error);
}

static int open_node(struct kvs_node *k, const char *store_dir, struct kvs_error *ret_error)
{
    struct mvcc *store = k->store;
    struct node_config config;
    struct node_env env = {
        .clock = loop_clock(k->loop),
        .seed = k->seed ^ k->member_id,
        .log = k->log,
        .backend_device = backend_thread_device(k->backend),
        .log_device = k->log_device,
        .transport = peer_transport_base(k->transport),
    };
    int err = kvs_node_config(k, store_dir, &config, ret_error);

    if (err != 0) {
        return err;
    }
    kvs_node_env(k, &env);
    k->store = NULL; /* the node's now */
    return node_new(&config, &env, store, &k->node);
}

/* --- clients --- */

/* http and https at one address are one port that serves both. */
static size_t open_join_schemes(struct net_addr *addresses, size_t n)
{
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        size_t same = 0;

        while (same < kept && (addresses[same].port != addresses[i].port ||
                               addresses[i].port == 0 || addresses[same].tls == addresses[i].tls ||
                               strcmp(addresses[same].host, addresses[i].host) != 0)) {
            same++;
        }
        if (same < kept) {
            addresses[same].tls = true;
            addresses[same].clear_too = true;
        } else {
            addresses[kept++] = addresses[i];
        }
    }
    return kept;
}

static void open_drop_cb(void *ctx, struct stream *s)
{
    (void)ctx;
    stream_close(s);
}

static int open_try_port(struct kvs_node *k,
                         const struct net_addr *address,
                         struct tls_context *tls,
                         struct kvs_error *ret_error)
{
    struct listener *listener = NULL;
    int err = stream_listen(k->loop, address, tls, NULL, open_drop_cb, NULL, &listener, ret_error);

    listener_close(listener);
    return err;
}

/* Without `rpc`, it only finds out whether it could. */
static int open_listen(struct kvs_node *k,
                       struct rpc_server *rpc,
                       const char *urls,
                       unsigned flags,
                       unsigned tag,
                       struct kvs_error *ret_error)
{
    struct net_addr addresses[KVS_NODE_LISTENERS_MAX];
    size_t n = 0;
    int err = kvs_node_addresses(urls, addresses, &n, ret_error);

    if (err == 0 && rpc != NULL && tag != SERVICE_METRICS_PORT) {
        open_warn_plain(k, addresses, n, &k->options.client_tls,
                        "scheme is HTTP while --client-cert-auth is enabled; ignoring client cert "
                        "auth for this URL");
    }
    n = open_join_schemes(addresses, n);
    open_share_ports(k, addresses, n);
    for (size_t i = 0; i < n && err == 0; i++) {
        struct tls_context *tls = addresses[i].tls ? k->client_tls : NULL;
        char url[NET_TEXT_MAX];
        uint16_t port = 0;

        if (addresses[i].tls && tls == NULL) {
            return error_set(ret_error, KVS_E_INVALID,
                             "client TLS key/cert (--cert-file, --key-file) must be provided "
                             "for %s secure url %s, or --auto-tls",
                             tag == SERVICE_METRICS_PORT ? "metrics" : "client",
                             net_addr_url(&addresses[i], url));
        }
        if (rpc == NULL) {
            err = open_try_port(k, &addresses[i], tls, ret_error);
            continue;
        }
        /* gRPC clients would send their share of writes to a stand-in, and not repeat them. */
        err = rpc_listen(rpc, &addresses[i], tls, rpc == k->rpc ? flags : RPC_LISTEN_HTTP1, tag,
                         &port, ret_error);
        if (err == 0 && k->client_port == 0) {
            k->client_port = port;
        }
        if (err == 0 && rpc == k->rpc && (tls == NULL || addresses[i].clear_too)) {
            log_info(k->log, "serving client traffic insecurely; this is strongly discouraged!");
        }
    }
    return err;
}

bool kvs_node_has_ports(const struct kvs_node_options *o)
{
    return o->listen_client_urls != NULL || o->listen_client_http_urls != NULL ||
           o->listen_metrics_urls != NULL;
}

int kvs_node_listen(struct kvs_node *k, struct rpc_server *rpc, struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    int err = open_listen(k, rpc, o->listen_client_urls,
                          o->listen_client_http_urls == NULL ? RPC_LISTEN_ALL : RPC_LISTEN_GRPC, 0,
                          ret_error);

    if (err == 0) {
        err = open_listen(k, rpc, o->listen_client_http_urls, RPC_LISTEN_HTTP, 0, ret_error);
    }
    if (err == 0) {
        err = open_listen(k, rpc, o->listen_metrics_urls, RPC_LISTEN_HTTP, SERVICE_METRICS_PORT,
                          ret_error);
    }
    return err;
}

static int open_clients(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    const struct rpc_limits limits = {
        .recv_message_max = (size_t)o->max_request_bytes + 512 * 1024,
        .http_body_max = (size_t)o->max_request_bytes / 3 * 4 + 512 * 1024, /* base64 */
        .streams_max = o->max_concurrent_streams,
        .json_calls_max = o->max_concurrent_streams, /* etcd has one for all of them */
        .ping_min_interval_ms = o->grpc_keepalive_min_ms,
        .ping_interval_ms = o->grpc_keepalive_interval_ms,
        .ping_timeout_ms = o->grpc_keepalive_timeout_ms,
        .times_calls = o->extensive_metrics,
    };
    int err;

    if (o->max_request_bytes > OPEN_REQUEST_BYTES) {
        log_warn(k->log, "exceeded recommended request limit",
                 LOG_U64("max-request-bytes", o->max_request_bytes),
                 LOG_U64("recommended-request-bytes", OPEN_REQUEST_BYTES));
    }
    if (!kvs_node_has_ports(o)) {
        return 0;
    }
    err = rpc_server_new(k->loop, &limits, k->log, &k->rpc);
    if (err == 0) {
        err = service_init(&k->service, k->node, k->loop, k->rpc);
        k->service.origins = o->cors;
        k->service.hosts = o->host_whitelist;
        k->service.initial_corrupt_check = o->initial_corrupt_check;
        k->service.extensive_metrics = o->extensive_metrics;
        k->service.n_repairs = k->n_repairs;
    }
    kvs_node_standin_close(k);
    return err != 0 ? err : kvs_node_listen(k, k->rpc, ret_error);
}

/* --- order --- */

static int open_start(struct kvs_node *k, struct kvs_node_log *log, bool new_cluster)
{
    int err = new_cluster ? kvs_node_found_store(k) : 0;

    if (err == 0) {
        err = node_levels_open(k->node);
    }
    if (err == 0 && k->cluster.n_members > 0 && !new_cluster) {
        err = kvs_node_join_peers(k);
    }
    return err != 0 ? err : node_start(k->node, &log->state);
}

static int open_log_thread(struct kvs_node *k, struct kvs_node_log *log)
{
    int err = log_thread_start(log->wal, loop_clock(k->loop), kvs_node_wake_log, k, &k->log_device);

    if (err == 0) {
        log->wal = NULL; /* the thread's now */
    }
    return err;
}

/* From a recovered log on. */
/* The log's entries must not be applied to another cluster's state. */
static int
open_check_cluster(struct kvs_node *k, const char *store_dir, struct kvs_error *ret_error)
{
    uint64_t id = apply_cluster_id(node_apply(k->node));

    if (id == 0 || id == k->cluster_id) {
        return 0;
    }
    return error_set(ret_error, KVS_E_DAMAGED,
                     "the store belongs to cluster %" PRIx64 ", but the log to %" PRIx64 ": %s", id,
                     k->cluster_id, store_dir);
}

static int open_running(struct kvs_node *k,
                        struct kvs_node_log *log,
                        const char *store_dir,
                        struct kvs_error *ret_error)
{
    /* Nothing stored, and the log is empty or has only been reset: the cluster is (still) to be
     * made. */
    bool has_founded = k->options.join_secret != NULL && log->found.last_index == 1;
    bool new_cluster = mvcc_applied_index(k->store) == 0 &&
                       (!k->options.initial_cluster_existing || has_founded) &&
                       log->found.last_index <= 1;
    int err = 0;

    if (new_cluster && k->cluster.n_members == 0) {
        err = kvs_node_identify_new(k, ret_error);
    }
    if (err == 0 && new_cluster && log->found.last_index == 0) {
        err = kvs_node_found_log(log, k->cluster.n_members);
    }
    if (err == 0) {
        err = open_transport(k, ret_error);
    }
    if (err == 0) {
        err = open_log_thread(k, log);
    }
    if (err == 0) {
        err = open_node(k, store_dir, ret_error);
    }
    if (err == 0) {
        err = open_check_cluster(k, store_dir, ret_error);
    }
    if (err == 0) {
        err = kvs_node_secret_check_members(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_locate_begin(k, ret_error);
    }
    if (err == 0 && k->options.initial_corrupt_check && !new_cluster && k->cluster.n_members == 0) {
        err = kvs_node_compare_first(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_take_stopped(k, ret_error);
    }
    if (err == 0) {
        kvs_node_begin_turns(k);
        err = open_start(k, log, new_cluster);
    }
    return err;
}

/* The options that older programs lack, and that only the node's copy is sure to have. */
static int open_options(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct kvs_node_options *o = &k->options;
    int err;

    if (o->voters != 0 && o->voters != 3 && o->voters != 5) {
        return error_set(ret_error, KVS_E_INVALID, "--voters must be 3, 5, or 0 for all members");
    }
    if (o->remove_absent_ms != 0 && o->remove_absent_ms < 3 * o->election_ms) {
        return error_set(ret_error, KVS_E_INVALID,
                         "--remove-absent-after must be at least three election timeouts (%ums)",
                         3 * o->election_ms);
    }
    if (o->in_memory && (o->data_dir != NULL || o->wal_dir != NULL)) {
        return error_set(ret_error, KVS_E_INVALID, "in_memory excludes data_dir and wal_dir");
    }
    if (!o->in_memory && o->data_dir == NULL) {
        return error_set(ret_error, KVS_E_INVALID, "no data directory given");
    }
    err = kvs_node_secret_options(o, &k->arena, ret_error);
    if (err == 0 && o->in_memory) {
        err = memory_dir_create(&k->memory, ret_error);
        o->data_dir = k->memory.path;
    }
    return err;
}

/* A start that is bound to fail must not found a cluster or join one first. */
static int open_rehearse(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct net_addr peers[KVS_NODE_LISTENERS_MAX];
    struct node_config config;
    size_t n = 0;
    int err = kvs_node_addresses(k->options.listen_peer_urls, peers, &n, ret_error);

    open_share_ports(k, peers, n);
    for (size_t i = 0; i < n && err == 0; i++) {
        peers[i].tls = false;
        err = open_try_port(k, &peers[i], NULL, ret_error);
    }
    if (err == 0) {
        err = kvs_node_config(k, k->paths.store, &config, ret_error);
    }
    return err != 0 ? err : kvs_node_listen(k, NULL, ret_error);
}

/* What lasts as long as the handle. */
static int open_once(struct kvs_node *k, struct kvs_error *ret_error)
{
    int err = open_options(k, ret_error);

    if (err == 0) {
        err = kvs_node_new_loop(k);
    }
    if (err == 0) {
        err = open_paths_make(k, &k->paths, ret_error);
    }
    if (err == 0) {
        err = open_lock(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_forget_rest(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_load_tls(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_load_jwt(k, ret_error);
    }
    if (err == 0) {
        err = kvs_node_advertised(k, ret_error);
    }
    if (err == 0 && !wal_exists(disk_posix(), k->paths.wal)) {
        err = open_rehearse(k, ret_error);
    }
    return err != 0 ? err : kvs_node_identify(k, k->paths.wal, ret_error);
}

static int open_enter(struct kvs_node *k, struct kvs_node_log *log, struct kvs_error *ret_error)
{
    int err = kvs_node_enter(k, ret_error);

    return err != 0 ? err : kvs_node_open_log(k, k->paths.wal, log, ret_error);
}

/* A newcomer that was killed before its first entry knows no member, and may be at another address
 * than the members know. It has acknowledged nothing, so it starts again. */
static int
open_enter_again(struct kvs_node *k, struct kvs_node_log *log, struct kvs_error *ret_error)
{
    int err = wal_close(log->wal);

    replica_state_fini(&log->state);
    *log = (struct kvs_node_log){0};
    err = err != 0 ? err : kvs_node_forget_log(k, ret_error);
    return err != 0 ? err : open_enter(k, log, ret_error);
}

static int open_all(struct kvs_node *k, struct kvs_node_log *log, struct kvs_error *ret_error)
{
    int err = k->lock == NULL ? open_once(k, ret_error) : 0;

    if (err == 0) {
        err = repair_files_recover(&k->paths, ret_error);
    }
    if (err == 0) {
        err = kvs_node_check_diverged(k, ret_error);
    }
    if (err == 0 && k->store == NULL) { /* it stays open between attempts to join */
        err = open_store(k, k->paths.store, ret_error);
    }
    if (err == 0) {
        err = open_enter(k, log, ret_error);
    }
    if (err == 0 && k->options.join_urls != NULL && k->cluster.n_members == 0 &&
        log->found.last_index == 0) {
        err = open_enter_again(k, log, ret_error);
    }
    if (err == 0 && k->options.force_new_cluster && mvcc_stored_index(k->store) > 0) {
        err = kvs_node_go_alone(k, k->paths.wal, log, ret_error);
    }
    return err != 0 ? err : open_running(k, log, k->paths.store, ret_error);
}

static int open_failed(struct kvs_node *k, int err, const char *text, struct kvs_error *ret_error)
{
    if (err == KVS_E_DAMAGED && k->lock != NULL) {
        (void)error_set(&k->damage, err, "%s", text);
    }
    if (k->loop != NULL) {
        kvs_node_begin_stop(k, err);
        if (!k->down) {
            loop_run(k->loop); /* the rest of stopping takes turns */
        }
    }
    return k->damage.code != 0 ? kvs_node_plan_repair(k, ret_error)
                               : error_set(ret_error, err, "%s", text);
}

int kvs_node_bring_up(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct kvs_node_log log = {0};
    struct kvs_error error = {0};
    int err = open_all(k, &log, &error);

    if (err == KVS_E_AGAIN && k->join_attempts > 0) {
        return 0;
    }
    if (err == 0) {
        err = open_clients(k, &error);
    }
    replica_state_fini(&log.state);
    if (log.wal != NULL) {
        (void)wal_close(log.wal); /* the first error is the one to report */
    }
    if (err != 0) {
        return open_failed(k, err, error.msg[0] != '\0' ? error.msg : kvs_strerror(err), ret_error);
    }
    k->local_closed = false;
    kvs_node_begin_ticks(k);
    log_info(k->log, "started", LOG_STR("name", k->options.name),
             LOG_HEX("local-member-id", k->member_id), LOG_HEX("cluster-id", k->cluster_id));
    return 0;
}
