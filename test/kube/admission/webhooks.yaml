# Webhooks and requests; README.md has the format.

definitions:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: widgets.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: widgets, singular: widget, kind: Widget, listKind: WidgetList}
    versions:
    - &version
      name: v1
      served: true
      storage: true
      subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties: {size: {type: string, default: small}, replicas: {type: integer, maximum: 100}}
            status: {type: object, properties: {replicas: {type: integer}}}
    - {<<: *version, name: v2, storage: false}

objects:
  widget: &widget {apiVersion: example.com/v1, kind: Widget, spec: {replicas: 1}}
  widget2: &widget2 {apiVersion: example.com/v2, kind: Widget, spec: {replicas: 1}}
  pod: &pod {spec: {containers: [{name: a, image: a}]}}
  deployment: &deployment
    spec:
      replicas: 1
      selector: {matchLabels: {app: a}}
      template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: a}]}}
  scaler: &scaler
    spec: {maxReplicas: 3, scaleTargetRef: {kind: Deployment, name: a, apiVersion: apps/v1}, targetCPUUtilizationPercentage: 70}
  data: &data {data: {x: "1"}}

cases:
# --- rules: operations
- case: rules-create-only
  validating: [{rules: [{operations: [CREATE]}]}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}, DELETE configmaps/a: null]
- case: rules-update-only
  validating: [{rules: [{operations: [UPDATE]}]}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}, DELETE configmaps/a: null]
- case: rules-delete-only
  validating: [{rules: [{operations: [DELETE]}]}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}, DELETE configmaps/a: null]
- case: rules-all-operations
  mutating: [{}]
  validating: [{}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}, DELETE configmaps/a: null]
- case: rules-reads-ask-nobody
  validating: [{rules: [{operations: [DELETE]}]}]
  requests: [POST configmaps: *data, GET configmaps/a: null, GET configmaps: null]
- case: rules-two-that-fit-ask-once
  validating: [{rules: [{operations: [CREATE]}, {operations: ["*"]}]}]
- case: rules-second-fits
  validating: [{rules: [{resources: [secrets]}, {resources: [configmaps]}]}]

# --- rules: groups, versions, resources, scopes
- case: rules-any-group
  validating: [{rules: [{apiGroups: ["*"]}]}]
- case: rules-other-group
  validating: [{rules: [{apiGroups: [apps]}]}]
- case: rules-any-version
  validating: [{rules: [{apiVersions: ["*"]}]}]
- case: rules-unknown-version
  validating: [{rules: [{apiVersions: [v7]}]}]
- case: rules-any-resource
  validating: [{rules: [{resources: ["*"]}]}]
- case: rules-any-resource-and-subresource
  validating: [{rules: [{resources: ["*/*"]}]}]
- case: rules-only-subresources
  validating: [{rules: [{resources: ["configmaps/status"]}]}]
- case: rules-resource-with-its-subresources
  validating: [{rules: [{resources: ["configmaps/*"]}]}]
- case: rules-star-leaves-out-subresources
  validating: [{rules: [{apiGroups: ["*"], apiVersions: ["*"], resources: ["*"], operations: [UPDATE]}]}]
  requests:
  - POST apps/v1 deployments: *deployment
  - PATCH merge apps/v1 deployments/a/scale: {spec: {replicas: 2}}
- case: rules-namespaced
  validating: [{rules: [{scope: Namespaced}]}]
- case: rules-cluster-leaves-out-namespaced
  validating: [{rules: [{scope: Cluster}]}]
- case: rules-cluster
  validating: &cluster-classes
  - objectSelector: {matchLabels: {case: rules-cluster}}
    rules: [{apiGroups: [scheduling.k8s.io], resources: [priorityclasses], scope: Cluster}]
  requests:
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {metadata: {name: rules-cluster, labels: {case: rules-cluster}}, value: 5}
- case: rules-namespaced-leave-out-cluster
  validating:
  - objectSelector: {matchLabels: {case: rules-left-out}}
    rules: [{apiGroups: [scheduling.k8s.io], resources: [priorityclasses], scope: Namespaced}]
  requests:
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {metadata: {name: rules-left-out, labels: {case: rules-left-out}}, value: 5}
- case: rules-configurations-ask-nobody
  validating:
  - objectSelector: {matchLabels: {case: rules-own}}
    rules: [{apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}]
  requests:
  - POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations: {metadata: {name: own, labels: {case: rules-own}}}

