#include "config_files.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/error.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "config.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/node/kubelet/resources/thresholds.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/patch/patch_merge.h"

void config_files_blame(const char *path, struct kvs_view why, struct kvs_error *error)
{
    error_set(error, KVS_E_INVALID, "%.100s: %.*s", path, PRINT_VIEW(why));
}

int config_files_parse(yyjson_mut_doc *doc,
                       const char *path,
                       yyjson_mut_val **ret_value,
                       struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error why = {0};
    BUF(text);
    int err;

    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, error);
    if (err == 0 &&
        (err = kube_yaml_read_into(doc, buf_view(&text), &limits, ret_value, NULL, &why)) != 0) {
        config_files_blame(path, view_str(why.msg), error);
    }
    return err;
}

int config_files_check_entry(const char *path, struct kvs_error *error)
{
    struct stat status;

    if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
        config_files_blame(path, view_str("not a regular file"), error);
        return KVS_E_INVALID;
    }
    return 0;
}

static int read_config(yyjson_mut_doc *doc,
                       const char *path,
                       yyjson_mut_val *sources,
                       yyjson_mut_val **ret_config,
                       struct kvs_error *error)
{
    int err = config_files_parse(doc, path, ret_config, error);

    if (err == 0 && !kube_json_is(*ret_config, "kind", "KubeletConfiguration")) {
        config_files_blame(path, view_str("not a KubeletConfiguration"), error);
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        (void)yyjson_mut_obj_add(sources, yyjson_mut_strcpy(doc, path),
                                 yyjson_mut_val_mut_copy(doc, *ret_config));
    }
    return err;
}

/* --- drop-in files ---------------------------------------------------------------------------- */

/* Those that are not empty. Only the first would be read. */
static size_t count_documents(yyjson_mut_doc *doc, const char *path)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view rest = {0};
    struct kvs_view document;
    yyjson_mut_val *value;
    BUF(text);
    size_t n = 0;

    if (text_file_read(path, KUBE_JSON_BYTES_MAX, &text, NULL) == 0) {
        rest = buf_view(&text);
    }
    while (n < 2 && kube_yaml_next(&rest, &document)) {
        n += kube_yaml_read_into(doc, document, &limits, &value, NULL, NULL) == 0 &&
             !yyjson_mut_is_null(value);
    }
    return n;
}

/* The file is checked alone, so that an error names it. Warnings come from the merged result. */
static int merge_file(yyjson_mut_doc *doc,
                      yyjson_mut_val *config,
                      const char *path,
                      yyjson_mut_val *sources,
                      struct kvs_error *error)
{
    yyjson_mut_val *patch;
    BUF(warnings);
    BUF(why);
    int err = read_config(doc, path, sources, &patch, error);

    if (err != 0) {
        return err;
    }
    if (!kube_json_is(patch, "apiVersion", "kubelet.config.k8s.io/v1beta1")) {
        buf_append_str(&why, "apiVersion must be kubelet.config.k8s.io/v1beta1");
        err = KVS_E_INVALID;
    } else if (count_documents(doc, path) > 1) {
        buf_append_str(&why, "more than one YAML document");
        err = KVS_E_INVALID;
    }
    err = err != 0 ? err : kubelet_config_check(patch, &warnings, &why);
    err = err != 0 ? err : kube_patch_merge(doc, config, patch, &why);
    if (err != 0) {
        config_files_blame(path, why.len > 0 ? buf_view(&why) : view_str(kvs_strerror(err)), error);
    }
    return err;
}

/* Links to directories are not followed, and PATH_MAX limits the depth. */
static int /* NOLINTNEXTLINE(misc-no-recursion) */
merge_directory(yyjson_mut_doc *doc,
                yyjson_mut_val *config,
                const char *directory,
                yyjson_mut_val *sources,
                struct kvs_error *error)
{
    struct listing files;
    int why = listing_read(&files, directory, "");
    int err = why != 0 ? KVS_E_IO : 0;

    if (why != 0) {
        config_files_blame(directory, view_str(strerror(why)), error);
    }
    for (size_t i = 0; i < files.n && err == 0; i++) {
        char path[PATH_MAX];

        if (!path_format(path, sizeof path, "%s/%s", directory, files.entries[i].name)) {
            config_files_blame(directory, view_str("a path is too long"), error);
            err = KVS_E_INVALID;
        } else if (files.entries[i].is_directory) {
            err = merge_directory(doc, config, path, sources, error);
        } else if (view_ends_with(view_str(path), ".conf")) {
            err = config_files_check_entry(path, error);
            err = err != 0 ? err : merge_file(doc, config, path, sources, error);
        }
    }
    listing_fini(&files);
    return err;
}

/* Kubernetes merges into the defaults. That matters for a map, and where one default follows
 * another field. */
static int fill_defaults(yyjson_mut_doc *doc, yyjson_mut_val *config, bool has_file)
{
    struct kube_edit e = {.doc = doc};
    struct kvs_view frequency = kube_json_get_str(config, "nodeStatusUpdateFrequency");
    const char *thresholds = KUBELET_EVICTION_HARD;
    struct kvs_view signal;
    struct kvs_view least;

    if (has_file && !kube_json_is_set(kube_json_get(config, "evictionHard"))) {
        while (kubelet_next_pair(&thresholds, '<', &signal, &least)) {
            edit_map(&e, edit_object(&e, config, "evictionHard"), signal, least);
        }
    }
    edit_default_text(&e, config, "nodeStatusReportFrequency",
                      frequency.len > 0 ? frequency.data : "5m");
    return e.failed ? KVS_E_NOMEM : 0;
}

int config_files_read(yyjson_mut_doc *doc,
                      const char *file,
                      const char *directory,
                      yyjson_mut_val *sources,
                      yyjson_mut_val **ret_config,
                      struct kvs_error *error)
{
    int err = 0;

    if (file != NULL) {
        err = read_config(doc, file, sources, ret_config, error);
    } else {
        *ret_config = yyjson_mut_obj(doc);
    }
    if (err != 0 || directory == NULL || directory[0] == '\0') {
        return err;
    }
    err = fill_defaults(doc, *ret_config, file != NULL);
    return err != 0 ? err : merge_directory(doc, *ret_config, directory, sources, error);
}
