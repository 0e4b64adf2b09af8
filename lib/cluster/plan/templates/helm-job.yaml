metadata:
  name: $job
  labels: {$label: $name}
  annotations: {$annotation: "$hash"}
spec:
  backoffLimit: $retries
  template:
    metadata: {labels: {$label: $name}}
    spec:
      restartPolicy: $restarts
      serviceAccountName: $account
      securityContext: $pod_security
#if bootstrap
      # The chart may be what makes nodes ready, such as a network plugin.
      hostNetwork: true
      tolerations:
      - {operator: Exists, effect: NoSchedule}
      - {operator: Exists, key: CriticalAddonsOnly}
      - {operator: Exists, key: node-role.kubernetes.io/etcd}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]}]
#end
      volumes: [{name: input, secret: {secretName: $secret}}, {name: tmp, emptyDir: {}}]
      containers:
      - name: helm
        image: $image
        imagePullPolicy: IfNotPresent
        command: [sh, /input/run]
        securityContext: $security
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts: [{name: input, mountPath: /input}, {name: tmp, mountPath: /tmp}]
#if bootstrap
        env: [{name: KUBERNETES_SERVICE_HOST, value: 127.0.0.1}, {name: KUBERNETES_SERVICE_PORT, value: "6443"}]
#end
