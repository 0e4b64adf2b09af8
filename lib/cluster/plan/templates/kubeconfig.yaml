apiVersion: v1
kind: Config
current-context: keelson
contexts:
- {name: keelson, context: {cluster: keelson, user: keelson}}
clusters:
- name: keelson
  cluster: {$cluster}
users:
- name: keelson
  user: {$user}
