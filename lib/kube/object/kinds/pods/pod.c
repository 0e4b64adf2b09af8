/* Pods: defaults, and the status of a new one. */
#include <string.h>

#include "kube/object/kinds/pods/image.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/pod/qos.h"
#include "kube/object/kinds/pods/pod_resources.h"
#include "kube/object/json/list_index.h"

/* --- containers ------------------------------------------------------------------------------- */

static void http_get_default(struct kube_edit *e, yyjson_mut_val *action)
{
    if (yyjson_mut_is_obj(action)) {
        edit_default_text(e, action, "path", "/");
        edit_default_text(e, action, "scheme", "HTTP");
    }
}

/* Zero is Go's absence for numbers that are no pointers. */
static void default_number(struct kube_edit *e, yyjson_mut_val *object, const char *name, int64_t n)
{
    if (kube_json_get_int(object, name, 0) == 0) {
        edit_put(e, object, name, yyjson_mut_sint(e->doc, n));
    }
}

static void probe_default(struct kube_edit *e, yyjson_mut_val *probe)
{
    yyjson_mut_val *grpc = kube_json_get(probe, "grpc");

    if (!yyjson_mut_is_obj(probe)) {
        return;
    }
    http_get_default(e, kube_json_get(probe, "httpGet"));
    if (yyjson_mut_is_obj(grpc)) {
        edit_default_pointer(e, grpc, "service", "");
    }
    default_number(e, probe, "timeoutSeconds", 1);
    default_number(e, probe, "periodSeconds", 10);
    default_number(e, probe, "successThreshold", 1);
    default_number(e, probe, "failureThreshold", 3);
}

static void port_default(struct kube_edit *e, yyjson_mut_val *port)
{
    edit_default_text(e, port, "protocol", "TCP");
}

static void env_default(struct kube_edit *e, yyjson_mut_val *env)
{
    yyjson_mut_val *ref = kube_json_get(kube_json_get(env, "valueFrom"), "fieldRef");

    if (yyjson_mut_is_obj(ref)) {
        edit_default_text(e, ref, "apiVersion", "v1");
    }
}

/* When the image that `image` names is pulled, unless `policy` says it. */
static void
pull_default(struct kube_edit *e, yyjson_mut_val *object, const char *image, const char *policy)
{
    bool latest = image_is_latest(kube_json_get_str(object, image));

    edit_default_text(e, object, policy, latest ? "Always" : "IfNotPresent");
}

void container_default(struct kube_edit *e, yyjson_mut_val *container)
{
    yyjson_mut_val *lifecycle = kube_json_get(container, "lifecycle");

    pull_default(e, container, "image", "imagePullPolicy");
    edit_default_text(e, container, "terminationMessagePath", "/dev/termination-log");
    edit_default_text(e, container, "terminationMessagePolicy", "File");
    edit_each(e, container, "ports", port_default);
    edit_each(e, container, "env", env_default);
    probe_default(e, kube_json_get(container, "livenessProbe"));
    probe_default(e, kube_json_get(container, "readinessProbe"));
    probe_default(e, kube_json_get(container, "startupProbe"));
    http_get_default(e, kube_json_get(kube_json_get(lifecycle, "postStart"), "httpGet"));
    http_get_default(e, kube_json_get(kube_json_get(lifecycle, "preStop"), "httpGet"));
}

/* What is limited is requested, unless a request says otherwise. */
static void requests_default(struct kube_edit *e, yyjson_mut_val *container)
{
    yyjson_mut_val *resources = kube_json_get(container, "resources");

    if (!kube_json_is_empty(kube_json_get(resources, "limits"))) {
        edit_fill(e, resources, "requests", "limits");
    }
}

static void host_port_default(struct kube_edit *e, yyjson_mut_val *port)
{
    if (kube_json_get_int(port, "hostPort", 0) == 0) {
        edit_copy(e, port, "hostPort", kube_json_get(port, "containerPort"));
    }
}

static void host_ports_default(struct kube_edit *e, yyjson_mut_val *container)
{
    edit_each(e, container, "ports", host_port_default);
}

/* --- volumes ---------------------------------------------------------------------------------- */

static void downward_item_default(struct kube_edit *e, yyjson_mut_val *item)
{
    yyjson_mut_val *ref = kube_json_get(item, "fieldRef");

    if (yyjson_mut_is_obj(ref)) {
        edit_default_text(e, ref, "apiVersion", "v1");
    }
}

static void projection_default(struct kube_edit *e, yyjson_mut_val *source)
{
    yyjson_mut_val *token = kube_json_get(source, "serviceAccountToken");
    yyjson_mut_val *downward = kube_json_get(source, "downwardAPI");

    if (yyjson_mut_is_obj(token)) {
        edit_default_int(e, token, "expirationSeconds", 3600);
    }
    edit_each(e, downward, "items", downward_item_default);
}

