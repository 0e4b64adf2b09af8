/* D-Bus messages. As bytes from the bus: a message is read from its own bytes alone, and is
 * incomplete without its last one. As texts: a call that is written of them reads back the same. */
#include <stdlib.h>

#include "base/arena.h"
#include "input.h"
#include "kube/node/kubelet/node/bus_message.h"

static void check_inside(struct kvs_view text, struct kvs_view whole)
{
    const char *at = text.data;
    const char *begin = whole.data;

    kvs_assert(text.len == 0 || (at >= begin && at + text.len <= begin + whole.len));
}

/* Callers use these as C strings. */
static void check_text(struct kvs_view text, struct kvs_view whole)
{
    check_inside(text, whole);
    kvs_assert(((const char *)text.data)[text.len] == '\0');
}

static void check_message(struct kvs_view bytes)
{
    struct kvs_view unit;
    struct kvs_view result;
    struct bus_message m;
    uint64_t number;
    bool truth;

    kvs_assert(bus_read(view_make(bytes.data, bytes.len - 1), &m) == 0);
    kvs_assert(bus_read(bytes, &m) == (int)bytes.len);
    check_text(m.interface, bytes);
    check_text(m.member, bytes);
    check_text(m.error, bytes);
    check_text(m.signature, bytes);
    check_inside(m.body, bytes);
    check_text(bus_get_text(&m), m.body);
    kvs_assert(bus_get_bool(&m, &truth) + bus_get_u64(&m, &number) + (bus_get_text(&m).len > 0) <=
               1);
    if (bus_get_job_end(&m, &unit, &result)) {
        check_text(unit, m.body);
        check_text(result, m.body);
    }
}

static void read_stream(struct kvs_view bytes)
{
    struct bus_message m;
    int n;

    while ((n = bus_read(bytes, &m)) > 0) {
        void *copy = malloc((size_t)n); /* so that a read of the next message is seen */

        kvs_assert(copy != NULL && (size_t)n <= bytes.len);
        memcpy(copy, take_bytes(&bytes, (size_t)n).data, (size_t)n);
        check_message(view_make(copy, (size_t)n));
        free(copy);
    }
    kvs_assert(n == 0 || n == KVS_E_MALFORMED);
}

static const char *take_string(struct kvs_view *input, struct arena *arena)
{
    const struct kvs_view text = take(input, 0);

    return arena_strndup(arena, text.len > 0 ? text.data : "", text.len);
}

static void write_and_read(struct kvs_view input)
{
    uint8_t shape = take_byte(&input);
    struct bus_property properties[2] = {{.type = 'b'}, {.type = 't', .value = shape}};
    struct bus_call call = {.has_number = (shape & 1) != 0,
                            .unit = {(shape & 2) != 0 ? properties : NULL, 2, (shape & 4) != 0}};
    struct bus_message m;
    ARENA(arena);
    BUF(bytes);

    call.service = take_string(&input, &arena);
    call.path = take_string(&input, &arena);
    call.interface = properties[0].name = take_string(&input, &arena);
    call.member = properties[1].name = take_string(&input, &arena);
    for (size_t i = 0; i < BUS_TEXTS_MAX && input.len > 0; i++) {
        call.texts[i] = take_string(&input, &arena);
    }
    bus_write_call(&call, 1, &bytes);
    kvs_assert(bus_read(buf_view(&bytes), &m) == (int)bytes.len && m.type == BUS_CALL);
    kvs_assert(view_equal_str(m.interface, call.interface) &&
               view_equal_str(m.member, call.member));
    kvs_assert(view_equal_str(bus_get_text(&m), call.texts[0] != NULL ? call.texts[0] : ""));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_stream(view_make(data, size));
    write_and_read(view_make(data, size < 4096 ? size : 4096));
    return 0;
}
