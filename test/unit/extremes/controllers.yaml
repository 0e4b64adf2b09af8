# Scenes of test_kube_controllers_extremes.c. In each step, objects are `put`, all `pods` get a status, or a path gets a `patch`;
# then the controllers work for `wait` seconds. At the end, the objects of the resources in `vary` take extreme values.
parts:
  - &containers [{name: c, image: i}]
  - &selector {matchLabels: {app: x}}
  - &template {metadata: {labels: {app: x}}, spec: {containers: *containers}}
  - &once {metadata: {labels: {app: x}}, spec: {restartPolicy: Never, containers: *containers}}
  - &x {name: x, namespace: a}
  - &ready {phase: Running, podIP: 10.0.0.1, conditions: [{type: Ready, status: "True", lastTransitionTime: "2026-01-01T00:00:00Z"}]}
  - &failed
    phase: Failed
    containerStatuses: [{name: c, state: {terminated: {exitCode: 1, finishedAt: "2026-01-01T00:00:00Z"}}}]
  - &update {spec: {template: {metadata: {annotations: {a: b}}}}}
  - &node
    apiVersion: v1
    kind: Node
    metadata: {name: n1, labels: {topology.kubernetes.io/zone: z}}
    status: {allocatable: {cpu: "2"}, conditions: [{type: Ready, status: "True"}]}

scenes:
  - controllers: taint-eviction,node-lifecycle,pod-garbage-collector
    vary: [nodes, pods, leases]
    steps:
      - put:
          - apiVersion: v1
            kind: Node
            metadata: {name: n1}
            spec: {taints: [{key: t, effect: NoExecute, timeAdded: "2026-01-01T00:00:00Z"}]}
            status: {conditions: [{type: Ready, status: "True"}]}
          - {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: n1, namespace: kube-node-lease}, spec: {}}
          - apiVersion: v1
            kind: Pod
            metadata: *x
            spec: {nodeName: n1, containers: *containers, tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 9000}]}

  - controllers: deployment,replicaset
    vary: [deployments, replicasets]
    steps:
      - put: [{apiVersion: apps/v1, kind: Deployment, metadata: *x, spec: {replicas: 2, selector: *selector, template: *template}}]
      - pods: *ready
      - {patch: /apis/apps/v1/namespaces/a/deployments/x, with: *update}

  - controllers: replicaset,disruption
    vary: [replicasets, pods, poddisruptionbudgets]
    steps:
      - put:
          - apiVersion: apps/v1
            kind: ReplicaSet
            metadata: *x
            spec: {minReadySeconds: 1, selector: *selector, template: *template}
          - apiVersion: policy/v1
            kind: PodDisruptionBudget
            metadata: *x
            spec: {selector: *selector, maxUnavailable: 1}
          - {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: twin, namespace: a}, spec: {selector: *selector, template: *template}}
          - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: least, namespace: a}, spec: {selector: *selector, minAvailable: 1}}
      - pods: *ready

  - controllers: statefulset
    vary: [statefulsets, pods, controllerrevisions]
    steps:
      - put:
          - apiVersion: apps/v1
            kind: StatefulSet
            metadata: *x
            spec: {minReadySeconds: 1, ordinals: {start: 0}, selector: *selector, template: *template}
      - pods: *ready
      - {patch: /apis/apps/v1/namespaces/a/statefulsets/x, with: {spec: {updateStrategy: {rollingUpdate: {partition: 1}}}}}
      - {patch: /apis/apps/v1/namespaces/a/statefulsets/x, with: *update}

  - controllers: daemonset
    vary: [daemonsets, pods, controllerrevisions]
    steps:
      - put:
          - *node
          - apiVersion: apps/v1
            kind: DaemonSet
            metadata: *x
            spec: {minReadySeconds: 1, updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}, selector: *selector, template: *template}
      - pods: *ready
      - {patch: /apis/apps/v1/namespaces/a/daemonsets/x, with: *update}

  - controllers: job
    vary: [jobs, pods]
    steps:
      - put:
          - apiVersion: batch/v1
            kind: Job
            metadata: *x
            spec: {manualSelector: true, selector: *selector, template: *once}
      - {pods: *failed, wait: 20}

  - controllers: job
    vary: [jobs, pods]
    steps:
      - put:
          - apiVersion: batch/v1
            kind: Job
            metadata: *x
            spec:
              completionMode: Indexed
              completions: 3
              backoffLimitPerIndex: 2
              successPolicy: {rules: [{succeededCount: 2}]}
              manualSelector: true
              selector: *selector
              template: *once
      - {pods: *failed, wait: 20}

  - controllers: cronjob,ttl-after-finished
    vary: [cronjobs, jobs]
    steps:
      - put:
          - apiVersion: batch/v1
            kind: CronJob
            metadata: *x
            spec: {schedule: "1 * * * *", jobTemplate: {spec: {template: *once}}}
          - apiVersion: batch/v1
            kind: Job
            metadata: {name: done, namespace: a, ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: x, uid: x, controller: true}]}
            spec: {ttlSecondsAfterFinished: 9000, manualSelector: true, selector: *selector, template: *once}
            status:
              startTime: "2026-01-01T00:00:00Z"
              completionTime: "2026-01-01T00:00:00Z"
              conditions: [{type: SuccessCriteriaMet, status: "True"}, {type: Complete, status: "True"}]

  - controllers: resourcequota,endpoints,endpointslice
    vary: [resourcequotas, pods, services, nodes]
    steps:
      - put:
          - *node
          - {apiVersion: v1, kind: ResourceQuota, metadata: *x, spec: {hard: {cpu: "9", pods: "9"}}}
          - apiVersion: v1
            kind: Service
            metadata: {name: x, namespace: a, annotations: {service.kubernetes.io/topology-mode: Auto}}
            spec: {selector: {app: x}, ports: [{port: 80}]}
          - apiVersion: v1
            kind: Pod
            metadata: {name: x, namespace: a, labels: {app: x}, deletionTimestamp: "2026-01-02T00:00:00Z", finalizers: [a.test/b]}
            spec: {nodeName: n1, containers: [{name: c, image: i, resources: {requests: {cpu: "1"}}}]}
            status: *ready

  - controllers: horizontal-pod-autoscaler
    vary: [horizontalpodautoscalers, replicasets]
    steps:
      - put:
          - {apiVersion: apps/v1, kind: ReplicaSet, metadata: *x, spec: {replicas: 2, selector: *selector, template: *template}}
          - apiVersion: autoscaling/v2
            kind: HorizontalPodAutoscaler
            metadata: *x
            spec: {scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: x}, maxReplicas: 5, behavior: {}}

  - controllers: persistentvolume-binder,persistentvolume-expander,persistentvolumeclaim-protection
    vary: [persistentvolumes, persistentvolumeclaims]
    steps:
      - put:
          - apiVersion: v1
            kind: PersistentVolume
            metadata: {name: v}
            spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], nfs: {server: s, path: /}}
          - apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: *x
            spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
