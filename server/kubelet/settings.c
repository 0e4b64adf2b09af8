#include "settings.h"

#include <err.h>
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/text_file.h"
#include "base/view.h"
#include "config.h"
#include "field_flags.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/node/kubelet/gates.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/node/kubelet/sysctl.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quantity.h"
#include "shared/limits.h"

enum {
    PORT = 10250,
    HEALTHZ_PORT = 10248,
    MAX_PODS = 110,
    LEASE_S = 40,
    STATUS_MS = 10 * 1000,
    REPORT_MS = 300 * 1000,
    FILE_CHECK_MS = 20 * 1000,
    SYNC_MS = 60 * 1000,
    LOG_MIB = 10,
    LOG_FILES = 5,
    LOG_CHECK_MS = 10 * 1000,
    IMAGE_HIGH_PERCENT = 85,
    IMAGE_LOW_PERCENT = 80,
    IMAGE_MIN_AGE_MS = 120 * 1000,
    PRESSURE_MS = 300 * 1000,
    STATUS_IMAGES = 50,
    CPU_PERIOD_MS = 100,
    TOKEN_MS = 120 * 1000,
    ALLOWED_MS = 300 * 1000,
    DENIED_MS = 30 * 1000,
};

void settings_init(struct kubelet_settings *s)
{
    *s = (struct kubelet_settings){
        .cluster_dns = "",
        .cluster_domain = "cluster.local",
        .resolv_conf = "/etc/resolv.conf",
        .address = "0.0.0.0",
        .port = PORT,
        .healthz_address = "127.0.0.1",
        .healthz_port = HEALTHZ_PORT,
        .token_webhook = true,
        .node_logs = true,
        .token_ms = TOKEN_MS,
        .allowed_ms = ALLOWED_MS,
        .denied_ms = DENIED_MS,
        .cgroup_root = "",
        .cgroup_driver = "cgroupfs",
        .cgroups_per_qos = true,
        .enforce_allocatable = true,
        .runtime_endpoint = "unix:///run/containerd/containerd.sock",
        .max_pods = MAX_PODS,
        .lease_s = LEASE_S,
        .status_ms = STATUS_MS,
        .report_ms = REPORT_MS,
        .file_check_ms = FILE_CHECK_MS,
        .sync_ms = SYNC_MS,
        .log_bytes = (int64_t)LOG_MIB << 20,
        .log_files = LOG_FILES,
        .image_high_percent = IMAGE_HIGH_PERCENT,
        .image_low_percent = IMAGE_LOW_PERCENT,
        .image_min_age_ms = IMAGE_MIN_AGE_MS,
        .kube_reserved = "",
        .system_reserved = "",
        .eviction = {KUBELET_EVICTION_HARD, "", "", ""},
        .pressure_ms = PRESSURE_MS,
        .unsafe_sysctls = "",
        .status_images = STATUS_IMAGES,
        .provider_id = "",
        .cpu_quota = true,
        .cpu_period_ms = CPU_PERIOD_MS,
        .register_node = true,
        .oom_score = LIMITS_OOM_KEEP,
        .log_check_ms = LOG_CHECK_MS,
        .file_gates = "",
        .flag_gates = "",
    };
    arena_init(&s->arena, 0);
}

void settings_fini(struct kubelet_settings *s)
{
    arena_fini(&s->arena);
}

bool settings_set_mode(struct kubelet_settings *s, struct kvs_view mode)
{
    s->always_allow = view_equal_str(mode, "AlwaysAllow");
    return s->always_allow || view_equal_str(mode, "Webhook");
}

/* --- values ----------------------------------------------------------------------------------- */

struct reader {
    struct kubelet_settings *settings;
    yyjson_mut_val *config;
    struct kvs_error *error;
    int err;
};

static void read_text(struct reader *r, yyjson_mut_val *from, const char *name, const char **to)
{
    struct kvs_view text = kube_json_get_str(from, name);
    const char *copy =
        text.len > 0 ? arena_strndup(&r->settings->arena, text.data, text.len) : NULL;

    if (text.len > 0 && copy == NULL) {
        r->err = KVS_E_NOMEM;
    } else if (text.len > 0) {
        *to = copy;
    }
}

