"""The check that no path is cut off to fit its buffer."""
import re
from collections.abc import Iterator
from typing import Any

CALL = re.compile(r'(?:\(void\)!?|(?<=[;{}])|\A)\s*v?snprintf\(\s*([^,]+),([^,]+),((?:"(?:\\.|[^"\\])*"|[^;"])*)\);')
PRECISION = re.compile(r'\bpath_v?format\((?:"(?:\\.|[^"\\])*"|[^;"])*?"[^"]*%\.\d+s')

# Here "path" means the place of a field or a URL's path.
WITHOUT_FILES = (
    "lib/kube/object/cel/", "lib/kube/object/kinds/", "lib/kube/object/openapi/", "lib/kube/object/rest/",
    "lib/kube/control/controllers/", "lib/kube/control/runner/", "lib/kube/control/scheduler/", "lib/kube/storage/client/",
    "lib/kube/storage/registry/", "lib/kube/api/users/", "lib/kube/api/api_", "lib/kube/api/audit_webhook.c",
    "lib/kube/node/kubelet/pod/nul.c", "lib/kube/node/kubelet/cri/", "lib/kube/node/kubelet/csi/",
)
# Buffers for words and commands, which may mention a path.
MESSAGES = re.compile(r"(message|why|msg|answer|command|input|options|labels?)$")
# Buffers for names with slashes, such as NAMESPACE/NAME. They hold a path only if a directory goes into them.
KEYS = re.compile(r"(key|id|url|api|version|wanted|text|prefix|first|address|device)$")
OTHER_FORMATS = re.compile(r'^\s*("/apis?/|REQUESTS|"spec\.|"count/|"claim:)|://')
STRING = r"%[.*\d]*s"


def is_path(before: str, to: str, size: str, rest: str) -> bool:
    """Judges by the name and the size of the buffer, and by the format and its arguments."""
    name = re.findall(r"[A-Za-z_]\w*", re.sub(r"\[.*?\]| \+ .*", "", to))[-1]
    literals = "".join(re.findall(r'"((?:\\.|[^"\\])*)"', rest))
    if MESSAGES.search(name) or OTHER_FORMATS.search(rest):
        return False
    if "/" in literals and re.search(r"(dir|folder)\b", rest):
        return True
    if KEYS.search(name) or "KEY" in size:
        return False
    if literals and not re.search(STRING, literals):
        return False  # numbers have a longest text
    declared = re.findall(rf"\bchar {name}\[([^]]*)", before) or [""]
    return bool("PATH" in size + declared[-1] or re.search(r"(path|dir|directory|folder|file)$", name) or
                re.search(rf"{STRING}/|/[^ ]*{STRING}", literals))


def truncating_calls(path: str, text: str) -> Iterator[re.Match[str]]:
    if not path.startswith(WITHOUT_FILES):
        yield from (match for match in CALL.finditer(text) if is_path(text[:match.start()], *match.groups()))


def check_whole_paths(tree: Any, _: object) -> Iterator[str]:
    for path in tree.code(".c", ".h", under=("lib", "server", "client")):
        text = tree.text(path)
        found = [(match, "snprintf() may cut off this path; use path_format()") for match in truncating_calls(path, text)]
        found += [(match, "a precision cuts off a part of this path") for match in PRECISION.finditer(text)]
        for match, message in found:
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path}:{line}: {message}"