# --- another version of the same resource
- case: match-equivalent
  mutating: [{rules: [{resources: [events]}], answer: {patch: [{op: replace, path: /message, value: from v1}]}}]
  requests:
  - POST events.k8s.io/v1 events:
      {eventTime: "2020-01-02T03:04:05.000000Z", reportingController: example.com/a, reportingInstance: a, action: b, reason: c,
       type: Normal, note: d, regarding: {namespace: match-equivalent}}
- case: match-equivalent-exact
  mutating: [{matchPolicy: Exact, rules: [{resources: [events]}]}]
  requests:
  - POST events.k8s.io/v1 events:
      {eventTime: "2020-01-02T03:04:05.000000Z", reportingController: example.com/a, reportingInstance: a, action: b, reason: c,
       type: Normal, regarding: {namespace: match-equivalent-exact}}
- case: match-same-version
  validating: [{rules: [{apiGroups: [autoscaling], resources: [horizontalpodautoscalers]}]}]
  requests: [POST autoscaling/v1 horizontalpodautoscalers: *scaler]
- case: match-custom-equivalent
  validating: [{rules: &widgets-v1 [{apiGroups: [example.com], resources: [widgets]}]}]
  requests: [POST example.com/v2 widgets: *widget2]
- case: match-custom-exact
  validating: [{matchPolicy: Exact, rules: *widgets-v1}]
  requests: [POST example.com/v2 widgets: *widget2, POST example.com/v1 widgets: {<<: *widget, metadata: {name: b}}]
- case: match-custom-patch-of-other-version
  mutating: [{rules: *widgets-v1, answer: {patch: [{op: add, path: /spec/size, value: large}]}}]
  requests: [POST example.com/v2 widgets: *widget2]
- case: match-custom-prefers-own-version
  validating: [{rules: [{apiGroups: [example.com], apiVersions: [v1, v2], resources: [widgets]}]}]
  requests: [POST example.com/v2 widgets: *widget2]
- case: match-custom-subresource-of-other-version
  validating: [{rules: [{apiGroups: [example.com], resources: [widgets/status], operations: [UPDATE]}]}]
  requests:
  - POST example.com/v2 widgets: *widget2
  - PATCH merge example.com/v2 widgets/a/status: {status: {replicas: 3}}

# --- selectors
- case: select-namespace
  labels: {team: red}
  validating: [{namespaceSelector: {matchLabels: {team: red}}}, {namespaceSelector: {matchLabels: {team: blue}}}]
- case: select-namespace-expressions
  labels: {team: red}
  validating:
  - namespaceSelector: {matchExpressions: [{key: team, operator: In, values: [blue, red]}]}
  - namespaceSelector: {matchExpressions: [{key: team, operator: NotIn, values: [red]}]}
  - namespaceSelector: {matchExpressions: [{key: team, operator: Exists}]}
  - namespaceSelector: {matchExpressions: [{key: team, operator: DoesNotExist}]}
  - namespaceSelector: {matchExpressions: [{key: other, operator: NotIn, values: [red]}]}
- case: select-namespace-itself
  validating:
  - rules: [{resources: [namespaces]}]
  requests:
  - POST /api/v1/namespaces: {metadata: {name: select-1, labels: {case: select-namespace-itself}}}
  - POST /api/v1/namespaces: {metadata: {name: select-2}}
  - PATCH merge /api/v1/namespaces/select-1: {metadata: {labels: {case: null}}}
- case: select-namespace-deletion
  validating: [{rules: [{resources: [namespaces], operations: [DELETE]}], answer: {allowed: false}}]
  requests: [DELETE /api/v1/namespaces/select-namespace-deletion: null]
- case: select-object
  validating: [{objectSelector: {matchLabels: {x: y}}}]
  requests: [POST configmaps: {metadata: {labels: {x: y}}}, POST configmaps: {metadata: {name: b}}]
