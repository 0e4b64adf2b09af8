# Taints and tolerations.
nodes:
  - {name: a, taints: [{key: dedicated, value: web, effect: NoSchedule}]}
  - {name: b, taints: [{key: dedicated, value: db, effect: NoSchedule}]}
  - {name: c, taints: [{key: dedicated, value: db, effect: NoSchedule}]}
cases:
  - {case: nothing tolerated, minor: 33, pod: {}, message: "0/3 nodes are available: 1 node(s) had untolerated taint {dedicated: web}, 2 node(s) had untolerated taint {dedicated: db}. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."}
  - {case: Equal, pod: {tolerations: [{key: dedicated, operator: Equal, value: web, effect: NoSchedule}]}, best: [a]}
  - {case: Equal is what no operator means, pod: {tolerations: [{key: dedicated, value: db}]}, best: [b, c]}
  - {case: Equal with another value, pod: {tolerations: [{key: dedicated, operator: Equal, value: x}]}, why: "3 node(s) had untolerated taint(s)"}
  - {case: Exists, pod: {tolerations: [{key: dedicated, operator: Exists}]}, best: [a, b, c]}
  - {case: Exists of another key, pod: {tolerations: [{key: other, operator: Exists}]}, why: "3 node(s) had untolerated taint(s)"}
  - {case: Exists of any key, pod: {tolerations: [{operator: Exists}]}, best: [a, b, c]}
  - {case: any key with another effect, pod: {tolerations: [{operator: Exists, effect: NoExecute}]}, why: "3 node(s) had untolerated taint(s)"}
  - {case: the effect has to be the same, pod: {tolerations: [{key: dedicated, operator: Exists, effect: NoExecute}]}, why: "3 node(s) had untolerated taint(s)"}
  - {case: no effect is any, pod: {tolerations: [{key: dedicated, operator: Equal, value: web}]}, best: [a]}
  - {case: two tolerations, pod: {tolerations: [{key: dedicated, value: web}, {key: dedicated, value: db}]}, best: [a, b, c]}
  - {case: unknown operator, pod: {tolerations: [{key: dedicated, operator: Like, value: web}]}, why: "3 node(s) had untolerated taint(s)"}
  - {case: NoExecute keeps away, nodes: [{name: a, taints: [{key: k, value: v, effect: NoExecute}]}], pod: {}, why: "1 node(s) had untolerated taint(s)"}
  - {case: NoExecute tolerated for a while, nodes: [{name: a, taints: [{key: k, value: v, effect: NoExecute}]}], pod: {tolerations: [{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}, best: [a]}
  - {case: a taint without a value, minor: 33, nodes: [{name: a, taints: [{key: k, effect: NoSchedule}]}], pod: {}, why: "1 node(s) had untolerated taint {k: }"}
  - {case: the first of two taints is named, minor: 33, nodes: [{name: a, taints: [{key: k, value: "1", effect: NoSchedule}, {key: l, value: "2", effect: NoSchedule}]}], pod: {}, why: "1 node(s) had untolerated taint {k: 1}"}
  - {case: the first that is not tolerated is named, minor: 33, nodes: [{name: a, taints: [{key: k, value: "1", effect: NoSchedule}, {key: l, value: "2", effect: NoSchedule}]}], pod: {tolerations: [{key: k, operator: Exists}]}, why: "1 node(s) had untolerated taint {l: 2}"}
  - {case: all have to be tolerated, nodes: [{name: a, taints: [{key: k, effect: NoSchedule}, {key: l, effect: NoExecute}]}], pod: {tolerations: [{key: k, operator: Exists}, {key: l, operator: Exists}]}, best: [a]}
  - {case: not ready, nodes: [{name: a, taints: [{key: node.kubernetes.io/not-ready, effect: NoSchedule}]}, {name: b}], pod: {}, best: [b]}
  - {case: PreferNoSchedule does not refuse, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}], pod: {}, best: [a]}
  - {case: PreferNoSchedule is avoided, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}, {name: b}], pod: {}, best: [b]}
  - {case: PreferNoSchedule tolerated, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}, {name: b}], pod: {tolerations: [{key: k, operator: Exists}]}, best: [a, b]}
  - {case: PreferNoSchedule tolerated by its effect, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}, {name: b}], pod: {tolerations: [{key: k, operator: Exists, effect: PreferNoSchedule}]}, best: [a, b]}
  - {case: PreferNoSchedule not tolerated by another, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}, {name: b}], pod: {tolerations: [{key: k, operator: Exists, effect: NoSchedule}]}, best: [b]}
  - {case: fewer preferences are better, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}, {key: l, effect: PreferNoSchedule}]}, {name: b, taints: [{key: k, effect: PreferNoSchedule}]}], pod: {}, best: [b]}
  - {case: tolerated preferences do not count, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}, {key: l, effect: PreferNoSchedule}]}, {name: b, taints: [{key: m, effect: PreferNoSchedule}]}], pod: {tolerations: [{key: k, operator: Exists}, {key: l, operator: Exists}]}, best: [a]}
  # a: 3 * 0 + (100 + 100) of empty fit and balance; b: 3 * 100 + 0: the taint weighs more than room.
  - {case: a preference outweighs room, nodes: [{name: a, taints: [{key: k, effect: PreferNoSchedule}]}, {name: b}], pods: [{name: x, at: b, asks: {cpu: 3, memory: 6Gi}}], pod: {asks: {cpu: 100m, memory: 100Mi}}, best: [b]}
