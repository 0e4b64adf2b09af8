#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/nearest.h"
#include "base/view.h"
#include "kube/object/json/zero.h"
#include "kube/object/text/quote.h"

enum { PLACE_MAX = 128 };

enum use {
    USED,
    GUARD,   /* used, and a mistake in it must not leave the node less protected than was meant */
    IGNORED, /* brings a warning */
    REFUSED, /* stops the start */
};

enum type { BOOL, INT, TEXT, LIST, MAP, OBJECT };

static const char *const type_names[] = {"true or false", "an integer", "a string",
                                         "a list",        "a map",      "an object"};

struct field {
    const char *place;
    enum use use;
    enum type type; /* the members of an OBJECT have rows of their own */
    /* IGNORED and REFUSED: the values that describe what this kubelet does anyway, as JSON with
     * blanks between them. Zero values other than false need not be listed. */
    const char *values;
};

/* test/ledger reads this table. */
static const struct field fields[] = {
    {"address", GUARD, TEXT, ""},
    {"allowedUnsafeSysctls", USED, LIST, ""},
    {"apiVersion", IGNORED, TEXT, "\"kubelet.config.k8s.io/v1beta1\""},
    {"authentication", GUARD, OBJECT, ""},
    {"authentication.anonymous", GUARD, OBJECT, ""},
    {"authentication.anonymous.enabled", GUARD, BOOL, ""},
    {"authentication.webhook", GUARD, OBJECT, ""},
    {"authentication.webhook.cacheTTL", GUARD, TEXT, ""},
    {"authentication.webhook.enabled", GUARD, BOOL, ""},
    {"authentication.x509", GUARD, OBJECT, ""},
    {"authentication.x509.clientCAFile", GUARD, TEXT, ""},
    {"authorization", GUARD, OBJECT, ""},
    {"authorization.mode", GUARD, TEXT, ""},
    {"authorization.webhook", GUARD, OBJECT, ""},
    {"authorization.webhook.cacheAuthorizedTTL", GUARD, TEXT, ""},
    {"authorization.webhook.cacheUnauthorizedTTL", GUARD, TEXT, ""},
    {"cgroupDriver", USED, TEXT, ""},
    {"cgroupRoot", USED, TEXT, ""},
    {"cgroupsPerQOS", USED, BOOL, ""},
    {"clusterDNS", USED, LIST, ""},
    {"clusterDomain", USED, TEXT, ""},
    {"configMapAndSecretChangeDetectionStrategy", IGNORED, TEXT, "\"Get\""},
    {"containerLogMaxFiles", USED, INT, ""},
    {"containerLogMaxSize", USED, TEXT, ""},
    {"containerLogMaxWorkers", IGNORED, INT, "1"},
    {"containerLogMonitorInterval", USED, TEXT, ""},
    {"containerRuntimeEndpoint", USED, TEXT, ""},
    {"contentType", IGNORED, TEXT, "\"application/json\""},
    {"cpuCFSQuota", USED, BOOL, ""},
    {"cpuCFSQuotaPeriod", USED, TEXT, ""},
    {"cpuManagerPolicy", REFUSED, TEXT, "\"none\""},
    {"cpuManagerPolicyOptions", REFUSED, MAP, ""},
    {"cpuManagerReconcilePeriod", IGNORED, TEXT, ""},
    {"crashLoopBackOff", REFUSED, MAP, ""},
    {"enableContentionProfiling", IGNORED, BOOL, "false"},
    {"enableControllerAttachDetach", IGNORED, BOOL, "true"},
    {"enableDebugFlagsHandler", IGNORED, BOOL, "false"},
    {"enableDebuggingHandlers", REFUSED, BOOL, "true"},
    {"enableProfilingHandler", IGNORED, BOOL, "false"},
    {"enableServer", REFUSED, BOOL, "true"},
    {"enableSystemLogHandler", GUARD, BOOL, ""},
    {"enableSystemLogQuery", REFUSED, BOOL, "false"},
    {"enforceNodeAllocatable", REFUSED, LIST, "[\"pods\"] [\"none\"]"},
    {"eventBurst", USED, INT, ""},
    {"eventRecordQPS", USED, INT, ""},
    {"evictionHard", USED, MAP, ""},
    {"evictionMaxPodGracePeriod", USED, INT, ""},
    {"evictionMinimumReclaim", USED, MAP, ""},
    {"evictionPressureTransitionPeriod", USED, TEXT, ""},
    {"evictionSoft", USED, MAP, ""},
    {"evictionSoftGracePeriod", USED, MAP, ""},
    {"failCgroupV1", GUARD, BOOL, ""},
    {"failSwapOn", GUARD, BOOL, ""},
    {"featureGates", USED, MAP, ""},
    {"fileCheckFrequency", USED, TEXT, ""},
    {"hairpinMode", IGNORED, TEXT, ""},
    {"healthzBindAddress", USED, TEXT, ""},
    {"healthzPort", USED, INT, ""},
    {"httpCheckFrequency", IGNORED, TEXT, ""},
    {"imageGCHighThresholdPercent", USED, INT, ""},
    {"imageGCLowThresholdPercent", USED, INT, ""},
    {"imageMaximumGCAge", REFUSED, TEXT, ""},
    {"imageMinimumGCAge", USED, TEXT, ""},
    {"imageServiceEndpoint", REFUSED, TEXT, ""},
    {"iptablesDropBit", IGNORED, INT, ""},
    {"iptablesMasqueradeBit", IGNORED, INT, ""},
    {"kernelMemcgNotification", IGNORED, BOOL, "false"},
    {"kind", USED, TEXT, ""},
    {"kubeAPIBurst", IGNORED, INT, ""},
    {"kubeAPIQPS", IGNORED, INT, ""},
    {"kubeReserved", USED, MAP, ""},
    {"kubeReservedCgroup", REFUSED, TEXT, ""},
    {"kubeletCgroups", IGNORED, TEXT, ""},
    {"localStorageCapacityIsolation", REFUSED, BOOL, "true"},
    {"logging", USED, OBJECT, ""},
    {"logging.flushFrequency", IGNORED, TEXT, ""},
    {"logging.format", USED, TEXT, ""},
    {"logging.options", IGNORED, MAP, ""},
    {"logging.verbosity", USED, INT, ""},
    {"logging.vmodule", IGNORED, LIST, ""},
    {"makeIPTablesUtilChains", USED, BOOL, ""},
    {"maxOpenFiles", USED, INT, ""},
    {"maxParallelImagePulls", IGNORED, INT, ""},
    {"maxPods", USED, INT, ""},
    {"memoryManagerPolicy", REFUSED, TEXT, "\"None\""},
    {"memorySwap", REFUSED, MAP, "{\"swapBehavior\":\"\"} {\"swapBehavior\":\"NoSwap\"}"},
    {"memoryThrottlingFactor", IGNORED, INT, ""},
    {"nodeLeaseDurationSeconds", USED, INT, ""},
    {"nodeStatusMaxImages", USED, INT, ""},
    {"nodeStatusReportFrequency", USED, TEXT, ""},
    {"nodeStatusUpdateFrequency", USED, TEXT, ""},
    {"oomScoreAdj", USED, INT, ""},
    {"podCIDR", IGNORED, TEXT, ""},
    {"podLogsDir", REFUSED, TEXT, "\"/var/log/pods\" \"/var/log/pods/\""},
    {"podPidsLimit", GUARD, INT, ""},
    {"podsPerCore", USED, INT, ""},
    {"port", USED, INT, ""},
    {"protectKernelDefaults", GUARD, BOOL, ""},
    {"providerID", USED, TEXT, ""},
    {"qosReserved", REFUSED, MAP, ""},
    {"readOnlyPort", REFUSED, INT, ""},
    {"registerNode", USED, BOOL, ""},
    {"registerWithTaints", REFUSED, LIST, ""},
    {"registryBurst", IGNORED, INT, ""},
    {"registryPullQPS", IGNORED, INT, ""},
    {"reservedMemory", REFUSED, LIST, ""},
    {"reservedSystemCPUs", REFUSED, TEXT, ""},
    {"resolvConf", USED, TEXT, ""},
    {"rotateCertificates", USED, BOOL, ""},
    {"runOnce", REFUSED, BOOL, "false"},
    {"runtimeRequestTimeout", IGNORED, TEXT, "\"2m\" \"2m0s\""},
    {"seccompDefault", GUARD, BOOL, ""},
    {"serializeImagePulls", IGNORED, BOOL, "false"},
    {"serverTLSBootstrap", USED, BOOL, ""},
    {"showHiddenMetricsForVersion", IGNORED, TEXT, ""},
    {"shutdownGracePeriod", USED, TEXT, ""},
    {"shutdownGracePeriodByPodPriority", REFUSED, LIST, ""},
    {"shutdownGracePeriodCriticalPods", USED, TEXT, ""},
    {"singleProcessOOMKill", REFUSED, BOOL, ""},
    {"staticPodPath", USED, TEXT, ""},
    {"staticPodURL", REFUSED, TEXT, ""},
    {"staticPodURLHeader", REFUSED, MAP, ""},
    {"streamingConnectionIdleTimeout", IGNORED, TEXT, ""},
    {"syncFrequency", USED, TEXT, ""},
    {"systemCgroups", IGNORED, TEXT, ""},
    {"systemReserved", USED, MAP, ""},
    {"systemReservedCgroup", REFUSED, TEXT, ""},
    {"tlsCertFile", GUARD, TEXT, ""},
    {"tlsCipherSuites", GUARD, LIST, ""},
    {"tlsMinVersion", GUARD, TEXT, ""},
    {"tlsPrivateKeyFile", GUARD, TEXT, ""},
    {"topologyManagerPolicy", REFUSED, TEXT, "\"none\""},
    {"topologyManagerPolicyOptions", REFUSED, MAP, ""},
    {"topologyManagerScope", IGNORED, TEXT, "\"container\""},
    {"tracing", IGNORED, MAP, ""},
    {"volumePluginDir", IGNORED, TEXT, ""},
    {"volumeStatsAggPeriod", IGNORED, TEXT, ""},
};

