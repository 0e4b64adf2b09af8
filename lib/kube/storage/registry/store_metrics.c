#include "kube/storage/registry/store_metrics.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/metrics_family.h"
#include "base/view.h"
#include "kube/object/schema/resource.h"

static const double seconds[] = {0.005, 0.025, 0.05, 0.1,  0.2,  0.4,  0.6, 0.8,
                                 1.0,   1.25,  1.5,  2.0,  3.0,  4.0,  5.0, 6.0,
                                 8.0,   10.0,  15.0, 20.0, 30.0, 45.0, 60.0};
static const struct metrics_spec durations = {
    "etcd_request_duration_seconds", "[ALPHA] Latency of requests to the store in seconds.",
    seconds, ARRAY_LEN(seconds)};

struct kube_store_meter {
    size_t prefix_len;
    struct metrics_family durations;
};

/* A request in progress. */
struct timed {
    struct kube_store_message message;
    struct kube_store *store;
    uint64_t begun_ns;
    uint64_t ended_ns;
    kvs_range_cb range_cb;
    kvs_txn_cb txn_cb;
    void *ctx;
    char labels[METRICS_VALUE_BYTES + 64];
};

struct kube_store_meter *kube_store_meter_new(void)
{
    return kvs_calloc(1, sizeof(struct kube_store_meter));
}

void kube_store_meter_free(struct kube_store_meter *m)
{
    if (m != NULL) {
        metrics_family_fini(&m->durations);
        kvs_free(m);
    }
}

void kube_store_meter_set_prefix(struct kube_store_meter *m, size_t len)
{
    m->prefix_len = len;
}

void kube_store_meter_forget(struct kube_store_meter *m, const char *type)
{
    char label[METRICS_VALUE_BYTES];

    (void)snprintf(label, sizeof label, ",type=\"%s\"", type);
    metrics_family_forget(&m->durations, label);
}

void kube_store_meter_write(struct kube_store_meter *m, struct buf *to)
{
    metrics_family_write(&m->durations, &durations, to);
}

/* --- labels ----------------------------------------------------------------------------------- */

/* Writes "deployments.apps"; nothing for a key of no resource. `key` is without the prefix. Custom
 * resources are under GROUP/PLURAL/, and only their first segment has a dot. */
static char *put_type(char *to, struct kvs_view key)
{
    char text[METRICS_VALUE_BYTES];
    char *plural;
    char *end;

    (void)metrics_label_value(key, text);
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);
        size_t len = r->storage != NULL && r->storage[0] == text[0] ? strlen(r->storage) : 0;

        if (len > 0 && strncmp(text, r->storage, len) == 0 && text[len] == '/') {
            return stpcpy(stpcpy(stpcpy(to, r->plural), r->group[0] != '\0' ? "." : ""), r->group);
        }
    }
    plural = strchr(text, '/');
    end = plural != NULL ? strchr(plural + 1, '/') : NULL;
    if (end == NULL || memchr(text, '.', (size_t)(plural - text)) == NULL) {
        return to;
    }
    *plural = *end = '\0';
    return stpcpy(stpcpy(stpcpy(to, plural + 1), "."), text);
}

/* --- requests --------------------------------------------------------------------------------- */

static struct timed *timed_new(struct kube_store *s, const char *operation, struct kvs_view key)
{
    struct kube_store_meter *m = kube_store_meter(s);
    struct timed *t = kvs_malloc(sizeof *t);
    char *at;

    if (t == NULL) {
        return NULL;
    }
    t->store = s;
    t->begun_ns = clock_ns(clock_system());
    at = stpcpy(stpcpy(stpcpy(t->labels, "operation=\""), operation), "\",type=\"");
    if (key.len > m->prefix_len) {
        at = put_type(at,
                      view_make((const char *)key.data + m->prefix_len, key.len - m->prefix_len));
    }
    (void)stpcpy(at, "\"");
    return t;
}

static void timed_deliver(struct kube_store_message *m)
{
    struct timed *t = container_of(m, struct timed, message);

    metrics_family_add(&kube_store_meter(t->store)->durations, &durations, t->labels,
                       (double)(t->ended_ns - t->begun_ns) / 1e9);
    kvs_free(t);
}

/* On the client's thread. Moves `t` to the loop. */
static void timed_end(struct timed *t)
{
    t->ended_ns = clock_ns(clock_system());
    t->message.deliver = timed_deliver;
    kube_store_post(t->store, &t->message);
}

static void range_ended(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct timed *t = ctx;

    t->range_cb(t->ctx, error, resp);
    timed_end(t);
}

int kube_store_range(struct kube_store *s,
                     const struct kvs_range_req *req,
                     kvs_range_cb cb,
                     void *ctx)
{
    struct timed *t = timed_new(s, req->range_end.len > 0 ? "list" : "get", req->key);
    int err = KVS_E_NOMEM;

    if (t != NULL) {
        t->range_cb = cb;
        t->ctx = ctx;
        err = kvs_range(kube_store_client(s), req, NULL, range_ended, t);
    }
    if (err != 0) {
        kvs_free(t);
    }
    return err;
}

static void txn_ended(void *ctx, const struct kvs_error *error, const struct kvs_txn_resp *resp)
{
    struct timed *t = ctx;

    t->txn_cb(t->ctx, error, resp);
    timed_end(t);
}

int kube_store_txn(struct kube_store *s,
                   const char *operation,
                   struct kvs_view key,
                   const struct kvs_txn_req *req,
                   kvs_txn_cb cb,
                   void *ctx)
{
    struct timed *t = timed_new(s, operation, key);
    int err = KVS_E_NOMEM;

    if (t != NULL) {
        t->txn_cb = cb;
        t->ctx = ctx;
        err = kvs_txn(kube_store_client(s), req, KUBE_STORE_WRITE_OPTIONS, txn_ended, t);
    }
    if (err != 0) {
        kvs_free(t);
    }
    return err;
}

/* --- size ------------------------------------------------------------------------------------- */

static void size_deliver(struct kube_store_message *m)
{
    struct kube_store_size *z = container_of(m, struct kube_store_size, message);

    z->cb(z);
}

/* On the client's thread. */
static void size_told(void *ctx, const struct kvs_error *error, const struct kvs_status_resp *resp)
{
    struct kube_store_size *z = ctx;

    (void)error;
    z->bytes = resp != NULL ? resp->db_size_bytes : -1;
    kube_store_post(z->store, &z->message);
}

int kube_store_size(struct kube_store *s, uint32_t timeout_ms, struct kube_store_size *z)
{
    const struct kvs_status_req req = {0};
    struct kvs_call_options options = KVS_CALL_OPTIONS_INIT;

    options.timeout_ms = timeout_ms;
    z->store = s;
    z->message.deliver = size_deliver;
    return kvs_status(kube_store_client(s), &req, &options, size_told, z);
}