static void azure_disk_default(struct kube_edit *e, yyjson_mut_val *disk)
{
    edit_default_pointer(e, disk, "cachingMode", "ReadWrite");
    edit_default_pointer(e, disk, "kind", "Shared");
    edit_default_pointer(e, disk, "fsType", "ext4");
    edit_default_bool(e, disk, "readOnly", false);
}

/* The members of a volume beside its name: none of them set means an empty directory. */
static bool volume_has_source(yyjson_mut_val *volume)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(volume);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (strcmp(yyjson_mut_get_str(key), "name") != 0 &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            return true;
        }
    }
    return false;
}

void pod_volume_default(struct kube_edit *e, yyjson_mut_val *volume)
{
    static const char *const with_mode[] = {"secret", "configMap", "downwardAPI", "projected"};
    enum { MODE = 0644 };
    yyjson_mut_val *source;

    if (!volume_has_source(volume)) {
        (void)edit_object(e, volume, "emptyDir");
    }
    for (size_t i = 0; i < sizeof with_mode / sizeof with_mode[0]; i++) {
        source = kube_json_get(volume, with_mode[i]);
        if (yyjson_mut_is_obj(source)) {
            edit_default_int(e, source, "defaultMode", MODE);
        }
    }
    edit_each(e, kube_json_get(volume, "downwardAPI"), "items", downward_item_default);
    edit_each(e, kube_json_get(volume, "projected"), "sources", projection_default);
    source = kube_json_get(volume, "hostPath");
    if (yyjson_mut_is_obj(source)) {
        edit_default_pointer(e, source, "type", "");
    }
    source = kube_json_get(volume, "image");
    if (yyjson_mut_is_obj(source) && kube_gates_is_on(e->change->gates, KUBE_GATE_ImageVolume)) {
        pull_default(e, source, "reference", "pullPolicy");
    }
    source = kube_json_get(volume, "azureDisk");
    if (yyjson_mut_is_obj(source)) {
        azure_disk_default(e, source);
    }
    source = kube_json_get(kube_json_get(volume, "ephemeral"), "volumeClaimTemplate");
    source = kube_json_get(source, "spec");
    if (yyjson_mut_is_obj(source)) {
        claim_spec_default(e, source);
    }
}

/* --- the specification ------------------------------------------------------------------------ */

static void pod_only_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    edit_each(e, spec, "containers", requests_default);
    edit_each(e, spec, "initContainers", requests_default);
    pod_level_default(e, spec);
    edit_default_bool(e, spec, "enableServiceLinks", true);
    if (kube_json_get_int(spec, "terminationGracePeriodSeconds", 0) < 0) {
        edit_put(e, spec, "terminationGracePeriodSeconds", yyjson_mut_sint(e->doc, 1));
    }
    if (kube_json_get_bool(spec, "hostNetwork")) {
        edit_each(e, spec, "containers", host_ports_default);
        edit_each(e, spec, "initContainers", host_ports_default);
    }
}

/* Two names of one field: the older one is still read, and written beside the other. */
static void account_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    struct kvs_view name = kube_json_get_str(spec, "serviceAccountName");

    if (name.len == 0) {
        name = kube_json_get_str(spec, "serviceAccount");
    }
    if (name.len > 0) {
        edit_text(e, spec, "serviceAccountName", name);
        edit_text(e, spec, "serviceAccount", name);
    }
}

void pod_spec_default(struct kube_edit *e, yyjson_mut_val *spec, bool is_pod)
{
    account_default(e, spec);
    edit_default_text(e, spec, "dnsPolicy", "ClusterFirst");
    edit_default_text(e, spec, "restartPolicy", "Always");
    edit_default_text(e, spec, "schedulerName", "default-scheduler");
    edit_default_int(e, spec, "terminationGracePeriodSeconds", 30);
    (void)edit_object(e, spec, "securityContext");
    edit_each(e, spec, "volumes", pod_volume_default);
    edit_each(e, spec, "containers", container_default);
    edit_each(e, spec, "initContainers", container_default);
    edit_each(e, spec, "ephemeralContainers", container_default);
    if (is_pod) {
        pod_only_default(e, spec);
    }
}

/* podIP is the first of podIPs. Where they differ it counts, since old kubelets set only that. */
static void ips_default(struct kube_edit *e, yyjson_mut_val *status)
{
    struct kvs_view ip = kube_json_get_str(status, "podIP");
    yyjson_mut_val *first = yyjson_mut_arr_get_first(kube_json_get(status, "podIPs"));

    if (ip.len == 0 && kube_json_get(first, "ip") != NULL) {
        edit_copy(e, status, "podIP", kube_json_get(first, "ip"));
    } else if (ip.len > 0 && !view_equal(kube_json_get_str(first, "ip"), ip)) {
        first = edit_new(e);
        edit_text(e, first, "ip", ip);
        kube_json_remove(status, "podIPs");
        edit_append(e, status, "podIPs", first);
    }
}

