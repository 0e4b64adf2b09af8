# Pods that are spread: strictly, as well as possible, and by default.
nodes:
  - {name: a, labels: {zone: z1}}
  - {name: b, labels: {zone: z1}}
  - {name: c, labels: {zone: z2}}
  - {name: d, labels: {zone: z2}}
constraints:
  - &zone {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
  - &zone2 {maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
  - &host {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
  - &rack {maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
  - &soft_zone {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
  - &soft_host {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}
cases:
  # required
  - {case: the first one, pod: {labels: {app: web}, spread: [*zone]}, best: [a, b, c, d]}
  - {case: the other zone, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone]}, best: [c, d]}
  - {case: even zones, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone]}, best: [b, d]}
  - {case: a skew of two, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone2]}, best: [b, c, d]}
  - {case: beyond a skew of two, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone2]}, best: [c, d]}
  - {case: who is not counted itself, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c}], pod: {spread: [*zone]}, best: [b, d]}
  - {case: who is not counted itself and comes late, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b, labels: {app: web}}], pod: {spread: [*zone]}, best: [c, d]}
  - {case: others are not counted, pods: [{name: x, at: a, labels: {app: db}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}, spread: [*zone]}, best: [a, b, c, d]}
  - {case: other namespaces are not counted, pods: [{name: x, namespace: other, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone]}, best: [b, c, d]}
  - {case: who is being deleted is not counted, pods: [{name: x, at: a, labels: {app: web}, deleting: true}], pod: {labels: {app: web}, spread: [*zone]}, best: [b, c, d]}
  - {case: by node, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b, labels: {app: web}}, {name: z, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [*host]}, best: [d]}
  - {case: zones and nodes, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone, *host]}, best: [b, d]}
  # By node only d is left, by zone only z1.
  - {case: constraints that contradict, nodes: [{name: a, labels: {zone: z1}}, {name: c, labels: {zone: z2}}, {name: d, labels: {zone: z2}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}, {name: z, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone, *host]}, message: "0/3 nodes are available: 3 node(s) didn't match pod topology spread constraints. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod."}
  - {case: without the label, pod: {labels: {app: web}, spread: [*rack]}, message: "0/4 nodes are available: 4 node(s) didn't match pod topology spread constraints (missing required label). preemption: 0/4 nodes are available: 4 Preemption is not helpful for scheduling."}
  - {case: where there is the label, nodes: [{name: a, labels: {rack: r}}, {name: b}], pod: {labels: {app: web}, spread: [*rack]}, best: [a]}
  # Pods on nodes without all labels are not counted.
  - {case: a node that lacks another label, nodes: [{name: a, labels: {zone: z1, rack: r1}}, {name: b, labels: {zone: z1}}, {name: c, labels: {zone: z2, rack: r2}}], pods: [{name: x, at: b, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone, *rack]}, best: [a, c]}
  - {case: only nodes that it can use, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, selector: {zone: z1}, spread: [*zone]}, best: [b]}
  - {case: all nodes count, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, selector: {zone: z1}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, nodeAffinityPolicy: Ignore, labelSelector: {matchLabels: {app: web}}}]}, why: "2 node(s) didn't match Pod's node affinity/selector, 2 node(s) didn't match pod topology spread constraints"}
  - {case: tainted nodes count, nodes: [{name: a, labels: {zone: z1}}, {name: c, labels: {zone: z2}, taints: [{key: k, value: v, effect: NoSchedule}]}], pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone]}, why: "1 node(s) didn't match pod topology spread constraints, 1 node(s) had untolerated taint(s)"}
  - {case: tainted nodes do not count, nodes: [{name: a, labels: {zone: z1}}, {name: c, labels: {zone: z2}, taints: [{key: k, value: v, effect: NoSchedule}]}], pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}}]}, best: [a]}
  - {case: fewer domains than there should be, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [{maxSkew: 1, minDomains: 3, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}, why: 4 node(s) didn't match pod topology spread constraints}
  - {case: as many domains as there should be, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [{maxSkew: 1, minDomains: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}, best: [b, d]}
  - {case: by revision, pods: [{name: x, at: a, labels: {app: web, hash: "1"}}], pod: {labels: {app: web, hash: "2"}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [hash], labelSelector: {matchLabels: {app: web}}}]}, best: [b, c, d]}
  - {case: an empty selector counts nobody, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}]}, best: [b, c, d]}
  - {case: no selector counts nobody, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]}, best: [b, c, d]}
  # preferred
  - {case: rather the other zone, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*soft_zone]}, best: [c, d]}
  - {case: rather another node, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*soft_host]}, best: [b, c, d]}
  - {case: rather another zone and node, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: c, labels: {app: web}}], pod: {labels: {app: web}, spread: [*soft_zone, *soft_host]}, best: [b, d]}
  - {case: zones full of others, pods: [{name: x, at: a, labels: {app: db}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}, spread: [*soft_zone]}, best: [a, b, c, d]}
  - {case: a node without the label comes last, nodes: [{name: a, labels: {zone: z1}}, {name: b}], pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*soft_zone]}, best: [a]}
  - {case: required and preferred, pods: [{name: x, at: a, labels: {app: web}}], pod: {labels: {app: web}, spread: [*zone2, *soft_host]}, best: [b, c, d]}
  # by default
  - {case: nobody owns it, pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}}, best: [a, b, c, d]}
  - {case: pods of a service, objects: [{kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: web}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}}, best: [b, c, d]}
  - {case: a service without a selector, objects: [{kind: Service, metadata: {name: s, namespace: default}, spec: {}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}}, best: [a, b, c, d]}
  - {case: a service of another namespace, objects: [{kind: Service, metadata: {name: s, namespace: other}, spec: {selector: {app: web}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}}, best: [a, b, c, d]}
  - {case: pods of a replica set, objects: [{kind: ReplicaSet, metadata: {name: r, namespace: default}, spec: {selector: {matchLabels: {app: web}}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}, owner: {kind: ReplicaSet, name: r}}, best: [b, c, d]}
  - {case: a replica set that does not own it, objects: [{kind: ReplicaSet, metadata: {name: r, namespace: default}, spec: {selector: {matchLabels: {app: web}}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}}, best: [a, b, c, d]}
  - {case: pods of a replication controller, objects: [{kind: ReplicationController, metadata: {name: r, namespace: default}, spec: {selector: {app: web}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}, owner: {kind: ReplicationController, name: r}}, best: [b, c, d]}
  - {case: pods of a stateful set, objects: [{kind: StatefulSet, metadata: {name: r, namespace: default}, spec: {selector: {matchLabels: {app: web}}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web, n: "1"}, owner: {kind: StatefulSet, name: r}}, best: [b, c, d]}
  - {case: service and revision together, objects: [{kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: web}}}, {kind: ReplicaSet, metadata: {name: r, namespace: default}, spec: {selector: {matchLabels: {app: web, hash: "2"}}}}], pods: [{name: x, at: a, labels: {app: web, hash: "1"}}, {name: t, at: b, labels: {app: web, hash: "2"}}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web, hash: "2"}, owner: {kind: ReplicaSet, name: r}}, best: [a, c, d]}
  - {case: over zones by their real name, nodes: [{name: a, labels: {topology.kubernetes.io/zone: z1}}, {name: b, labels: {topology.kubernetes.io/zone: z1}}, {name: c, labels: {topology.kubernetes.io/zone: z2}}], objects: [{kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: web}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}], pod: {labels: {app: web}}, best: [c]}
  - {case: its own constraints replace the defaults, objects: [{kind: Service, metadata: {name: s, namespace: default}, spec: {selector: {app: web}}}], pods: [{name: x, at: a, labels: {app: web}}, {name: t, at: b}, {name: z, at: c}, {name: w, at: d}], pod: {labels: {app: web}, spread: [{maxSkew: 5, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]}, best: [a, b, c, d]}
