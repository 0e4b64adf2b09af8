# What may differ between Kubernetes and ours.
#   lines      regular expressions for whole lines of the test's report
#   scenarios  patterns of names; default: all
#   versions   of Kubernetes; default: all
#   sometimes  true if it depends on timing. Any other entry that a full run does not need fails the test.

- reason: Kubernetes 1.32 finds a sidecar's named port for Endpoints only. We find it for EndpointSlices, too.
  scenarios: [endpoints_named_port_of_a_sidecar]
  versions: ['1.32']
  lines: ['EndpointSlice/web-\* ports: real null, ours \[\{"name": "a", "port": 15001, "protocol": "TCP"\}\]']

- reason: The same warning in our own words.
  scenarios: [statefulset_foreign_claim]
  lines: ['only (real|ours): event StatefulSet/db Warning ConflictingController: .*']

- reason: The same warning in our own words.
  scenarios: [budget_of_unmanaged_pods]
  lines: ['only (real|ours): event PodDisruptionBudget/b Warning UnmanagedPods: .*']

- reason: We also say why the pod is deleted.
  scenarios: [statefulset_replaces_a_failed_pod]
  lines: ['only ours: event StatefulSet/db Warning RecreatingFailedPod: .*']

- reason: We attach volumes to every node; Kubernetes only to those with the annotation controller-managed-attach-detach.
  scenarios: [claim_waits_for_its_first_consumer, claim_and_volume_protection, pods_are_told_about_their_volume]
  lines: ['only ours: VolumeAttachment/csi-HASH']

- reason: Our API server serves metrics.k8s.io itself, and has no figures of played nodes. Kubernetes lacks that API here.
  scenarios: [autoscaler_min_replicas, autoscaler_max_replicas_of_a_custom_resource]
  lines:
  - 'only (real|ours): event \S+ Warning Failed\w+: .*unable to get metrics for resource cpu: .*'
  - '\S+ status.conditions.ScalingActive.message: real .*unable to fetch metrics.*, ours .*no metrics returned.*'

- reason: Kubernetes reports an empty entry for a metric that it could not get. We keep the last figures.
  scenarios: [autoscaler_min_replicas, autoscaler_max_replicas_of_a_custom_resource]
  lines: ['\S+ status.currentMetrics: real \[\{"type": ""\}\], ours null']

- reason: With a history limit of 0, Kubernetes deletes a finished job before it reports it, and may then miss it.
  scenarios: ['cronjob_*_history_limit']
  lines: ['only ours: event CronJob/c Normal SawCompletedJob: .*', 'only real: event CronJob/c Normal MissingJob: .*']

- reason: A change to Retain also reaches claims that have no pod. Kubernetes would delete those with the set.
  scenarios: [statefulset_retention_of_claims_without_a_pod]
  lines: ['PersistentVolumeClaim/d-db-1 metadata.ownerReferences: real .*uid of db .*, ours null']

- reason: A claim is kept if its ordinal is wanted again before its pod has gone. Kubernetes deletes it with the pod.
  scenarios: [statefulset_grows_again_while_a_pod_terminates]
  lines:
  - 'PersistentVolumeClaim/d-db-1 metadata.ownerReferences: real .*uid of db-1 .*, ours null'
  - 'only ours: event StatefulSet/db Normal SuccessfulUpdate: [uU]pdate Pod db-1 .*'

- reason: A new budget may be seen before its pods, which come by another watch.
  scenarios: ['budget_*']
  sometimes: true
  lines: ['only ours: event PodDisruptionBudget/\w+ Normal NoPods: .*']

- reason: While a namespace waits for its pods, its conditions say so. Kubernetes reports that all content has been removed.
  scenarios: [namespace_deletes_pods_first]
  lines: ['Namespace/NS status.conditions.NamespaceContentRemaining.*']

- reason: Kubernetes' plugin for devices also comments on pods that have no claims, at times with an internal error.
  scenarios: [unschedulable_pods_are_told_why, pods_are_told_about_their_volume]
  versions: ['1.34', '1.35', '1.36']
  lines:
  - '\S+ status.conditions.PodScheduled.message: real (.*) no new claims to deallocate,(.*), ours \1\2'
  - 'Pod/claim status.conditions.PodScheduled.message: real (.*) not found", ours \1 preemption: .*'
  - 'only (real|ours): event \S+ Warning FailedScheduling: .*'

- reason: Kubernetes may try a pod once more while it is being deleted.
  scenarios: [schedule_on_the_place_of_a_deleted_nominee, schedule_by_preemption]
  sometimes: true
  lines: ['only real: event Pod/\S+ Warning FailedScheduling: skip schedule deleting pod: .*']