void pod_default(struct kube_edit *e, yyjson_mut_val *pod)
{
    pod_spec_default(e, edit_object(e, pod, "spec"), true);
    ips_default(e, kube_json_get(pod, "status"));
}

/* --- a new pod -------------------------------------------------------------------------------- */

/* Nobody schedules a pod with gates, so the server says itself why it waits. */
static void pod_say_gated(struct kube_edit *e, yyjson_mut_val *status)
{
    yyjson_mut_val *conditions = yyjson_mut_arr(e->doc);
    yyjson_mut_val *condition = yyjson_mut_arr_add_obj(e->doc, conditions);

    edit_put(e, condition, "lastProbeTime", yyjson_mut_null(e->doc));
    edit_text(e, condition, "lastTransitionTime", e->change->now);
    edit_default_text(e, condition, "message",
                      "Scheduling is blocked due to non-empty scheduling gates");
    edit_default_text(e, condition, "reason", "SchedulingGated");
    edit_default_text(e, condition, "status", "False");
    edit_default_text(e, condition, "type", "PodScheduled");
    edit_put(e, status, "conditions", conditions);
}

void pod_prepare_create(struct kube_edit *e, yyjson_mut_val *pod)
{
    yyjson_mut_val *status = yyjson_mut_obj(e->doc);
    yyjson_mut_val *gates = kube_json_get(kube_json_get(pod, "spec"), "schedulingGates");
    bool skips_empty =
        kube_gates_is_on(e->change->gates, KUBE_GATE_PodLevelResourcesFixKubeletQOSClass);

    edit_put(e, pod, "status", status);
    if (yyjson_mut_arr_size(gates) > 0) {
        pod_say_gated(e, status);
    }
    pod_level_prepare(e, kube_json_get(pod, "spec"), NULL);
    edit_default_text(e, status, "phase", "Pending");
    edit_default_text(e, status, "qosClass", kube_pod_qos(kube_json_get(pod, "spec"), skips_empty));
    pod_prepare_affinity(e, pod);
    pod_prepare_app_armor(e, pod);
}

/* Of what was sent, only the ephemeral containers count. */
static void
pod_keep_all_but_ephemeral(struct kube_edit *e, yyjson_mut_val *pod, yyjson_mut_val *old)
{
    static const char *const kept[] = {"generateName", "labels", "annotations", "ownerReferences",
                                       "finalizers"};
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    yyjson_mut_val *ephemeral = kube_json_get(kube_json_get(pod, "spec"), "ephemeralContainers");

    edit_copy(e, pod, "spec", kube_json_get(old, "spec"));
    edit_copy(e, kube_json_get(pod, "spec"), "ephemeralContainers", ephemeral);
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        edit_copy(e, metadata, kept[i], kube_json_get(kube_json_get(old, "metadata"), kept[i]));
    }
    if (kube_gates_minor(e->change->gates) < 33) {
        edit_copy(e, metadata, "managedFields",
                  kube_json_get(kube_json_get(old, "metadata"), "managedFields"));
    }
}

static void keep_observed(struct kube_edit *e, yyjson_mut_val *to, yyjson_mut_val *old)
{
    static const char name[] = "observedGeneration";

    if (kube_json_get_int(to, name, 0) == 0 && kube_json_get(old, name) != NULL) {
        edit_copy(e, to, name, kube_json_get(old, name));
    }
}

/* Older clients drop the field observedGeneration. */
static void keep_generations(struct kube_edit *e, yyjson_mut_val *status, yyjson_mut_val *old)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(status, "conditions"));
    struct kube_list_index before;
    yyjson_mut_val *condition;

    keep_observed(e, status, old);
    kube_list_index_init(&before, kube_json_get(old, "conditions"), "type");
    while ((condition = yyjson_mut_arr_iter_next(&it)) != NULL) {
        keep_observed(e, condition, kube_list_index_find(&before, condition));
    }
    kube_list_index_fini(&before);
}

void pod_prepare_update(struct kube_edit *e, yyjson_mut_val *pod, yyjson_mut_val *old)
{
    yyjson_mut_val *class = kube_json_get(kube_json_get(old, "status"), "qosClass");

    if (e->change->sub == KUBE_SUB_STATUS) {
        keep_generations(e, edit_object(e, pod, "status"), kube_json_get(old, "status"));
    }
    if (e->change->sub == KUBE_SUB_RESIZE) {
        pod_resize_prepare(e, kube_json_get(pod, "spec"), kube_json_get(old, "spec"));
    } else if (e->change->sub == KUBE_SUB_EPHEMERALCONTAINERS) {
        pod_keep_all_but_ephemeral(e, pod, old);
    } else if (e->change->sub == KUBE_SUB_STATUS &&
               kube_json_get_str(kube_json_get(pod, "status"), "qosClass").len == 0) {
        edit_copy(e, edit_object(e, pod, "status"), "qosClass", class);
    }
    pod_level_prepare(e, kube_json_get(pod, "spec"), kube_json_get(old, "spec"));
}
