"""The table of scenarios; each module adds its own. And the program that runs them."""
import os

from harness.runner import Skip, Suite  # noqa: F401 (scenarios take Skip from here)

SCENARIOS = {}

# A sanitizer build on a busy machine is several times slower: bounds are scaled, never dropped.
SLOW = float(os.environ.get("KEELSON_SLOW", "4"))


def scenario(function):
    SCENARIOS[function.__name__] = function
    return function


def rounds(default):
    return int(os.environ.get("KEELSON_ROUNDS", default))


def seed():
    """From the environment, or the system; the scenario prints it."""
    return int(os.environ.get("KEELSON_SEED", int.from_bytes(os.urandom(4), "big")))


def main(description):
    suite = Suite(description, "--server", jobs=1)
    options = suite.parse(SCENARIOS)
    suite.run(lambda case: case(options.server))
