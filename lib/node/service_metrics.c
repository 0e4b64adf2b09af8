#include "node/service_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "kvstore/node.h"
#include "base/metrics.h"
#include "node/node_audit.h"
#include "rpc/rpc_metrics.h"

#define METRICS_LABELS_MAX 256

static void metrics_server(struct buf *b, struct node *n, const struct replica_status *r)
{
    const struct node_config *config = node_config(n);
    struct node_stats *stats = node_stats(n);
    char labels[METRICS_LABELS_MAX];

    metrics_gauge(b, "etcd_server_has_leader", "1 if a leader is known.", r->core.leader != 0);
    metrics_gauge(b, "etcd_server_is_leader", "1 if this member is the leader.",
                  r->core.role == CORE_LEADER);
    metrics_gauge(b, "etcd_server_is_learner", "1 if this member is a learner.", r->is_learner);
    metrics_counter(b, "etcd_server_leader_changes_seen_total", "Leader changes seen.",
                    r->leader_changes);
    metrics_gauge(b, "kvstore_log_last_term", "Term of the last entry in the log.",
                  r->core.last_term);
    metrics_gauge(b, "kvstore_log_last_index", "Index of the last entry in the log.",
                  r->core.last_index);
    metrics_gauge(b, "etcd_server_proposals_committed_total", "Index of the last committed entry.",
                  r->core.commit);
    metrics_gauge(b, "etcd_server_proposals_applied_total", "Index of the last applied entry.",
                  mvcc_applied_index(node_mvcc(n)));
    metrics_gauge(b, "etcd_server_proposals_pending", "Proposals waiting to be applied.",
                  node_pending_writes(n));
    metrics_counter(b, "etcd_server_proposals_failed_total", "Proposals rejected or lost.",
                    stats->proposals_failed + r->proposals_dropped);
    metrics_counter(b, "etcd_server_read_indexes_failed_total",
                    "Linearizable reads that timed out.", stats->read_indexes_failed);
    metrics_counter(b, "etcd_server_heartbeat_send_failures_total",
                    "Heartbeats that this leader sent late.", stats->late_heartbeats);
    metrics_counter(b, "etcd_server_slow_apply_total",
                    "Batches of entries that were slow to apply.", stats->slow_applies);
    metrics_counter(b, "etcd_server_slow_read_indexes_total", "Slow linearizable reads.",
                    stats->read_indexes_failed);
    metrics_gauge(b, "kvstore_disk_stalled", "1 while a disk of this member is stalled.",
                  node_stalled(n) != NULL);
    metrics_counter(b, "kvstore_disk_stalls_total",
                    "Times that a disk of this member stalled for as long as an election takes.",
                    r->stalls);
    metrics_gauge(b, "etcd_server_quota_backend_bytes",
                  "Database size in bytes that raises the NOSPACE alarm.",
                  (uint64_t)config->quota_bytes);
    metrics_counter(b, "etcd_server_health_success", "Successful health checks.",
                    stats->health_success);
    metrics_counter(b, "etcd_server_health_failures", "Failed health checks.",
                    stats->health_failures);
    metrics_head(b, "etcd_server_version", "gauge", "Server version, as a label.");
    (void)snprintf(labels, sizeof labels, "server_version=\"%s\"", kvs_version());
    metrics_u64(b, "etcd_server_version", labels, 1);
    metrics_head(b, "etcd_cluster_version", "gauge", "Cluster version, as a label.");
    metrics_u64(b, "etcd_cluster_version", "cluster_version=\"3.6\"", 1);
    metrics_head(b, "etcd_server_id", "gauge", "Member ID, as a label.");
    (void)snprintf(labels, sizeof labels, "server_id=\"%" PRIx64 "\"", config->member_id);
    metrics_u64(b, "etcd_server_id", labels, 1);
}