static void read_bad(struct reader *r, const char *name, const char *what)
{
    (void)snprintf(r->error->msg, sizeof r->error->msg, "%s: %s", name, what);
    r->err = KVS_E_INVALID;
}

static void read_number(struct reader *r, const char *name, int64_t most, unsigned *to)
{
    int64_t number = kube_json_get_int(r->config, name, (int64_t)*to);

    if (number < 0 || number > most) {
        read_bad(r, name, "is out of range");
    } else {
        *to = (unsigned)number;
    }
}

/* 0 leaves the default, as upstream has it. */
static void read_duration(struct reader *r, yyjson_mut_val *from, const char *name, uint32_t *to_ms)
{
    struct kvs_view text = kube_json_get_str(from, name);
    int64_t ns = 0;

    if (text.len == 0) {
        return;
    }
    if (kube_duration_parse(text, &ns, NULL) != 0 || ns < 0 || ns / 1000000 > UINT32_MAX) {
        read_bad(r, name, "is no duration such as 10s");
    } else if (ns >= 1000000) {
        *to_ms = (uint32_t)(ns / 1000000);
    }
}

/* Ends the buffer. */
static void read_keep(struct reader *r, struct buf *list, const char **to)
{
    const char *copy = NULL;

    buf_append_u8(list, 0);
    if (!list->failed) {
        copy = arena_strndup(&r->settings->arena, (const char *)list->data, list->len - 1);
    }
    if (copy == NULL) {
        r->err = KVS_E_NOMEM;
    } else {
        *to = copy;
    }
    buf_fini(list);
}

/* Into the form that the flag of the same meaning has: "a,b". */
static void read_list(struct reader *r, const char *name, const char **to)
{
    yyjson_mut_val *texts = kube_json_get(r->config, name);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(texts);
    yyjson_mut_val *item;
    struct buf list;

    if (!kube_json_is_set(texts)) {
        return;
    }
    buf_init(&list);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        buf_append_str(&list, list.len > 0 ? "," : "");
        buf_append_view(&list, kube_json_str(item));
    }
    read_keep(r, &list, to);
}

/* "a=1,b=2" or "a<1,b<2". */
static void read_map(struct reader *r, const char *name, char separator, const char **to)
{
    yyjson_mut_val *map = kube_json_get(r->config, name);
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(map);
    yyjson_mut_val *key;
    struct buf list;

    if (!kube_json_is_set(map)) {
        return;
    }
    buf_init(&list);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        if (!yyjson_mut_is_str(value)) {
            read_bad(r, name, "its values have to be texts, with quotes around numbers");
        }
        buf_append_str(&list, list.len > 0 ? "," : "");
        buf_append_view(&list, kube_json_str(key));
        buf_append_u8(&list, (uint8_t)separator);
        buf_append_view(&list, kube_json_str(value));
    }
    read_keep(r, &list, to);
}

/* What is kept of the machine, and what happens when that is touched. */
static void read_reserves(struct reader *r)
{
    struct kubelet_settings *s = r->settings;

    read_map(r, "kubeReserved", '=', &s->kube_reserved);
    read_map(r, "systemReserved", '=', &s->system_reserved);
    read_map(r, "evictionHard", '<', &s->eviction.hard);
    read_map(r, "evictionSoft", '<', &s->eviction.soft);
    read_map(r, "evictionSoftGracePeriod", '=', &s->eviction.grace);
    read_map(r, "evictionMinimumReclaim", '=', &s->eviction.reclaim);
    read_duration(r, r->config, "evictionPressureTransitionPeriod", &s->pressure_ms);
    read_number(r, "evictionMaxPodGracePeriod", INT32_MAX, &s->eviction_grace_s);
    read_list(r, "allowedUnsafeSysctls", &s->unsafe_sysctls);
}

