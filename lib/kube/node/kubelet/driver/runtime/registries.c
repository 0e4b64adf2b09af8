/* The node's own credentials for image registries. */
#include <stdio.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

enum { CONFIG_MAX = 10 * 1024 * 1024 };

/* NULL if the file does not exist or is not a JSON object. */
static yyjson_mut_val *
read_config(const struct kubelet *k, const char *folder, const char *name, struct arena *arena)
{
    const struct kube_json_limits limits = {CONFIG_MAX, KUBE_JSON_DEPTH_MAX};
    const yyjson_alc alc = kube_json_arena(arena);
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *root = NULL;
    char path[PATH_BYTES];
    BUF(text);

    if (folder != NULL && path_format(path, sizeof path, "%s/%s", folder, name) &&
        folder_read(path, CONFIG_MAX, &text)) {
        if (kube_json_read(buf_view(&text), &limits, &alc, &doc, NULL) == 0 &&
            yyjson_mut_is_obj(yyjson_mut_doc_get_root(doc))) {
            root = yyjson_mut_doc_get_root(doc);
        } else {
            log_warn(k->log, "registry credentials are skipped: the file is not a JSON object",
                     LOG_STR("path", path));
        }
    }
    return root;
}

yyjson_mut_val *registries_read(const struct kubelet *k, struct arena *arena)
{
    const char *const folders[] = {k->options.root_dir, ".", getenv("HOME"), ""};
    const char *const names[] = {"config.json", "config.json", ".docker/config.json",
                                 ".docker/config.json"};
    yyjson_mut_val *config = NULL;

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        config = read_config(k, folders[i], names[i], arena);
        if (config != NULL) {
            return kube_json_get(config, "auths");
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(folders) && config == NULL; i++) {
        config = read_config(k, folders[i], ".dockercfg", arena);
    }
    return config;
}
