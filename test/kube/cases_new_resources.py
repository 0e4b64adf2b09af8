"""At the default version, the samples of new_resources.yaml are stored with every field."""
import copy
import pathlib

import yaml

from access import Client
from cases_operations import merged
from cases_versions import as_sent, restart

SAMPLES = yaml.safe_load(pathlib.Path(__file__).with_name("new_resources.yaml").read_text("ascii"))


def collection_of(api, base):
    group = f"/apis/{base['apiVersion']}"
    resource = next(r for r in api.must("GET", group)["resources"] if r["kind"] == base["kind"])
    return f"{group}{'/namespaces/default' * resource['namespaced']}/{resource['name']}"


def case_new_resources_keep_their_fields(server):
    api, sent = Client(server), {}
    for sample in SAMPLES:
        path = collection_of(api, sample["base"])
        for name, variant in {"base": {}, **sample["variants"]}.items():
            body = sent[f"{path}/{name}"] = {**merged(copy.deepcopy(sample["base"]), variant), "metadata": {"name": name}}
            body["spec"] = {key: value for key, value in body["spec"].items() if value is not None}
            api.must("POST", path, body)
        for status in sample.get("status", {}).values():
            api.must("PATCH", f"{path}/base/status", {"status": status})
            sent[f"{path}/base"]["status"] = status
    api = restart(server, None)
    for path, body in sent.items():
        assert as_sent(api.must("GET", path), body) == body, path