- case: select-old-object
  validating: [{objectSelector: {matchLabels: {x: y}}, rules: [{operations: [UPDATE, DELETE]}]}]
  requests:
  - POST configmaps: {metadata: {labels: {x: y}}}
  - PATCH merge configmaps/a: {metadata: {labels: {x: null}}}
  - PATCH merge configmaps/a: {data: {x: "1"}}
  - PATCH merge configmaps/a: {metadata: {labels: {x: y}}}
  - DELETE configmaps/a: null
- case: select-object-by-expression
  validating:
  - objectSelector: {matchExpressions: [{key: x, operator: DoesNotExist}]}
  - objectSelector: {matchExpressions: [{key: x, operator: NotIn, values: [y]}]}
  - objectSelector: {matchExpressions: [{key: x, operator: Exists}]}
- case: select-object-after-mutation
  mutating:
  - {answer: {patch: [{op: add, path: /metadata/labels, value: {x: y}}]}}
  - {objectSelector: {matchLabels: {x: y}}}
  validating: [{objectSelector: {matchLabels: {x: y}}}]
- case: select-object-without-labels-in-scale
  validating:
  - {objectSelector: {matchLabels: {x: y}}, rules: [{apiGroups: [apps], resources: [deployments/scale]}]}
  requests:
  - POST apps/v1 deployments: {<<: *deployment, metadata: {name: a, labels: {x: y}}}
  - PATCH merge apps/v1 deployments/a/scale: {spec: {replicas: 2}}

# --- webhooks that cannot be asked, or answer with something else
- case: fail-unreachable
  validating: [{clientConfig: &nowhere {url: "https://127.0.0.1:1/x"}}]
- case: fail-unreachable-ignored
  validating: [{failurePolicy: Ignore, clientConfig: *nowhere}]
- case: fail-unreachable-mutating
  mutating: [{clientConfig: *nowhere}]
- case: fail-no-service
  validating: [{clientConfig: {service: {namespace: default, name: none}}}]
- case: fail-no-service-ignored
  validating: [{failurePolicy: Ignore, clientConfig: {service: {namespace: default, name: none}}}]
- case: fail-slow
  validating: [{timeoutSeconds: 1, reply: {seconds: 2}}]
- case: fail-slow-ignored
  mutating: [{timeoutSeconds: 1, failurePolicy: Ignore, reply: {seconds: 2}}]
- case: fail-status-500
  validating: [{reply: {code: 500, text: broken}}]
- case: fail-status-500-ignored
  validating: [{failurePolicy: Ignore, reply: {code: 500, text: broken}}]
- case: fail-status-404
  validating: [{reply: {code: 404, text: "{}"}}]
- case: fail-status-201
  validating: [{reply: {code: 201}}]
- case: fail-garbage
  validating: [{reply: {text: "<html>"}}]
- case: fail-garbage-ignored
  validating: [{failurePolicy: Ignore, reply: {text: "<html>"}}]
- case: fail-empty
  validating: [{reply: {text: ""}}]
- case: fail-empty-object
  validating: [{reply: {text: "{}"}}]
- case: fail-half
  validating: [{reply: {text: '{"kind":"AdmissionReview","apiVersion":"admission.k8s.io/v1","response":{'}}]
- case: fail-oversized
  validating: [{reply: {text: "xxxxxxxxxxxxxxxx", times: 300000}}]
- case: fail-wrong-uid
  validating: [{answer: {uid: other}}]
- case: fail-wrong-uid-ignored
  validating: [{failurePolicy: Ignore, answer: {uid: other}}]
- case: fail-empty-uid
  validating: [{answer: {uid: ""}}]
- case: fail-wrong-version
  validating: [{reply: {apiVersion: admission.k8s.io/v1beta1}}]
- case: fail-unknown-version
  validating: [{reply: {apiVersion: admission.k8s.io/v7}}]
- case: fail-wrong-kind
  validating: [{reply: {kind: Review}}]
- case: fail-no-kind
  validating: [{reply: {kind: ""}}]
- case: fail-no-response
  validating: [{reply: {response: null}}]
- case: fail-allowed-is-text
  validating: [{answer: {allowed: "yes"}}]
- case: fail-older-review
  validating: [{admissionReviewVersions: [v1beta1]}]
- case: fail-prefers-older-review
  validating: [{admissionReviewVersions: [v1beta1, v1]}]
- case: fail-unknown-review-first
  validating: [{admissionReviewVersions: [v7, v1]}]
