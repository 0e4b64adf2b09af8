apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - secretbox:
      keys: $keys
#if local
  # Earlier releases stored the Secrets of a local cluster in plain text.
  - identity: {}
#end
