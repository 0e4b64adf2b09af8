"""The packages of this machine, or of a sysroot from tools/debian-unpack."""
import glob
import os
import re


def control_fields(text: str) -> dict[str, str]:
    return dict(re.findall(r"^([\w-]+): (.*)$", text, re.M))


class Root:
    def __init__(self, path: str) -> None:
        self.path = os.path.realpath(path).rstrip("/")
        with open(f"{self.path}/var/lib/dpkg/status", encoding="utf-8") as file:
            stanzas = [control_fields(stanza) for stanza in file.read().split("\n\n") if stanza.strip()]
        self.packages = {stanza["Package"]: stanza for stanza in stanzas}
        self._owners: dict[str, str] = {}
        for listing in glob.glob(f"{glob.escape(self.path)}/var/lib/dpkg/info/*.list"):
            package = os.path.basename(listing).removesuffix(".list").split(":")[0]
            with open(listing, encoding="utf-8", errors="replace") as file:
                # Packages list /lib or /usr/lib, which are the same directory.
                self._owners.update((line.removeprefix("/usr"), package) for line in file.read().splitlines())

    def owner(self, path: str) -> str:
        """The package that has this file; `path` is relative to the root."""
        real = os.path.realpath(self.path + path).removeprefix(self.path).removeprefix("/usr")
        if real not in self._owners:
            raise SystemExit(f"{self.path}{path} belongs to no Debian package, so its version and licence are unknown")
        return self._owners[real]

    def program(self, name: str) -> str:
        for path in f"/usr/bin/{name}", f"/usr/sbin/{name}", f"/bin/{name}":
            if os.path.exists(self.path + path):
                return path
        raise SystemExit(f"{name} is not in {self.path}/usr/bin or /usr/sbin; run tools/deps")

    def source(self, package: str) -> tuple[str, str]:
        """The name and version of its source package."""
        about = self.packages[package]
        name, _, version = about.get("Source", package).partition(" ")
        return name, version.strip("()") or about["Version"]

    def built_using(self, package: str) -> list[tuple[str, str]]:
        """The source packages that are linked into it statically."""
        about = self.packages[package]
        return re.findall(r"([^\s,]+) \(= ([^)]+)\)", about.get("Built-Using", "") + "," + about.get("Static-Built-Using", ""))
