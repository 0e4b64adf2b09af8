#include "auth_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "kvstore/node.h"
#include "page.h"

enum { ASK_MS = 2000 };

/* ---- asking ---- */

static int count_names(struct kvs_client *client,
                       const char *endpoint,
                       enum kvs_auth_op op,
                       size_t *sum,
                       struct kvs_error *ret_error)
{
    const struct kvs_call_options options = {
        .size = sizeof options, .timeout_ms = ASK_MS, .endpoint = endpoint};
    const struct kvs_auth_req req = {.op = op};
    const struct kvs_auth_resp *resp;
    int err = kvs_auth_sync(client, &req, &options, &resp, ret_error);

    if (err == 0) {
        *sum += resp->n_names;
        kvs_resp_free(resp);
    }
    return err;
}

/* A list goes through the log, so the member that answers has applied all earlier changes. Its
 * metrics and snapshot are then current too. */
static int member_find(struct kvs_client *client,
                       const struct endpoints *endpoints,
                       const char **ret_endpoint,
                       size_t *n_users,
                       struct kvs_error *ret_error)
{
    int err = KVS_E_ADDRESS;

    for (size_t i = 0; i < endpoints->count && err != 0; i++) {
        *ret_endpoint = endpoints->names[i];
        err = count_names(client, *ret_endpoint, KVS_AUTH_USER_LIST, n_users, ret_error);
    }
    return err;
}

/* Turning authentication on does not raise the revision. etcd logs each login that fails. */
static int source_enabled(const struct auth_copy *c,
                          const struct kvs_call_options *options,
                          struct auth_version *v,
                          struct kvs_error *ret_error)
{
    const struct kvs_auth_req empty_login = {.op = KVS_AUTH_AUTHENTICATE};
    const struct kvs_auth_resp *resp = NULL;
    int err = KVS_E_AUTH_FAILED;

    if (!c->copied.enabled || v->revision != c->copied.revision) {
        err = kvs_auth_sync(c->from, &empty_login, options, &resp, ret_error);
        kvs_resp_free(resp);
    }
    v->enabled = err != KVS_E_AUTH_NOT_ENABLED;
    return err == KVS_E_AUTH_FAILED || err == KVS_E_AUTH_NOT_ENABLED ? 0 : err;
}

/* Most releases of etcd 3.4 lack AuthStatus, but have the revision as a metric. */
static int source_version(const struct auth_copy *c,
                          const char *endpoint,
                          struct auth_version *ret,
                          struct kvs_error *ret_error)
{
    const struct kvs_call_options options = {
        .size = sizeof options, .timeout_ms = ASK_MS, .endpoint = endpoint};
    const struct kvs_auth_req req = {.op = KVS_AUTH_STATUS};
    const struct kvs_auth_resp *resp;
    char *page;
    int err = kvs_auth_sync(c->from, &req, &options, &resp, ret_error);

    if (err == 0) {
        *ret = (struct auth_version){resp->auth_revision, resp->enabled};
        kvs_resp_free(resp);
    }
    if (err != KVS_E_UNSUPPORTED && err != KVS_E_UNKNOWN_METHOD) {
        return err;
    }
    page = page_get_as(c->from_options, endpoint, "/metrics");
    if (page == NULL && c->copied.revision != 0) {
        *ret_error = (struct kvs_error){KVS_E_UNAVAILABLE, "no response from /metrics"};
        return ret_error->code;
    }
    *ret = (struct auth_version){
        .revision =
            page != NULL ? (uint64_t)page_metric(page, "etcd_debugging_auth_revision", "") : 0};
    ctl_free(page);
    return source_enabled(c, &options, ret, ret_error);
}

/* ---- snapshots ---- */

/* Without a name, so that nothing is left behind however the program ends. */
struct download {
    FILE *file;
    int write_errno;
    char path[32];
};

static int download_chunk(void *ctx, struct kvs_view blob, uint64_t remaining_bytes)
{
    struct download *d = ctx;

    (void)remaining_bytes;
    if (fwrite(blob.data, 1, blob.len, d->file) != blob.len || fflush(d->file) != 0) {
        d->write_errno = errno;
        return KVS_E_IO;
    }
    return 0;
}

static int download_failed(const char *folder, int number, struct kvs_error *ret_error)
{
    return error_set(ret_error, KVS_E_IO, "cannot store a snapshot in %s (TMPDIR): %s", folder,
                     strerror(number));
}

