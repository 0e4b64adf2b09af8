#include "kube/object/kinds/strategy.h"

#include "base/assert.h"
#include "base/attr.h"
#include "kube/object/codec/decode.h"
#include "kube/object/custom/custom.h"
#include "kube/object/custom/definition.h"
#include "kube/object/kinds/extensions/custom_object.h"
#include "kube/object/kinds/devices/device.h"
#include "kube/object/kinds/network/service_cidr.h"
#include "kube/object/kinds/policy/admission_scope.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/kinds/storage/migration.h"
#include "kube/object/kinds/storage/volume.h"

static const struct kube_strategy strategies[KUBE_RES_COUNT] = {
    [KUBE_RES_POD] = {pod_default, pod_prepare_create, pod_prepare_update, pod_validate,
                      pod_validate_update, pod_warn},
    [KUBE_RES_POD_TEMPLATE] = {pod_template_default, NULL, NULL, pod_template_validate, NULL,
                               pod_template_warn},
    [KUBE_RES_DEPLOYMENT] = {deployment_default, NULL, NULL, deployment_validate,
                             deployment_validate_update, replicas_warn},
    [KUBE_RES_REPLICA_SET] = {replicaset_default, NULL, NULL, replicaset_validate,
                              replicaset_validate_update, replicas_warn},
    [KUBE_RES_REPLICATION_CONTROLLER] = {controller_default, NULL, NULL, controller_validate, NULL,
                                         replicas_warn},
    [KUBE_RES_DAEMON_SET] = {daemonset_default, daemonset_prepare_create, daemonset_prepare_update,
                             daemonset_validate, daemonset_validate_update, daemonset_warn},
    [KUBE_RES_STATEFUL_SET] = {statefulset_default, NULL, NULL, statefulset_validate,
                               statefulset_validate_update, statefulset_warn},
    [KUBE_RES_CONTROLLER_REVISION] = {NULL, NULL, NULL, revision_validate, revision_validate_update,
                                      NULL},
    [KUBE_RES_JOB] = {job_default, job_prepare_create, NULL, job_validate, job_validate_update,
                      job_warn},
    [KUBE_RES_CRON_JOB] = {cronjob_default, NULL, NULL, cronjob_validate, NULL, cronjob_warn},
    [KUBE_RES_SERVICE] = {service_default, service_prepare_create, service_prepare_update,
                          service_validate, service_validate_update, service_warn},
    [KUBE_RES_ENDPOINTS] = {endpoints_default, NULL, NULL, endpoints_validate, NULL, NULL},
    [KUBE_RES_ENDPOINT_SLICE] = {endpointslice_default, endpointslice_prepare_create,
                                 endpointslice_prepare_update, endpointslice_validate,
                                 endpointslice_validate_update, endpointslice_warn},
    [KUBE_RES_INGRESS] = {NULL, NULL, NULL, ingress_validate, NULL, ingress_warn},
    [KUBE_RES_INGRESS_CLASS] = {ingress_class_default, NULL, NULL, ingress_class_validate,
                                ingress_class_validate_update, NULL},
    [KUBE_RES_NETWORK_POLICY] = {network_policy_default, NULL, NULL, network_policy_validate, NULL,
                                 NULL},
    [KUBE_RES_SERVICE_CIDR] = {.validate = service_cidr_validate},
    [KUBE_RES_IP_ADDRESS] = {.validate = ip_address_validate},
    [KUBE_RES_CONFIG_MAP] = {NULL, NULL, NULL, config_map_validate, config_map_validate_update,
                             NULL},
    [KUBE_RES_SECRET] = {secret_default, NULL, NULL, secret_validate, secret_validate_update,
                         secret_warn},
    [KUBE_RES_NAMESPACE] = {namespace_default, namespace_prepare_create, namespace_prepare_update,
                            namespace_validate, NULL, NULL},
    [KUBE_RES_NODE] = {node_default, node_prepare_create, node_prepare_update, node_validate,
                       node_validate_update, node_warn},
    [KUBE_RES_LIMIT_RANGE] = {limit_range_default, limit_range_prepare_create, NULL,
                              limit_range_validate, NULL, NULL},
    [KUBE_RES_RESOURCE_QUOTA] = {NULL, NULL, NULL, quota_validate, quota_validate_update,
                                 quota_warn},
    [KUBE_RES_PERSISTENT_VOLUME] = {volume_default, volume_prepare_create, volume_prepare_update,
                                    volume_validate, volume_validate_update, volume_warn},
    [KUBE_RES_PERSISTENT_VOLUME_CLAIM] = {claim_default, claim_prepare_create, claim_prepare_update,
                                          claim_validate, claim_validate_update, claim_warn},
    [KUBE_RES_STORAGE_CLASS] = {storage_class_default, NULL, NULL, storage_class_validate,
                                storage_class_validate_update, storage_class_warn},
    [KUBE_RES_VOLUME_ATTRIBUTES_CLASS] = {.validate = attributes_class_validate},
    [KUBE_RES_STORAGE_VERSION_MIGRATION] = {.validate = migration_validate},
    [KUBE_RES_CSI_DRIVER] = {csi_driver_default, NULL, NULL, csi_driver_validate,
                             csi_driver_validate_update, csi_driver_warn},
    [KUBE_RES_CSI_NODE] = {NULL, NULL, NULL, csi_node_validate, csi_node_validate_update, NULL},
    [KUBE_RES_CSI_STORAGE_CAPACITY] = {NULL, NULL, NULL, storage_capacity_validate,
                                       storage_capacity_validate_update, storage_capacity_warn},
    [KUBE_RES_VOLUME_ATTACHMENT] = {NULL, NULL, NULL, attachment_validate,
                                    attachment_validate_update, NULL},
    [KUBE_RES_HORIZONTAL_POD_AUTOSCALER] = {autoscaler_default, autoscaler_prepare_create,
                                            autoscaler_prepare_update, autoscaler_validate, NULL,
                                            NULL},
    [KUBE_RES_ROLE] = {NULL, NULL, NULL, role_validate, NULL, NULL},
    [KUBE_RES_CLUSTER_ROLE] = {NULL, NULL, NULL, cluster_role_validate, NULL, NULL},
    [KUBE_RES_ROLE_BINDING] = {role_binding_default, NULL, NULL, role_binding_validate,
                               role_binding_validate_update, NULL},
    [KUBE_RES_CLUSTER_ROLE_BINDING] = {role_binding_default, NULL, NULL, role_binding_validate,
                                       role_binding_validate_update, NULL},
    [KUBE_RES_PRIORITY_CLASS] = {priority_class_default, NULL, NULL, priority_class_validate,
                                 priority_class_validate_update, NULL},
    [KUBE_RES_POD_DISRUPTION_BUDGET] = {NULL, NULL, NULL, disruption_budget_validate, NULL, NULL},
    [KUBE_RES_CLUSTER_TRUST_BUNDLE] = {.validate = trust_bundle_validate},
    [KUBE_RES_POD_CERTIFICATE_REQUEST] = {.defaults = pod_certificate_default,
                                          .validate = pod_certificate_validate},
    [KUBE_RES_CERTIFICATE_SIGNING_REQUEST] = {NULL, NULL, certificate_prepare_update,
                                              certificate_validate, certificate_validate_update,
                                              NULL},
    [KUBE_RES_DEVICE_CLASS] = {NULL, NULL, NULL, device_class_validate, NULL, NULL},
    [KUBE_RES_RESOURCE_CLAIM] = {device_claim_default, NULL, device_claim_prepare_update,
                                 device_claim_validate, NULL, NULL},
    [KUBE_RES_RESOURCE_CLAIM_TEMPLATE] = {device_template_default, NULL, NULL,
                                          device_template_validate, NULL, NULL},
    [KUBE_RES_RESOURCE_SLICE] = {NULL, device_slice_prepare, device_slice_prepare_update,
                                 device_slice_validate, NULL, device_slice_warn},
    [KUBE_RES_DEVICE_TAINT_RULE] = {NULL, device_rule_prepare, device_rule_prepare_update,
                                    device_rule_validate, NULL, NULL},
    [KUBE_RES_LEASE] = {NULL, NULL, NULL, lease_validate, NULL, NULL},
    [KUBE_RES_EVENT] = {NULL, NULL, NULL, event_validate, event_validate_update, NULL},
    [KUBE_RES_RUNTIME_CLASS] = {NULL, NULL, NULL, runtime_class_validate,
                                runtime_class_validate_update, runtime_class_warn},
    [KUBE_RES_VALIDATING_ADMISSION_POLICY] = {admission_policy_default, NULL, NULL,
                                              admission_policy_validate, NULL, admission_warn},
    [KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING] = {admission_binding_default, NULL, NULL,
                                                      admission_binding_validate, NULL,
                                                      admission_warn},
    [KUBE_RES_MUTATING_ADMISSION_POLICY] = {admission_policy_default, NULL, NULL,
                                            admission_policy_validate, NULL, admission_warn},
    [KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING] = {admission_binding_default, NULL, NULL,
                                                    admission_binding_validate, NULL,
                                                    admission_warn},
    [KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION] = {webhooks_default, NULL, NULL, webhooks_validate,
                                                 NULL, admission_warn},
    [KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION] = {webhooks_default, NULL, NULL, webhooks_validate,
                                                   NULL, admission_warn},
    [KUBE_RES_FLOW_SCHEMA] = {flow_schema_default, NULL, NULL, flow_schema_validate, NULL, NULL},
    [KUBE_RES_PRIORITY_LEVEL_CONFIGURATION] = {priority_level_default, NULL, NULL,
                                               priority_level_validate, NULL, NULL},
    [KUBE_RES_SERVICE_ACCOUNT] = {NULL, service_account_prepare_create,
                                  service_account_prepare_update, NULL, NULL, service_account_warn},
    [KUBE_RES_API_SERVICE] = {api_service_default, api_service_prepare_create, NULL,
                              api_service_validate, NULL, NULL},
    [KUBE_RES_CUSTOM_RESOURCE_DEFINITION] = {kube_definition_default, kube_definition_prepare,
                                             definition_prepare_update, definition_validate, NULL,
                                             definition_warn},
};

