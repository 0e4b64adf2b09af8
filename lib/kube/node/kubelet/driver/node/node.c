/* The Node object and its lease. The status is checked every ten seconds, and reported when it
 * changes and every five minutes. Without the lease, the cluster considers the node unreachable. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/must.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/resources/reserve.h"
#include "kube/node/kubelet/node/taints.h"
#include "kube/object/schema/version.h"
#include "kube/object/text/timestamp.h"
#include "kube/object/volume/disk.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "kube/node/kubelet/admission/pod_features.h"

enum { RETRY_MS = 1000, FIRST_LOOKS_MS = 100, RENEWALS = 4 };
enum { PATIENCE_MS = 1000, RUNTIME_DOWN_MS = 30 * 1000 };

#define RUNTIME_DOWN "container runtime is down"

/* --- events ----------------------------------------------------------------------------------- */

void node_event(struct kubelet *k, bool warning, const char *reason, const char *message)
{
    /* In events, a node's name can stand for its uid: kubectl searches for that too. */
    struct kvs_view name = view_str(k->options.hostname);
    bool has_uid = k->node.uid[0] != '\0' && kube_gates_minor(&k->settings.gates) >= 37;
    struct kvs_view uid = has_uid ? view_str(k->node.uid) : name;
    char text[512];

    if (message == NULL) {
        (void)snprintf(text, sizeof text, "Node %s status is now: %s", k->options.hostname, reason);
        message = text;
    }
    if (warning) {
        measures_failed(k, reason);
    }
    kubelet_post_event(k, &(struct control_event){.about = {.api_version = view_str("v1"),
                                                            .kind = view_str("Node"),
                                                            .name = name,
                                                            .uid = uid},
                                                  .type = view_str(warning ? "Warning" : "Normal"),
                                                  .reason = view_str(reason),
                                                  .message = view_str(message)});
}

/* --- the object ------------------------------------------------------------------------------- */

static void write_text(struct buf *to, const char *text)
{
    utf8_append_json(to, view_str(text));
}

static void write_time(struct buf *to, int64_t ms)
{
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print((struct kube_time){.seconds = ms / 1000}, text);
    buf_printf(to, "\"%s\"", text);
}

/* The standard labels and, with `own`, those of --node-labels. */
static void write_labels(const struct kubelet *k, bool own, struct buf *to)
{
    const char *arch = k->node.machine.architecture;
    const char *list = own ? k->options.labels : "";
    struct kvs_view item;

    buf_printf(to,
               "{\"beta.kubernetes.io/arch\":\"%s\",\"beta.kubernetes.io/os\":\"linux\","
               "\"kubernetes.io/arch\":\"%s\",\"kubernetes.io/hostname\":\"%s\","
               "\"kubernetes.io/os\":\"linux\"",
               arch, arch, k->options.hostname);
    while (view_next_item(&list, &item)) {
        const char *equals = item.len > 0 ? memchr(item.data, '=', item.len) : NULL;
        size_t key = equals != NULL ? (size_t)(equals - (const char *)item.data) : item.len;

        buf_append_str(to, ",");
        buf_append_json(to, view_make(item.data, key));
        buf_append_str(to, ":");
        buf_append_json(to, equals != NULL ? view_make(equals + 1, item.len - key - 1)
                                           : view_make("", 0));
    }
    buf_append_str(to, "}");
}

static void write_taints(const struct kubelet *k, struct buf *to)
{
    const char *list = k->options.taints;
    const char *gap = "";
    struct kubelet_taint taint;

    buf_append_str(to, "[");
    while (kubelet_next_taint(&list, &taint)) {
        buf_printf(to, "%s{\"key\":", gap);
        buf_append_json(to, taint.key);
        if (taint.value.len > 0) {
            buf_append_str(to, ",\"value\":");
            buf_append_json(to, taint.value);
        }
        buf_append_str(to, ",\"effect\":");
        buf_append_json(to, taint.effect);
        buf_append_str(to, "}");
        gap = ",";
    }
    buf_append_str(to, "]");
}

