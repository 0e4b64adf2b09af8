#include "kube/node/kubelet/csi/volume.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/csi.h"

enum { POD_FACTS = 6 };

/* --- drivers ---------------------------------------------------------------------------------- */

void csi_driver_read(yyjson_mut_val *object, struct csi_driver *ret)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *modes = kube_json_get(spec, "volumeLifecycleModes");
    yyjson_mut_val *tokens = kube_json_get(spec, "tokenRequests");

    *ret = (struct csi_driver){
        .exists = object != NULL,
        .attaches = !kube_json_is_set(kube_json_get(spec, "attachRequired")) ||
                    kube_json_get_bool(spec, "attachRequired"),
        .wants_pod = kube_json_get_bool(spec, "podInfoOnMount"),
        .republishes = kube_json_get_bool(spec, "requiresRepublish"),
        .takes_persistent =
            kube_json_is_empty(modes) || kube_json_list_has(modes, view_str("Persistent")),
        .takes_inline = kube_json_list_has(modes, view_str("Ephemeral")),
        .takes_label = kube_json_get_bool(spec, "seLinuxMount"),
        .group_policy = kube_json_is(spec, "fsGroupPolicy", "File")   ? CSI_GROUP_ALWAYS
                        : kube_json_is(spec, "fsGroupPolicy", "None") ? CSI_GROUP_NEVER
                                                                      : CSI_GROUP_IF_SINGLE,
        .has_secret_tokens = kube_json_get_bool(spec, "serviceAccountTokenInSecrets"),
        .limit_period_s = kube_json_get_int(spec, "nodeAllocatableUpdatePeriodSeconds", 0),
        .tokens = kube_json_is_empty(tokens) ? NULL : tokens};
}

bool csi_driver_takes(const struct csi_driver *driver,
                      const struct csi_source *source,
                      struct buf *why)
{
    bool is_inline = source->spec == NULL;

    if (is_inline ? driver->takes_inline : driver->takes_persistent) {
        return true;
    }
    buf_printf(why, "volume mode \"%s\" not supported by driver ",
               is_inline ? "Ephemeral" : "Persistent");
    buf_append_view(why, source->driver);
    if (!driver->exists) {
        buf_append_str(why, " (no CSIDriver object)");
    } else {
        buf_printf(why, " (only supports [\"%s\"])", is_inline ? "Persistent" : "Ephemeral");
    }
    return false;
}

/* --- volumes ---------------------------------------------------------------------------------- */

bool csi_source_read(yyjson_mut_val *pod,
                     yyjson_mut_val *volume,
                     yyjson_mut_val *bound,
                     struct arena *arena,
                     struct csi_source *ret)
{
    yyjson_mut_val *spec = kube_json_get(bound, "spec");
    yyjson_mut_val *source = kube_json_get(bound != NULL ? spec : volume, "csi");
    char id[CSI_ID_BYTES];

    if (!kube_json_is_set(source)) {
        return false;
    }
    *ret = (struct csi_source){
        .driver = kube_json_get_str(source, "driver"), .source = source, .spec = spec};
    if (bound != NULL) {
        ret->name = kube_meta_name(bound);
        ret->handle = kube_json_get_str(source, "volumeHandle");
        ret->readonly =
            kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly");
    } else {
        ret->name = kube_json_get_str(volume, "name");
        ret->readonly = kube_json_get_bool(source, "readOnly");
        csi_inline_handle(kube_meta_uid(pod), ret->name, id);
        ret->handle = view_str(arena_strndup(arena, id, sizeof id - 1));
    }
    return true;
}

static bool is_block(const struct csi_source *source)
{
    return kube_json_is(source->spec, "volumeMode", "Block");
}

bool csi_gives_group(const struct csi_driver *driver, const struct csi_source *source)
{
    if (driver->group_policy == CSI_GROUP_NEVER || source->readonly || is_block(source)) {
        return false;
    }
    return driver->group_policy == CSI_GROUP_ALWAYS ||
           (kube_json_get_str(source->source, "fsType").len > 0 &&
            kube_json_list_has(kube_json_get(source->spec, "accessModes"),
                               view_str("ReadWriteOnce")));
}

/* Only the first access mode is used, as in Kubernetes. */
static Csi__AccessMode__Mode access_of(const struct csi_source *source, unsigned can)
{
    yyjson_mut_val *first = yyjson_mut_arr_get_first(kube_json_get(source->spec, "accessModes"));
    struct kvs_view mode = kube_json_str(first);
    bool knows_more = (can & 1U << CSI_CAN_WRITE_TWICE) != 0;

    if (view_equal_str(mode, "ReadOnlyMany")) {
        return CSI__ACCESS_MODE__MODE__MULTI_NODE_READER_ONLY;
    }
    if (view_equal_str(mode, "ReadWriteMany")) {
        return CSI__ACCESS_MODE__MODE__MULTI_NODE_MULTI_WRITER;
    }
    if (!knows_more) {
        return CSI__ACCESS_MODE__MODE__SINGLE_NODE_WRITER;
    }
    return view_equal_str(mode, "ReadWriteOncePod")
               ? CSI__ACCESS_MODE__MODE__SINGLE_NODE_SINGLE_WRITER
               : CSI__ACCESS_MODE__MODE__SINGLE_NODE_MULTI_WRITER;
}