static void read_bool(yyjson_mut_val *from, const char *name, bool *to)
{
    yyjson_mut_val *value = kube_json_get(from, name);

    if (yyjson_mut_is_bool(value)) {
        *to = yyjson_mut_get_bool(value);
    }
}

/* Lists other than these are refused: [pods], [none] and []. */
static void read_enforcement(const struct reader *r, struct kubelet_settings *s)
{
    yyjson_mut_val *list = kube_json_get(r->config, "enforceNodeAllocatable");

    if (kube_json_is_set(list)) {
        s->enforce_allocatable = yyjson_mut_equals_str(yyjson_mut_arr_get_first(list), "pods");
    }
}

static void read_gates(struct reader *r)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(kube_json_get(r->config, "featureGates"));
    yyjson_mut_val *key;
    struct buf list;

    buf_init(&list);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        buf_printf(&list, "%s%s=", list.len > 0 ? "," : "", yyjson_mut_get_str(key));
        if (yyjson_mut_is_bool(value)) {
            buf_append_str(&list, yyjson_mut_get_bool(value) ? "true" : "false");
        }
    }
    read_keep(r, &list, &r->settings->file_gates);
}

static void read_host(struct reader *r)
{
    struct kubelet_settings *s = r->settings;

    read_bool(r->config, "protectKernelDefaults", &s->protect_kernel);
    read_bool(r->config, "failSwapOn", &s->fail_swap_on);
    read_bool(r->config, "failCgroupV1", &s->fail_cgroup_v1);
    read_bool(r->config, "makeIPTablesUtilChains", &s->util_chains);
    read_number(r, "maxOpenFiles", INT32_MAX, &s->max_open_files);
    s->oom_score = kube_json_get_int(r->config, "oomScoreAdj", s->oom_score);
}

/* Who may ask on the kubelet's port. */
static void read_access(struct reader *r)
{
    struct kubelet_settings *s = r->settings;
    yyjson_mut_val *who = kube_json_get(r->config, "authentication");
    yyjson_mut_val *what = kube_json_get(r->config, "authorization");
    yyjson_mut_val *rights = kube_json_get(what, "webhook");
    struct kvs_view mode = kube_json_get_str(what, "mode");

    read_text(r, kube_json_get(who, "x509"), "clientCAFile", &s->client_ca_file);
    read_bool(kube_json_get(who, "anonymous"), "enabled", &s->anonymous);
    read_bool(kube_json_get(who, "webhook"), "enabled", &s->token_webhook);
    read_duration(r, kube_json_get(who, "webhook"), "cacheTTL", &s->token_ms);
    read_duration(r, rights, "cacheAuthorizedTTL", &s->allowed_ms);
    read_duration(r, rights, "cacheUnauthorizedTTL", &s->denied_ms);
    if (mode.len > 0 && !settings_set_mode(s, mode)) {
        read_bad(r, "authorization.mode", "is neither Webhook nor AlwaysAllow");
    }
}

static void read_logs(struct reader *r)
{
    struct kvs_view size = kube_json_get_str(r->config, "containerLogMaxSize");
    struct kube_quantity quantity;

    read_duration(r, r->config, "containerLogMonitorInterval", &r->settings->log_check_ms);
    read_number(r, "containerLogMaxFiles", INT32_MAX, &r->settings->log_files);
    if (r->settings->log_files < 2) {
        read_bad(r, "containerLogMaxFiles", "has to be more than 1");
    }
    if (size.len > 0 &&
        (kube_quantity_parse(size, &quantity, NULL) != 0 || kube_quantity_value(&quantity) <= 0)) {
        read_bad(r, "containerLogMaxSize", "is no size such as 10Mi");
    } else if (size.len > 0) {
        r->settings->log_bytes = kube_quantity_value(&quantity);
    }
}

