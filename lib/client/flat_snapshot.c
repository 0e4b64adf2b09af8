/* Saves a snapshot to a file, in the flat API. The file gets its name when it is whole, verified
 * and durable. Syncing it runs on a worker, because the client's thread also keeps leases alive. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "client/flat_int.h"
#include "node/snapshot_restore.h"

struct saving {
    struct kvs_call call;
    struct client_closer closer; /* keeps the client open while the worker runs */
    struct loop_work work;
    struct kvs_error error;
    int fd;
    char path[PATH_MAX];
    char part[PATH_MAX];
};

static void saving_end(struct saving *s)
{
    (void)close(s->fd);
    if (s->error.code != 0) {
        (void)unlink(s->part);
    }
    flat_end(&s->call, s->error.code, s->error.msg);
    flat_unref(&s->call);
}

static int saving_chunk(void *ctx, struct kvs_view blob, uint64_t remaining_bytes)
{
    struct saving *s = ctx;

    (void)remaining_bytes;
    return file_write_all(s->fd, blob) == 0 ? 0 : error_errno(&s->error, s->part);
}

static void saving_run(struct loop_work *w)
{
    struct saving *s = container_of(w, struct saving, work);

    s->error.code = snapshot_publish(s->fd, s->part, s->path, &s->error);
}

static void saving_done(struct loop_work *w)
{
    struct saving *s = container_of(w, struct saving, work);

    client_closer_remove(s->call.db->client, &s->closer);
    saving_end(s);
}

static void saving_wait(struct client_closer *closer)
{
    (void)closer; /* work cannot be cancelled */
}

static void saving_received_cb(void *ctx, const struct kvs_error *error)
{
    struct saving *s = ctx;
    struct kvs_client *client = s->call.db->client;

    if (s->error.code == 0) {
        s->error = *error;
    }
    s->work = (struct loop_work){saving_run, saving_done};
    if (s->error.code == 0 && loop_work_submit(client->loop, &s->work) != 0) {
        (void)client_error_set(&s->error, KVS_E_NOMEM, NULL);
    }
    if (s->error.code != 0) {
        saving_end(s);
        return;
    }
    s->closer.close = saving_wait;
    list_init(&s->closer.node);
    client_closer_add(client, &s->closer);
}

static int saving_open(struct saving *s, const char *path)
{
    char *absolute = path_absolute(path);
    bool fits = absolute != NULL && path_format(s->path, sizeof s->path, "%s", absolute) &&
                path_format(s->part, sizeof s->part, "%s.part.XXXXXX", absolute);

    kvs_free(absolute);
    s->fd = fits ? mkostemp(s->part, O_CLOEXEC) : -1;
    return s->fd >= 0 ? 0 : error_errno(&s->error, path);
}

struct kvs_call *kvs_db_snapshot(struct kvs_db *db, const char *path)
{
    const struct kvs_call_options options = {.size = sizeof options, .timeout_ms = KVS_NO_TIMEOUT};
    struct kvs_call *call = flat_call_new(db, sizeof(struct saving));
    struct saving *s;
    int err;

    if (!flat_begin(call)) {
        return call;
    }
    s = container_of(call, struct saving, call);
    err = saving_open(s, path);
    if (err == 0) {
        err = kvs_snapshot(db->client, &options, saving_chunk, saving_received_cb, s);
    }
    if (err != 0 && s->fd >= 0) {
        (void)close(s->fd);
        (void)unlink(s->part);
    } else if (err != 0) {
        flat_end(call, err, s->error.msg);
    }
    flat_begun(call, err);
    return call;
}
