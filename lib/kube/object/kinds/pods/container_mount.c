/* Validation of containers' volume mounts and raw block devices. */
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"

/* The mounts and devices of one container, by name and by path. */
struct mounts {
    const struct check *container;
    const struct pod_rules *rules;
    struct kube_path list;          /* some errors name it instead of the item */
    struct kube_keymap other_names; /* devices when checking mounts, and the reverse */
    struct kube_keymap other_paths;
    struct kube_keymap names; /* of the devices checked so far */
};

/* --- directories ------------------------------------------------------------------------------ */

static void check_sub_paths(const struct check *mount, const struct mounts *m, bool is_image)
{
    static const char *const names[] = {"subPath", "subPathExpr"};
    struct check list = *mount;

    list.path = &m->list;
    for (size_t i = 0; is_image && !check_since(mount, 33) && i < ARRAY_LEN(names); i++) {
        struct kvs_view path = pod_text(mount->object, names[i]);

        if (path.len > 0) {
            check_say(mount, names[i], kube_bad_string(path),
                      "not allowed in image volume sources");
        }
    }
    pod_check_local_path(&list, names[0], pod_text(mount->object, names[0]));
    if (pod_text(mount->object, names[0]).len > 0 && pod_text(mount->object, names[1]).len > 0) {
        check_say(mount, names[1], kube_bad_string(pod_text(mount->object, names[1])),
                  "subPathExpr and subPath are mutually exclusive");
    }
    pod_check_local_path(&list, names[1], pod_text(mount->object, names[1]));
}

static void check_propagation(const struct check *mount, const struct mounts *m)
{
    static const char *const modes[] = {"Bidirectional", "HostToContainer", "None"};
    yyjson_mut_val *context = kube_json_get(m->container->object, "securityContext");
    struct check list = *mount;

    list.path = &m->list;
    pod_one_of(&list, "mountPropagation", modes, ARRAY_LEN(modes));
    if (kube_json_is(mount->object, "mountPropagation", "Bidirectional") &&
        !kube_json_get_bool(context, "privileged")) {
        check_forbid(&list, "mountPropagation",
                     "Bidirectional mount propagation is available only to privileged containers");
    }
}

static void check_recursive(const struct check *mount, const struct mounts *m)
{
    static const char *const modes[] = {"Disabled", "Enabled", "IfPossible"};
    static const char name[] = "recursiveReadOnly";
    yyjson_mut_val *propagation = kube_json_get(mount->object, "mountPropagation");
    struct check list = *mount;

    list.path = &m->list;
    if (!kube_json_is(mount->object, name, "Enabled") &&
        !kube_json_is(mount->object, name, "IfPossible")) {
        pod_one_of(&list, name, modes, ARRAY_LEN(modes));
        return;
    }
    if (!kube_json_get_bool(mount->object, "readOnly")) {
        check_forbid(&list, name, "may only be specified when readOnly is true");
    }
    if (kube_json_is_set(propagation) && !view_equal_str(kube_json_str(propagation), "None")) {
        check_forbid(&list, name,
                     "may only be specified when mountPropagation is None or not specified");
    }
}

static void check_overlap(const struct check *item,
                          const struct mounts *m,
                          const char *path_name,
                          const char *in_names,
                          const char *in_paths)
{
    struct kvs_view name = pod_text(item->object, "name");
    struct kvs_view path = pod_text(item->object, path_name);

    if (kube_keymap_get(&m->other_names, name) != NULL) {
        check_say(item, "name", kube_bad_string(name), in_names);
    }
    if (kube_keymap_get(&m->other_paths, path) != NULL) {
        check_say(item, path_name, kube_bad_string(path), in_paths);
    }
}

static void check_mount(const struct check *mount, void *ctx)
{
    const struct mounts *m = ctx;
    struct kvs_view name = pod_text(mount->object, "name");
    struct kube_path path = kube_path_child(mount->path, "name");
    yyjson_mut_val *volume = kube_keymap_get(&m->rules->volumes, name);

    (void)check_required(mount, "name");
    if (volume == NULL) {
        kube_errors_not_found(mount->errors, &path, kube_bad_string(name));
    }
    (void)check_required(mount, "mountPath");
    if (check_seen(mount, "mountPath")) {
        check_say(mount, "mountPath", kube_bad_string(pod_text(mount->object, "mountPath")),
                  "must be unique");
    }
    check_overlap(mount, m, "mountPath", "must not already exist in volumeDevices",
                  "must not already exist as a path in volumeDevices");
    check_sub_paths(mount, m, yyjson_mut_is_obj(kube_json_get(volume, "image")));
    check_propagation(mount, m);
    check_recursive(mount, m);
}

/* --- devices ---------------------------------------------------------------------------------- */

static void check_device_path(const struct check *device)
{
    struct kvs_view path = pod_text(device->object, "devicePath");

    if (check_required(device, "devicePath") && pod_has_backsteps(path)) {
        check_say(device, "devicePath", kube_bad_string(path), "can not contain backsteps ('..')");
    }
}

static void check_device(const struct check *device, void *ctx)
{
    struct mounts *m = ctx;
    struct kvs_view name = pod_text(device->object, "name");
    struct kvs_view at = pod_text(device->object, "devicePath");
    struct kube_path path = kube_path_child(device->path, "name");
    yyjson_mut_val *volume = kube_keymap_get(&m->rules->volumes, name);
    void *before = NULL;

    if (check_required(device, "name") && kube_keymap_get(&m->names, name) != NULL) {
        check_say(device, "name", kube_bad_string(name), "must be unique");
    }
    if (volume == NULL) {
        kube_errors_not_found(device->errors, &path, kube_bad_string(name));
    } else if (!yyjson_mut_is_obj(kube_json_get(volume, "persistentVolumeClaim")) &&
               !yyjson_mut_is_obj(kube_json_get(volume, "ephemeral"))) {
        check_say(device, "name", kube_bad_string(name),
                  "can only use volume source type of PersistentVolumeClaim or Ephemeral for block "
                  "mode");
    }
    check_device_path(device);
    if (at.len > 0 && check_seen(device, "devicePath")) {
        check_say(device, "devicePath", kube_bad_string(at), "must be unique");
    }
    check_overlap(device, m, "devicePath", "must not already exist in volumeMounts",
                  "must not already exist as a path in volumeMounts");
    if (kube_keymap_put(&m->names, name, device->object, &before) != 0) {
        device->errors->failed = true;
    }
}

/* --- both ------------------------------------------------------------------------------------- */

static void check_list(const struct check *container,
                       const struct pod_rules *rules,
                       const char *list,
                       const char *other,
                       const char *other_path,
                       check_item_fn *fn)
{
    struct mounts m = {
        .container = container, .rules = rules, .list = kube_path_child(container->path, list)};

    if (kube_json_is_empty(kube_json_get(container->object, list))) {
        return;
    }
    check_index(container, other, "name", &m.other_names);
    check_index(container, other, other_path, &m.other_paths);
    kube_keymap_init(&m.names);
    check_each(container, list, fn, &m);
    kube_keymap_fini(&m.names);
    kube_keymap_fini(&m.other_names);
    kube_keymap_fini(&m.other_paths);
}

void pod_check_mounts(const struct check *container, const struct pod_rules *rules)
{
    check_list(container, rules, "volumeMounts", "volumeDevices", "devicePath", check_mount);
    check_list(container, rules, "volumeDevices", "volumeMounts", "mountPath", check_device);
}