/* What single pods get. */
static void read_pods(struct reader *r)
{
    struct kubelet_settings *s = r->settings;
    int64_t pids = kube_json_get_int(r->config, "podPidsLimit", -1);

    read_number(r, "maxPods", INT32_MAX, &s->max_pods);
    read_number(r, "podsPerCore", INT32_MAX, &s->pods_per_core);
    read_number(r, "nodeStatusMaxImages", INT32_MAX, &s->status_images);
    read_bool(r->config, "cpuCFSQuota", &s->cpu_quota);
    read_duration(r, r->config, "cpuCFSQuotaPeriod", &s->cpu_period_ms);
    read_bool(r->config, "seccompDefault", &s->seccomp_default);
    s->pids_max = pids > 0 ? pids : 0;
}

static void read_shutdown(struct reader *r)
{
    struct kubelet_shutdown_periods *s = &r->settings->shutdown;

    read_duration(r, r->config, "shutdownGracePeriod", &s->all_ms);
    read_duration(r, r->config, "shutdownGracePeriodCriticalPods", &s->critical_ms);
    if ((s->all_ms > 0 && s->all_ms < 1000) || (s->critical_ms > 0 && s->critical_ms < 1000)) {
        read_bad(r, "shutdownGracePeriod",
                 "has to be 0s, or 1s and more; so has the part of critical pods");
    } else if (s->critical_ms > s->all_ms) {
        read_bad(r, "shutdownGracePeriodCriticalPods",
                 "is a part of shutdownGracePeriod, so it cannot be longer");
    }
}

static void read_process(struct reader *r)
{
    struct process_flags *p = &r->settings->process;
    yyjson_mut_val *logging = kube_json_get(r->config, "logging");
    int64_t verbosity = kube_json_get_int(logging, "verbosity", 0);

    if (verbosity < 0 || verbosity > INT32_MAX) {
        read_bad(r, "logging.verbosity", "is out of range");
    }
    p->verbosity = (unsigned)verbosity;
    read_number(r, "eventRecordQPS", INT32_MAX, &r->settings->event_qps);
    read_number(r, "eventBurst", INT32_MAX, &r->settings->event_burst);
    read_text(r, logging, "format", &p->format_name);
    read_text(r, r->config, "tlsMinVersion", &p->tls_version);
    if (yyjson_mut_arr_size(kube_json_get(r->config, "tlsCipherSuites")) > 0) {
        read_list(r, "tlsCipherSuites", &p->tls.cipher_suites);
    }
}

static void read_all(struct reader *r)
{
    struct kubelet_settings *s = r->settings;

    read_list(r, "clusterDNS", &s->cluster_dns);
    read_text(r, r->config, "clusterDomain", &s->cluster_domain);
    read_text(r, r->config, "resolvConf", &s->resolv_conf);
    if (yyjson_mut_equals_str(kube_json_get(r->config, "resolvConf"), "")) {
        s->resolv_conf = "/dev/null"; /* pods inherit nothing from the node's resolver */
    }
    read_text(r, r->config, "address", &s->address);
    read_text(r, r->config, "healthzBindAddress", &s->healthz_address);
    read_text(r, r->config, "tlsCertFile", &s->cert_file);
    read_text(r, r->config, "tlsPrivateKeyFile", &s->key_file);
    read_text(r, r->config, "cgroupRoot", &s->cgroup_root);
    read_text(r, r->config, "cgroupDriver", &s->cgroup_driver);
    read_bool(r->config, "cgroupsPerQOS", &s->cgroups_per_qos);
    read_enforcement(r, s);
    read_text(r, r->config, "staticPodPath", &s->static_pods);
    read_text(r, r->config, "providerID", &s->provider_id);
    read_text(r, r->config, "containerRuntimeEndpoint", &s->runtime_endpoint);
    read_number(r, "port", UINT16_MAX, &s->port);
    read_number(r, "healthzPort", UINT16_MAX, &s->healthz_port);
    read_number(r, "nodeLeaseDurationSeconds", INT32_MAX, &s->lease_s);
    read_duration(r, r->config, "nodeStatusUpdateFrequency", &s->status_ms);
    read_duration(r, r->config, "nodeStatusUpdateFrequency", &s->report_ms); /* as upstream */
    read_duration(r, r->config, "nodeStatusReportFrequency", &s->report_ms);
    read_duration(r, r->config, "fileCheckFrequency", &s->file_check_ms);
    read_duration(r, r->config, "syncFrequency", &s->sync_ms);
    read_duration(r, r->config, "imageMinimumGCAge", &s->image_min_age_ms);
    read_number(r, "imageGCHighThresholdPercent", 100, &s->image_high_percent);
    read_number(r, "imageGCLowThresholdPercent", 100, &s->image_low_percent);
    if (s->image_low_percent >= s->image_high_percent) {
        read_bad(r, "imageGCLowThresholdPercent", "has to be below imageGCHighThresholdPercent");
    }
    read_logs(r);
    read_reserves(r);
    read_pods(r);
    read_access(r);
    read_shutdown(r);
    read_host(r);
    read_process(r);
    read_gates(r);
    read_bool(r->config, "enableSystemLogHandler", &s->node_logs);
    read_bool(r->config, "registerNode", &s->register_node);
    read_bool(r->config, "rotateCertificates", &s->rotate_certificates);
    read_bool(r->config, "serverTLSBootstrap", &s->server_bootstrap);
}

