/* Whether a node takes a pod, in the words of Kubernetes, and which pods make room for critical
 * ones. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/admission/admit.h"
#include "kube/node/kubelet/resources/reserve.h"
#include "kube/node/kubelet/admission/sysctl.h"

#define GI (INT64_C(1) << 30)

enum { PODS_MAX = 4 };

/* A pod that requests this, with more of its specification. */
#define ASKS(requests) "'containers':[{'name':'c','resources':{'requests':{" requests "}}}]"
#define POD(spec)      "{'metadata':{'name':'p'},'spec':{" spec "}}"
#define STATIC(spec)                                                                               \
    "{'metadata':{'annotations':{'kubernetes.io/config.source':'file'}},'spec':{" spec "}}"
#define PORT(port) "'containers':[{'ports':[{" port "}]}]"

static const char node[] = "{'metadata':{'labels':{'size':'Large','kubernetes.io/hostname':'n1'}},"
                           "'spec':{'taints':[{'key':'maintenance','effect':'NoExecute'},"
                           "{'key':'busy','effect':'NoSchedule'}]},"
                           "'status':{'allocatable':{'cpu':'99','example.com/gpu':'2'}}}";

#define TOLERATES "'tolerations':[{'key':'maintenance','operator':'Exists'}],"

struct admit_case {
    const char *pod;
    const char *others[PODS_MAX];
    unsigned pressures;
    const char *reason; /* NULL: it may run */
    const char *message;
    const char *victims; /* "02": places in `others` */
};

