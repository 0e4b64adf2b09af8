# Scenes of test_kubelet_extremes.c: a node, the pod under test, and the pods that the node has.
parts:
  - &node {apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: "4000", memory: 4Gi, pods: "9", hugepages-2Mi: 8Mi}}}
  - &p {name: p, namespace: a, uid: u}
  - &asks [{name: c, image: i, resources: {requests: {cpu: "1", memory: 1Gi}}}]
  - &a {apiVersion: v1, kind: Pod, metadata: {name: a, namespace: a}, spec: {containers: *asks}}
  - &b {apiVersion: v1, kind: Pod, metadata: {name: b, namespace: a}, spec: {containers: *asks}}
  - &probe {exec: {command: [x]}}
  - &ended {terminated: {exitCode: 1, startedAt: "2023-01-01T00:00:00Z", finishedAt: "2023-01-01T00:00:09Z"}}

scenes:
  - - *node
    - apiVersion: v1
      kind: Pod
      metadata: *p
      spec:
        priority: 2000000000
        resources: {requests: {memory: 4Gi}}
        initContainers: [{name: s, image: i, restartPolicy: Always, resources: {requests: {memory: 1Gi}}}]
        containers:
          - name: c
            image: i
            resources: {requests: {cpu: "1", memory: 2Gi}, limits: {cpu: "2", memory: 3Gi}}
            lifecycle: {preStop: {sleep: {seconds: 5}}}
            startupProbe: *probe
            readinessProbe: *probe
            livenessProbe: *probe
    - *a
    - *b

  # A pod that an earlier kubelet has run.
  - - *node
    - apiVersion: v1
      kind: Pod
      metadata: *p
      spec:
        activeDeadlineSeconds: 2000000000
        containers:
          - {name: c, image: i, resources: {limits: {cpu: "1", hugepages-2Mi: 2Mi}}, lifecycle: {preStop: *probe}}
          - {name: d, image: i}
      status:
        phase: Running
        startTime: "2023-01-01T00:00:00Z"
        conditions: [{type: Ready, status: "True"}]
        containerStatuses:
          - {name: c, state: {running: {}}, lastState: *ended, allocatedResources: {cpu: "1"}, resources: {requests: {cpu: "1"}}}
          - {name: d, state: *ended}
    - *a