struct checker {
    struct buf *warnings;
    struct buf *why;
};

/* Is `word` one of those with blanks between them? */
static bool is_listed(const char *list, struct kvs_view word)
{
    while (*list != '\0') {
        size_t len = strcspn(list, " ");

        if (view_equal(view_make(list, len), word)) {
            return true;
        }
        list += len + (list[len] == ' ');
    }
    return false;
}

static bool is_done_anyway(const struct field *f, yyjson_mut_val *value)
{
    struct buf json;
    bool listed;

    if (!yyjson_mut_is_bool(value) && kube_json_is_zero(value)) {
        return true;
    }
    buf_init(&json);
    listed = kube_json_write(&json, value) == 0 && is_listed(f->values, buf_view(&json));
    buf_fini(&json);
    return listed;
}

static bool has_type(yyjson_mut_val *value, enum type type)
{
    switch (type) {
    case BOOL:
        return yyjson_mut_is_bool(value);
    case INT:
        return yyjson_mut_is_int(value);
    case TEXT:
        return yyjson_mut_is_str(value);
    case LIST:
        return yyjson_mut_is_arr(value);
    case MAP:
    case OBJECT:
        break;
    }
    return yyjson_mut_is_obj(value);
}

static void write_unknown(const char *place, struct buf *to)
{
    struct nearest n = {.word = place};

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        nearest_try(&n, fields[i].place);
    }
    buf_append_str(to, "unknown field ");
    kube_quote(to, view_str(place));
    if (nearest_close(&n) != NULL) {
        buf_printf(to, "; did you mean \"%s\"?", n.best);
    }
}

