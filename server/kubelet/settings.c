#include "settings.h"

#include <err.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/metrics_native.h"
#include "base/view.h"
#include "config.h"
#include "placement.h"
#include "config_files.h"
#include "field_flags.h"
#include "kube/node/kubelet/node/taints.h"
#include "kube/object/json/edit.h"
#include "kube/node/kubelet/resources/cpu_set.h"
#include "kube/node/kubelet/gates.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/node/kubelet/resources/reserve.h"
#include "kube/node/kubelet/admission/sysctl.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quantity.h"
#include "shared/limits.h"
#include "kube/node/kubelet/images/pull_record.h"

enum {
    PORT = 10250,
    HEALTHZ_PORT = 10248,
    MAX_PODS = 110,
    LEASE_S = 40,
    STATUS_MS = 10 * 1000,
    REPORT_MS = 300 * 1000,
    FILE_CHECK_MS = 20 * 1000,
    SYNC_MS = 60 * 1000,
    RUNTIME_REQUEST_MS = 120 * 1000,
    LOG_MIB = 10,
    LOG_FILES = 5,
    LOG_CHECK_MS = 10 * 1000,
    IMAGE_HIGH_PERCENT = 85,
    IMAGE_LOW_PERCENT = 80,
    IMAGE_MIN_AGE_MS = 120 * 1000,
    PRESSURE_MS = 300 * 1000,
    STATUS_IMAGES = 50,
    CPU_PERIOD_MS = 100,
    CPU_RECONCILE_MS = 10 * 1000,
    TOKEN_MS = 120 * 1000,
    ALLOWED_MS = 300 * 1000,
    DENIED_MS = 30 * 1000,
    IDS_PER_POD = 65536,
    RESTART_MAX_MS = 300 * 1000,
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
        .runtime_request_ms = RUNTIME_REQUEST_MS,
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
        .taints = "",
        .swap_behavior = "",
        .cpu_policy = "none",
        .reserved_cpus = "",
        .cpu_options = "",
        .numa_policy = "none",
        .numa_scope = "container",
        .numa_options = "",
        .memory_policy = "None",
        .memory_reservation = "None",
        .cpu_reconcile_ms = CPU_RECONCILE_MS,
        .cpu_quota = true,
        .pull_policy = KUBELET_PULL_POLICY,
        .pull_allowlist = "",
        .restart_max_ms = RESTART_MAX_MS,
        .image_max_age = "0s",
        .ids_per_pod = IDS_PER_POD,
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

/* The object in `root` that holds the field at `place`, or NULL. `ret_name` is the last part of
 * `place`. */
static yyjson_mut_val *find_parent(yyjson_mut_val *root, const char *place, const char **ret_name)
{
    for (const char *dot; (dot = strchr(place, '.')) != NULL; place = dot + 1) {
        root = kube_json_get_view(root, view_make(place, (size_t)(dot - place)));
    }
    *ret_name = place;
    return root;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct reader {
    struct kubelet_settings *settings;
    yyjson_mut_val *config;
    struct kvs_error *error;
    int err;
    const char *bad_place;  /* of the field that `error` is about; NULL: none */
    const char *place;      /* of the current field */
    const char *name;       /* the last part of `place` */
    yyjson_mut_val *parent; /* NULL: absent */
    yyjson_mut_val *value;  /* NULL: absent */
};

static void read_select(struct reader *r, const char *place)
{
    r->place = place;
    r->parent = find_parent(r->config, place, &r->name);
    r->value = kube_json_get(r->parent, r->name);
}

static void read_bad(struct reader *r, const char *place, const char *what)
{
    r->bad_place = place;
    r->err = error_set(r->error, KVS_E_INVALID, "%s: %s", place, what);
}

static void read_copy(struct reader *r, struct kvs_view text, const char **to)
{
    *to = arena_strndup(&r->settings->arena, text.len > 0 ? text.data : "", text.len);
}

/* Frees `list`. */
static void read_keep(struct reader *r, struct buf *list, const char **to)
{
    read_copy(r, buf_view(list), to);
    buf_fini(list);
}

static void read_text(struct reader *r, const char **to)
{
    if (kube_json_str(r->value).len > 0) {
        read_copy(r, kube_json_str(r->value), to);
    }
}

/* If the field is absent, this checks what a flag has set. */
static void read_number(struct reader *r, int64_t most, unsigned *to)
{
    int64_t number = kube_json_get_int(r->parent, r->name, (int64_t)*to);

    if (number < 0 || number > most) {
        read_bad(r, r->place, "is out of range");
    } else {
        *to = (unsigned)number;
    }
}

static void read_fraction(struct reader *r, double *to)
{
    *to = yyjson_mut_get_num(r->value);
    if (*to < 0 || *to > 1) {
        read_bad(r, r->place, "must be between 0 and 1");
    }
}

static void read_duration(struct reader *r, uint32_t *to_ms)
{
    struct kvs_view text = kube_json_str(r->value);
    int64_t ns = 0;

    if (text.len == 0) {
        return;
    }
    if (kube_duration_parse(text, &ns, NULL) != 0 || ns < 0 || ns / 1000000 > UINT32_MAX) {
        read_bad(r, r->place, "must be a duration, such as 10s");
    } else if (ns >= 1000000) {
        *to_ms = (uint32_t)(ns / 1000000);
    }
}

static void read_size(struct reader *r, int64_t *to_bytes)
{
    struct kvs_view text = kube_json_str(r->value);
    struct kube_quantity size;

    if (text.len == 0) {
        return;
    }
    if (kube_quantity_parse(text, &size, NULL) != 0 || kube_quantity_value(&size) <= 0) {
        read_bad(r, r->place, "must be a size, such as 10Mi");
    } else {
        *to_bytes = kube_quantity_value(&size);
    }
}

/* Huge pages would have to match kubeReserved and systemReserved, which cannot name them. */
static void read_numa_sizes(struct reader *r, int64_t *to_bytes)
{
    JSON_EACH(item, r->value) {
        yyjson_mut_val *number = kube_json_get(item, "numaNode");
        yyjson_mut_val *limits = kube_json_get(item, "limits");
        int64_t node = number != NULL ? kube_json_get_int(item, "numaNode", -1) : 0;
        int64_t bytes = kube_json_get_int(limits, "memory", 0);
        struct kube_quantity size;

        if (kube_quantity_parse(kube_json_get_str(limits, "memory"), &size, NULL) == 0) {
            bytes = kube_quantity_value(&size);
        }
        if (node < 0 || node >= KUBELET_NUMA_MAX || to_bytes[node] != 0) {
            read_bad(r, r->place, "each numaNode must be from 0 to 11, and occur once");
        } else if (bytes <= 0 || yyjson_mut_obj_size(limits) != 1 ||
                   yyjson_mut_obj_size(item) != 1U + (number != NULL)) {
            read_bad(r, r->place, "an item has only numaNode and limits.memory, such as 1Gi");
        } else {
            to_bytes[node] = bytes;
        }
    }
}

/* An empty list leaves a setting that is NULL unset. */
static void read_list(struct reader *r, const char **to)
{
    struct buf list;

    if (!yyjson_mut_is_arr(r->value) || (*to == NULL && yyjson_mut_arr_size(r->value) == 0)) {
        return;
    }
    buf_init(&list);
    JSON_EACH(item, r->value) {
        buf_append_str(&list, list.len > 0 ? "," : "");
        buf_append_view(&list, kube_json_str(item));
    }
    read_keep(r, &list, to);
}

/* A gate that is not a boolean gets an empty value, which kubelet_gates_read warns about. */
static void read_map(struct reader *r, enum field_form form, const char **to)
{
    struct buf list;

    if (!yyjson_mut_is_obj(r->value)) {
        return;
    }
    buf_init(&list);
    JSON_EACH_KEY(key, r->value) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        buf_printf(&list, "%s%s%c", list.len > 0 ? "," : "", yyjson_mut_get_str(key),
                   form == FORM_THRESHOLDS ? '<' : '=');
        if (form != FORM_GATES && yyjson_mut_is_str(value)) {
            buf_append_view(&list, kube_json_str(value));
        } else if (form != FORM_GATES) {
            read_bad(r, r->place, "values must be strings: put numbers in quotes");
        } else if (yyjson_mut_is_bool(value)) {
            buf_append_str(&list, yyjson_mut_get_bool(value) ? "true" : "false");
        }
    }
    read_keep(r, &list, to);
}

static bool is_taint(yyjson_mut_val *taint)
{
    yyjson_mut_val *value = kube_json_get(taint, "value");

    return yyjson_mut_obj_size(taint) ==
               2U + (value != NULL) + yyjson_mut_is_null(kube_json_get(taint, "timeAdded")) &&
           (!kube_json_is_set(value) || yyjson_mut_is_str(value)) &&
           kubelet_taint_is_valid(&(struct kubelet_taint){kube_json_get_str(taint, "key"),
                                                          kube_json_get_str(taint, "value"),
                                                          kube_json_get_str(taint, "effect")});
}

static void read_taints(struct reader *r, const char **to)
{
    struct buf list;

    buf_init(&list);
    JSON_EACH(taint, r->value) {
        struct kvs_view value = kube_json_get_str(taint, "value");

        if (!is_taint(taint)) {
            read_bad(r, r->place, "a taint needs a valid key and effect, and may have a value");
        }
        buf_printf(&list, "%s%.*s%s%.*s:%.*s", list.len > 0 ? "," : "",
                   PRINT_VIEW(kube_json_get_str(taint, "key")), value.len > 0 ? "=" : "",
                   PRINT_VIEW(value), PRINT_VIEW(kube_json_get_str(taint, "effect")));
    }
    read_keep(r, &list, to);
}

static void read_bool(const struct reader *r, bool *to)
{
    if (yyjson_mut_is_bool(r->value)) {
        *to = yyjson_mut_get_bool(r->value);
    }
}

static void read_mode(struct reader *r)
{
    struct kvs_view mode = kube_json_str(r->value);

    if (mode.len > 0 && !settings_set_mode(r->settings, mode)) {
        read_bad(r, r->place, "is neither Webhook nor AlwaysAllow");
    }
}

static void read_enforcement(const struct reader *r, bool *to)
{
    if (kube_json_is_set(r->value)) {
        *to = yyjson_mut_equals_str(yyjson_mut_arr_get_first(r->value), "pods");
    }
}

static void read_limit(const struct reader *r, int64_t *to)
{
    int64_t limit = kube_json_get_int(r->parent, r->name, 0);

    *to = limit > 0 ? limit : 0;
}

static void read_field(struct reader *r, const struct field *f)
{
    void *to = (char *)r->settings + f->offset;

    read_select(r, f->place);
    switch (f->form) {
    case FORM_NONE:
        break;
    case FORM_STRING:
        read_text(r, to);
        break;
    case FORM_LIST:
        read_list(r, to);
        break;
    case FORM_PAIRS:
    case FORM_THRESHOLDS:
    case FORM_GATES:
        read_map(r, f->form, to);
        break;
    case FORM_TAINTS:
        read_taints(r, to);
        break;
    case FORM_BOOL:
        read_bool(r, to);
        break;
    case FORM_MODE:
        read_mode(r);
        break;
    case FORM_ENFORCEMENT:
        read_enforcement(r, to);
        break;
    case FORM_COUNT:
        read_number(r, INT32_MAX, to);
        break;
    case FORM_PORT:
        read_number(r, UINT16_MAX, to);
        break;
    case FORM_PERCENT:
        read_number(r, 100, to);
        break;
    case FORM_FRACTION:
        read_fraction(r, to);
        break;
    case FORM_DURATION:
        read_duration(r, to);
        break;
    case FORM_INTEGER:
        *(int64_t *)to = kube_json_get_int(r->parent, r->name, *(int64_t *)to);
        break;
    case FORM_LIMIT:
        read_limit(r, to);
        break;
    case FORM_SIZE:
        read_size(r, to);
        break;
    case FORM_NUMA_SIZES:
        read_numa_sizes(r, to);
        break;
    }
}

static void check_limits(struct reader *r)
{
    const struct kubelet_settings *s = r->settings;
    const struct kubelet_shutdown_periods *p = &s->shutdown;

    if (s->image_low_percent >= s->image_high_percent) {
        read_bad(r, "imageGCLowThresholdPercent", "must be below imageGCHighThresholdPercent");
    }
    if (strcmp(s->cpu_policy, "none") != 0 && strcmp(s->cpu_policy, "static") != 0) {
        read_bad(r, "cpuManagerPolicy", "is neither none nor static");
    }
    if (!kubelet_cpus_parse(view_str(s->reserved_cpus), &(struct kubelet_cpus){0})) {
        read_bad(r, "reservedSystemCPUs", "must be a list of CPUs below 4096, such as 0,2-3");
    }
    if (s->swap_behavior[0] != '\0' && strcmp(s->swap_behavior, "NoSwap") != 0 &&
        strcmp(s->swap_behavior, "LimitedSwap") != 0) {
        read_bad(r, "memorySwap.swapBehavior", "is neither NoSwap nor LimitedSwap");
    }
    if (s->ids_per_pod <= 0 || s->ids_per_pod > INT32_MAX || s->ids_per_pod % IDS_PER_POD != 0) {
        read_bad(r, "userNamespaces.idsPerPod", "must be a multiple of 65536 below 2147483648");
    }
    if (!kubelet_pull_policy_is_valid(s->pull_policy)) {
        read_bad(r, "imagePullCredentialsVerificationPolicy",
                 "must be NeverVerify, NeverVerifyPreloadedImages, NeverVerifyAllowlistedImages or "
                 "AlwaysVerify");
    }
    if (!kubelet_pull_allowlist_is_valid(s->pull_policy, s->pull_allowlist)) {
        read_bad(r, "preloadedImagesVerificationAllowlist",
                 "needs the policy NeverVerifyAllowlistedImages, and names without tag or digest, "
                 "which may end with /*");
    }
    if (s->log_query && !s->node_logs) {
        read_bad(r, "enableSystemLogQuery", "needs enableSystemLogHandler");
    }
    if (s->log_files < 2) {
        read_bad(r, "containerLogMaxFiles", "must be at least 2");
    }
    if ((p->all_ms > 0 && p->all_ms < 1000) || (p->critical_ms > 0 && p->critical_ms < 1000)) {
        read_bad(r, "shutdownGracePeriod",
                 "must be 0s or at least 1s, and so must shutdownGracePeriodCriticalPods");
    } else if (p->critical_ms > p->all_ms) {
        read_bad(r, "shutdownGracePeriodCriticalPods",
                 "must not be longer than shutdownGracePeriod");
    }
}

static void check_periods(struct reader *r)
{
    struct kubelet_settings *s = r->settings;
    int64_t ns = 0;

    if (kube_duration_parse(view_str(s->image_max_age), &ns, NULL) != 0 ||
        (ns != 0 && ns / 1000000 <= s->image_min_age_ms)) {
        read_bad(r, "imageMaximumGCAge", "must be 0s or a duration above imageMinimumGCAge");
    }
    s->image_max_age_ms = ns / 1000000;
    if (s->restart_max_ms < 1000 || s->restart_max_ms > RESTART_MAX_MS) {
        read_bad(r, "crashLoopBackOff.maxContainerRestartPeriod", "must be from 1s to 300s");
    }
}

static void read_all(struct reader *r)
{
    /* As upstream: this is also the default of nodeStatusReportFrequency. */
    read_select(r, "nodeStatusUpdateFrequency");
    read_duration(r, &r->settings->report_ms);
    for (const struct field *f = kubelet_fields; f->place != NULL; f++) {
        read_field(r, f);
    }
    if (yyjson_mut_equals_str(kube_json_get(r->config, "resolvConf"), "")) {
        r->settings->resolv_conf = "/dev/null"; /* pods inherit nothing from the node's resolver */
    }
    check_limits(r);
    check_periods(r);
}

/* Prints each line, and frees the buffer. */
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

/* Reports every field that is unknown or has no effect. */
static int read_known(struct reader *r)
{
    struct buf warnings;
    BUF(why);
    int err;

    buf_init(&warnings);
    err = kubelet_config_check(r->config, &warnings, &why);
    print_warnings(&warnings);
    if (err != 0) {
        error_set(r->error, err, "%.*s", (int)why.len, (const char *)why.data);
    }
    return err;
}

/* The last of the files that has the refused value, or else the flags that name them all. */
static const char *find_source(struct reader *r, yyjson_mut_val *sources)
{
    const char *source = "--config and --config-dir";

    if (r->bad_place == NULL) {
        return source;
    }
    read_select(r, r->bad_place);
    JSON_EACH_KEY(path, sources) {
        yyjson_mut_val *parent = find_parent(yyjson_mut_obj_iter_get_val(path), r->place, &r->name);

        if (yyjson_mut_equals(kube_json_get(parent, r->name), r->value)) {
            source = yyjson_mut_get_str(path);
        }
    }
    return source;
}

int settings_read(struct kubelet_settings *s,
                  const char *file,
                  const char *directory,
                  const struct field_flags *flags,
                  struct kvs_error *error)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error why = {0};
    struct reader r = {.settings = s, .error = &why};
    yyjson_mut_val *sources = yyjson_mut_obj(doc);
    int err = config_files_read(doc, file, directory, sources, &r.config, error);

