/* Small optional rules that forbid one thing each: AlwaysPullImages, DenyServiceExternalIPs,
 * LimitPodHardAntiAffinityTopology, AlwaysDeny, and --allow-privileged=false. */
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"

static const char *const container_lists[] = {"initContainers", "containers",
                                              "ephemeralContainers"};

static yyjson_mut_arr_iter items_of(yyjson_mut_val *object, const char *list)
{
    return yyjson_mut_arr_iter_with(kube_json_get(object, list));
}

/* --- AlwaysPullImages ------------------------------------------------------------------------- */

static struct admit_set images_of(struct kube_admission *a, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *container;
    struct admit_set images;
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        n += yyjson_mut_arr_size(kube_json_get(spec, container_lists[i]));
    }
    images = admit_set_new(a, n);
    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        yyjson_mut_arr_iter at = items_of(spec, container_lists[i]);

        while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
            admit_set_add(&images, kube_json_get_str(container, "image"));
        }
    }
    admit_set_sort(&images);
    return images;
}

/* Pods from before the plugin was enabled can be updated, as long as they get no new image. */
static bool pull_concerns(struct kube_admission *a)
{
    struct admit_set before;
    struct admit_set now;

    if (!admit_is(a, KUBE_RES_POD) || a->operation == KUBE_OPERATION_DELETE) {
        return false;
    }
    before = images_of(a, a->old);
    now = images_of(a, a->object);
    for (size_t i = 0; i < now.n; i++) {
        if (!admit_set_has(&before, now.items[i])) {
            return true;
        }
    }
    return false;
}

static void pull_always(struct kube_edit *e, yyjson_mut_val *container)
{
    edit_text(e, container, "imagePullPolicy", view_str("Always"));
}

void admit_pull_mutate(struct kube_admission *a)
{
    if (!pull_concerns(a)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        edit_each(&a->edit, kube_json_get(a->object, "spec"), container_lists[i], pull_always);
    }
}

/* A webhook may have changed the policy, or added a container. */
void admit_pull_validate(struct kube_admission *a)
{
    if (!pull_concerns(a)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        yyjson_mut_arr_iter at = items_of(kube_json_get(a->object, "spec"), container_lists[i]);
        yyjson_mut_val *container;

        for (size_t n = 0; (container = yyjson_mut_arr_iter_next(&at)) != NULL; n++) {
            if (!kube_json_is(container, "imagePullPolicy", "Always")) {
                admit_forbid(a,
                             "spec.%s[%zu].imagePullPolicy: Unsupported value: \"%s\": supported "
                             "values: \"Always\"",
                             container_lists[i], n, admit_member(a, container, "imagePullPolicy"));
                return;
            }
        }
    }
}

/* --- others ----------------------------------------------------------------------------------- */

/* A service may keep the external IPs that it already has. */
void admit_external_ips(struct kube_admission *a)
{
    yyjson_mut_arr_iter at = items_of(kube_json_get(a->old, "spec"), "externalIPs");
    struct admit_set before;
    yyjson_mut_val *ip;

    if (!admit_is(a, KUBE_RES_SERVICE)) {
        return;
    }
    before = admit_set_new(a, at.max);
    while ((ip = yyjson_mut_arr_iter_next(&at)) != NULL) {
        admit_set_add(&before, kube_json_str(ip));
    }
    admit_set_sort(&before);
    at = items_of(kube_json_get(a->object, "spec"), "externalIPs");
    while (a->err == 0 && (ip = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!admit_set_has(&before, kube_json_str(ip))) {
            admit_forbid(a, "Use of external IPs is denied by admission control");
        }
    }
}

void admit_anti_affinity(struct kube_admission *a)
{
    static const char hostname[] = "kubernetes.io/hostname";
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(a->object, "spec"), "affinity");
    yyjson_mut_arr_iter at = items_of(kube_json_get(affinity, "podAntiAffinity"),
                                      "requiredDuringSchedulingIgnoredDuringExecution");
    yyjson_mut_val *term;

    while (a->err == 0 && admit_is(a, KUBE_RES_POD) &&
           (term = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (!kube_json_is(term, "topologyKey", hostname)) {
            admit_forbid(a,
                         "affinity.PodAntiAffinity.RequiredDuringScheduling has TopologyKey %s but "
                         "only key %s is allowed",
                         admit_member(a, term, "topologyKey"), hostname);
        }
    }
}