struct condition {
    const char *type;
    bool is;
    int64_t since_ms;
    const char *reason;
    const char *message;
};

static void write_condition(const struct condition *c, int64_t now_ms, struct buf *to)
{
    buf_printf(to, "{\"type\":\"%s\",\"status\":\"%s\",", c->type, c->is ? "True" : "False");
    if (now_ms != 0) {
        buf_append_str(to, "\"lastHeartbeatTime\":");
        write_time(to, now_ms);
        buf_append_str(to, ",");
    }
    buf_append_str(to, "\"lastTransitionTime\":");
    write_time(to, c->since_ms);
    buf_printf(to, ",\"reason\":\"%s\",\"message\":", c->reason);
    write_text(to, c->message);
    buf_append_str(to, "}");
}

/* The texts for each enum kubelet_pressure: [0] without the pressure, [1] with it. */
static const struct {
    const char *type;
    const char *reasons[2];
    const char *messages[2];
    const char *events[2];
} pressures[KUBELET_PRESSURES] = {
    {"MemoryPressure",
     {"KubeletHasSufficientMemory", "KubeletHasInsufficientMemory"},
     {"kubelet has sufficient memory available", "kubelet has insufficient memory available"},
     {"NodeHasSufficientMemory", "NodeHasInsufficientMemory"}},
    {"DiskPressure",
     {"KubeletHasNoDiskPressure", "KubeletHasDiskPressure"},
     {"kubelet has no disk pressure", "kubelet has disk pressure"},
     {"NodeHasNoDiskPressure", "NodeHasDiskPressure"}},
    {"PIDPressure",
     {"KubeletHasSufficientPID", "KubeletHasInsufficientPID"},
     {"kubelet has sufficient PID available", "kubelet has insufficient PID available"},
     {"NodeHasSufficientPID", "NodeHasInsufficientPID"}},
};

static struct condition pressure_condition(const struct node_state *n, size_t which)
{
    bool is = (n->pressures & 1U << which) != 0;

    return (struct condition){pressures[which].type, is,
                              n->pressure_since_ms[which] != 0 ? n->pressure_since_ms[which]
                                                               : n->began_ms,
                              pressures[which].reasons[is], pressures[which].messages[is]};
}

/* `now_ms` 0 omits the heartbeat times, so that changes can be detected. */
static void write_conditions(const struct kubelet *k, int64_t now_ms, struct buf *to)
{
    const struct node_state *n = &k->node;
    bool ready = n->not_ready[0] == '\0';
    const struct condition all[] = {
        pressure_condition(n, 0),
        pressure_condition(n, 1),
        pressure_condition(n, 2),
        {"Ready", ready, n->ready_since_ms, ready ? "KubeletReady" : "KubeletNotReady",
         ready ? "kubelet is posting ready status" : n->not_ready},
    };

    buf_append_str(to, "\"conditions\":[");
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        buf_append_str(to, i > 0 ? "," : "");
        write_condition(&all[i], now_ms, to);
    }
    buf_append_str(to, "]");
}

static void write_info(const struct kubelet *k, struct buf *to)
{
    const struct machine *m = &k->node.machine;

    support_write_handlers(&k->runtime.support, to);
    kubelet_write_features(&k->settings.gates, to);
    buf_append_str(to, "\"nodeInfo\":{\"machineID\":");
    write_text(to, m->machine_id);
    buf_append_str(to, ",\"systemUUID\":");
    write_text(to, m->system_uuid);
    buf_append_str(to, ",\"bootID\":");
    write_text(to, m->boot_id);
    buf_append_str(to, ",\"kernelVersion\":");
    write_text(to, m->kernel);
    buf_append_str(to, ",\"osImage\":");
    write_text(to, m->os_image);
    if (kube_gates_is_on(&k->settings.gates, KUBE_GATE_KubeletInUserNamespace)) {
        buf_printf(to, ",\"runningInUserNamespace\":%s", m->in_user_namespace ? "true" : "false");
    }
    if (m->swap_bytes > 0 && kube_gates_is_on(&k->settings.gates, KUBE_GATE_NodeSwap)) {
        buf_printf(to, ",\"swap\":{\"capacity\":%" PRId64 "}", m->swap_bytes);
    } else {
        buf_append_str(to, ",\"swap\":null");
    }
    buf_printf(
        to,
        ",\"containerRuntimeVersion\":\"%s://%s\",\"kubeletVersion\":\"" KUBE_VERSION
        "\",\"kubeProxyVersion\":\"\",\"operatingSystem\":\"linux\",\"architecture\":\"%s\"},",
        k->node.runtime_name, k->node.runtime_version, m->architecture);
}