static int download(struct download *d,
                    struct kvs_client *client,
                    const char *endpoint,
                    struct kvs_error *ret_error)
{
    const struct kvs_call_options options = {.size = sizeof options,
                                             .timeout_ms = KVS_NO_TIMEOUT,
                                             .endpoint = endpoint,
                                             .etcd_format = true};
    const char *folder = getenv("TMPDIR");
    char name[4096];
    int err;
    int fd;

    folder = folder != NULL && *folder != '\0' ? folder : "/tmp";
    (void)path_format(name, sizeof name, "%s/kvctl-XXXXXX", folder);
    fd = mkostemp(name, O_CLOEXEC);
    if (fd < 0) {
        return download_failed(folder, errno, ret_error);
    }
    (void)unlink(name);
    d->file = fdopen(fd, "w");
    if (d->file == NULL) {
        (void)close(fd);
        return download_failed(folder, ENOMEM, ret_error);
    }
    (void)snprintf(d->path, sizeof d->path, "/proc/self/fd/%d", fd);
    err = kvs_snapshot_sync(client, &options, download_chunk, d, ret_error);
    return d->write_errno != 0 ? download_failed(folder, d->write_errno, ret_error) : err;
}

static void download_close(struct download *d)
{
    if (d->file != NULL) {
        (void)fclose(d->file);
    }
}

/* ---- copying ---- */

struct sender {
    struct auth_copy *copy;
    struct kvs_error *error;
};

static int change_send(void *ctx, const struct kvs_auth_req *req)
{
    struct sender *s = ctx;
    const struct kvs_auth_resp *resp;
    int err;

    if (req->op == KVS_AUTH_ENABLE && !s->copy->may_enable) {
        s->copy->left_off = true;
        return 0;
    }
    err = kvs_auth_sync(s->copy->to, req, NULL, &resp, s->error);
    if (err == 0) {
        kvs_resp_free(resp);
        s->copy->n_changes++;
    }
    return err;
}

static int
copy_differences(struct auth_copy *c, const char *from, const char *to, struct kvs_error *ret_error)
{
    struct sender sender = {c, ret_error};
    struct download wanted = {0};
    struct download present = {0};
    int err = download(&wanted, c->from, from, ret_error);

    c->to_failed = err == 0;
    if (err == 0) {
        err = download(&present, c->to, to, ret_error);
    }
    if (err == 0) {
        err = kvs_snapshot_auth_diff(wanted.path, present.path, change_send, &sender, ret_error);
    }
    download_close(&wanted);
    download_close(&present);
    return err;
}

int auth_copy_sync(struct auth_copy *c, struct kvs_error *ret_error)
{
    struct auth_version version = {0};
    const char *from = NULL;
    const char *to = NULL;
    size_t n_names = 0;
    int err = member_find(c->from, c->from_endpoints, &from, &n_names, ret_error);

    c->n_changes = 0;
    c->to_failed = false;
    if (err == 0) {
        err = source_version(c, from, &version, ret_error);
    }
    if (err != 0 || (version.revision != 0 && version.revision == c->copied.revision &&
                     version.enabled == c->copied.enabled)) {
        return err;
    }
    c->behind = true;
    c->left_off = false;
    /* Users again: the version may be newer than the first list. */
    err = count_names(c->from, from, KVS_AUTH_USER_LIST, &n_names, ret_error);
    if (err == 0) {
        err = count_names(c->from, from, KVS_AUTH_ROLE_LIST, &n_names, ret_error);
    }
    c->to_failed = err == 0;
    if (err == 0) {
        err = member_find(c->to, c->to_endpoints, &to, &n_names, ret_error);
    }
    if (err == 0) {
        err = count_names(c->to, to, KVS_AUTH_ROLE_LIST, &n_names, ret_error);
    }
    if (err == 0 && n_names > 0) { /* Kubernetes' stores have none, and can be large */
        err = copy_differences(c, from, to, ret_error);
    }
    if (err == 0 && c->n_changes > 0) { /* they may have locked us out */
        err = member_find(c->to, c->to_endpoints, &to, &n_names, ret_error);
    }
    if (err == 0) {
        c->copied = version;
        c->behind = false;
    }
    return err;
}
