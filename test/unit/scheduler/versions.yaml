# What Kubernetes has changed without a gate: the last version before each change, and the first with it.
parts:
  - &tainted [{name: a, taints: [{key: k, value: v, effect: NoSchedule}]}]
  # The pod makes a less even and b more even, but a stays the more even one. Both are equally full.
  - &uneven [{name: x, at: a, asks: {cpu: 1, memory: 2Gi}}, {name: t, at: b, asks: {cpu: 2, memory: 0}}]
  - &with_image [{name: a, images: {"data:1": 500}}, {name: b}]
  - &mounts_image {spec: {volumes: [{name: v, image: {reference: "data:1"}}]}}
  # The totals that are wanted, allocated and in force: 3, 2 and 2.5 CPUs; 3, 6 and 5 Gi.
  - &resized
    - name: x
      at: a
      spec: {containers: [{name: c, resources: {requests: {cpu: "2500m", memory: 1Gi}}}, {name: d, resources: {requests: {cpu: 500m, memory: 2Gi}}}]}
      status:
        containerStatuses:
          - {name: c, allocatedResources: {cpu: "1", memory: 5Gi}, resources: {requests: {cpu: "1", memory: 2Gi}}}
          - {name: d, allocatedResources: {cpu: "1", memory: 1Gi}, resources: {requests: {cpu: 1500m, memory: 3Gi}}}
nodes: [{name: a}, {name: b}]
cases:
  - {case: a taint is named, minor: 33, nodes: *tainted, pod: {}, why: "1 node(s) had untolerated taint {k: v}"}
  - {case: a taint is not named, minor: 34, nodes: *tainted, pod: {}, why: 1 node(s) had untolerated taint(s)}
  - {case: victims are sought on a node that is too small, minor: 33, pod: {asks: {cpu: 5}}, message: "0/2 nodes are available: 2 Insufficient cpu. preemption: 0/2 nodes are available: 2 No preemption victims found for incoming pod."}
  - {case: no victims are sought on a node that is too small, minor: 34, pod: {asks: {cpu: 5}}, message: "0/2 nodes are available: 2 Insufficient cpu. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."}
  - {case: the balance with the pod counts, minor: 35, pods: *uneven, pod: {asks: {cpu: 0, memory: 1Gi}}, best: [a]}
  - {case: the change of the balance counts, minor: 36, pods: *uneven, pod: {asks: {cpu: 0, memory: 1Gi}}, best: [b]}
  - {case: the image of a volume does not count, minor: 35, nodes: *with_image, pod: *mounts_image, best: [a, b]}
  - {case: the image of a volume counts, minor: 36, nodes: *with_image, pods: [{name: x, at: a}, {name: t, at: b}], pod: *mounts_image, best: [a]}
  - {case: a resize holds the most of each container, minor: 36, nodes: [{name: a}], pods: *resized, pod: {asks: {cpu: 1, memory: 2Gi}}, why: "1 Insufficient cpu, 1 Insufficient memory"}
  - {case: a resize holds the greatest total, minor: 37, nodes: [{name: a}], pods: *resized, pod: {asks: {cpu: 1, memory: 2Gi}}, best: [a]}
  - {case: a resize holds no less than that, minor: 37, nodes: [{name: a}], pods: *resized, pod: {asks: {cpu: 1001m, memory: 2049Mi}}, why: "1 Insufficient cpu, 1 Insufficient memory"}
  - {case: a status without requests, nodes: [{name: a}], pods: [{name: x, at: a, spec: {containers: [{name: c, resources: {requests: {cpu: "4"}}}]}, status: {containerStatuses: [{name: c, resources: {}}]}}], pod: {asks: {cpu: 1}}, why: 1 Insufficient cpu}
