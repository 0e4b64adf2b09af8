/* The search of a preview for addresses in variables, arguments and ConfigMaps. The input is a key,
 * a NUL and a text. Hosts are words of the text, in order, and a Service is a label of its host. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "preview_engine/checks/mentions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_within(struct kvs_view part, struct kvs_view whole)
{
    return (const char *)part.data >= (const char *)whole.data &&
           (const char *)part.data + part.len <= (const char *)whole.data + whole.len;
}

static bool is_namespace(const struct mention_search *x, struct kvs_view name)
{
    (void)x;
    return name.len % 2 == 0;
}

static void check(void *ctx, const struct mention *m)
{
    struct kvs_view *rest = ctx;

    kvs_assert(m->host.len > 0 && m->host.len <= 253 && is_within(m->host, *rest));
    kvs_assert(m->port >= 0 && m->port <= 65535 && m->place.len > 0);
    kvs_assert(m->service.len == 0 || (is_within(m->service, m->host) && m->namespace.len > 0 &&
                                       memchr(m->service.data, '.', m->service.len) == NULL));
    *rest = view_between((const char *)m->host.data + m->host.len,
                         (const char *)rest->data + rest->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *key = kvs_strndup((const char *)data, strnlen((const char *)data, size));
    size_t at = strlen(key) + (strlen(key) < size);
    char *text = kvs_strndup((const char *)data + at, strnlen((const char *)data + at, size - at));
    struct kvs_view rest = view_str(text);
    ARENA(arena);

    mention_search(
        &(struct mention_search){&arena, view_str("own"), is_namespace, check, &rest, true}, key,
        text);
    kvs_free(key);
    kvs_free(text);
    return 0;
}
