"""Fields of claims, volumes and jobs that became mutable after 1.32."""
from access import Client, expect_none

CLAIMS, VOLUMES = "/api/v1/namespaces/default/persistentvolumeclaims", "/api/v1/persistentvolumes"
QUOTAS, JOBS = "/api/v1/namespaces/default/resourcequotas", "/apis/batch/v1/namespaces/default/jobs"
CLASSES = "/apis/storage.k8s.io/v1/volumeattributesclasses"
NAMED = {"metadata": {"name": "x"}}


def case_upstream134_mutable_attributes_class(server):
    def wants(path, name, code, message=""):
        return "PATCH", f"{path}/x", {"spec": {"volumeAttributesClassName": name}}, code, message

    size, modes, hard = {"storage": "1Gi"}, ["ReadWriteOnce"], {"persistentvolumeclaims": "0"}
    volume = {"accessModes": modes, "capacity": size, "volumeAttributesClassName": "a"}
    scope = {"matchExpressions": [{"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["gold"]}]}
    expect_none(Client(server).wrong_answers(None, [
        ("POST", QUOTAS, {**NAMED, "spec": {"hard": {"pods": "1"}, "scopeSelector": scope}}, 422, "unsupported scope applied"),
        ("POST", QUOTAS, {**NAMED, "spec": {"hard": hard, "scopeSelector": scope}}, 201, ""),
        ("PATCH", f"{QUOTAS}/x/status", {"status": {"hard": hard, "used": hard}}, 200, ""),
        ("POST", CLASSES, {**NAMED, "driverName": "d"}, 422, "must contain at least one key/value pair"),
        ("POST", CLASSES, {**NAMED, "driverName": "d", "parameters": {"a": "b"}}, 201, ""),
        ("PATCH", f"{CLASSES}/x", {"parameters": {"a": "c"}}, 422, "updates to parameters are forbidden"),
        ("POST", VOLUMES, {**NAMED, "spec": {**volume, "hostPath": {"path": "/x"}}}, 422, "spec.csi: Required value"),
        ("POST", VOLUMES, {**NAMED, "spec": {**volume, "csi": {"driver": "d", "volumeHandle": "h"}}}, 201, ""),
        wants(VOLUMES, "b", 200),
        wants(VOLUMES, "", 422, "an empty string is disallowed"),
        wants(VOLUMES, None, 422, "update from non-nil value to nil is forbidden"),
        ("POST", CLAIMS, {**NAMED, "spec": {"accessModes": modes, "resources": {"requests": size}}}, 201, ""),
        wants(CLAIMS, "a", 422, "spec is immutable after creation"),
        ("PATCH", f"{CLAIMS}/x/status", {"status": {"phase": "Bound"}}, 200, ""),
        wants(CLAIMS, "a", 200),
        wants(CLAIMS, None, 200),
        wants(CLAIMS, "gold", 403, "exceeded quota: x"),
        wants(CLAIMS, "a", 200),
        ("PATCH", f"{CLAIMS}/x/status", {"status": {"currentVolumeAttributesClassName": "a"}}, 200, ""),
        wants(CLAIMS, None, 422, "update to nil is forbidden"),
        wants(CLAIMS, "", 422, "update to empty string is forbidden")]))


def change_suspended_job(server, code):
    def change(expected, **pod):
        return "PATCH", f"{JOBS}/x", {"spec": {"template": {"spec": pod}}}, expected, "immutable" * (expected == 422)

    container = {"name": "c", "image": "i"}
    larger = [{**container, "resources": {"requests": {"cpu": "2"}}}]
    expect_none(Client(server).wrong_answers(None, [
        ("POST", JOBS, {**NAMED, "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}}}, 201, ""),
        change(422, containers=larger),
        ("PATCH", f"{JOBS}/x", {"spec": {"suspend": True}}, 200, ""),
        ("PATCH", f"{JOBS}/x/status", {"status": {"startTime": "2026-01-01T00:00:00Z", "active": 1,
                                                  "conditions": [{"type": "Suspended", "status": "True"}]}}, 200, ""),
        change(422, containers=larger),
        change(422, nodeSelector={"a": "b"}),
        ("PATCH", f"{JOBS}/x/status", {"status": {"active": 0}}, 200, ""),
        change(code, containers=larger),
        change(code, nodeSelector={"a": "b"}),
        change(422, containers=[{**container, "image": "other"}])]))


def case_mutable_suspended_job(server):
    change_suspended_job(server, 200)


def case_upstream134_immutable_suspended_job(server):
    change_suspended_job(server, 422)
