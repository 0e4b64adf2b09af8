/* The extension `base64`. */
#include "base/base64.h"
#include "base/view.h"
#include "cel/library.h"

static CEL_FUNCTION(encode)
{
    size_t len = base64_size(args[0].u.text.len);
    char *text = arena_alloc(run->arena, len);

    if (text == NULL) {
        return cel_no_memory(run);
    }
    base64_encode(text, args[0].u.text);
    return cel_string(view_make(text, len));
}

/* With or without padding. */
static CEL_FUNCTION(decode)
{
    struct kvs_view text = args[0].u.text;
    uint8_t *bytes = arena_alloc(run->arena, text.len / 4 * 3 + 3);
    size_t len;

    if (bytes == NULL) {
        return cel_no_memory(run);
    }
    return base64_decode_bare(bytes, text, &len) ? cel_bytes(view_make(bytes, len))
                                                 : cel_fail(run, "illegal base64 data");
}

static const struct cel_function functions[] = {
    {"base64.encode(bytes) -> string", encode, &cel_cost_traverse, 0},
    {"base64.decode(string) -> bytes", decode, &cel_cost_traverse, 0},
};

const struct cel_library cel_encoders = {functions, ARRAY_LEN(functions)};
