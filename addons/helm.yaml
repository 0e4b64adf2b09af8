# One of the two kinds with which k3s' users describe Helm releases. lib/cluster/charts acts on them.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $plural.helm.cattle.io}
spec:
  group: helm.cattle.io
  scope: Namespaced
  names: {kind: $kind, plural: $plural, shortNames: [$short]}
  versions:
  - name: v1
    served: true
    storage: true
#if is_chart
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Chart, type: string, jsonPath: .spec.chart}
    - {name: Version, type: string, jsonPath: .spec.version}
    - {name: TargetNamespace, type: string, jsonPath: .spec.targetNamespace}
    - {name: State, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
#end
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              values: {x-kubernetes-preserve-unknown-fields: true}
              valuesContent: &text {type: string}
              forceConflicts: &switch {type: boolean}
              valuesSecrets:
                type: array
                items: {type: object, properties: {name: *text, keys: {type: array, items: *text}, ignoreUpdates: *switch}}
              failurePolicy: {type: string, enum: [abort, reinstall, retry]}
              serverSide: {type: string, enum: ["true", "false", auto]}
#if is_chart
              chart: *text
              chartContent: *text
              version: *text
              repo: *text
              repoCA: *text
              repoCAConfigMap: &reference {type: object, properties: {name: *text}}
              authSecret: *reference
              dockerRegistrySecret: *reference
              authPassCredentials: *switch
              insecureSkipTLSVerify: *switch
              plainHTTP: *switch
              targetNamespace: *text
              createNamespace: *switch
              takeOwnership: *switch
              set: {type: object, additionalProperties: {x-kubernetes-int-or-string: true}}
              timeout: *text
              helmVersion: {type: string, enum: ["", v3]}
              driver:
                type: string
                enum: [secret, configmap]
                default: secret
                x-kubernetes-validations: [{rule: self == oldSelf, message: a release cannot change its driver}]
              bootstrap: *switch
              jobImage: *text
              backOffLimit: {type: integer, format: int32}
              podSecurityContext: &any {type: object, x-kubernetes-preserve-unknown-fields: true}
              securityContext: *any
          status: *any
#end