const struct kube_strategy *kube_strategy_of(const struct kube_resource *r)
{
    return &strategies[r->id];
}

static struct kube_edit edit_begin(const struct kube_change *change)
{
    return (struct kube_edit){.doc = change->doc, .change = change};
}

static int strategy_default_custom(const struct kube_change *change, yyjson_mut_val *object)
{
    const struct kube_structural *schema;
    int err = kube_custom_schema(kube_defined_of(change->resource), &schema);

    return err != 0 ? err : kube_structural_default(schema, change->doc, object);
}

static void strategy_validate_custom(const struct kube_change *change,
                                     yyjson_mut_val *object,
                                     yyjson_mut_val *old,
                                     struct kube_errors *errors)
{
    const struct kube_structural *schema;

    if (kube_custom_schema(kube_defined_of(change->resource), &schema) != 0) {
        errors->failed = true;
        return;
    }
    if (change->sub == KUBE_SUB_STATUS) {
        kube_structural_validate_status(schema, object, old, kube_gates_minor(change->gates),
                                        errors);
    } else {
        kube_structural_validate(schema, object, old, kube_gates_minor(change->gates), errors);
    }
    custom_object_check_scale(change, object, old, errors);
}

int kube_strategy_default(const struct kube_change *change, yyjson_mut_val *object)
{
    const struct kube_resource *r = change->resource;
    const struct kube_strategy *strategy = kube_strategy_of(r);
    const struct kube_kind *kind =
        r->custom != NULL
            ? NULL
            : kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
    struct kube_edit e = edit_begin(change);
    int err;

    if (r->custom != NULL) {
        return strategy_default_custom(change, object);
    }
    if (strategy->defaults != NULL) {
        strategy->defaults(&e, object);
    }
    if (e.failed) {
        return KVS_E_NOMEM;
    }
    if (kind == NULL) {
        return 0;
    }
    err = kube_default(change->doc, kube_kind_message(kind), object);
    return err == KVS_E_TOO_LONG ? 0 : err; /* Decoding refuses what nests deeper. */
}