static bool is_in_cloud(const struct kubelet *k)
{
    return k->options.cloud_provider[0] != '\0';
}

/* With a cloud provider, the cloud sets the addresses once the node is registered. */
static void write_addresses(const struct kubelet *k, int64_t now_ms, struct buf *to)
{
    /* A patch would merge the two of one type. The hash, at time 0, is always that of a patch. */
    bool is_patch = k->node.registered || !k->settings.register_node || now_ms == 0;

    if (is_in_cloud(k) && (k->node.registered || now_ms == 0)) {
        return;
    }
    buf_printf(to, ",\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"%s\"},",
               k->node.machine.address);
    if (k->node.machine.second_address[0] != '\0') {
        buf_printf(to, "{\"type\":\"InternalIP\",\"address\":\"%s\"},",
                   k->node.machine.second_address);
    }
    buf_printf(to, "{\"type\":\"Hostname\",\"address\":\"%s\"}%s]", k->options.hostname,
               is_patch ? ",{\"$patch\":\"replace\"}" : "");
}

static struct kube_amounts with_devices(const struct kubelet *k,
                                        const struct kube_amounts *own,
                                        bool only_healthy,
                                        struct arena *arena)
{
    struct kube_amounts all = kube_amounts_make(arena);

    for (size_t i = 0; i < own->n; i++) {
        kube_amounts_add(&all, own->items[i].name, own->items[i].value);
    }
    devices_add_amounts(k, only_healthy, &all);
    return all;
}

static void write_amounts(const struct kubelet *k, struct buf *to)
{
    struct kube_amounts capacity;
    struct kube_amounts allocatable;
    ARENA(arena);

    capacity = with_devices(k, &k->node.capacity, false, &arena);
    allocatable = with_devices(k, &k->node.allocatable_amounts, true, &arena);
    buf_append_str(to, "\"capacity\":");
    kubelet_amounts_write(&capacity, to);
    buf_append_str(to, ",\"allocatable\":");
    kubelet_allocatable_write(&allocatable, yyjson_mut_doc_get_root(k->node.object), to);
}

static void write_status(const struct kubelet *k, int64_t now_ms, struct buf *to)
{
    buf_append_str(to, "{");
    write_amounts(k, to);
    write_addresses(k, now_ms, to);
    buf_printf(to, ",\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":%u}},", k->settings.port);
    write_info(k, to);
    buf_append_str(to, "\"volumesInUse\":");
    external_write_in_use(k, to);
    buf_append_str(to, ",");
    if (k->node.images.len > 0) {
        buf_append_str(to, "\"images\":");
        buf_append_view(to, buf_view(&k->node.images));
        buf_append_str(to, ",");
    }
    write_conditions(k, now_ms, to);
    buf_append_str(to, "}");
}

/* Kubernetes' controller manager attaches volumes only to nodes with this annotation. */
static void write_annotations(const struct kubelet *k, struct buf *to)
{
    buf_append_str(
        to,
        ",\"annotations\":{\"volumes.kubernetes.io/controller-managed-attach-detach\":\"true\"");
    if (is_in_cloud(k) && k->options.node_ip != NULL) {
        buf_append_str(to, ",\"alpha.kubernetes.io/provided-node-ip\":");
        write_text(to, k->options.node_ip);
    }
    buf_append_str(to, "}");
}

