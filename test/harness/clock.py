"""A wall clock that a test sets for the programs that it starts (test/nemesis/skew.c)."""
import os
import pathlib
import struct

DAY_S = 24 * 3600


class Clock:
    """Programs follow it if they have `environment`."""

    def __init__(self, binaries: str, folder: str, days: float = 0) -> None:
        self.build = pathlib.Path(binaries).resolve().parent
        self.path = pathlib.Path(folder, "skew")
        self.path.write_bytes(bytes(16))
        self.environment = {"LD_PRELOAD": f"{self.build}/test/libskew.so", "KEELSON_SKEW": str(self.path),
                            "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0".lstrip(":")}
        self.wrapper = ["env", *(f"{name}={value}" for name, value in self.environment.items())]
        self.set(days)

    def is_usable(self) -> bool:
        """The library replaces a call that ThreadSanitizer has to see."""
        return (os.path.exists(self.environment["LD_PRELOAD"]) and
                "KVS_TSAN:BOOL=ON" not in (self.build / "CMakeCache.txt").read_text(encoding="utf-8"))

    def set(self, days: float) -> None:
        """Relative to the real time."""
        with open(self.path, "r+b") as file:
            file.write(struct.pack("q", int(days * DAY_S)))