int kube_strategy_prepare_create(const struct kube_change *change, yyjson_mut_val *object)
{
    const struct kube_strategy *strategy = kube_strategy_of(change->resource);
    struct kube_edit e = edit_begin(change);

    if (strategy->prepare_create != NULL) {
        strategy->prepare_create(&e, object);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

int kube_strategy_prepare_update(const struct kube_change *change,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old)
{
    const struct kube_strategy *strategy = kube_strategy_of(change->resource);
    struct kube_edit e = edit_begin(change);

    if (strategy->prepare_update != NULL) {
        strategy->prepare_update(&e, object, old);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

void kube_strategy_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors)
{
    const struct kube_strategy *strategy = kube_strategy_of(change->resource);

    if (change->resource->custom != NULL) {
        strategy_validate_custom(change, object, NULL, errors);
    }
    if (strategy->validate != NULL) {
        strategy->validate(change, object, errors);
    }
    if (admission_is_configuration(change->resource)) {
        admission_check_name(change, object, errors);
    }
}

/* A change of the status leaves the rest as it is, and that was valid when it was stored. */
void kube_strategy_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors)
{
    const struct kube_strategy *strategy = kube_strategy_of(change->resource);
    struct kube_change with_old = *change;

    if (change->resource->custom != NULL) {
        strategy_validate_custom(change, object, old, errors); /* its status, too */
    }
    if (change->resource->id == KUBE_RES_OTHER) {
        return;
    }
    with_old.old = old;
    if (change->sub == KUBE_SUB_STATUS) {
        status_validate(&with_old, object, errors);
        return;
    }
    if (strategy->validate != NULL) {
        strategy->validate(&with_old, object, errors);
    }
    if (strategy->validate_update != NULL) {
        strategy->validate_update(&with_old, object, old, errors);
    }
}

void kube_strategy_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    const struct kube_strategy *strategy = kube_strategy_of(change->resource);

    if (change->resource->custom != NULL && change->sub == KUBE_SUB_NONE) {
        custom_object_warn(change, object, out);
    }
    if (strategy->warn != NULL && change->sub == KUBE_SUB_NONE) {
        strategy->warn(change, object, out);
    }
}
