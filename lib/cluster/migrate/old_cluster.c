#include "cluster/migrate/old_cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/installed/content/apply_run.h"
#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/migrate/facts.h"
#include "cluster/migrate/ledger.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/printable.h"
#include "kube/object/json/fields.h"
#include "kube/object/schema/version.h"

#define WEBHOOKS "/apis/admissionregistration.k8s.io/v1/"
#define LACKING_VOLUMES                                                                            \
    "awsElasticBlockStore, azure*, cephfs, cinder, flocker, gcePersistentDisk, gitRepo, "          \
    "glusterfs, "                                                                                  \
    "photonPersistentDisk, portworxVolume, quobyte, rbd, scaleIO, storageos, vsphereVolume"

enum { OLDEST_MINOR = 31 }; /* earlier kubelets hash containers differently */

typedef void examine_fn(struct origin *origin, yyjson_mut_val *object);

static void meet_mark(struct origin *origin, const char *mark)
{
    ledger_meet(origin, "mark", mark, textf("The label or annotation %s", mark));
}

static void examine_marks(struct origin *origin, yyjson_mut_val *object)
{
    struct metav1_object_meta meta = FIELD(JSON_AS(corev1_pod, object), metadata);

    JSON_EACH_KEY(key, FIELD(meta, labels).json) {
        meet_mark(origin, json_str(key, ""));
    }
    JSON_EACH_KEY(key, FIELD(meta, annotations).json) {
        meet_mark(origin, json_str(key, ""));
    }
    FIELD_EACH(name, meta, finalizers) {
        meet_mark(origin, text_of(field_text(name)));
    }
}

static bool replaces_balancer(struct origin *origin)
{
    return kube_json_get_bool(json_find(origin->settings, "addons"), "load-balancer");
}

static void examine_source(struct origin *origin, const char *owner, yyjson_mut_val *source)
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
        } else if (text_is(type, "csi") && origin_is_k3s(origin)) {
            origin_warn(origin,
                        textf("Volumes of the driver %s, while the pods that serve them restart. A "
                              "machine unmounts its own first, but not those on other machines.",
                              text_printable(text_of(FIELD_TEXT(
                                  JSON_AS(corev1_persistent_volume_spec, source), csi, driver)))));
        }
    }
}

static void examine_pod(struct origin *origin, yyjson_mut_val *pod)
{
    struct corev1_pod typed = JSON_AS(corev1_pod, pod);

    examine_marks(origin, pod);
    if (origin_is_k3s(origin) && field_is(FIELD(typed, status, phase), "Running") &&
        !field_is(FIELD(typed, spec, restartPolicy), "Always")) {
        origin_warn(origin, textf("The pod %s is stopped, and its restartPolicy may keep it so.",
                                  facts_name_of(pod)));
    }
    FIELD_EACH(volume, JSON_AS(corev1_pod, pod), spec, volumes) {
        examine_source(origin, textf("A volume of the pod %s", facts_name_of(pod)), volume.json);
        if (origin_is_k3s(origin) &&
            options_match("*/run/k3s*, */k3s/data/*, */k3s/agent/*, */run/nri*",
                          text_of(FIELD_TEXT(volume, hostPath, path)))) {
            origin_warn(origin, textf("The pod %s uses the runtime or the CNI folders of k3s.",
                                      facts_name_of(pod)));
        }
    }
    if (FIELD_IS_SET(JSON_AS(corev1_pod, pod), spec, resourceClaims)) {
        origin_warn(origin, textf("The pod %s has resource claims; drain its node first.",
                                  facts_name_of(pod)));
    }
}

static void examine_volume(struct origin *origin, yyjson_mut_val *volume)
{
    examine_source(origin, textf("The volume %s", facts_name_of(volume)),
                   FIELD(JSON_AS(corev1_persistent_volume, volume), spec).json);
}

/* ServiceLB lists a node's external address in the status of services. */
static void keep_external_address(struct origin *origin, const char *address)
{
    static const char flag[] = "load-balancer-extra-addresses";
    yyjson_mut_val *flags = origin_flags(origin, COMPONENT_CONTROLLERS);
    yyjson_mut_val *all = address_split(json_str(flags, flag));

    if (replaces_balancer(origin) && address_is_valid(address) && !json_has(all, address)) {
        json_push(all, address);
        json_set_str(flags, flag, text_joined(all, ","));
    }
}

static void examine_service(struct origin *origin, yyjson_mut_val *object)
{
    struct corev1_service_spec spec = FIELD(JSON_AS(corev1_service, object), spec);

    examine_marks(origin, object);
    if (!replaces_balancer(origin) || !field_is(FIELD(spec, type), "LoadBalancer") ||
        FIELD_IS_SET(spec, loadBalancerClass)) {
        return;
    }
    if (FIELD_IS_SET(spec, loadBalancerIP)) {
        origin_warn(origin, textf("The service %s, unless its loadBalancerIP is a node's address. "
                                  "ServiceLB ignores that field; remove it.",
                                  facts_name_of(object)));
    }
    if (FIELD_IS_SET(spec, loadBalancerSourceRanges)) {
        origin_warn(origin, textf("The service %s on other addresses than those in its status, "
                                  "because it has loadBalancerSourceRanges.",
                                  facts_name_of(object)));
    }
}