/* Prints each line, and ends the buffer. */
static void print_warnings(struct buf *lines)
{
    const char *at = (const char *)lines->data;
    size_t left = lines->len;
    const char *end;

    while (left > 0 && (end = memchr(at, '\n', left)) != NULL) {
        warnx("warning: %.*s", (int)(end - at), at);
        left -= (size_t)(end - at) + 1;
        at = end + 1;
    }
    buf_fini(lines);
}

/* Nothing that somebody has written is passed over in silence. */
static int read_known(struct reader *r)
{
    struct buf warnings;
    struct buf why;
    int err;

    buf_init(&warnings);
    buf_init(&why);
    err = kubelet_config_check(r->config, &warnings, &why);
    print_warnings(&warnings);
    if (err != 0) {
        (void)snprintf(r->error->msg, sizeof r->error->msg, "%.*s", (int)why.len,
                       (const char *)why.data);
    }
    buf_fini(&why);
    return err;
}

int settings_read(struct kubelet_settings *s,
                  const char *file,
                  const struct field_flags *flags,
                  struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct reader r = {.settings = s, .error = error};
    struct kvs_error why = {0};
    struct buf text;
    int err;

    buf_init(&text);
    if (file == NULL) {
        buf_append_str(&text, "kind: KubeletConfiguration");
    }
    err = doc == NULL || text.failed ? KVS_E_NOMEM : 0;
    if (err == 0 && file != NULL) {
        err = text_file_read(file, KUBE_JSON_BYTES_MAX, &text, error);
    }
    if (err == 0) {
        err = kube_yaml_read_into(doc, buf_view(&text), &limits, &r.config, NULL, &why);
    }
    if (err == 0 && !kube_json_is(r.config, "kind", "KubeletConfiguration")) {
        (void)snprintf(why.msg, sizeof why.msg, "it is no KubeletConfiguration");
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        err = field_flags_merge(flags, doc, r.config, error);
    }
    if (err == 0) {
        r.error = &why;
        err = read_known(&r);
    }
    if (err == 0) {
        read_all(&r);
        err = r.err;
    }
    if (why.msg[0] != '\0') {
        (void)snprintf(error->msg, sizeof error->msg, "%.100s: %.140s",
                       file != NULL ? file : "flags", why.msg);
    }
    buf_fini(&text);
    yyjson_mut_doc_free(doc);
    return err;
}

static void apply_gates(struct kubelet_settings *s)
{
    struct kubelet_gates gates = {0};
    struct buf warnings;

    buf_init(&warnings);
    kubelet_gates_read(s->file_gates, &gates, &warnings);
    kubelet_gates_read(s->flag_gates, &gates, &warnings);
    if (gates.no_graceful_shutdown && s->shutdown.all_ms > 0) {
        s->shutdown = (struct kubelet_shutdown_periods){0};
        buf_append_str(&warnings,
                       "shutdownGracePeriod has no effect: GracefulNodeShutdown is off\n");
    }
    if (gates.no_server_certificate && s->server_bootstrap) {
        s->server_bootstrap = false;
        buf_append_str(&warnings,
                       "serverTLSBootstrap has no effect: RotateKubeletServerCertificate is off\n");
    }
    print_warnings(&warnings);
}

