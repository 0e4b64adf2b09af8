#include "kube/object/rest/metrics_format.h"

#include <math.h>
#include <stdlib.h>

#include "base/metrics_label.h"
#include "base/metrics_native.h"
#include "base/pb_wire.h"
#include "kube/object/rest/accept.h"

#define MESSAGE       "io.prometheus.client.MetricFamily"
#define TEXT_TYPE     "text/plain; version=0.0.4; charset=utf-8"
#define PROTOBUF_TYPE "application/vnd.google.protobuf; proto=" MESSAGE "; encoding=delimited"

/* The numbers of Prometheus' metrics.proto. Each field of deltas follows that of its spans. */
enum type { COUNTER, GAUGE, SUMMARY, UNTYPED, HISTOGRAM };
enum { FAMILY_NAME = 1, FAMILY_HELP, FAMILY_TYPE, FAMILY_METRIC };
enum { COUNT = 1, SUM = 2, BUCKET = 3, SCHEMA = 5, ZERO_THRESHOLD = 6, ZEROS = 7 };
enum { NEGATIVE_SPAN = 9, POSITIVE_SPAN = 12 };
static const unsigned value_fields[] = {[COUNTER] = 3, [GAUGE] = 2, [UNTYPED] = 5, [HISTOGRAM] = 7};

/* The family that is being read, and its current series. */
struct family {
    struct kvs_view name;
    struct kvs_view help;
    enum type type;
    struct buf metrics;
    struct buf value;
    uint64_t count;
    char *native; /* the numbers of a METRICS_NATIVE_LINE, or NULL */
};

/* --- fields ----------------------------------------------------------------------------------- */

static void put_varint(struct buf *to, uint64_t value)
{
    uint8_t bytes[10];

    buf_append(to, bytes, (size_t)(pb_put_varint(bytes, value) - bytes));
}

static void put_number(struct buf *to, unsigned field, uint64_t value)
{
    put_varint(to, pb_tag(field, PB_WIRE_VARINT));
    put_varint(to, value);
}

/* `value` is in two's complement. */
static void put_signed(struct buf *to, unsigned field, uint64_t value)
{
    put_number(to, field, value << 1 ^ -(value >> 63));
}

static void put_double(struct buf *to, unsigned field, double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    put_varint(to, pb_tag(field, PB_WIRE_I64));
    buf_append_le64(to, bits);
}

static void move(struct buf *to, struct buf *from)
{
    buf_append_view(to, buf_view(from));
    to->failed = to->failed || from->failed;
    buf_clear(from);
}

/* Empties `message`. */
static void put_message(struct buf *to, unsigned field, struct buf *message)
{
    put_varint(to, pb_tag(field, PB_WIRE_LEN));
    put_varint(to, message->len);
    move(to, message);
}

static void put_unescaped(struct buf *to, unsigned field, struct kvs_view text)
{
    const uint8_t *at = text.data;
    BUF(plain);

    for (size_t i = 0; i < text.len; i++) {
        bool is_escaped = at[i] == '\\' && i + 1 < text.len;

        i += is_escaped;
        buf_append_u8(&plain, is_escaped && at[i] == 'n' ? '\n' : at[i]);
    }
    put_message(to, field, &plain);
}

/* --- native buckets --------------------------------------------------------------------------- */

static void put_span(struct buf *to, unsigned field, uint64_t gap, uint64_t length)
{
    BUF(span);

    if (length > 0) {
        put_signed(&span, 1, gap);
        put_number(&span, 2, length);
        put_message(to, field, &span);
    }
}

/* Takes the buckets that begin with `sign` from `at`, and returns the sum of their counts. */
static uint64_t put_side(struct buf *to, unsigned field, const char *sign, char **at)
{
    uint64_t total = 0;
    uint64_t last = 0;
    uint64_t next = 0;
    uint64_t gap = 0;
    uint64_t length = 0;

    while (strncmp(*at, sign, strlen(sign)) == 0) {
        uint64_t index = strtoull(*at + strlen(sign), at, 10);
        uint64_t count = strtoull(*at, at, 10);

        if (index != next) {
            put_span(to, field, gap, length);
            gap = index - next;
            length = 0;
        }
        put_signed(to, field + 1, count - last);
        length++;
        next = index + 1;
        last = count;
        total += count;
    }
    put_span(to, field, gap, length);
    return total;
}

/* A series that has lost a value stays classic, since its buckets would not add up. */
static void put_native(struct buf *to, char *at, uint64_t count)
{
    size_t before = to->len;
    uint64_t schema = strtoull(at, &at, 10);
    uint64_t total = strtoull(at, &at, 10);

    put_signed(to, SCHEMA, schema);
    put_double(to, ZERO_THRESHOLD, METRICS_NATIVE_ZERO);
    put_number(to, ZEROS, total);
    total += put_side(to, POSITIVE_SPAN, " 0 ", &at);
    total += put_side(to, NEGATIVE_SPAN, " 1 ", &at);
    if (total != count) {
        to->len = before;
    }
}

/* --- lines ------------------------------------------------------------------------------------ */

