/* Small optional rules that forbid one thing each: AlwaysPullImages, DenyServiceExternalIPs,
 * LimitPodHardAntiAffinityTopology, AlwaysDeny, and --allow-privileged=false. */
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"
#include "kube/object/pod/containers.h"

static struct corev1_pod_spec spec_of(yyjson_mut_val *pod)
{
    return FIELD(JSON_AS(corev1_pod, pod), spec);
}

/* --- AlwaysPullImages ------------------------------------------------------------------------- */

static struct admit_set images_of(struct kube_admission *a, yyjson_mut_val *pod)
{
    struct admit_set images;
    size_t n = 0;

    POD_EACH_CONTAINER(container, spec_of(pod)) {
        n++;
    }
    images = admit_set_new(a, n);
    POD_EACH_CONTAINER(container, spec_of(pod)) {
        admit_set_add(&images, FIELD_TEXT(container, image));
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

void admit_pull_mutate(struct kube_admission *a)
{
    if (!pull_concerns(a)) {
        return;
    }
    POD_EACH_CONTAINER(container, spec_of(a->object)) {
        edit_text(&a->edit, container.json, "imagePullPolicy", view_str("Always"));
    }
}

/* A webhook may have changed the policy, or added a container. */
void admit_pull_validate(struct kube_admission *a)
{
    if (!pull_concerns(a)) {
        return;
    }
    POD_EACH_CONTAINER(container, spec_of(a->object)) {
        if (!field_is(FIELD(container, imagePullPolicy), "Always")) {
            admit_forbid(a,
                         "spec.%s[%zu].imagePullPolicy: Unsupported value: \"%s\": supported "
                         "values: \"Always\"",
                         POD_CONTAINER_LIST(container), POD_CONTAINER_INDEX(container),
                         admit_text(a, FIELD_TEXT(container, imagePullPolicy)));
            return;
        }
    }
}

/* --- others ----------------------------------------------------------------------------------- */

/* A service may keep the external IPs that it already has. */
void admit_external_ips(struct kube_admission *a)
{
    struct field_text_items had = FIELD(JSON_AS(corev1_service, a->old), spec, externalIPs);
    struct admit_set before;

    if (!admit_is(a, KUBE_RES_SERVICE)) {
        return;
    }
    before = admit_set_new(a, yyjson_mut_arr_size(had.json));
    ITEMS_EACH(ip, had) {
        admit_set_add(&before, field_text(ip));
    }
    admit_set_sort(&before);
    FIELD_EACH(ip, JSON_AS(corev1_service, a->object), spec, externalIPs) {
        if (a->err == 0 && !admit_set_has(&before, field_text(ip))) {
            admit_forbid(a, "Use of external IPs is denied by admission control");
        }
    }
}

void admit_anti_affinity(struct kube_admission *a)
{
    static const char hostname[] = "kubernetes.io/hostname";
    struct corev1_pod_anti_affinity anti = FIELD(spec_of(a->object), affinity, podAntiAffinity);

    FIELD_EACH(term, anti, requiredDuringSchedulingIgnoredDuringExecution) {
        if (a->err == 0 && admit_is(a, KUBE_RES_POD) &&
            !field_is(FIELD(term, topologyKey), hostname)) {
            admit_forbid(a,
                         "affinity.PodAntiAffinity.RequiredDuringScheduling has TopologyKey %s but "
                         "only key %s is allowed",
                         admit_text(a, FIELD_TEXT(term, topologyKey)), hostname);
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

static void privileged_find(struct corev1_pod_spec spec,
                            const struct kube_path *path,
                            struct kube_errors *errors)
{
    bool host_process = FIELD_IS_TRUE(spec, securityContext, windowsOptions, hostProcess);

    POD_EACH_CONTAINER(container, spec) {
        const struct kube_path list = kube_path_child(path, POD_CONTAINER_LIST(container));
        const struct kube_path item = kube_path_index(&list, POD_CONTAINER_INDEX(container));
        const struct kube_path context = kube_path_child(&item, "securityContext");
        const struct kube_path field = kube_path_child(&context, "privileged");

        host_process =
            host_process || FIELD_IS_TRUE(container, securityContext, windowsOptions, hostProcess);
        if (FIELD_IS_TRUE(container, securityContext, privileged)) {
            kube_errors_forbidden(errors, &field, "disallowed by cluster policy");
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
    privileged_find(JSON_AS(corev1_pod_spec, spec), path, &errors);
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