static void write_object(const struct kubelet *k, struct buf *to)
{
    buf_printf(to,
               "{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\",\"labels\":",
               k->options.hostname);
    write_labels(k, true, to);
    write_annotations(k, to);
    buf_append_str(to, "},\"spec\":{\"taints\":");
    write_taints(k, to);
    if (k->settings.provider_id[0] != '\0') {
        buf_append_str(to, ",\"providerID\":");
        write_text(to, k->settings.provider_id);
    }
    buf_append_str(to, "},\"status\":");
    write_status(k, kubelet_now_ms(k), to);
    buf_append_str(to, "}");
}

/* --- status events ---------------------------------------------------------------------------- */

static void node_start_events(struct kubelet *k)
{
    node_event(k, false, "Starting", "Starting kubelet.");
    for (size_t i = 0; i < KUBELET_PRESSURES; i++) {
        node_event(k, false, pressures[i].events[(k->node.pressures & 1U << i) != 0], NULL);
    }
}

void node_report_soon(struct kubelet *k)
{
    k->node.report_again = k->node.reporting;
    if (!k->node.reporting && !k->stopping) {
        loop_timer_start(&k->node.report_timer, 1);
    }
}

void node_set_pressures(struct kubelet *k, unsigned now)
{
    struct node_state *n = &k->node;
    unsigned changed = n->pressures ^ now;

    n->pressures = now;
    for (size_t i = 0; i < KUBELET_PRESSURES; i++) {
        if ((changed & 1U << i) != 0) {
            n->pressure_since_ms[i] = kubelet_now_ms(k);
            node_event(k, false, pressures[i].events[(now & 1U << i) != 0], NULL);
        }
    }
    if (changed != 0) {
        node_report_soon(k); /* so that no more pods are scheduled here */
    }
}

/* --- reports ---------------------------------------------------------------------------------- */

static uint64_t status_hash(const struct kubelet *k)
{
    BUF(text);

    write_status(k, 0, &text);
    return checksum64(text.data, text.len, 0);
}

static void node_labelled(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;

    k->node.needs_labels = !kube_call_is_ok(call);
}

/* The Node already existed. It still needs the standard labels, which scheduling uses. */
static void node_label(struct kubelet *k)
{
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/nodes/%s", k->options.hostname);
    buf_append_str(&body, "{\"metadata\":{\"labels\":");
    write_labels(k, false, &body);
    write_annotations(k, &body);
    buf_append_str(&body, "}}");
    api_send(k, "PATCH", API_MERGE, &path, &body, node_labelled, k);
}

/* A starting node is checked often, until its runtime and network are ready. */
static uint64_t next_look_ms(const struct kubelet *k)
{
    return k->node.was_ever_ready ? k->settings.status_ms : FIRST_LOOKS_MS;
}

static void node_reported(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;
    struct node_state *n = &k->node;
    bool exists = call->code == 409 && !n->registered;
    uint64_t next_ms = RETRY_MS;

    kvs_assert(n->reporting);
    n->reporting = false;
    if (k->stopping) {
        return;
    }
    n->reported = 0; /* a report without an answer may have been stored */
    if (kube_call_is_ok(call) || exists) {
        if (!n->registered) {
            log_info(k->log, "the node is registered", LOG_STR("node", k->options.hostname));
            node_start_events(k);
        }
        n->needs_labels = n->needs_labels || exists;
        n->knows_boot = n->knows_boot || !exists;
        n->registered = true;
        n->reported = exists ? 0 : n->reporting_hash;
        n->reported_ms = loop_now_ms(k->loop);
        n->reported_revision = call->revision;
        csi_mount_resume(k);
        next_ms = exists || n->report_again ? 1 : next_look_ms(k);
    } else if (call->code == 404) {
        /* Registering again would undo a drain: the new Node would be uncordoned. */
        failure_note(k, "NodeNotFound", k->options.hostname,
                     k->settings.register_node
                         ? "the Node was deleted; restart the kubelet to register it again"
                         : "the Node does not exist, and registerNode is false");
        next_ms = n->registered ? k->settings.status_ms : RETRY_MS;
    } else if (call->status != 0 && !n->registered) {
        next_ms = FIRST_LOOKS_MS; /* the API server may be starting, too */
    }
    loop_timer_start(&n->report_timer, next_ms);
}