int settings_check(struct kubelet_settings *s, struct kvs_error *error)
{
    struct buf why;
    int err;

    apply_gates(s);
    buf_init(&why);
    err = kubelet_thresholds_read(&s->eviction, &s->thresholds, &why);
    if (err == 0) {
        err = kubelet_sysctls_check(s->unsafe_sysctls, &why);
    }
    if (err != 0) {
        (void)snprintf(error->msg, sizeof error->msg, "%.*s", (int)why.len, (const char *)why.data);
    }
    buf_fini(&why);
    return err != 0 ? err : process_flags_settle(&s->process, error);
}

/* --- what is in force ------------------------------------------------------------------------- */

static void write_text(struct kube_edit *e, yyjson_mut_val *to, const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        edit_text(e, to, name, view_str(text));
    }
}

static void
write_duration(struct kube_edit *e, yyjson_mut_val *to, const char *name, uint32_t duration_ms)
{
    char text[KUBE_DURATION_TEXT_MAX];
    size_t len = kube_duration_print((int64_t)duration_ms * 1000000, text);

    edit_text(e, to, name, view_make(text, len));
}

/* As the file has it: `list` is "a=1,b=2" or "a<1,b<2". */
static void write_map(
    struct kube_edit *e, yyjson_mut_val *to, const char *name, char separator, const char *list)
{
    yyjson_mut_val *map = list[0] != '\0' ? edit_object(e, to, name) : NULL;
    struct kvs_view key;
    struct kvs_view value;

    while (map != NULL && kubelet_next_pair(&list, separator, &key, &value)) {
        edit_map(e, map, key, value);
    }
}

static void write_list(struct kube_edit *e, yyjson_mut_val *to, const char *name, const char *list)
{
    struct kvs_view item;

    while (view_next_item(&list, &item)) {
        edit_append(e, to, name, yyjson_mut_strncpy(e->doc, item.data, item.len));
    }
}

static void
write_reserves(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_settings *s)
{
    write_map(e, to, "kubeReserved", '=', s->kube_reserved);
    write_map(e, to, "systemReserved", '=', s->system_reserved);
    write_map(e, to, "evictionHard", '<', s->eviction.hard);
    write_map(e, to, "evictionSoft", '<', s->eviction.soft);
    write_map(e, to, "evictionSoftGracePeriod", '=', s->eviction.grace);
    write_map(e, to, "evictionMinimumReclaim", '=', s->eviction.reclaim);
    write_duration(e, to, "evictionPressureTransitionPeriod", s->pressure_ms);
    edit_int(e, to, "evictionMaxPodGracePeriod", s->eviction_grace_s);
    write_list(e, to, "allowedUnsafeSysctls", s->unsafe_sysctls);
}

static void write_access(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_settings *s)
{
    yyjson_mut_val *who = edit_object(e, to, "authentication");
    yyjson_mut_val *what = edit_object(e, to, "authorization");
    yyjson_mut_val *tokens = edit_object(e, who, "webhook");
    yyjson_mut_val *rights = edit_object(e, what, "webhook");

    write_text(e, edit_object(e, who, "x509"), "clientCAFile", s->client_ca_file);
    edit_bool(e, edit_object(e, who, "anonymous"), "enabled", s->anonymous);
    edit_bool(e, tokens, "enabled", s->token_webhook);
    write_duration(e, tokens, "cacheTTL", s->token_ms);
    write_text(e, what, "mode", s->always_allow ? "AlwaysAllow" : "Webhook");
    write_duration(e, rights, "cacheAuthorizedTTL", s->allowed_ms);
    write_duration(e, rights, "cacheUnauthorizedTTL", s->denied_ms);
}

