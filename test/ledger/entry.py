"""What the ledger is made of."""
import dataclasses
import os

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
WARNING, REFUSED, DROPPED = UNSUPPORTED = "warning", "refused", "dropped"
NEXT_RELEASE = "1.37"
STORED, TESTED = "stored", "tested"


@dataclasses.dataclass
class Entry:
    """One field or flag."""
    owner: str         # an API type, the kind of a configuration file, or a program
    name: str          # "hostname", "authentication.x509.clientCAFile", "--port"
    group: str = ""    # WARNING and so on; "": none yet
    note: str = ""     # for the manual; of TESTED, the test
    accepted: str = ""  # of WARNING and REFUSED: the values that pass in silence
    sample: object = None  # a value to send; None: one is made up

    def __str__(self):
        return f"{self.owner}: {self.name}"


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8") as f:
        return f.read()
