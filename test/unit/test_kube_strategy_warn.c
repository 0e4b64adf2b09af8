/* What clients are told about pods that are valid all the same. Texts are those of
 * Kubernetes 1.32; "|" stands between two of them. */
#include "kube/object/kinds/strategy.h"

#include "kube_refused.h"

static void check_warnings(const struct sample *s)
{
    const struct kube_gates gates = {.minor = 32};
    struct kube_change change = {.resource = resource_of(s->resource),
                                 .gates = &gates,
                                 .doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *object = object_of(&change, s->object, s->old == NULL);
    BUF(got);

    change.old = s->old == NULL ? NULL : object_of(&change, s->old, false);
    kube_strategy_warn(&change, object, &got);
    assert_false(got.failed);
    for (size_t i = 0; i + 1 < got.len; i++) {
        got.data[i] = got.data[i] == 0 ? '|' : got.data[i];
    }
    buf_append_u8(&got, 0);
    if (strcmp((const char *)got.data, s->expected) != 0) {
        fail_msg("%s %s:\n%s\nnot\n%s", s->resource, s->object, got.data, s->expected);
    }
    yyjson_mut_doc_free(change.doc);
}

static void check_all(const struct sample *samples, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        check_warnings(&samples[i]);
    }
}

#define POD(more)                                                                                  \
    "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i'}]," more "}}"
#define CONTAINER(more) "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c'," more "}]}}"
#define VOLUME(source)  POD("'volumes':[{'name':'v'," source "}]")

static const struct sample containers[] = {
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','value':'1'},{'name':'B'}],'ports':[{'containerPort':1},"
               "{'containerPort':1,'protocol':'UDP'}]"),
     NULL, ""},
    {"v1/pods",
     CONTAINER(
         "'env':[{'name':'A','value':'1'},{'name':'A','value':'2'},{'name':'A','value':'$(A)3'},"
         "{'name':'A','value':'$(A)'},{'name':'A','valueFrom':{'fieldRef':{'fieldPath':"
         "'metadata.name'}}}]"),
     NULL,
     "spec.containers[0].env[1]: hides previous definition of \"A\", which may be dropped when "
     "using apply|spec.containers[0].env[3]: hides previous definition of \"A\", which may be "
     "dropped when using apply|spec.containers[0].env[4]: hides previous definition of \"A\", "
     "which may be dropped when using apply"},
    {"v1/pods",
     CONTAINER("'resources':{'limits':{'memory':'1.5','cpu':'1.5','ephemeral-storage':'1e19'},"
               "'requests':{'memory':'1.5Ki','ephemeral-storage':'100m'}}"),
     NULL,
     "spec.containers[0].resources.limits[memory]: fractional byte value \"1500m\" is invalid, "
     "must be an integer|spec.containers[0].resources.requests[ephemeral-storage]: fractional byte "
     "value \"100m\" is invalid, must be an integer"},
    {"v1/pods",
     "{'metadata':{'name':'p','annotations':{'seccomp.security.alpha.kubernetes."
     "io/pod':'unconfined','container.seccomp.security.alpha.kubernetes.io/c':'unconfined',"
     "'container.apparmor.security.beta.kubernetes.io/c':'unconfined'}},"
     "'spec':{'containers':[{'name':'c'},{'name':'d'}]}}",
     NULL,
     "metadata.annotations[seccomp.security.alpha.kubernetes.io/pod]: non-functional in v1.27+; "
     "use the \"seccompProfile\" field instead|metadata.annotations[container.seccomp.security."
     "alpha.kubernetes.io/c]: non-functional in v1.27+; use the \"seccompProfile\" field instead"},
};

static const struct sample ports[] = {
    {"v1/pods",
     "{'metadata':{'name':'p'},'spec':{'initContainers':[{'name':'a',"
     "'ports':[{'containerPort':1}]}],'containers':[{'name':'c','ports':[{'containerPort':1},"
     "{'containerPort':1,'hostPort':5}]}]}}",
     NULL,
     "spec.containers[0].ports[0]: duplicate port definition with spec.initContainers[0].ports[0]|"
     "spec.containers[0].ports[1]: overlapping port definition with spec.initContainers[0]."
     "ports[0]|spec.containers[0].ports[1]: overlapping port definition with spec.containers[0]."
     "ports[0]"},
    {"v1/pods",
     CONTAINER("'ports':[{'containerPort':1,'hostPort':5},{'containerPort':1,'hostPort':5,"
               "'hostIP':'1.1.1.1'},{'containerPort':1,'hostPort':5,'hostIP':'1.1.1.2'},"
               "{'containerPort':1,'hostPort':6}]"),
     NULL,
     "spec.containers[0].ports[1]: dangerously ambiguous port definition with spec.containers[0]."
     "ports[0]|spec.containers[0].ports[2]: dangerously ambiguous port definition with spec."
     "containers[0].ports[0]"},
    {"v1/pods", CONTAINER("'ports':[{'name':'x','containerPort':80,'hostIP':'1.1.1.1'}]"), NULL,
     "spec.containers[0].ports[0]: hostIP set without hostPort: {Name:x HostPort:0 "
     "ContainerPort:80 Protocol:TCP HostIP:1.1.1.1}"},
};

