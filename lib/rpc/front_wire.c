/* A request is a series of protobuf fields, all of which are bytes. */
#include "rpc/front_wire.h"

#include "base/pb_wire.h"
#include "base/view.h"

enum part { METHOD = 1, TARGET, ADDRESS, FINGERPRINT, NAME, GROUP, VERIFIED, UPGRADE, FIRST_FIELD };
enum { WORD_MAX = 79, DELETE = 0x7f };

/* What the handlers read, and what a container runtime needs to open a stream. */
static const char *const field_names[] = {"accept",
                                          "authorization",
                                          "connection",
                                          "origin",
                                          "sec-websocket-extensions",
                                          "sec-websocket-key",
                                          "sec-websocket-protocol",
                                          "sec-websocket-version",
                                          "upgrade",
                                          "x-stream-protocol-version"};

static void part_write(struct buf *to, unsigned part, struct kvs_view value)
{
    size_t len = pb_len_field_size(part, value.len);

    (void)pb_put_raw(pb_put_len(buf_reserve(to, len), part, value.len), value.data, value.len);
    to->len += len;
}

static void peer_write(const struct stream_peer *peer, struct buf *to)
{
    part_write(to, ADDRESS, view_str(peer->address));
    if (peer->fingerprint != NULL) {
        part_write(to, FINGERPRINT, view_str(peer->fingerprint));
    }
    if (!peer->verified) {
        return;
    }
    part_write(to, VERIFIED, view_str(""));
    if (peer->common_name != NULL) {
        part_write(to, NAME, view_str(peer->common_name));
    }
    for (size_t i = 0; i < peer->n_organizations; i++) {
        part_write(to, GROUP, view_str(peer->organizations[i]));
    }
}

void front_request_write(struct rpc_call *c, struct buf *to)
{
    BUF(target);

    buf_append_view(&target, c->path);
    buf_append_str(&target, c->query.len > 0 ? "?" : "");
    buf_append_view(&target, c->query);
    part_write(to, METHOD, c->http_method);
    part_write(to, TARGET, buf_view(&target));
    peer_write(rpc_call_peer(c), to);
    if (rpc_http_may_upgrade(c)) {
        part_write(to, UPGRADE, view_str(""));
    }
    for (size_t i = 0; i < c->n_fields; i++) {
        for (unsigned known = 0; known < ARRAY_LEN(field_names); known++) {
            if (view_equal_str(c->fields[i].name, field_names[known])) {
                part_write(to, FIRST_FIELD + known, c->fields[i].value);
            }
        }
    }
}

static bool is_printable(struct kvs_view text, bool has_blanks)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = ((const uint8_t *)text.data)[i];

        if (c == ' ' || c == '\t' ? !has_blanks : c < ' ' || c == DELETE) {
            return false;
        }
    }
    return true;
}

static bool part_read(struct front_request *r, uint32_t part, struct kvs_view value)
{
    switch (part) {
    case METHOD:
        r->method = value;
        return value.len <= WORD_MAX;
    case TARGET:
        r->target = value;
        return true;
    case ADDRESS:
        r->address = value;
        return value.len <= WORD_MAX;
    case FINGERPRINT:
        r->fingerprint = value;
        return value.len <= WORD_MAX;
    case NAME:
        r->common_name = value;
        return true;
    case GROUP:
        if (r->n_groups == FRONT_GROUPS_MAX) {
            return false;
        }
        r->groups[r->n_groups++] = value;
        return true;
    case VERIFIED:
        r->is_verified = true;
        return true;
    case UPGRADE:
        r->may_upgrade = true;
        return true;
    default:
        if (part - FIRST_FIELD >= ARRAY_LEN(field_names) || r->n_fields == FRONT_FIELDS_MAX) {
            return false;
        }
        r->fields[r->n_fields++] =
            (struct call_field){view_str(field_names[part - FIRST_FIELD]), value};
        return true;
    }
}

bool front_request_read(struct kvs_view bytes, struct front_request *ret_request)
{
    struct pb_reader reader = pb_reader_make(bytes);

    *ret_request = (struct front_request){0};
    while (reader.at < reader.end) {
        struct kvs_view value;
        uint32_t part;
        unsigned type;

        if (!pb_read_tag(&reader, &part, &type) || type != PB_WIRE_LEN ||
            !pb_read_bytes(&reader, &value) || !is_printable(value, part >= NAME) ||
            !part_read(ret_request, part, value)) {
            return false;
        }
    }
    return bytes.len <= FRONT_BYTES_MAX && ret_request->method.len > 0 &&
           ret_request->target.len > 0;
}
