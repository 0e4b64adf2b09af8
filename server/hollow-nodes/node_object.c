/* What a kubelet says of its node: the object that it registers, its status, its lease. The system
 * is the one that kubemark's nodes report, so that their output can be compared. */
#include <inttypes.h>
#include <string.h>

#include "base/view.h"
#include "hollow.h"
#include "kube/object/schema/version.h"
#include "kube/object/text/timestamp.h"
#include "text.h"
#include "kube/node/kubelet/admission/pod_features.h"

/* The part of "a;b;c" that is this node's turn. */
static struct kvs_view turn_of(const char *list, unsigned index)
{
    unsigned n = 1;

    for (const char *at = list; *at != '\0'; at++) {
        n += *at == ';';
    }
    for (index %= n; index > 0; index--) {
        list = strchr(list, ';') + 1;
    }
    return view_make(list, strcspn(list, ";"));
}

/* Takes "a=b" from the front of "a=b,c=d"; false at its end. */
static bool next_pair(struct kvs_view *list, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    const char *at = list->data;
    const char *comma = list->len > 0 ? memchr(at, ',', list->len) : NULL;
    size_t len = comma != NULL ? (size_t)(comma - at) : list->len;
    const char *equals = len > 0 ? memchr(at, '=', len) : NULL;
    size_t key = equals != NULL ? (size_t)(equals - at) : len;

    if (len == 0) {
        return false;
    }
    *ret_key = view_make(at, key);
    *ret_value = equals != NULL ? view_make(equals + 1, len - key - 1) : view_make(at, 0);
    *list = view_make(at + len + (comma != NULL), list->len - len - (comma != NULL));
    return true;
}

static void write_labels(const struct node *n, struct buf *to)
{
    struct kvs_view list = turn_of(n->hollow->options.labels, n->index);
    struct kvs_view key;
    struct kvs_view value;

    buf_printf(to,
               "{\"beta.kubernetes.io/arch\":\"" KUBE_ARCHITECTURE "\","
               "\"beta.kubernetes.io/os\":\"linux\","
               "\"kubernetes.io/arch\":\"" KUBE_ARCHITECTURE "\","
               "\"kubernetes.io/hostname\":\"%s\","
               "\"kubernetes.io/os\":\"linux\"",
               n->name);
    while (next_pair(&list, &key, &value)) {
        buf_printf(to, ",\"%.*s\":\"%.*s\"", (int)key.len, (const char *)key.data, (int)value.len,
                   (const char *)value.data);
    }
    buf_append_str(to, "}");
}

/* "key=value:Effect" or "key:Effect" */
static void write_taints(const struct node *n, struct buf *to)
{
    struct kvs_view list = turn_of(n->hollow->options.taints, n->index);
    struct kvs_view key;
    struct kvs_view value;
    const char *gap = "";

    buf_append_str(to, "[");
    while (next_pair(&list, &key, &value)) {
        struct kvs_view last = value.len > 0 ? value : key;
        const char *colon = memrchr(last.data, ':', last.len);
        size_t effect =
            colon == NULL ? 0 : last.len - (size_t)(colon + 1 - (const char *)last.data);
        size_t cut = colon == NULL ? 0 : effect + 1;

        buf_printf(to, "%s{\"key\":\"%.*s\",\"effect\":\"%.*s\"", gap,
                   (int)(value.len > 0 ? key.len : key.len - cut), (const char *)key.data,
                   (int)effect, colon == NULL ? "" : colon + 1);
        if (value.len > cut) {
            buf_printf(to, ",\"value\":\"%.*s\"", (int)(value.len - cut), (const char *)value.data);
        }
        buf_append_str(to, "}");
        gap = ",";
    }
    buf_append_str(to, "]");
}

static void write_condition(const struct node *n,
                            const char *type,
                            const char *status,
                            const char *reason,
                            const char *message,
                            struct buf *to)
{
    buf_printf(to, "{\"type\":\"%s\",\"status\":\"%s\",\"lastHeartbeatTime\":", type, status);
    text_write_time(to, hollow_now_ms(n->hollow));
    buf_append_str(to, ",\"lastTransitionTime\":");
    text_write_time(to, n->ready_ms);
    buf_printf(to, ",\"reason\":\"%s\",\"message\":\"%s\"}", reason, message);
}

static void write_conditions(const struct node *n, struct buf *to)
{
    buf_append_str(to, "\"conditions\":[");
    write_condition(n, "MemoryPressure", "False", "KubeletHasSufficientMemory",
                    "kubelet has sufficient memory available", to);
    buf_append_str(to, ",");
    write_condition(n, "DiskPressure", "False", "KubeletHasNoDiskPressure",
                    "kubelet has no disk pressure", to);
    buf_append_str(to, ",");
    write_condition(n, "PIDPressure", "False", "KubeletHasSufficientPID",
                    "kubelet has sufficient PID available", to);
    buf_append_str(to, ",");
    write_condition(n, "Ready", "True", "KubeletReady", "kubelet is posting ready status", to);
    buf_append_str(to, "]");
}