    if (err == 0) {
        err = field_flags_merge(flags, doc, r.config, error);
    }
    if (err == 0) {
        err = read_known(&r);
    }
    if (err == 0) {
        read_all(&r);
        err = r.err;
    }
    if (why.msg[0] != '\0') {
        config_files_blame(directory != NULL ? find_source(&r, sources)
                           : file != NULL    ? file
                                             : "flags",
                           view_str(why.msg), error);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

static void apply_gates(struct kubelet_settings *s)
{
    struct buf warnings;

    buf_init(&warnings);
    kubelet_gates_read(s->file_gates, &s->gates, &warnings);
    kubelet_gates_read(s->flag_gates, &s->gates, &warnings);
    metrics_native_switch(kube_gates_is_on(&s->gates, KUBE_GATE_NativeHistograms));
    s->limited_swap = strcmp(s->swap_behavior, "LimitedSwap") == 0;
    if (!kube_gates_is_on(&s->gates, KUBE_GATE_KubeletEnsureSecretPulledImages) &&
        strcmp(s->pull_policy, KUBELET_PULL_POLICY) != 0) {
        buf_append_str(&warnings, "imagePullCredentialsVerificationPolicy has no effect: "
                                  "KubeletEnsureSecretPulledImages is off\n");
    }
    if (!kube_gates_is_on(&s->gates, KUBE_GATE_NodeSwap) && s->limited_swap) {
        s->limited_swap = false;
        buf_append_str(&warnings, "LimitedSwap has no effect: NodeSwap is off\n");
    }
    if (!kube_gates_is_on(&s->gates, KUBE_GATE_KubeletCrashLoopBackOffMax) &&
        s->restart_max_ms != RESTART_MAX_MS) {
        s->restart_max_ms = RESTART_MAX_MS;
        buf_append_str(&warnings,
                       "crashLoopBackOff has no effect: KubeletCrashLoopBackOffMax is off\n");
    }
    if (!kube_gates_is_on(&s->gates, KUBE_GATE_GracefulNodeShutdown) && s->shutdown.all_ms > 0) {
        s->shutdown = (struct kubelet_shutdown_periods){0};
        buf_append_str(&warnings,
                       "shutdownGracePeriod has no effect: GracefulNodeShutdown is off\n");
    }
    if (!kube_gates_is_on(&s->gates, KUBE_GATE_RotateKubeletServerCertificate) &&
        s->server_bootstrap) {
        s->server_bootstrap = false;
        buf_append_str(&warnings,
                       "serverTLSBootstrap has no effect: RotateKubeletServerCertificate is off\n");
    }
    print_warnings(&warnings);
}

static int apply_memory_qos(struct kubelet_settings *s, struct buf *why)
{
    bool is_on = kube_gates_is_on(&s->gates, KUBE_GATE_MemoryQoS);

    s->protects_memory = strcmp(s->memory_reservation, "TieredReservation") == 0;
    if (!is_on && s->protects_memory) {
        buf_append_str(why, "memoryReservationPolicy TieredReservation needs the gate MemoryQoS");
        return KVS_E_INVALID;
    }
    if (!is_on && s->memory_throttling > 0) {
        s->memory_throttling = 0;
        warnx("warning: memoryThrottlingFactor has no effect: MemoryQoS is off");
    } else if (is_on && s->memory_throttling <= 0 && kube_gates_minor(&s->gates) < 37) {
        s->memory_throttling = 0.9;
    }
    return 0;
}

/* Sets the cpu of a reservation; 0 removes it. */
static void reserve_cpus(struct kubelet_settings *s, const char **list, unsigned count)
{
    struct reader r = {.settings = s};
    const char *rest = *list;
    struct kvs_view name;
    struct kvs_view value;
    struct buf text;

    buf_init(&text);
    if (count > 0) {
        buf_printf(&text, "cpu=%u", count);
    }
    while (kubelet_next_pair(&rest, '=', &name, &value)) {
        if (!view_equal_str(name, "cpu")) {
            buf_printf(&text, "%s%.*s=%.*s", text.len > 0 ? "," : "", PRINT_VIEW(name),
                       PRINT_VIEW(value));
        }
    }
    read_keep(&r, &text, list);
}

static int apply_reserved_cpus(struct kubelet_settings *s, struct buf *why)
{
    struct kubelet_cpus cpus;
    unsigned count =
        kubelet_cpus_parse(view_str(s->reserved_cpus), &cpus) ? kubelet_cpus_count(&cpus) : 0;

    if (count > 0) {
        reserve_cpus(s, &s->kube_reserved, 0);
        reserve_cpus(s, &s->system_reserved, count);
    }
    if (strcmp(s->cpu_policy, "static") == 0 &&
        kubelet_reserved_cpus(s->kube_reserved, s->system_reserved) == 0) {
        buf_append_str(why, "cpuManagerPolicy static needs reservedSystemCPUs, or cpu in "
                            "kubeReserved or systemReserved");
        return KVS_E_INVALID;
    }
    return 0;
}

static void merge_eviction(struct kubelet_settings *s)
{
    struct reader r = {.settings = s};
    const char *defaults = KUBELET_EVICTION_HARD;
    const char *own = s->eviction.hard;
    struct kvs_view name;
    struct kvs_view value;
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, own);
    while (kubelet_next_pair(&defaults, '<', &name, &value)) {
        if (memmem(own, strlen(own), name.data, name.len) == NULL) {
            buf_printf(&text, "%s%.*s<%.*s", text.len > 0 ? "," : "", PRINT_VIEW(name),
                       PRINT_VIEW(value));
        }
    }
    read_keep(&r, &text, &s->eviction.hard);
}

int settings_check(struct kubelet_settings *s, struct kvs_error *error)
{
    BUF(why);
    int err;

    if (kube_gates_parse(s->emulated_version, NULL, &s->gates, error) != 0 ||
        kube_gates_minor(&s->gates) < KUBE_MINOR_DEFAULT) {
        return error_set(error, KVS_E_INVALID,
                         "invalid --emulated-version \"%s\": use 1.%d to 1.%d", s->emulated_version,
                         KUBE_MINOR_DEFAULT, KUBE_MINOR_LATEST);
    }
    apply_gates(s);
    err = apply_reserved_cpus(s, &why);
    err = err != 0 ? err : placement_read(s, &why);
    err = err != 0 ? err : apply_memory_qos(s, &why);
    if (err == 0 && s->cgroup_driver[0] != '\0' && strcmp(s->cgroup_driver, "cgroupfs") != 0 &&
        strcmp(s->cgroup_driver, "systemd") != 0) {
        buf_printf(&why, "cgroupDriver: \"%.80s\" is neither cgroupfs nor systemd",
                   s->cgroup_driver);
        err = KVS_E_INVALID;
    }
    if (err == 0 && s->merge_eviction) {
        merge_eviction(s);
    }
    if (err == 0) {
        err = kubelet_thresholds_read(&s->eviction, &s->thresholds, &why);
    }
    if (err == 0) {
        err = kubelet_sysctls_check(s->unsafe_sysctls, &why);
    }
    if (err != 0) {
        error_set(error, err, "%.*s", (int)why.len, (const char *)why.data);
    }
    return err != 0 ? err : process_flags_settle(&s->process, error);
}

/* --- /configz --------------------------------------------------------------------------------- */

static void write_text(struct kube_edit *e, yyjson_mut_val *to, const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        edit_text(e, to, name, view_str(text));
    }
}