static void read_mount(const struct csi_source *source,
                       unsigned can,
                       int64_t group,
                       struct arena *arena,
                       Csi__MountVolume *mount)
{
    yyjson_mut_val *options = kube_json_get(source->spec, "mountOptions");
    const char **flags = arena_calloc(arena, yyjson_mut_arr_size(options) + 1, sizeof *flags);
    char text[24];

    mount->fs_type = kube_json_get_str(source->source, "fsType").data;
    mount->mount_flags = flags;
    JSON_EACH(option, options) {
        flags[mount->n_mount_flags++] = kube_json_str(option).data;
    }
    if (source->label.len > 0) {
        const char *flag = arena_printf(arena, "context=\"%.*s\"", PRINT_VIEW(source->label)).data;

        flags[mount->n_mount_flags++] = flag;
    }
    if (group >= 0 && (can & 1U << CSI_CAN_SET_GROUP) != 0) {
        int len = snprintf(text, sizeof text, "%lld", (long long)group);

        mount->volume_mount_group = arena_strndup(arena, text, (size_t)len);
    }
}

void csi_read_capability(const struct csi_source *source,
                         unsigned can,
                         int64_t group,
                         struct arena *arena,
                         Csi__VolumeCapability **ret)
{
    struct {
        Csi__VolumeCapability capability;
        Csi__AccessMode access;
        Csi__Empty block;
        Csi__MountVolume mount;
    } *c = arena_calloc(arena, 1, sizeof *c);

    c->access.mode = access_of(source, can);
    c->capability.access_mode = &c->access;
    *ret = &c->capability;
    if (is_block(source)) {
        c->capability.block = &c->block;
        return;
    }
    c->capability.mount = &c->mount;
    read_mount(source, can, group, arena, &c->mount);
}

/* --- maps ------------------------------------------------------------------------------------- */

/* Reserves space for `more` extra entries. */
static struct csi_pairs read_map(yyjson_mut_val *map, size_t more, struct arena *arena)
{
    Csi__Entry **items = pbc_list(arena, yyjson_mut_obj_size(map) + more, sizeof **items);
    size_t n = 0;

    JSON_EACH_KEY(key, map) {
        *items[n++] =
            (Csi__Entry){.key = pbc_bytes(kube_json_str(key)),
                         .value = pbc_bytes(kube_json_str(yyjson_mut_obj_iter_get_val(key)))};
    }
    return (struct csi_pairs){items, n};
}

struct csi_pairs csi_read_pairs(yyjson_mut_val *map, struct arena *arena)
{
    return read_map(map, 0, arena);
}

int csi_read_secret(yyjson_mut_val *secret, struct arena *arena, struct csi_pairs *ret)
{
    int err = 0;

    *ret = read_map(kube_json_get(secret, "data"), 0, arena);
    for (size_t i = 0; err == 0 && i < ret->n; i++) {
        ProtobufCBinaryData *value = &ret->items[i]->value;
        uint8_t *plain = arena_alloc(arena, value->len / 4 * 3 + 3);
        size_t len = 0;
        size_t bad_at;

        err = base64_decode(plain, pbc_view(*value), &len, &bad_at) ? 0 : KVS_E_MALFORMED;
        *value = pbc_bytes(view_make(plain, len));
    }
    return err;
}

static const char tokens_key[] = "csi.storage.k8s.io/serviceAccount.tokens";

/* Replaces an existing entry, so that volume attributes cannot forge pod information. */
static void put(struct csi_pairs *pairs, const char *key, struct kvs_view value)
{
    size_t i = 0;

    while (i < pairs->n && !view_equal_str(pbc_view(pairs->items[i]->key), key)) {
        i++;
    }
    *pairs->items[i] = (Csi__Entry){.key = pbc_bytes(view_str(key)), .value = pbc_bytes(value)};
    pairs->n += i == pairs->n;
}

void csi_read_context(const struct csi_source *source,
                      const struct csi_driver *driver,
                      yyjson_mut_val *pod,
                      struct kvs_view tokens,
                      struct arena *arena,
                      struct csi_pairs *ret)
{
    yyjson_mut_val *attributes = kube_json_get(source->source, "volumeAttributes");

    *ret = read_map(attributes, POD_FACTS, arena);
    if (driver->wants_pod) {
        put(ret, "csi.storage.k8s.io/pod.name", kube_meta_name(pod));
        put(ret, "csi.storage.k8s.io/pod.namespace", kube_meta_namespace(pod));
        put(ret, "csi.storage.k8s.io/pod.uid", kube_meta_uid(pod));
        put(ret, "csi.storage.k8s.io/serviceAccount.name",
            kube_json_get_str(kube_json_get(pod, "spec"), "serviceAccountName"));
        put(ret, "csi.storage.k8s.io/ephemeral", view_str(source->spec == NULL ? "true" : "false"));
    }
    if (tokens.len > 0 && !driver->has_secret_tokens) {
        put(ret, tokens_key, tokens);
    }
}

void csi_add_secret_tokens(const struct csi_driver *driver,
                           struct kvs_view tokens,
                           struct arena *arena,
                           struct csi_pairs *secrets)
{
    Csi__Entry **items;

    if (tokens.len == 0 || !driver->has_secret_tokens) {
        return;
    }
    items = pbc_list(arena, secrets->n + 1, sizeof **items);
    for (size_t i = 0; i < secrets->n; i++) {
        *items[i] = *secrets->items[i];
    }
    secrets->items = items;
    put(secrets, tokens_key, tokens);
}
