"""Runs the scripts of console/test, as `make console` has built them."""
import os
import shutil

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = f"{ROOT}/build/console"


def _chromium() -> str | None:
    return os.environ.get("CHROMIUM") or shutil.which("chromium-headless-shell") or shutil.which("chromium")


def missing() -> str:
    needs = {"chromium": _chromium(), "node": shutil.which("node"), "kubectl": shutil.which("kubectl"),
             "the page (make console)": os.path.exists(f"{PAGE}-test")}
    return ", ".join(name for name, found in needs.items() if not found)


def command(script: str, bindir: str, kubeconfig: str, home: str = "") -> list[str]:
    """`home` is the directory of a cluster of `keelson start`."""
    return ["env", f"KEELSON={bindir}/keelson", f"KUBECONFIG={kubeconfig}", f"KEELSON_HOME={home}", f"KEELSON_CONSOLE_DIR={PAGE}",
            f"CHROMIUM={_chromium()}", f"NODE_PATH={ROOT}/console/node_modules",
            "node", "--enable-source-maps", f"{PAGE}-test/{script}.run.cjs"]