static void write_fraction(struct kube_edit *e, yyjson_mut_val *to, const char *name, double value)
{
    if (value > 0) {
        edit_put(e, to, name, yyjson_mut_real(e->doc, value));
    }
}

static void
write_duration(struct kube_edit *e, yyjson_mut_val *to, const char *name, uint32_t duration_ms)
{
    char text[KUBE_DURATION_TEXT_MAX];
    size_t len = kube_duration_print((int64_t)duration_ms * 1000000, text);

    edit_text(e, to, name, view_make(text, len));
}

/* Writes `list`, which is "a=1,b=2" or "a<1,b<2", as a map. */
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

    while (list != NULL && view_next_item(&list, &item)) {
        edit_append(e, to, name, yyjson_mut_strncpy(e->doc, item.data, item.len));
    }
}

static void write_size(struct kube_edit *e, yyjson_mut_val *to, const char *name, int64_t bytes)
{
    char text[sizeof "-9223372036854775808"];

    (void)snprintf(text, sizeof text, "%lld", (long long)bytes);
    write_text(e, to, name, text);
}

static void
write_numa_sizes(struct kube_edit *e, yyjson_mut_val *to, const char *name, const int64_t *bytes)
{
    for (int node = 0; node < KUBELET_NUMA_MAX; node++) {
        if (bytes[node] > 0) {
            yyjson_mut_val *item = edit_new(e);

            edit_int(e, item, "numaNode", node);
            write_size(e, edit_object(e, item, "limits"), "memory", bytes[node]);
            edit_append(e, to, name, item);
        }
    }
}

