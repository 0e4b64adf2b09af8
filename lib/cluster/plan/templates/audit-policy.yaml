# Who changed what, and who read Secrets. The cluster's own traffic is left out, so that an idle cluster does not write to the log.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: None
  resources:
  - {group: coordination.k8s.io, resources: [leases]}
  - {group: "", resources: [events]}
  - {group: events.k8s.io}
  - {group: authentication.k8s.io}
  - {group: authorization.k8s.io}
- level: None
  users: ["system:kube-controller-manager", "system:kube-scheduler", "system:apiserver"]
- level: None
  userGroups: ["system:nodes", "system:serviceaccounts:kube-system"]
- level: Metadata
  resources:
  - {group: "", resources: [secrets, pods/exec, pods/attach, pods/portforward]}
- level: Metadata
  verbs: [create, update, patch, delete, deletecollection]
