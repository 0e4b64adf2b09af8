#include "faults.h"

#include "base/checksum.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/duration.h"

enum { DAY_MS = 86400 * 1000, EXIT_AFTER_MS = 1000, QUOTED_MAX = 80, COMPLAINTS_MAX = 8 };

#define USE_DURATION "use a duration from 0s to 24h, such as 30s"

/* The values of all annotations, before they are combined. */
struct values {
    struct faults faults;
    uint32_t start_delay_ms;
    bool exits;
};

static const struct values no_values = {.faults.exit = {EXIT_AFTER_MS, UINT32_MAX, 1}};

/* --- values: each function returns NULL, or what is wrong ------------------------------------- */

static const char *read_duration(struct kvs_view text, uint32_t *ret_ms)
{
    int64_t ns;

    if (kube_duration_parse(text, &ns, NULL) != 0 || ns < 0 || ns / 1000000 > DAY_MS) {
        return USE_DURATION;
    }
    *ret_ms = (uint32_t)(ns / 1000000);
    return NULL;
}

static bool read_number(struct kvs_view text, uint32_t most, uint32_t *ret_number)
{
    uint32_t number = 0;

    for (size_t i = 0; i < text.len; i++) {
        char digit = ((const char *)text.data)[i];

        if (digit < '0' || digit > '9') {
            return false;
        }
        number = number * 10 + (uint32_t)(digit - '0');
        if (number > most) {
            return false;
        }
    }
    *ret_number = number;
    return text.len > 0;
}

static const char *read_probe(struct kvs_view text, uint32_t *ret_ms)
{
    if (view_equal_str(text, "fail") || view_equal_str(text, "pass")) {
        *ret_ms = view_equal_str(text, "fail") ? RUNTIME_FOREVER : 0;
        return NULL;
    }
    return read_duration(text, ret_ms) == NULL
               ? NULL
               : "use fail, pass, or for how long it fails, up to 24h";
}

static const char *read_startup(struct kvs_view text, struct values *v)
{
    return read_probe(text, &v->faults.failing_ms[KUBELET_STARTUP]);
}

static const char *read_readiness(struct kvs_view text, struct values *v)
{
    return read_probe(text, &v->faults.failing_ms[KUBELET_READINESS]);
}

static const char *read_liveness(struct kvs_view text, struct values *v)
{
    return read_probe(text, &v->faults.failing_ms[KUBELET_LIVENESS]);
}

static const char *read_exit_code(struct kvs_view text, struct values *v)
{
    uint32_t code;

    if (!read_number(text, 255, &code)) {
        return "use a number from 0 to 255";
    }
    v->faults.exit.code = (int)code;
    v->exits = true;
    return NULL;
}

static const char *read_exit_after(struct kvs_view text, struct values *v)
{
    v->exits = true;
    return read_duration(text, &v->faults.exit.after_ms);
}

static const char *read_exit_times(struct kvs_view text, struct values *v)
{
    v->exits = true;
    return read_number(text, 1000000, &v->faults.exit.times) ? NULL
                                                             : "use a number from 0 to 1000000";
}

static const char *read_start_delay(struct kvs_view text, struct values *v)
{
    return read_duration(text, &v->start_delay_ms);
}

static const char *read_stop_delay(struct kvs_view text, struct values *v)
{
    return read_duration(text, &v->faults.stop_delay_ms);
}

/* --- names ------------------------------------------------------------------------------------ */

static const struct setting {
    const char *name;
    const char *(*read)(struct kvs_view text, struct values *v);
    const char *probe; /* the member of a container that it needs; NULL: none */
} settings[] = {
    {"startup-probe", read_startup, "startupProbe"},
    {"readiness-probe", read_readiness, "readinessProbe"},
    {"liveness-probe", read_liveness, "livenessProbe"},
    {"exit-code", read_exit_code, NULL},
    {"exit-after", read_exit_after, NULL},
    {"exit-times", read_exit_times, NULL},
    {"start-delay", read_start_delay, NULL},
    {"stop-delay", read_stop_delay, NULL},
};

/* FAULTS_PREFIX "SETTING" or FAULTS_PREFIX "SETTING.CONTAINER" */
struct annotation {
    const struct setting *setting; /* NULL: unknown */
    struct kvs_view container;     /* empty: none is named */
    struct kvs_view value;
};