static void
write_field(struct kube_edit *e, yyjson_mut_val *config, const struct field *f, const void *from)
{
    const char *name;
    yyjson_mut_val *to = find_parent(config, f->place, &name);

    switch (f->form) {
    case FORM_NONE:
        (void)edit_object(e, to, name);
        break;
    case FORM_STRING:
        write_text(e, to, name, *(const char *const *)from);
        break;
    case FORM_LIST:
    case FORM_TAINTS:
        write_list(e, to, name, *(const char *const *)from);
        break;
    case FORM_PAIRS:
    case FORM_GATES:
        write_map(e, to, name, '=', *(const char *const *)from);
        break;
    case FORM_THRESHOLDS:
        write_map(e, to, name, '<', *(const char *const *)from);
        break;
    case FORM_BOOL:
        edit_bool(e, to, name, *(const bool *)from);
        break;
    case FORM_MODE:
        write_text(e, to, name, *(const bool *)from ? "AlwaysAllow" : "Webhook");
        break;
    case FORM_ENFORCEMENT:
        write_list(e, to, name, *(const bool *)from ? "pods" : "none");
        break;
    case FORM_COUNT:
    case FORM_PORT:
    case FORM_PERCENT:
        edit_int(e, to, name, *(const unsigned *)from);
        break;
    case FORM_FRACTION:
        write_fraction(e, to, name, *(const double *)from);
        break;
    case FORM_DURATION:
        write_duration(e, to, name, *(const uint32_t *)from);
        break;
    case FORM_INTEGER:
        edit_int(e, to, name, *(const int64_t *)from);
        break;
    case FORM_LIMIT:
        edit_int(e, to, name, *(const int64_t *)from > 0 ? *(const int64_t *)from : -1);
        break;
    case FORM_SIZE:
        write_size(e, to, name, *(const int64_t *)from);
        break;
    case FORM_NUMA_SIZES:
        write_numa_sizes(e, to, name, from);
        break;
    }
}

int settings_write(const struct kubelet_settings *s, struct buf *to)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *top;
    yyjson_mut_val *config;
    int err;

    top = edit_new(&e);
    config = edit_object(&e, top, "kubeletconfig");
    for (const struct field *f = kubelet_fields; f->place != NULL; f++) {
        if (f->shown) {
            write_field(&e, config, f, (const char *)s + f->offset);
        }
    }
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, top);
    yyjson_mut_doc_free(e.doc);
    return err;
}
