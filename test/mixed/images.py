"""Container images from the machine's busybox, without a registry: one layer for all, and a command for each name."""
import io
import os
import sys
import tarfile
from typing import Iterable

sys.path.append(f"{os.path.dirname(os.path.abspath(__file__))}/../../tools")
from oci_archive import Archive  # noqa: E402

BUSYBOX = "/bin/busybox"
APPLETS = ("cat", "httpd", "sh", "sleep", "tar", "true")


def is_static(program: str) -> bool:
    """Whether it runs in a folder that has no libraries."""
    with open(program, "rb") as f:
        return b"/ld-linux" not in f.read()


def missing_busybox() -> str:
    return "" if os.path.exists(BUSYBOX) and is_static(BUSYBOX) else f"a static {BUSYBOX}"


class Layer:
    """Files of an image under construction; they belong to root."""

    def __init__(self) -> None:
        self._out = io.BytesIO()
        self._tar = tarfile.open(fileobj=self._out, mode="w")

    def add(self, path: str, data: bytes, mode: int = 0o644) -> None:
        file = tarfile.TarInfo(path)
        file.size, file.mode = len(data), mode
        self._tar.addfile(file, io.BytesIO(data))

    def add_folder(self, path: str, mode: int = 0o755) -> None:
        folder = tarfile.TarInfo(path)
        folder.type, folder.mode = tarfile.DIRTYPE, mode
        self._tar.addfile(folder)

    def add_link(self, path: str, target: str) -> None:
        link = tarfile.TarInfo(path)
        link.type, link.linkname = tarfile.SYMTYPE, target
        self._tar.addfile(link)

    def add_copy(self, path: str, source: str, mode: int = 0o755) -> None:
        with open(source, "rb") as f:
            self.add(path, f.read(), mode)

    def add_busybox(self, applets: Iterable[str]) -> None:
        """With links for what it can."""
        self.add_copy("bin/busybox", BUSYBOX)
        for applet in applets:
            self.add_link(f"bin/{applet}", "busybox")

    def finish(self) -> bytes:
        self._tar.close()
        return self._out.getvalue()


def write_images(path: str, commands: dict[str, list[str]], pages: dict[str, str]) -> None:
    """An archive for `ctr images import` with an image for each name of `commands`; all have the files `pages`."""
    archive = Archive()
    layer = Layer()
    layer.add_busybox(APPLETS)
    for page, text in pages.items():
        layer.add(page, text.encode())
    files = layer.finish()
    for name, command in commands.items():
        archive.add_image(name, [files], {"Env": ["PATH=/bin"], "Cmd": command}, compress=False)
    archive.write(path)