/* The server's own writes are allowed: it could not start without them. */
void admit_deny(struct kube_admission *a)
{
    if (a->user != NULL) {
        admit_forbid(a, "admission control is denying all modifications");
    }
}

/* --- privileged containers -------------------------------------------------------------------- */

enum { SPEC_DEPTH_MAX = 5 };

static const char *const pod_spec_paths[][SPEC_DEPTH_MAX + 1] = {
    [KUBE_POD_SPEC_OWN] = {"spec"},
    [KUBE_POD_SPEC_IN_TEMPLATE] = {"template", "spec"},
    [KUBE_POD_SPEC_IN_SPEC_TEMPLATE] = {"spec", "template", "spec"},
    [KUBE_POD_SPEC_IN_JOB_TEMPLATE] = {"spec", "jobTemplate", "spec", "template", "spec"},
};

static bool is_host_process(yyjson_mut_val *owner)
{
    return kube_json_get_bool(
        kube_json_get(kube_json_get(owner, "securityContext"), "windowsOptions"), "hostProcess");
}

static void
privileged_find(yyjson_mut_val *spec, const struct kube_path *path, struct kube_errors *errors)
{
    bool host_process = is_host_process(spec);

    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        const struct kube_path list = kube_path_child(path, container_lists[i]);
        yyjson_mut_arr_iter at = items_of(spec, container_lists[i]);
        yyjson_mut_val *container;

        for (size_t n = 0; (container = yyjson_mut_arr_iter_next(&at)) != NULL; n++) {
            const struct kube_path item = kube_path_index(&list, n);
            const struct kube_path context = kube_path_child(&item, "securityContext");
            const struct kube_path field = kube_path_child(&context, "privileged");

            host_process = host_process || is_host_process(container);
            if (kube_json_get_bool(kube_json_get(container, "securityContext"), "privileged")) {
                kube_errors_forbidden(errors, &field, "disallowed by cluster policy");
            }
        }
    }
    if (host_process) {
        kube_errors_forbidden(errors, path,
                              "hostProcess containers are disallowed by cluster policy");
    }
}

/* An update that leaves the pod spec alone passes: finalizers must remain removable. */
static void privileged_check(struct kube_admission *a, const char *const *steps)
{
    struct kube_path paths[SPEC_DEPTH_MAX];
    const struct kube_path *path = NULL;
    yyjson_mut_val *spec = a->object;
    yyjson_mut_val *before = a->old;
    struct kube_errors errors;
    struct kvs_view name;

    for (size_t i = 0; steps[i] != NULL; i++) {
        paths[i] = kube_path_child(path, steps[i]);
        path = &paths[i];
        spec = kube_json_get(spec, steps[i]);
        before = kube_json_get(before, steps[i]);
    }
    kube_errors_init(&errors);
    privileged_find(spec, path, &errors);
    if (errors.count > 0 && (before == NULL || !kube_json_equal(spec, before))) {
        a->err = arena_copy(a->arena, admit_name(a), &name) != 0 ? KVS_E_NOMEM : KVS_E_INVALID;
        if (a->err == KVS_E_INVALID) {
            kube_status_invalid(a->status, a->route->resource, name, &errors);
        }
    }
    a->edit.failed = a->edit.failed || errors.failed;
    kube_errors_fini(&errors);
}

void admit_privileged(struct kube_admission *a)
{
    const struct kube_resource *r = a->route->resource;

    if (a->config == NULL || a->config->allows_privileged || r->pod_spec == KUBE_POD_SPEC_NONE ||
        (a->route->sub != KUBE_SUB_NONE && a->route->sub != KUBE_SUB_EPHEMERALCONTAINERS)) {
        return;
    }
    privileged_check(a, pod_spec_paths[r->pod_spec]);
}
