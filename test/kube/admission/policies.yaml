# ValidatingAdmissionPolicies, requests, and what Kubernetes 1.32 answers; README.md has the format.

cases:
# --- validations and their messages
- case: valid-true
  policy: {validations: [{expression: "object.data.x == '1'"}]}
  expect: [allowed]
- case: valid-false
  policy: {validations: [{expression: "object.data.x == '2'"}]}
  expect: [{denied: "failed expression: object.data.x == '2'"}]
- case: valid-message
  policy: {validations: [{expression: "false", message: not today}]}
  expect: [{denied: not today}]
- case: valid-message-is-trimmed
  policy: {validations: [{expression: "false", message: " not today "}]}
  expect: [{denied: not today}]
- case: valid-expression-is-trimmed
  policy: {validations: [{expression: " 1 > 2 "}]}
  expect: [{denied: "failed expression: 1 > 2"}]
- case: valid-first-of-two-is-heard
  policy: {validations: [{expression: "true"}, {expression: "false", message: second}, {expression: "false", message: third}]}
  expect: [{denied: second}]
- case: valid-message-expression
  policy: {validations: [{expression: "false", message: plain, messageExpression: "'x is ' + object.data.x"}]}
  expect: [{denied: x is 1}]
- case: valid-message-expression-is-trimmed
  policy: {validations: [{expression: "false", messageExpression: "'  x  '"}]}
  expect: [{denied: x}]
- case: valid-message-expression-is-empty
  policy: {validations: [{expression: "false", message: plain, messageExpression: "''"}]}
  expect: [{denied: plain}]
- case: valid-message-expression-is-blank
  policy: {validations: [{expression: "false", messageExpression: "'   '"}]}
  expect: [{denied: "failed expression: false"}]
- case: valid-message-expression-has-lines
  policy: {validations: [{expression: "false", message: plain, messageExpression: "'a\\nb'"}]}
  expect: [{denied: plain}]
- case: valid-message-expression-is-too-long
  policy: {validations: [{expression: "false", message: plain, messageExpression: "string(object.data.long)"}]}
  requests: [POST configmaps: {data: {long: {text: x, times: 5121}}}, POST configmaps: {data: {long: {text: x, times: 1000}}}]
  expect: [{denied: plain}, {denied: {text: x, times: 1000}}]
- case: valid-message-expression-fails
  policy: {validations: [{expression: "false", message: plain, messageExpression: "string(object.data.none)"}]}
  expect: [{denied: plain}]
- case: valid-reason-forbidden
  policy: {validations: [{expression: "false", reason: Forbidden}]}
  expect: [{denied: "failed expression: false", reason: Forbidden, code: 403}]
- case: valid-reason-too-large
  policy: {validations: [{expression: "false", reason: RequestEntityTooLarge}]}
  expect: [{denied: "failed expression: false", reason: RequestEntityTooLarge, code: 413}]

# --- what expressions see
- case: see-old-object
  policy: {validations: [{expression: "oldObject == null || oldObject.data.x == object.data.x", message: x stays}]}
  requests: [POST configmaps: &data {data: {x: "1"}}, PATCH merge configmaps/a: {data: {x: "2"}}, PATCH merge configmaps/a: {data: {y: "2"}}]
  expect: [allowed, {denied: x stays}, allowed]
- case: see-deletion
  policy: {validations: [{expression: "object != null || oldObject.data.x != '1'", message: it stays}]}
  requests: [POST configmaps: *data, DELETE configmaps/a: null]
  expect: [allowed, {denied: it stays}]
- case: see-request
  policy:
    validations:
    - expression: "false"
      messageExpression: >-
        request.operation + ' ' + request.kind.kind + ' ' + request.resource.resource + ' ' + request.name + ' ' +
        request.namespace + ' ' + string(request.dryRun)
  requests: ["POST configmaps?dryRun=All": *data]
  expect: [{denied: CREATE ConfigMap configmaps a see-request true}]