/* The cached Node must include the last report, which may have released the volume. */
bool node_may_mount(const struct kubelet *k, struct kvs_view unique_name)
{
    const struct node_state *n = &k->node;
    yyjson_mut_val *node = yyjson_mut_doc_get_root(n->object);

    return !n->reporting && n->reported != 0 && n->object_revision >= n->reported_revision &&
           volume_is_listed(node, "volumesInUse", unique_name) &&
           volume_is_listed(node, "volumesAttached", unique_name);
}

static void node_tell_reboot(struct kubelet *k, struct kvs_view json)
{
    yyjson_doc *doc = yyjson_read(json.data, json.len, 0);
    yyjson_val *before = yyjson_ptr_get(yyjson_doc_get_root(doc), "/status/nodeInfo/bootID");
    char text[3 * MACHINE_TEXT_MAX];

    if (yyjson_get_len(before) > 0 && !yyjson_equals_str(before, k->node.machine.boot_id)) {
        (void)snprintf(text, sizeof text, "Node %s has been rebooted, boot id: %s",
                       k->options.hostname, k->node.machine.boot_id);
        node_event(k, true, "Rebooted", text);
    }
    yyjson_doc_free(doc);
}

/* The watch cannot tell of a reboot: it may begin after the first report has replaced the ID. */
static void node_boot_read(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;

    k->node.reporting = false;
    if (k->stopping) {
        return;
    }
    k->node.knows_boot = call->status == 0 && call->code < 500;
    if (kube_call_is_ok(call)) {
        node_tell_reboot(k, call->json);
    }
    loop_timer_start(&k->node.report_timer, k->node.knows_boot ? 1 : RETRY_MS);
}

static void node_report(struct kubelet *k)
{
    struct node_state *n = &k->node;
    bool exists = n->registered || !k->settings.register_node;
    uint64_t hash = status_hash(k);
    uint64_t age_ms = loop_now_ms(k->loop) - n->reported_ms;
    struct buf path;
    struct buf body;

    if (n->needs_labels) {
        n->needs_labels = false;
        node_label(k);
    }
    n->report_again = n->reporting;
    if (n->reporting || (n->registered && hash == n->reported && age_ms < k->settings.report_ms)) {
        loop_timer_start(&n->report_timer, next_look_ms(k));
        return;
    }
    n->reporting = true;
    n->reporting_hash = hash;
    buf_init(&path);
    buf_init(&body);
    if (exists && !n->knows_boot) {
        buf_printf(&path, "/api/v1/nodes/%s", k->options.hostname);
        api_send(k, "GET", NULL, &path, &body, node_boot_read, k);
    } else if (exists) {
        buf_printf(&path, "/api/v1/nodes/%s/status", k->options.hostname);
        buf_append_str(&body, "{\"status\":");
        write_status(k, kubelet_now_ms(k), &body);
        buf_append_str(&body, "}");
        api_send(k, "PATCH", API_MERGE, &path, &body, node_reported, k);
    } else {
        buf_append_str(&path, "/api/v1/nodes");
        write_object(k, &body);
        api_send(k, "POST", NULL, &path, &body, node_reported, k);
    }
}

/* --- runtime status --------------------------------------------------------------------------- */

