"""Cases of admission as data, put to any API server. Formats are in README.md."""
import base64
import collections
import concurrent.futures
import functools
import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, Optional

import yaml

from harness.https_server import HttpsServer
from harness.processes import wait_until

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "http"))

import answers  # noqa: E402

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
KINDS = {"mutating": "MutatingWebhookConfiguration", "validating": "ValidatingWebhookConfiguration"}
RULE = {"operations": ["*"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
PATCHES = {"merge": "merge-patch+json", "json": "json-patch+json", "strategic": "strategic-merge-patch+json",
           "apply": "apply-patch+yaml"}
OURS = ("name", "answer", "reply", "in")  # members of a hook in the table that its configuration does not have
OBJECT_MAX = 700  # characters of an object that a recording has whole
WAIT_S = 60
GROUP = "team"  # of users that cases name
Connect = Callable[[Optional[str]], Any]


class Step(NamedTuple):
    """One request of a case, and all that was seen of it: lines by their first word."""
    name: str
    lines: list[str]


def load(name: str) -> dict[str, Any]:
    with open(os.path.join(HERE, name), encoding="utf-8") as f:
        return yaml.safe_load(f)


def call(connect: Connect, method: str, path: str, body: Any = None) -> answers.Answer:
    """By the server's administrator."""
    text = None if body is None else json.dumps(body).encode()
    return answers.ask(connect, answers.Request("", method, path, [("Content-Type", "application/json")], text, "admin"))


def has_status(connect: Connect, method: str, path: str, status: int, body: Any = None) -> bool:
    return call(connect, method, path, body).status == status


def must(connect: Connect, path: str, body: dict) -> None:
    answer = call(connect, "POST", path, body)
    if answer.status != 201:
        raise AssertionError(f"{path}: {answer}")


# --- webhooks ---------------------------------------------------------------------------------------------------------

def encode(answer: dict) -> dict:
    """A response as it is sent: a patch in the table is a list of operations, or text that is none."""
    patch = answer.get("patch")
    if patch is None:
        return answer
    text = patch if isinstance(patch, str) else json.dumps(patch)
    return {"patchType": "JSONPatch", **answer, "patch": base64.b64encode(text.encode()).decode()}


class Hooks(HttpsServer):
    """Answers what the table says, at /CASE/HOOK; `asked` has the questions of each case."""

    def __init__(self, folder: str, cases: list[dict]) -> None:
        self.entries = {(case["case"], hook["name"]): hook for case in cases for _, hook in hooks_of(case)}
        self.asked: dict[str, list[tuple[str, dict]]] = collections.defaultdict(list)
        super().__init__(folder, "hook", self._answer)
        with open(self.certificate, "rb") as f:
            self.bundle = base64.b64encode(f.read()).decode()

    def _answer(self, _method: str, path: str, body: bytes) -> tuple[int, Any]:
        review = json.loads(body)
        case, name = path.split("?")[0].strip("/").split("/")
        self.asked[case].append((name, review["request"]))
        hook = self.entries[case, name]
        reply = dict(hook.get("reply", {}))
        time.sleep(reply.pop("seconds", 0))
        response = {"uid": review["request"]["uid"], "allowed": True, **encode(hook.get("answer", {}))}
        code, text = reply.pop("code", 200), reply.pop("text", None)
        if text is not None:
            return code, text.encode() * reply.pop("times", 1)
        return code, {"apiVersion": review["apiVersion"], "kind": review["kind"], "response": response, **reply}


def hooks_of(case: dict) -> Iterator[tuple[str, dict]]:
    """(kind, hook), each with a name."""
    for kind in KINDS:
        for i, hook in enumerate(case.get(kind, [])):
            yield kind, {"name": f"{kind[0]}{i + 1}", **hook}


def narrowed(selector: dict, case: str) -> dict:
    """So that a case's hooks see no other case."""
    return {**selector, "matchLabels": {"case": case, **selector.get("matchLabels", {})}}


def configuration(case: str, hook: dict, server: Hooks) -> dict:
    """A webhook as its configuration has it."""
    client = {"url": f"{server.url}/{case}/{hook['name']}", "caBundle": server.bundle}
    entry = {"name": f"{hook['name']}.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
             "clientConfig": client, **{k: v for k, v in hook.items() if k not in OURS}}
    entry["rules"] = [{**RULE, **rule} for rule in hook.get("rules", [{}])]
    entry["namespaceSelector"] = narrowed(hook.get("namespaceSelector", {}), case)
    return entry


def configure(connect: Connect, cases: list[dict], server: Hooks) -> None:
    """All of them at once; a real server takes a moment to know them."""
    for kind, name in KINDS.items():
        found: dict[str, list[dict]] = collections.defaultdict(list)
        for case in cases:
            for its, hook in hooks_of(case):
                if its == kind:
                    found[f"{case['case']}{hook.get('in', '')}"].append(configuration(case["case"], hook, server))
        for label, entries in found.items():
            must(connect, f"{ADMISSION}/{name.lower()}s", {"metadata": {"name": label}, "webhooks": entries})
    last = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "last"}}
    for kind in KINDS:
        path = f"/api/v1/namespaces/last-{kind}/configmaps?dryRun=All"
        wait_until(functools.partial(has_status, connect, "POST", path, 400, last), WAIT_S, f"a question to {kind} webhooks")
        server.asked.clear()


# --- requests ---------------------------------------------------------------------------------------------------------

def target(path: str, case: str) -> str:
    """ "configmaps/a", "apps/v1 deployments/a" in the case's namespace, or a whole path."""
    if path.startswith("/"):
        return path
    group, _, rest = path.rpartition(" ")
    return f"{f'/apis/{group}' if group else '/api/v1'}/namespaces/{case}/{rest}"


