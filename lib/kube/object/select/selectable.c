#include "kube/object/select/selectable.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"

#define NAME                                                                                       \
    {                                                                                              \
        "metadata.name", NULL, "", NULL                                                            \
    }
#define NAMESPACE                                                                                  \
    {                                                                                              \
        "metadata.namespace", NULL, "", NULL                                                       \
    }
#define END                                                                                        \
    {                                                                                              \
        NULL, NULL, NULL, NULL                                                                     \
    }

static const struct kube_selectable cluster_fields[] = {NAME, END};
static const struct kube_selectable namespaced_fields[] = {NAME, NAMESPACE, END};

static const struct kube_selectable pod_fields[] = {
    NAME,
    NAMESPACE,
    {"spec.nodeName", NULL, "", NULL},
    {"spec.restartPolicy", NULL, "", NULL},
    {"spec.schedulerName", NULL, "", NULL},
    {"spec.serviceAccountName", NULL, "", NULL},
    {"spec.hostNetwork", NULL, "false", NULL},
    {"status.phase", NULL, "", NULL},
    {"status.podIP", NULL, "", NULL},
    {"status.podIPs", "status.podIP", "", NULL},
    {"status.nominatedNodeName", NULL, "", NULL},
    END,
};

static const struct kube_selectable event_fields[] = {
    NAME,
    NAMESPACE,
    {"involvedObject.kind", NULL, "", NULL},
    {"involvedObject.namespace", NULL, "", NULL},
    {"involvedObject.name", NULL, "", NULL},
    {"involvedObject.uid", NULL, "", NULL},
    {"involvedObject.apiVersion", NULL, "", NULL},
    {"involvedObject.resourceVersion", NULL, "", NULL},
    {"involvedObject.fieldPath", NULL, "", NULL},
    {"reason", NULL, "", NULL},
    {"reportingComponent", NULL, "", NULL},
    {"source", "source.component", "", "reportingComponent"},
    {"type", NULL, "", NULL},
    END,
};

static const struct kube_selectable node_fields[] = {
    NAME,
    {"spec.unschedulable", NULL, "false", NULL},
    END,
};

static const struct kube_selectable namespace_fields[] = {
    NAME,
    {"status.phase", NULL, "", NULL},
    END,
};

static const struct kube_selectable secret_fields[] = {
    NAME, NAMESPACE, {"type", NULL, "", NULL}, END};

static const struct kube_selectable replicas_fields[] = {
    NAME,
    NAMESPACE,
    {"status.replicas", NULL, "0", NULL},
    END,
};

static const struct kube_selectable job_fields[] = {
    NAME,
    NAMESPACE,
    {"status.successful", "status.succeeded", "0", NULL},
    END,
};

static const struct kube_selectable service_fields[] = {
    NAME, NAMESPACE, {"spec.clusterIP", NULL, "", NULL}, {"spec.type", NULL, "", NULL}, END,
};

static const struct kube_selectable pod_certificate_fields[] = {
    NAME,
    {"spec.signerName", NULL, "", NULL},
    {"spec.podName", NULL, "", NULL},
    {"spec.nodeName", NULL, "", NULL},
    END,
};

static const struct kube_selectable signing_fields[] = {
    NAME, {"spec.signerName", NULL, "", NULL}, END};

static const struct kube_selectable slice_fields[] = {
    NAME,
    {"spec.nodeName", NULL, "", NULL},
    {"spec.driver", NULL, "", NULL},
    {"spec.pool.name", NULL, "", NULL},
    END,
};

/* NULL: only the fields of the metadata. */
static const struct kube_selectable *const tables[KUBE_RES_COUNT] = {
    [KUBE_RES_POD] = pod_fields,
    [KUBE_RES_EVENT] = event_fields,
    [KUBE_RES_NODE] = node_fields,
    [KUBE_RES_NAMESPACE] = namespace_fields,
    [KUBE_RES_SECRET] = secret_fields,
    [KUBE_RES_REPLICATION_CONTROLLER] = replicas_fields,
    [KUBE_RES_RESOURCE_SLICE] = slice_fields,
    [KUBE_RES_JOB] = job_fields,
    [KUBE_RES_SERVICE] = service_fields,
    [KUBE_RES_CERTIFICATE_SIGNING_REQUEST] = signing_fields,
    [KUBE_RES_CLUSTER_TRUST_BUNDLE] = signing_fields,
    [KUBE_RES_POD_CERTIFICATE_REQUEST] = pod_certificate_fields,
};

const struct kube_selectable *kube_selectables(const struct kube_resource *r)
{
    const struct kube_selectable *table = tables[r->id];

    if (table != NULL) {
        return table;
    }
    return r->namespaced ? namespaced_fields : cluster_fields;
}

/* --- what clients call them ------------------------------------------------------------------- */

struct rename {
    const char *from;
    const char *to;
};

static const char *rename_find(const struct rename *names, size_t n, struct kvs_view field)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal_str(field, names[i].from)) {
            return names[i].to;
        }
    }
    return NULL;
}

/* Events have other members in events.k8s.io than in the core group, in which they are stored. */
static const char *new_event_name(struct kvs_view field)
{
    static const struct rename names[] = {
        {"regarding.kind", "involvedObject.kind"},
        {"regarding.namespace", "involvedObject.namespace"},
        {"regarding.name", "involvedObject.name"},
        {"regarding.uid", "involvedObject.uid"},
        {"regarding.apiVersion", "involvedObject.apiVersion"},
        {"regarding.resourceVersion", "involvedObject.resourceVersion"},
        {"regarding.fieldPath", "involvedObject.fieldPath"},
        {"reportingController", "reportingComponent"},
        {"reason", "reason"},
        {"type", "type"},
        {"metadata.name", "metadata.name"},
        {"metadata.namespace", "metadata.namespace"},
    };

    return rename_find(names, ARRAY_LEN(names), field);
}

/* Kinds without fields of their own take a namespace even if they are in none. */
static const char *metadata_name(struct kvs_view field)
{
    static const struct rename names[] = {
        {"metadata.name", "metadata.name"},
        {"metadata.namespace", "metadata.namespace"},
    };

    return rename_find(names, ARRAY_LEN(names), field);
}

const char *kube_selectable_name(const struct kube_resource *r, struct kvs_view field)
{
    const struct kube_selectable *table = tables[r->id];

    if (table == NULL) {
        return metadata_name(field);
    }
    if (table == event_fields && strcmp(r->group, "") != 0) {
        return new_event_name(field);
    }
    if (table == pod_fields && view_equal_str(field, "spec.host")) {
        return "spec.nodeName";
    }
    while (table->name != NULL && !view_equal_str(field, table->name)) {
        table++;
    }
    return table->name;
}
