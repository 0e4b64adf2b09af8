#include "cluster/migrate/old_cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/network/direct.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/api.h"
#include "cluster/script/run.h"
#include "kube/object/json/fields.h"
#include "kube/object/schema/version.h"

#define WEBHOOKS "/apis/admissionregistration.k8s.io/v1/"
#define LACKING_VOLUMES                                                                            \
    "awsElasticBlockStore, azure*, cephfs, cinder, flocker, gcePersistentDisk, gitRepo, "          \
    "glusterfs, "                                                                                  \
    "photonPersistentDisk, portworxVolume, quobyte, rbd, scaleIO, storageos, vsphereVolume"

enum { OLDEST_MINOR = 31 }; /* earlier kubelets hash containers differently */

typedef void examine_fn(yyjson_mut_val *origin, yyjson_mut_val *object);

static const char *name_of(yyjson_mut_val *object)
{
    struct metav1_object_meta meta = FIELD(JSON_AS(corev1_pod, object), metadata);

    return textf("%s%s%s", text_of(FIELD_TEXT(meta, namespace)),
                 FIELD_IS_SET(meta, namespace) ? "/" : "", text_of(FIELD_TEXT(meta, name)));
}

static void examine_source(yyjson_mut_val *origin, const char *owner, yyjson_mut_val *source)
{
    JSON_EACH_KEY(key, source) {
        const char *type = json_str(key, "");

        if (options_match(LACKING_VOLUMES, type)) {
            origin_warn(origin,
                        textf("%s: volumes of the type %s are not supported.", owner, type));
        } else if (options_match("iscsi, fc, flexVolume", type) ||
                   (text_is(type, "csi") && kube_json_is(source, "volumeMode", "Block"))) {
            origin_warn(origin, textf("%s is a disk that must not be in use; drain its node first.",
                                      owner));
        }
    }
}

static void examine_pod(yyjson_mut_val *origin, yyjson_mut_val *pod)
{
    FIELD_EACH(volume, JSON_AS(corev1_pod, pod), spec, volumes) {
        examine_source(origin, textf("A volume of the pod %s", name_of(pod)), volume.json);
        if (options_match("*/run/k3s*, */k3s/data/*, */k3s/agent/*",
                          text_of(FIELD_TEXT(volume, hostPath, path)))) {
            origin_warn(origin, textf("The pod %s uses the runtime or the CNI folders of k3s.",
                                      name_of(pod)));
        }
    }
    if (FIELD_IS_SET(JSON_AS(corev1_pod, pod), spec, resourceClaims)) {
        origin_warn(origin,
                    textf("The pod %s has resource claims; drain its node first.", name_of(pod)));
    }
}

static void examine_volume(yyjson_mut_val *origin, yyjson_mut_val *volume)
{
    examine_source(origin, textf("The volume %s", name_of(volume)),
                   FIELD(JSON_AS(corev1_persistent_volume, volume), spec).json);
}

static void examine_node(yyjson_mut_val *origin, yyjson_mut_val *node)
{
    json_push(json_list(origin, "nodes"), name_of(node));
    if (field_is(FIELD(JSON_AS(corev1_node, node), status, nodeInfo, operatingSystem), "windows")) {
        origin_warn(origin, textf("The Windows node %s cannot be migrated.", name_of(node)));
    }
}

static void examine_api(yyjson_mut_val *origin, yyjson_mut_val *service)
{
    yyjson_mut_val *labels = FIELD(JSON_AS(corev1_pod, service), metadata, labels).json;

    if (kube_json_is(labels, "kube-aggregator.kubernetes.io/automanaged", "onstart") &&
        options_match("v?alpha*, v?beta*", name_of(service)) &&
        !options_match("*.metrics.k8s.io", name_of(service))) {
        origin_warn(origin, textf("The API %s is not served.", name_of(service)));
    }
}

/* The pods of k3s are down while Keelson writes its first objects. */
static void examine_webhooks(yyjson_mut_val *origin, yyjson_mut_val *set)
{
    FIELD_EACH(hook, JSON_AS(admissionregistrationv1_mutating_webhook_configuration, set),
               webhooks) {
        if (origin_is_k3s(origin) && field_is(FIELD(hook, failurePolicy), "Fail") &&
            options_match("*\"secrets\"*, *\"configmaps\"*, *rolebindings\"*, *\"nodes\"*, "
                          "*\"resources\":?\"[*]*",
                          json_text(FIELD(hook, rules).json))) {
            origin_warn(origin,
                        textf("The webhooks %s may block the migration while their pods restart; "
                              "set their failurePolicy to Ignore until it is done.",
                              name_of(set)));
        }
    }
}

static bool examine_lists(yyjson_mut_val *origin, struct api *api)
{
    static const struct {
        const char *path;
        examine_fn *examine;
    } lists[] = {{"/api/v1/nodes", examine_node},
                 {"/api/v1/pods", examine_pod},
                 {"/api/v1/persistentvolumes", examine_volume},
                 {"/apis/apiregistration.k8s.io/v1/apiservices", examine_api},
                 {WEBHOOKS "mutatingwebhookconfigurations", examine_webhooks},
                 {WEBHOOKS "validatingwebhookconfigurations", examine_webhooks}};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *items = api_get_items(api, lists[i].path);

        if (items == NULL) {
            return false;
        }
        JSON_EACH(object, items) {
            lists[i].examine(origin, object);
        }
        (void)printf("  %zu %s\n", yyjson_mut_arr_size(items), strrchr(lists[i].path, '/') + 1);
    }
    return true;
}

