/* Limits the number of requests in flight. Long-running requests such as watches and logs do not
 * count. Administrators are never rejected. */
#include <stdio.h>

#include "base/attr.h"
#include "kube/api/api_int.h"

static bool limit_is_long(const struct kube_route *route)
{
    static const unsigned subs = (unsigned)KUBE_SUB_LOG | KUBE_SUB_EXEC | KUBE_SUB_ATTACH |
                                 KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY;

    return route->kind == KUBE_ROUTE_RESOURCE &&
           (route->action == KUBE_ACTION_WATCH || (route->sub & subs) != 0);
}

void api_limit_refuse(struct api_call *c)
{
    api_limit_refuse_for(c, 1);
}

void api_limit_refuse_for(struct api_call *c, unsigned retry_after_s)
{
    char seconds[16];
    const struct rpc_http_field fields[] = {{"retry-after", seconds},
                                            {"x-content-type-options", "nosniff"}};
    struct buf text;

    (void)snprintf(seconds, sizeof seconds, "%u", retry_after_s);
    buf_init(&text);
    buf_append_str(&text, "Too many requests, please try again later.\n");
    api_metrics_terminated(c, 429);
    api_reply(c, 429, "text/plain; charset=utf-8", fields, ARRAY_LEN(fields), &text);
}

bool api_limit_enter(struct api_call *c)
{
    struct api_limit *limit = &c->api->limits[api_is_read(c) ? 0 : 1];

    if (limit->max == 0 || limit_is_long(&c->route)) {
        return true;
    }
    if (limit->n >= limit->max && !kube_user_in(&c->user, KUBE_GROUP_MASTERS)) {
        api_limit_refuse(c);
        return false;
    }
    limit->n++;
    c->limit = limit;
    return true;
}

void api_limit_leave(struct api_call *c)
{
    if (c->limit != NULL) {
        c->limit->n--;
        c->limit = NULL;
    }
}
