#include "kube/api/relay/subprotocols.h"

#include "base/view.h"

static bool subprotocols_have_more(struct subprotocols *s)
{
    struct kvs_view name;
    struct kvs_view value;

    while (s->rest.len == 0 && rpc_call_header_next(s->call, &s->at, &name, &value)) {
        if (view_equal_str(name, "sec-websocket-protocol")) {
            s->rest = value;
        }
    }
    return s->rest.len > 0;
}

bool subprotocols_next(struct subprotocols *s, struct kvs_view *ret_name)
{
    while (subprotocols_have_more(s)) {
        const char *comma = memchr(s->rest.data, ',', s->rest.len);
        struct kvs_view item = comma == NULL ? s->rest : view_between(s->rest.data, comma);

        s->rest = view_skip(s->rest, item.len + (comma != NULL));
        item = view_trim_space(item);
        if (view_cut_prefix(item, "base64url.bearer.authorization.k8s.io.", &s->token)) {
            s->n_tokens++;
        } else if (item.len > 0) {
            *ret_name = item;
            return true;
        }
    }
    return false;
}
