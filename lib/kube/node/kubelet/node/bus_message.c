#include "kube/node/kubelet/node/bus_message.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum {
    VERSION = 1,
    SIGNATURE_BYTES = 32,
    HEAD_BYTES = 16, /* up to the fields */
    MESSAGE_BYTES_MAX = 1 << 20,
    ORDER = __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? 'l' : 'B',
};

enum field {
    FIELD_PATH = 1,
    FIELD_INTERFACE = 2,
    FIELD_MEMBER = 3,
    FIELD_ERROR = 4,
    FIELD_ANSWERS = 5,
    FIELD_SERVICE = 6,
    FIELD_SIGNATURE = 8,
};

/* --- writing ---------------------------------------------------------------------------------- */

static void write_pad(struct buf *to, size_t begin, size_t to_multiple_of)
{
    while ((to->len - begin) % to_multiple_of != 0) {
        buf_append_u8(to, 0);
    }
}

static void write_number(struct buf *to, size_t begin, uint32_t number)
{
    write_pad(to, begin, 4);
    buf_append(to, &number, sizeof number);
}

static void write_text(struct buf *to, size_t begin, const char *text)
{
    write_number(to, begin, (uint32_t)strlen(text));
    buf_append(to, text, strlen(text) + 1);
}

static void write_signature(struct buf *to, const char *signature)
{
    buf_append_u8(to, (uint8_t)strlen(signature));
    buf_append(to, signature, strlen(signature) + 1);
}

static void write_field(struct buf *to, size_t begin, enum field field, const char *type)
{
    write_pad(to, begin, 8);
    buf_append_u8(to, (uint8_t)field);
    write_signature(to, type);
}

static void
write_text_field(struct buf *to, size_t begin, enum field field, const char *type, const char *text)
{
    write_field(to, begin, field, type);
    write_text(to, begin, text);
}

/* "a(sv)". The length of an array does not count the padding before its first item. */
static void write_properties(struct buf *body, const struct bus_property *properties, size_t n)
{
    size_t length_at;
    size_t begin;
    uint32_t length;

    write_number(body, 0, 0);
    length_at = body->len - sizeof length;
    write_pad(body, 0, 8);
    begin = body->len;
    for (size_t i = 0; i < n; i++) {
        write_pad(body, 0, 8);
        write_text(body, 0, properties[i].name);
        write_signature(body, (const char[]){properties[i].type, '\0'});
        if (properties[i].type == 'b') {
            write_number(body, 0, properties[i].value != 0);
        } else {
            write_pad(body, 0, 8);
            buf_append(body, &properties[i].value, sizeof properties[i].value);
        }
    }
    length = (uint32_t)(body->len - begin);
    memcpy(body->data + length_at, &length, sizeof length);
}

/* Returns the signature of what it has written. */
static const char *write_unit(const struct bus_call *call, struct buf *body)
{
    if (call->unit.properties == NULL) {
        return "";
    }
    if (!call->unit.is_new) {
        write_number(body, 0, true);
    }
    write_properties(body, call->unit.properties, call->unit.n);
    if (!call->unit.is_new) {
        return "ba(sv)";
    }
    write_properties(body, NULL, 0); /* no auxiliary units: also an empty array of structs */
    return "a(sv)a(sa(sv))";
}

static void
write_body(const struct bus_call *call, struct buf *body, char signature[SIGNATURE_BYTES])
{
    size_t n = 0;

    for (; n < BUS_TEXTS_MAX && call->texts[n] != NULL; n++) {
        write_text(body, 0, call->texts[n]);
        signature[n] = 's';
    }
    if (call->has_number) {
        write_number(body, 0, (uint32_t)call->number);
        signature[n++] = 'i';
    }
    (void)snprintf(signature + n, SIGNATURE_BYTES - n, "%s", write_unit(call, body));
}

void bus_write_call(const struct bus_call *call, uint32_t serial, struct buf *to)
{
    char signature[SIGNATURE_BYTES];
    size_t begin = to->len;
    BUF(fields);
    BUF(body);

    write_body(call, &body, signature);
    /* The fields start at a multiple of eight, so they can be built in a separate buffer. */
    write_text_field(&fields, 0, FIELD_PATH, "o", call->path);
    write_text_field(&fields, 0, FIELD_SERVICE, "s", call->service);
    write_text_field(&fields, 0, FIELD_INTERFACE, "s", call->interface);
    write_text_field(&fields, 0, FIELD_MEMBER, "s", call->member);
    if (signature[0] != '\0') {
        write_field(&fields, 0, FIELD_SIGNATURE, "g");
        write_signature(&fields, signature);
    }
    buf_append(to, (uint8_t[]){ORDER, BUS_CALL, 0, VERSION}, 4);
    write_number(to, begin, (uint32_t)body.len);
    write_number(to, begin, serial);
    write_number(to, begin, (uint32_t)fields.len);
    buf_append_view(to, buf_view(&fields));
    write_pad(to, begin, 8);
    buf_append_view(to, buf_view(&body));
}

/* --- reading ---------------------------------------------------------------------------------- */

/* `at` is the read offset; `bad` is set after the first error. */
struct reader {
    const uint8_t *bytes;
    size_t len;
    size_t at;
    bool bad;
};

static const uint8_t *take(struct reader *r, size_t len)
{
    const uint8_t *here = r->bytes + r->at;

    if (r->bad || len > r->len - r->at) {
        r->bad = true;
        return NULL;
    }
    r->at += len;
    return here;
}