static void metrics_store(struct buf *b, struct node *n)
{
    struct node_stats *stats = node_stats(n);
    struct mvcc_data_size size;
    struct backend_size file;
    struct watch_stats watch;
    size_t overlay_bytes;

    mvcc_get_data_size(node_mvcc(n), &size);
    mvcc_get_size(node_mvcc(n), &file, &overlay_bytes);
    watch_stats(node_watch_hub(n), &watch);
    metrics_gauge(b, "etcd_mvcc_db_total_size_in_bytes",
                  "Size of all revisions and free pages in bytes.", size.total_bytes);
    metrics_gauge(b, "etcd_mvcc_db_total_size_in_use_in_bytes", "Size of all revisions in bytes.",
                  size.in_use_bytes);
    metrics_gauge(b, "etcd_debugging_mvcc_db_total_size_in_bytes",
                  "Older name of etcd_mvcc_db_total_size_in_bytes.", size.total_bytes);
    metrics_gauge(b, "kvstore_file_bytes", "Database file size in bytes, indexes included.",
                  file.file_bytes);
    metrics_gauge(b, "kvstore_store_format", "Format version of the database file.",
                  mvcc_format(node_mvcc(n)));
    metrics_counter(b, "kvstore_scrub_passes_total",
                    "Background checks of the whole database file that found no damage.",
                    mvcc_figures(node_mvcc(n))->n_scrubs);
    if (node_key_count(n) >= 0) {
        metrics_gauge(b, "etcd_debugging_mvcc_keys_total", "Keys in the store.",
                      (uint64_t)node_key_count(n));
    }
    metrics_counter(b, "etcd_debugging_mvcc_db_compaction_keys_total",
                    "Revisions removed by compactions.", mvcc_figures(node_mvcc(n))->n_compacted);
    metrics_gauge(b, "etcd_debugging_auth_revision", "Revision of users and roles.",
                  auth_state(apply_auth_store(node_apply(n)))->revision);
    metrics_gauge(b, "kvstore_overlay_bytes",
                  "Bytes of applied writes not yet in the database file.", overlay_bytes);
    metrics_counter(b, "etcd_mvcc_put_total", "Puts applied.", stats->puts);
    metrics_counter(b, "etcd_mvcc_delete_total", "Deletions applied.", stats->deletes);
    metrics_counter(b, "etcd_mvcc_range_total", "Ranges answered.", stats->ranges);
    metrics_counter(b, "etcd_mvcc_txn_total", "Transactions applied.", stats->txns);
    metrics_gauge(b, "etcd_debugging_mvcc_current_revision", "Revision of the store.",
                  (uint64_t)mvcc_revision(node_mvcc(n)));
    metrics_gauge(b, "etcd_debugging_mvcc_compact_revision", "Revision of the last compaction.",
                  (uint64_t)mvcc_compact_revision(node_mvcc(n)));
    metrics_gauge(b, "etcd_debugging_mvcc_watch_stream_total", "Watch streams.", watch.n_streams);
    metrics_gauge(b, "etcd_debugging_mvcc_watcher_total", "Watches.", watch.n_watchers);
    metrics_gauge(b, "etcd_debugging_mvcc_slow_watcher_total", "Watches still reading history.",
                  watch.n_behind);
    metrics_counter(b, "etcd_debugging_mvcc_events_total", "Events sent to watches.",
                    watch.n_events_sent);
    metrics_counter(b, "etcd_debugging_lease_granted_total", "Leases granted.",
                    stats->leases_granted);
    metrics_counter(b, "etcd_debugging_lease_revoked_total", "Leases revoked.",
                    stats->leases_revoked);
    metrics_counter(b, "etcd_debugging_lease_renewed_total", "Leases renewed.",
                    stats->leases_renewed);
    metrics_counter(b, "etcd_debugging_server_lease_expired_total", "Leases expired.",
                    stats->leases_expired);
}

