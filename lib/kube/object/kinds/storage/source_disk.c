/* Remote volume sources: file servers, block devices, cloud disks. */
#include <ctype.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/storage/source.h"
#include "kube/object/kinds/texts.h"

/* A reference to a secret; that of a persistent volume also needs a namespace. */
static void check_secret_ref(const struct check *source, const struct source_owner *owner)
{
    struct kube_path path;
    struct check ref;

    pod_check_secret_ref(source, "secretRef");
    check_enter(source, "secretRef", &path, &ref);
    if (owner->pod == NULL && yyjson_mut_is_obj(ref.object)) {
        (void)check_required(&ref, "namespace");
    }
}

/* ---- over the network ------------------------------------------------------------------------ */

void source_nfs(const struct check *source, const struct source_owner *owner)
{
    struct kvs_view path = pod_text(source->object, "path");

    (void)owner;
    if (!view_starts_with(path, "/")) {
        check_say(source, "path", kube_bad_string(path), "must be an absolute path");
    }
}

static bool is_all(struct kvs_view text, size_t from, int (*is)(int))
{
    const unsigned char *at = text.data;

    for (size_t i = from; i < text.len; i++) {
        if (is(at[i]) == 0) {
            return false;
        }
    }
    return true;
}

/* iqn.2026-01.com.example:storage: a month, the owner's domain, a name without the characters
 * listed below. */
static bool is_iqn(struct kvs_view text)
{
    enum { DATE = 4, DOMAIN = 12 };
    const char *at = text.data;
    const char *colon = memchr(text.data, ':', text.len);
    size_t end = colon == NULL ? 0 : (size_t)(colon - at);

    if (end <= DOMAIN || end + 1 == text.len || at[3] != '.' || at[8] != '-' || at[11] != '.') {
        return false;
    }
    for (size_t i = DATE; i < DOMAIN - 1; i++) {
        if (i != 8 && isdigit((unsigned char)at[i]) == 0) {
            return false;
        }
    }
    for (size_t i = DOMAIN; i < end; i++) {
        if (isalnum((unsigned char)at[i]) == 0 && at[i] != '-' && at[i] != '.') {
            return false;
        }
    }
    for (size_t i = end + 1; i < text.len; i++) {
        if (at[i] == '\0' || strchr(",;*&$| \t\n\f\r", at[i]) != NULL) {
            return false;
        }
    }
    return true;
}

static void check_iscsi_name(const struct check *source,
                             const struct source_owner *owner,
                             const char *name,
                             const char *shown)
{
    enum { PREFIX = 4, EUI = 16, NAA = 32 };
    struct kvs_view text = pod_text(source->object, name);

    if (!view_starts_with(text, "iqn") && !view_starts_with(text, "eui") &&
        !view_starts_with(text, "naa")) {
        check_say(source, shown, kube_bad_string(text),
                  owner->pod == NULL ? "must be valid format"
                                     : "must be valid format starting with iqn, eui, or naa");
    } else if (view_starts_with(text, "iqn")
                   ? !is_iqn(text)
                   : text.len != PREFIX + (view_starts_with(text, "eui") ? EUI : NAA) ||
                         !is_all(text, PREFIX, isalnum)) {
        check_say(source, shown, kube_bad_string(text), "must be valid format");
    }
}

/* Both names are a part of the path at which the node mounts it. For pods that is an error of the
 * volume's name (pod_volume.c). */
static void check_iscsi_length(const struct check *source, const struct source_owner *owner)
{
    enum { LONGEST = 64 };
    struct kvs_view portal = pod_text(source->object, "targetPortal");

    if (owner->pod == NULL && owner->volume.len + 1 + portal.len > LONGEST) {
        check_say(
            source, "targetportal", kube_bad_string(portal),
            "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if "
            "iscsi.initiatorName is specified.");
    }
}

void source_iscsi(const struct check *source, const struct source_owner *owner)
{
    bool has_initiator = yyjson_mut_is_str(kube_json_get(source->object, "initiatorName"));

    if (has_initiator) {
        check_iscsi_length(source, owner);
    }
    if (check_required(source, "iqn")) {
        check_iscsi_name(source, owner, "iqn", "iqn");
    }
    check_range(source, "lun", 0, UINT8_MAX);
    if ((kube_json_get_bool(source->object, "chapAuthDiscovery") ||
         kube_json_get_bool(source->object, "chapAuthSession")) &&
        !yyjson_mut_is_obj(kube_json_get(source->object, "secretRef"))) {
        check_need(source, "secretRef", "");
    }
    if (owner->pod == NULL) {
        pod_check_secret_ref(source, "secretRef");
    }
    if (has_initiator) {
        check_iscsi_name(source, owner, "initiatorName", "initiatorname");
    }
}

void source_fibre_channel(const struct check *source, const struct source_owner *owner)
{
    bool has_names = !kube_json_is_empty(kube_json_get(source->object, "targetWWNs"));
    bool has_ids = !kube_json_is_empty(kube_json_get(source->object, "wwids"));

    (void)owner;
    if (!has_names && !has_ids) {
        check_need(source, "targetWWNs", "must specify either targetWWNs or wwids, but not both");
    }
    if (has_names && has_ids) {
        check_say_list(source, "targetWWNs", "string",
                       "targetWWNs and wwids can not be specified simultaneously");
    }
    if (has_names && !kube_json_is_set(kube_json_get(source->object, "lun"))) {
        check_need(source, "lun", "lun is required if targetWWNs is specified");
    } else if (has_names) {
        check_range(source, "lun", 0, UINT8_MAX);
    }
}

