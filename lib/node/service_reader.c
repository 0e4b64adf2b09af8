#include "node/service_reader.h"

#include <string.h>

#include "base/view.h"

#define READER "kvstore:read:"

const char *service_reader_of(const struct rpc_call *call)
{
    const struct stream_peer *peer = rpc_call_peer(call);

    for (size_t i = 0; peer != NULL && i < peer->n_organizations; i++) {
        if (view_starts_with(view_str(peer->organizations[i]), READER)) {
            return peer->organizations[i] + strlen(READER);
        }
    }
    return NULL;
}

bool service_reader_may_call(const char *path)
{
    return strcmp(path, "/etcdserverpb.KV/Range") == 0 ||
           strcmp(path, "/etcdserverpb.KV/RangeStream") == 0 ||
           strcmp(path, "/etcdserverpb.Watch/Watch") == 0 ||
           strcmp(path, "/etcdserverpb.Maintenance/Status") == 0;
}

/* The prefix is UTF-8, so its last byte is not the highest one. */
static bool is_end_of(struct kvs_view end, struct kvs_view prefix)
{
    size_t last = prefix.len - 1;

    return end.len == prefix.len && memcmp(end.data, prefix.data, last) == 0 &&
           ((const uint8_t *)end.data)[last] == ((const uint8_t *)prefix.data)[last] + 1;
}

bool service_reader_may_read(const char *prefixes, struct kvs_view key, struct kvs_view range_end)
{
    struct kvs_view prefix;

    while (view_next_item(&prefixes, &prefix)) {
        if (prefix.len > 0 && view_has_prefix(key, prefix) &&
            (range_end.len == 0 || view_has_prefix(range_end, prefix) ||
             is_end_of(range_end, prefix))) {
            return true;
        }
    }
    return false;
}
