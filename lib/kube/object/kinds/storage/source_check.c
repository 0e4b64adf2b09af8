/* The table of volume sources, for pods and persistent volumes: their required members and further
 * checks. */
#include "kube/object/kinds/storage/source.h"

#include <string.h>
#include <strings.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/storage/volume.h"

/* --- on the node ------------------------------------------------------------------------------ */

static void check_host_path(const struct check *source, const struct source_owner *owner)
{
    static const char *const types[] = {
        "",     "BlockDevice",  "CharDevice", "Directory", "DirectoryOrCreate",
        "File", "FileOrCreate", "Socket"};
    struct kvs_view path = pod_text(source->object, "path");

    (void)owner;
    if (path.len > 0) {
        pod_check_no_backsteps(source, "path", path);
        check_choice(source, "type", types, ARRAY_LEN(types));
    }
}

static void check_local(const struct check *source, const struct source_owner *owner)
{
    (void)owner;
    pod_check_no_backsteps(source, "path", pod_text(source->object, "path"));
}

/* --- plugins ---------------------------------------------------------------------------------- */

/* Options in Kubernetes' namespaces are reserved for the kubelet. */
static bool is_reserved(struct kvs_view key)
{
    static const char *const own[] = {"kubernetes.io", "k8s.io"};
    const char *p = key.data;
    const char *slash = key.len == 0 ? NULL : memchr(p, '/', key.len);
    size_t len = slash == NULL ? key.len : (size_t)(slash - p);

    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        size_t n = strlen(own[i]);

        if (len >= n && strncasecmp(p + len - n, own[i], n) == 0 &&
            (len == n || p[len - n - 1] == '.')) {
            return true;
        }
    }
    return false;
}

static void check_flex(const struct check *source, const struct source_owner *owner)
{
    struct kube_path options = kube_path_child(source->path, "options");

    (void)owner;
    JSON_EACH_KEY(key, kube_json_get(source->object, "options")) {
        struct kube_path path = kube_path_key(&options, kube_json_str(key));

        if (is_reserved(kube_json_str(key))) {
            kube_errors_invalid(source->errors, &path, kube_bad_string(kube_json_str(key)),
                                "kubernetes.io and k8s.io namespaces are reserved");
        }
    }
}

static void check_csi_secret(const struct check *source, const char *name)
{
    struct kube_path path;
    struct check ref;

    check_enter(source, name, &path, &ref);
    if (kube_json_is_set(ref.object)) {
        check_filled(&ref, "name", "", kube_name_dns1123_subdomain);
        check_filled(&ref, "namespace", "", kube_name_dns1123_label);
    }
}

static void check_csi_secrets(const struct check *source)
{
    static const char *const secrets[] = {"controllerPublishSecretRef", "controllerExpandSecretRef",
                                          "nodePublishSecretRef", "nodeExpandSecretRef"};

    for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
        check_csi_secret(source, secrets[i]);
    }
}

/* The secret is in the pod's namespace; errors are reported at the source's "name". */
static void check_csi_pod_secret(const struct check *source)
{
    static const char member[] = "nodePublishSecretRef";
    struct kvs_view name = pod_text(kube_json_get(source->object, member), "name");

    pod_check_secret_ref(source, member);
    if (name.len > 0) {
        check_text(source, "name", name, kube_name_dns1123_subdomain);
    }
}

static void check_csi(const struct check *source, const struct source_owner *owner)
{
    check_driver_name(source, "driver");
    if (owner->pod != NULL) {
        check_csi_pod_secret(source);
    } else {
        (void)check_required(source, "volumeHandle");
        check_csi_secrets(source);
    }
}

/* --- the table -------------------------------------------------------------------------------- */

/* In the order in which a pod's sources are checked. `shown` and `shown_twice` are the names in
 * errors, where they differ from the member's. */
