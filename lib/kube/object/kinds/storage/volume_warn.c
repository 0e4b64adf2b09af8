/* Warnings about volumes: deprecated or removed plugins, and overlapping paths. */
#include <string.h>

#include "kube/object/cache/keymap.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/pods/pod_warn.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/text/quote.h"

/* --- plugins ---------------------------------------------------------------------------------- */

static const char *const gone[][3] = {
    /* member, as warnings name it, since when */
    {"photonPersistentDisk", "photonPersistentDisk",
     "deprecated in v1.11, non-functional in v1.16+"},
    {"gitRepo", "gitRepo", "deprecated in v1.11"},
    {"scaleIO", "scaleIO", "deprecated in v1.16, non-functional in v1.22+"},
    {"flocker", "flocker", "deprecated in v1.22, non-functional in v1.25+"},
    {"storageos", "storageOS", "deprecated in v1.22, non-functional in v1.25+"},
    {"quobyte", "quobyte", "deprecated in v1.22, non-functional in v1.25+"},
    {"glusterfs", "glusterfs", "deprecated in v1.25, non-functional in v1.26+"},
    {"cephfs", "cephfs", "deprecated in v1.28, non-functional in v1.31+"},
    {"rbd", "rbd", "deprecated in v1.28, non-functional in v1.31+"},
};