- case: fail-first-of-two
  validating: [{answer: {allowed: false}, reply: {seconds: 0.5}}, {clientConfig: *nowhere}]
- case: fail-mutating-ends-it
  mutating: [{answer: {allowed: false}}, {}]
  validating: [{}]
- case: fail-ignored-and-next-is-asked
  mutating: [{failurePolicy: Ignore, reply: {code: 500, text: ""}}, {}]

# --- denials
- case: deny-without-words
  validating: [{answer: {allowed: false}}]
- case: deny-with-message
  validating: [{answer: {allowed: false, status: {message: "no"}}}]
- case: deny-with-reason
  validating: [{answer: {allowed: false, status: {reason: Forbidden}}}]
- case: deny-with-own-reason
  validating: [{answer: {allowed: false, status: {reason: Moon, message: it is full}}}]
- case: deny-with-code
  validating: [{answer: {allowed: false, status: {code: 403, message: "no"}}}]
- case: deny-with-code-of-success
  validating: [{answer: {allowed: false, status: {code: 200, status: Success, message: "no"}}}]
- case: deny-with-code-500
  validating: [{answer: {allowed: false, status: {code: 503, reason: ServiceUnavailable, message: later}}}]
- case: deny-with-unknown-code
  validating: [{answer: {allowed: false, status: {code: 799, message: "no"}}}]
- case: deny-with-details
  validating:
  - answer:
      allowed: false
      status:
        code: 422
        reason: Invalid
        message: two things
        details: {name: b, kind: Moon, causes: [{reason: FieldValueInvalid, message: "no", field: data.x}], retryAfterSeconds: 3}
- case: deny-with-metadata
  validating: [{answer: {allowed: false, status: {metadata: {resourceVersion: "5", continue: x}, message: "no"}}}]
- case: deny-two
  validating:
  - {answer: {allowed: false, status: {message: first}}, reply: {seconds: 0.5}}
  - {answer: {allowed: false, status: {message: second}}}
- case: deny-with-lines
  validating: [{answer: {allowed: false, status: {message: "one\ntwo \"three\" \u00e9"}}}]
- case: deny-by-mutating
  mutating: [{answer: {allowed: false, status: {message: "no"}, patch: [{op: add, path: /data/y, value: "1"}]}}]
- case: deny-allowed-with-status
  validating: [{answer: {status: {code: 500, message: none of your business}}}]
- case: deny-deletion
  validating: [{rules: [{operations: [DELETE]}], answer: {allowed: false, status: {message: it stays}}}]
  requests: [POST configmaps: *data, DELETE configmaps/a: null, GET configmaps/a: null]

