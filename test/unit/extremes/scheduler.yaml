# Scenes of test_kube_scheduler_extremes.c. Each has one pod without a node, which is placed or `preempts` others.
parts:
  - &status
    allocatable: {cpu: "4", memory: 8Gi, pods: "9", a.test/b: "4"}
    images: [{names: ["i:1"], sizeBytes: 500000000}, {names: ["j:1"], sizeBytes: 500000000}]
  - &n1 {apiVersion: v1, kind: Node, metadata: {name: n1, labels: {zone: a}}, status: *status}
  - &n2 {apiVersion: v1, kind: Node, metadata: {name: n2, labels: {zone: b}}, status: *status}
  - &p {name: p, namespace: default, uid: p, labels: {app: x}}
  - &x {matchLabels: {app: x}}
  - &plain [{name: c, image: i}]
  - &large [{name: c, image: i, resources: {requests: {cpu: "3"}}}]
  - &wish [{weight: 5, podAffinityTerm: {topologyKey: zone, labelSelector: *x}}]

scenes:
  - objects:
      - *n1
      - *n2
      - apiVersion: v1
        kind: Pod
        metadata: {name: there, namespace: default, uid: there, labels: {app: x}}
        spec:
          nodeName: n1
          containers: [{name: c, image: i, resources: {requests: {cpu: "1", memory: 1Gi}}}]
          affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: *wish}}
        status: {containerStatuses: [{name: c, allocatedResources: {cpu: "1"}, resources: {requests: {cpu: "1"}}}]}
      - apiVersion: v1
        kind: Pod
        metadata: *p
        spec:
          overhead: {cpu: 1m}
          runtimeClassName: r
          initContainers: [{name: s, image: "j:1", restartPolicy: Always, resources: {requests: {memory: 1Gi}}}]
          containers: [{name: c, image: "i:1", resources: {requests: {cpu: "1", memory: 1Gi, a.test/b: "1"}, limits: {a.test/b: "1"}}}]
          topologySpreadConstraints:
            - {maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: *x}
            - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: *x}
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, preference: {matchExpressions: [{key: zone, operator: Exists}]}}]
            podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: *wish}

  - preempts: true
    objects:
      - *n1
      - *n2
      - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: b, namespace: default}, spec: {selector: *x}, status: {disruptionsAllowed: 1}}
      - {apiVersion: v1, kind: Pod, metadata: {name: a, namespace: default, uid: a, labels: {app: x}}, spec: {nodeName: n1, containers: *large}}
      - {apiVersion: v1, kind: Pod, metadata: {name: b, namespace: default, uid: b, labels: {app: x}}, spec: {nodeName: n2, containers: *large}}
      - {apiVersion: v1, kind: Pod, metadata: *p, spec: {priority: 9, containers: *large}}

  - objects:
      - *n1
      - *n2
      - {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: d.test}, spec: {storageCapacity: true}}
      - {apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: n1}, spec: {drivers: [{name: d.test, nodeID: n1, allocatable: {count: 4}}]}}
      - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: s}, provisioner: d.test, volumeBindingMode: WaitForFirstConsumer}
      - {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: c, namespace: default}, storageClassName: s, nodeTopology: {}, capacity: 9Gi}
      - apiVersion: v1
        kind: PersistentVolume
        metadata: {name: v}
        spec: {storageClassName: s, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: d.test, volumeHandle: v}}
        status: {phase: Available}
      - apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: a, namespace: default, uid: a}
        spec: &claim {storageClassName: s, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: b, namespace: default, uid: b}, spec: *claim}
      - apiVersion: v1
        kind: Pod
        metadata: *p
        spec: {containers: *plain, volumes: [{name: a, persistentVolumeClaim: {claimName: a}}, {name: b, persistentVolumeClaim: {claimName: b}}]}

  - objects:
      - *n1
      - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: any}, spec: {}}
      - apiVersion: resource.k8s.io/v1
        kind: ResourceSlice
        metadata: {name: s}
        spec:
          driver: d.test
          nodeName: n1
          pool: {name: p, generation: 1, resourceSliceCount: 1}
          devices:
            - {name: whole}
            - name: shared
              allowMultipleAllocations: true
              capacity: {memory: {value: 8Gi, requestPolicy: {default: 1Gi, validRange: {min: 1Gi, step: 1Gi}}}}
      - apiVersion: resource.k8s.io/v1
        kind: ResourceClaim
        metadata: {name: c, namespace: default, uid: c}
        spec:
          devices:
            requests:
              - {name: a, exactly: {deviceClassName: any}}
              - {name: b, firstAvailable: [{name: c, deviceClassName: any, capacity: {requests: {memory: 2Gi}}}]}
      - {apiVersion: v1, kind: Pod, metadata: *p, spec: {containers: *plain, resourceClaims: [{name: c, resourceClaimName: c}]}}
