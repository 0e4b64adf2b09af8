/* Inside of the strategies: each file serves some kinds, strategy.c has the table of them. */
#ifndef KUBE_STRATEGY_INT_H
#define KUBE_STRATEGY_INT_H

#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/json.h"
#include "kube/object/kinds/strategy.h"

/* ---- kinds ---- */

typedef void strategy_edit_fn(struct kube_edit *e, yyjson_mut_val *object);
typedef void strategy_carry_fn(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old);
typedef void strategy_check_fn(const struct kube_change *change,
                               yyjson_mut_val *object,
                               struct kube_errors *errors);
typedef void strategy_check_update_fn(const struct kube_change *change,
                                      yyjson_mut_val *object,
                                      yyjson_mut_val *old,
                                      struct kube_errors *errors);

/* What a client should know though the object is valid (warn.h). */
typedef void
strategy_warn_fn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

/* A row of the table; what a kind has nothing for is NULL. */
struct kube_strategy {
    strategy_edit_fn *defaults;
    strategy_edit_fn *prepare_create;
    strategy_carry_fn *prepare_update;
    strategy_check_fn *validate;
    strategy_check_update_fn *validate_update; /* besides `validate` of the new object */
    strategy_warn_fn *warn;
};

/* Never NULL. */
const struct kube_strategy *kube_strategy_of(const struct kube_resource *r);

strategy_edit_fn pod_default, pod_prepare_create;
strategy_carry_fn pod_prepare_update;
strategy_check_fn pod_validate;
strategy_check_update_fn pod_validate_update;

strategy_edit_fn daemonset_prepare_create;
strategy_carry_fn daemonset_prepare_update;
strategy_edit_fn deployment_default, replicaset_default, controller_default, daemonset_default,
    statefulset_default, job_default, job_prepare_create, cronjob_default, pod_template_default;
strategy_check_fn deployment_validate, replicaset_validate, controller_validate, daemonset_validate,
    statefulset_validate, job_validate, cronjob_validate, pod_template_validate, revision_validate;
strategy_check_update_fn deployment_validate_update, replicaset_validate_update,
    daemonset_validate_update, statefulset_validate_update, job_validate_update,
    revision_validate_update;

strategy_warn_fn pod_warn, pod_template_warn, replicas_warn, daemonset_warn, statefulset_warn,
    job_warn, cronjob_warn;

strategy_edit_fn service_default, endpoints_default, endpointslice_default, ingress_class_default,
    network_policy_default, service_prepare_create, endpointslice_prepare_create;
strategy_carry_fn service_prepare_update, endpointslice_prepare_update;
strategy_check_fn service_validate, endpoints_validate, endpointslice_validate, ingress_validate,
    ingress_class_validate, network_policy_validate;
strategy_check_update_fn service_validate_update, endpointslice_validate_update,
    ingress_class_validate_update;

strategy_edit_fn secret_default, namespace_default, namespace_prepare_create, node_default,
    limit_range_default, limit_range_prepare_create;
strategy_edit_fn node_prepare_create, service_account_prepare_create;
strategy_carry_fn namespace_prepare_update, node_prepare_update, service_account_prepare_update;
strategy_check_fn config_map_validate, secret_validate, namespace_validate, node_validate,
    limit_range_validate, quota_validate;
strategy_check_update_fn config_map_validate_update, secret_validate_update, node_validate_update,
    quota_validate_update;

strategy_edit_fn api_service_default, api_service_prepare_create;
strategy_check_fn api_service_validate;

strategy_carry_fn definition_prepare_update;
strategy_check_fn definition_validate;

strategy_edit_fn volume_default, volume_prepare_create, claim_default, claim_prepare_create,
    storage_class_default, csi_driver_default;
strategy_carry_fn claim_prepare_update, volume_prepare_update;
strategy_check_fn volume_validate, claim_validate, storage_class_validate, csi_driver_validate,
    csi_node_validate, storage_capacity_validate, attachment_validate;
strategy_check_update_fn volume_validate_update, claim_validate_update,
    storage_class_validate_update, csi_driver_validate_update, csi_node_validate_update,
    storage_capacity_validate_update, attachment_validate_update;

strategy_edit_fn autoscaler_default, role_binding_default, priority_class_default, webhooks_default,
    autoscaler_prepare_create, admission_policy_default, admission_binding_default;
strategy_carry_fn autoscaler_prepare_update;
strategy_check_fn autoscaler_validate, role_validate, cluster_role_validate, role_binding_validate,
    priority_class_validate, disruption_budget_validate, lease_validate, webhooks_validate,
    event_validate, runtime_class_validate, admission_policy_validate, admission_binding_validate;
strategy_check_update_fn role_binding_validate_update, priority_class_validate_update,
    runtime_class_validate_update, event_validate_update;

strategy_edit_fn flow_schema_default, priority_level_default;
strategy_check_fn flow_schema_validate, priority_level_validate;

strategy_carry_fn certificate_prepare_update;
strategy_check_fn certificate_validate;
strategy_check_update_fn certificate_validate_update;

strategy_warn_fn definition_warn;
strategy_warn_fn service_warn, ingress_warn, endpointslice_warn, volume_warn, claim_warn,
    storage_class_warn, node_warn, runtime_class_warn, service_account_warn, secret_warn,
    storage_capacity_warn, quota_warn;

/* ---- parts that several kinds have ---- */

/* `is_pod`: what a pod has and a template has not. */
void pod_spec_default(struct kube_edit *e, yyjson_mut_val *spec, bool is_pod);
void claim_spec_default(struct kube_edit *e, yyjson_mut_val *spec);
void container_default(struct kube_edit *e, yyjson_mut_val *container);
void pod_volume_default(struct kube_edit *e, yyjson_mut_val *volume);

#endif
