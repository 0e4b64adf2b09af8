"""What the schema does not say: a small valid object of each kind, and valid items of lists. "#" stands for the item's number.

A kind or item that is missing here is made from its required fields. If the server refuses that, its updates start from a
small object instead of the grown one; `run --verbose` tells which."""
from typing import Any

CONTAINER = {"name": "k#", "image": "i"}
POD = {"containers": [{"name": "c", "image": "i"}]}
LABELS = {"k0": "k0"}
WORKLOAD = {"selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": POD}}
JOB = {"template": {"spec": {**POD, "restartPolicy": "Never"}}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
RULE = {"apiGroups": ["k#"], "apiVersions": ["v1"], "resources": ["k#"], "operations": ["CREATE"]}
HOOK = {"name": "k#.example.com", "clientConfig": {"url": "https://127.0.0.1:1"}, "sideEffects": "None",
        "admissionReviewVersions": ["v1"]}
BINDING = {"roleRef": {"kind": "ClusterRole", "name": "none"}}
REQUIREMENT = {"key": "k#", "operator": "In", "values": ["v"]}
BACKEND = {"service": {"name": "s", "port": {"number": 80}}}
DEVICES = {"devices": {"requests": [{"name": "k0", "exactly": {"deviceClassName": "c"}}]}}
REVIEW = {"spec": {"resourceAttributes": {"verb": "get", "namespace": "default"}}}

KINDS: dict[str, dict[str, Any]] = {
    "Pod": {"spec": POD},
    "PodTemplate": {"template": {"spec": POD}},
    "ReplicationController": {"spec": {**WORKLOAD, "selector": LABELS}},
    "Deployment": {"spec": WORKLOAD}, "ReplicaSet": {"spec": WORKLOAD}, "DaemonSet": {"spec": WORKLOAD},
    "StatefulSet": {"spec": WORKLOAD},
    "ControllerRevision": {"revision": 1, "data": {}},
    "Job": {"spec": JOB},
    "CronJob": {"spec": {"schedule": "* * * * *", "jobTemplate": {"spec": JOB}}},
    "Service": {"spec": {"ports": [{"name": "p", "port": 80}]}},
    "EndpointSlice": {"addressType": "IPv4", "endpoints": []},
    "Event": {"eventTime": "2024-01-01T00:00:00.000000Z", "type": "Normal", "reason": "R", "action": "A",
              "reportingInstance": "i", "reportingController": "a.b/c", "reportingComponent": "a.b/c"},
    "PersistentVolumeClaim": {"spec": CLAIM},
    "PersistentVolume": {"spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1"},
                                  "csi": {"driver": "a.b", "volumeHandle": "h"}}},
    "DeviceClass": {"spec": {}},
    "ResourceClaim": {"spec": DEVICES}, "ResourceClaimTemplate": {"spec": {"spec": DEVICES}},
    "ResourceSlice": {"spec": {"driver": "a.b", "nodeName": "n", "pool": {"name": "p", "resourceSliceCount": 1}}},
    "StorageClass": {"provisioner": "a.b/c"},
    "VolumeAttachment": {"spec": {"attacher": "a.b", "nodeName": "n", "source": {"persistentVolumeName": "v"}}},
    "VolumeAttributesClass": {"driverName": "a.b", "parameters": {"a": "b"}},
    "ServiceCIDR": {"spec": {"cidrs": ["10.200.0.0/24"]}},
    "IPAddress": {"metadata": {"name": "@ip"}, "spec": {"parentRef": {"resource": "a", "name": "b"}}},
    "Ingress": {"spec": {"defaultBackend": BACKEND}},
    "IngressClass": {"spec": {"controller": "a.b/c"}},
    "HorizontalPodAutoscaler": {"spec": {"maxReplicas": 2, "scaleTargetRef": {
        "apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}}},
    "RoleBinding": BINDING, "ClusterRoleBinding": BINDING,
    "FlowSchema": {"spec": {"priorityLevelConfiguration": {"name": "exempt"}}},
    "PriorityLevelConfiguration": {"spec": {"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}},
    "MutatingAdmissionPolicy": {"spec": {"matchConstraints": {"resourceRules": [RULE]}, "reinvocationPolicy": "Never",
                                         "mutations": [{"patchType": "ApplyConfiguration",
                                                        "applyConfiguration": {"expression": "Object{}"}}]}},
    "MutatingAdmissionPolicyBinding": {"spec": {"policyName": "none"}},
    "ValidatingAdmissionPolicy": {"spec": {"matchConstraints": {"resourceRules": [RULE]},
                                           "validations": [{"expression": "true"}]}},
    "ValidatingAdmissionPolicyBinding": {"spec": {"policyName": "none", "validationActions": ["Deny"]}},
    "CustomResourceDefinition": {"metadata": {"name": "ks.k#.example.com"}, "spec": {
        "group": "k#.example.com", "scope": "Cluster", "names": {"plural": "ks", "kind": "K"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}},
    "APIService": {"metadata": {"name": "v1.k#.example.org"},
                   "spec": {"group": "k#.example.org", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}},
    "TokenReview": {"spec": {"token": "t"}},
    "SubjectAccessReview": {"spec": {**REVIEW["spec"], "user": "u"}},
    "LocalSubjectAccessReview": {"spec": {**REVIEW["spec"], "user": "u"}},
    "SelfSubjectAccessReview": REVIEW,
}

# By the name of their type.
ITEMS: dict[str, Any] = {
    "Container": CONTAINER, "EphemeralContainer": CONTAINER,
    "Toleration": {"key": "k#"},
    "Taint": {"key": "k#", "effect": "NoSchedule"},
    "VolumeMount": {"name": "k#", "mountPath": "/k#"},
    "VolumeDevice": {"name": "k#", "devicePath": "/dev/k#"},
    "VolumeProjection": {"configMap": {"name": "k#", "items": [{"key": "k", "path": "k#"}]}},
    "DownwardAPIVolumeFile": {"path": "k#", "fieldRef": {"fieldPath": "metadata.name"}},
    "EnvFromSource": {"configMapRef": {"name": "k#"}},
    "PodResourceClaim": {"name": "k#", "resourceClaimName": "c"},
    "DeviceRequest": {"name": "k#", "exactly": {"deviceClassName": "c"}},
    "DeviceSelector": {"cel": {"expression": "true"}},
    "HostAlias": {"ip": "10.0.0.1", "hostnames": ["k#"]},
    "TopologySpreadConstraint": {"maxSkew": 1, "topologyKey": "k#", "whenUnsatisfiable": "DoNotSchedule"},
    "LabelSelectorRequirement": REQUIREMENT, "NodeSelectorRequirement": REQUIREMENT,
    "WeightedPodAffinityTerm": {"weight": 1, "podAffinityTerm": {"topologyKey": "k#"}},
    "PreferredSchedulingTerm": {"weight": 1, "preference": {"matchExpressions": [REQUIREMENT]}},
    "NodeSelectorTerm": {"matchExpressions": [REQUIREMENT]},
    "TopologySelectorTerm": {"matchLabelExpressions": [{"key": "k#", "values": ["v"]}]},
    "PersistentVolumeClaim": {"metadata": {"name": "k#"}, "spec": CLAIM},
    "OwnerReference": {"apiVersion": "v1", "kind": "Pod", "name": "k#", "uid": "k#"},
    "ManagedFieldsEntry": {"manager": "k#", "operation": "Apply", "apiVersion": "v1", "fieldsType": "FieldsV1",
                           "fieldsV1": {"f:metadata": {"f:labels": {"f:k#": {}}}}},
    "EndpointAddress": {"ip": "@ip"},
    "EndpointSubset": {"addresses": [{"ip": "@ip"}], "ports": [{"name": "p", "port": 80}]},
    "Endpoint": {"addresses": ["@ip"]},
    "LimitRangeItem": {"type": "a.b/k#"},
    "PolicyRule": {"apiGroups": [""], "resources": ["k#"], "verbs": ["get"]},
    "Subject": {"kind": "User", "name": "k#", "user": {"name": "k#"}},
    "IngressRule": {"host": "k#"},
    "HTTPIngressPath": {"path": "/k#", "pathType": "Exact", "backend": BACKEND},
    "NetworkPolicyPeer": {"podSelector": {}},
    "IPBlock": {"cidr": "10.0.0.0/8"},
    "MetricSpec": {"type": "Resource", "resource": {"name": "k#", "target": {"type": "Utilization", "averageUtilization": 1}}},
    "MutatingWebhook": HOOK, "ValidatingWebhook": HOOK,
    "RuleWithOperations": RULE, "NamedRuleWithOperations": RULE,
    "Validation": {"expression": "# > -1"},
    "ValidationRule": {"rule": "# > -1"},
    "JSONSchemaProps": {"type": "string"},
    "CustomResourceDefinitionVersion": {"name": "k#", "served": False, "storage": False},
    "Quantity": "1", "Time": "2024-01-01T00:00:00Z", "MicroTime": "2024-01-01T00:00:00.000000Z", "IntOrString": 80,
}

# Texts and keys of maps, by the name of their field.
TEXTS = {"finalizers": "a.b/k#", "externalIPs": "@ip", "addresses": "@ip", "nameservers": "@ip", "ip": "@ip",
         "except": "@ip/32", "loadBalancerSourceRanges": "@ip/32", "limits": "a.b/k#", "requests": "a.b/k#",
         "hard": "a.b/k#", "used": "a.b/k#", "capacity": "a.b/k#", "allocatable": "a.b/k#", "nonResourceURLs": "/k#",
         "expression": "true", "status": "True",
         "annotations": "container.apparmor.security.beta.kubernetes.io/k#", "annotations value": "unconfined"}

# Fields that are compared with each other grow together, too.
TOGETHER = {
    "Secret": [("data", "stringData")],
    "ConfigMap": [("data", "binaryData"), ("metadata.managedFields", "metadata.labels")],
    "Deployment": [("spec.selector.matchLabels", "spec.template.metadata.labels"),
                   ("spec.selector.matchExpressions", "spec.template.metadata.labels")],
    "ReplicationController": [("spec.selector", "spec.template.metadata.labels")],
    "StatefulSet": [("spec.volumeClaimTemplates", "spec.template.spec.volumes"),
                    ("spec.volumeClaimTemplates", "spec.template.spec.containers.volumeMounts")],
    "Pod": [("spec.volumes", "spec.containers.volumeMounts"), ("spec.volumes", "spec.containers.volumeDevices"),
            ("spec.containers.volumeMounts", "spec.containers.volumeDevices"),
            ("spec.volumes", "spec.containers"), ("spec.containers", "spec.initContainers"),
            ("spec.containers", "metadata.annotations"),
            ("spec.resourceClaims", "spec.containers.resources.claims"),
            ("spec.containers.resources.limits", "spec.containers.resources.requests"),
            ("metadata.labels", "spec.topologySpreadConstraints.matchLabelKeys")],
    "ResourceQuota": [("status.hard", "status.used")],
    "LimitRange": [("spec.limits.min", "spec.limits.max", "spec.limits.default")],
}

SAME = [{"rule": "self == oldSelf"}]
NAMED = {"type": "object", "required": ["name"], "properties": {"name": {"type": "string", "maxLength": 20}}}
CUSTOM = {"type": "object", "properties": {"spec": {"type": "object", "properties": {
    "text": {"type": "string", "pattern": "^[a-z./]*$"},
    "list": {"type": "array", "items": {"type": "string"}},
    "set": {"type": "array", "maxItems": 5000, "x-kubernetes-list-type": "set", "items": {"type": "integer"},
            "x-kubernetes-validations": SAME},
    "keyed": {"type": "array", "maxItems": 5000, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"],
              "items": {**NAMED, "x-kubernetes-validations": SAME}, "x-kubernetes-validations": SAME},
    "map": {"type": "object", "maxProperties": 5000, "additionalProperties": {"type": "integer", "x-kubernetes-validations": SAME},
            "x-kubernetes-validations": SAME},
    "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}}}
