#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/nearest.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/options.h"
#include "kube/object/json/zero.h"
#include "kube/object/text/quote.h"

enum { PLACE_MAX = 128 };

static const char *const type_names[] = {"true or false", "an integer", "a number", "a string",
                                         "a list",        "a map",      "an object"};

#define AT(as, member)    .form = FORM_##as, .offset = offsetof(struct kubelet_settings, member)
#define SHOWN(as, member) AT(as, member), .shown = true

/* test/ledger reads this table. */
const struct field kubelet_fields[] = {
    /* Supported, in the order of /configz. */
    {"address", GUARD, TEXT, SHOWN(STRING, address)},
    {"healthzBindAddress", USED, TEXT, SHOWN(STRING, healthz_address)},
    {"tlsCertFile", GUARD, TEXT, SHOWN(STRING, cert_file)},
    {"tlsPrivateKeyFile", GUARD, TEXT, SHOWN(STRING, key_file)},
    {"clusterDomain", USED, TEXT, SHOWN(STRING, cluster_domain)},
    {"resolvConf", USED, TEXT, SHOWN(STRING, resolv_conf)},
    {"cgroupRoot", USED, TEXT, SHOWN(STRING, cgroup_root)},
    {"cgroupDriver", USED, TEXT, SHOWN(STRING, cgroup_driver)},
    {"staticPodPath", USED, TEXT, SHOWN(STRING, static_pods)},
    {"volumePluginDir", USED, TEXT, SHOWN(STRING, volume_plugin_dir)},
    {"containerRuntimeEndpoint", USED, TEXT, SHOWN(STRING, runtime_endpoint)},
    {"cgroupsPerQOS", USED, BOOL, SHOWN(BOOL, cgroups_per_qos)},
    {"enforceNodeAllocatable", REFUSED, LIST, .values = "[\"pods\"] [\"none\"]",
     SHOWN(ENFORCEMENT, enforce_allocatable)},
    {"clusterDNS", USED, LIST, SHOWN(LIST, cluster_dns)},
    {"authentication", GUARD, OBJECT, .shown = true},
    {"authentication.webhook", GUARD, OBJECT, .shown = true},
    {"authentication.webhook.enabled", GUARD, BOOL, SHOWN(BOOL, token_webhook)},
    {"authentication.webhook.cacheTTL", GUARD, TEXT, SHOWN(DURATION, token_ms)},
    {"authentication.x509", GUARD, OBJECT, .shown = true},
    {"authentication.x509.clientCAFile", GUARD, TEXT, SHOWN(STRING, client_ca_file)},
    {"authentication.anonymous", GUARD, OBJECT, .shown = true},
    {"authentication.anonymous.enabled", GUARD, BOOL, SHOWN(BOOL, anonymous)},
    {"authorization", GUARD, OBJECT, .shown = true},
    {"authorization.webhook", GUARD, OBJECT, .shown = true},
    {"authorization.webhook.cacheAuthorizedTTL", GUARD, TEXT, SHOWN(DURATION, allowed_ms)},
    {"authorization.webhook.cacheUnauthorizedTTL", GUARD, TEXT, SHOWN(DURATION, denied_ms)},
    {"authorization.mode", GUARD, TEXT, SHOWN(MODE, always_allow)},
    {"containerLogMaxSize", USED, TEXT, SHOWN(SIZE, log_bytes)},
    {"containerLogMaxFiles", USED, INT, SHOWN(COUNT, log_files)},
    {"cpuCFSQuota", USED, BOOL, SHOWN(BOOL, cpu_quota)},
    {"cpuCFSQuotaPeriod", USED, TEXT, SHOWN(DURATION, cpu_period_ms)},
    {"eventRecordQPS", USED, INT, SHOWN(COUNT, event_qps)},
    {"makeIPTablesUtilChains", USED, BOOL, SHOWN(BOOL, util_chains)},
    {"imageGCHighThresholdPercent", USED, INT, SHOWN(PERCENT, image_high_percent)},
    {"imageGCLowThresholdPercent", USED, INT, SHOWN(PERCENT, image_low_percent)},
    {"imageMinimumGCAge", USED, TEXT, SHOWN(DURATION, image_min_age_ms)},
    {"nodeStatusMaxImages", USED, INT, SHOWN(COUNT, status_images)},
    {"podPidsLimit", GUARD, INT, SHOWN(LIMIT, pids_max)},
    {"syncFrequency", USED, TEXT, SHOWN(DURATION, sync_ms)},
    {"tlsMinVersion", GUARD, TEXT, SHOWN(STRING, process.tls_version)},
    {"tlsCipherSuites", GUARD, LIST, SHOWN(LIST, process.tls.cipher_suites)},
    {"port", USED, INT, SHOWN(PORT, port)},
    {"healthzPort", USED, INT, SHOWN(PORT, healthz_port)},
    {"maxPods", USED, INT, SHOWN(COUNT, max_pods)},
    {"nodeLeaseDurationSeconds", USED, INT, SHOWN(COUNT, lease_s)},
    {"nodeStatusUpdateFrequency", USED, TEXT, SHOWN(DURATION, status_ms)},
    {"nodeStatusReportFrequency", USED, TEXT, SHOWN(DURATION, report_ms)},
    {"fileCheckFrequency", USED, TEXT, SHOWN(DURATION, file_check_ms)},
    {"kubeReserved", USED, MAP, SHOWN(PAIRS, kube_reserved)},
    {"systemReserved", USED, MAP, SHOWN(PAIRS, system_reserved)},
    {"evictionHard", USED, MAP, SHOWN(THRESHOLDS, eviction.hard)},
    {"evictionSoft", USED, MAP, SHOWN(THRESHOLDS, eviction.soft)},
    {"evictionSoftGracePeriod", USED, MAP, SHOWN(PAIRS, eviction.grace)},
    {"evictionMinimumReclaim", USED, MAP, SHOWN(PAIRS, eviction.reclaim)},
    {"evictionPressureTransitionPeriod", USED, TEXT, SHOWN(DURATION, pressure_ms)},
    {"evictionMaxPodGracePeriod", USED, INT, SHOWN(COUNT, eviction_grace_s)},
    {"allowedUnsafeSysctls", USED, LIST, SHOWN(LIST, unsafe_sysctls)},
    {"shutdownGracePeriod", USED, TEXT, SHOWN(DURATION, shutdown.all_ms)},
    {"shutdownGracePeriodCriticalPods", USED, TEXT, SHOWN(DURATION, shutdown.critical_ms)},
    {"protectKernelDefaults", GUARD, BOOL, SHOWN(BOOL, protect_kernel)},
    {"failSwapOn", GUARD, BOOL, SHOWN(BOOL, fail_swap_on)},
    {"failCgroupV1", GUARD, BOOL, SHOWN(BOOL, fail_cgroup_v1)},
    {"seccompDefault", GUARD, BOOL, SHOWN(BOOL, seccomp_default)},
    {"enableSystemLogHandler", GUARD, BOOL, SHOWN(BOOL, node_logs)},
    {"registerNode", USED, BOOL, SHOWN(BOOL, register_node)},
    {"rotateCertificates", USED, BOOL, SHOWN(BOOL, rotate_certificates)},
    {"serverTLSBootstrap", USED, BOOL, SHOWN(BOOL, server_bootstrap)},
    {"cpuManagerPolicy", GUARD, TEXT, SHOWN(STRING, cpu_policy)},
    {"cpuManagerReconcilePeriod", USED, TEXT, SHOWN(DURATION, cpu_reconcile_ms)},
    {"reservedSystemCPUs", GUARD, TEXT, SHOWN(STRING, reserved_cpus)},
    {"memorySwap", GUARD, OBJECT, .shown = true},
    {"memorySwap.swapBehavior", GUARD, TEXT, SHOWN(STRING, swap_behavior)},
    {"imagePullCredentialsVerificationPolicy", GUARD, TEXT, SHOWN(STRING, pull_policy)},
    {"preloadedImagesVerificationAllowlist", GUARD, LIST, SHOWN(LIST, pull_allowlist)},
    {"userNamespaces", GUARD, OBJECT, .shown = true},
    {"userNamespaces.idsPerPod", GUARD, INT, SHOWN(INTEGER, ids_per_pod)},
    {"crashLoopBackOff", GUARD, OBJECT, .shown = true},
    {"crashLoopBackOff.maxContainerRestartPeriod", USED, TEXT, SHOWN(DURATION, restart_max_ms)},
    {"imageMaximumGCAge", USED, TEXT, SHOWN(STRING, image_max_age)},
    {"mergeDefaultEvictionSettings", GUARD, BOOL, SHOWN(BOOL, merge_eviction)},
    {"enableSystemLogQuery", GUARD, BOOL, SHOWN(BOOL, log_query)},
    {"runtimeRequestTimeout", USED, TEXT, SHOWN(DURATION, runtime_request_ms)},
    {"cpuManagerPolicyOptions", GUARD, MAP, SHOWN(PAIRS, cpu_options)},
    {"topologyManagerPolicy", GUARD, TEXT, SHOWN(STRING, numa_policy)},
    {"topologyManagerPolicyOptions", GUARD, MAP, SHOWN(PAIRS, numa_options)},
    {"topologyManagerScope", GUARD, TEXT, SHOWN(STRING, numa_scope)},
    {"memoryManagerPolicy", GUARD, TEXT, .choices = "None Static", SHOWN(STRING, memory_policy)},
    {"reservedMemory", GUARD, LIST, SHOWN(NUMA_SIZES, reserved_memory)},
    {"memoryReservationPolicy", GUARD, TEXT, .choices = "None TieredReservation",
     SHOWN(STRING, memory_reservation)},
    {"memoryThrottlingFactor", USED, REAL, SHOWN(FRACTION, memory_throttling)},
    /* Supported, but not in /configz. */
    {"containerLogMonitorInterval", USED, TEXT, AT(DURATION, log_check_ms)},
    {"eventBurst", USED, INT, AT(COUNT, event_burst)},
    {"featureGates", USED, MAP, AT(GATES, file_gates)},
    {"kind", USED, TEXT, .form = FORM_NONE},
    {"logging", USED, OBJECT, .form = FORM_NONE},
    {"logging.format", USED, TEXT, AT(STRING, process.format_name)},
    {"logging.verbosity", USED, INT, AT(COUNT, process.verbosity)},
    {"maxOpenFiles", USED, INT, AT(COUNT, max_open_files)},
    {"oomScoreAdj", USED, INT, AT(INTEGER, oom_score)},
    {"podsPerCore", USED, INT, AT(COUNT, pods_per_core)},
    {"providerID", USED, TEXT, AT(STRING, provider_id)},
    {"registerWithTaints", GUARD, LIST, AT(TAINTS, taints)},
    {"singleProcessOOMKill", USED, BOOL, AT(BOOL, single_process_oom_kill)},
    /* Not supported. */
    {"apiVersion", IGNORED, TEXT, .values = "\"kubelet.config.k8s.io/v1beta1\""},
    {"configMapAndSecretChangeDetectionStrategy", IGNORED, TEXT, .values = "\"Get\"",
     .choices = "Get Cache Watch"},
    {"containerLogMaxWorkers", IGNORED, INT, .values = "1"},
    {"contentType", IGNORED, TEXT, .values = "\"application/json\""},

    {"enableContentionProfiling", IGNORED, BOOL, .values = "false"},
    {"enableControllerAttachDetach", IGNORED, BOOL, .values = "true"},
    {"enableDebugFlagsHandler", IGNORED, BOOL, .values = "false"},
    {"enableDebuggingHandlers", REFUSED, BOOL, .values = "true"},
    {"enableProfilingHandler", IGNORED, BOOL, .values = "false"},
    {"enableServer", REFUSED, BOOL, .values = "true"},
    {"hairpinMode", IGNORED, TEXT, .values = "", .choices = "promiscuous-bridge hairpin-veth none"},
    {"httpCheckFrequency", IGNORED, TEXT, .values = ""},
    {"imageServiceEndpoint", REFUSED, TEXT, .values = ""},
    {"iptablesDropBit", IGNORED, INT, .values = ""},
    {"iptablesMasqueradeBit", IGNORED, INT, .values = ""},
    {"kernelMemcgNotification", IGNORED, BOOL, .values = "false"},
    {"kubeAPIBurst", IGNORED, INT, .values = ""},
    {"kubeAPIQPS", IGNORED, INT, .values = ""},
    {"kubeReservedCgroup", REFUSED, TEXT, .values = ""},
    {"kubeletCgroups", IGNORED, TEXT, .values = ""},
    {"localStorageCapacityIsolation", REFUSED, BOOL, .values = "true"},
    {"logging.flushFrequency", IGNORED, TEXT, .values = ""},
    {"logging.options", IGNORED, MAP, .values = ""},
    {"logging.vmodule", IGNORED, LIST, .values = ""},
    {"maxParallelImagePulls", IGNORED, INT, .values = ""},
    {"podCIDR", IGNORED, TEXT, .values = ""},
    {"podLogsDir", REFUSED, TEXT, .values = "\"/var/log/pods\" \"/var/log/pods/\""},
    {"qosReserved", REFUSED, MAP, .values = ""},
    {"readOnlyPort", REFUSED, INT, .values = ""},

    {"registryBurst", IGNORED, INT, .values = ""},
    {"registryPullQPS", IGNORED, INT, .values = ""},

    {"runOnce", REFUSED, BOOL, .values = "false"},
    {"serializeImagePulls", IGNORED, BOOL, .values = "false"},
    {"showHiddenMetricsForVersion", IGNORED, TEXT, .values = ""},
    {"shutdownGracePeriodByPodPriority", REFUSED, LIST, .values = ""},
    {"staticPodURL", REFUSED, TEXT, .values = ""},
    {"staticPodURLHeader", REFUSED, MAP, .values = ""},
    {"streamingConnectionIdleTimeout", IGNORED, TEXT, .values = ""},
    {"systemCgroups", IGNORED, TEXT, .values = ""},
    {"systemReservedCgroup", REFUSED, TEXT, .values = ""},
    {"tlsCurvePreferences", REFUSED, LIST, .values = ""},
    {"tracing", IGNORED, MAP, .values = ""},
    {"volumeStatsAggPeriod", IGNORED, TEXT, .values = ""},
    {0},
};

struct checker {
    struct buf *warnings;
    struct buf *why;
};

/* True if `word` is in the space-separated `list`. */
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
    BUF(json);

    if (!yyjson_mut_is_bool(value) && kube_json_is_zero(value)) {
        return true;
    }
    return kube_json_write(&json, value) == 0 && is_listed(f->values, buf_view(&json));
}

static bool has_type(yyjson_mut_val *value, enum field_type type)
{
    switch (type) {
    case BOOL:
        return yyjson_mut_is_bool(value);
    case INT:
        return yyjson_mut_is_int(value);
    case REAL:
        return yyjson_mut_is_num(value);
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

    for (const struct field *f = kubelet_fields; f->place != NULL; f++) {
        nearest_try(&n, f->place);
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
    struct kvs_view text = kube_json_str(value);

    if (f->choices != NULL && text.len > 0 && !is_listed(f->choices, text)) {
        buf_printf(c->why, "%s: ", f->place);
        kube_quote(c->why, text);
        buf_printf(c->why, " is not one of: %s", f->choices);
        return KVS_E_INVALID;
    }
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
    for (const struct field *f = kubelet_fields; f->place != NULL; f++) {
        if (strcmp(f->place, place) == 0) {
            return f;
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
