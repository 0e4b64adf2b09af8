"""The image of the add-ons ingress and gateway, made from a Traefik binary."""
import os
import re
import shutil
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/tools")
from elf import interpreter  # noqa: E402
from oci_archive import Archive, layer_of, libraries  # noqa: E402


def _setting(name: str) -> str:
    with open(f"{ROOT}/lib/cluster/plan/plan.h", encoding="utf-8") as header:
        return str(re.findall(rf'#define {name} +"(.*)"', header.read())[0])


IMAGE = _setting("TRAEFIK_IMAGE")
NAMESPACE = _setting("TRAEFIK_NAMESPACE")


def _binary() -> str:
    return shutil.which("traefik", path=f"{os.environ.get('PEERS', '')}/traefik/bin:{os.environ['PATH']}") or ""


def missing() -> str:
    """What this machine lacks for the image, or ""."""
    return "" if _binary() else "traefik in $PEERS/traefik/bin or in the PATH"


def write_image(path: str, binary: str = "") -> str:
    """Writes an archive for a node's folder of images, and returns its path. It is as large as the binary."""
    binary, archive = binary or _binary(), Archive()
    # conda-forge's build needs the loader but no library, so ldd lists nothing.
    layer = layer_of([("/traefik", binary), *((path, path) for path in sorted({*libraries(binary), *interpreter(binary)}))])
    archive.add_image(IMAGE, [layer], {"Entrypoint": ["/traefik"]}, compress=False)
    archive.write(path)
    return path
