#include "kube/object/schema/gates.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/metrics.h"
#include "base/view.h"

enum { STATE_SIZE = sizeof "b+", N_RELEASES = KUBE_MINOR_LATEST - KUBE_MINOR_OLDEST + 1 };

#define KUBE_GATE(name, states) _Static_assert(sizeof(states) / STATE_SIZE == N_RELEASES, #name);
#include "kube/gate_list.inc"
#undef KUBE_GATE

/* Arrays, not pointers, so that the tables need no relocation. */
static const char names[KUBE_N_GATES][64] = {
    "",
#define KUBE_GATE(name, states) #name,
#include "kube/gate_list.inc"
#undef KUBE_GATE
};

static const char histories[KUBE_N_GATES][N_RELEASES * STATE_SIZE] = {
    "",
#define KUBE_GATE(name, states) states,
#include "kube/gate_list.inc"
#undef KUBE_GATE
};

/* The stage, then the default; see gate_list.inc. */
static const char *state_of(const struct kube_gates *gates, enum kube_gate gate)
{
    return &histories[gate][(size_t)(kube_gates_minor(gates) - KUBE_MINOR_OLDEST) * STATE_SIZE];
}

static bool is_on_by_default(const struct kube_gates *gates, enum kube_gate gate)
{
    return state_of(gates, gate)[1] == '+' && kube_gate_support(gate) != KUBE_GATE_IS_MISSING;
}

const char *kube_gate_name(enum kube_gate gate)
{
    return names[gate];
}

enum kube_gate kube_gate_find(struct kvs_view name)
{
    for (enum kube_gate gate = KUBE_GATE_NONE + 1; gate < KUBE_N_GATES; gate++) {
        if (view_equal_str(name, names[gate])) {
            return gate;
        }
    }
    return KUBE_GATE_NONE;
}

bool kube_gates_is_on(const struct kube_gates *gates, enum kube_gate gate)
{
    return gate == KUBE_GATE_NONE ||
           is_on_by_default(gates, gate) != (gates != NULL && gates->is_switched[gate]);
}

void kube_gates_metrics(const struct kube_gates *gates, struct buf *to)
{
    static const char letters[] = "abgd";
    static const char *const stages[] = {"ALPHA", "BETA", "", "DEPRECATED"};

    metrics_head(to, "kubernetes_feature_enabled", "gauge",
                 "[BETA] Whether a feature gate is enabled, by name and stage.");
    for (enum kube_gate gate = KUBE_GATE_NONE + 1; gate < KUBE_N_GATES; gate++) {
        const char *letter = strchr(letters, tolower(state_of(gates, gate)[0]));

        if (letter != NULL) {
            buf_printf(to, "kubernetes_feature_enabled{name=\"%s\",stage=\"%s\"} %d\n", names[gate],
                       stages[letter - letters], kube_gates_is_on(gates, gate));
        }
    }
}

/* --- the flags -------------------------------------------------------------------------------- */

/* The spellings that Kubernetes takes. */
static bool read_bool(struct kvs_view text, bool *ret_on)
{
    static const char *const words[] = {"false", "true", "False", "True", "FALSE", "TRUE",
                                        "f",     "t",    "F",     "T",    "0",     "1"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (view_equal_str(text, words[i])) {
            *ret_on = i % 2 == 1;
            return true;
        }
    }
    return false;
}

const char *kube_gates_set(struct kube_gates *gates, struct kvs_view name, struct kvs_view value)
{
    enum kube_gate gate = kube_gate_find(name);
    bool on;

    if (gate == KUBE_GATE_NONE) {
        return "is unknown";
    }
    if (!read_bool(value, &on)) {
        return "needs the value true or false";
    }
    /* Either value switches gates: false turns off those that are on by default. */
    if (gate == KUBE_GATE_AllBeta) {
        return "is not supported: name the gates one by one";
    }
    if (state_of(gates, gate)[0] == '.') {
        return "does not exist in the emulated version";
    }
    if (on != is_on_by_default(gates, gate)) {
        if (kube_gate_support(gate) != KUBE_GATE_IS_SWITCHABLE) {
            return on ? "cannot be turned on in Keelson" : "cannot be turned off in Keelson";
        }
        if (isupper(state_of(gates, gate)[0])) {
            return on ? "is locked to false in this version" : "is locked to true in this version";
        }
    }
    gates->is_switched[gate] = on != is_on_by_default(gates, gate);
    return NULL;
}

static int read_version(const char *text, struct kube_gates *gates, struct kvs_error *error)
{
    struct kvs_view version = view_str(text + (strncmp(text, "kube=", 5) == 0 ? 5 : 0));

    for (unsigned minor = KUBE_MINOR_OLDEST; minor <= KUBE_MINOR_LATEST; minor++) {
        char name[16];

        (void)snprintf(name, sizeof name, "v1.%u", minor);
        if (view_equal_str(version, name) || view_equal_str(version, name + 1)) {
            gates->minor = (uint8_t)minor;
            return 0;
        }
    }
    return error_set(error, KVS_E_INVALID, "invalid --emulated-version \"%s\": use 1.%d to 1.%d",
                     text, KUBE_MINOR_OLDEST, KUBE_MINOR_LATEST);
}

int kube_gates_parse(const char *version,
                     const char *list,
                     struct kube_gates *gates,
                     struct kvs_error *error)
{
    static const char component[] = "kube:";
    struct kube_gates result = {0};
    struct kvs_view item;

    if (version != NULL && version[0] != '\0' && read_version(version, &result, error) != 0) {
        return KVS_E_INVALID;
    }
    while (list != NULL && view_next_item(&list, &item)) {
        const char *from = item.data;
        const char *end = from + item.len;
        const char *equals = memchr(from, '=', item.len);
        const char *problem;
        struct kvs_view name;

        if (strncmp(from, component, sizeof component - 1) == 0) {
            from += sizeof component - 1;
        }
        name = view_trim(view_between(from, equals == NULL ? end : equals), " ");
        problem = item.len == 0
                      ? NULL
                      : kube_gates_set(
                            &result, name,
                            view_trim(view_between(equals == NULL ? end : equals + 1, end), " "));
        if (problem != NULL) {
            return error_set(error, KVS_E_INVALID, "invalid --feature-gates: the gate \"%.*s\" %s",
                             (int)name.len, (const char *)name.data, problem);
        }
    }
    *gates = result;
    return 0;
}