static void write_texts(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_settings *s)
{
    const struct {
        const char *name;
        const char *value;
    } texts[] = {{"address", s->address},
                 {"healthzBindAddress", s->healthz_address},
                 {"tlsCertFile", s->cert_file},
                 {"tlsPrivateKeyFile", s->key_file},
                 {"clusterDomain", s->cluster_domain},
                 {"resolvConf", s->resolv_conf},
                 {"cgroupRoot", s->cgroup_root},
                 {"cgroupDriver", s->cgroup_driver},
                 {"staticPodPath", s->static_pods},
                 {"containerRuntimeEndpoint", s->runtime_endpoint}};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        write_text(e, to, texts[i].name, texts[i].value);
    }
    edit_bool(e, to, "cgroupsPerQOS", s->cgroups_per_qos);
    write_list(e, to, "enforceNodeAllocatable", s->enforce_allocatable ? "pods" : "none");
    write_list(e, to, "clusterDNS", s->cluster_dns);
}

static void write_limits(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_settings *s)
{
    char size[sizeof "-9223372036854775808"];

    (void)snprintf(size, sizeof size, "%lld", (long long)s->log_bytes);
    write_text(e, to, "containerLogMaxSize", size);
    edit_int(e, to, "containerLogMaxFiles", s->log_files);
    edit_bool(e, to, "cpuCFSQuota", s->cpu_quota);
    write_duration(e, to, "cpuCFSQuotaPeriod", s->cpu_period_ms);
    edit_int(e, to, "eventRecordQPS", s->event_qps);
    edit_bool(e, to, "makeIPTablesUtilChains", s->util_chains);
    edit_int(e, to, "imageGCHighThresholdPercent", s->image_high_percent);
    edit_int(e, to, "imageGCLowThresholdPercent", s->image_low_percent);
    write_duration(e, to, "imageMinimumGCAge", s->image_min_age_ms);
    edit_int(e, to, "nodeStatusMaxImages", s->status_images);
    edit_int(e, to, "podPidsLimit", s->pids_max > 0 ? s->pids_max : -1);
    write_duration(e, to, "syncFrequency", s->sync_ms);
    write_text(e, to, "tlsMinVersion", s->process.tls_version);
    if (s->process.tls.cipher_suites != NULL) {
        write_list(e, to, "tlsCipherSuites", s->process.tls.cipher_suites);
    }
}

int settings_write(const struct kubelet_settings *s, struct buf *to)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *top;
    yyjson_mut_val *config;
    int err;

    if (e.doc == NULL) {
        return KVS_E_NOMEM;
    }
    top = edit_new(&e);
    config = edit_object(&e, top, "kubeletconfig");
    write_texts(&e, config, s);
    write_access(&e, config, s);
    write_limits(&e, config, s);
    edit_int(&e, config, "port", s->port);
    edit_int(&e, config, "healthzPort", s->healthz_port);
    edit_int(&e, config, "maxPods", s->max_pods);
    edit_int(&e, config, "nodeLeaseDurationSeconds", s->lease_s);
    write_duration(&e, config, "nodeStatusUpdateFrequency", s->status_ms);
    write_duration(&e, config, "nodeStatusReportFrequency", s->report_ms);
    write_duration(&e, config, "fileCheckFrequency", s->file_check_ms);
    write_reserves(&e, config, s);
    write_duration(&e, config, "shutdownGracePeriod", s->shutdown.all_ms);
    write_duration(&e, config, "shutdownGracePeriodCriticalPods", s->shutdown.critical_ms);
    edit_bool(&e, config, "protectKernelDefaults", s->protect_kernel);
    edit_bool(&e, config, "failSwapOn", s->fail_swap_on);
    edit_bool(&e, config, "failCgroupV1", s->fail_cgroup_v1);
    edit_bool(&e, config, "seccompDefault", s->seccomp_default);
    edit_bool(&e, config, "enableSystemLogHandler", s->node_logs);
    edit_bool(&e, config, "registerNode", s->register_node);
    edit_bool(&e, config, "rotateCertificates", s->rotate_certificates);
    edit_bool(&e, config, "serverTLSBootstrap", s->server_bootstrap);
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, top);
    yyjson_mut_doc_free(e.doc);
    return err;
}