static const struct admit_case cases[] = {
    {.pod = POD(TOLERATES ASKS("'cpu':'2'"))},
    {.pod = POD(TOLERATES ASKS("'cpu':'2001m'")),
     .reason = "OutOfcpu",
     .message = "Node didn't have enough resource: cpu, requested: 2001, used: 0, capacity: 2000"},
    {.pod = POD(TOLERATES ASKS("'cpu':'500m','memory':'1Gi'")),
     .others = {POD(ASKS("'cpu':'1'")), POD(ASKS("'cpu':'600m'"))},
     .reason = "OutOfcpu",
     .message =
         "Node didn't have enough resource: cpu, requested: 500, used: 1600, capacity: 2000"},
    {.pod = POD(TOLERATES ASKS("'cpu':'400m'")),
     .others = {POD(ASKS("'cpu':'1'")), POD(ASKS("'cpu':'600m'"))}},
    {.pod = POD(TOLERATES ASKS("'memory':'3Gi'")),
     .others = {POD(ASKS("'memory':'2Gi'"))},
     .reason = "OutOfmemory",
     .message = "Node didn't have enough resource: memory, requested: 3221225472, used: "
                "2147483648, capacity: 4294967296"},
    {.pod = POD(TOLERATES ASKS("'memory':'7Ei'")),
     .others = {POD(ASKS("'memory':'7Ei'")), POD(ASKS("'memory':'7Ei'"))},
     .reason = "OutOfmemory",
     .message = "Node didn't have enough resource: memory, requested: 8070450532247928832, used: "
                "9223372036854775807, capacity: 4294967296"},
    {.pod = POD(TOLERATES ASKS("'ephemeral-storage':'101Gi'")),
     .reason = "OutOfephemeral-storage",
     .message = "Node didn't have enough resource: ephemeral-storage, requested: 108447924224, "
                "used: 0, capacity: 107374182400"},
    {.pod = POD(TOLERATES ASKS("")),
     .others = {POD(ASKS("")), POD(ASKS("")), POD(ASKS(""))},
     .reason = "OutOfpods",
     .message = "Node didn't have enough resource: pods, requested: 1, used: 3, capacity: 3"},
    {.pod = POD(TOLERATES ASKS("'example.com/gpu':'2'"))},
    {.pod = POD(TOLERATES ASKS("'example.com/gpu':'2'")),
     .others = {POD(ASKS("'example.com/gpu':'1'"))},
     .reason = "OutOfexample.com/gpu",
     .message = "Node didn't have enough resource: example.com/gpu, requested: 2, used: 1, "
                "capacity: 2"},
    {.pod = POD(TOLERATES ASKS("'example.com/licence':'2'"))}, /* of the cluster, not of a node */
    {.pod = POD(TOLERATES ASKS("'hugepages-2Mi':'2Mi'")),
     .reason = "OutOfhugepages-2Mi",
     .message = "Node didn't have enough resource: hugepages-2Mi, requested: 2097152, used: 0, "
                "capacity: 0"},
    {.pod = POD(TOLERATES "'initContainers':[{'resources':{'requests':{'cpu':'3'}}}]," ASKS("")),
     .reason = "OutOfcpu",
     .message = "Node didn't have enough resource: cpu, requested: 3000, used: 0, capacity: 2000"},
    {.pod = POD(TOLERATES "'overhead':{'cpu':'1'}," ASKS("'cpu':'1500m'")),
     .reason = "OutOfcpu",
     .message = "Node didn't have enough resource: cpu, requested: 2500, used: 0, capacity: 2000"},
    /* Labels and names. */
    {.pod = POD(TOLERATES "'nodeSelector':{'size':'Large'}")},
    {.pod = POD(TOLERATES "'nodeSelector':{'size':'Small'}"),
     .reason = "NodeAffinity",
     .message = "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"},
    {.pod = POD(TOLERATES
                "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{"
                "'nodeSelectorTerms':[{'matchExpressions':[{'key':'size','operator':'NotIn',"
                "'values':['Large']}]}]}}}"),
     .reason = "NodeAffinity",
     .message = "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"},
    {.pod = POD(TOLERATES
                "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{"
                "'nodeSelectorTerms':[{'matchFields':[{'key':'metadata.name','operator':'In',"
                "'values':['n1']}]}]}}}")},
    {.pod = POD(TOLERATES "'nodeName':'n1'")},
    {.pod = POD(TOLERATES "'nodeName':'n2'"),
     .reason = "NodeName",
     .message = "Predicate NodeName failed: node(s) didn't match the requested node name"},
    /* Ports of the node. */
    {.pod = POD(TOLERATES PORT("'hostPort':80")),
     .others = {POD(PORT("'hostPort':80"))},
     .reason = "NodePorts",
     .message = "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod "
                "ports"},
    {.pod = POD(TOLERATES PORT("'hostPort':80,'protocol':'UDP'")),
     .others = {POD(PORT("'hostPort':80")), POD(PORT("'hostPort':81,'protocol':'UDP'"))}},
    {.pod = POD(TOLERATES PORT("'hostPort':80,'hostIP':'10.0.0.1'")),
     .others = {POD(PORT("'hostPort':80,'hostIP':'10.0.0.2'"))}},
    {.pod = POD(TOLERATES PORT("'hostPort':80,'hostIP':'10.0.0.1'")),
     .others = {POD(PORT("'hostPort':80,'hostIP':'0.0.0.0'"))},
     .reason = "NodePorts",
     .message = "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod "
                "ports"},
    {.pod = POD(TOLERATES PORT("'containerPort':80")), .others = {POD(PORT("'containerPort':80"))}},
    /* Taints count if they would drive pods out; files are stronger. */
    {.pod = POD(ASKS("")),
     .reason = "TaintToleration",
     .message =
         "Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate"},
    {.pod = STATIC(ASKS(""))},
    /* Of several reasons the first. */
    {.pod = POD("'nodeSelector':{'size':'Small'}," ASKS("'cpu':'3','memory':'5Gi'")),
     .reason = "OutOfcpu",
     .message = "Node didn't have enough resource: cpu, requested: 3000, used: 0, capacity: 2000"},
    /* Systems. */
    {.pod = POD(TOLERATES "'os':{'name':'linux'}")},
    {.pod = POD(TOLERATES "'os':{'name':'windows'}"),
     .reason = "PodOSNotSupported",
     .message = "Failed to admit pod as the OS field doesn't match node OS"},
    {.pod = "{'metadata':{'labels':{'kubernetes.io/os':'windows'}},'spec':{}}",
     .reason = "PodOSSelectorNodeLabelDoesNotMatch",
     .message = "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"},
    {.pod = POD(TOLERATES "'securityContext':{'sysctls':[{'name':'kernel.msgmax'}]}"),
     .reason = "SysctlForbidden",
     .message = "forbidden sysctl: \"kernel.msgmax\" not allowlisted"},
    /* A node that runs short of something. */
    {.pod = POD(TOLERATES ASKS("")),
     .pressures = KUBELET_MEMORY_PRESSURE,
     .reason = "Evicted",
     .message = "The node had condition: [MemoryPressure]. "},
    {.pod = POD(TOLERATES ASKS("'cpu':'1'")), .pressures = KUBELET_MEMORY_PRESSURE},
    {.pod = POD("'tolerations':[{'operator':'Exists'}]," ASKS("")),
     .pressures = KUBELET_MEMORY_PRESSURE},
    {.pod = POD("'tolerations':[{'operator':'Exists'}]," ASKS("'cpu':'1'")),
     .pressures = KUBELET_MEMORY_PRESSURE | KUBELET_DISK_PRESSURE,
     .reason = "Evicted",
     .message = "The node had condition: [MemoryPressure DiskPressure]. "},
    {.pod = POD(TOLERATES ASKS("'cpu':'1'")),
     .pressures = KUBELET_PID_PRESSURE,
     .reason = "Evicted",
     .message = "The node had condition: [PIDPressure]. "},
    {.pod = STATIC(ASKS("")), .pressures = KUBELET_DISK_PRESSURE},
    /* Critical pods push others aside: as few as will do, best-effort ones before others. */
    {.pod = STATIC(ASKS("'cpu':'1'")), .others = {POD(ASKS("'cpu':'1500m'"))}, .victims = "0"},
    {.pod = POD(TOLERATES "'priority':2000001000," ASKS("'cpu':'1'")),
     .others = {POD(ASKS("'cpu':'500m'")), POD(ASKS("'cpu':'1500m'"))},
     .victims = "1"},
    {.pod = POD(TOLERATES "'priority':2000001000," ASKS("'cpu':'1'")),
     .others = {POD(ASKS("'cpu':'1'")), POD(ASKS("'cpu':'1','memory':'1Gi'"))},
     .victims = "0"},
    {.pod = POD(TOLERATES "'priority':1999999999," ASKS("'cpu':'1'")),
     .others = {POD(ASKS("'cpu':'1500m'"))},
     .reason = "OutOfcpu",
     .message =
         "Node didn't have enough resource: cpu, requested: 1000, used: 1500, capacity: 2000"},
    {.pod = STATIC(ASKS("'cpu':'1'")),
     .others = {POD(ASKS("")), POD(ASKS("'cpu':'1'")), POD(ASKS("'cpu':'1'"))},
     .victims = "1"}, /* which makes room for one more pod, too */
    {.pod = STATIC(ASKS("")),
     .others = {POD(ASKS("")), POD(ASKS("'cpu':'1'")), POD(ASKS(""))},
     .victims = "0"},
    {.pod = STATIC(ASKS("'cpu':'1'")),
     .others = {STATIC(ASKS("'cpu':'1500m'"))},
     .reason = "UnexpectedAdmissionError",
     .message = "Unexpected error while attempting to recover from admission failure: preemption: "
                "error finding a set of pods to preempt: no set of running pods found to reclaim "
                "resources: [(res: cpu, q: 500), ]"},
    {.pod = STATIC("'nodeSelector':{'size':'Small'}," ASKS("'cpu':'1'")),
     .others = {POD(ASKS("'cpu':'1500m'"))},
     .reason = "NodeAffinity",
     .message = "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"},
};

