#include "kube/node/kubelet/driver/cpus/state_file.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

static const char *take_entries(yyjson_mut_val *entries, state_entry_fn *take, void *ctx)
{
    JSON_EACH_KEY(uid, entries) {
        JSON_EACH_KEY(name, yyjson_mut_obj_iter_get_val(uid)) {
            const char *fault = take(ctx, yyjson_mut_get_str(uid), yyjson_mut_get_str(name),
                                     yyjson_mut_obj_iter_get_val(name));

            if (fault != NULL) {
                return fault;
            }
        }
    }
    return NULL;
}

int state_file_load(const struct kubelet *k,
                    const char *name,
                    state_entry_fn *take,
                    void *ctx,
                    struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    const char *fault = "it cannot be read as JSON";
    char path[PATH_BYTES];
    BUF(text);

    if (!path_format(path, sizeof path, "%s/%s", k->options.root_dir, name)) {
        return error_errno(error, path);
    }
    if (access(path, F_OK) != 0) {
        return 0;
    }
    if (text_file_read(path, KUBE_JSON_BYTES_MAX, &text, NULL) == 0 &&
        kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL) == 0) {
        fault = take_entries(kube_json_get(yyjson_mut_doc_get_root(doc), "entries"), take, ctx);
    }
    yyjson_mut_doc_free(doc);
    if (fault != NULL) {
        return error_set(error, KVS_E_INVALID, "%s: %s; drain the node and delete this file", path,
                         fault);
    }
    return 0;
}

int state_file_store(const struct kubelet *k,
                     const char *name,
                     struct kube_edit *e,
                     yyjson_mut_val *state,
                     struct kvs_error *error)
{
    char path[PATH_BYTES];
    BUF(text);
    int err;

    (void)path_format(path, sizeof path, "%s/%s", k->options.root_dir, name);
    edit_int(e, state, "checksum", 0); /* to Kubernetes' kubelet, this means that there is none */
    err = e->failed ? KVS_E_NOMEM : kube_json_write(&text, state);
    yyjson_mut_doc_free(e->doc);
    if (err == 0) {
        errno =
            file_replace(path, buf_view(&text), &(struct file_options){.mode = 0600, .sync = true});
        err = errno != 0 ? folder_fail(error, path) : 0;
    }
    return err;
}

int state_file_remove(const struct kubelet *k, const char *name, struct kvs_error *error)
{
    char path[PATH_BYTES];

    (void)path_format(path, sizeof path, "%s/%s", k->options.root_dir, name);
    if (unlink(path) != 0) {
        return errno == ENOENT ? 0 : folder_fail(error, path);
    }
    log_info(k->log, "deleted the state of a manager whose policy is none", LOG_STR("file", path));
    return 0;
}