- case: see-user
  user: alice
  policy: {validations: [{expression: "false", messageExpression: "request.userInfo.username + ' of ' + request.userInfo.groups[0]"}]}
  expect: [{denied: alice of team}]
- case: see-namespace
  labels: {team: red}
  policy: {validations: [{expression: "namespaceObject.metadata.labels.team == 'blue'", messageExpression: "namespaceObject.metadata.name"}]}
  expect: [{denied: see-namespace}]
- case: see-no-namespace
  policy:
    matchConstraints: {resourceRules: [{apiGroups: [scheduling.k8s.io], resources: [priorityclasses]}]}
    validations: [{expression: "namespaceObject != null", message: there is none}]
  binding: {matchResources: {objectSelector: {matchLabels: {case: see-no-namespace}}}}
  requests:
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {metadata: {name: see-none, labels: {case: see-no-namespace}}, value: 5}
  expect: [{denied: there is none, about: priorityclasses.scheduling.k8s.io "see-none"}]
- case: see-authorizer
  policy:
    validations:
    - expression: "authorizer.group('').resource('secrets').namespace('default').check('get').allowed()"
      message: no right to secrets
  user: alice
  expect: [{denied: no right to secrets}]
- case: see-authorizer-of-the-request
  policy: {validations: [{expression: "authorizer.requestResource.check('create').allowed()"}]}
  expect: [allowed]
- case: see-options
  policy: {validations: [{expression: "request.options.fieldManager == 'me'", message: who is it}]}
  requests: ["POST configmaps?fieldManager=me": *data, "POST configmaps?fieldManager=you": *data]
  expect: [allowed, {denied: who is it}]

# --- variables
- case: var-used
  policy: {variables: [{name: x, expression: "object.data.x"}], validations: [{expression: "variables.x == '2'", messageExpression: "string(variables.x)"}]}
  expect: [{denied: "1"}]
- case: var-of-another
  policy:
    variables: [{name: a, expression: "2"}, {name: b, expression: "variables.a * 3"}]
    validations: [{expression: "variables.b == 7", messageExpression: "string(variables.b)"}]
  expect: [{denied: "6"}]
- case: var-that-fails-unused
  policy: {variables: [{name: x, expression: "object.data.none"}], validations: [{expression: "true || variables.x == ''"}]}
  expect: [allowed]

# --- conditions
- case: condition-true
  policy: {matchConditions: [{name: a, expression: "true"}], validations: [{expression: "false"}]}
  expect: [{denied: "failed expression: false"}]
- case: condition-false
  policy: {matchConditions: [{name: a, expression: "true"}, {name: b, expression: "false"}], validations: [{expression: "false"}]}
  expect: [allowed]
- case: condition-fails
  policy: {matchConditions: [{name: a, expression: "object.data.none == ''"}], validations: [{expression: "true"}]}
  expect: [{denied: "expression 'object.data.none == ''' resulted in error: no such key: none"}]
- case: condition-fails-ignored
  policy: {failurePolicy: Ignore, matchConditions: [{name: a, expression: "object.data.none == ''"}], validations: [{expression: "false"}]}
  expect: [allowed]
- case: condition-false-beside-one-that-fails
  policy:
    matchConditions: [{name: a, expression: "object.data.none == ''"}, {name: b, expression: "false"}]
    validations: [{expression: "false"}]
  expect: [allowed]

# --- parameters
- case: param-by-name
  before: [POST configmaps: {metadata: {name: limits}, data: {most: "0"}}]
  policy: &most {paramKind: &map {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "int(object.data.x) <= int(params.data.most)"}]}
  binding: {paramRef: {name: limits, parameterNotFoundAction: Deny}}
  expect: [{denied: "failed expression: int(object.data.x) <= int(params.data.most)"}]
- case: param-in-another-namespace
  before: [POST /api/v1/namespaces/default/configmaps: {metadata: {name: limits}, data: {most: "5"}}]
  policy: *most
  binding: {paramRef: {name: limits, namespace: default, parameterNotFoundAction: Deny}}
  expect: [allowed]