static const struct source {
    const char *type;
    const char *required[3]; /* strings and lists */
    source_fn *check;
    const char *shown;
    const char *shown_twice;
} sources[] = {
    {"emptyDir", {NULL}, source_empty_dir, NULL, NULL},
    {"hostPath", {"path"}, check_host_path, NULL, NULL},
    {"gitRepo", {"repository"}, source_git_repo, NULL, NULL},
    {"gcePersistentDisk", {"pdName"}, source_partition, "persistentDisk", NULL},
    {"awsElasticBlockStore", {"volumeID"}, source_partition, NULL, NULL},
    {"secret", {"secretName"}, source_files, NULL, NULL},
    {"nfs", {"server", "path"}, source_nfs, NULL, NULL},
    {"iscsi", {"targetPortal"}, source_iscsi, NULL, NULL},
    {"glusterfs", {"endpoints", "path"}, source_glusterfs, NULL, NULL},
    {"flocker", {NULL}, source_flocker, NULL, NULL},
    {"persistentVolumeClaim", {"claimName"}, NULL, NULL, NULL},
    {"rbd", {"monitors", "image"}, NULL, NULL, NULL},
    {"cinder", {"volumeID"}, source_cinder, NULL, NULL},
    {"cephfs", {"monitors"}, NULL, NULL, "cephFS"},
    {"quobyte", {NULL}, source_quobyte, NULL, NULL},
    {"downwardAPI", {NULL}, source_downward, NULL, "downwarAPI"},
    {"fc", {NULL}, source_fibre_channel, NULL, NULL},
    {"flexVolume", {"driver"}, check_flex, NULL, NULL},
    {"configMap", {"name"}, source_files, NULL, NULL},
    {"azureFile", {"secretName", "shareName"}, source_azure_file, NULL, NULL},
    {"vsphereVolume", {"volumePath"}, NULL, NULL, NULL},
    {"photonPersistentDisk", {"pdID"}, NULL, NULL, NULL},
    {"portworxVolume", {"volumeID"}, NULL, NULL, NULL},
    {"azureDisk", {"diskName", "diskURI"}, source_azure_disk, NULL, NULL},
    {"storageos", {NULL}, source_storage_os, NULL, NULL},
    {"projected", {NULL}, source_projected, NULL, NULL},
    {"scaleIO", {"gateway", "system", "volumeName"}, NULL, NULL, NULL},
    {"csi", {NULL}, check_csi, NULL, NULL},
    {"ephemeral", {NULL}, source_ephemeral, NULL, NULL},
    {"image", {NULL}, source_image, NULL, NULL},
    {"local", {"path"}, check_local, NULL, NULL}, /* not in pods */
};

/* The sources of persistent volumes, in the order in which they are checked. */
static const char *const of_volumes[] = {
    "hostPath",
    "gcePersistentDisk",
    "awsElasticBlockStore",
    "glusterfs",
    "flocker",
    "nfs",
    "rbd",
    "quobyte",
    "cephfs",
    "iscsi",
    "cinder",
    "fc",
    "flexVolume",
    "azureFile",
    "vsphereVolume",
    "photonPersistentDisk",
    "portworxVolume",
    "azureDisk",
    "scaleIO",
    "local",
    "storageos",
    "csi",
};

const char *volume_source_name(size_t i)
{
    return i < ARRAY_LEN(of_volumes) ? of_volumes[i] : NULL;
}

/* Number `i` of those that the owner may have; NULL at the end. */
static const struct source *source_at(const struct source_owner *owner, size_t i)
{
    const struct source *s = sources;

    if (owner->pod != NULL) {
        return i < ARRAY_LEN(sources) ? &sources[i] : NULL;
    }
    if (i == ARRAY_LEN(of_volumes)) {
        return NULL;
    }
    while (strcmp(s->type, of_volumes[i]) != 0) {
        s++;
    }
    return s;
}

/* A required string or list. */
static void check_there(const struct check *source, const char *name)
{
    yyjson_mut_val *value = kube_json_get(source->object, name);

    if (yyjson_mut_is_str(value) ? yyjson_mut_get_len(value) == 0 : kube_json_is_empty(value)) {
        check_need(source, name, "");
    }
}

static void
check_source(const struct check *source, const struct source *s, const struct source_owner *owner)
{
    for (size_t i = 0; i < ARRAY_LEN(s->required) && s->required[i] != NULL; i++) {
        check_there(source, s->required[i]);
    }
    if (s->check != NULL) {
        s->check(source, owner);
    }
}

void check_sources(const struct check *volume, const struct source_owner *owner)
{
    const struct source *s;
    size_t n = 0;

    for (size_t i = 0; (s = source_at(owner, i)) != NULL; i++) {
        struct kube_path path;
        struct check source;

        check_enter(volume, s->type, &path, &source);
        if (!yyjson_mut_is_obj(source.object)) {
            continue;
        }
        /* Kubernetes lets a persistent volume have a flexVolume after another source. */
        if (n++ == 0 || (owner->pod == NULL && strcmp(s->type, "flexVolume") == 0)) {
            path = kube_path_child(volume->path, s->shown != NULL ? s->shown : s->type);
            check_source(&source, s, owner);
        } else {
            check_forbid(volume, s->shown_twice != NULL ? s->shown_twice : s->type,
                         "may not specify more than 1 volume type");
        }
    }
    if (n == 0) {
        kube_errors_required(volume->errors, volume->path, "must specify a volume type");
    }
}

void check_volume_source(const struct check *spec, struct kvs_view name)
{
    check_sources(spec, &(struct source_owner){.volume = name});
}
