"""Every check, and when it runs. A target of the Makefile is either used here or listed in OTHER_TARGETS."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Check:
    name: str
    # The arguments of make. The shell expands the variables PEERS and SUITES in them.
    make: str
    # A guess for two cores, until the check has run on this machine.
    minutes: float = 0
    # The folder of its scripts, by which inputs.py narrows its inputs.
    folder: str = ""
    # A preset and options of ctest. Then `make` only builds, and each of these tests has its own turn and its own record.
    tests: str = ""


PROGRAMS = "dev console combined"

# Builds come first, because tests that depend on real timers must not run beside them.
ALWAYS = (
    Check("build", PROGRAMS),
    Check("lint", "dev lint"),
    Check("docs", "docs"),
    Check("test", "test"),
    Check("installed", "installed"),
)

# CI gives these the rest of its time.
SLOW = (
    Check("slow", PROGRAMS, tests="dev --label-exclude quick"),
    Check("fuzz-briefly", "fuzz FUZZ_SEED=1 FUZZ_SECONDS=2", 5, "test/fuzz"),  # a change is not blamed for a new guess
    Check("growth", "growth", 7, "test/growth"),
    Check("quick", "quick", 3, "server"),
    Check("sim-2000", "sim-2000", 6, "test/sim"),
    Check("unsanitized", "unsanitized", 1, "test/unit"),
)

NIGHTLY = (
    Check("tsan", "tsan-programs", tests="tsan --label-exclude sabotage|tidy"),
    Check("fuzz", "fuzzers", tests="fuzz --label-regex ^fuzz$"),
    Check("memcheck", "memcheck", 30, "test/unit"),
    Check("libraft", "libraft", 20, "test/sim"),
    Check("oracle", "oracle", 20, "test/sim"),
    Check("wheel", "library wheel", 4),
    Check("cluster-sim", "cluster-sim SEEDS=100000 FIRST=0", 60, "test/sim"),
    Check("installer-sim", "installer-sim SEEDS=200 FIRST=0 EFFECTS=1", 30, "test/installer"),
    Check("cluster-sim-faults", "cluster-sim-faults", 15, "test/sim"),
    Check("nemesis", "nemesis SECONDS=3600", 65, "test/nemesis"),
    Check("damage", "damage CASES=3000", 30, "test/damage"),
    Check("profile", "profile", 10, "test/training"),
    Check("releases", "releases", 10, "test/integration"),
    Check("etcd-tests-3.4", "etcd-tests ETCD_TESTS=3.4", 20, "test/etcd"),
    Check("etcd-tests-3.5", "etcd-tests ETCD_TESTS=3.5", 20, "test/etcd"),
    Check("clients", "clients", 10, "test/clients"),
    Check("million", "million", 10, "test/migrate"),
    Check("imports", "imports", 5, "test/migrate"),
    Check("node", "node", 5, "test/node"),
    Check("pods", "pods", 30, "test/pods"),
    Check("node-kills", "node-kills", 15, "test/node"),
    Check("crowd", "crowd", 8, "test/keelson"),
    Check("postgres", "postgres", 3, "test/pods"),
    Check("tilt", "tilt", 3, "test/keelson"),
    Check("console-test", "console-test", 10, "test/console"),
    Check("image-test", "image-test", 15),
    Check("vm", "vm", 120, "test/node"),
    Check("ipvs", "ipvs", 15, "test/proxy"),
    Check("wireguard", "wireguard", 10, "test/proxy"),
    Check("compare", "compare", 60, "test/peers"),
    Check("sidebyside", "sidebyside", 20, "test/sidebyside"),
    Check("previews", "previews", 20, "test/preview"),
    Check("mixed", "mixed", 20, "test/mixed"),
    Check("kubeadm", "kubeadm", 10, "test/mixed"),
    Check("cluster", "cluster", 45, "test/cluster"),
    Check("situations", "situations", 90, "test/cluster"),
    Check("upgrade-0.4.0", "cluster-upgrade FROM=66b80d87", 30, "test/cluster"),
)

# These need other projects' suites in $SUITES, the files of a release, or a quiet machine; or they write a report.
RELEASE = (
    Check("conformance", "conformance SUITE=$SUITES/e2e", 30, "test/conformance"),
    Check("cluster-conformance", "cluster-conformance SUITE=$SUITES/e2e", 60, "test/conformance"),
    Check("shim-suites", "shim-suites SUITE=$SUITES/shim", 20, "test/shim"),
    Check("envtest", "envtest SUITE=$SUITES/controller-runtime", 5, "test/envtest"),
    Check("kubectl-tests", "kubectl-tests SUITE=$SUITES/kubectl", 30, "test/kubectl"),
    Check("python-client", "python-client SUITE=$SUITES/python-client", 10, "test/python-client"),
    Check("manifests", 'manifests FILES="$(echo $SUITES/manifests/*)"', 10, "test/kube"),
    Check("ecosystem", "ecosystem PROGRAMS=$SUITES/ecosystem", 60, "test/ecosystem"),
    Check("compat", "compat ETCD36=$SUITES/etcd-3.6", 15, "test/compat"),
    Check("robustness", "robustness SUITE=$SUITES/etcd-robustness", 120, "test/nemesis"),
    Check("installs", "installs SUITE=$SUITES/installs", 20, "test/preview"),
    Check("upgrade-0.3.0", "cluster-upgrade FROM=8432b834", 30, "test/cluster"),
    Check("packages", "packages", 20),
    Check("cross-test", "cross-test", 60),
    Check("dist-test", "dist dist-test", 60),
    Check("dist-cluster", "dist cluster DIST=build/dist", 60),
    Check("vm-arm64", "dist vm-arm64", 60),
    Check("vm-small", "vm-small", 60),
    Check("slow-disk", "slow-disk", 10),
    Check("full-scale", "full-scale", 60),
    Check("soak", "soak", 240),
    Check("instructions", "instructions", 10),
    Check("bench", "bench", 60),
    Check("cluster-bench", "cluster-bench", 15),
    Check("coverage", "coverage", 90),
    Check("fuzz-coverage", "fuzz-coverage", 10, "test/fuzz"),
    Check("cluster-sim-coverage", "cluster-sim-coverage", 15, "test/sim"),
    Check("tidy", "tidy", 60),
)

SETS = {"ci": ALWAYS + SLOW, "postponed": SLOW, "nightly": SLOW + NIGHTLY, "release": ALWAYS + SLOW + NIGHTLY + RELEASE}

# These check nothing, or they run checks of this table in another way.
OTHER_TARGETS = ("help", "help-all", "run", "run-store", "build", "shipped", "install", "install-library", "clean", "deps",
                 "format", "reference", "layout", "unit", "test-all", "earlier-packages", "tsan", "peers", "ci", "postponed",
                 "nightly", "release-check")