static void metrics_upkeep(struct buf *b, struct service *s, const struct replica_status *r)
{
    char labels[METRICS_LABELS_MAX];
    size_t n_alarms;
    const struct kvs_alarm *alarms = apply_alarms(node_apply(s->node), &n_alarms);

    metrics_head(b, "etcd_debugging_server_alarms", "gauge", "1 for each active alarm.");
    for (size_t i = 0; i < n_alarms; i++) {
        if (alarms[i].type == KVS_ALARM_NOSPACE || alarms[i].type == KVS_ALARM_CORRUPT) {
            (void)snprintf(labels, sizeof labels, "alarm_type=\"%s\",server_id=\"%" PRIx64 "\"",
                           alarms[i].type == KVS_ALARM_NOSPACE ? "NOSPACE" : "CORRUPT",
                           alarms[i].member_id);
            metrics_u64(b, "etcd_debugging_server_alarms", labels, 1);
        }
    }
    metrics_gauge(b, "etcd_disk_defrag_inflight", "1 during a defragmentation.",
                  node_is_shrinking(s->node));
    metrics_gauge(b, "etcd_server_snapshot_apply_in_progress_total",
                  "1 while this member takes over a snapshot of the leader.",
                  r->receiving_snapshot);
    metrics_head(b, "etcd_server_feature_enabled", "gauge", "1 if a feature gate is on.");
    metrics_u64(b, "etcd_server_feature_enabled", "name=\"InitialCorruptCheck\",stage=\"ALPHA\"",
                s->initial_corrupt_check);
}

static void metrics_log_histogram(struct buf *b,
                                  const char *name,
                                  const char *help,
                                  const struct log_histogram *h)
{
    struct metrics_histogram m = {.count = h->count, .sum_s = (double)h->sum_ns / 1e9};

    _Static_assert(LOG_BUCKETS == METRICS_BUCKETS + 1, "the same buckets");
    memcpy(m.counts, h->buckets, sizeof m.counts);
    metrics_histogram(b, name, help, &m);
}

static void metrics_disk(struct buf *b, const struct log_stats *log, const struct mvcc_figures *m)
{
    metrics_histogram(b, "etcd_disk_backend_commit_duration_seconds",
                      "Duration of database commits in seconds.", &m->commits);
    metrics_log_histogram(b, "etcd_disk_wal_fsync_duration_seconds",
                          "Duration of write-ahead log syncs in seconds.", &log->sync);
    metrics_log_histogram(b, "etcd_disk_wal_write_duration_seconds",
                          "Duration of write-ahead log writes in seconds.", &log->write);
    metrics_gauge(b, "etcd_disk_wal_write_bytes_total", "Bytes written to the write-ahead log.",
                  log->bytes);
}

static void metrics_peers(struct buf *b, const struct replica_status *r)
{
    static const struct {
        const char *name;
        const char *label;
        const char *help;
        size_t at;
    } rows[] = {
        {"etcd_network_peer_sent_bytes_total", "To", "Bytes sent to a member.",
         offsetof(struct transport_peer_stats, sent_bytes)},
        {"etcd_network_peer_received_bytes_total", "From", "Bytes received from a member.",
         offsetof(struct transport_peer_stats, received_bytes)},
        {"etcd_network_peer_sent_failures_total", "To",
         "Frames that could not be delivered to a member.",
         offsetof(struct transport_peer_stats, sent_failures)},
        {"etcd_network_peer_received_failures_total", "From",
         "Invalid frames received from a member.",
         offsetof(struct transport_peer_stats, received_failures)},
    };
    char labels[METRICS_LABELS_MAX];

    for (size_t row = 0; row < ARRAY_LEN(rows); row++) {
        metrics_head(b, rows[row].name, "counter", rows[row].help);
        for (size_t i = 0; i < r->n_peers; i++) {
            const char *net = (const char *)&r->peers[i].net;
            uint64_t value;

            memcpy(&value, net + rows[row].at, sizeof value);
            (void)snprintf(labels, sizeof labels, "%s=\"%" PRIx64 "\"", rows[row].label,
                           r->peers[i].id);
            metrics_u64(b, rows[row].name, labels, value);
        }
    }
}

