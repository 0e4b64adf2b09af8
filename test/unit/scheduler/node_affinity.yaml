# Node selectors and node affinity: every operator, required and preferred.
nodes:
  - {name: a, labels: {size: Large, cores: "8", zone: z1}}
  - {name: b, labels: {size: Medium, cores: "4", zone: z1}}
  - {name: c, labels: {size: Small, zone: z2}}
cases:
  - {case: no needs, pod: {}, best: [a, b, c]}
  # nodeSelector
  - {case: selector, pod: {selector: {size: Large}}, best: [a]}
  - {case: selector of several, pod: {selector: {zone: z1}}, best: [a, b]}
  - {case: selector of two labels, pod: {selector: {zone: z1, size: Medium}}, best: [b]}
  - {case: selector without a node, pod: {selector: {size: Huge}}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: selector of a missing label, pod: {selector: {gpu: "yes"}}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: selector half true, pod: {selector: {zone: z1, size: Small}}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: selector is exact, pod: {selector: {size: large}}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: selector by hostname, pod: {selector: {kubernetes.io/hostname: c}}, best: [c]}
  # operators
  - {case: In, pod: {needs: [{matchExpressions: [{key: size, operator: In, values: [Medium]}]}]}, best: [b]}
  - {case: In of two, pod: {needs: [{matchExpressions: [{key: size, operator: In, values: [Medium, Small]}]}]}, best: [b, c]}
  - {case: In of none, pod: {needs: [{matchExpressions: [{key: size, operator: In, values: [Huge]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: In needs the key, pod: {needs: [{matchExpressions: [{key: cores, operator: In, values: ["4", "8", ""]}]}]}, best: [a, b]}
  - {case: NotIn, pod: {needs: [{matchExpressions: [{key: size, operator: NotIn, values: [Small, Medium]}]}]}, best: [a]}
  - {case: NotIn holds without the key, pod: {needs: [{matchExpressions: [{key: cores, operator: NotIn, values: ["8"]}]}]}, best: [b, c]}
  - {case: NotIn of an unknown key, pod: {needs: [{matchExpressions: [{key: gpu, operator: NotIn, values: [x]}]}]}, best: [a, b, c]}
  - {case: Exists, pod: {needs: [{matchExpressions: [{key: cores, operator: Exists}]}]}, best: [a, b]}
  - {case: Exists not, pod: {needs: [{matchExpressions: [{key: gpu, operator: Exists}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: DoesNotExist, pod: {needs: [{matchExpressions: [{key: cores, operator: DoesNotExist}]}]}, best: [c]}
  - {case: DoesNotExist of an unknown key, pod: {needs: [{matchExpressions: [{key: gpu, operator: DoesNotExist}]}]}, best: [a, b, c]}
  - {case: Gt, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: ["4"]}]}]}, best: [a]}
  - {case: Gt is not equal, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: ["8"]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: Gt of a negative number, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: ["-1"]}]}]}, best: [a, b]}
  - {case: Gt of a number with many leading zeros, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: ["000000000000000000000000000004"]}]}]}, best: [a]}
  - {case: Lt, pod: {needs: [{matchExpressions: [{key: cores, operator: Lt, values: ["8"]}]}]}, best: [b]}
  - {case: Lt counts, it does not compare texts, pod: {needs: [{matchExpressions: [{key: cores, operator: Lt, values: ["10"]}]}]}, best: [a, b]}
  - {case: Gt of a text, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: [many]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: Gt of a label that is a text, pod: {needs: [{matchExpressions: [{key: size, operator: Gt, values: ["1"]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: Gt of two values, pod: {needs: [{matchExpressions: [{key: cores, operator: Gt, values: ["1", "2"]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: unknown operator, pod: {needs: [{matchExpressions: [{key: cores, operator: Near, values: ["1"]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  # terms
  - {case: expressions of a term hold together, pod: {needs: [{matchExpressions: [{key: zone, operator: In, values: [z1]}, {key: size, operator: NotIn, values: [Large]}]}]}, best: [b]}
  - {case: expressions that contradict, pod: {needs: [{matchExpressions: [{key: size, operator: Exists}, {key: size, operator: In, values: [Huge]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: terms are alternatives, pod: {needs: [{matchExpressions: [{key: size, operator: In, values: [Large]}]}, {matchExpressions: [{key: size, operator: In, values: [Small]}]}]}, best: [a, c]}
  - {case: an empty term matches nothing, pod: {needs: [{}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: no terms match nothing, pod: {needs: []}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - {case: an empty term beside a good one, pod: {needs: [{}, {matchExpressions: [{key: size, operator: In, values: [Small]}]}]}, best: [c]}
  - {case: a broken term beside a good one, pod: {needs: [{matchExpressions: [{key: size, operator: In}]}, {matchExpressions: [{key: size, operator: In, values: [Small]}]}]}, best: [c]}
  - {case: selector and affinity hold both, pod: {selector: {zone: z1}, needs: [{matchExpressions: [{key: size, operator: In, values: [Medium, Small]}]}]}, best: [b]}
  - {case: selector and affinity contradict, pod: {selector: {zone: z2}, needs: [{matchExpressions: [{key: size, operator: In, values: [Medium]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  # by name
  - {case: a named node, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [b]}]}]}, best: [b]}
  - {case: two terms with names, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [b]}]}, {matchFields: [{key: metadata.name, operator: In, values: [c]}]}]}, best: [b, c]}
  - {case: the same name twice, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [b]}]}, {matchFields: [{key: metadata.name, operator: In, values: [b]}]}]}, best: [b]}
  - {case: all but one name, pod: {needs: [{matchFields: [{key: metadata.name, operator: NotIn, values: [b]}]}]}, best: [a, c]}
  - {case: name and label, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [b]}], matchExpressions: [{key: size, operator: In, values: [Large]}]}]}, why: "1 node(s) didn't match Pod's node affinity/selector, 2 node(s) didn't satisfy plugin(s) [NodeAffinity]"}
  - {case: name or label, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [b]}]}, {matchExpressions: [{key: size, operator: In, values: [Large]}]}]}, best: [a, b]}
  - {case: an unknown name, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [x]}]}]}, why: "3 node(s) didn't satisfy plugin(s) [NodeAffinity]"}
  - {case: names that contradict, pod: {needs: [{matchFields: [{key: metadata.name, operator: In, values: [a]}, {key: metadata.name, operator: In, values: [b]}]}]}, why: pod affinity terms conflict}
  - {case: another field than the name, pod: {needs: [{matchFields: [{key: metadata.uid, operator: In, values: [b]}]}]}, why: 3 node(s) didn't match Pod's node affinity/selector}
  - case: a full named node
    nodes: [{name: a, has: {cpu: 1}}, {name: b}]
    pod: {asks: {cpu: 2}, needs: [{matchFields: [{key: metadata.name, operator: In, values: [a]}]}]}
    message: "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) didn't satisfy plugin(s) [NodeAffinity]. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."
  # preferred
  - {case: prefers one, pod: {prefers: [{weight: 1, preference: {matchExpressions: [{key: size, operator: In, values: [Small]}]}}]}, best: [c]}
  - {case: prefers what nobody has, pod: {prefers: [{weight: 100, preference: {matchExpressions: [{key: gpu, operator: Exists}]}}]}, best: [a, b, c]}
  - {case: weights add up, pod: {prefers: [{weight: 30, preference: {matchExpressions: [{key: size, operator: In, values: [Small]}]}}, {weight: 20, preference: {matchExpressions: [{key: zone, operator: In, values: [z1]}]}}, {weight: 20, preference: {matchExpressions: [{key: cores, operator: Gt, values: ["5"]}]}}]}, best: [a]}
  - {case: the higher weight wins, pod: {prefers: [{weight: 2, preference: {matchExpressions: [{key: size, operator: In, values: [Small]}]}}, {weight: 3, preference: {matchExpressions: [{key: size, operator: In, values: [Medium]}]}}]}, best: [b]}
  - {case: an empty preference is none, pod: {prefers: [{weight: 100, preference: {}}, {weight: 1, preference: {matchExpressions: [{key: size, operator: In, values: [Medium]}]}}]}, best: [b]}
  - {case: weight zero is none, pod: {prefers: [{weight: 0, preference: {matchExpressions: [{key: size, operator: In, values: [Medium]}]}}]}, best: [a, b, c]}
  - {case: required before preferred, pod: {needs: [{matchExpressions: [{key: zone, operator: In, values: [z1]}]}], prefers: [{weight: 100, preference: {matchExpressions: [{key: size, operator: In, values: [Small]}]}}]}, best: [a, b]}
  - {case: prefers a name, pod: {prefers: [{weight: 5, preference: {matchFields: [{key: metadata.name, operator: In, values: [c]}]}}]}, best: [c]}
  # cordoned
  - {case: cordoned, nodes: [{name: a, cordoned: true}, {name: b}], pod: {}, best: [b]}
  - {case: all cordoned, nodes: [{name: a, cordoned: true}, {name: b, cordoned: true}], pod: {}, message: "0/2 nodes are available: 2 node(s) were unschedulable. preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."}
  - {case: cordoned and tolerated, nodes: [{name: a, cordoned: true}], pod: {tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}]}, best: [a]}
  - {case: cordoned and everything tolerated, nodes: [{name: a, cordoned: true}], pod: {tolerations: [{operator: Exists}]}, best: [a]}
  - {case: cordoned and something else tolerated, nodes: [{name: a, cordoned: true}], pod: {tolerations: [{key: x, operator: Exists}]}, why: 1 node(s) were unschedulable}
  - {case: cordoned comes before the taint, nodes: [{name: a, cordoned: true, taints: [{key: node.kubernetes.io/unschedulable, effect: NoSchedule}]}], pod: {}, why: 1 node(s) were unschedulable}
  - {case: no nodes, nodes: [], pod: {}, message: no nodes available to schedule pods}