struct admitting {
    yyjson_mut_doc *docs[PODS_MAX + 2]; /* the others, the pod, the node */
    yyjson_mut_val *pods[PODS_MAX];
    struct arena arena;
    struct kube_amounts amounts;
    struct kubelet_place place;
};

static void begin(struct admitting *a, const struct admit_case *c)
{
    const struct kubelet_capacity machine = {
        .cpus = 2, .memory_bytes = 4 * GI, .disk_bytes = 100 * GI, .pods_max = 3};

    *a = (struct admitting){0};
    a->docs[PODS_MAX] = doc_of(c->pod);
    a->docs[PODS_MAX + 1] = doc_of(node);
    a->amounts = kubelet_capacity_amounts(&machine, &a->arena);
    a->place = (struct kubelet_place){.name = "n1",
                                      .node = yyjson_mut_doc_get_root(a->docs[PODS_MAX + 1]),
                                      .allocatable = &a->amounts,
                                      .pods = a->pods,
                                      .sysctls = "",
                                      .pressures = c->pressures};
    for (size_t i = 0; i < PODS_MAX && c->others[i] != NULL; i++) {
        a->docs[i] = doc_of(c->others[i]);
        a->pods[a->place.n_pods++] = yyjson_mut_doc_get_root(a->docs[i]);
    }
}