static const struct sample places[] = {
    {"v1/pods",
     POD("'nodeSelector':{'kubernetes.io/os':'linux','beta.kubernetes.io/os':'linux'},"
         "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelect"
         "orTerms':[{'matchExpressions':[{'key':'beta.kubernetes.io/arch'}]}]},"
         "'preferredDuringSchedulingIgnoredDuringExecution':[{'preference':{'matchExpressions':["
         "{'key':'node-role.kubernetes.io/master'}]}}]}}"),
     NULL,
     "spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use \"kubernetes.io/os\" "
     "instead|spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
     "nodeSelectorTerms[0].matchExpressions[0].key: beta.kubernetes.io/arch is deprecated since v1."
     "14; use \"kubernetes.io/arch\" instead|spec.affinity.nodeAffinity."
     "preferredDuringSchedulingIgnoredDuringExecution[0].preference.matchExpressions[0].key: "
     "node-role.kubernetes.io/master is use \"node-role.kubernetes.io/control-plane\" instead"},
    {"v1/pods",
     POD("'topologySpreadConstraints':[{'topologyKey':'failure-domain.beta.kubernetes.io/zone'}],"
         "'affinity':{'podAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[{}]},"
         "'podAntiAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[{'labelSelector':{}}"
         "],"
         "'preferredDuringSchedulingIgnoredDuringExecution':[{'podAffinityTerm':{}}]}}"),
     NULL,
     "spec.topologySpreadConstraints[0].topologyKey: failure-domain.beta.kubernetes.io/zone is "
     "deprecated since v1.17; use \"topology.kubernetes.io/zone\" instead|spec."
     "topologySpreadConstraints[0].labelSelector: a null labelSelector results in matching no pod|"
     "spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector: a "
     "null labelSelector results in matching no pod|spec.affinity.podAntiAffinity."
     "preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.labelSelector: a null "
     "labelSelector results in matching no pod"},
    {"v1/pods",
     POD("'hostAliases':[{'ip':'1.1.1.1'},{'ip':'1.1.1.1'}],'imagePullSecrets':[{'name':'a'},{},"
         "{'name':'a'}],'overhead':{'memory':'1m'},'terminationGracePeriodSeconds':-1"),
     NULL,
     "spec.hostAliases[1].ip: duplicate ip \"1.1.1.1\"|spec.imagePullSecrets[1].name: invalid "
     "empty name \"\"|spec.imagePullSecrets[2].name: duplicate name \"a\"|spec.overhead[memory]: "
     "fractional byte value \"1m\" is invalid, must be an integer"},
    {"v1/pods",
     "{'metadata':{'name':'p','annotations':{'scheduler.alpha.kubernetes.io/critical-pod':''}},"
     "'spec':{}}",
     NULL,
     "metadata.annotations[scheduler.alpha.kubernetes.io/critical-pod]: non-functional in v1.16+; "
     "use the \"priorityClassName\" field instead"},
};

static const struct sample volumes[] = {
    {"v1/pods", VOLUME("'storageos':{}"), NULL,
     "spec.volumes[0].storageOS: deprecated in v1.22, non-functional in v1.25+"},
    {"v1/pods", VOLUME("'gitRepo':{'repository':'r'}"), NULL,
     "spec.volumes[0].gitRepo: deprecated in v1.11"},
    {"v1/pods",
     VOLUME("'ephemeral':{'volumeClaimTemplate':{'spec':{'resources':{'requests':{'storage':'1.5'}}"
            "}}}"),
     NULL,
     "spec.volumes[0].ephemeral.volumeClaimTemplate.spec.resources.requests[storage]: fractional "
     "byte value \"1500m\" is invalid, must be an integer"},
    {"v1/pods",
     VOLUME("'configMap':{'name':'m','items':[{'key':'a','path':'x/y'},{'key':'b','path':'x'},"
            "{'key':'c','path':'x/y'},{'key':'d','path':'xy'},{'key':'d','path':'x-y/z'}]}"),
     NULL,
     "volume \"v\" (ConfigMap \"m\"): overlapping paths: \"x\" with \"x/y\"|volume \"v\" "
     "(ConfigMap \"m\"): overlapping paths: \"x/y\" with \"x/y\""},
    {"v1/pods", VOLUME("'downwardAPI':{'items':[{'path':'x'},{'path':'x/'}]}"), NULL,
     "volume \"v\" (DownwardAPI): overlapping paths: \"x\" with \"x\""},
    {"v1/pods",
     VOLUME("'projected':{'sources':[{'secret':{'name':'s','items':[{'key':'a','path':'x/y'}]}},"
            "{'serviceAccountToken':{'path':'x'}},{},{'configMap':{'name':'m'}}]}"),
     NULL,
     "volume \"v\" (Projected): overlapping paths: \"x\" (ServiceAccountToken) with \"x/y\" "
     "(Secret \"s\")|volume "
     "\"v\" (Projected) has no sources provided"},
};

#define TEMPLATE(env)                                                                              \
    "'template':{'spec':{'containers':[{'name':'c','env':[{'name':'A'}" env "]}]}}"