static void node_set_ready(struct kubelet *k, const char *why_not)
{
    struct node_state *n = &k->node;
    bool ready = why_not[0] == '\0';

    (void)snprintf(n->not_ready, sizeof n->not_ready, "%s", why_not);
    if (ready != n->was_ready || !n->asked) {
        n->ready_since_ms = kubelet_now_ms(k);
        node_event(k, false, ready ? "NodeReady" : "NodeNotReady", NULL);
    }
    n->was_ready = ready;
    n->was_ever_ready = n->was_ever_ready || ready;
    n->asked = true;
}

/* Reports what is known, so that a slow runtime does not hold back pressures or volumesInUse. */
static void node_conclude(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, node.patience_timer);
    struct node_state *n = &k->node;
    bool is_late = loop_now_ms(k->loop) - n->asked_ms >= RUNTIME_DOWN_MS;

    if (!n->asked && (n->asking & ~(1U << CRI_LIST_IMAGES)) != 0 && !is_late) {
        loop_timer_start(t, PATIENCE_MS); /* nothing is known yet */
        return;
    }
    if (k->shutdown.now.stage != KUBELET_UP) {
        node_set_ready(k, "node is shutting down");
    } else if ((n->asking & 1U << CRI_STATUS) != 0 && is_late) {
        (void)snprintf(n->runtime_fault, sizeof n->runtime_fault, RUNTIME_DOWN);
        node_set_ready(k, n->runtime_fault);
    } else if (n->runtime_fault[0] == '\0' && runtime_is_stale(k)) {
        node_set_ready(k,
                       "PLEG is not healthy: the runtime has not listed its containers for 3m0s");
    } else {
        node_set_ready(k, n->runtime_fault);
    }
    node_report(k);
}

static void node_answered(struct kubelet *k, enum cri_method method)
{
    k->node.asking &= ~(1U << method);
    if (k->node.asking == 0) {
        loop_timer_start(&k->node.patience_timer, 1);
    }
}

static void node_status_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    struct node_state *n = &k->node;
    const Cri__StatusResponse *status = result->answer;

    if (k->stopping) {
        return;
    }
    (void)snprintf(n->runtime_fault, sizeof n->runtime_fault, "%s",
                   status == NULL ? RUNTIME_DOWN : "");
    if (status != NULL) {
        support_read(&k->runtime.support, status);
        cri_why_not_ready(status, n->runtime_fault, sizeof n->runtime_fault);
    }
    node_answered(k, CRI_STATUS);
}

static int larger_first(const void *a, const void *b)
{
    const Cri__Image *x = *(Cri__Image *const *)a;
    const Cri__Image *y = *(Cri__Image *const *)b;

    return x->size < y->size   ? 1
           : x->size > y->size ? -1
                               : strcmp(cri_text(x->id), cri_text(y->id));
}

static void write_image(const Cri__Image *image, struct buf *to)
{
    const char *gap = "";

    buf_append_str(to, "{\"names\":[");
    for (size_t i = 0; i < image->n_repo_digests + image->n_repo_tags; i++) {
        const char *name = i < image->n_repo_digests ? image->repo_digests[i]
                                                     : image->repo_tags[i - image->n_repo_digests];

        buf_append_str(to, gap);
        write_text(to, name);
        gap = ",";
    }
    buf_printf(to, "],\"sizeBytes\":%" PRIu64 "}", image->size);
}

static void node_images_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ListImagesResponse *list = result->answer;
    struct buf *to = &k->node.images;

    if (k->stopping) {
        return;
    }
    if (list != NULL) {
        if (list->n_images > 0) {
            qsort(list->images, list->n_images, sizeof(Cri__Image *), larger_first);
        }
        buf_clear(to);
        buf_append_str(to, "[");
        for (size_t i = 0; i < list->n_images && i < k->settings.status_images; i++) {
            buf_append_str(to, i > 0 ? "," : "");
            write_image(list->images[i], to);
        }
        buf_append_str(to, "]");
    }
    node_answered(k, CRI_LIST_IMAGES);
}

