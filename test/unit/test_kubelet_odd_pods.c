/* Pods from files are whatever somebody wrote: each decision is made for pods in which values have
 * been replaced by others, and has to come to an end. The sanitizers look at how. */
#include "kubelet_fixture.h"

#include "base/attr.h"
#include "base/rand.h"
#include "json_doc.h"
#include "kube/node/kubelet/resources/cgroup.h"
#include "kube/node/kubelet/pod/environment.h"
#include "kube/node/kubelet/pod/host_files.h"
#include "kube/node/kubelet/pod/payload.h"
#include "kube/node/kubelet/worker/probe.h"
#include "kube/node/kubelet/pod/resolver.h"

enum { ROUNDS = 4000 };

static const char whole_pod[] =
    "{'metadata':{'name':'p','namespace':'n','uid':'u','labels':{'a':'b','c':'d'}},'spec':{"
    "'hostname':'h','subdomain':'s','setHostnameAsFQDN':true,'dnsPolicy':'ClusterFirst',"
    "'dnsConfig':{'nameservers':['1','2','3','4'],'searches':['x','y'],"
    "'options':[{'name':'ndots','value':'2'}]},"
    "'hostAliases':[{'ip':'1.2.3.4','hostnames':['foo','bar']}],"
    "'securityContext':{'fsGroup':7,'runAsUser':8},'overhead':{'cpu':'1m'},"
    "'initContainers':[{'name':'i','restartPolicy':'Always','resources':{'limits':{'cpu':'1'}}}],"
    "'volumes':[{'projected':{'defaultMode':420,'sources':["
    "{'configMap':{'name':'app','items':[{'key':'a','path':'x/y','mode':384}]}},"
    "{'secret':{'name':'login'}},{'serviceAccountToken':{'path':'t','expirationSeconds':600}},"
    "{'downwardAPI':{'items':[{'path':'l','fieldRef':{'fieldPath':'metadata.labels'}},"
    "{'path':'m','resourceFieldRef':{'containerName':'c','resource':'limits.cpu'}}]}}]}}],"
    "'containers':[{'name':'c','args':['$(A)','b'],'resources':{'requests':{'cpu':'1','memory':'"
    "1Gi'},"
    "'limits':{'hugepages-2Mi':'2Mi','cpu':'2'}},"
    "'readinessProbe':{'periodSeconds':3},'livenessProbe':{'initialDelaySeconds':4},"
    "'envFrom':[{'prefix':'P','configMapRef':{'name':'app'}},{'secretRef':{'name':'login'}}],"
    "'env':[{'name':'A','value':'$(B)x'},{'name':'B','valueFrom':{'fieldRef':{'fieldPath':"
    "'metadata.name'}}},{'name':'C','valueFrom':{'resourceFieldRef':{'resource':'limits.memory',"
    "'divisor':'1Mi'}}},{'name':'D','valueFrom':{'secretKeyRef':{'name':'login','key':'user'}}}]}]}"
    "}";

static const char *const odd_values[] = {
    "null", "true",    "{}",  "[]",      "''",     "'x'", "-1",  "0",        "9223372036854775807",
    "1.5",  "[[],{}]", "'/'", "'$($(A'", "'1e99'", "'.'", "':'", "{'a':{}}", "'\\u0000'",
};

/* Replaces about one of `one_in` values below `value`. */
static void
replace_some(struct rng *rng, yyjson_mut_doc *doc, yyjson_mut_val *value, unsigned one_in)
{
    JSON_EACH_KEY(key, value) {
        replace_some(rng, doc, yyjson_mut_obj_iter_get_val(key), one_in);
    }
    JSON_EACH(item, value) {
        replace_some(rng, doc, item, one_in);
    }
    if (rng_below(rng, one_in) == 0) {
        DOC(odd) = doc_of(odd_values[rng_below(rng, ARRAY_LEN(odd_values))]);
        yyjson_mut_val *copy = kube_json_copy(doc, yyjson_mut_doc_get_root(odd));
        yyjson_mut_val *next = value->next;

        *value = *copy; /* in its place among the others */
        value->next = next;
    }
}

/* Whoever refuses says why. */
static bool succeeds(int err, struct buf *why)
{
    assert_true(err == 0 || why->len > 0);
    buf_clear(why);
    return err == 0;
}

static void decide_all(yyjson_mut_val *pod, const struct kubelet_lookup *objects)
{
    static const struct kubelet_machine machine = {
        .memory_bytes = INT64_C(1) << 30, .page_sizes = {INT64_C(2) << 20}, .n_page_sizes = 1};
    static const struct kvs_view ip = {"10.0.0.1", 8};
    const struct kubelet_resolver_settings settings = {
        .cluster_dns = &ip, .n_cluster_dns = 1, .cluster_domain = {"c", 1}};
    const struct kubelet_pod as_seen = {.pod = pod, .pod_ips = &ip, .n_pod_ips = 1};
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *container = yyjson_mut_arr_get_first(kube_json_get(spec, "containers"));
    yyjson_mut_val *volume = yyjson_mut_arr_get_first(kube_json_get(spec, "volumes"));
    const struct kubelet_environment_needs needs = {.pod = &as_seen,
                                                    .container = container,
                                                    .services = &pod,
                                                    .n_services = 1,
                                                    .objects = *objects};
    struct kubelet_environment environment;
    struct kubelet_words words;
    struct kubelet_payload payload;
    struct kubelet_hostname hostname;
    struct kubelet_resolver resolver;
    struct kubelet_probes probes;
    struct kvs_view path;
    ARENA(arena);
    BUF(text);
    int err;

    if (succeeds(kubelet_environment(&needs, &arena, &environment, &text), &text)) {
        succeeds(kubelet_words(container, "args", &environment.variables, &arena, &words, &text),
                 &text);
    }
    succeeds(kubelet_payload(&as_seen, objects, volume, &arena, &payload, &text), &text);
    (void)kubelet_container_resources(&machine, pod, container);
    (void)kubelet_pod_resources(&machine, pod, &arena);
    err = kubelet_cgroup_path(KUBELET_SYSTEMD, view_str("/"), kubelet_qos(pod),
                              kube_json_get_str(kube_json_get(pod, "metadata"), "uid"), &arena,
                              &path);
    assert_true(err == 0 || err == KVS_E_INVALID);
    if (succeeds(kubelet_hostname(pod, view_str("c"), &arena, &hostname, &text), &text)) {
        kubelet_hosts_file(pod, &hostname, &ip, 1, &text);
    }
    if (succeeds(kubelet_resolver(pod, &settings, &arena, &resolver, &text), &text)) {
        kubelet_resolver_print(&resolver, &text);
    }
    kubelet_probes_init(&probes, container);
    kubelet_probes_start(&probes, 0, 0);
    (void)kubelet_probes_next_ms(&probes);
    assert_false(text.failed);
}

TEST(any_pod_is_decided)
{
    struct kubelet_objects held = {
        {doc_of("{'app':{'data':{'a':'1'}}}"), doc_of("{'login':{'data':{'user':'YQ=='}}}")}};
    const struct kubelet_lookup objects = {find_object, &held};
    struct rng rng;

    for (unsigned round = 0; round < ROUNDS; round++) {
        DOC(doc) = doc_of(whole_pod);

        rng_init(&rng, round);
        replace_some(&rng, doc, yyjson_mut_doc_get_root(doc), 2 + round % 60);
        decide_all(yyjson_mut_doc_get_root(doc), &objects);
    }
    free_objects(&held);
}
