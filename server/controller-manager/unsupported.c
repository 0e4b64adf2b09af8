/* Upstream's flags that have no effect here, or are refused. The value in a row is what this
 * program does anyway: it is accepted in silence. */
#include "unsupported.h"

#define IN_CLOUD    "it is a setting of cloud-controller-manager"
#define NO_WORKERS  "controllers do not use worker pools"
#define NO_RESYNC   "controllers react to changes and do not resync periodically"
#define NO_RECYCLER "volumes are not recycled"

static const struct flag ignored[] = {
    {"Accepted without effect", "service-account-private-key-file", FLAG_NO_EFFECT, NULL, "",
     "the API server signs the tokens of Secrets, with its --service-account-signing-key-file"},
    {NULL, "cluster-name", FLAG_NO_EFFECT, NULL, "kubernetes", IN_CLOUD},
    {NULL, "configure-cloud-routes", FLAG_NO_EFFECT_BOOL, NULL, "false", IN_CLOUD},
    {NULL, "route-reconciliation-period", FLAG_NO_EFFECT, NULL, "", IN_CLOUD},
    {NULL, "concurrent-service-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-deployment-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-statefulset-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-daemonset-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-endpoint-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-service-endpoint-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "mirroring-concurrent-service-endpoint-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-ephemeralvolume-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-gc-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-horizontal-pod-autoscaler-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-job-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-cron-job-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-namespace-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-replicaset-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-rc-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-resource-quota-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-serviceaccount-token-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-device-taint-eviction-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-disruption-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-resourceclaim-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-ttl-after-finished-syncs", FLAG_NO_EFFECT, NULL, "", NO_WORKERS},
    {NULL, "concurrent-validating-admission-policy-status-syncs", FLAG_NO_EFFECT, NULL, "",
     NO_WORKERS},
    {NULL, "controller-start-interval", FLAG_NO_EFFECT, NULL, "0s", "controllers start together"},
    {NULL, "min-resync-period", FLAG_NO_EFFECT, NULL, "", NO_RESYNC},
    {NULL, "namespace-sync-period", FLAG_NO_EFFECT, NULL, "", NO_RESYNC},
    {NULL, "resource-quota-sync-period", FLAG_NO_EFFECT, NULL, "", NO_RESYNC},
    {NULL, "pvclaimbinder-sync-period", FLAG_NO_EFFECT, NULL, "", NO_RESYNC},
    {NULL, "attach-detach-reconcile-sync-period", FLAG_NO_EFFECT, NULL, "", NO_RESYNC},
    {NULL, "disable-attach-detach-reconcile-sync", FLAG_NO_EFFECT_BOOL, NULL, "", NO_RESYNC},
    {NULL, "endpoint-updates-batch-period", FLAG_NO_EFFECT, NULL, "0s", "updates are not delayed"},
    {NULL, "endpointslice-updates-batch-period", FLAG_NO_EFFECT, NULL, "0s",
     "updates are not delayed"},
    {NULL, "mirroring-endpointslice-updates-batch-period", FLAG_NO_EFFECT, NULL, "0s",
     "updates are not delayed"},
    {NULL, "flex-volume-plugin-dir", FLAG_NO_EFFECT, NULL, "",
     "FlexVolume drivers that attach are not supported"},
    {NULL, "pv-recycler-increment-timeout-nfs", FLAG_NO_EFFECT, NULL, "", NO_RECYCLER},
    {NULL, "pv-recycler-minimum-timeout-hostpath", FLAG_NO_EFFECT, NULL, "", NO_RECYCLER},
    {NULL, "pv-recycler-minimum-timeout-nfs", FLAG_NO_EFFECT, NULL, "", NO_RECYCLER},
    {NULL, "pv-recycler-timeout-increment-hostpath", FLAG_NO_EFFECT, NULL, "", NO_RECYCLER},
};

static const struct flag refused[] = {
    {NULL, "cloud-config", FLAG_REFUSED, NULL, "", IN_CLOUD},
    {NULL, "external-cloud-volume-plugin", FLAG_REFUSED, NULL, "", IN_CLOUD},
    {NULL, "cidr-allocator-type", FLAG_REFUSED, NULL, "RangeAllocator", "use RangeAllocator"},
    {NULL, "disable-force-detach-on-timeout", FLAG_REFUSED_BOOL, NULL, "false",
     "volumes are always detached from nodes that stay unready"},
    {NULL, "enable-dynamic-provisioning", FLAG_REFUSED_BOOL, NULL, "true",
     "claims are always left to the provisioner of their StorageClass"},
    {NULL, "enable-hostpath-provisioner", FLAG_REFUSED_BOOL, NULL, "false",
     "use an external provisioner"},
    {NULL, "enable-garbage-collector", FLAG_REFUSED_BOOL, NULL, "true",
     "use --controllers=*,-garbage-collector"},
    {NULL, "enable-leader-migration", FLAG_REFUSED_BOOL, NULL, "false",
     "there are no cloud controllers to migrate"},
    {NULL, "leader-migration-config", FLAG_REFUSED, NULL, "",
     "there are no cloud controllers to migrate"},
    {NULL, "max-endpoints-per-slice", FLAG_REFUSED, NULL, "100", "a slice has up to 100 endpoints"},
    {NULL, "mirroring-max-endpoints-per-subset", FLAG_REFUSED, NULL, "1000",
     "up to 1000 addresses of a subset are mirrored"},
    {NULL, "pv-recycler-pod-template-filepath-hostpath", FLAG_REFUSED, NULL, "", NO_RECYCLER},
    {NULL, "pv-recycler-pod-template-filepath-nfs", FLAG_REFUSED, NULL, "", NO_RECYCLER},
};

void unsupported_add_flags(struct flag_table *table)
{
    flag_table_add(table, ignored, ARRAY_LEN(ignored));
    flag_table_add(table, refused, ARRAY_LEN(refused));
}