# --- patches
- case: patch-add
  mutating: [{answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: patch-remove
  mutating: [{answer: {patch: [{op: remove, path: /data/x}]}}]
- case: patch-replace
  mutating: [{answer: {patch: [{op: replace, path: /data/x, value: "2"}]}}]
- case: patch-move-and-copy
  mutating: [{answer: {patch: [{op: copy, from: /data/x, path: /data/y}, {op: move, from: /data/x, path: /data/z}]}}]
- case: patch-test-holds
  mutating: [{answer: {patch: [{op: test, path: /data/x, value: "1"}, {op: replace, path: /data/x, value: "2"}]}}]
- case: patch-test-fails
  mutating: [{answer: {patch: [{op: test, path: /data/x, value: "7"}, {op: replace, path: /data/x, value: "2"}]}}]
- case: patch-test-fails-ignored
  mutating: [{failurePolicy: Ignore, answer: {patch: [{op: test, path: /data/x, value: "7"}]}}]
- case: patch-remove-nothing
  mutating: [{answer: {patch: [{op: remove, path: /data/none}]}}]
- case: patch-replace-nothing
  mutating: [{answer: {patch: [{op: replace, path: /data/none, value: "1"}]}}]
- case: patch-add-below-nothing
  mutating: [{answer: {patch: [{op: add, path: /metadata/labels/x, value: "1"}]}}]
- case: patch-of-no-operations
  mutating: [{answer: {patch: []}}]
- case: patch-unknown-operation
  mutating: [{answer: {patch: [{op: twist, path: /data/x}]}}]
- case: patch-that-is-an-object
  mutating: [{answer: {patch: '{"data":{"y":"2"}}'}}]
- case: patch-that-is-an-object-ignored
  mutating: [{failurePolicy: Ignore, answer: {patch: '{"data":{"y":"2"}}'}}]
- case: patch-that-is-no-json
  mutating: [{answer: {patch: "a: b"}}]
- case: patch-without-type
  mutating: [{answer: {patchType: null, patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: patch-of-unknown-type
  mutating: [{answer: {patchType: MergePatch, patch: '{"data":{"y":"2"}}'}}]
- case: patch-type-without-patch
  mutating: [{answer: {patchType: JSONPatch}}]
- case: patch-from-validating
  validating: [{answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: patch-array-end
  mutating: [{answer: {patch: [{op: add, path: /metadata/finalizers/-, value: example.com/b}]}}]
  requests: [POST configmaps: {metadata: {finalizers: [example.com/a]}}]
- case: patch-array-past-end
  mutating: [{answer: {patch: [{op: add, path: /metadata/finalizers/5, value: example.com/b}]}}]
  requests: [POST configmaps: {metadata: {finalizers: [example.com/a]}}]
- case: patch-array-first
  mutating: [{answer: {patch: [{op: add, path: /metadata/finalizers/0, value: example.com/b}]}}]
  requests: [POST configmaps: {metadata: {finalizers: [example.com/a]}}]
- case: patch-escaped-path
  mutating: [{answer: {patch: [{op: add, path: /metadata/annotations, value: {}}, {op: add, path: /metadata/annotations/a~1b, value: c}]}}]
- case: patch-makes-it-invalid
  mutating: [{answer: {patch: [{op: add, path: /data/a b, value: "2"}]}}]
- case: patch-with-wrong-type
  mutating: [{answer: {patch: [{op: add, path: /data/y, value: 2}]}}]
- case: patch-adds-unknown-member
  mutating: [{answer: {patch: [{op: add, path: /colour, value: red}]}}]
- case: patch-makes-another-kind
  mutating: [{answer: {patch: [{op: replace, path: /kind, value: Secret}]}}]
- case: patch-makes-unknown-kind
  mutating: [{answer: {patch: [{op: replace, path: /kind, value: Moon}]}}]
- case: patch-replaces-all
  mutating: [{answer: {patch: [{op: replace, path: "", value: {kind: ConfigMap, apiVersion: v1, metadata: {name: a}, data: {new: "1"}}}]}}]
- case: patch-makes-a-list
  mutating: [{answer: {patch: [{op: replace, path: "", value: []}]}}]
- case: patch-changes-name
  mutating: [{answer: {patch: [{op: replace, path: /metadata/name, value: b}]}}]
- case: patch-changes-namespace
  mutating: [{answer: {patch: [{op: replace, path: /metadata/namespace, value: default}]}}]
- case: patch-changes-name-in-update
  mutating: [{rules: [{operations: [UPDATE]}], answer: {patch: [{op: replace, path: /metadata/name, value: b}]}}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}]
- case: patch-changes-uid-in-update
  mutating: [{rules: [{operations: [UPDATE]}], answer: {patch: [{op: replace, path: /metadata/uid, value: other}]}}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}]
- case: patch-changes-version-in-update
  mutating: [{rules: [{operations: [UPDATE]}], answer: {patch: [{op: replace, path: /metadata/resourceVersion, value: "1"}]}}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}]
- case: patch-undoes-an-update
  mutating: [{rules: [{operations: [UPDATE]}], answer: {patch: [{op: remove, path: /data/y}]}}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "2"}}]
- case: patch-of-a-deletion
  mutating: [{rules: [{operations: [DELETE]}], answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
  requests: [POST configmaps: *data, DELETE configmaps/a: null]
- case: patch-generated-name
  mutating: [{answer: {patch: [{op: add, path: /metadata/name, value: chosen}]}}]
  requests: [POST configmaps: {metadata: {generateName: a-}}]
- case: patch-custom-below-schema
  mutating: [{rules: *widgets-v1, answer: {patch: [{op: replace, path: /spec/replicas, value: 101}]}}]
  requests: [POST example.com/v1 widgets: *widget]
- case: patch-custom-default-again
  mutating: [{rules: *widgets-v1, answer: {patch: [{op: remove, path: /spec/size}, {op: add, path: /spec/colour, value: red}]}}]
  requests: [POST example.com/v1 widgets: *widget]
- case: patch-immutable-member
  mutating: [{rules: [{operations: [UPDATE]}], answer: {patch: [{op: add, path: /data/y, value: "3"}]}}]
  requests: [POST configmaps: {data: {x: "1"}, immutable: true}, PATCH merge configmaps/a: {metadata: {labels: {a: b}}}]

# --- order, and being asked again
- case: order-by-configuration
  mutating: [{in: -2, name: m1}, {in: -1, name: m2}, {in: -1, name: m3}]
- case: order-sees-changes-before
  mutating: [{answer: {patch: [{op: add, path: /data/y, value: "2"}]}}, {answer: {patch: [{op: remove, path: /data/y}]}}]
  validating: [{}]
- case: again-after-a-change
  mutating: [{reinvocationPolicy: IfNeeded}, {answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: again-not-without-a-change
  mutating: [{reinvocationPolicy: IfNeeded}, {}]
- case: again-not-after-a-patch-of-nothing
  mutating: [{reinvocationPolicy: IfNeeded}, {answer: {patch: [{op: replace, path: /data/x, value: "1"}]}}]
- case: again-not-for-own-change
  mutating: [{reinvocationPolicy: IfNeeded, answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: again-never
  mutating: [{}, {answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
- case: again-once-with-two-changes
  mutating:
  - {reinvocationPolicy: IfNeeded, answer: {patch: [{op: add, path: /data/y, value: "1"}]}}
  - {reinvocationPolicy: IfNeeded, answer: {patch: [{op: add, path: /data/y, value: "2"}]}}
- case: again-with-a-later-one
  mutating:
  - {reinvocationPolicy: IfNeeded}
  - {answer: {patch: [{op: add, path: /data/y, value: "1"}]}}
  - {reinvocationPolicy: IfNeeded}
- case: again-selected-by-then
  mutating:
  - {reinvocationPolicy: IfNeeded, objectSelector: {matchLabels: {x: y}}}
  - {answer: {patch: [{op: add, path: /metadata/labels, value: {x: y}}]}}

# --- dry runs
- case: dry-run-none
  validating: [{}]
  requests: ["POST configmaps?dryRun=All": *data, GET configmaps/a: null]
- case: dry-run-none-on-dry-run
  validating: [{sideEffects: NoneOnDryRun}]
  requests: ["POST configmaps?dryRun=All": *data]
- case: dry-run-patched
  mutating: [{answer: {patch: [{op: add, path: /data/y, value: "2"}]}}]
  requests: ["POST configmaps?dryRun=All": *data]
- case: dry-run-deletion
  validating: [{rules: [{operations: [DELETE]}]}]
  requests: [POST configmaps: *data, "DELETE configmaps/a?dryRun=All": null]

# --- warnings
- case: warn-once
  validating: [{answer: {warnings: [mind the gap]}}]
- case: warn-of-two
  mutating: [{answer: {warnings: [first]}}]
  validating: [{answer: {warnings: [second, third]}}]
- case: warn-twice-the-same
  mutating: [{answer: {warnings: [same]}}]
  validating: [{answer: {warnings: [same]}}]
- case: warn-and-deny
  validating: [{answer: {allowed: false, warnings: [mind the gap]}}]
- case: warn-empty
  validating: [{answer: {warnings: ["", x]}}]
- case: warn-quoted
  validating: [{answer: {warnings: ['say "a\b"']}}]
- case: warn-control-characters
  validating: [{answer: {warnings: ["a\nb\tc\x01d\x7f"]}}]
- case: warn-line-ends
  validating: [{answer: {warnings: ["a\r\nX-Other: b"]}}]
- case: warn-long
  validating: [{answer: {warnings: [&long "0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789 0123456789"]}}]
- case: warn-letters
  validating: [{answer: {warnings: ["gr\u00fc\u00dfe \u65e5\u672c"]}}]

# --- verbs and subresources
- case: verb-put
  validating: [{rules: [{operations: [UPDATE]}]}]
  requests: [POST configmaps: *data, PUT configmaps/a: {metadata: {name: a}, data: {x: "2"}}]
- case: verb-put-that-creates
  validating: [{}]
  requests: [PUT configmaps/a: {metadata: {name: a}, data: {x: "2"}}]
- case: verb-json-patch
  validating: [{rules: [{operations: [UPDATE]}]}]
  requests: [POST configmaps: *data, PATCH json configmaps/a: [{op: add, path: /data/y, value: "2"}]]
- case: verb-patch-without-change
  validating: [{rules: [{operations: [UPDATE]}]}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {x: "1"}}]
- case: verb-apply-creates
  validating: [{}]
  requests:
  - "PATCH apply configmaps/a?fieldManager=me": {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "1"}}
- case: verb-apply-updates
  validating: [{rules: [{operations: [UPDATE]}]}]
  requests:
  - "PATCH apply configmaps/a?fieldManager=me": {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "1"}}
  - "PATCH apply configmaps/a?fieldManager=me&force=true": {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "2"}}
- case: verb-field-manager
  validating: [{}]
  requests: ["POST configmaps?fieldManager=me": *data]
- case: verb-delete-with-options
  validating: [{rules: [{operations: [DELETE]}]}]
  requests:
  - POST configmaps: *data
  - DELETE configmaps/a: {kind: DeleteOptions, apiVersion: v1, gracePeriodSeconds: 5, propagationPolicy: Background}
- case: verb-delete-collection
  validating: [{rules: [{operations: [DELETE]}], answer: {allowed: false, status: {message: they stay}}}]
  requests: [POST configmaps: *data, DELETE configmaps: null, GET configmaps/a: null]
- case: verb-delete-collection-allowed
  validating: [{rules: [{operations: [DELETE]}]}]
  requests: [POST configmaps: *data, DELETE configmaps: null]
- case: verb-delete-nothing
  validating: [{rules: [{operations: [DELETE]}]}]
  requests: [DELETE configmaps/none: null]
- case: verb-delete-custom
  validating: [{rules: *widgets-v1}]
  requests: [POST example.com/v1 widgets: *widget, DELETE example.com/v1 widgets/a: null]
- case: verb-generated-name
  validating: [{}]
  requests: ["POST configmaps?dryRun=All": {metadata: {generateName: ""}}]
- case: verb-user
  user: alice
  validating: [{}]
- case: sub-scale
  mutating:
  - rules: [{apiGroups: [apps], resources: [deployments/scale]}]
    answer: {patch: [{op: replace, path: /spec/replicas, value: 2}]}
  requests:
  - POST apps/v1 deployments: *deployment
  - PATCH merge apps/v1 deployments/a/scale: {spec: {replicas: 9}}
- case: sub-scale-of-custom
  validating: [{rules: [{apiGroups: [example.com], apiVersions: ["*"], resources: [widgets/scale]}]}]
  requests: [POST example.com/v1 widgets: *widget, PATCH merge example.com/v1 widgets/a/scale: {spec: {replicas: 9}}]
- case: sub-status-of-custom
  mutating:
  - rules: [{apiGroups: [example.com], resources: [widgets/status]}]
    answer: {patch: [{op: replace, path: /spec/replicas, value: 7}, {op: replace, path: /status/replicas, value: 8}]}
  requests: [POST example.com/v1 widgets: *widget, PATCH merge example.com/v1 widgets/a/status: {status: {replicas: 2}}]
- case: sub-status
  validating: [{rules: [{resources: [pods/status]}]}]
  requests: [POST pods: *pod, PATCH merge pods/a/status: {status: {message: x}}]
- case: sub-binding
  validating: [{rules: [{resources: [pods/binding]}]}]
  requests: [POST pods: *pod, POST pods/a/binding: {metadata: {name: a}, target: {kind: Node, name: n}}]
- case: sub-binding-denied
  validating: [{rules: [{resources: [pods/binding]}], answer: {allowed: false, status: {code: 409, reason: Conflict, message: "no"}}}]
  requests: [POST pods: *pod, POST pods/a/binding: {metadata: {name: a}, target: {kind: Node, name: n}}]
- case: sub-eviction
  validating: [{rules: [{resources: [pods, pods/eviction], operations: [CREATE, DELETE]}]}]
  requests:
  - POST pods: *pod
  - POST pods/a/eviction: {apiVersion: policy/v1beta1, kind: Eviction, metadata: {name: a}}
