#include "kube/object/schema/gates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/schema_sizes.h"

/* test/ledger/unsupported.txt lists those of a spec as dropped. */
static const struct kube_gated_field fields[] = {
    {KUBE_MESSAGE_APPS_V1_ROLLINGUPDATESTATEFULSETSTRATEGY, KUBE_DROP_FIELD, "maxUnavailable",
     "MaxUnavailableStatefulSet"},
    {KUBE_MESSAGE_COORDINATION_V1_LEASESPEC, KUBE_DROP_FIELD, "preferredHolder",
     "CoordinatedLeaderElection"},
    {KUBE_MESSAGE_COORDINATION_V1_LEASESPEC, KUBE_DROP_FIELD, "strategy",
     "CoordinatedLeaderElection"},
    {KUBE_MESSAGE_CORE_V1_CONTAINER, KUBE_DROP_FIELD, "resizePolicy", "InPlacePodVerticalScaling"},
    {KUBE_MESSAGE_CORE_V1_CONTAINERSTATUS, KUBE_DROP_POD_STATUS, "allocatedResources",
     "InPlacePodVerticalScalingAllocatedStatus"},
    {KUBE_MESSAGE_CORE_V1_CONTAINERSTATUS, KUBE_DROP_POD_STATUS, "allocatedResourcesStatus",
     "ResourceHealthStatus"},
    {KUBE_MESSAGE_CORE_V1_CONTAINERSTATUS, KUBE_DROP_POD_STATUS, "resources",
     "InPlacePodVerticalScaling"},
    {KUBE_MESSAGE_CORE_V1_CONTAINERSTATUS, KUBE_DROP_POD_STATUS, "user",
     "SupplementalGroupsPolicy"},
    {KUBE_MESSAGE_CORE_V1_EPHEMERALCONTAINER, KUBE_DROP_FIELD, "resizePolicy",
     "InPlacePodVerticalScaling"},
    {KUBE_MESSAGE_CORE_V1_NODESTATUS, KUBE_DROP_FIELD, "features", "SupplementalGroupsPolicy"},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIMSPEC, KUBE_DROP_FIELD, "volumeAttributesClassName",
     "VolumeAttributesClass"},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIMSTATUS, KUBE_DROP_STATUS,
     "currentVolumeAttributesClassName", "VolumeAttributesClass"},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMECLAIMSTATUS, KUBE_DROP_STATUS, "modifyVolumeStatus",
     "VolumeAttributesClass"},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, KUBE_DROP_FIELD, "volumeAttributesClassName",
     "VolumeAttributesClass"},
    {KUBE_MESSAGE_CORE_V1_PODSECURITYCONTEXT, KUBE_DROP_FIELD, "seLinuxChangePolicy",
     "SELinuxChangePolicy"},
    {KUBE_MESSAGE_CORE_V1_PODSECURITYCONTEXT, KUBE_DROP_FIELD, "supplementalGroupsPolicy",
     "SupplementalGroupsPolicy"},
    {KUBE_MESSAGE_CORE_V1_PODSPEC, KUBE_DROP_FIELD, "hostUsers", "UserNamespacesSupport"},
    {KUBE_MESSAGE_CORE_V1_PODSPEC, KUBE_DROP_FIELD, "resourceClaims", "DynamicResourceAllocation"},
    {KUBE_MESSAGE_CORE_V1_PODSPEC, KUBE_DROP_FIELD, "resources", "PodLevelResources"},
    {KUBE_MESSAGE_CORE_V1_PODSTATUS, KUBE_DROP_POD_STATUS, "resize", "InPlacePodVerticalScaling"},
    {KUBE_MESSAGE_CORE_V1_PODSTATUS, KUBE_DROP_POD_STATUS, "resourceClaimStatuses",
     "DynamicResourceAllocation"},
    {KUBE_MESSAGE_CORE_V1_RESOURCEREQUIREMENTS, KUBE_DROP_FIELD, "claims",
     "DynamicResourceAllocation"},
    {KUBE_MESSAGE_CORE_V1_SECURITYCONTEXT, KUBE_DROP_TO_DEFAULT, "procMount", "ProcMountType"},
    {KUBE_MESSAGE_CORE_V1_TYPEDOBJECTREFERENCE, KUBE_DROP_OWNER, "namespace",
     "CrossNamespaceVolumeDataSource"},
    {KUBE_MESSAGE_CORE_V1_VOLUME, KUBE_DROP_VOLUME, "image", "ImageVolume"},
    {KUBE_MESSAGE_CORE_V1_VOLUMEPROJECTION, KUBE_DROP_FIELD, "clusterTrustBundle",
     "ClusterTrustBundleProjection"},
};

_Static_assert(ARRAY_LEN(fields) <= 64, "users keep sets of fields in 64 bits");

const struct kube_gated_field *kube_gated_field_at(size_t i)
{
    return i < ARRAY_LEN(fields) ? &fields[i] : NULL;
}

static int gate_order(const void *name, const void *gate)
{
    return view_compare(*(const struct kvs_view *)name,
                        view_str(((const struct kube_gate *)gate)->name));
}

const struct kube_gate *kube_gate_find(struct kvs_view name)
{
    return bsearch(&name, kube_gate_table, KUBE_N_GATES, sizeof kube_gate_table[0], gate_order);
}

bool kube_gates_is_on(const struct kube_gates *gates, const char *name)
{
    const struct kube_gate *gate = kube_gate_find(view_str(name));

    kvs_assert(gate != NULL);
    return gate->is_default_on != (gates != NULL && gates->is_switched[gate - kube_gate_table]);
}

/* --- the flag --------------------------------------------------------------------------------- */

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

/* Returns what is wrong, or NULL. */
static const char *gate_set(struct kube_gates *gates, struct kvs_view name, struct kvs_view value)
{
    const struct kube_gate *gate = kube_gate_find(name);
    bool on;

    if (gate == NULL) {
        return "is unknown";
    }
    if (!read_bool(value, &on)) {
        return "needs the value true or false";
    }
    /* Either value switches gates: false turns off those that are on by default. */
    if (view_equal_str(name, "AllBeta")) {
        return "is not supported: name the gates one by one";
    }
    if (on != gate->is_default_on && !gate->is_switchable) {
        return on ? "cannot be turned on in Keelson" : "cannot be turned off in Keelson";
    }
    gates->is_switched[gate - kube_gate_table] = on != gate->is_default_on;
    return NULL;
}

int kube_gates_parse(const char *list, struct kube_gates *gates, struct kvs_error *error)
{
    static const char component[] = "kube:";
    struct kube_gates result = *gates;
    struct kvs_view item;

    while (view_next_item(&list, &item)) {
        const char *from = item.data;
        const char *end = from + item.len;
        const char *equals = memchr(from, '=', item.len);
        const char *problem;
        struct kvs_view name;

        if (strncmp(from, component, sizeof component - 1) == 0) {
            from += sizeof component - 1;
        }
        name = view_trim(view_between(from, equals == NULL ? end : equals), " ");
        problem =
            item.len == 0
                ? NULL
                : gate_set(&result, name,
                           view_trim(view_between(equals == NULL ? end : equals + 1, end), " "));
        if (problem != NULL) {
            error->code = KVS_E_INVALID;
            (void)snprintf(error->msg, sizeof error->msg,
                           "invalid --feature-gates: the gate \"%.*s\" %s", (int)name.len,
                           (const char *)name.data, problem);
            return KVS_E_INVALID;
        }
    }
    *gates = result;
    return 0;
}