/* Appends the family unless it has no series, and begins the next. */
static void family_next(struct family *f, struct kvs_view name, struct buf *to)
{
    BUF(head);

    if (f->metrics.len > 0) {
        put_unescaped(&head, FAMILY_NAME, f->name);
        put_unescaped(&head, FAMILY_HELP, f->help);
        put_number(&head, FAMILY_TYPE, f->type);
        put_varint(to, head.len + f->metrics.len);
        move(to, &head);
    }
    move(to, &f->metrics);
    buf_fini(&f->metrics);
    buf_fini(&f->value);
    *f = (struct family){.name = name, .type = UNTYPED};
}

static void series_end(struct family *f, const char *labels, const char *end)
{
    struct kvs_view name;
    struct kvs_view value;
    BUF(metric);
    BUF(pair);

    while (metrics_read_label(&labels, end, &name, &value)) {
        put_unescaped(&pair, 1, name);
        put_unescaped(&pair, 2, value);
        put_message(&metric, 1, &pair);
    }
    if (f->native != NULL) {
        put_native(&f->value, f->native, f->count);
        f->native = NULL;
    }
    put_message(&metric, value_fields[f->type], &f->value);
    put_message(&f->metrics, FAMILY_METRIC, &metric);
}

static void read_bucket(struct family *f, const char *labels, const char *number)
{
    struct kvs_view name;
    struct kvs_view value;
    double bound = INFINITY;
    BUF(bucket);

    while (metrics_read_label(&labels, number, &name, &value)) {
        bound = view_equal_str(name, "le") ? strtod(value.data, NULL) : bound;
    }
    f->count = strtoull(number, NULL, 10);
    if (isfinite(bound)) {
        put_number(&bucket, 1, f->count);
        put_double(&bucket, 2, bound);
        put_message(&f->value, BUCKET, &bucket);
    }
}

static void read_sample(struct family *f, const char *line, const char *number, struct buf *to)
{
    struct kvs_view name = view_make(line, strcspn(line, "{ "));
    const char *labels = line + name.len + (line[name.len] == '{');

    if (!(f->type == HISTOGRAM ? view_has_prefix : view_equal)(name, f->name)) {
        family_next(f, name, to);
    }
    if (f->type != HISTOGRAM) {
        put_double(&f->value, 1, strtod(number, NULL));
        series_end(f, labels, number);
    } else if (view_ends_with(name, "_bucket")) {
        read_bucket(f, labels, number);
    } else if (view_ends_with(name, "_sum")) {
        put_double(&f->value, SUM, strtod(number, NULL));
    } else {
        put_number(&f->value, COUNT, f->count);
        series_end(f, labels, number);
    }
}

static void read_line(struct family *f, char *line, struct buf *to)
{
    struct kvs_view text = view_str(line);
    const char *last = strrchr(line, ' ');
    struct kvs_view name;

    if (last == NULL) {
        return;
    }
    if (line[0] != '#') {
        read_sample(f, line, last, to);
    } else if (view_starts_with(text, METRICS_NATIVE_LINE)) {
        f->native = strchr(line + strlen(METRICS_NATIVE_LINE), ' ');
    } else if (view_starts_with(text, "# TYPE ")) {
        f->type = strcmp(last, " histogram") == 0 ? HISTOGRAM
                  : strcmp(last, " counter") == 0 ? COUNTER
                                                  : GAUGE;
    } else if (view_cut_prefix(text, "# HELP ", &text) && media_next(&text, ' ', &name)) {
        family_next(f, name, to);
        f->help = text;
    }
}

/* --- the page --------------------------------------------------------------------------------- */

static bool wants_protobuf(struct kvs_view accept)
{
    struct media_clause best = {.weight = -1};
    struct media_clause m;
    struct kvs_view text;

    while (media_next(&accept, ',', &text)) {
        if (!media_clause(text, &m) || !media_goes_before(&m, &best)) {
            continue;
        }
        if ((view_equal_str(m.type, "text") && view_equal_str(m.subtype, "plain") &&
             (m.format_version.len == 0 || view_equal_str(m.format_version, "0.0.4"))) ||
            (view_equal_str(m.subtype, "vnd.google.protobuf") && view_equal_str(m.proto, MESSAGE) &&
             view_equal_str(m.encoding, "delimited"))) {
            best = m;
        }
    }
    return view_equal_str(best.type, "application");
}

const char *kube_metrics_format(struct kvs_view accept, struct buf *page)
{
    struct family f = {.type = UNTYPED};
    struct buf to = {0};
    bool is_protobuf;
    char *rest;

    if (!metrics_native_is_on()) {
        return TEXT_TYPE;
    }
    is_protobuf = wants_protobuf(accept);
    buf_append_u8(page, 0);
    if (page->failed) {
        return TEXT_TYPE;
    }
    for (char *line = strtok_r((char *)page->data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (is_protobuf) {
            read_line(&f, line, &to);
        } else if (!view_starts_with(view_str(line), METRICS_NATIVE_LINE)) {
            buf_printf(&to, "%s\n", line);
        }
    }
    family_next(&f, view_str(""), &to);
    buf_fini(page);
    *page = to;
    return is_protobuf ? PROTOBUF_TYPE : TEXT_TYPE;
}
