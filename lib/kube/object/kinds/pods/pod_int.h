/* Shared by the validation of a pod's spec. Each file covers one part of it. Rules, paths and
 * messages are those of Kubernetes' ValidatePodSpec, including its quirks: a few errors name
 * the list instead of the item.
 *
 * Fields of features that are off are checked where they have not been dropped (gated.h). */
#ifndef KUBE_STRATEGY_POD_INT_H
#define KUBE_STRATEGY_POD_INT_H

#include "kube/object/kinds/check.h"

/* The spec being validated. Maps are by name and borrow their keys. */
struct pod_rules {
    const struct check *spec;
    bool is_pod;                /* a pod's own, not a template's */
    struct kvs_view pod_name;   /* empty for templates */
    struct kube_keymap volumes; /* what containers may mount: those without errors */
    struct kube_keymap claims;  /* resourceClaims */
    struct kube_keymap invalid_volumes;
    struct kube_keymap containers;
    struct kube_keymap init_containers;
};

/* Validates a whole spec, unless an update leaves it unchanged. `pod` is NULL for a template. */
void pod_check_spec(const struct check *spec, yyjson_mut_val *pod);

/* A string member; never NULL. */
static inline struct kvs_view pod_text(yyjson_mut_val *object, const char *name)
{
    struct kvs_view text = kube_json_get_str(object, name);

    return text.data == NULL ? view_str("") : text;
}

/* An error about a member, with a formatted message that is cut at 4 kB. */
void pod_say(const struct check *c,
             const char *name,
             struct kube_bad_value value,
             const char *format,
             ...) KVS_PRINTF(4, 5);

/* Errors about the object itself. */
void pod_say_here(const struct check *c, struct kube_bad_value value, const char *why);
/* The same, showing the object in JSON, where Kubernetes prints a Go struct. */
void pod_say_json(const struct check *c, const char *name, yyjson_mut_val *value, const char *why);

/* The name in a reference to a secret, if there is one. */
void pod_check_secret_ref(const struct check *source, const char *name);
/* A member that is required, and valid by `grammar` if it is there. */
void pod_required_name(const struct check *c, const char *name, kube_name_fn grammar);
/* A string among `supported`; any other value that is set is invalid, including "". */
void pod_one_of(const struct check *c, const char *name, const char *const *supported, size_t n);

/* ---- paths: pod_path.c ---- */

/* Checks for `..` elements. A local path must also be relative, and a volume path must also not
 * start with `..`. */
void pod_check_no_backsteps(const struct check *c, const char *name, struct kvs_view path);
void pod_check_local_path(const struct check *c, const char *name, struct kvs_view path);
void pod_check_volume_path(const struct check *c, const char *name);
bool pod_has_backsteps(struct kvs_view path);
/* A member that is the mode of a file. */
void pod_check_mode(const struct check *c, const char *name);
/* A key of an object that becomes a file. */
void pod_check_key_to_path(const struct check *item, void *ctx);

/* ---- references to fields: pod_field.c ---- */

/* `ref` is a fieldRef or a resourceFieldRef; of a volume's file or an environment variable. */
void pod_check_field_ref(const struct check *ref, bool in_volume);
void pod_check_resource_ref(const struct check *ref, bool in_volume);
/* The items of a downward API volume, and of one among projected sources. */
void pod_check_downward_file(const struct check *file, const struct kube_path *source);

/* ---- volumes: pod_volume.c, pod_source.c, pod_projected.c; their sources: source.h ---- */

void pod_check_volumes(struct pod_rules *rules);
void pod_check_projected(const struct check *projected);

/* ---- containers: container*.c ---- */

void pod_check_containers(struct pod_rules *rules);
void pod_check_env(const struct check *container, struct pod_rules *rules);
void pod_check_mounts(const struct check *container, const struct pod_rules *rules);
void pod_check_running(const struct check *container, const struct pod_rules *rules);
/* The name of a resource that containers may request. */
void pod_check_resource_name(struct kube_errors *errors,
                             const struct kube_path *path,
                             struct kvs_view name);
/* Limits, requests and claims. */
void pod_check_resources(const struct check *resources, const struct pod_rules *rules);
/* A map of quantities; errors name it "limits". */
void pod_check_overhead(const struct check *overhead);
/* Pods only: a template may have a blank image that is replaced later. */
void pod_check_image_blanks(const struct check *container, void *ctx);
/* Calls `fn` for each container: first init containers, the ephemeral ones last. */
void pod_each_container(const struct check *spec, check_item_fn *fn, void *ctx);

/* ---- security: pod_security.c, pod_os.c ---- */

void pod_check_security(const struct check *spec);
void pod_check_container_security(const struct check *container, const struct check *spec);
void pod_check_windows_options(const struct check *context);
void pod_check_host_process(const struct check *spec);
void pod_check_os(const struct check *spec);
void pod_check_host_users(const struct check *spec);

/* ---- new pods: pod_prepare.c ---- */

strategy_edit_fn pod_prepare_affinity, pod_prepare_app_armor;

/* ---- annotations: pod_annotation.c ---- */

/* Those that Kubernetes interprets; `annotations` is their path in errors. */
void pod_check_annotations(const struct check *spec,
                           yyjson_mut_val *metadata,
                           const struct kube_path *annotations);
/* Whether profiles in annotations and in fields are the same, on creation. */
void pod_check_profiles_match(const struct check *spec, yyjson_mut_val *metadata);
void pod_check_annotation_changes(const struct check *metadata, yyjson_mut_val *old);

#endif
