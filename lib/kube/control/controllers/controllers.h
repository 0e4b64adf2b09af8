/* The controllers of a cluster, for control_open. Each is a table and a function over caches: what
 * it does to one object can be read off with control_explain. */
#ifndef KUBE_CONTROLLERS_CONTROLLERS_H
#define KUBE_CONTROLLERS_CONTROLLERS_H

#include "kube/control/runner/control.h"

/* --- workloads -------------------------------------------------------------------------------- */

extern const struct controller controller_replicaset;
extern const struct controller controller_replicationcontroller;
extern const struct controller controller_deployment;
extern const struct controller controller_daemonset;
extern const struct controller controller_statefulset;
extern const struct controller controller_job;
extern const struct controller controller_cronjob;
extern const struct controller controller_ttl_after_finished;
extern const struct controller controller_autoscaler;

/* --- the cluster itself; config.h is their configuration -------------------------------------- */

extern const struct controller controller_service_account;
extern const struct controller controller_token;
extern const struct controller controller_token_cleaner;
extern const struct controller controller_root_ca;
extern const struct controller controller_namespace;
extern const struct controller controller_garbage;
extern const struct controller controller_node_lifecycle;
extern const struct controller controller_taint_eviction;
extern const struct controller controller_node_ipam;
extern const struct controller controller_node_ttl;
extern const struct controller controller_pod_gc;
extern const struct controller controller_endpoints;
extern const struct controller controller_endpoint_slice;
extern const struct controller controller_endpoint_mirror;
extern const struct controller controller_balancer;
extern const struct controller controller_service_cidr;
extern const struct controller controller_disruption;
extern const struct controller controller_quota;
extern const struct controller controller_cluster_role;
extern const struct controller controller_claim_protection;
extern const struct controller controller_volume_protection;
extern const struct controller controller_attributes_protection;
extern const struct controller controller_volume_binder;
extern const struct controller controller_volume_expander;
extern const struct controller controller_attacher;
extern const struct controller controller_ephemeral_volume;
extern const struct controller controller_certificate;
extern const struct controller controller_certificate_approver;
extern const struct controller controller_certificate_cleaner;
extern const struct controller controller_bootstrap_signer;
extern const struct controller controller_bootstrap_cleaner;

#endif
