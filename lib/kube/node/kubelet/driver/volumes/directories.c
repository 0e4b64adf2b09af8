/* Volumes that are directories on this node. One is created when a pod first uses it. After its
 * claim is deleted, the controller manager removes it with DELETE /volumes/NAME. */
#include "kube/node/kubelet/driver/volumes/directories.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/path.h"
#include "base/tree.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/object/text/names.h"
#include "kube/object/volume/volume.h"

int directories_make(const char *path, struct kvs_error *error)
{
    struct stat st;
    int err = folder_make_all(VOLUME_DIRECTORIES, error);

    /* An existing directory keeps the permissions that its pods gave it. */
    return err != 0 || stat(path, &st) == 0 ? err : folder_make(path, 0777, error);
}

/* Runs on a worker thread: there may be millions of files. */
struct removing {
    struct loop_work work;
    struct kubelet *kubelet;
    struct rpc_call *call;
    char path[PATH_BYTES];
    int error; /* errno; 0: removed */
};

static void remove_run(struct loop_work *work)
{
    struct removing *r = container_of(work, struct removing, work);

    r->error = tree_remove(r->path);
}

/* Responds with a Status: the controller manager copies its message to the volume. */
static void reply_failure(const struct removing *r)
{
    char message[PATH_BYTES + 200];
    struct buf body;

    (void)snprintf(message, sizeof message, "%s cannot be removed: %s", r->path,
                   strerror(r->error));
    buf_init(&body);
    buf_append_str(&body, "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":\"Failure\","
                          "\"code\":500,\"message\":");
    utf8_append_json(&body, view_str(message));
    buf_append_str(&body, "}");
    serve_body(r->call, 500, "application/json", &body);
}

static void remove_done(struct loop_work *work)
{
    struct removing *r = container_of(work, struct removing, work);

    if (r->error != 0) {
        reply_failure(r);
    } else {
        serve_text(r->call, 200, "ok");
    }
    kubelet_end_work(r->kubelet);
    kvs_free(r);
}

void serve_volumes(const struct serve_request *request)
{
    const char *name = request->parts[1];
    struct kube_name_messages messages;
    struct removing *r;

    if (!view_equal_str(rpc_http_method(request->call), "DELETE")) {
        serve_text(request->call, 405, "only DELETE is allowed on volumes\n");
        return;
    }
    if (!kube_name_dns1123_subdomain(view_str(name), &messages)) {
        serve_text(request->call, 400, "\"%.100s\" is not the name of a volume\n", name);
        return;
    }
    r = kvs_calloc(1, sizeof *r);
    r->kubelet = request->kubelet;
    r->call = request->call;
    r->work = (struct loop_work){.run = remove_run, .done = remove_done};
    (void)path_format(r->path, sizeof r->path, "%s/%s", VOLUME_DIRECTORIES, name);
    if (loop_work_submit(r->kubelet->loop, &r->work) != 0) {
        serve_text(r->call, 503, "out of memory\n");
        kvs_free(r);
        return;
    }
    r->kubelet->n_working++;
}
