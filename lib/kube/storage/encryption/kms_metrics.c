/* Names, labels and bounds are kube-apiserver's (apiserver_envelope_encryption_*). */
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "kube/storage/encryption/kms_int.h"

enum { LABELS_MAX = 512, HEX_MAX = 2 * KMS_DIGEST_BYTES + 1 };

#define NAME(x) "apiserver_envelope_encryption_" x

static const char *const method_names[KMS_METHOD_COUNT] = {
    [KMS_STATUS] = "Status", [KMS_ENCRYPT] = "Encrypt", [KMS_DECRYPT] = "Decrypt"};

/* --- counting --------------------------------------------------------------------------------- */

void kms_count_call(struct kms_counts *c, enum kms_method method, unsigned status, uint64_t ns)
{
    struct kms_times *t = &c->calls[method][status < RPC_STATUS_COUNT ? status : RPC_UNKNOWN];
    uint64_t bound_ns = 100000;
    size_t i = 0;

    while (i < KMS_BUCKETS && ns > bound_ns) {
        bound_ns *= 2;
        i++;
    }
    t->slots[i]++;
    t->count++;
    t->sum_s += (double)ns / 1e9;
}

/* Moves the key to the front, evicting the least recently used one if needed. */
static struct kms_key_use *count_key(struct kms_counts *c, struct kvs_view key_id)
{
    struct kms_key_use use = {0};
    size_t i = 0;

    if (EVP_Digest(key_id.data, key_id.len, use.digest, NULL, EVP_sha256(), NULL) != 1) {
        return NULL;
    }
    while (i < c->n_keys && memcmp(c->keys[i].digest, use.digest, sizeof use.digest) != 0) {
        i++;
    }
    if (i < c->n_keys) {
        use = c->keys[i];
    } else if (c->n_keys < KMS_KEY_IDS) {
        c->n_keys++;
    } else {
        i--;
    }
    memmove(&c->keys[1], &c->keys[0], i * sizeof c->keys[0]);
    c->keys[0] = use;
    return &c->keys[0];
}

static uint64_t count_now(void)
{
    const struct clock *clock = clock_system();

    return clock->wall_ns(clock->ctx);
}

void kms_count_key(struct kms_counts *c, struct kvs_view key_id, enum kms_way way)
{
    struct kms_key_use *use = count_key(c, key_id);

    if (use != NULL) {
        use->count[way]++;
        use->last_ns[way] = count_now();
    }
}

void kms_count_status(struct kms_counts *c, struct kvs_view key_id)
{
    struct kms_key_use *use = count_key(c, key_id);

    if (use != NULL) {
        use->told_ns = count_now();
    }
}

/* --- the page --------------------------------------------------------------------------------- */

static void
page_times(const struct seal_kms *k, enum kms_method method, unsigned status, struct buf *to)
{
    const struct kms_times *t = &k->counts.calls[method][status];
    char labels[LABELS_MAX];
    char with_bound[LABELS_MAX + 40];
    double bound_s = 0.0001;
    uint64_t sum = 0;

    if (t->count == 0) {
        return;
    }
    (void)snprintf(labels, sizeof labels,
                   "grpc_status_code=\"%s\",method_name=\"%s\",provider_name=\"%.300s\"",
                   rpc_status_name(status), method_names[method], k->name);
    for (size_t i = 0; i < KMS_BUCKETS; i++, bound_s *= 2) {
        sum += t->slots[i];
        (void)snprintf(with_bound, sizeof with_bound, "%s,le=\"%.10g\"", labels, bound_s);
        metrics_u64(to, NAME("kms_operations_latency_seconds_bucket"), with_bound, sum);
    }
    (void)snprintf(with_bound, sizeof with_bound, "%s,le=\"+Inf\"", labels);
    metrics_u64(to, NAME("kms_operations_latency_seconds_bucket"), with_bound, t->count);
    metrics_f64(to, NAME("kms_operations_latency_seconds_sum"), labels, t->sum_s);
    metrics_u64(to, NAME("kms_operations_latency_seconds_count"), labels, t->count);
}

