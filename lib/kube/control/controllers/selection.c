#include "kube/control/controllers/selection.h"

#include <string.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/identity/signers.h"
#include "kube/control/controllers/policy/policy_status.h"
#include "kube/control/controllers/migration/migrator.h"
#include "kube/control/controllers/nodes/resource_claim.h"

/* By the names that --controllers of Kubernetes 1.36 knows, without "-controller", and those of
 * earlier versions where they differ. */
static const struct {
    const char *name;
    const char *old_name;
    const struct controller *controller;
    const char *account; /* whose role it needs; NULL: the program's own */
    bool not_in_star;    /* has to be asked for by name */
} selection_all[] = {
    {"serviceaccount", NULL, &controller_service_account, "service-account-controller", false},
    {"serviceaccount-token", NULL, &controller_token, NULL, false},
    {"legacy-serviceaccount-token-cleaner", "legacy-service-account-token-cleaner",
     &controller_token_cleaner, "legacy-service-account-token-cleaner", false},
    {"root-ca-certificate-publisher", "root-ca-cert-publisher", &controller_root_ca,
     "root-ca-cert-publisher", false},
    {"namespace", NULL, &controller_namespace, "namespace-controller", false},
    {"garbage-collector", "garbagecollector", &controller_garbage, "generic-garbage-collector",
     false},
    {"node-lifecycle", "nodelifecycle", &controller_node_lifecycle, "node-controller", false},
    {"taint-eviction", NULL, &controller_taint_eviction, "node-controller", false},
    {"node-ipam", "nodeipam", &controller_node_ipam, "node-controller", false},
    {"ttl", NULL, &controller_node_ttl, "ttl-controller", false},
    {"endpoints", "endpoint", &controller_endpoints, "endpoint-controller", false},
    {"endpointslice", NULL, &controller_endpoint_slice, "endpointslice-controller", false},
    {"endpointslice-mirroring", "endpointslicemirroring", &controller_endpoint_mirror,
     "endpointslicemirroring-controller", false},
    {"service-cidr", NULL, &controller_service_cidr, "service-cidrs-controller", false},
    {"service-lb", "service", &controller_balancer, "service-controller", false},
    {"replicaset", NULL, &controller_replicaset, "replicaset-controller", false},
    {"replicationcontroller", NULL, &controller_replicationcontroller, "replication-controller",
     false},
    {"deployment", NULL, &controller_deployment, "deployment-controller", false},
    {"daemonset", NULL, &controller_daemonset, "daemon-set-controller", false},
    {"statefulset", NULL, &controller_statefulset, "statefulset-controller", false},
    {"job", NULL, &controller_job, "job-controller", false},
    {"cronjob", NULL, &controller_cronjob, "cronjob-controller", false},
    {"ttl-after-finished", NULL, &controller_ttl_after_finished, "ttl-after-finished-controller",
     false},
    {"horizontal-pod-autoscaler", "horizontalpodautoscaling", &controller_autoscaler,
     "horizontal-pod-autoscaler", false},
    {"pod-garbage-collector", "podgc", &controller_pod_gc, "pod-garbage-collector", false},
    {"resourceclaim", "resource-claim", &controller_resource_claim, "resource-claim-controller",
     false},
    {"device-taint-eviction", NULL, &controller_device_eviction, "device-taint-eviction-controller",
     false},
    {"storage-version-migrator", NULL, &controller_migrator, "storage-version-migrator-controller",
     false},
    {"resourcequota", NULL, &controller_quota, "resourcequota-controller", false},
    {"disruption", NULL, &controller_disruption, "disruption-controller", false},
    {"clusterrole-aggregation", NULL, &controller_cluster_role,
     "clusterrole-aggregation-controller", false},
    {"persistentvolumeclaim-protection", "pvc-protection", &controller_claim_protection,
     "pvc-protection-controller", false},
    {"persistentvolume-protection", "pv-protection", &controller_volume_protection,
     "pv-protection-controller", false},
    {"volumeattributesclass-protection", NULL, &controller_attributes_protection,
     "volumeattributesclass-protection-controller", false},
    {"persistentvolume-binder", NULL, &controller_volume_binder, "persistent-volume-binder", false},
    {"persistentvolume-attach-detach", "attachdetach", &controller_attacher,
     "attachdetach-controller", false},
    {"persistentvolume-expander", NULL, &controller_volume_expander, "expand-controller", false},
    {"ephemeral-volume", NULL, &controller_ephemeral_volume, "ephemeral-volume-controller", false},
    {"certificatesigningrequest-signing", "csrsigning", &controller_certificate,
     "certificate-controller", false},
    {"certificatesigningrequest-approving", "csrapproving", &controller_certificate_approver,
     "certificate-controller", false},
    {"certificatesigningrequest-cleaner", "csrcleaner", &controller_certificate_cleaner,
     "certificate-controller", false},
    {"kube-apiserver-serving-clustertrustbundle-publisher", NULL, &controller_serving_bundle,
     "kube-apiserver-serving-clustertrustbundle-publisher", false},
    {"podcertificaterequest-cleaner", NULL, &controller_pod_certificate_cleaner,
     "podcertificaterequestcleaner", false},
    {"validatingadmissionpolicy-status", NULL, &controller_policy_status,
     "validatingadmissionpolicy-status-controller", false},
    {"bootstrap-signer", "bootstrapsigner", &controller_bootstrap_signer, "bootstrap-signer", true},
    {"token-cleaner", "tokencleaner", &controller_bootstrap_cleaner, "token-cleaner", true},
};