- case: param-by-selector
  before:
  - POST configmaps: {metadata: {name: one, labels: {limit: "yes"}}, data: {most: "5"}}
  - POST configmaps: {metadata: {name: two, labels: {limit: "yes"}}, data: {most: "0"}}
  - POST configmaps: {metadata: {name: three}, data: {most: none}}
  policy: *most
  binding: {paramRef: {selector: {matchLabels: {limit: "yes"}}, parameterNotFoundAction: Deny}}
  expect: [{denied: "failed expression: int(object.data.x) <= int(params.data.most)"}]
- case: param-not-found
  policy: *most
  binding: {paramRef: {name: none, parameterNotFoundAction: Deny}}
  expect: [{denied: &unfound "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction"}]
- case: param-not-found-allowed
  policy: *most
  binding: {paramRef: {name: none, parameterNotFoundAction: Allow}}
  expect: [allowed]
- case: param-not-found-ignored
  policy: {<<: *most, failurePolicy: Ignore}
  binding: {paramRef: {name: none, parameterNotFoundAction: Deny}}
  expect: [allowed]
- case: param-not-found-denies-whatever-the-action
  policy: *most
  binding: {validationActions: [Audit], paramRef: {name: none, parameterNotFoundAction: Deny}}
  expect: [{denied: *unfound}]
- case: param-selected-none
  policy: *most
  binding: {paramRef: {selector: {matchLabels: {limit: "yes"}}, parameterNotFoundAction: Deny}}
  expect: [{denied: *unfound}]
- case: param-without-reference
  policy: {paramKind: *map, validations: [{expression: "params != null", message: without}]}
  expect: [{denied: without}]

# --- actions and failures
- case: act-warn
  policy: {validations: [{expression: "false", message: careful}]}
  binding: {validationActions: [Warn]}
  expect: [{warned: [careful]}]
- case: act-warn-of-each
  policy: {validations: [{expression: "false", message: first}, {expression: "true"}, {expression: "false", message: second}]}
  binding: {validationActions: [Warn]}
  expect: [{warned: [first, second]}]
- case: act-audit
  policy: {validations: [{expression: "false"}]}
  binding: {validationActions: [Audit]}
  expect: [allowed]
- case: act-warn-and-audit
  policy: {validations: [{expression: "false", message: careful}]}
  binding: {validationActions: [Warn, Audit]}
  expect: [{warned: [careful]}]
- case: act-warn-of-a-failure
  policy: {validations: [{expression: "object.data.none == ''"}]}
  binding: {validationActions: [Warn]}
  expect: [{warned: ["expression 'object.data.none == ''' resulted in error: no such key: none"]}]
- case: fail-runtime
  policy: {validations: [{expression: "object.data.none == ''", reason: Forbidden}]}
  expect: [{denied: "expression 'object.data.none == ''' resulted in error: no such key: none"}]
- case: fail-runtime-ignored
  policy: {failurePolicy: Ignore, validations: [{expression: "object.data.none == ''"}]}
  expect: [allowed]
- case: fail-ignored-but-the-next-counts
  policy: {failurePolicy: Ignore, validations: [{expression: "object.data.none == ''"}, {expression: "false", message: next}]}
  expect: [{denied: next}]
- case: fail-division
  policy: {validations: [{expression: "1 / (int(object.data.x) - 1) == 1"}]}
  expect: [{denied: "expression '1 / (int(object.data.x) - 1) == 1' resulted in error: division by zero"}]

# --- which requests
- case: match-excluded
  policy:
    matchConstraints: {excludeResourceRules: [{operations: [UPDATE]}]}
    validations: [{expression: "!has(object.data.y)", message: no y}]
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "1"}}, POST configmaps: {metadata: {name: b}, data: {y: "1"}}]
  expect: [allowed, allowed, {denied: no y, about: configmaps "b"}]