static void node_version_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__VersionResponse *version = result->answer;

    if (k->stopping) {
        return;
    }
    if (version != NULL) {
        (void)snprintf(k->node.runtime_name, sizeof k->node.runtime_name, "%s",
                       cri_text(version->runtime_name));
        (void)snprintf(k->node.runtime_version, sizeof k->node.runtime_version, "%s",
                       cri_text(version->runtime_version));
    }
    node_answered(k, CRI_VERSION);
}

static void node_ask(struct kubelet *k, enum cri_method method, void *request, cri_done_fn *done)
{
    struct node_state *n = &k->node;

    if ((n->asking & 1U << method) == 0) {
        n->asking |= 1U << method;
        n->asked_ms = method == CRI_STATUS ? loop_now_ms(k->loop) : n->asked_ms;
        runtime_call(k, method, request, done, k);
    }
}

static void node_look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, node.report_timer);

    node_ask(k, CRI_VERSION, &(Cri__VersionRequest){.version = "0.1.0"}, node_version_known);
    node_ask(k, CRI_LIST_IMAGES, NULL, node_images_known);
    node_ask(k, CRI_STATUS, NULL, node_status_known);
    if (!k->node.patience_timer.active) {
        loop_timer_start(&k->node.patience_timer, PATIENCE_MS);
    }
}

/* --- the lease -------------------------------------------------------------------------------- */

static void write_lease(const struct kubelet *k, struct buf *to)
{
    const struct node_state *n = &k->node;
    const char *name = k->options.hostname;
    int64_t now_ms = kubelet_now_ms(k);
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print_micro(
        (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000}, text);
    buf_printf(
        to,
        "{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\",\"metadata\":{\"name\":"
        "\"%s\",\"namespace\":\"kube-node-lease\",",
        name);
    if (n->lease_revision != 0) {
        buf_printf(to, "\"resourceVersion\":\"%" PRIu64 "\",", n->lease_revision);
    }
    buf_printf(to,
               "\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"%s\","
               "\"uid\":\"%s\"}]},\"spec\":{\"holderIdentity\":\"%s\",\"leaseDurationSeconds\":%u,"
               "\"renewTime\":\"%s\"}}",
               name, n->uid, name, k->settings.lease_s, text);
}

static uint64_t revision_in(struct kvs_view json)
{
    yyjson_doc *doc = yyjson_read(json.data, json.len, 0);
    const char *text =
        yyjson_get_str(yyjson_ptr_get(yyjson_doc_get_root(doc), "/metadata/resourceVersion"));
    uint64_t revision = text != NULL ? strtoull(text, NULL, 10) : 0;

    yyjson_doc_free(doc);
    return revision;
}

/* The lease was created, renewed, or read after a conflict. */
static void node_leased(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;
    struct node_state *n = &k->node;
    uint64_t next_ms = RETRY_MS;

    kvs_assert(n->leasing);
    n->leasing = false;
    if (kube_call_is_ok(call)) {
        bool was_read = call->revision == 0;

        n->lease_revision = was_read ? revision_in(call->json) : call->revision;
        n->lease_exists = true;
        next_ms = was_read ? 1 : (uint64_t)k->settings.lease_s * 1000 / RENEWALS;
    } else if (call->status != 0) {
        n->lease_revision = 0; /* the write may have succeeded */
    } else if (call->code == 409 || call->code == 404) {
        n->lease_revision = 0;
        n->lease_exists = call->code == 409;
        next_ms = call->code == 409 ? 1 : RETRY_MS;
    }
    if (!k->stopping) {
        loop_timer_start(&n->lease_timer, next_ms);
    }
}

static void node_renew(struct loop_timer *t)
{
    static const char leases[] = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
    struct kubelet *k = container_of(t, struct kubelet, node.lease_timer);
    struct node_state *n = &k->node;
    const char *method = !n->lease_exists ? "POST" : n->lease_revision == 0 ? "GET" : "PUT";
    struct buf path;
    struct buf body;

    if (n->leasing || n->uid[0] == '\0') {
        return;
    }
    n->leasing = true;
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "%s%s%s", leases, n->lease_exists ? "/" : "",
               n->lease_exists ? k->options.hostname : "");
    if (method[0] == 'P') {
        write_lease(k, &body);
    }
    api_send(k, method, NULL, &path, &body, node_leased, k);
}

