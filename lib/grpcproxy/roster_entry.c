/* {"Op":0,"Addr":"10.0.0.1:23790","Metadata":"{\"name\":\"host\"}"} under PREFIX/10.0.0.1:23790 */
#include <stddef.h>

#include "grpcproxy/roster.h"
#include "rpc/pb_json.h"

/* What is read of JSON, as a message for its tables. */
struct entry_json {
    struct kvs_view address;
    struct kvs_view metadata;
};
static const struct pb_field entry_fields[] = {
    {.number = 1,
     .kind = PB_BYTES,
     .at = offsetof(struct entry_json, address),
     .has_at = PB_ABSENT,
     .text = true,
     .name = "Addr"},
    {.number = 2,
     .kind = PB_BYTES,
     .at = offsetof(struct entry_json, metadata),
     .has_at = PB_ABSENT,
     .text = true,
     .name = "Metadata"},
};
static const struct pb_message entry_message = {.name = "entry",
                                                .fields = entry_fields,
                                                .n_fields = ARRAY_LEN(entry_fields),
                                                .size_bytes = sizeof(struct entry_json),
                                                .case_at = PB_ABSENT};
static const struct pb_field metadata_fields[] = {
    {.number = 1, .kind = PB_BYTES, .has_at = PB_ABSENT, .text = true, .name = "name"},
};
static const struct pb_message metadata_message = {.name = "metadata",
                                                   .fields = metadata_fields,
                                                   .n_fields = ARRAY_LEN(metadata_fields),
                                                   .size_bytes = sizeof(struct kvs_view),
                                                   .case_at = PB_ABSENT};

void roster_write(const struct roster_entry *entry,
                  const char *prefix,
                  struct buf *to_key,
                  struct buf *to_value)
{
    BUF(metadata);

    buf_append_str(&metadata, "{\"name\":");
    buf_append_json(&metadata, entry->name);
    buf_append_str(&metadata, "}");
    buf_append_str(to_key, prefix);
    buf_append_str(to_key, "/");
    buf_append_view(to_key, entry->address);
    buf_append_str(to_value, "{\"Op\":0,\"Addr\":");
    buf_append_json(to_value, entry->address);
    buf_append_str(to_value, ",\"Metadata\":");
    buf_append_json(to_value, buf_view(&metadata));
    buf_append_str(to_value, "}");
    to_value->failed = to_value->failed || metadata.failed;
}

static bool
json_read(const struct pb_message *message, struct kvs_view json, struct arena *a, void *ret_m)
{
    struct kvs_view wire;
    BUF(b);

    return pb_json_read(message, json, &b) == 0 && arena_copy(a, buf_view(&b), &wire) == 0 &&
           pb_decode(a, wire, message, ret_m) == 0;
}

bool roster_read(struct kvs_view value, struct arena *a, struct roster_entry *ret_entry)
{
    struct entry_json entry;
    struct kvs_view name;

    if (!json_read(&entry_message, value, a, &entry) || entry.address.len == 0 ||
        !json_read(&metadata_message, entry.metadata, a, &name)) {
        return false;
    }
    *ret_entry = (struct roster_entry){entry.address, name};
    return true;
}
