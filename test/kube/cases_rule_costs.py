"""The estimated costs of CEL rules, as refusals show them. The case also passes on Kubernetes (run --real)."""
from cases_api import refused
from cases_custom import DEFINITIONS, definition
from harness.kube import ApiServer


def case_upstream134_rule_costs(server: ApiServer) -> None:
    for rule, factor in (("'a'.split(',', -1).all(x, true)", "more than 100x"), ("url(self) == url(self)", "12.0x"),
                         ("url(self) != url(self)", "12.0x"), ("url(self) == url('/a')", "4.0x"),
                         ("quantity(self) == quantity(self)", "8.0x")):
        texts = {"type": "array", "maxItems": 10000,
                 "items": {"type": "string", "maxLength": 10000, "x-kubernetes-validations": [{"rule": rule}]}}
        version = {"name": "v1", "served": True, "storage": True,
                   "schema": {"openAPIV3Schema": {"type": "object", "properties": {"texts": texts}}}}
        refused(server.call("POST", DEFINITIONS, definition(versions=[version])), 422, "Invalid",
                f"estimated rule cost exceeds budget by factor of {factor}")