static bool examine_version(yyjson_mut_val *origin, struct api *api)
{
    struct api_response r = api_get(api, "/version");
    long long minor = json_decimal(r.body, "minor");

    if (!r.ok) {
        return fail(
            "the old API server must be running on this machine: %s. If another server is already "
            "migrated, use the command that it has printed",
            r.message);
    }
    (void)printf("Its cluster runs Kubernetes %s, and has:\n", json_str(r.body, "gitVersion"));
    origin_note(
        origin,
        json_find(origin, "settings.store") != NULL
            ? "It goes on with your etcd, as Kubernetes " KUBE_VERSION
              ", beside the servers that are not migrated yet. Take a snapshot of etcd first."
            : "It copies the store, and serves it as Kubernetes " KUBE_VERSION
              ". The old data is not changed.");
    return (minor >= OLDEST_MINOR && minor <= strtoll(strchr(KUBE_VERSION, '.') + 1, NULL, 10)) ||
           fail("Keelson takes over Kubernetes from v1.%d to " KUBE_VERSION, OLDEST_MINOR);
}

static bool try_writing(struct api *api)
{
    struct api_response r = api_call(api, "POST", SHARED_SECRETS "?dryRun=All", NULL,
                                     "{\"metadata\":{\"name\":\"keelson-cluster\"}}");

    return r.ok || r.code == 409 ||
           fail("the cluster would refuse Keelson's Secrets in kube-system: %s", r.message);
}

static void take_names(yyjson_mut_val *origin, struct api *api)
{
    struct api_response r =
        api_get(api, "/api/v1/namespaces/kube-system/configmaps/kubeadm-config");
    yyjson_mut_val *config =
        json_from_yaml(view_str(json_str(r.body, "data.ClusterConfiguration")), NULL);

    origin_add_name(origin, address_without_port(json_str(config, "controlPlaneEndpoint")));
    JSON_EACH(name, json_find(config, "apiServer.certSANs")) {
        origin_add_name(origin, json_str(name, ""));
    }
}

bool old_cluster_examine(yyjson_mut_val *origin)
{
    struct api *api = api_open(json_str(origin, "api.kubeconfig"),
                               yyjson_mut_get_str(json_find(origin, "api.server")));
    bool ok = api != NULL && examine_version(origin, api) && examine_lists(origin, api) &&
              try_writing(api);

    if (ok) {
        take_names(origin, api);
    }
    api_close(api);
    return ok;
}

/* --- the other members of etcd ---------------------------------------------------------------- */

static yyjson_mut_val *ask_etcd(yyjson_mut_val *origin, const char *verb, const char *object)
{
    yyjson_mut_val *command =
        jsonf("[%s,\"--write-out=json\",\"%s\",\"%s\"]",
              text_quoted(textf("%s/bin/kvctl", programs_own())), verb, object);
    yyjson_mut_val *answer = NULL;
    const char *output;

    user_flags_push(command, "--", json_find(origin, "etcd"));
    if (!run_quietly(run_args(command), &output) ||
        (answer = json_parse(view_str(output))) == NULL) {
        (void)fail("etcd must be running, with most of its members: %s", output);
    }
    return answer;
}

bool old_cluster_find_peers(yyjson_mut_val *origin)
{
    yyjson_mut_val *answer =
        json_find(origin, "etcd") != NULL ? ask_etcd(origin, "member", "list") : jsonf("{}");
    yyjson_mut_val *members = json_find(answer, "members");

    json_set(origin, "peers", jsonf("[]"));
    JSON_EACH(member, yyjson_mut_arr_size(members) > 1 ? members : NULL) {
        const char *url = options_last(member, "peerURLs", "");
        const char *address =
            address_without_port(strstr(url, "//") != NULL ? strstr(url, "//") + 2 : url);

        if (!kube_json_get_bool(member, "isLearner") && address_interface(address) == NULL) {
            json_push(json_list(origin, "peers"), address);
        }
    }
    return answer != NULL;
}

static bool listens(const char *address, const char *port)
{
    const char *endpoint = textf("%s:%s", address_host(address), port);

    return !kube_json_is_empty(direct_reachable(jsonf("[%s]", text_quoted(endpoint)), NULL));
}

bool old_cluster_depends_on_us(yyjson_mut_val *origin)
{
    const char *running = "";
    size_t n_running = 0;
    size_t n_allowed;

    if (!old_cluster_find_peers(origin)) {
        return false;
    }
    n_allowed = (yyjson_mut_arr_size(json_find(origin, "peers")) + 1) / 2;
    /* Silence alone is no proof: that server may be booting. */
    JSON_EACH(peer, json_find(origin, "peers")) {
        const char *address = json_str(peer, "");

        if (!json_has(json_find(origin, "stopped"), address) || listens(address, HOST_PEER_PORT)) {
            running = textf("%s %s", running, address);
            n_running++;
        }
    }
    if (n_running > n_allowed) {
        return fail("the other servers could go on without this one. Run keelson migrate --stop on "
                    "exactly %zu of them, "
                    "and name each here with --stopped ADDRESS:%s",
                    n_running - n_allowed, running);
    }
    /* After a linearizable read this member has caught up, and each later write needs its vote. */
    return n_allowed == 0 || ask_etcd(origin, "get", "health") != NULL;
}

bool old_cluster_may_return(yyjson_mut_val *origin)
{
    JSON_EACH(peer, json_find(origin, "api") != NULL ? json_find(origin, "peers") : NULL) {
        const char *address = json_str(peer, "");
        struct api *api = api_open(json_str(origin, "api.kubeconfig"),
                                   textf("https://%s:" HOST_API_PORT, address_host(address)));
        bool is_migrated = api != NULL && api_once(api, "GET", SHARED_CLUSTER, NULL).ok;

        api_close(api);
        if (is_migrated) {
            return fail("the server %s still runs Keelson; run keelson migrate --undo there first",
                        address);
        }
    }
    return true;
}
