#include "kube/node/kubelet/pod/static_pod.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/checksum.h"
#include "base/error.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

#define MIRROR "kubernetes.io/config.mirror"

enum { NAME_BYTES = 256, NAMESPACE_BYTES = 64 };

/* --- manifests -------------------------------------------------------------------------------- */

int kubelet_manifest_set_uid(struct kubelet_manifest *m, const char *uid)
{
    struct kube_edit e = {.doc = m->doc};
    yyjson_mut_val *metadata = edit_object(&e, yyjson_mut_doc_get_root(m->doc), "metadata");

    (void)snprintf(m->uid, sizeof m->uid, "%s", uid);
    edit_text(&e, metadata, "uid", view_str(m->uid));
    edit_text(&e, edit_object(&e, metadata, "annotations"), "kubernetes.io/config.hash",
              view_str(m->uid));
    return e.failed ? KVS_E_NOMEM : 0;
}

/* A static pod tolerates all NoExecute taints, without a time limit, besides its own tolerations.
 */
static void tolerate_no_execute(struct kube_edit *e, yyjson_mut_val *spec)
{
    bool found = false;

    JSON_EACH(item, kube_json_get(spec, "tolerations")) {
        if (kube_json_is(item, "operator", "Exists") && kube_json_is(item, "effect", "NoExecute") &&
            kube_json_get_str(item, "key").len == 0 && kube_json_get_str(item, "value").len == 0) {
            kube_json_remove(item, "tolerationSeconds");
            found = true;
        }
    }
    if (!found) {
        edit_append(e, spec, "tolerations",
                    edit_json(e, view_str("{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}")));
    }
}

static int manifest_bind(struct kubelet_manifest *m, const char *node, int64_t now_ms)
{
    struct kube_edit e = {.doc = m->doc};
    yyjson_mut_val *pod = yyjson_mut_doc_get_root(m->doc);
    yyjson_mut_val *metadata = edit_object(&e, pod, "metadata");
    yyjson_mut_val *spec = edit_object(&e, pod, "spec");
    yyjson_mut_val *annotations = edit_object(&e, metadata, "annotations");
    char seen[KUBE_TIME_TEXT_MAX];
    char name[NAME_BYTES];
    char namespace[NAMESPACE_BYTES];

    (void)kube_time_print_micro(
        (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000}, seen);
    (void)snprintf(name, sizeof name, "%.*s-%s", PRINT_VIEW(kube_meta_name(pod)), node);
    edit_text(&e, metadata, "name", view_str(name));
    edit_default_text(&e, metadata, "namespace", "default");
    edit_text(&e, annotations, "kubernetes.io/config.seen", view_str(seen));
    edit_text(&e, annotations, "kubernetes.io/config.source", view_str("file"));
    edit_text(&e, spec, "nodeName", view_str(node));
    tolerate_no_execute(&e, spec);
    (void)snprintf(namespace, sizeof namespace, "%.*s", PRINT_VIEW(kube_meta_namespace(pod)));
    (void)snprintf(m->key, sizeof m->key, "%s/%s", namespace, name);
    return e.failed ? KVS_E_NOMEM : kubelet_manifest_set_uid(m, m->hash);
}

static int manifest_parse(struct kubelet_manifest *m, struct kvs_view text, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *pod = NULL;
    int err;

    m->doc = kube_json_new(kube_json_heap());
    err = kube_yaml_read_into(m->doc, text, &limits, &pod, NULL, error);
    if (err != 0) {
        return err;
    }
    if (!kube_json_is(pod, "kind", "Pod") || !kube_json_is(pod, "apiVersion", "v1") ||
        kube_meta_name(pod).len == 0) {
        return error_set(error, KVS_E_INVALID, "not a v1 Pod with a name");
    }
    yyjson_mut_doc_set_root(m->doc, pod);
    (void)snprintf(m->hash, sizeof m->hash, "%016llx%016llx",
                   (unsigned long long)checksum64(text.data, text.len, 0),
                   (unsigned long long)checksum64(text.data, text.len, 1));
    return 0;
}

static void scan_file(const struct kubelet_manifest_scan *scan, const char *name)
{
    struct kubelet_manifest m = {.doc = NULL};
    struct kvs_error error = {0};
    char path[PATH_MAX];
    struct stat info;
    BUF(text);
    int err;

    (void)path_format(path, sizeof path, "%s/%s", scan->directory, name);
    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, &error);
    if (err == KVS_E_IO && stat(path, &info) == 0 && S_ISREG(info.st_mode)) {
        log_warn(scan->log, "cannot read a static pod manifest", LOG_STR("why", error.msg));
        if (scan->unreadable != NULL) {
            scan->unreadable(scan->ctx, path);
        }
        return;
    }
    if (err == 0) {
        err = manifest_parse(&m, buf_view(&text), &error);
    }
    if (err == 0) {
        err = manifest_bind(&m, scan->node, scan->now_ms);
    }
    if (err == 0) {
        err = scan->found(scan->ctx, path, &m);
    }
    if (err != 0) {
        log_warn(scan->log, "ignored an invalid static pod manifest", LOG_STR("file", path),
                 LOG_STR("why", error.msg[0] != '\0' ? error.msg : kvs_strerror(err)));
    }
    yyjson_mut_doc_free(m.doc);
}

bool kubelet_manifests_scan(const struct kubelet_manifest_scan *scan)
{
    struct dirent **files = NULL;
    int n = scandir(scan->directory, &files, NULL, alphasort);

    if (n < 0) {
        return errno == ENOENT;
    }
    for (int i = 0; i < n; i++) {
        if (files[i]->d_name[0] != '.') {
            scan_file(scan, files[i]->d_name);
        }
        free(files[i]);
    }
    free(files);
    return true;
}

/* --- mirror pods ------------------------------------------------------------------------------ */

static int mirror_write(yyjson_mut_doc *doc, const char *uid, const char *node_uid, struct buf *to)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *pod = yyjson_mut_doc_get_root(doc);
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *owner = edit_new(&e);

    edit_text(&e, owner, "apiVersion", view_str("v1"));
    edit_text(&e, owner, "kind", view_str("Node"));
    edit_text(&e, owner, "name", kube_json_get_str(kube_json_get(pod, "spec"), "nodeName"));
    edit_text(&e, owner, "uid", view_str(node_uid));
    edit_bool(&e, owner, "controller", true);
    kube_json_remove(metadata, "uid");
    kube_json_remove(metadata, "ownerReferences");
    edit_append(&e, metadata, "ownerReferences", owner);
    edit_text(&e, edit_object(&e, metadata, "annotations"), MIRROR, view_str(uid));
    return e.failed ? KVS_E_NOMEM : kube_json_write(to, pod);
}

void kubelet_mirror_write(const struct kubelet_manifest *m,
                          const char *node_uid,
                          struct buf *path,
                          struct buf *body)
{
    yyjson_mut_doc *doc = yyjson_mut_doc_mut_copy(m->doc, kube_json_heap());

    buf_printf(path, "/api/v1/namespaces/%.*s/pods", (int)strcspn(m->key, "/"), m->key);
    if (doc == NULL || mirror_write(doc, m->uid, node_uid, body) != 0) {
        body->failed = true;
    }
    yyjson_mut_doc_free(doc);
}

const char *kubelet_mirrored_uid(yyjson_val *pod)
{
    return yyjson_get_str(yyjson_obj_get(yyjson_ptr_get(pod, "/metadata/annotations"), MIRROR));
}