/* Only persistent volumes have the member. */
void source_glusterfs(const struct check *source, const struct source_owner *owner)
{
    yyjson_mut_val *namespace = kube_json_get(source->object, "endpointsNamespace");

    (void)owner;
    if (yyjson_mut_is_str(namespace) && yyjson_mut_get_len(namespace) == 0) {
        check_say(source, "endpointsNamespace", kube_bad_string(view_str("")),
                  "if the endpointnamespace is set, it must be a valid namespace name");
    } else {
        check_name(source, "endpointsNamespace", kube_name_dns1123_label);
    }
}

void source_flocker(const struct check *source, const struct source_owner *owner)
{
    struct kvs_view name = pod_text(source->object, "datasetName");
    struct kvs_view uuid = pod_text(source->object, "datasetUUID");

    (void)owner;
    if (name.len == 0 && uuid.len == 0) {
        kube_errors_required(source->errors, source->path,
                             "one of datasetName and datasetUUID is required");
    }
    if (name.len > 0 && uuid.len > 0) {
        pod_say_here(source, kube_bad_string(view_str("resource")),
                     "datasetName and datasetUUID can not be specified simultaneously");
    }
    if (memchr(name.data, '/', name.len) != NULL) {
        check_say(source, "datasetName", kube_bad_string(name), "must not contain '/'");
    }
}

/* "host:port", with brackets around an IPv6 address. */
static bool is_host_port(struct kvs_view text)
{
    const char *at = text.data;
    const char *colon = memrchr(at, ':', text.len);

    if (colon == NULL) {
        return false;
    }
    return at[0] == '[' ? colon > at && colon[-1] == ']'
                        : memchr(at, ':', text.len) == (const void *)colon;
}

void source_quobyte(const struct check *source, const struct source_owner *owner)
{
    static const char pairs[] = "must be a host:port pair or multiple pairs separated by commas";
    enum { TENANT_MAX = 64 };
    struct kvs_view registry = pod_text(source->object, "registry");
    struct kvs_view rest = registry;

    (void)owner;
    if (registry.len == 0) {
        check_need(source, "registry", pairs);
    } else if (pod_text(source->object, "tenant").len > TENANT_MAX) {
        check_need(source, "tenant", "must be a UUID and may not exceed a length of 64 characters");
    } else {
        for (const char *comma = rest.data; comma != NULL;) {
            comma = memchr(rest.data, ',', rest.len);
            size_t len = comma == NULL ? rest.len : (size_t)(comma - (const char *)rest.data);

            if (!is_host_port(view_make(rest.data, len))) {
                check_say(source, "registry", kube_bad_string(registry), pairs);
            }
            rest = comma == NULL ? rest : view_make(comma + 1, rest.len - len - 1);
        }
    }
    (void)check_required(source, "volume");
}

/* ---- cloud disks ----------------------------------------------------------------------------- */

/* 0 stands for none. */
void source_partition(const struct check *source, const struct source_owner *owner)
{
    int64_t partition = kube_json_get_int(source->object, "partition", 0);

    (void)owner;
    if (partition < 0 || partition > UINT8_MAX) {
        check_say(source, "partition", kube_bad_int(partition),
                  "must be between 1 and 255, inclusive");
    }
}

void source_cinder(const struct check *source, const struct source_owner *owner)
{
    check_secret_ref(source, owner);
}

/* Only persistent volumes have the member. */
void source_azure_file(const struct check *source, const struct source_owner *owner)
{
    (void)owner;
    if (yyjson_mut_is_str(kube_json_get(source->object, "secretNamespace"))) {
        (void)check_required(source, "secretNamespace");
    }
}

void source_azure_disk(const struct check *source, const struct source_owner *owner)
{
    static const char *const caches[] = {"None", "ReadOnly", "ReadWrite"};
    static const char *const kinds[] = {"Dedicated", "Managed", "Shared"};
    static const char *const managed[] = {
        "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/"
        "{disk-id}"};
    static const char *const blob[] = {
        "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"};
    struct kvs_view uri = pod_text(source->object, "diskURI");
    struct kube_path path = kube_path_child(source->path, "diskURI");
    bool is_managed = kube_json_is(source->object, "kind", "Managed");

    (void)owner;
    pod_one_of(source, "cachingMode", caches, ARRAY_LEN(caches));
    pod_one_of(source, "kind", kinds, ARRAY_LEN(kinds));
    if (yyjson_mut_is_str(kube_json_get(source->object, "kind")) &&
        !view_starts_with(uri, is_managed ? "/subscriptions/" : "https://")) {
        kube_errors_not_supported(source->errors, &path, kube_bad_string(uri),
                                  is_managed ? managed : blob, 1);
    }
}

void source_storage_os(const struct check *source, const struct source_owner *owner)
{
    pod_required_name(source, "volumeName", kube_name_dns1123_label);
    check_name(source, "volumeNamespace", kube_name_dns1123_label);
    check_secret_ref(source, owner);
}
