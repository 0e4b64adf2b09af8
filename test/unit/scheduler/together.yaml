# Several reasons at once, and pods that are not to be scheduled.
nodes:
  - {name: a, cordoned: true}
  - {name: b, taints: [{key: dedicated, value: db, effect: NoSchedule}]}
  - {name: c, labels: {size: Large}, has: {cpu: 1}}
cases:
  - {case: one reason each, pod: {asks: {cpu: 2}}, message: "0/3 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."}
  - {case: the first reason counts, pod: {selector: {size: Small}, asks: {cpu: 2}}, why: "1 node(s) didn't match Pod's node affinity/selector, 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable"}
  - {case: one is left, pod: {asks: {cpu: 1}}, best: [c]}
  - {case: numbers are sorted as texts, nodes: [{name: n0, has: {cpu: 1}}, {name: n1, has: {cpu: 1}}, {name: n2, has: {cpu: 1}}, {name: n3, has: {cpu: 1}}, {name: n4, has: {cpu: 1}}, {name: n5, has: {cpu: 1}}, {name: n6, has: {cpu: 1}}, {name: n7, has: {cpu: 1}}, {name: n8, has: {cpu: 1}}, {name: n9, has: {cpu: 1}}, {name: m0, cordoned: true}, {name: m1, cordoned: true}], pod: {asks: {cpu: 2}}, why: "10 Insufficient cpu, 2 node(s) were unschedulable"}
  - {case: gated, pod: {spec: {schedulingGates: [{name: example.com/wait}]}}, message: nothing}
  - {case: of another scheduler, pod: {spec: {schedulerName: mine}}, message: nothing}
  - {case: of this scheduler by name, pod: {spec: {schedulerName: default-scheduler}}, best: [c]}
  - {case: on its way out, pod: {deleting: true}, message: nothing}
  - {case: over, pod: {status: {phase: Failed}}, message: nothing}
  - {case: has a node, pod: {at: c}, message: nothing}