static void write_unsupported(const struct field *f, yyjson_mut_val *value, struct buf *why)
{
    buf_printf(why, "%s: ", f->place);
    if (kube_json_write(why, value) != 0) {
        buf_append_str(why, "its value");
    }
    buf_append_str(why, " is not supported by this kubelet");
    if (f->values[0] != '\0') {
        buf_printf(why, ", only %s", f->values);
    }
}

static int check_value(const struct checker *c, const struct field *f, yyjson_mut_val *value)
{
    if (f->use == REFUSED && !is_done_anyway(f, value)) {
        write_unsupported(f, value, c->why);
        return KVS_E_INVALID;
    }
    if (f->use == GUARD && !has_type(value, f->type)) {
        buf_printf(c->why, "%s must be %s", f->place, type_names[f->type]);
        return KVS_E_INVALID;
    }
    if (f->use == IGNORED && !is_done_anyway(f, value)) {
        buf_printf(c->warnings, "%s is accepted, but has no effect\n", f->place);
    } else if (f->use == USED && !has_type(value, f->type)) {
        buf_printf(c->warnings, "%s has no effect: it must be %s\n", f->place, type_names[f->type]);
    }
    return 0;
}

static const struct field *field_find(const char *place)
{
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (strcmp(fields[i].place, place) == 0) {
            return &fields[i];
        }
    }
    return NULL;
}

/* `parent` NULL: the whole file. The table limits the depth. */
static int /* NOLINTNEXTLINE(misc-no-recursion) */
check_object(const struct checker *c, const struct field *parent, yyjson_mut_val *object)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        const char *name = yyjson_mut_get_str(key);
        char place[PLACE_MAX];
        const struct field *f;

        (void)snprintf(place, sizeof place, "%s%s%s", parent != NULL ? parent->place : "",
                       parent != NULL ? "." : "", name);
        f = field_find(place);
        if (f != NULL && strchr(name, '.') != NULL) {
            buf_printf(c->why, "%s must be written as nested objects", place);
            err = KVS_E_INVALID;
        } else if (f == NULL && (parent == NULL || parent->use == GUARD)) {
            write_unknown(place, c->why);
            err = KVS_E_INVALID;
        } else if (f == NULL) {
            write_unknown(place, c->warnings);
            buf_append_u8(c->warnings, '\n');
        } else if (kube_json_is_set(value)) {
            err = check_value(c, f, value);
            if (err == 0 && f->type == OBJECT) {
                err = check_object(c, f, value);
            }
        }
    }
    return err;
}

int kubelet_config_check(yyjson_mut_val *config, struct buf *warnings, struct buf *why)
{
    return check_object(&(struct checker){warnings, why}, NULL, config);
}