- case: match-excluded-by-name
  policy:
    matchConstraints: {excludeResourceRules: [{resourceNames: [free]}]}
    validations: [{expression: "false", message: "no"}]
  requests: [POST configmaps: {metadata: {name: free}}, POST configmaps: *data]
  expect: [allowed, {denied: "no"}]
- case: match-rules-of-the-binding
  policy: {validations: [{expression: "false", message: "no"}]}
  binding: {matchResources: {resourceRules: [{operations: [UPDATE]}]}}
  requests: [POST configmaps: *data, PATCH merge configmaps/a: {data: {y: "1"}}]
  expect: [allowed, {denied: "no"}]
- case: match-excluded-by-the-binding
  policy: {validations: [{expression: "false", message: "no"}]}
  binding: {matchResources: {excludeResourceRules: [{operations: [CREATE]}]}}
  expect: [allowed]
- case: match-selected-by-the-binding
  policy: {validations: [{expression: "false", message: "no"}]}
  binding: {matchResources: {objectSelector: {matchLabels: {x: y}}}}
  requests: [POST configmaps: *data, POST configmaps: {metadata: {name: b, labels: {x: y}}}]
  expect: [allowed, {denied: "no", about: configmaps "b"}]
- case: match-selected-by-the-policy
  policy:
    matchConstraints: {objectSelector: {matchLabels: {x: y}}}
    validations: [{expression: "false", message: "no"}]
  requests: [POST configmaps: *data, POST configmaps: {metadata: {name: b, labels: {x: y}}}]
  expect: [allowed, {denied: "no", about: configmaps "b"}]

# --- definitions that are refused
- case: refuse-without-validations
  policy: {}
  refused: "spec.validations: Required value: validations or auditAnnotations must contain at least one item"
- case: refuse-empty-expression
  policy: {validations: [{expression: " "}]}
  refused: "spec.validations[0].expression: Required value: expression is not specified"
- case: refuse-syntax
  policy: {validations: [{expression: "object.data. =="}]}
  refused: "spec.validations[0].expression: Invalid value: \"object.data. ==\": compilation failed: "
- case: refuse-another-type
  policy: {validations: [{expression: "1 + 1"}]}
  refused: "spec.validations[0].expression: Invalid value: \"1 + 1\": must evaluate to bool"
- case: refuse-message-of-another-type
  policy: {validations: [{expression: "true", messageExpression: "1 + 1"}]}
  refused: "spec.validations[0].messageExpression: Invalid value: \"1 + 1\": must evaluate to string"
- case: refuse-message-with-lines
  policy: {validations: [{expression: "true", message: "a\nb"}]}
  refused: "spec.validations[0].message: Invalid value: \"a\\nb\": message must not contain line breaks"
- case: refuse-unknown-name
  policy: {validations: [{expression: "moon == 1"}]}
  refused: "undeclared reference to 'moon'"
- case: refuse-unknown-variable
  policy: {validations: [{expression: "variables.none == 1"}]}
  refused: "undefined field 'none'"
- case: refuse-params-without-kind
  policy: {validations: [{expression: "params.data.x == ''"}]}
  refused: "undeclared reference to 'params'"
- case: refuse-unknown-reason
  policy: {validations: [{expression: "true", reason: Moon}]}
  refused: "spec.validations[0].reason: Unsupported value: \"Moon\": supported values: "
- case: refuse-two-conditions-of-one-name
  policy: {matchConditions: [{name: a, expression: "true"}, {name: a, expression: "true"}], validations: [{expression: "true"}]}
  refused: "spec.matchConditions[1].name: Duplicate value: \"a\""
- case: refuse-variable-name
  policy: {variables: [{name: a-b, expression: "true"}], validations: [{expression: "true"}]}
  refused: "spec.variables[0].name: Invalid value: \"a-b\": name is not a valid CEL identifier"
- case: refuse-param-kind
  policy: {paramKind: {apiVersion: v1/v2/v3, kind: A}, validations: [{expression: "true"}]}
  refused: "spec.paramKind.apiVersion: Invalid value: \"v1/v2/v3\": unexpected GroupVersion string: v1/v2/v3"
