/* Maintenance.Downgrade: operators announce that the cluster is to go back by one minor version.
 * It is checked and remembered as in etcd; nothing else depends on it, since the data are the same
 * in all versions. */
#include <stdio.h>

#include "base/assert.h"
#include "base/view.h"
#include "kvstore/node.h"
#include "node/service_unary.h"

enum { VERSION_DIGITS_MAX = 9 };

struct version {
    unsigned major;
    unsigned minor;
};

static bool version_number(const char **at, const char *end, unsigned *ret_number)
{
    const char *begin = *at;
    unsigned number = 0;

    while (*at < end && **at >= '0' && **at <= '9' && *at - begin < VERSION_DIGITS_MAX) {
        number = number * 10 + (unsigned)(**at - '0');
        (*at)++;
    }
    *ret_number = number;
    return *at > begin;
}

static bool version_dot(const char **at, const char *end)
{
    bool found = *at < end && **at == '.';

    *at += found ? 1 : 0;
    return found;
}

/* "3.5", "3.5.7" or "3.5.0-rc.1": the rest after the minor version does not count. */
static bool version_read(struct kvs_view text, struct version *ret_version)
{
    const char *at = text.data;
    const char *end = at + text.len;
    unsigned patch;

    if (!version_number(&at, end, &ret_version->major) || !version_dot(&at, end) ||
        !version_number(&at, end, &ret_version->minor)) {
        return false;
    }
    if (at == end) {
        return true;
    }
    return version_dot(&at, end) && version_number(&at, end, &patch) &&
           (at == end || *at == '-' || *at == '+');
}

static struct version version_own(void)
{
    struct version own = {0};
    bool good = version_read(view_str(kvs_version()), &own);

    kvs_assert(good);
    return own;
}

static int downgrade_check(struct kvs_view text)
{
    struct version own = version_own();
    struct version target;

    if (!version_read(text, &target)) {
        return KVS_E_DOWNGRADE_FORMAT;
    }
    return target.major == own.major && target.minor + 1 == own.minor ? 0 : KVS_E_DOWNGRADE_TARGET;
}

static void downgrade_reply(struct service_call *c, int err)
{
    struct version own = version_own();
    struct kvs_downgrade_resp resp = {0};
    char text[APPLY_VERSION_MAX];

    if (err != 0) {
        service_fail(c, err);
        return;
    }
    (void)snprintf(text, sizeof text, "%u.%u", own.major, own.minor);
    resp.version = view_str(text);
    SERVICE_REPLY(c, downgrade_resp, &resp);
}

static void downgrade_read_cb(struct node_read *read)
{
    struct service_call *c = container_of(read, struct service_call, u.read);
    struct kvs_view under_way = apply_downgrade_target(node_apply(c->service->node));

    downgrade_reply(c, read->status != 0   ? read->status
                       : under_way.len > 0 ? KVS_E_DOWNGRADE_RUNS
                                           : 0);
}

static void downgrade_write_cb(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        downgrade_reply(c, 0);
    }
}

static void downgrade_validate(struct service_call *c)
{
    int err;

    c->u.read.cb = downgrade_read_cb;
    err = node_read_cluster(c->service->node, &c->u.read);
    if (err != 0) {
        service_fail(c, err);
    }
}

static void downgrade_propose(struct service_call *c, bool enable)
{
    struct version own = version_own();
    char target[APPLY_VERSION_MAX];

    (void)snprintf(target, sizeof target, "%u.%u.0", own.major, own.minor - 1);
    service_write_submit(c, downgrade_write_cb,
                         node_downgrade(c->service->node, enable ? view_str(target) : view_str(""),
                                        service_write(c)));
}

void service_downgrade(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_downgrade_req req;
    int err = 0;

    if (c == NULL || !SERVICE_DECODE(c, downgrade_req, &req) || !service_permit_root(c)) {
        return;
    }
    if (req.action == KVS_DOWNGRADE_VALIDATE || req.action == KVS_DOWNGRADE_ENABLE) {
        err = downgrade_check(req.version);
    } else if (req.action != KVS_DOWNGRADE_CANCEL) {
        err = KVS_E_UNKNOWN_METHOD;
    }
    if (err != 0) {
        service_fail(c, err);
    } else if (req.action == KVS_DOWNGRADE_VALIDATE) {
        downgrade_validate(c);
    } else {
        downgrade_propose(c, req.action == KVS_DOWNGRADE_ENABLE);
    }
}