static void warn_plugin(const struct check *volume, void *ctx)
{
    static const char *const maps[] = {"requests", "limits"};
    struct pod_warnings *w = ctx;
    struct kube_path ephemeral = kube_path_child(volume->path, "ephemeral");
    struct kube_path template = kube_path_child(&ephemeral, "volumeClaimTemplate");
    struct kube_path spec = kube_path_child(&template, "spec");
    struct kube_path path = kube_path_child(&spec, "resources");
    yyjson_mut_val *claim =
        kube_json_get(kube_json_get(volume->object, "ephemeral"), "volumeClaimTemplate");
    yyjson_mut_val *amounts = kube_json_get(kube_json_get(claim, "spec"), "resources");

    for (size_t i = 0; i < ARRAY_LEN(gone); i++) {
        if (yyjson_mut_is_obj(kube_json_get(volume->object, gone[i][0]))) {
            warn_at(w->out, volume->path, gone[i][1],
                    strcmp(gone[i][0], "gitRepo") == 0 && check_since(volume, 33)
                        ? "deprecated in v1.11, and disabled by default in v1.33+"
                        : gone[i][2]);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        struct kube_path map = kube_path_child(&path, maps[i]);

        warn_of_fraction(w->out, &map, kube_json_get(amounts, maps[i]), "storage");
    }
}

/* --- files ------------------------------------------------------------------------------------ */

/* The paths that a volume has so far. */
struct files {
    struct pod_warnings *w;
    struct kube_keymap paths; /* each with its source */
    struct kvs_view volume;
    bool is_projected;
};

/* An earlier path that is this one, a directory above it, or a file below it. Empty: none. */
static struct kvs_view files_overlap(const struct files *f, struct kvs_view path)
{
    const char *at = path.data;
    struct kube_keymap_at place;
    struct kvs_view next = {NULL, 0};
    BUF(below);

    for (size_t len = path.len; len > 0; len--) {
        struct kvs_view above = view_make(at, len);

        if ((len == path.len || at[len] == '/') && kube_keymap_get(&f->paths, above) != NULL) {
            place = kube_keymap_seek(&f->paths, above);
            (void)kube_keymap_next(&f->paths, &place, &next);
            return next;
        }
    }
    buf_append_view(&below, path);
    buf_append_str(&below, "/");
    if (!below.failed) {
        place = kube_keymap_seek(&f->paths, buf_view(&below));
        if (kube_keymap_next(&f->paths, &place, &next) == NULL || next.len < below.len ||
            memcmp(next.data, below.data, below.len) != 0) {
            next = view_make(NULL, 0);
        }
    }
    return next;
}

static const struct source_kind {
    const char *member;
    const char *kind;
    bool has_name;
} source_kinds[] = {
    {"configMap", "ConfigMap", true},
    {"secret", "Secret", true},
    {"downwardAPI", "DownwardAPI", false},
    {"serviceAccountToken", "ServiceAccountToken", false},
    {"clusterTrustBundle", "ClusterTrustBundle", true},
    {"podCertificate", "PodCertificate", false},
};

static const struct {
    const char *member;
    const char *what;
} certificate_files[] = {
    {"certificateChainPath", " chain"},
    {"keyPath", " key"},
    {"credentialBundlePath", " credential bundle"},
};

/* `source` is a volume, or a source of a projected volume. NULL: it has no files. */
static const struct source_kind *kind_of_source(yyjson_mut_val *source)
{
    for (size_t i = 0; i < ARRAY_LEN(source_kinds); i++) {
        if (yyjson_mut_is_obj(kube_json_get(source, source_kinds[i].member))) {
            return &source_kinds[i];
        }
    }
    return NULL;
}

/* `path` borrows from the source. */
static void print_source(struct buf *out, yyjson_mut_val *source, struct kvs_view path)
{
    const struct source_kind *kind = kind_of_source(source);
    yyjson_mut_val *from = kube_json_get(source, kind->member);

    buf_printf(out, " (%s", kind->kind);
    for (size_t i = 0; i < ARRAY_LEN(certificate_files); i++) {
        if (pod_text(from, certificate_files[i].member).data == path.data) {
            buf_append_str(out, certificate_files[i].what);
        }
    }
    if (kind->has_name) {
        buf_append_u8(out, ' ');
        kube_quote(out, pod_text(from, kube_json_get(from, "secretName") != NULL   ? "secretName"
                                       : kube_json_get(from, "signerName") != NULL ? "signerName"
                                                                                   : "name"));
    }
    buf_append_u8(out, ')');
}

static void
files_warn(struct files *f, yyjson_mut_val *source, struct kvs_view path, struct kvs_view other)
{
    struct buf *out = f->w->out;

    buf_append_str(out, "volume ");
    kube_quote(out, f->volume);
    if (f->is_projected) {
        buf_append_str(out, " (Projected)");
    } else {
        print_source(out, source, path);
    }
    buf_append_str(out, ": overlapping paths: ");
    kube_quote(out, path);
    if (f->is_projected) {
        print_source(out, source, path);
    }
    buf_append_str(out, " with ");
    kube_quote(out, other);
    if (f->is_projected) {
        print_source(out, kube_keymap_get(&f->paths, other), other);
    }
    buf_append_u8(out, 0);
}

static void files_add(struct files *f, yyjson_mut_val *source, struct kvs_view path)
{
    struct kvs_view other;
    void *before = NULL;

    while (path.len > 0 && ((const char *)path.data)[path.len - 1] == '/') {
        path.len--;
    }
    if (path.len == 0) {
        return;
    }
    other = files_overlap(f, path);
    if (other.len > 0) {
        files_warn(f, source, path, other);
    }
    if (kube_keymap_put(&f->paths, path, source, &before) != 0) {
        f->w->out->failed = true;
    }
}

static void files_add_source(struct files *f, yyjson_mut_val *source)
{
    const struct source_kind *kind = kind_of_source(source);
    yyjson_mut_val *from = kind == NULL ? NULL : kube_json_get(source, kind->member);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(from, "items"));
    yyjson_mut_val *item;

    files_add(f, source, pod_text(from, "path"));
    for (size_t i = 0; i < ARRAY_LEN(certificate_files); i++) {
        files_add(f, source, pod_text(from, certificate_files[i].member));
    }
    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        files_add(f, source, pod_text(item, "path"));
    }
}

static void warn_files(const struct check *volume, void *ctx)
{
    yyjson_mut_val *projected = kube_json_get(volume->object, "projected");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(projected, "sources"));
    struct files f = {.w = ctx, .volume = pod_text(volume->object, "name")};
    yyjson_mut_val *source;

    kube_keymap_init(&f.paths);
    files_add_source(&f, volume->object);
    f.is_projected = true;
    while ((source = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (yyjson_mut_obj_size(source) == 0) {
            buf_append_str(f.w->out, "volume ");
            kube_quote(f.w->out, f.volume);
            warn_say(f.w->out, " (Projected) has no sources provided");
        }
        files_add_source(&f, source);
    }
    kube_keymap_fini(&f.paths);
}

void pod_warn_volumes(struct pod_warnings *w)
{
    check_each(w->spec, "volumes", warn_plugin, w);
    check_each(w->spec, "volumes", warn_files, w);
}