static void end(struct admitting *a)
{
    for (size_t i = 0; i < ARRAY_LEN(a->docs); i++) {
        yyjson_mut_doc_free(a->docs[i]);
    }
    arena_fini(&a->arena);
}

TEST(verdicts)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_verdict v = {0};
        char victims[PODS_MAX + 1] = "";
        struct admitting a;

        print_message("%s\n", cases[i].pod);
        begin(&a, &cases[i]);
        assert_int_equal(
            kubelet_admit(&a.place, yyjson_mut_doc_get_root(a.docs[PODS_MAX]), &a.arena, &v), 0);
        assert_string_equal(v.reason != NULL ? v.reason : "",
                            cases[i].reason != NULL ? cases[i].reason : "");
        if (v.reason != NULL) {
            assert_string_equal(v.message, cases[i].message);
        }
        for (size_t j = 0; j < v.n_victims; j++) {
            victims[j] = (char)('0' + v.victims[j]);
        }
        assert_string_equal(victims, cases[i].victims != NULL ? cases[i].victims : "");
        end(&a);
    }
}

/* --- kernel settings -------------------------------------------------------------------------- */

TEST(sysctls)
{
    static const struct {
        const char *unsafe;
        const char *name;
        const char *spec;
        const char *why; /* "": allowed */
    } settings[] = {
        {"", "net.ipv4.tcp_syncookies", "", ""},
        {"", "net/ipv4/tcp_syncookies", "", ""},
        {"", "kernel.shm_rmid_forced", "", ""},
        {"", "net.core.somaxconn", "", "forbidden sysctl: \"net.core.somaxconn\" not allowlisted"},
        {"net.core.somaxconn", "net.core.somaxconn", "", ""},
        {"net.core.*", "net.core.somaxconn", "", ""},
        {"kernel.msg*,net.core.rmem_max", "kernel.msgmax", "", ""},
        {"net.core.*", "net.ipv4.tcp_mem", "",
         "forbidden sysctl: \"net.ipv4.tcp_mem\" not allowlisted"},
        {"net.core.somaxconn", "net.core.somaxconn2", "",
         "forbidden sysctl: \"net.core.somaxconn2\" not allowlisted"},
        {"", "vm.swappiness", "", "forbidden sysctl: \"vm.swappiness\" not allowlisted"},
        {"", "net.ipv4.tcp_syncookies", "'hostNetwork':true,",
         "forbidden sysctl: \"net.ipv4.tcp_syncookies\" not allowed with host net enabled"},
        {"kernel.msg*", "kernel.msgmax", "'hostIPC':true,",
         "forbidden sysctl: \"kernel.msgmax\" not allowed with host ipc enabled"},
        {"kernel.msg*", "kernel.msgmax", "'hostNetwork':true,", ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        char pod[400];
        yyjson_mut_doc *doc;
        BUF(why);
        bool allowed;

        (void)snprintf(pod, sizeof pod,
                       "{'spec':{%s'securityContext':{'sysctls':[{'name':'%s','value':'1'}]}}}",
                       settings[i].spec, settings[i].name);
        doc = doc_of(pod);
        allowed = kubelet_sysctls_allow(settings[i].unsafe, yyjson_mut_doc_get_root(doc), &why);
        buf_append_u8(&why, 0);
        assert_string_equal((char *)why.data, settings[i].why);
        assert_int_equal(allowed, settings[i].why[0] == '\0');
        yyjson_mut_doc_free(doc);
    }
}

TEST(unsafe_sysctls)
{
    static const struct {
        const char *list;
        const char *why;
    } lists[] = {
        {"", ""},
        {"kernel.shm*,kernel.msg*,kernel.sem,fs.mqueue.*,net.*", ""},
        {"vm.swappiness", "the sysctl \"vm.swappiness\" are not known to be namespaced"},
        {"net.core.somaxconn,kernel.*", "the sysctls \"kernel.*\" are not known to be namespaced"},
    };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        BUF(why);

        assert_int_equal(kubelet_sysctls_check(lists[i].list, &why),
                         lists[i].why[0] != '\0' ? KVS_E_INVALID : 0);
        buf_append_u8(&why, 0);
        assert_string_equal((char *)why.data, lists[i].why);
    }
}