static void skip_pad(struct reader *r, size_t to_multiple_of)
{
    (void)take(r, (to_multiple_of - r->at % to_multiple_of) % to_multiple_of);
}

static uint32_t take_number(struct reader *r)
{
    const uint8_t *here;
    uint32_t number = 0;

    skip_pad(r, 4);
    here = take(r, sizeof number);
    if (here != NULL) {
        memcpy(&number, here, sizeof number);
    }
    return number;
}

/* Also consumes the terminating NUL. */
static struct kvs_view take_chars(struct reader *r, size_t len)
{
    const uint8_t *here = take(r, len + 1);

    if (here == NULL || here[len] != '\0') {
        r->bad = true;
        return view_str("");
    }
    return view_make(here, len);
}

static struct kvs_view take_text(struct reader *r)
{
    return take_chars(r, take_number(r));
}

static struct kvs_view take_signature(struct reader *r)
{
    const uint8_t *len = take(r, 1);

    return len != NULL ? take_chars(r, *len) : view_str("");
}

static void take_field(struct reader *r, struct bus_message *m)
{
    const uint8_t *field;
    struct kvs_view type;
    struct kvs_view text = view_str("");

    skip_pad(r, 8);
    field = take(r, 1);
    type = take_signature(r);
    if (view_equal_str(type, "u")) {
        uint32_t number = take_number(r);

        m->answers = field != NULL && *field == FIELD_ANSWERS ? number : m->answers;
        return;
    }
    if (view_equal_str(type, "s") || view_equal_str(type, "o")) {
        text = take_text(r);
    } else if (view_equal_str(type, "g")) {
        text = take_signature(r);
    } else {
        r->bad = true;
    }
    if (r->bad) {
        return;
    }
    if (*field == FIELD_INTERFACE) {
        m->interface = text;
    } else if (*field == FIELD_MEMBER) {
        m->member = text;
    } else if (*field == FIELD_ERROR) {
        m->error = text;
    } else if (*field == FIELD_SIGNATURE) {
        m->signature = text;
    }
}

int bus_read(struct kvs_view bytes, struct bus_message *ret_message)
{
    struct reader r = {.bytes = bytes.data, .len = bytes.len};
    struct bus_message m = {.interface = view_str(""),
                            .member = view_str(""),
                            .error = view_str(""),
                            .signature = view_str("")};
    const uint8_t *head;
    uint32_t body;
    uint32_t fields;
    size_t total;

    if (bytes.len < HEAD_BYTES) {
        return 0;
    }
    head = take(&r, 4);
    body = take_number(&r);
    (void)take_number(&r); /* its own serial number */
    fields = take_number(&r);
    if (head[0] != ORDER || head[3] != VERSION || body > MESSAGE_BYTES_MAX ||
        fields > MESSAGE_BYTES_MAX) {
        return KVS_E_MALFORMED;
    }
    total = (HEAD_BYTES + (size_t)fields + 7) / 8 * 8 + body;
    if (total > bytes.len) {
        return 0;
    }
    m.type = head[1];
    r.len = HEAD_BYTES + fields;
    while (!r.bad && r.at < r.len) {
        take_field(&r, &m);
    }
    m.body = view_make(r.bytes + total - body, body);
    if (r.bad) {
        return KVS_E_MALFORMED;
    }
    *ret_message = m;
    return (int)total;
}

/* --- values ----------------------------------------------------------------------------------- */

/* Positions the reader at the body's first value. False if that has another type. */
static bool find_value(const struct bus_message *m, char type, struct reader *ret)
{
    struct kvs_view signature = m->signature;

    *ret = (struct reader){.bytes = m->body.data, .len = m->body.len};
    if (view_equal_str(signature, "v")) {
        signature = take_signature(ret);
    }
    return signature.len > 0 && *(const char *)signature.data == type;
}

bool bus_get_bool(const struct bus_message *m, bool *ret_value)
{
    struct reader r;
    uint32_t number;

    if (!find_value(m, 'b', &r)) {
        return false;
    }
    number = take_number(&r);
    if (!r.bad) {
        *ret_value = number != 0;
    }
    return !r.bad;
}

bool bus_get_u64(const struct bus_message *m, uint64_t *ret_value)
{
    const uint8_t *here;
    struct reader r;

    if (!find_value(m, 't', &r)) {
        return false;
    }
    skip_pad(&r, 8);
    here = take(&r, sizeof *ret_value);
    if (here != NULL) {
        memcpy(ret_value, here, sizeof *ret_value);
    }
    return here != NULL;
}

struct kvs_view bus_get_text(const struct bus_message *m)
{
    struct reader r;

    return find_value(m, 's', &r) ? take_text(&r) : view_str("");
}

bool bus_get_job_end(const struct bus_message *m,
                     struct kvs_view *ret_unit,
                     struct kvs_view *ret_result)
{
    struct reader r = {.bytes = m->body.data, .len = m->body.len};

    if (m->type != BUS_SIGNAL || !view_equal_str(m->member, "JobRemoved") ||
        !view_equal_str(m->signature, "uoss")) {
        return false;
    }
    (void)take_number(&r);
    (void)take_text(&r);
    *ret_unit = take_text(&r);
    *ret_result = take_text(&r);
    return !r.bad;
}
