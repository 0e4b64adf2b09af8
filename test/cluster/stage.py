"""For suites whose cases each get a new lab."""
import argparse
import contextlib
import os
import pathlib
from collections.abc import Callable, Iterator
from typing import Any

from cluster import machines
from cluster.cluster import Cluster
from cluster.scene import write_image
from harness.runner import Skip, Suite, absent, cases_in, skip_if_lacking
from images import missing_busybox


def parse(suite: Suite, script: str, modules: str, keep: Callable[[argparse.Namespace, str], object] | None = None) -> Any:
    suite.add_argument("--logs", default=pathlib.Path(__file__).parents[2] / "build/cluster-logs",
                       help="where the machines' logs go after a failure")
    suite.add_argument("--keep", action="store_true", help="leave the machines of one case running, for test/cluster/lab")
    options = suite.parse(cases_in(*suite.modules(script, modules)), keep)
    if options.keep and len(suite.cases) > 1:
        suite.error("--keep needs a single case")
    skip_if_lacking(machines.missing(), absent("kubectl", "journalctl", "containerd", "runc", "nft"), missing_busybox())
    return options


@contextlib.contextmanager
def new_cluster(options: argparse.Namespace, name: str) -> Iterator[Cluster]:
    """It has no machine yet. Afterwards, the machines' logs are searched for crashes."""
    lab = machines.Lab(os.environ.get("KEELSON_LAB", "default") if options.keep else "")
    lab.start(detached=options.keep)
    cluster = Cluster(lab, options.source, [write_image(f"{lab.folder}/app.tar")])
    try:
        yield cluster
        for machine in lab.machines():
            cluster.check_log(machine)
    except Skip:
        raise
    except Exception:
        cluster.save_logs(f"{options.logs}/{name}")
        raise
    finally:
        if not options.keep:
            lab.stop()
