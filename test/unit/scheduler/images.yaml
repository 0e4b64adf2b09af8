# Pods are better off where their images are.
cases:
  - {case: where it is, nodes: [{name: a, images: {"nginx:latest": 500}}, {name: b}], pod: {}, best: [a]}
  - {case: too small to matter, nodes: [{name: a, images: {"nginx:latest": 40}}, {name: b}], pod: {}, best: [a, b]}
  - {case: just large enough, nodes: [{name: a, images: {"nginx:latest": 70}}, {name: b}], pod: {}, best: [a]}
  - {case: everywhere, nodes: [{name: a, images: {"nginx:latest": 500}}, {name: b, images: {"nginx:latest": 500}}], pod: {}, best: [a, b]}
  - {case: another tag, nodes: [{name: a, images: {"nginx:1.25": 500}}, {name: b}], pod: {}, best: [a, b]}
  - {case: the tag that is asked for, nodes: [{name: a, images: {"nginx:latest": 500}}, {name: b, images: {"nginx:1.25": 500}}], pod: {image: "nginx:1.25"}, best: [b]}
  - {case: a port is no tag, nodes: [{name: a, images: {"localhost:5000/app:latest": 500}}, {name: b}], pod: {image: "localhost:5000/app"}, best: [a]}
  - {case: a digest, nodes: [{name: a, images: {"app@sha256:00": 500}}, {name: b}], pod: {image: "app@sha256:00"}, best: [a]}
  - {case: the larger image, nodes: [{name: a, images: {"x:1": 200}}, {name: b, images: {"y:1": 400}}], pod: {spec: {containers: [{name: x, image: "x:1"}, {name: t, image: "y:1"}]}}, best: [b]}
  - {case: two images, nodes: [{name: a, images: {"x:1": 300, "y:1": 300}}, {name: b, images: {"z:1": 400}}], pod: {spec: {containers: [{name: x, image: "x:1"}, {name: t, image: "y:1"}, {name: z, image: "z:1"}]}}, best: [a]}
  - {case: images of the start count, nodes: [{name: a, images: {"x:1": 500}}, {name: b}], pod: {spec: {initContainers: [{name: i, image: "x:1"}], containers: [{name: x, image: "y:1"}]}}, best: [a]}
  # 400 on one of three: 133; 300 on two of three: 200.
  - {case: one that many have counts for more, nodes: [{name: a, images: {"x:1": 400}}, {name: b, images: {"y:1": 300}}, {name: c, images: {"y:1": 300}}], pod: {spec: {containers: [{name: x, image: "x:1"}, {name: t, image: "y:1"}]}}, best: [b, c]}
  - {case: more than enough is enough, nodes: [{name: a, images: {"nginx:latest": 4000}}, {name: b, images: {"nginx:latest": 4000}}, {name: c}], pod: {}, best: [a, b]}
  - {case: negative sizes count for nothing, nodes: [{name: a, images: {"x:1": 500}}], objects: [{kind: Node, metadata: {name: b}, status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}, images: [{names: ["z:1", "t:1", "u:1"], sizeBytes: -9223372036854775807}]}}], pod: {spec: {containers: [{name: x, image: "x:1"}, {name: z, image: "z:1"}, {name: t, image: "t:1"}, {name: u, image: "u:1"}]}}, best: [a]}
