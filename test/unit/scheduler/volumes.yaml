# Claims that pods wait for, and volumes that are somewhere.
nodes:
  - {name: a, labels: {zone: z1}}
  - {name: b, labels: {zone: z2}}
cases:
  - {case: no such claim, pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}, message: "0/2 nodes are available: persistentvolumeclaim \"data\" not found. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."}
  - case: an unbound claim
    objects: [{kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {storageClassName: fast}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    message: "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."
  - case: a claim of another namespace
    objects: [{kind: PersistentVolumeClaim, metadata: {name: data, namespace: other}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: persistentvolumeclaim "data" not found
  - case: a claim on its way out
    objects: [{kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, deletionTimestamp: "2026-01-01T00:00:00Z"}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: persistentvolumeclaim "data" is being deleted
  - case: a claim that has lost its volume
    objects: [{kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: pv}, status: {phase: Lost}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: persistentvolumeclaim "data" bound to non-existent persistentvolume "pv"
  - case: a bound claim
    objects: [{kind: PersistentVolume, metadata: {name: pv}, spec: {}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a, b]
  - case: a volume in one zone
    objects: [{kind: PersistentVolume, metadata: {name: pv}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
  - case: two volumes in two zones
    objects: [{kind: PersistentVolume, metadata: {name: pv}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: pv}, status: {phase: Bound}}, {kind: PersistentVolume, metadata: {name: pv1}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}}, {kind: PersistentVolumeClaim, metadata: {name: logs, namespace: default}, spec: {volumeName: pv1}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}, {name: w, persistentVolumeClaim: {claimName: logs}}]}}
    message: "0/2 nodes are available: 2 node(s) didn't match PersistentVolume's node affinity. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."
  - case: a bound claim whose volume has gone
    objects: [{kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: persistentvolume "pv" not found
  - case: a claim that waits for its first pod
    objects: [{kind: StorageClass, metadata: {name: local}, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {storageClassName: local}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) didn't find available persistent volumes to bind
  - case: an ephemeral volume
    objects: [{kind: PersistentVolume, metadata: {name: pv}, spec: {}}, {kind: PersistentVolumeClaim, metadata: {name: pod-v, namespace: default, ownerReferences: [{uid: uid, controller: true}]}, spec: {volumeName: pv}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {}}}}]}}
    best: [a, b]
  - {case: volumes of other kinds, pod: {spec: {volumes: [{name: v, emptyDir: {}}, {name: w, configMap: {name: x}}]}}, best: [a, b]}
  - case: a volume for it on one node
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data=pv"
  - case: the smallest volume that each node has
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: big}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 5Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: small}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 2Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a]
    claims: "data=small"
  - case: volumes for it that any node reaches
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a, b]
    claims: "data=pv"
  - case: a volume that is too small
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) didn't find available persistent volumes to bind
  - case: a volume that is another claim's
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, claimRef: {namespace: default, name: other, uid: u-other}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) didn't find available persistent volumes to bind
  - case: a volume that is meant for the claim
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: any}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: mine}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 9Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}, claimRef: {namespace: default, name: data}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data=mine"
  - case: a volume by labels
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: red, labels: {color: red}}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, selector: {matchLabels: {color: red}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data=red"
  - case: two claims that need a volume each
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: p1}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: p2}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: p3}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}, {kind: PersistentVolumeClaim, metadata: {name: logs, namespace: default, uid: u-logs}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}, {name: w, persistentVolumeClaim: {claimName: logs}}]}}
    best: [b]
    claims: "data=p2 logs=p3"
  - case: the small claim leaves the large volume to the large one
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: p1}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolume, metadata: {name: p2}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 5Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}, status: {phase: Pending}}, {kind: PersistentVolumeClaim, metadata: {name: logs, namespace: default, uid: u-logs}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}, {name: w, persistentVolumeClaim: {claimName: logs}}]}}
    best: [a]
    claims: "logs=p1 data=p2"
  - case: a volume that is to be made
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a, b]
    claims: "data="
  - case: a volume that is there is taken before one is made
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}]}}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {selector: {zone: z1}, spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a]
    claims: "data=pv"
  - case: a class whose volumes are made in some places
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer, allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [z2, z3]}]}]}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data="
  - case: all labels of a topology have to be there
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer, allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [z1]}, {key: disk, values: [ssd]}]}]}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) didn't find available persistent volumes to bind
  - case: a claim whose volume is being made for a node
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data, annotations: {volume.kubernetes.io/selected-node: b}}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data="
  - case: a claim whose volume is being made for a node that has gone
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data, annotations: {volume.kubernetes.io/selected-node: c}}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) didn't find available persistent volumes to bind
  - case: a claim that waits and asks for a volume by name
    objects: [{kind: StorageClass, metadata: {name: local}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}, status: {phase: Available}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: pv}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: pod has unbound immediate PersistentVolumeClaims
  - case: one claim is bound and one is not
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolume, metadata: {name: pv}, spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [z2]}]}]}}}, status: {phase: Bound}}, {kind: PersistentVolumeClaim, metadata: {name: logs, namespace: default}, spec: {volumeName: pv}, status: {phase: Bound}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}, {name: w, persistentVolumeClaim: {claimName: logs}}]}}
    best: [b]
    claims: "data="
  - case: a node that can attach no more volumes
    objects: [{kind: CSINode, metadata: {name: a}, spec: {drivers: [{name: d, allocatable: {count: 1}}]}}, {kind: PersistentVolume, metadata: {name: p1}, spec: {csi: {driver: d, volumeHandle: p1}}}, {kind: PersistentVolume, metadata: {name: p2}, spec: {csi: {driver: d, volumeHandle: p2}}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: p1}, status: {phase: Bound}}, {kind: PersistentVolumeClaim, metadata: {name: other, namespace: default}, spec: {volumeName: p2}, status: {phase: Bound}}, {kind: Pod, metadata: {name: there, namespace: default, uid: u-there}, spec: {nodeName: a, containers: [{name: c}], volumes: [{name: v, persistentVolumeClaim: {claimName: other}}]}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
  - case: a volume that is attached already counts once
    objects: [{kind: CSINode, metadata: {name: a}, spec: {drivers: [{name: d, allocatable: {count: 1}}]}}, {kind: CSINode, metadata: {name: b}, spec: {drivers: [{name: d, allocatable: {count: 0}}]}}, {kind: PersistentVolume, metadata: {name: p1}, spec: {csi: {driver: d, volumeHandle: p1}}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: p1}, status: {phase: Bound}}, {kind: Pod, metadata: {name: there, namespace: default, uid: u-there}, spec: {nodeName: a, containers: [{name: c}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a]
  - case: no node can attach another volume
    objects: [{kind: CSINode, metadata: {name: a}, spec: {drivers: [{name: d, allocatable: {count: 0}}]}}, {kind: CSINode, metadata: {name: b}, spec: {drivers: [{name: d, allocatable: {count: 0}}]}}, {kind: PersistentVolume, metadata: {name: p1}, spec: {csi: {driver: d, volumeHandle: p1}}}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default}, spec: {volumeName: p1}, status: {phase: Bound}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) exceed max volume count
  - case: a volume that is to be made counts, too
    objects: [{kind: CSINode, metadata: {name: a}, spec: {drivers: [{name: d, allocatable: {count: 0}}]}}, {kind: StorageClass, metadata: {name: disks}, provisioner: d, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, status: {phase: Pending}}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data="
  - case: room for a new volume in one zone
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: d, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, status: {phase: Pending}}, {kind: CSIDriver, metadata: {name: d}, spec: {storageCapacity: true}}, {kind: CSIStorageCapacity, metadata: {name: c1, namespace: default}, storageClassName: disks, nodeTopology: {matchLabels: {zone: z1}}, capacity: 1Gi}, {kind: CSIStorageCapacity, metadata: {name: c2, namespace: default}, storageClassName: disks, nodeTopology: {matchLabels: {zone: z2}}, capacity: 3Gi}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [b]
    claims: "data="
  - case: room, but not for so large a volume
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: d, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, status: {phase: Pending}}, {kind: CSIDriver, metadata: {name: d}, spec: {storageCapacity: true}}, {kind: CSIStorageCapacity, metadata: {name: c1, namespace: default}, storageClassName: disks, nodeTopology: {matchLabels: {zone: z1}}, capacity: 9Gi, maximumVolumeSize: 1Gi}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    why: 2 node(s) did not have enough free storage
  - case: a driver that does not say how much room it has
    objects: [{kind: StorageClass, metadata: {name: disks}, provisioner: d, volumeBindingMode: WaitForFirstConsumer}, {kind: PersistentVolumeClaim, metadata: {name: data, namespace: default, uid: u-data}, spec: {storageClassName: disks, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}, status: {phase: Pending}}, {kind: CSIStorageCapacity, metadata: {name: c1, namespace: default}, storageClassName: disks, nodeTopology: {matchLabels: {zone: z1}}, capacity: 1Gi}]
    pod: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
    best: [a, b]
    claims: "data="
