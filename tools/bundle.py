"""A tree of programs that runs from any directory: their libraries, the container runtime, and the licences of both."""
import glob
import json
import os
import re
import shutil
import subprocess

import elf
from debian_root import Root

RUNTIME = ("containerd", "containerd-shim-runc-v2", "ctr", "runc")
RUNTIME_FOLDER = "/usr/local/share/keelson/runtime"  # from tools/deps
# No program names these. glibc loads the first two itself. The system's NSS modules may need the others, and must not get those
# of another glibc.
IMPLIED = ("libgcc_s.so.1", "libnss_compat.so.2", "libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1")


def copy(source: str, target: str) -> None:
    os.makedirs(os.path.dirname(target), exist_ok=True)
    shutil.copyfile(source, target)
    os.chmod(target, 0o755 if os.access(source, os.X_OK) else 0o644)


def cache_entry(build: str, name: str) -> str:
    """The value in CMake's cache; "" if there is none."""
    with open(f"{build}/CMakeCache.txt", encoding="utf-8") as file:
        found = re.search(rf"^{name}:\w+=(.*)$", file.read(), re.M)
    return found[1] if found and not found[1].endswith("-NOTFOUND") else ""


class Bundle:
    """Adds other projects' files to the tree at `prefix`, and records them in share/doc/NAME/third-party."""

    def __init__(self, prefix: str, name: str, root: Root) -> None:
        self.prefix = prefix
        self.name = name
        self.root = root
        self.notices = f"{prefix}/share/doc/{name}/third-party"
        self.parts: dict[str, dict[str, object]] = {}

    def _record(self, name: str, version: str, source: tuple[str, str], copyright_file: str) -> None:
        self.parts[name] = {"name": name, "version": version, "source": "=".join(source)}
        self._copy_licence(name, copyright_file)

    def _copy_licence(self, name: str, copyright_file: str) -> None:
        copy(copyright_file, f"{self.notices}/{name}.copyright")
        with open(copyright_file, encoding="utf-8", errors="replace") as file:
            for licence in set(re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", file.read())):
                if os.path.exists(f"/usr/share/common-licenses/{licence}"):
                    copy(f"/usr/share/common-licenses/{licence}", f"{self.notices}/common-licenses/{licence}")

    def record_package(self, package: str, root: Root | None = None) -> None:
        root = root or self.root
        self._record(package, root.packages[package]["Version"], root.source(package),
                     f"{root.path}/usr/share/doc/{package}/copyright")
        self.parts[package]["built_using"] = ["=".join(source) for source in root.built_using(package)]
        for name, _ in root.built_using(package):
            if os.path.exists(path := f"{root.path}/usr/share/doc/built-using/{name}.copyright"):  # only in a sysroot
                self._copy_licence(name, path)

    def record_compiled_in(self, build: str, host: Root) -> None:
        """The libraries that the build compiled from source."""
        if llhttp := cache_entry(build, "LLHTTP_SOURCE"):
            self.record_package(host.owner(f"{llhttp}/llhttp.c"), host)
        if yyjson := cache_entry(build, "YYJSON_SOURCE"):
            with open(f"{yyjson}/yyjson.h", encoding="utf-8") as file:
                version = re.findall(r'#define YYJSON_VERSION_STRING "(.*)"', file.read())[0]
            self._record("yyjson", version, ("yyjson", version), f"{yyjson}/../LICENSE")

    def record_archives(self, build: str) -> None:
        """The static libraries in the servers and the DNS image."""
        folder, *archives = cache_entry(build, "KVS_ARCHIVES").split(";")
        root = Root(folder or "/")
        for path in archives:
            self.record_package(root.owner(path.removeprefix(folder)), root)

    def record_console(self) -> None:
        """The npm packages in the dashboard's page, if the tree has it."""
        if os.path.exists(path := f"{self.prefix}/share/keelson/console/LICENSES.txt"):
            copy(path, f"{self.notices}/console.copyright")
            with open(path, encoding="utf-8") as file:
                for name, version, licence in re.findall(r"^== (\S+) (\S+) \((.+)\)$", file.read(), re.M):
                    self.parts[f"npm {name} {version}"] = {"name": name, "version": version, "source": "npm", "license": licence}

    def take(self, path: str, target: str) -> str:
        """Copies a file of a Debian package to `target` in the tree."""
        copy(self.root.path + path, f"{self.prefix}/{target}")
        self.record_package(self.root.owner(path))
        return f"{self.prefix}/{target}"

    def add_runtime(self, runtime: Root) -> None:
        """`runtime` is from tools/runtime."""
        for name in RUNTIME:
            copy(f"{runtime.path}/programs/{name}", f"{self.prefix}/libexec/keelson/{name}")
            self.record_package(runtime.owner(runtime.program(name)), runtime)

    def add_time_zones(self) -> None:
        """For CronJobs on systems without tzdata."""
        source = f"{self.root.path}/usr/share/zoneinfo"
        shutil.copytree(source, f"{self.prefix}/share/keelson/zoneinfo",
                        ignore=shutil.ignore_patterns("posix", "right", "localtime", "*.tab", "*.zi", "leap*"))
        self.record_package("tzdata")

    def _programs(self) -> list[str]:
        return [path for folder in ("bin", "libexec/keelson") for path in glob.glob(f"{glob.escape(self.prefix)}/{folder}/*")]

    def add_libraries(self) -> None:
        """All that the tree's programs need. Call it after add_runtime()."""
        programs = self._programs()
        implied = [elf.locate(name, programs[0], self.root.path) for name in IMPLIED]
        for path in {*elf.libraries(programs, self.root.path), *implied}:
            # Programs of release 0.3 search /usr/lib/keelson with the system's loader, so they must not find a glibc there.
            folder = f"{self.name}/glibc" if self.root.owner(path) == "libc6" else self.name
            self.take(path, f"lib/{folder}/{os.path.basename(path)}")

    def bind_programs(self, build: str) -> None:
        """Makes them use the tree's libraries and loader. They cannot be stripped afterwards."""
        with open(f"{build}/packaging/loader/enter.bin", "rb") as file:
            code = file.read()
        for program in filter(elf.interpreter, self._programs()):
            lib = os.path.relpath(f"{self.prefix}/lib", os.path.dirname(program))
            # lib/keelson comes first for kvstored and kvctl too: `keelson init` copies only that.
            rpath = ":".join(f"$ORIGIN/{lib}/{name}:$ORIGIN/{lib}/{name}/glibc" for name in dict.fromkeys(("keelson", self.name)))
            # Unlike a RUNPATH, an RPATH also applies to the libraries, and comes before LD_LIBRARY_PATH.
            subprocess.run(["patchelf", "--force-rpath", "--set-rpath", rpath, program], check=True)
            elf.replace_interpreter(program, code)

    def write_list(self) -> None:
        os.makedirs(self.notices, exist_ok=True)
        with open(f"{self.notices}/packages.json", "w", encoding="utf-8") as file:
            json.dump([self.parts[name] for name in sorted(self.parts)], file, indent=1)
            file.write("\n")
