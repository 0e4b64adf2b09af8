# The label is the administrator's to give: a kubelet may not say of itself that it is the control plane's.
apiVersion: v1
kind: Node
metadata:
  name: $name
  labels:
    node-role.kubernetes.io/control-plane: ""
