# What Kubernetes has changed without a gate: the last version before each change, and the first with it.
parts:
  - &tainted [{name: a, taints: [{key: k, value: v, effect: NoSchedule}]}]
  # The pod makes a less even and b more even, but a stays the more even one. Both are equally full.
  - &uneven [{name: x, at: a, asks: {cpu: 1, memory: 2Gi}}, {name: t, at: b, asks: {cpu: 2, memory: 0}}]
  - &with_image [{name: a, images: {"data:1": 500}}, {name: b}]
  - &mounts_image {spec: {volumes: [{name: v, image: {reference: "data:1"}}]}}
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