#define IN_CLOUD  "it is part of cloud-controller-manager"
#define GATED_OFF "its API is off by default in Kubernetes, and is not served"

/* Kubernetes has them, and they have nothing to do here: they can only be left out, as installers
 * do. */
static const struct {
    const char *name;
    const char *reason;
} selection_missing[] = {
    {"cloud-node-lifecycle", IN_CLOUD},
    {"node-route", IN_CLOUD},
    {"podgroup-protection", GATED_OFF},
    {"resourcepoolstatusrequest", GATED_OFF},
    {"route", IN_CLOUD},
    {"selinux-warning", "it is off by default in Kubernetes"},
    {"storage-version-gc", GATED_OFF},
    {"storageversion-garbage-collector", GATED_OFF},
};

#define N_ALL (sizeof selection_all / sizeof selection_all[0])

_Static_assert(N_ALL <= SELECTION_MAX, "a selection has room for all");

static bool name_is(const char *known, const char *name, size_t len)
{
    return known != NULL && strlen(known) == len && memcmp(known, name, len) == 0;
}

/* Without "-controller". */
static size_t name_len(const char *name, size_t len)
{
    static const char suffix[] = "-controller";
    const size_t suffix_len = sizeof suffix - 1;

    return len > suffix_len && memcmp(name + len - suffix_len, suffix, suffix_len) == 0
               ? len - suffix_len
               : len;
}

/* N_ALL if there is none. */
static size_t selection_find(const char *name, size_t len)
{
    size_t i = 0;

    while (i < N_ALL && !name_is(selection_all[i].name, name, len) &&
           !name_is(selection_all[i].old_name, name, len)) {
        i++;
    }
    return i;
}

/* NULL if it is not one of those. */
static const char *selection_why_missing(const char *name, size_t len)
{
    for (size_t i = 0; i < ARRAY_LEN(selection_missing); i++) {
        if (name_is(selection_missing[i].name, name, len)) {
            return selection_missing[i].reason;
        }
    }
    return NULL;
}

enum choice { CHOICE_NONE, CHOICE_ON, CHOICE_OFF };

/* One word of the list. Of several on a controller the first counts. */
static int
selection_read(struct kvs_view word, enum choice choices[SELECTION_MAX], struct kvs_error *error)
{
    bool off = word.len > 0 && *(const char *)word.data == '-';
    const char *name = (const char *)word.data + off;
    size_t len = name_len(name, word.len - off);
    size_t at = selection_find(name, len);
    const char *reason = selection_why_missing(name, len);

    if (at < N_ALL && choices[at] == CHOICE_NONE) {
        choices[at] = off ? CHOICE_OFF : CHOICE_ON;
    }
    if (at < N_ALL || (off && reason != NULL)) {
        return 0;
    }
    if (reason != NULL) {
        return error_set(error, KVS_E_INVALID, "--controllers: \"%.*s\" is not supported: %s",
                         (int)len, name, reason);
    }
    return error_set(error, KVS_E_INVALID, "--controllers: unknown controller \"%.*s\"", (int)len,
                     name);
}

int selection_make(struct selection *s,
                   const char *names,
                   const struct controllers_config *config,
                   struct kvs_error *error)
{
    enum choice choices[SELECTION_MAX] = {CHOICE_NONE};
    struct kvs_view word;
    bool star = false;
    size_t n = 0;

    while (view_next_item(&names, &word)) {
        if (view_equal_str(word, "*")) {
            star = true;
        } else if (selection_read(word, choices, error) != 0) {
            return KVS_E_INVALID;
        }
    }
    for (size_t i = 0; i < N_ALL; i++) {
        if (choices[i] == CHOICE_ON ||
            (choices[i] == CHOICE_NONE && star && !selection_all[i].not_in_star)) {
            s->copies[n] = *selection_all[i].controller;
            s->copies[n].config = config;
            s->controllers[n] = &s->copies[n];
            n++;
        }
    }
    s->controllers[n] = NULL;
    return n > 0 ? 0 : error_set(error, KVS_E_INVALID, "--controllers: no controllers selected");
}

const char *selection_name(size_t i)
{
    return i < N_ALL ? selection_all[i].name : NULL;
}

const char *selection_account(const char *name)
{
    for (size_t i = 0; i < N_ALL; i++) {
        if (strcmp(selection_all[i].controller->name, name) == 0) {
            return selection_all[i].account;
        }
    }
    return name;
}
