#include "kube/object/kinds/policy/flow_standard.h"

#include "base/attr.h"
#include "base/view.h"

/* --- levels ----------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    unsigned shares;
    unsigned lendable;
    unsigned queues; /* 0: none */
    unsigned hand;
} levels[] = {
    {"exempt", 0, 0, 0, 0},
    {"catch-all", 5, 0, 0, 0},
    {"system", 30, 33, 64, 6},
    {"node-high", 40, 25, 64, 6},
    {"leader-election", 10, 0, 16, 4},
    {"workload-high", 40, 50, 128, 6},
    {"workload-low", 100, 90, 128, 6},
    {"global-default", 20, 50, 128, 6},
};

enum { QUEUE_LENGTH = 50, N_MANDATORY = 2 /* the first of both tables */ };

static void level_spec(size_t i, struct buf *to)
{
    if (i == 0) {
        buf_append_str(to, "{\"type\":\"Exempt\",\"exempt\":{\"nominalConcurrencyShares\":0,"
                           "\"lendablePercent\":0}}");
        return;
    }
    buf_printf(to,
               "{\"type\":\"Limited\",\"limited\":{\"nominalConcurrencyShares\":%u,"
               "\"limitResponse\":{\"type\":\"%s\"",
               levels[i].shares, levels[i].queues == 0 ? "Reject" : "Queue");
    if (levels[i].queues > 0) {
        buf_printf(to, ",\"queuing\":{\"queues\":%u,\"handSize\":%u,\"queueLengthLimit\":%u}",
                   levels[i].queues, levels[i].hand, (unsigned)QUEUE_LENGTH);
    }
    buf_printf(to, "},\"lendablePercent\":%u}}", levels[i].lendable);
}

/* --- schemas ---------------------------------------------------------------------------------- */

#define USER(name)  "{\"kind\":\"User\",\"user\":{\"name\":\"" name "\"}}"
#define GROUP(name) "{\"kind\":\"Group\",\"group\":{\"name\":\"" name "\"}}"
#define ACCOUNT(name)                                                                              \
    "{\"kind\":\"ServiceAccount\",\"serviceAccount\":{\"namespace\":\"kube-system\",\"name\":"     \
    "\"" name "\"}}"
#define EVERYBODY GROUP("system:unauthenticated") "," GROUP("system:authenticated")

#define RESOURCES(verbs, group, resources, scope)                                                  \
    "{\"verbs\":[" verbs "],\"apiGroups\":[\"" group "\"],\"resources\":[" resources "]," scope    \
    "\"namespaces\":[\"*\"]}"
#define ALSO_CLUSTER "\"clusterScope\":true,"
#define ELECTION     "\"get\",\"create\",\"update\""

#define EVERYTHING                                                                                 \
    "\"resourceRules\":[" RESOURCES(                                                               \
        "\"*\"", "*", "\"*\"",                                                                     \
        ALSO_CLUSTER) "],"                                                                         \
                      "\"nonResourceRules\":[{\"verbs\":[\"*\"],\"nonResourceURLs\":[\"*\"]}]"

static const struct {
    const char *name;
    const char *level;
    unsigned precedence;
    const char *distinguisher; /* NULL: none */
    const char *subjects;
    const char *rules;
} schemas[] = {
    {"exempt", "exempt", 1, NULL, GROUP("system:masters"), EVERYTHING},
    {"catch-all", "catch-all", 10000, "ByUser", EVERYBODY, EVERYTHING},
    {"probes", "exempt", 2, NULL, EVERYBODY,
     "\"nonResourceRules\":[{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/healthz\",\"/readyz\","
     "\"/livez\"]}]"},
    {"system-leader-election", "leader-election", 100, "ByUser",
     USER("system:kube-controller-manager") "," USER("system:kube-scheduler") "," ACCOUNT("*"),
     "\"resourceRules\":[" RESOURCES(ELECTION, "coordination.k8s.io", "\"leases\"", "") "]"},
    {"endpoint-controller", "workload-high", 150, "ByUser",
     USER("system:kube-controller-manager") "," ACCOUNT("endpoint-controller") "," ACCOUNT(
         "endpointslicemirroring-controller"),
     "\"resourceRules\":[" RESOURCES(ELECTION, "", "\"endpoints\"", "") "]"},
    {"workload-leader-election", "leader-election", 200, "ByUser", ACCOUNT("*"),
     "\"resourceRules\":[" RESOURCES(
         ELECTION, "", "\"endpoints\",\"configmaps\"", "") "," RESOURCES(ELECTION,
                                                                         "coordination.k8s.io",
                                                                         "\"leases\"",
                                                                         "") "]"},
    {"system-node-high", "node-high", 400, "ByUser", GROUP("system:nodes"),
     "\"resourceRules\":[" RESOURCES(
         "\"*\"",
         "",
         "\"nodes\",\"nodes/status\"",
         ALSO_CLUSTER) "," RESOURCES("\"*\"", "coordination.k8s.io", "\"leases\"", "") "]"},
    {"system-nodes", "system", 500, "ByUser", GROUP("system:nodes"), EVERYTHING},
    {"kube-controller-manager", "workload-high", 800, "ByNamespace",
     USER("system:kube-controller-manager"), EVERYTHING},
    {"kube-scheduler", "workload-high", 800, "ByNamespace", USER("system:kube-scheduler"),
     EVERYTHING},
    {"kube-system-service-accounts", "workload-high", 900, "ByNamespace", ACCOUNT("*"), EVERYTHING},
    {"service-accounts", "workload-low", 9000, "ByUser", GROUP("system:serviceaccounts"),
     EVERYTHING},
    {"global-default", "global-default", 9900, "ByUser", EVERYBODY, EVERYTHING},
};

static void schema_spec(size_t i, struct buf *to)
{
    buf_printf(to, "{\"priorityLevelConfiguration\":{\"name\":\"%s\"},\"matchingPrecedence\":%u,",
               schemas[i].level, schemas[i].precedence);
    if (schemas[i].distinguisher != NULL) {
        buf_printf(to, "\"distinguisherMethod\":{\"type\":\"%s\"},", schemas[i].distinguisher);
    }
    buf_printf(to, "\"rules\":[{\"subjects\":[%s],%s}]}", schemas[i].subjects, schemas[i].rules);
}

/* --- both ------------------------------------------------------------------------------------- */

bool kube_flow_standard_at(size_t i, struct kube_flow_standard *ret_standard)
{
    if (i < ARRAY_LEN(levels)) {
        *ret_standard = (struct kube_flow_standard){"prioritylevelconfigurations", levels[i].name,
                                                    i < N_MANDATORY};
        return true;
    }
    i -= ARRAY_LEN(levels);
    if (i >= ARRAY_LEN(schemas)) {
        return false;
    }
    *ret_standard = (struct kube_flow_standard){"flowschemas", schemas[i].name, i < N_MANDATORY};
    return true;
}

bool kube_flow_standard_find(const char *plural, struct kvs_view name, size_t *ret_i)
{
    struct kube_flow_standard s;

    for (size_t i = 0; kube_flow_standard_at(i, &s); i++) {
        if (view_equal_str(name, s.name) && view_equal_str(view_str(plural), s.plural)) {
            *ret_i = i;
            return true;
        }
    }
    return false;
}

void kube_flow_standard_spec(size_t i, struct buf *to)
{
    if (i < ARRAY_LEN(levels)) {
        level_spec(i, to);
    } else {
        schema_spec(i - ARRAY_LEN(levels), to);
    }
}