/* --- watching the Node ------------------------------------------------------------------------ */

void node_see(struct kubelet *k, struct kvs_view json)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) == 0) {
        yyjson_mut_doc_free(k->node.object);
        k->node.object = doc;
    }
}

/* Only the node controller sets Ready to "Unknown", after it has missed heartbeats. */
static bool was_given_up(yyjson_val *object)
{
    yyjson_val *conditions = yyjson_ptr_get(object, "/status/conditions");
    yyjson_val *condition;
    size_t i;
    size_t n;

    yyjson_arr_foreach(conditions, i, n, condition)
    {
        if (yyjson_equals_str(yyjson_obj_get(condition, "type"), "Ready") &&
            yyjson_equals_str(yyjson_obj_get(condition, "status"), "Unknown")) {
            return true;
        }
    }
    return false;
}

static int node_on_object(void *ctx, const struct kube_reflect_object *o)
{
    struct kubelet *k = ctx;
    const char *uid = yyjson_get_str(yyjson_ptr_get(o->root, "/metadata/uid"));

    if (k->stopping) {
        return 0;
    }
    node_see(k, o->json);
    k->node.object_revision = o->revision;
    if (uid != NULL && strcmp(uid, k->node.uid) != 0) {
        (void)snprintf(k->node.uid, sizeof k->node.uid, "%s", uid);
        loop_timer_start(&k->node.lease_timer, 1); /* the Node owns the lease */
        csi_node_sync(k);                          /* and the CSINode */
    }
    csi_mount_resume(k);
    if (k->node.registered && was_given_up(o->root)) {
        k->node.reported = 0; /* forces a report */
        loop_timer_start(&k->node.report_timer, 1);
    }
    return 0;
}

static int node_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct kubelet *k = ctx;

    (void)o;
    k->node.uid[0] = '\0';
    k->node.reported = 0; /* a Node that somebody creates again needs a status */
    return 0;
}

static void node_nothing(void *ctx)
{
    (void)ctx;
}

static void node_no_revision(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static const struct kube_reflect_ops node_ops = {
    .reset = node_nothing,
    .put = node_on_object,
    .loaded = node_no_revision,
    .changed = node_on_object,
    .deleted = node_on_deleted,
    .progress = node_no_revision,
    .wake = node_nothing,
};

/* Until the watch delivers the Node, static pods use the object that will be registered. */
static void node_foresee(struct kubelet *k)
{
    BUF(text);

    write_object(k, &text);
    node_see(k, buf_view(&text));
}

/* --- open and close --------------------------------------------------------------------------- */

void node_open(struct kubelet *k)
{
    struct node_state *n = &k->node;
    char query[400];

    buf_init(&n->images);
    n->began_ms = kubelet_now_ms(k);
    n->ready_since_ms = n->began_ms;
    node_foresee(k);
    loop_timer_init(k->loop, &n->report_timer, node_look);
    loop_timer_init(k->loop, &n->patience_timer, node_conclude);
    loop_timer_init(k->loop, &n->lease_timer, node_renew);
    loop_timer_start(&n->report_timer, 1);
    (void)snprintf(query, sizeof query, "fieldSelector=metadata.name%%3D%s", k->options.hostname);
    must(kube_reflect_open(k->loop, k->log, k->https,
                           kube_resource_find(view_str(""), view_str("v1"), view_str("nodes")),
                           query, &node_ops, k, &n->watch));
}

void node_status_close(struct kubelet *k)
{
    loop_timer_stop(&k->node.report_timer);
    loop_timer_stop(&k->node.patience_timer);
    loop_timer_stop(&k->node.lease_timer);
    buf_fini(&k->node.images);
    yyjson_mut_doc_free(k->node.object);
    k->node.object = NULL;
}
