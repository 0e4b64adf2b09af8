# What pods request and nodes have: containers, their start, sidecars, overhead, other resources.
nodes:
  - {name: a}
  - {name: b, has: {cpu: 2, memory: 4Gi}}
  - {name: c, has: {cpu: 1, memory: 2Gi}}
cases:
  - {case: more processors than anybody has, pod: {asks: {cpu: 40}}, message: "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."}
  - {case: more memory than anybody has, pod: {asks: {memory: 64Gi, cpu: 10m}}, message: "0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."}
  - {case: both, pod: {asks: {cpu: 40, memory: 64Gi}}, why: "3 Insufficient cpu, 3 Insufficient memory"}
  - {case: one thing here and another there, nodes: [{name: a, has: {cpu: 1}}, {name: b, has: {memory: 1Gi}}], pod: {asks: {cpu: 2, memory: 2Gi}}, why: "1 Insufficient cpu, 1 Insufficient memory"}
  - {case: exactly what is there, pod: {asks: {cpu: 4, memory: 8Gi}}, best: [a]}
  - {case: a thousandth more, pod: {asks: {cpu: 4001m}}, why: 3 Insufficient cpu}
  - {case: a byte more, nodes: [{name: a, has: {memory: 1000}}], pod: {asks: {memory: 1001}}, why: 1 Insufficient memory}
  - {case: the sum of containers is rounded and not each request, nodes: [{name: a, has: {memory: 1001}}], pod: {spec: {containers: [{name: x, resources: {requests: {memory: 500500m}}}, {name: z, resources: {requests: {memory: 500500m}}}]}}, best: [a]}
  - {case: what others use is gone, pods: [{name: x, at: a, asks: {cpu: 3}}], pod: {asks: {cpu: 2}}, best: [b]}
  - {case: what others use in two places, pods: [{name: x, at: a, asks: {cpu: 3}}, {name: t, at: b, asks: {cpu: 1}}], pod: {asks: {cpu: 2}}, why: 3 Insufficient cpu}
  - {case: pods that are over use nothing, pods: [{name: x, at: a, asks: {cpu: 4}, status: {phase: Succeeded}}, {name: t, at: b, asks: {cpu: 2}}], pod: {asks: {cpu: 2}}, best: [a]}
  - {case: failed pods use nothing, pods: [{name: x, at: a, asks: {cpu: 4}, status: {phase: Failed}}], pod: {asks: {cpu: 4}}, best: [a]}
  - {case: pods that are being deleted still use it, pods: [{name: x, at: a, asks: {cpu: 4}, deleting: true}], pod: {asks: {cpu: 4}}, why: 3 Insufficient cpu}
  - {case: a full node takes who asks for nothing, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 4, memory: 8Gi}}], pod: {}, best: [a]}
  - {case: an overfull node takes who asks for nothing, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 9}}], pod: {}, best: [a]}
  - {case: an overfull node refuses who asks for that, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 9}}], pod: {asks: {cpu: 1m}}, why: 1 Insufficient cpu}
  - {case: an overfull node takes who asks for something else, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 9}}], pod: {asks: {memory: 1Gi}}, best: [a]}
  # resizes and pod-level requests
  - {case: a shrinking pod holds its old request, pods: [{name: x, at: a, spec: {containers: [{name: c, resources: {requests: {cpu: '1'}}}]}, status: {containerStatuses: [{name: c, resources: {requests: {cpu: '2'}}}]}}], pod: {asks: {cpu: 3}}, why: 3 Insufficient cpu}
  - {case: a growing pod holds its new request, pods: [{name: x, at: a, spec: {containers: [{name: c, resources: {requests: {cpu: '2'}}}]}, status: {containerStatuses: [{name: c, resources: {requests: {cpu: '1'}}}]}}], pod: {asks: {cpu: 3}}, why: 3 Insufficient cpu}
  - {case: an infeasible resize holds nothing more, pods: [{name: x, at: a, spec: {containers: [{name: c, resources: {requests: {cpu: '9'}}}]}, status: {conditions: [{type: PodResizePending, reason: Infeasible}], containerStatuses: [{name: c, resources: {requests: {cpu: '1'}}}]}}], pod: {asks: {cpu: 3}}, best: [a]}
  - {case: the request of the pod replaces that of its containers, pods: [{name: x, at: a, asks: {cpu: 1}}], pod: {asks: {cpu: 1}, spec: {resources: {requests: {cpu: '4'}}}}, why: 3 Insufficient cpu}
  # how many
  - {case: too many pods, nodes: [{name: a, has: {pods: 1}}], pods: [{name: x, at: a}], pod: {}, message: "0/1 nodes are available: 1 Too many pods. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."}
  - {case: room for one more, nodes: [{name: a, has: {pods: 2}}], pods: [{name: x, at: a}], pod: {}, best: [a]}
  - {case: no pods at all, nodes: [{name: a, has: {pods: 0}}], pod: {}, why: 1 Too many pods}
  - {case: too many and too large, nodes: [{name: a, has: {pods: 0}}], pod: {asks: {cpu: 5}}, why: "1 Insufficient cpu, 1 Too many pods"}
  # ephemeral storage
  - {case: storage, nodes: [{name: a, has: {ephemeral-storage: 10Gi}}, {name: b, has: {ephemeral-storage: 1Gi}}], pod: {asks: {ephemeral-storage: 2Gi}}, best: [a]}
  - {case: no storage is told, nodes: [{name: a}], pod: {asks: {ephemeral-storage: 1}}, why: 1 Insufficient ephemeral-storage}
  # extended resources
  - {case: a resource that nobody has, pod: {asks: {example.com/gpu: 1}}, message: "0/3 nodes are available: 3 Insufficient example.com/gpu. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."}
  - {case: a resource that one has, nodes: [{name: a}, {name: b, has: {example.com/gpu: 2}}], pod: {asks: {example.com/gpu: 1}}, best: [b]}
  - {case: a resource that is used up, nodes: [{name: a, has: {example.com/gpu: 2}}], pods: [{name: x, at: a, asks: {example.com/gpu: 2}}], pod: {asks: {example.com/gpu: 1}}, why: 1 Insufficient example.com/gpu}
  - {case: a resource that is half used, nodes: [{name: a, has: {example.com/gpu: 2}}], pods: [{name: x, at: a, asks: {example.com/gpu: 1}}], pod: {asks: {example.com/gpu: 1}}, best: [a]}
  - {case: none of a resource, pod: {asks: {example.com/gpu: 0}}, best: [a]}
  - {case: two resources, nodes: [{name: a, has: {example.com/gpu: 2}}], pod: {asks: {example.com/gpu: 3, example.com/fpga: 1}}, why: "1 Insufficient example.com/fpga, 1 Insufficient example.com/gpu"}
  - {case: huge pages, nodes: [{name: a, has: {hugepages-2Mi: 4Mi}}, {name: b}], pod: {asks: {hugepages-2Mi: 4Mi}}, best: [a]}
  # several containers
  - {case: containers add up, pod: {spec: {containers: [{name: x, resources: {requests: {cpu: "2"}}}, {name: t, resources: {requests: {cpu: "2"}}}]}}, best: [a]}
  - {case: containers add up to too much, pod: {spec: {containers: [{name: x, resources: {requests: {cpu: "3"}}}, {name: t, resources: {requests: {cpu: "2"}}}]}}, why: 3 Insufficient cpu}
  - {case: limits are not requests, pod: {spec: {containers: [{name: x, resources: {limits: {cpu: "40"}}}]}}, best: [a]}
  - {case: init containers run one after the other, pod: {spec: {initContainers: [{name: i, resources: {requests: {cpu: "4"}}}, {name: j, resources: {requests: {cpu: "4"}}}], containers: [{name: x, resources: {requests: {cpu: "1"}}}]}}, best: [a]}
  - {case: an init container needs the most, pod: {spec: {initContainers: [{name: i, resources: {requests: {cpu: "5"}}}], containers: [{name: x, resources: {requests: {cpu: "1"}}}]}}, why: 3 Insufficient cpu}
  - {case: init containers do not add to containers, pod: {spec: {initContainers: [{name: i, resources: {requests: {cpu: "2"}}}], containers: [{name: x, resources: {requests: {cpu: "4"}}}]}}, best: [a]}
  - {case: the most of each resource by itself, pod: {spec: {initContainers: [{name: i, resources: {requests: {cpu: "3", memory: 1Gi}}}], containers: [{name: x, resources: {requests: {cpu: "1", memory: 6Gi}}}]}}, best: [a]}
  - {case: a sidecar stays, pod: {spec: {initContainers: [{name: i, restartPolicy: Always, resources: {requests: {cpu: "2"}}}], containers: [{name: x, resources: {requests: {cpu: "3"}}}]}}, why: 3 Insufficient cpu}
  - {case: a sidecar stays and fits, pod: {spec: {initContainers: [{name: i, restartPolicy: Always, resources: {requests: {cpu: "1"}}}], containers: [{name: x, resources: {requests: {cpu: "3"}}}]}}, best: [a]}
  - {case: an init container beside a sidecar, pod: {spec: {initContainers: [{name: i, restartPolicy: Always, resources: {requests: {cpu: "1"}}}, {name: j, resources: {requests: {cpu: "4"}}}], containers: [{name: x}]}}, why: 3 Insufficient cpu}
  - {case: an init container before a sidecar, pod: {spec: {initContainers: [{name: j, resources: {requests: {cpu: "4"}}}, {name: i, restartPolicy: Always, resources: {requests: {cpu: "1"}}}], containers: [{name: x}]}}, best: [a]}
  - {case: overhead counts, pod: {spec: {overhead: {cpu: 500m}, containers: [{name: x, resources: {requests: {cpu: "4"}}}]}}, why: 3 Insufficient cpu}
  - {case: overhead fits, pod: {spec: {overhead: {cpu: 500m}, containers: [{name: x, resources: {requests: {cpu: 3500m}}}]}}, best: [a]}
  - {case: overhead comes on top of the start, pod: {spec: {overhead: {cpu: 500m}, initContainers: [{name: i, resources: {requests: {cpu: "4"}}}], containers: [{name: x}]}}, why: 3 Insufficient cpu}
  # scores: most of processors and memory left
  - {case: the emptier node, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 1, memory: 2Gi}}], pod: {asks: {cpu: 1, memory: 2Gi}}, best: [b]}
  - {case: equally full nodes, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 1, memory: 2Gi}}, {name: t, at: b, asks: {cpu: 1, memory: 2Gi}}], pod: {asks: {cpu: 1, memory: 2Gi}}, best: [a, b]}
  - {case: pods that ask for nothing count for something, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a}], pod: {}, best: [b]}
  - {case: the larger node, nodes: [{name: a}, {name: b, has: {cpu: 8, memory: 16Gi}}], pod: {asks: {cpu: 1, memory: 2Gi}}, best: [b]}
  # left: a (50 + 75) / 2 = 62, balance 100 - 12 = 87; b (75 + 50) / 2 = 62, balance 87: equal.
  - {case: processors and memory weigh the same, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 1, memory: 0}}, {name: t, at: b, asks: {cpu: 0, memory: 2Gi}}], pod: {asks: {cpu: 1, memory: 2Gi}}, best: [a, b]}
  # Both have 62 % left after it; a is then used by halves and quarters, b evenly.
  - {case: balance decides, minor: 35, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 1, memory: 0}}, {name: t, at: b, asks: {cpu: 500m, memory: 1Gi}}], pod: {asks: {cpu: 1, memory: 2Gi}}, best: [b]}
  - {case: who asks for nothing does not care for balance, nodes: [{name: a}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 2, memory: 0}}, {name: t, at: b, asks: {cpu: 1, memory: 2Gi}}], pod: {}, best: [a, b]}
  - {case: the sum of the largest requests does not wrap around, nodes: [{name: a}], pods: [{name: p1, at: a, asks: {memory: 7Ei}}, {name: p2, at: a, asks: {memory: 7Ei}}], pod: {asks: {memory: 1Gi}}, why: 1 Insufficient memory}
