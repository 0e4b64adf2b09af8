"""Admission in tables: webhooks as a real kube-apiserver has treated them, but for what admission/differences.txt explains, and
policies as Kubernetes 1.32 has them."""
import os
import sys

from cases_api import expect
from cases_recorded import Differences, is_recording, write_recording

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "admission")
sys.path.insert(0, HERE)

import admission_table  # noqa: E402
import policy_table  # noqa: E402


def read(name):
    with open(os.path.join(HERE, name), encoding="utf-8") as f:
        return f.read()


def case_upstream134_webhooks_as_recorded(server):
    steps = admission_table.webhook_steps(server.connect, server.folder)
    if is_recording(server):
        write_recording(server, HERE, map(admission_table.write_step, steps))
    known = Differences(server, read("differences.txt"))
    recorded = admission_table.read_steps(read("recorded.txt"))
    for step in steps:
        places = admission_table.differences(step.lines, recorded[step.name])
        known.judge(step.name, places, "\n  ".join(["ours", *step.lines, "theirs", *recorded[step.name]]))
    expect(not known.failures(), "\n".join(known.failures()))


def case_policies_in_a_table(server):
    failures = policy_table.run(server.connect)
    expect(not failures, "\n".join(failures))
