#include "kube/node/kubelet/driver/runtime/state_files.h"

#include <stdlib.h>

#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/object/json/json.h"

bool state_files_find(const Cri__StatusResponse *config,
                      const char *container,
                      struct state_files *ret)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    ARENA(arena);
    const yyjson_alc alc = kube_json_arena(&arena);
    yyjson_mut_doc *doc;
    struct kvs_view state;

    if (kube_json_read(view_str(cri_pairs_get(CRI_PAIRS(config, info), "config")), &limits, &alc,
                       &doc, NULL) != 0) {
        return false;
    }
    state = kube_json_get_str(yyjson_mut_doc_get_root(doc), "stateDir");
    return state.len > 0 &&
           path_format(ret->io, sizeof ret->io, "%.*s/containers/%s/io", (int)state.len,
                       (const char *)state.data, container) &&
           path_format(ret->task, sizeof ret->task,
                       "%.*s/../io.containerd.runtime.v2.task/k8s.io/%s", (int)state.len,
                       (const char *)state.data, container);
}

int state_files_pid(const struct state_files *files, const char *name)
{
    char path[PATH_BYTES + 160];
    BUF(text);

    if (!path_format(path, sizeof path, "%s/%s.pid", files->task, name) ||
        !folder_read(path, 16, &text) || text.len == 0) {
        return 0;
    }
    buf_append_u8(&text, 0);
    return (int)strtol((const char *)text.data, NULL, 10);
}