static void page_calls(struct seal_kms *const *kms, size_t n, struct buf *to)
{
    metrics_head(to, NAME("kms_operations_latency_seconds"), "histogram",
                 "[ALPHA] KMS operation duration with gRPC error code status total.");
    for (size_t i = 0; i < n; i++) {
        for (unsigned method = 0; method < KMS_METHOD_COUNT; method++) {
            for (unsigned status = 0; status < RPC_STATUS_COUNT; status++) {
                page_times(kms[i], method, status, to);
            }
        }
    }
}

static void page_key_labels(
    const struct seal_kms *k, const struct kms_key_use *use, const char *way, char *to, size_t size)
{
    char hex[HEX_MAX];

    for (size_t i = 0; i < KMS_DIGEST_BYTES; i++) {
        (void)snprintf(hex + 2 * i, sizeof hex - 2 * i, "%02x", use->digest[i]);
    }
    (void)snprintf(to, size, "key_id_hash=\"sha256:%s\",provider_name=\"%.300s\"%s", hex, k->name,
                   way);
}

/* Writes one value per key: the time of the last use if `is_time`, else the number of uses. */
static void page_keys(struct seal_kms *const *kms, size_t n, bool is_time, struct buf *to)
{
    static const char *const ways[KMS_WAY_COUNT] = {
        [KMS_FROM_STORE] = ",transformation_type=\"from_storage\"",
        [KMS_TO_STORE] = ",transformation_type=\"to_storage\""};
    const char *name =
        is_time ? NAME("key_id_hash_last_timestamp_seconds") : NAME("key_id_hash_total");
    char labels[LABELS_MAX];

    for (size_t i = 0; i < n; i++) {
        for (size_t at = 0; at < kms[i]->counts.n_keys * KMS_WAY_COUNT; at++) {
            const struct kms_key_use *use = &kms[i]->counts.keys[at / KMS_WAY_COUNT];
            size_t way = at % KMS_WAY_COUNT;

            page_key_labels(kms[i], use, ways[way], labels, sizeof labels);
            if (use->count[way] > 0 && is_time) {
                metrics_f64(to, name, labels, (double)use->last_ns[way] / 1e9);
            } else if (use->count[way] > 0) {
                metrics_u64(to, name, labels, use->count[way]);
            }
        }
    }
}

static void page_told(struct seal_kms *const *kms, size_t n, struct buf *to)
{
    char labels[LABELS_MAX];

    for (size_t i = 0; i < n; i++) {
        for (size_t at = 0; at < kms[i]->counts.n_keys; at++) {
            const struct kms_key_use *use = &kms[i]->counts.keys[at];

            if (use->told_ns > 0) {
                page_key_labels(kms[i], use, "", labels, sizeof labels);
                metrics_f64(to, NAME("key_id_hash_status_last_timestamp_seconds"), labels,
                            (double)use->told_ns / 1e9);
            }
        }
    }
}

void seal_kms_metrics(struct seal_kms *const *kms, size_t n, struct buf *to)
{
    uint64_t misses = 0;

    if (n == 0) {
        return;
    }
    page_calls(kms, n, to);
    metrics_head(to, NAME("key_id_hash_total"), "counter",
                 "[ALPHA] Number of times a keyID is used split by transformation type and "
                 "provider.");
    page_keys(kms, n, false, to);
    metrics_head(to, NAME("key_id_hash_last_timestamp_seconds"), "gauge",
                 "[ALPHA] The last time in seconds when a keyID was used.");
    page_keys(kms, n, true, to);
    metrics_head(to, NAME("key_id_hash_status_last_timestamp_seconds"), "gauge",
                 "[ALPHA] The last time in seconds when a keyID was returned by the Status RPC "
                 "call.");
    page_told(kms, n, to);
    for (size_t i = 0; i < n; i++) {
        misses += kms[i]->counts.misses;
    }
    metrics_counter(to, "apiserver_storage_envelope_transformation_cache_misses_total",
                    "[ALPHA] Total number of cache misses while accessing key decryption key(KEK).",
                    misses);
}
