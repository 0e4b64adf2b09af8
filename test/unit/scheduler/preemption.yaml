# Who has to go, so that somebody more important can come.
nodes:
  - {name: a}
  - {name: b}
cases:
  - {case: the only one, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [x], at: a}
  - {case: equals stay, nodes: [{name: a}], pods: [{name: x, at: a, priority: 10, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 2}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."}
  - {case: more important ones stay, nodes: [{name: a}], pods: [{name: x, at: a, priority: 20, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 2}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."}
  - {case: not for a pod that may not, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 2}, spec: {preemptionPolicy: Never}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: not eligible due to preemptionPolicy=Never."}
  - {case: nobody goes for nothing, minor: 33, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 1}}], pod: {priority: 10, asks: {cpu: 5}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 Insufficient cpu."}
  - {case: only as many as it takes, nodes: [{name: a}], pods: [{name: x, at: a, started: "2026-01-01T09:00:00Z", asks: {cpu: 2}}, {name: t, at: a, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [t], at: a}
  - {case: the least important go, nodes: [{name: a}], pods: [{name: x, at: a, priority: 1, asks: {cpu: 2}}, {name: t, at: a, priority: 5, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [x], at: a}
  - {case: the youngest go, nodes: [{name: a}], pods: [{name: x, at: a, started: "2026-01-01T10:00:00Z", asks: {cpu: 2}}, {name: t, at: a, started: "2026-01-01T09:00:00Z", asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [x], at: a}
  - {case: small ones are spared, nodes: [{name: a}], pods: [{name: x, at: a, priority: 1, asks: {cpu: 1}}, {name: t, at: a, priority: 2, asks: {cpu: 3}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [t], at: a}
  - {case: the node of less important victims, pods: [{name: x, at: a, priority: 5, asks: {cpu: 4}}, {name: t, at: b, priority: 1, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 2}}, victims: [t], at: b}
  - {case: highest victim before number, pods: [{name: x, at: a, priority: 5, asks: {cpu: 4}}, {name: t, at: b, priority: 1, asks: {cpu: 2}}, {name: z, at: b, priority: 1, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 4}}, victims: [t, z], at: b}
  - {case: fewer victims, pods: [{name: x, at: a, asks: {cpu: 4}}, {name: t, at: b, asks: {cpu: 2}}, {name: z, at: b, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 4}}, victims: [x], at: a}
  - {case: the less important sum, pods: [{name: x, at: a, priority: 5, asks: {cpu: 2}}, {name: v, at: a, priority: 4, asks: {cpu: 2}}, {name: t, at: b, priority: 5, asks: {cpu: 2}}, {name: z, at: b, priority: 1, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 4}}, victims: [t, z], at: b}
  - {case: the younger node, pods: [{name: x, at: a, started: "2026-01-01T09:00:00Z", asks: {cpu: 4}}, {name: t, at: b, started: "2026-01-01T10:00:00Z", asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 4}}, victims: [t], at: b}
  - {case: not where it may not run, nodes: [{name: a, taints: [{key: k, value: v, effect: NoSchedule}]}, {name: b}], pods: [{name: x, at: a, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}], pod: {priority: 10, asks: {cpu: 4}}, victims: [t], at: b}
  - {case: it does not help everywhere, minor: 33, nodes: [{name: a, taints: [{key: k, value: v, effect: NoSchedule}]}, {name: b, has: {cpu: 1}}], pods: [{name: x, at: b}], pod: {priority: 10, asks: {cpu: 4}}, message: "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint {k: v}. preemption: 0/2 nodes are available: 1 Insufficient cpu, 1 Preemption is not helpful for scheduling."}
  # what else may stand in the way
  - {case: for a port, nodes: [{name: a}], pods: [{name: x, at: a, ports: [{hostPort: 80}]}, {name: t, at: a}], pod: {priority: 10, ports: [{hostPort: 80}]}, victims: [x], at: a}
  - {case: for too many pods, nodes: [{name: a, has: {pods: 1}}], pods: [{name: x, at: a}], pod: {priority: 10}, victims: [x], at: a}
  - {case: whom it wants to be apart from, nodes: [{name: a}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: a}], pod: {priority: 10, apart: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}, victims: [x], at: a}
  - {case: who wants to be apart from it, nodes: [{name: a}], pods: [{name: x, at: a, apart: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}, {name: t, at: a}], pod: {priority: 10, labels: {app: web}}, victims: [x], at: a}
  - {case: whom it needs to be near has to be more important, nodes: [{name: a}], pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 2}, started: "2026-01-01T09:00:00Z"}, {name: t, at: a, asks: {cpu: 2}}], pod: {priority: 10, asks: {cpu: 2}, near: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 node(s) didn't match pod affinity rules."}
  # One web in z1 and none in z2, which is full of somebody else.
  - case: for an even spread
    nodes: [{name: a, labels: {zone: z1}}, {name: b, labels: {zone: z2}}]
    pods: [{name: x, at: a, priority: 20, labels: {app: web}}, {name: t, at: b, asks: {cpu: 4}}]
    pod: {priority: 10, labels: {app: web}, asks: {cpu: 1}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}
    victims: [t]
    at: b
  # budgets
  - case: the node whose budget has something left
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 0}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [t]
    at: b
  - case: a budget that allows it
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 1}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [x]
    at: a
  - case: a budget is not a promise
    nodes: [{name: a}]
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 0}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [x]
    at: a
  - case: protected pods are spared first
    nodes: [{name: a}]
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 0}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 2}}, {name: t, at: a, priority: 5, asks: {cpu: 2}}]
    pod: {priority: 10, asks: {cpu: 2}}
    victims: [t]
    at: a
  - case: a budget of another namespace
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: other}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 0}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [x]
    at: a
  - case: a budget that selects everything protects nobody
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {}}, status: {disruptionsAllowed: 0}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [x]
    at: a
  - case: a disruption that has been counted
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 0, disruptedPods: {x: "2026-01-01T00:00:00Z"}}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 4}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [x]
    at: a
  - case: one disruption for two pods
    objects: [{kind: PodDisruptionBudget, metadata: {name: w, namespace: default}, spec: {selector: {matchLabels: {app: web}}}, status: {disruptionsAllowed: 1}}]
    pods: [{name: x, at: a, labels: {app: web}, asks: {cpu: 2}}, {name: v, at: a, labels: {app: web}, asks: {cpu: 2}}, {name: t, at: b, priority: 5, asks: {cpu: 4}}]
    pod: {priority: 10, asks: {cpu: 4}}
    victims: [t]
    at: b
  # promises
  - {case: a promised place is taken, pod: {nominated: b}, best: [b]}
  - {case: a promised place is not for others, nodes: [{name: a}], pods: [{name: x, priority: 20, nominated: a, asks: {cpu: 4}, spec: {schedulingGates: [{name: g}]}}], pod: {priority: 10, asks: {cpu: 1}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."}
  - {case: a promised place is for who is more important, nodes: [{name: a}], pods: [{name: x, priority: 5, nominated: a, asks: {cpu: 4}, spec: {schedulingGates: [{name: g}]}}], pod: {priority: 10, asks: {cpu: 1}}, best: [a]}
  - {case: a promised place is being made, nodes: [{name: a}], pods: [{name: x, at: a, asks: {cpu: 4}, deleting: true, status: {conditions: [{type: DisruptionTarget, status: "True", reason: PreemptionByScheduler}]}}], pod: {priority: 10, nominated: a, asks: {cpu: 4}}, message: "0/1 nodes are available: 1 Insufficient cpu. preemption: not eligible due to a terminating pod on the nominated node."}
  # x has been promised the last processor: for another one, somebody has to go.
  - case: a promised place is not free for who preempts
    nodes: [{name: a, has: {cpu: 2}}]
    pods: [{name: v, at: a, asks: {cpu: 1}}, {name: x, priority: 10, nominated: a, asks: {cpu: 1}, spec: {schedulingGates: [{name: g}]}}]
    pod: {priority: 10, asks: {cpu: 1}}
    victims: [v]
    at: a