def request(case: str, line: str, body: Any, user: Optional[str]) -> answers.Request:
    """ "POST configmaps", "PATCH merge configmaps/a": a new object without a name is called "a"."""
    method, _, path = line.partition(" ")
    kind = "json"
    if method == "PATCH":
        kind, _, path = path.partition(" ")
        kind = PATCHES[kind]
    elif method == "POST" and isinstance(body, dict) and "/" not in path.rpartition(" ")[2]:
        body = {**body, "metadata": {"name": "a", **body.get("metadata", {})}}
        if "generateName" in body["metadata"]:
            del body["metadata"]["name"]
    headers = [("Content-Type", f"application/{kind}")]
    if user is not None:
        headers += [("Impersonate-User", user), ("Impersonate-Group", GROUP)]
    text = None if body is None else json.dumps(body).encode()
    return answers.Request(line, method, target(path, case), headers, text, "admin")


def shortened(value: Any) -> Any:
    """Long objects by the names of their members."""
    if isinstance(value, dict) and value.get("kind") != "Status" and len(json.dumps(value)) > OBJECT_MAX:
        return {"kind": value.get("kind"), "apiVersion": value.get("apiVersion"), "keys": sorted(value)}
    return value


def question(asked: dict) -> dict:
    """What a webhook was asked, without what is said twice or is another one each time."""
    found = {k: shortened(v) for k, v in answers.steady(asked).items()}
    for name, twin in (("requestKind", "kind"), ("requestResource", "resource"), ("requestSubResource", "subResource")):
        if found.get(name) == found.get(twin):
            found.pop(name, None)
    if "system:masters" in found["userInfo"].get("groups", []):
        del found["userInfo"]
    return found


def seen_of(answer: answers.Answer, asked: list[tuple[str, dict]], url: str) -> list[str]:
    lines = [f"status {answer.status}", f"body {json.dumps(shortened(answer.body), ensure_ascii=False, sort_keys=True)}"]
    if "warning" in answer.headers:
        lines.append(f"warning {answer.headers['warning']}")
    first = [a for a in asked if a[0][0] == "m"]
    rest = sorted((a for a in asked if a[0][0] != "m"), key=lambda a: a[0])  # they are asked at the same time
    lines += [f"asked {name} {json.dumps(question(of), ensure_ascii=False, sort_keys=True)}" for name, of in first + rest]
    return [answers.steady_text(line).replace(url, "https://HOOKS") for line in lines]


def run_case(connect: Connect, case: dict, server: Optional[Hooks]) -> list[Step]:
    steps = []
    name = case["case"]
    for i, entry in enumerate(case.get("requests", [{"POST configmaps": {"data": {"x": "1"}}}])):
        (line, body), = entry.items()
        answer = answers.ask(connect, request(name, line, body, case.get("user")))
        asked = server.asked.pop(name, []) if server else []
        steps.append(Step(f"{name} {i + 1}", seen_of(answer, asked, server.url if server else "https://none")))
    return steps


def prepare(connect: Connect, table: dict, more: tuple[str, ...] = ()) -> None:
    """Definitions of custom resources, a namespace for each case, and rights for those users that cases name."""
    roles = "/apis/rbac.authorization.k8s.io/v1/clusterrole"
    must(connect, f"{roles}s", {"metadata": {"name": "maps"},
                                "rules": [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["*"]}]})
    must(connect, f"{roles}bindings", {"metadata": {"name": "maps"}, "subjects": [{"kind": "Group", "name": GROUP}],
                                       "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "maps"}})
    for definition in table.get("definitions", []):
        must(connect, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    for case in [*table["cases"], *({"case": name} for name in more)]:
        labels = {"case": case["case"], **case.get("labels", {})}
        must(connect, "/api/v1/namespaces", {"metadata": {"name": case["case"], "labels": labels}})
    for definition in table.get("definitions", []):
        spec = definition["spec"]
        for version in spec["versions"]:
            path = f"/apis/{spec['group']}/{version['name']}/{spec['names']['plural']}"
            wait_until(functools.partial(has_status, connect, "GET", path, 200), WAIT_S, f"an answer at {path}")


def run_all(connect: Connect, cases: list[dict], server: Optional[Hooks]) -> list[Step]:
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return [step for steps in pool.map(lambda case: run_case(connect, case, server), cases) for step in steps]


def webhook_steps(connect: Connect, folder: str) -> list[Step]:
    """What a server makes of webhooks.yaml."""
    table = load("webhooks.yaml")
    last = [{"case": f"last-{kind}", kind: [{"answer": {"allowed": False}}]} for kind in KINDS]
    server = Hooks(folder, table["cases"] + last)
    try:
        prepare(connect, table, tuple(case["case"] for case in last))
        configure(connect, table["cases"] + last, server)
        return run_all(connect, table["cases"], server)
    finally:
        server.close()


# --- recordings -------------------------------------------------------------------------------------------------------

def write_step(step: Step) -> str:
    return "\n".join([f"### {step.name}", *step.lines]) + "\n\n"


def read_steps(text: str) -> dict[str, list[str]]:
    return dict(answers.blocks(text))


def differences(ours: list[str], theirs: list[str]) -> set[str]:
    """"status", "body", "warning" or "asked"."""
    def by_place(lines: list[str]) -> dict[str, list[str]]:
        return {place: [line for line in lines if line.startswith(f"{place} ")] for place in ("status", "body", "warning", "asked")}

    a, b = by_place(ours), by_place(theirs)
    return {place for place in a if a[place] != b[place]}