static void
write_capacity(const struct node *n, const char *name, const char *extended, struct buf *to)
{
    const struct hollow_options *o = &n->hollow->options;

    buf_printf(to,
               "\"%s\":{\"cpu\":\"%s\",\"ephemeral-storage\":\"%s\",\"memory\":\"%s\",\"pods\":"
               "\"%u\"%s},",
               name, o->cpu, o->disk, o->memory, o->pods, extended != NULL ? extended : "");
}

/* As upstream tells them: a name with a domain that is not Kubernetes' own. */
static bool is_extended(const char *name)
{
    static const char native[] = "kubernetes.io/";
    const char *slash = strchr(name, '/');

    return slash != NULL && strstr(name, native) == NULL;
}

static void write_extended_member(const char *name, const char *value, struct buf *to)
{
    buf_append_str(to, ",");
    text_write(to, name, "");
    buf_append_str(to, ":");
    if (value != NULL) {
        text_write(to, value, "");
    } else {
        buf_append_str(to, "null");
    }
}

void node_write_extended(yyjson_val *status, struct buf *to)
{
    yyjson_val *capacity = yyjson_obj_get(status, "capacity");
    yyjson_val *allocatable = yyjson_obj_get(status, "allocatable");
    yyjson_obj_iter iter;
    yyjson_val *key;

    yyjson_obj_iter_init(capacity, &iter);
    while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
        const char *name = yyjson_get_str(key);
        yyjson_val *has = yyjson_obj_get(allocatable, name);

        if (is_extended(name) && !yyjson_equals(has, yyjson_obj_iter_get_val(key))) {
            write_extended_member(name, yyjson_get_str(yyjson_obj_iter_get_val(key)), to);
        }
    }
    yyjson_obj_iter_init(allocatable, &iter);
    while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
        const char *name = yyjson_get_str(key);

        if (is_extended(name) && yyjson_obj_get(capacity, name) == NULL) {
            write_extended_member(name, NULL, to);
        }
    }
}

static void write_status(const struct node *n, struct buf *to)
{
    char address[ADDRESS_MAX];

    node_host_ip(n, address);
    buf_append_str(to, "{");
    write_capacity(n, "capacity", NULL, to);
    write_capacity(n, "allocatable", n->extended, to);
    buf_printf(to,
               "\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"%s\"},{\"type\":\"Hostname\","
               "\"address\":\"%s\"}],\"daemonEndpoints\":{\"kubeletEndpoint\":{\"Port\":10250}},",
               address, n->name);
    kubelet_write_features(NULL, to);
    buf_append_str(to, "\"nodeInfo\":{\"machineID\":\"\",\"systemUUID\":\"\",\"bootID\":\"\","
                       "\"kernelVersion\":\"3.16.0-0.bpo.4-" KUBE_ARCHITECTURE "\","
                       "\"osImage\":\"Debian GNU/Linux 7 "
                       "(wheezy)\",\"containerRuntimeVersion\":\"fakeRuntime://0.1.0\","
                       "\"kubeletVersion\":\"" KUBE_VERSION
                       "\",\"kubeProxyVersion\":\"\",\"operatingSystem\":\"linux\","
                       "\"architecture\":\"" KUBE_ARCHITECTURE "\"},");
    write_conditions(n, to);
    buf_append_str(to, "}");
}

void node_write_object(const struct node *n, struct buf *to)
{
    buf_printf(to,
               "{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\",\"labels\":",
               n->name);
    write_labels(n, to);
    buf_append_str(to, "},\"spec\":{\"taints\":");
    write_taints(n, to);
    buf_append_str(to, "},\"status\":");
    write_status(n, to);
    buf_append_str(to, "}");
}

void node_write_status(const struct node *n, struct buf *to)
{
    buf_append_str(to, "{\"status\":");
    write_status(n, to);
    buf_append_str(to, "}");
}

void node_write_lease(const struct node *n, struct buf *to)
{
    int64_t now_ms = hollow_now_ms(n->hollow);
    struct kube_time now = {now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000};
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print_micro(now, text);
    buf_printf(
        to,
        "{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\",\"metadata\":{\"name\":"
        "\"%s\",\"namespace\":\"kube-node-lease\",",
        n->name);
    if (n->lease_revision != 0) {
        buf_printf(to, "\"resourceVersion\":\"%" PRIu64 "\",", n->lease_revision);
    }
    buf_printf(
        to,
        "\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"%s\",\"uid\":"
        "\"%s\"}]},\"spec\":{\"holderIdentity\":\"%s\",\"leaseDurationSeconds\":%u,"
        "\"renewTime\":\"%s\"}}",
        n->name, n->uid, n->name, n->hollow->lease_s, text);
}
