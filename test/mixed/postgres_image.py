"""A container image of this machine's PostgreSQL."""
import glob
import os

from images import Layer
from oci_archive import Archive, libraries

NAME = "pods.test/postgres:1"
PROGRAMS = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/postgres"), default=""))  # "": there is none


def write(target: str) -> str:
    version = os.path.basename(os.path.dirname(PROGRAMS))
    binaries = [f"{PROGRAMS}/{name}" for name in ("postgres", "initdb", "psql", "pg_isready")]
    binaries += [f"{os.path.dirname(PROGRAMS)}/lib/{name}.so" for name in ("plpgsql", "dict_snowball")]
    shared = [path for path in glob.glob(f"/usr/share/postgresql/{version}/**", recursive=True)
              if os.path.isfile(path) and "/man/" not in path]
    layer = Layer()
    layer.add_busybox(("cat", "sh", "sleep"))
    layer.add_folder("usr/share/zoneinfo")
    layer.add("etc/passwd", b"postgres:x:999:999::/data:/bin/sh\n")
    for path in sorted({*binaries, *shared, *(library for binary in binaries for library in libraries(binary))}):
        layer.add_copy(path.lstrip("/"), path)
    archive = Archive()
    archive.add_image(NAME, [layer.finish()], {"Env": [f"PATH={PROGRAMS}:/bin"]}, compress=False)
    archive.write(target)
    return target
