/* Corefiles of any bytes: they are read, or refused with the line that is wrong. Imports lead back
 * to the text itself. */
#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "kube/node/dns/config.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Or else a long text that imports itself a thousand times takes seconds. */
enum { IMPORTED_BYTES_MAX = 128 << 10 };

static size_t imported_bytes;

static int import_itself(void *ctx, const char *pattern, struct buf *to, struct kvs_error *error)
{
    (void)pattern;
    (void)error;
    imported_bytes += ((const struct kvs_view *)ctx)->len;
    if (imported_bytes <= IMPORTED_BYTES_MAX) {
        buf_append_view(to, *(const struct kvs_view *)ctx);
    }
    return to->failed ? KVS_E_NOMEM : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view text = view_make(data, size);
    const struct corefile_source source = {
        .file = "Corefile", .text = text, .import = import_itself, .ctx = &text};
    struct kvs_error error = {0};
    struct dns_config config;
    struct dns_place place;

    imported_bytes = 0;
    if (dns_config_read(&source, 53, &config, &error) != 0) {
        kvs_assert(error.code != 0 && error.msg[0] != '\0');
        return 0;
    }
    for (size_t i = 0; dns_config_place(&config, i, &place) && i < 100; i++) {
        kvs_assert(place.port != 0);
    }
    dns_config_fini(&config);
    return 0;
}