static void examine_node(struct origin *origin, yyjson_mut_val *node)
{
    examine_marks(origin, node);
    JSON_EACH(address, address_split(access_annotation(node, "k3s.io/external-ip"))) {
        keep_external_address(origin, json_str(address, ""));
    }
    json_push(origin->nodes, facts_name_of(node));
    if (field_is(FIELD(JSON_AS(corev1_node, node), status, nodeInfo, operatingSystem), "windows")) {
        origin_warn(origin, textf("The Windows node %s cannot be migrated.", facts_name_of(node)));
    }
}

static void examine_api(struct origin *origin, yyjson_mut_val *service)
{
    yyjson_mut_val *labels = FIELD(JSON_AS(corev1_pod, service), metadata, labels).json;

    if (kube_json_is(labels, "kube-aggregator.kubernetes.io/automanaged", "onstart") &&
        options_match("v?alpha*, v?beta*", facts_name_of(service)) &&
        !options_match("*.metrics.k8s.io", facts_name_of(service))) {
        origin_warn(origin, textf("The API %s is not served.", facts_name_of(service)));
    }
}

/* The pods of k3s are down while Keelson writes its first objects. */
static void examine_webhooks(struct origin *origin, yyjson_mut_val *set)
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
                              facts_name_of(set)));
        }
    }
}

static bool examine_lists(struct origin *origin, struct api *api)
{
    static const struct {
        const char *path;
        examine_fn *examine;
    } lists[] = {{"/api/v1/nodes", examine_node},
                 {"/api/v1/pods", examine_pod},
                 {"/api/v1/services", examine_service},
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

static bool examine_version(struct origin *origin, struct api *api)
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
        origin_has_external_store(origin)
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

static void meet_setting(struct origin *origin, const char *name)
{
    ledger_meet(origin, "setting", name, textf("The setting %s of kubeadm", name));
}

static void examine_kubeadm_config(struct origin *origin, struct api *api)
{
    struct api_response r =
        api_get(api, "/api/v1/namespaces/kube-system/configmaps/kubeadm-config");
    yyjson_mut_val *config =
        json_from_yaml(view_str(json_str(r.body, "data.ClusterConfiguration")), NULL);

    origin_add_name(origin, address_without_port(json_str(config, "controlPlaneEndpoint")));
    JSON_EACH(name, json_find(config, "apiServer.certSANs")) {
        origin_add_name(origin, json_str(name, ""));
    }
    JSON_EACH_KEY(key, config) {
        meet_setting(origin, json_str(key, ""));
    }
    JSON_EACH_KEY(key, json_find(config, "featureGates")) {
        meet_setting(origin, textf("featureGates.%s", json_str(key, "")));
    }
}

/* k3s ignores unknown fields, and takes an object that two files have from the later one. */
bool old_cluster_try_manifests(struct origin *origin, struct api *api)
{
    struct api_response r = api_get(api, "/api");
    yyjson_mut_val *files = origin->files;
    yyjson_mut_val *seen = jsonf("{}");

    JSON_EACH_KEY(key, r.ok ? json_copy(files) : NULL) {
        const char *name = json_str(key, "");
        yyjson_mut_val *content = yyjson_mut_obj_iter_get_val(key);
        struct apply_set set = {.name = "manifests"};
        const char *problem;
        bool ok;

        if (!options_match("manifests/*", name) || options_match("*.refused", name)) {
            continue;
        }
        fail_hold();
        apply_parse(&set, name, text_from_base64(json_str(content, "")));
        ok = apply_try(&set, api, seen);
        problem = text_of(view_trim_space(view_str(fail_release())));
        if (!ok) {
            json_set(files, name, NULL);
            json_set(files, textf("%s.refused", name), content);
            origin_warn(origin,
                        textf("Applying " HOST_ETC "/%s, until you correct it and remove the "
                              "suffix .refused. Its objects stay. %s",
                              name, text_printable(problem)));
        }
    }
    return r.ok || fail("cannot try the manifests: %s", r.message);
}

struct api *old_cluster_open(struct origin *origin, const char *contact)
{
    const char *admin = origin->api.kubeconfig;
    const char *own = *origin->api.server != '\0' ? origin->api.server : NULL;

    return api_open(*admin != '\0' ? admin : origin->node_kubeconfig,
                    *contact != '\0' ? textf("https://%s", contact) : own);
}

bool old_cluster_examine(struct origin *origin)
{
    struct api *api = old_cluster_open(origin, "");
    bool ok = api != NULL && examine_version(origin, api) && examine_lists(origin, api) &&
              try_writing(api) && old_cluster_try_manifests(origin, api);

    if (ok && !origin_is_k3s(origin)) {
        examine_kubeadm_config(origin, api);
    }
    api_close(api);
    return ok;
}