#define TWICE TEMPLATE(",{'name':'A'}")
#define HIDES(where)                                                                               \
    where "template.spec.containers[0].env[1]: hides previous definition of \"A\", which may be "  \
          "dropped when using apply"
#define DOTTED(where)                                                                              \
    "metadata.name: this is used in " where ", which can result in surprising behavior; a DNS "    \
    "label is recommended: [must not contain dots]"
#define OBJECT(generation, spec) "{'metadata':{'name':'a.b','generation':" generation "}," spec "}"

static const struct sample workloads[] = {
    {"v1/pods", OBJECT("1", "'spec':{}"), NULL, DOTTED("the Pod's hostname")},
    {"v1/pods", OBJECT("2", "'spec':{'terminationGracePeriodSeconds':-1}"),
     OBJECT("1", "'spec':{}"), ""},
    {"apps/v1/deployments", OBJECT("1", "'spec':{" TWICE "}"), NULL,
     DOTTED("Pod names and hostnames") "|" HIDES("spec.")},
    {"apps/v1/deployments", OBJECT("2", "'spec':{" TWICE "}"), OBJECT("1", "'spec':{" TWICE "}"),
     HIDES("spec.")},
    {"apps/v1/deployments", OBJECT("1", "'spec':{" TWICE "}"), OBJECT("1", "'spec':{" TWICE "}"),
     ""},
    {"apps/v1/replicasets", OBJECT("1", "'spec':{" TWICE "}"), NULL,
     DOTTED("Pod names and hostnames") "|" HIDES("spec.")},
    {"v1/replicationcontrollers", OBJECT("1", "'spec':{" TWICE "}"), NULL,
     DOTTED("Pod names and hostnames") "|" HIDES("spec.")},
    {"apps/v1/daemonsets", OBJECT("1", "'spec':{" TWICE "}"), NULL, HIDES("spec.")},
    {"v1/podtemplates", OBJECT("1", TWICE), NULL, HIDES("")},
    {"apps/v1/statefulsets",
     OBJECT("1",
            "'spec':{" TWICE ",'volumeClaimTemplates':[{'spec':{"
            "'resources':{'requests':{'storage':'1m'}}}}]}"),
     NULL,
     HIDES("spec.") "|spec.volumeClaimTemplates[0].resources.requests[storage]: fractional byte "
                    "value \"1m\" is invalid, must be an integer"},
    {"batch/v1/jobs",
     OBJECT("1",
            "'spec':{'completionMode':'Indexed','completions':100001,'parallelism':10001," TWICE
            "}"),
     NULL,
     DOTTED("Pod names and hostnames") "|spec: In Indexed Jobs with a number of completions higher "
                                       "than 10^5 and a parallelism higher than 10^4, Kubernetes "
                                       "might not be able to track completedIndexes when a big "
                                       "number of "
                                       "indexes fail|" HIDES("spec.")},
    {"batch/v1/cronjobs", OBJECT("1", "'spec':{'jobTemplate':{'spec':{" TWICE "}}}"), NULL,
     DOTTED("Pod names and hostnames") "|" HIDES("spec.jobTemplate.spec.")},
    {"batch/v1/cronjobs", OBJECT("1", "'spec':{'schedule':'TZ=UTC 0 0 * * *'}"),
     OBJECT("1", "'spec':{'schedule':'TZ=UTC 0 0 * * *'}"),
     "cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, see https://kubernetes."
     "io/docs/concepts/workloads/controllers/cron-jobs/ for more details"},
};

TEST(test_containers)
{
    check_all(containers, ARRAY_LEN(containers));
}

TEST(test_ports)
{
    check_all(ports, ARRAY_LEN(ports));
}

TEST(test_places)
{
    check_all(places, ARRAY_LEN(places));
}

TEST(test_volumes)
{
    check_all(volumes, ARRAY_LEN(volumes));
}

TEST(test_workloads)
{
    check_all(workloads, ARRAY_LEN(workloads));
}

/* Fifty thousand ports that are all the same make no warning for each pair. */
TEST(test_many_ports)
{
    enum { MANY = 50000, TEXTS_MAX = 1000 };
    struct kube_json_limits limits = kube_json_limits_default();
    struct kube_change change = {.resource = resource_of("v1/pods"),
                                 .doc = kube_json_new(kube_json_heap())};
    BUF(text);
    BUF(got);
    yyjson_mut_val *pod;
    size_t n = 0;

    buf_append_str(&text, "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"containers\":[{\"ports\":[0");
    for (size_t i = 0; i < MANY; i++) {
        buf_append_str(&text, ",{\"containerPort\":1}");
    }
    buf_append_str(&text, "]}]}}");
    assert_int_equal(kube_json_read_into(change.doc, buf_view(&text), &limits, &pod, NULL), 0);
    kube_strategy_warn(&change, pod, &got);
    for (size_t i = 0; i < got.len; i++) {
        n += got.data[i] == 0 ? 1 : 0;
    }
    assert_in_range(n, 1, TEXTS_MAX);
    yyjson_mut_doc_free(change.doc);
}
