"""Runs cases on pairs of servers and finds where the answers differ."""
import contextlib
import importlib
import pprint
import time
import traceback

from harness.api import Client, RpcError
from harness.processes import Cluster
from harness.proxy import Proxy

from . import login
from .normal import differences
from .perform import Session
from .steps import CASES

TABLES = ("range", "put", "delete", "txn", "compact", "watch", "lease", "cluster", "errors", "ctl",
          "http", "auth", "recipes")


def all_cases():
    for table in TABLES:
        importlib.import_module(f"compat.cases_{table}")
    names = [c.name for c in CASES]
    assert len(set(names)) == len(names), "two cases have the same name"
    return CASES


def revoke_leases(client):
    """A lease with a key, such as that of a lock, could expire during a later case and add a revision there."""
    for lease in client.call("LeaseLeases").leases:
        with contextlib.suppress(RpcError):  # it has just expired
            client.call("LeaseRevoke", ID=lease.ID)


def answers(client, case, number, options):
    user = login.user_of(case) if options.login else None
    session = Session(client, case, number, user, options.etcdctl)
    try:
        said = [session.perform(step) for step in case.steps]
        if not case.group:
            revoke_leases(client)
        return said
    finally:
        session.close()


class Pair:
    """The two servers of a group of cases; a gRPC proxy stands before the second if the options name one."""

    def __init__(self, binaries, flags, options):
        self.options = options
        if options.login:
            flags += login.FLAGS
        self.clusters = [Cluster(b, 1, flags, start=False) for b in binaries]
        self.clients = []
        self.open = None  # what closes clients and clusters

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            for cluster in self.clusters:
                stack.enter_context(cluster).nodes[0].start()
            for cluster in self.clusters:
                cluster.nodes[0].wait_ready()
            endpoints = [cluster.nodes[0].endpoint for cluster in self.clusters]
            if self.options.proxy:
                flags = ["--advertise-client-url", "", "--namespace", self.options.namespace]
                endpoints[1] = stack.enter_context(Proxy(self.options.proxy, "grpc-proxy", endpoints[1:], flags)).endpoint
            self.clients = [stack.enter_context(Client(endpoint)) for endpoint in endpoints]
            if self.options.login:
                for client in self.clients:
                    login.require(client)
            self.open = stack.pop_all()
        return self

    def __exit__(self, *what):
        return self.open.__exit__(*what)

    def running(self):
        return [c.nodes[0].is_running() for c in self.clusters]

    def is_running(self):
        return all(self.running())

    def compare(self, case, number):
        try:
            left, right = [answers(c, case, number, self.options) for c in self.clients]
        except (RpcError, OSError, ValueError) as e:  # one of the servers may be gone
            return [("the case could not be run", "", repr(e))]
        if self.options.verbose:
            pprint.pprint({case.name: {"etcd": left, "ours": right}}, width=110, sort_dicts=False)
        found = []
        for i, (a, b) in enumerate(zip(left, right)):
            step = case.steps[i]
            what = step.fields.get("method") or " ".join(step.fields.get("args", [])) or step.kind
            found += [(f"step {i} {what}{path}", x, y) for path, x, y in differences(a, b)]
        return found


def group_key(case):
    return (case.group, case.flags)


def run(cases, binaries, options):
    """The differences of each case by its name. Of the options, login, proxy, namespace, etcdctl and verbose count."""
    groups = {}
    for number, case in enumerate(cases):
        groups.setdefault(group_key(case), []).append((number, case))
    results = {}
    for (group, flags), members in groups.items():
        try:
            waiting = list(members)
            while waiting:
                with Pair(binaries, flags, options) as pair:
                    while waiting and pair.is_running():
                        number, case = waiting.pop(0)
                        begin = time.monotonic()
                        results[case.name] = pair.compare(case, number)
                        if not pair.is_running():
                            results[case.name].append(("a server ended", *pair.running()))
                        if options.verbose:
                            print(f"{case.name}: {time.monotonic() - begin:.2f} s")
        except (TimeoutError, RuntimeError, OSError):
            traceback.print_exc()
            results[f"the servers of group '{group}'"] = [("failed", "", "see above")]
            for _, case in members:
                results.setdefault(case.name, [(f"the servers of group '{group}' failed", "", "")])
    return results