static void metrics_connections(struct buf *b, uint64_t self, const struct replica_status *r)
{
    static const struct {
        const char *name;
        const char *type;
        const char *help;
    } rows[] = {
        {"etcd_network_active_peers", "gauge", "1 for each member that is connected."},
        {"etcd_network_known_peers", "gauge", "1 for each other member."},
        {"etcd_network_disconnected_peers_total", "counter", "Connections lost, by member."},
    };

    for (size_t row = 0; row < ARRAY_LEN(rows); row++) {
        metrics_head(b, rows[row].name, rows[row].type, rows[row].help);
        for (size_t i = 0; i < r->n_peers; i++) {
            const struct transport_peer_stats *net = &r->peers[i].net;
            const uint64_t values[] = {net->connected, 1, net->disconnects};
            char labels[METRICS_LABELS_MAX];

            if (r->peers[i].id != self) {
                (void)snprintf(labels, sizeof labels,
                               "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"", self,
                               r->peers[i].id);
                metrics_u64(b, rows[row].name, labels, values[row]);
            }
        }
    }
}

static void metrics_round_trips(struct buf *b, const struct replica_status *r)
{
    static const char name[] = "etcd_network_peer_round_trip_time_seconds";
    char labels[METRICS_LABELS_MAX];

    metrics_head(b, name, "histogram", "Round trips to other members in seconds.");
    for (size_t i = 0; i < r->n_peers; i++) {
        const struct transport_peer_stats *net = &r->peers[i].net;

        (void)snprintf(labels, sizeof labels, "To=\"%" PRIx64 "\"", r->peers[i].id);
        metrics_histogram_series(b, name, labels, 0.0001, net->rtt_buckets, TRANSPORT_RTT_BUCKETS,
                                 (double)net->rtt_sum_ns / 1e9);
    }
}

static void metrics_audit(struct buf *b, const struct node_audit_status *audit)
{
    metrics_gauge(b, "kvstore_digest_confirmed_index",
                  "Index of the last entry whose outcome a majority has confirmed.",
                  audit->confirmed_index);
    metrics_counter(b, "kvstore_digest_mismatches_total",
                    "Digests of other members that differed from this member's.",
                    audit->n_mismatches);
}

static void metrics_repairs(struct buf *b, const struct service *s, bool repairing)
{
    metrics_gauge(b, "kvstore_repairing", "1 while this member is down for a repair.", repairing);
    metrics_counter(
        b, "kvstore_repairs_total",
        "Times that this process replaced damaged data with a copy from another member.",
        s->n_repairs);
}

void service_metrics_write_repairing(const struct service *s, struct buf *b)
{
    metrics_gauge(b, "etcd_server_has_leader", "1 if a leader is known.", 0);
    metrics_repairs(b, s, true);
    metrics_process(b);
}

void service_metrics_write(struct service *s, struct buf *b)
{
    struct replica_status *status = kvs_calloc(1, sizeof *status);

    if (status == NULL) {
        b->failed = true;
        return;
    }
    replica_status(node_replica(s->node), status);
    metrics_server(b, s->node, status);
    metrics_store(b, s->node);
    metrics_repairs(b, s, false);
    metrics_audit(b, node_audit_status(s->node));
    metrics_disk(b, node_log_stats(s->node), mvcc_figures(node_mvcc(s->node)));
    metrics_peers(b, status);
    metrics_connections(b, node_config(s->node)->member_id, status);
    metrics_round_trips(b, status);
    metrics_upkeep(b, s, status);
    service_times_write(&s->times, b);
    rpc_metrics_write(b, s->rpc);
    if (s->extensive_metrics) {
        rpc_metrics_write_handling(b, s->rpc);
    }
    metrics_process(b);
    kvs_free(status);
}
