# Shows a process of a local control plane as a pod. Requests and probes are kubeadm's.
apiVersion: v1
kind: Pod
metadata:
  name: $name
  namespace: kube-system
  labels: {component: $name, tier: control-plane}
#if has_containers
  # For a kubelet that would start the process otherwise.
  annotations: {keelson.io/process: $pid_file, keelson.io/process-log: $log}
#end
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: $name
    image: keelson/$name:$version
    imagePullPolicy: IfNotPresent
    command: $command
    resources: {requests: {cpu: $cpu}}
#if has_probe
    livenessProbe: {failureThreshold: 8, timeoutSeconds: 15, $probe}
    startupProbe: {failureThreshold: 24, timeoutSeconds: 15, $probe}
#end
    volumeMounts: [{name: data, mountPath: $dir}]
  volumes:
  - {name: data, hostPath: {type: DirectoryOrCreate, path: $dir}}