/* False if it is somebody else's. */
static bool annotation_read(yyjson_mut_val *key, struct annotation *a)
{
    struct kvs_view name;
    const char *dot;

    if (!view_cut_prefix(kube_json_str(key), FAULTS_PREFIX, &name)) {
        return false;
    }
    *a = (struct annotation){.value = kube_json_str(yyjson_mut_obj_iter_get_val(key))};
    dot = memchr(name.data, '.', name.len);
    if (dot != NULL) {
        a->container = view_between(dot + 1, (const char *)name.data + name.len);
        name = view_between(name.data, dot);
    }
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        a->setting = view_equal_str(name, settings[i].name) ? &settings[i] : a->setting;
    }
    return true;
}

uint64_t faults_checksum(yyjson_mut_val *pod)
{
    uint64_t sum = 0;
    struct annotation a;

    JSON_EACH_KEY(key, kube_meta_annotations(pod)) {
        if (annotation_read(key, &a)) {
            struct kvs_view name = kube_json_str(key);

            sum += checksum64(a.value.data, a.value.len, checksum64(name.data, name.len, 0));
        }
    }
    return sum;
}

/* --- reading ---------------------------------------------------------------------------------- */

static void values_read(yyjson_mut_val *pod, struct kvs_view container, struct values *v)
{
    struct annotation a;

    JSON_EACH_KEY(key, kube_meta_annotations(pod)) {
        struct values changed = *v;

        if (annotation_read(key, &a) && a.setting != NULL && view_equal(a.container, container) &&
            a.setting->read(a.value, &changed) == NULL) {
            *v = changed;
        }
    }
}

struct faults faults_read(yyjson_mut_val *pod, struct kvs_view container, bool is_main)
{
    struct values v = no_values;

    if (is_main) {
        values_read(pod, view_str(""), &v);
    }
    values_read(pod, container, &v);
    if (!v.exits) {
        v.faults.exit.after_ms = RUNTIME_FOREVER;
    }
    return v.faults;
}

uint32_t faults_start_delay_ms(yyjson_mut_val *pod)
{
    struct values v = no_values;

    values_read(pod, view_str(""), &v);
    return v.start_delay_ms;
}

/* --- checking --------------------------------------------------------------------------------- */

static const char *check_containers(yyjson_mut_val *spec, const struct annotation *a)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers"};
    const char *problem = "the pod has no such container";

    for (size_t i = 0; i < (a->container.len > 0 ? ARRAY_LEN(lists) : 1); i++) {
        JSON_EACH(container, kube_json_get(spec, lists[i])) {
            if (a->container.len > 0 &&
                !view_equal(kube_json_get_str(container, "name"), a->container)) {
                continue;
            }
            if (a->setting->probe == NULL ||
                kube_json_is_set(kube_json_get(container, a->setting->probe))) {
                return NULL;
            }
            problem = "no container that it applies to has this probe";
        }
    }
    return problem;
}

static const char *check_annotation(yyjson_mut_val *pod, const struct annotation *a)
{
    struct values v = no_values;
    const char *problem;

    if (a->setting == NULL) {
        return "use startup-probe, readiness-probe, liveness-probe, exit-code, exit-after, "
               "exit-times, start-delay or stop-delay";
    }
    if (a->setting->read == read_start_delay && a->container.len > 0) {
        return "start-delay applies to the whole pod";
    }
    problem = a->setting->read(a->value, &v);
    return problem != NULL ? problem : check_containers(kube_json_get(pod, "spec"), a);
}

void faults_check(yyjson_mut_val *pod, struct buf *to)
{
    struct annotation a;
    size_t n = 0;

    JSON_EACH_KEY(key, kube_meta_annotations(pod)) {
        const char *problem = annotation_read(key, &a) ? check_annotation(pod, &a) : NULL;

        if (problem != NULL && n++ < COMPLAINTS_MAX) {
            struct kvs_view name = kube_json_str(key);
            struct kvs_view shown = view_make(a.value.data, utf8_offset(a.value, 0, QUOTED_MAX));

            buf_printf(to, "Annotation %.*s=\"%.*s\" is ignored: %s", PRINT_VIEW(name),
                       PRINT_VIEW(shown), problem);
            buf_append_u8(to, 0);
        }
    }
}
