#include "grpcproxy/metadata.h"

#include <string.h>

#include "base/view.h"

void metadata_read(struct rpc_call *call, struct metadata *ret_metadata)
{
    /* A member chooses the form of a snapshot by the user agent. */
    static const char *const names[] = {"token", "authorization", "hasleader", "client-api-version",
                                        "user-agent"};
    struct metadata m = {0};

    _Static_assert(ARRAY_LEN(names) < METADATA_FIELDS_MAX, "one more than these");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (rpc_call_header(call, names[i], &m.fields[m.n].value)) {
            m.fields[m.n++].name = names[i];
        }
    }
    /* The certificate of the connection is the proxy's: no user is to be known by it. */
    m.fields[m.n++] = (struct rpc_metadata){"grpcgateway-accept", VIEW_LITERAL("grpc-proxy")};
    *ret_metadata = m;
}

int metadata_own(struct metadata *m, struct arena *a)
{
    for (size_t i = 0; i < m->n; i++) {
        if (arena_copy(a, m->fields[i].value, &m->fields[i].value) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

bool metadata_has(const struct metadata *m, const char *name)
{
    for (size_t i = 0; i < m->n; i++) {
        if (strcmp(m->fields[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}
