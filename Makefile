# A thin wrapper: CMake does the work. `make help` lists what there is.
.DEFAULT_GOAL := help
SHELL := /bin/sh
JOBS ?= $(shell nproc)
BUILD := build
# What generators write stays as they write it.
SOURCES = $(shell git ls-files --cached --others --exclude-standard '*.c' '*.h' ':!proto')

# Configures a preset. After the first time Ninja does that itself, unless presets, packages or the commit have changed.
configure = log=$(BUILD)/$1/cmake.log; \
	[ -e $$log ] && [ -z "$$(find CMakePresets.json $(wildcard /var/lib/dpkg/status .git/logs/HEAD) -newer $$log)" ] || \
	{ mkdir -p $(BUILD)/$1 && cmake --preset $1 >$$log 2>&1 || { cat $$log; rm $$log; exit 1; }; }

.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' Makefile)

# Prints the targets that match a pattern, with their descriptions.
describe = sed -En 's/^($1):.*\#\# /\1\t/p' Makefile | expand -t 22

help:
	@$(call describe,run|build|test|unit|test-all|postponed|coverage|lint|docs|install|clean|help-all)

run: quick ## build and start a cluster with three store nodes on loopback; Ctrl-C stops it
	@$(BUILD)/bin/keelson start --foreground --nodes 3 --dir $(BUILD)/cluster

run-store: quick ## start a three-node store without Kubernetes or TLS; Ctrl-C stops it
	@tools/run-cluster $(BUILD)/bin

quick: need-deps-build ## build what make run starts, without optimisation; build/bin then leads to these programs
	@$(call configure,quick)
	@cmake --build --preset quick --target cluster-programs -j $(JOBS)
	@ln -sfn quick/bin $(BUILD)/bin

build: need-deps-build ## build programs and libraries with full optimisation; build/bin then leads to these programs
	@$(call configure,release)
	@cmake --build --preset release --target programs -j $(JOBS)
	@ln -sfn release/bin $(BUILD)/bin

dev: need-deps ## build with sanitizers and debug information; the programs are in build/dev/bin
	@$(call configure,dev)
	@cmake --build --preset dev -j $(JOBS)

console: $(BUILD)/console/LICENSES.txt ## build the page of keelson dashboard in build/console (needs Node.js)

$(BUILD)/console/LICENSES.txt: console/node_modules/.package-lock.json $(wildcard console/*.js* console/src/* console/src/*/* console/test/*)
	@cd console && node build.js

console/node_modules/.package-lock.json: console/package-lock.json | need-deps-console
	@cd console && npm ci --include=dev --prefer-offline --loglevel=error

docs: ## build the manual's site in build/site; needs mdBook 0.5, or micromamba, mamba or conda to install it
	@tools/peers "$(PEERS)" mdbook=0.5
	@PATH="$(abspath $(PEERS))/mdbook0.5/bin:$$PATH" tools/site $(BUILD)/site

console-test: need-deps build console ## run all browser tests of the console, including the slow ones (root)
	@test/console/run --bin $(BUILD)/bin .

# Not again for files that have passed; tools/lint does the same for clang-tidy.
lint-console: console/node_modules/.package-lock.json
	@cd console && sum=$$(find . -name node_modules -prune -o -type f -exec sha256sum {} + | sort | sha256sum | cut -c-64) && \
		mark=$${XDG_CACHE_HOME:-$$HOME/.cache}/keelson/lint/$$sum && \
		{ [ -e "$$mark" ] || npm run --silent lint; } && install -D /dev/null "$$mark" && echo "tsc, eslint, prettier: no findings"

test: dev ## run the quick tests, with sanitizers; root is needed only to install packages
	@tools/run-tests $(BUILD)/dev $(JOBS) -L quick

UNITS = $(basename $(notdir $(wildcard test/unit/test_$(NAME)*.c)))

unit: need-deps ## build and run only the unit tests test/unit/test_NAME*.c: make unit NAME=kube_controllers_workloads
	@$(call configure,dev)
	@cmake --build --preset dev -j $(JOBS) --target $(or $(UNITS),$(error there is no test/unit/test_$(NAME)*.c))
	@ctest --test-dir $(BUILD)/dev/test/unit --output-on-failure --no-tests=error -j $$((4 * $(JOBS))) -R '^unit\.$(NAME)'

test-all: dev console ## run the quick tests and those with containers, machines, packages and a browser (root)
	@$(WITH_PEERS) tools/run-tests $(BUILD)/dev $(JOBS) -LE cgroup2

coverage: need-deps console ## run the tests of test-all; print the coverage of each module, and unreached functions (root)
	@$(call configure,cov)
	@cmake --build --preset cov -j $(JOBS)
	@rm -rf $(BUILD)/cov/profiles && mkdir -m 777 $(BUILD)/cov/profiles
	@$(WITH_PEERS) tools/run-tests $(BUILD)/cov $(JOBS) -LE 'sabotage|tidy'; status=$$?; tools/coverage $(BUILD)/cov && exit $$status

# PARTS selects checks, as in PARTS="tsan fuzz/*h2*". SHARE=2/4 is for one of four machines. MINUTES postpones what would end later.
checks = $(WITH_PEERS) SUITES="$(abspath $(SUITES))" tools/checks $1 --jobs $(JOBS) $(addprefix --minutes=,$(MINUTES)) \
	$(addprefix --share=,$(SHARE)) $(foreach part,$(PARTS),'$(part)')

ci: ci-deps ## build, lint, run the quick tests and the release packages, then the slow checks; PARTS, SHARE, MINUTES (root)
	@$(call checks,ci)

postponed: ci-deps ## run the slow checks of CI that have not passed on this code; PARTS, SHARE, MINUTES (root)
	@$(call checks,postponed)

nightly: ci-deps ## run those and the long checks; PARTS, SHARE, MINUTES (root; many hours)
	@$(call checks,nightly)

release-check: ci-deps ## run every check that has not passed on this code; SUITES, PARTS, SHARE, MINUTES (root; days)
	@$(call checks,release)

ci-deps:
	@tools/deps ci
	@$(MAKE) --no-print-directory peers

sim-2000: need-deps ## simulate the store up to seed 2,000, in the release build
	@$(call configure,release)
	@cmake --build --preset release --target sim-2000 -j $(JOBS)

# These tests look at the reuse of memory, which the sanitizers prevent.
unsanitized: need-deps
	@$(call configure,release)
	@cmake --build --preset release -j $(JOBS) --target test_base_memory test_backend_resident
	@tools/run-tests $(BUILD)/release $(JOBS) -R '^unit\.(base_memory|backend_resident)$$'

tsan-programs: need-deps
	@$(call configure,tsan)
	@cmake --build --preset tsan -j $(JOBS)

# Without what looks for faults of logic in one thread, once more, in programs that have them.
tsan: tsan-programs ## run most of the test suite under ThreadSanitizer
	@$(WITH_PEERS) tools/run-tests $(BUILD)/tsan $(JOBS) -LE 'sabotage|tidy'

libraft: need-deps ## run the store's simulators and integration tests with libraft as the engine of the Raft core
	@$(call configure,libraft)
	@cmake --build --preset libraft -j $(JOBS)
	@tools/run-tests $(BUILD)/libraft $(JOBS) -R '^(sim\.(core|node)|integration)'

releases: build ## test upgrades and mixed versions of the store with the programs of its first two releases
	@for commit in 4947dd1 518d0edf; do tools/earlier-release $$commit $(BUILD)/releases/keelson-$$commit || exit 1; done
	@KEELSON_RELEASES=$(abspath $(BUILD))/releases test/integration/run --server $(BUILD)/release/bin/kvstored '*released_programs*'

memcheck: need-deps ## run the unit tests under valgrind
	@$(call configure,memcheck)
	@cmake --build --preset memcheck --target memcheck-programs -j $(JOBS)
	@tools/run-tests $(BUILD)/memcheck $(JOBS) -C memcheck -L memcheck

growth: need-deps ## check that the API server's work grows linearly with the size of a request
	@$(call configure,steps)
	@nice -n 10 cmake --build --preset steps --target kube-apiserver -j $(JOBS)
	@test/growth/run --apiserver $(BUILD)/steps/bin/kube-apiserver

sim-program-%: need-deps
	@$(call configure,sim)
	@cmake --build --preset sim --target $* -j $(JOBS)

installer-sim: sim-program-installer_sim ## fail each step of keelson init, join and the other commands; then SEEDS (20) random runs; EFFECTS=1
	@$(BUILD)/sim/test/installer_sim procedures | xargs -n 1 -P $(JOBS) $(BUILD)/sim/test/installer_sim steps
	@$(if $(EFFECTS),$(BUILD)/sim/test/installer_sim procedures | xargs -n 1 -P $(JOBS) $(BUILD)/sim/test/installer_sim effects)
	@$(BUILD)/sim/test/installer_sim cases
	@seq $(or $(FIRST),0) $$(($(or $(FIRST),0) + $(or $(SEEDS),20) - 1)) | xargs -n 1 -P $(JOBS) $(BUILD)/sim/test/installer_sim random

cluster-sim: sim-program-cluster_sim ## simulate whole clusters with faults: SEEDS (100000) seeds from FIRST (0) (slow)
	@$(BUILD)/sim/test/cluster_sim --seeds $(or $(SEEDS),100000) --first $(or $(FIRST),0) --jobs $(JOBS)

cluster-sim-faults: sim-program-cluster_sim_sabotaged ## check that the cluster simulator finds each deliberate fault
	@test/sim/cluster/mutants run $(BUILD)/sim/test/cluster_sim_sabotaged

cluster-sim-coverage: sim-program-cluster_sim_covered ## count the lines that SEEDS (2000) seeds of the cluster simulator reach
	@test/sim/cluster/coverage $(BUILD)/sim $(or $(SEEDS),2000)

oracle: dev ## simulate the Raft core 2,000 times each on our engine and on libraft
	@cmake --build --preset dev --target oracle

# Where Kubernetes' own programs are built, once.
UPSTREAM ?= $(PEERS)/k134/bin

# A folder with Kubernetes' test programs, and which of its tests: conformance, node or other.
SUITE ?= $(BUILD)/e2e
SET ?= conformance

conformance: build ## run Kubernetes' end-to-end tests on keelson start: make conformance SUITE=FOLDER (root; slow)
	@test/conformance/run --bin $(BUILD)/bin --suite $(SUITE) --set $(SET) --report $(BUILD)/conformance-$(SET)

shim-suites: build ## run critest and containerd's tests with its shim and with ours: make shim-suites SUITE=FOLDER (root)
	@test/shim/suites --shim $(BUILD)/bin/containerd-shim-keelson-v1 --suite $(SUITE) --report $(BUILD)/shim-suites

envtest: build ## run controller-runtime's tests on our programs: make envtest SUITE=FOLDER (root)
	@test/envtest/run --bin $(BUILD)/bin --suite $(SUITE) --report $(BUILD)/envtest

kubectl-tests: build ## run kubectl's shell suite on our programs: make kubectl-tests SUITE=FOLDER [FUNCTIONS=run_pod_tests] (root; slow)
	@test/kubectl/run --bin $(BUILD)/bin --suite $(SUITE) --report $(BUILD)/kubectl-tests $(FUNCTIONS) || [ $$? = 77 ]

manifests: build ## install and remove published manifests: make manifests FILES="a.yaml b.yaml.gz" [BEFORE=prerequisites.yaml]
	@test/kube/manifests --bin $(BUILD)/bin $(addprefix --before=,$(BEFORE)) $(FILES)

# Which etcd's: 3.4 or 3.5.
ETCD_TESTS ?= 3.4

etcd-tests: build ## run etcd 3.4's end-to-end tests on kvstored; ETCD_TESTS=3.5 selects those of 3.5 (slow)
	@tools/etcd-tests-build $(ETCD_TESTS) $(BUILD)/etcd-tests-$(ETCD_TESTS)
	@test/etcd/run --tests $(BUILD)/etcd-tests-$(ETCD_TESTS) --server $(BUILD)/bin/kvstored

ETCD36 ?= $(PEERS)/etcd36/bin

compat: dev ## compare kvstored with etcd 3.6: make compat ETCD36=FOLDER (root)
	@test/compat/reference $(BUILD)/dev/bin/kvstored "$(ETCD36)" || [ $$? = 77 ]

clients: dev ## compare etcd and kvstored through unmodified etcd clients (slow)
	@tools/etcd-clients $(BUILD)/clients
	@test/clients/run --server $(BUILD)/dev/bin/kvstored --clients $(BUILD)/clients

python-client: build ## run the Python client's tests on keelson start: make python-client SUITE=FOLDER [PYTHON=PROGRAM] (root)
	@test/python-client/run --bin $(BUILD)/bin --suite $(SUITE) $(addprefix --python=,$(PYTHON)) --report $(BUILD)/python-client

SECONDS ?= 3600
# The released commit for mixed versions, and the folder with its kvstored. With OLD= all members are current.
RELEASE ?= 4947dd1
OLD ?= $(BUILD)/releases/keelson-$(RELEASE)

nemesis: need-deps ## run the store under partitions, kills and full disks, and check its history; SECONDS (3600), SEED (random)
	@$(call configure,release)
	@cmake --build --preset release --target kvstored skew -j $(JOBS)
	@$(if $(filter file,$(origin OLD)),tools/earlier-release $(RELEASE) $(OLD))
	@test/nemesis/run --server $(BUILD)/release/bin/kvstored --skew $(BUILD)/release/test/libskew.so --seconds $(SECONDS) \
		$(addprefix --seed=,$(SEED)) $(addprefix --old=,$(OLD))

robustness: need-deps ## have etcd's checker judge SECONDS (3600) of its traffic under faults: make robustness SUITE=FOLDER
	@$(call configure,release)
	@cmake --build --preset release --target kvstored kvstored_sabotaged -j $(JOBS)
	@test/nemesis/robustness --suite $(SUITE) --server $(BUILD)/release/bin/kvstored --seconds $(SECONDS) \
		--sabotaged $(BUILD)/release/test/kvstored_sabotaged $(addprefix --seed=,$(SEED))

CASES ?= 3000

damage: need-deps ## corrupt the store's files and backups, and check the result; CASES (3000), first SEED (0)
	@$(call configure,release)
	@cmake --build --preset release --target kvstored kvctl -j $(JOBS)
	@test/damage/run --server $(BUILD)/release/bin/kvstored --cases $(CASES) $(addprefix --first=,$(SEED))
	@test/damage/run --server $(BUILD)/release/bin/kvstored --aim bits
	@test/damage/run --server $(BUILD)/release/bin/kvstored --aim older --cases 1000

node: dev ## run all kubelet tests with real containers (root; slow)
	@test/node/run --all --bin $(BUILD)/dev/bin

LAST_RELEASE ?= 66b80d87
EARLIER = $(abspath $(BUILD))/releases/keelson-$(LAST_RELEASE)/dist
WITH_EARLIER = KEELSON_EARLIER="$(EARLIER)" KEELSON_PREVIOUS="$$(echo "$(EARLIER)"/*/bin)"
WITH_OUR_SHIM = KEELSON_SHIM=$(abspath $(BUILD))/dev/bin/containerd-shim-keelson-v1

earlier-packages: need-deps-packages
	@tools/earlier-release --packages $(LAST_RELEASE) $(BUILD)/releases/keelson-$(LAST_RELEASE)

pods: dev peers earlier-packages ## run all cases of test/pods on the containerd that we ship, with its shim and with ours (root; slow)
	@$(WITH_PEERS) $(WITH_EARLIER) test/pods/run --all --bin $(BUILD)/dev/bin --runtime included
	@$(WITH_PEERS) $(WITH_EARLIER) $(WITH_OUR_SHIM) test/pods/run --all --bin $(BUILD)/dev/bin

crowd: build ## start 100 clusters without containers at once, and ten with; five times, then kill a third (root)
	@$(WITH_PEERS) PATH="$$PATH:$(abspath $(UPSTREAM))" test/keelson/crowd --bin $(BUILD)/release/bin --rounds 5

postgres: dev ## check that PostgreSQL in a StatefulSet keeps its rows through crashes and restarts (root)
	@test/pods/postgres --bin $(BUILD)/dev/bin

tilt: dev ## follow the manual's example for Tilt: an edit must appear behind an Ingress (root; Docker and docker-registry)
	@$(WITH_PEERS) test/keelson/tilt --bin $(BUILD)/dev/bin

node-kills: dev ## run a node under rollouts, kills and outages (root; slow)
	@$(WITH_OUR_SHIM) test/node/faults --bin $(BUILD)/dev/bin

vm: build earlier-packages ## run the node tests in a virtual machine with systemd, cgroup v2 and AppArmor (root; slow without KVM)
	@$(WITH_PEERS) $(WITH_EARLIER) test/node/vm --bin $(BUILD)/release/bin

ipvs: build ## test kube-proxy's ipvs mode in a virtual machine with Debian's kernel (slow without KVM)
	@test/proxy/ipvs --apiserver $(CURDIR)/$(BUILD)/bin/kube-apiserver --proxy $(CURDIR)/$(BUILD)/bin/kube-proxy

wireguard: build ## test the pod network over WireGuard in a virtual machine with Debian's kernel (slow without KVM)
	@test/proxy/wireguard --apiserver $(CURDIR)/$(BUILD)/bin/kube-apiserver --proxy $(CURDIR)/$(BUILD)/bin/kube-proxy \
		--plugin $(CURDIR)/$(BUILD)/bin/keelson-cni

mixed: build ## test clusters that mix Kubernetes' programs with ours; needs LATEST, UPSTREAM or make peers (root; slow)
	@test/mixed/join --bin $(BUILD)/bin --upstream "$(REFERENCE)"
	@test/mixed/run --bin $(BUILD)/bin --upstream "$(REFERENCE)"

PEERS ?= $(BUILD)/peers
# Other projects' test suites, for make release-check.
SUITES ?= $(BUILD)/suites
WITH_PEERS = PEERS="$(abspath $(PEERS))"
KUBERNETES ?= $(PEERS)/k132/bin
LATEST ?= $(PEERS)/k136/bin
# 1.36 if its programs are there and UPSTREAM is not set, otherwise UPSTREAM.
REFERENCE = $(if $(and $(filter file,$(origin UPSTREAM)),$(wildcard $(LATEST)/kubelet)),$(LATEST),$(UPSTREAM))

peers: ## install Kubernetes 1.32.3 and 1.34.3, etcd 3.5 and other programs for tests in PEERS (build/peers); needs micromamba, mamba or conda
	@tools/peers "$(PEERS)"
	@tools/etcd-3.5 "$(PEERS)/etcd35"

compare: build ## compare our programs with Kubernetes', from make peers or in KUBERNETES, UPSTREAM and LATEST (root; slow)
	@test/peers/run $(BUILD)/bin "$(KUBERNETES)"
	@test/peers/run $(BUILD)/bin "$(UPSTREAM)"
	@$(if $(wildcard $(LATEST))$(filter-out file,$(origin LATEST)),test/peers/run $(BUILD)/bin "$(LATEST)")

kubeadm: build ## test kubeadm init and join with our programs; needs LATEST, UPSTREAM or make peers (root)
	@test/mixed/init --bin $(BUILD)/bin --upstream "$(REFERENCE)"

sidebyside: build ## compare our controllers and scheduler with Kubernetes'; part of make compare (root; slow)
	@test/sidebyside/run --bin $(BUILD)/bin --real "$(if $(filter file,$(origin KUBERNETES)),$(REFERENCE),$(KUBERNETES))"

previews: build ## compare previews of Kubernetes' control plane, and of ours, with what then happens there (root; slow)
	@test/preview/compare --bin $(BUILD)/bin --real "$(REFERENCE)"
	@test/preview/compare --bin $(BUILD)/bin
	@$(WITH_PEERS) test/preview/incidents --bin $(BUILD)/bin --real "$(REFERENCE)"

installs: build ## preview and make installations and upgrades of real charts on Kubernetes: make installs SUITE=FOLDER (root; slow)
	@$(WITH_PEERS) test/preview/installs --bin $(BUILD)/bin --real "$(UPSTREAM)" --suite $(SUITE) --reports $(BUILD)/installs

deps: ## install the packages for building, packaging and testing (Debian 12 or 13; root or sudo)
	@tools/deps

need-deps:
	@mkdir -p $(BUILD)
	@tools/deps --check >$(BUILD)/deps.log || { cat $(BUILD)/deps.log; tools/deps; }

need-deps-%:
	@mkdir -p $(BUILD)
	@tools/deps --check $* >$(BUILD)/deps-$*.log || { cat $(BUILD)/deps-$*.log; tools/deps $*; }

# `build` alone does not install what tests need.
crowd conformance shim-suites envtest kubectl-tests manifests etcd-tests vm ipvs wireguard mixed compare kubeadm sidebyside previews installs bench million imports: need-deps

ROUNDS ?= 3

BENCH_REAL = $$(test ! -x "$(UPSTREAM)/kube-apiserver" || echo --real "$(UPSTREAM)")
bench: shipped ## benchmark the store against etcd 3.5, then the control plane and a node against Kubernetes 1.34; ROUNDS (3)
	@test -x "$(UPSTREAM)/kube-apiserver" || tools/peers "$(PEERS)" || echo "skipped: the comparison with Kubernetes, which is missing"
	@tools/etcd-3.5 $(BUILD)/etcd-3.5
	@bench/run --etcd $(BUILD)/etcd-3.5/etcd --rounds $(ROUNDS) $(BUILD)/bin
	@bench/run --etcd $(BUILD)/etcd-3.5/etcd --rounds $(ROUNDS) secure $(BUILD)/bin
	@bench/run --etcd $(BUILD)/etcd-3.5/etcd --rounds $(ROUNDS) store $(BUILD)/bin
	@bench/reads --rounds $(ROUNDS) $(BUILD)/bin/kvstored $(BUILD)/etcd-3.5/etcd
	@bench/kube --rounds $(ROUNDS) --etcd $(BUILD)/etcd-3.5/etcd $(BENCH_REAL) $(BUILD)/bin
	@bench/start $(BUILD)/bin
	@bench/cores --rounds $(ROUNDS) $(BUILD)/bin
	@bench/schedule --rounds $(ROUNDS) --etcd $(BUILD)/etcd-3.5/etcd $(BENCH_REAL) $(BUILD)/bin
	@bench/controllers --rounds $(ROUNDS) --etcd $(BUILD)/etcd-3.5/etcd $(BENCH_REAL) $(BUILD)/bin
	@bench/node --rounds $(ROUNDS) $(BENCH_REAL) $(BUILD)/bin || [ $$? = 77 ] # skipped without root or containerd

instructions: build need-deps ## check that the main requests take no more instructions than in LAST_RELEASE (66b80d87)
	@tools/earlier-release --servers $(LAST_RELEASE) $(BUILD)/releases/keelson-$(LAST_RELEASE)
	@bench/instructions $(BUILD)/releases/keelson-$(LAST_RELEASE)/bin $(BUILD)/bin

full-scale: shipped need-deps ## check Kubernetes' scalability objectives with NODES (5000) simulated nodes; DIR keeps the cluster
	@bench/full $(addprefix --nodes=,$(NODES)) $(addprefix --dir=,$(DIR)) $(BUILD)/bin

soak: build need-deps ## check that memory levels off over a million simulated pods and 5,000 real ones (root; hours)
	@bench/soak $(BUILD)/bin
	@bench/soak --containers $(BUILD)/bin

fuzzers: need-deps
	@$(call configure,fuzz)
	@cmake --build --preset fuzz -j $(JOBS) --target fuzzers

fuzz: fuzzers ## run all fuzz targets, or those in TARGETS="import auth", for FUZZ_SECONDS (30) each
	@tools/run-fuzz $(BUILD)/fuzz $${FUZZ_SECONDS:-30} $(JOBS) $(TARGETS)

fuzz-coverage: need-deps ## print how much of its parser each fuzz target reaches with its stored inputs
	@$(call configure,fuzz-cov)
	@cmake --build --preset fuzz-cov -j $(JOBS) --target fuzzers
	@tools/fuzz-coverage $(BUILD)/fuzz-cov

reference: quick ## write the generated parts of docs/reference/ and the man pages, from the programs
	@cmake --build --preset quick --target cloud-controller-manager -j $(JOBS)
	@tools/reference --bin $(BUILD)/quick/bin
	@test/ledger/check --bin $(BUILD)/quick/bin --write

format: ## run clang-format on all C files
	@clang-format -i $(SOURCES)

check-format:
	@clang-format --dry-run -Werror $(SOURCES)

lint-workflows:
	@PATH="$(abspath $(PEERS))/actionlint/bin:$$PATH"; \
		if command -v actionlint >/dev/null; then actionlint .github/workflows/*.yml && echo "actionlint: no findings"; \
		else echo "skipped: actionlint: it is not installed (make peers)"; fi

lint: need-deps lint-console lint-workflows ## run clang-tidy, flake8, shellcheck, mypy and actionlint, and the console's linters
	@$(call configure,dev)
	@tools/lint --build $(BUILD)/dev --jobs $(JOBS)

tidy: need-deps ## run clang-tidy on all C files of lib, server and client (slow)
	@$(call configure,dev)
	@run-clang-tidy -quiet -p $(BUILD)/dev -j $(JOBS) "$(CURDIR)/(lib|server|client)/.*\.c$$"

install: build ## install programs, library, headers and man pages in PREFIX (/usr/local)
	@cmake --install $(BUILD)/release --prefix $${PREFIX:-/usr/local}
	@cmake --install $(BUILD)/release --prefix $${PREFIX:-/usr/local} --component runtime

library: need-deps-library ## build only libkvstore, in build/library/lib
	@$(call configure,library)
	@cmake --build --preset library -j $(JOBS)

wheel: need-deps library ## build the Python package with the library inside, in build/wheel, and try it
	@rm -rf $(BUILD)/wheel && tools/wheel $(BUILD)/library/lib/libkvstore.so $(BUILD)/wheel
	@test/embed/wheel $(BUILD)/wheel/*.whl

install-library: library ## build and install only libkvstore, its headers and its man page in PREFIX (/usr/local)
	@cmake --install $(BUILD)/library --prefix $${PREFIX:-/usr/local}
	@[ -n "$$DESTDIR" ] || [ "$$(id -u)" != 0 ] || /sbin/ldconfig

combined: build ## build the servers as packages have them: one shared library, and launchers
	@cmake --build --preset release --target combined -j $(JOBS)

layout: need-deps combined ## renew the list of the code that running servers use, which saves memory; commit the result (root; slow)
	@$(call configure,quick)
	@cmake --build --preset quick --target programs combined -j $(JOBS)
	@rm -rf $(BUILD)/layout && tools/package --quick $(BUILD)/quick $(BUILD)/layout deb
	@test/training/layout $(BUILD)/layout $(BUILD)/quick $(BUILD)/release

PROFILE ?= $(BUILD)/profile.tgz
TRAINED := kvstored kvctl kube-apiserver kube-scheduler kube-controller-manager hollow-nodes keelson

profile: need-deps
	@$(call configure,training)
	@cmake --build --preset training --target $(TRAINED) -j $(JOBS)
	@[ -e $(PROFILE) ] && [ -z "$$(find $(BUILD)/training/bin test/training test/kube test/integration test/harness -type f ! -name '*.pyc' -newer $(PROFILE))" ] || \
		test/training/run $(BUILD)/training $(PROFILE)

shipped: need-deps-build $(if $(filter file,$(origin PROFILE)),profile) ## build as for a release, guided by a training run or by PROFILE; build/bin then leads to these programs
	@cmake --preset shipped -DKVS_PROFILE=$(abspath $(PROFILE)) -DKVS_ARCHIVE_ROOT=$(ARCHIVE_ROOT) >$(BUILD)/cmake-shipped.log 2>&1 || \
		{ cat $(BUILD)/cmake-shipped.log; exit 1; }
	@cmake --build --preset shipped --target programs combined -j $(JOBS)
	@test/install/hardening $(BUILD)/shipped
	@ln -sfn shipped/bin $(BUILD)/bin

packages: need-deps-packages shipped console ## build Debian packages in build/packages, each with a list of its contents
	@tools/package $(BUILD)/shipped $(BUILD)/packages deb
	@tools/package-contents $(BUILD)/packages/*.deb
	@ls $(BUILD)/packages/*.deb

NATIVE := $(if $(filter aarch64,$(shell uname -m)),arm64,amd64)
FOREIGN = $(filter-out $(NATIVE),amd64 arm64)
ARCH ?= amd64 arm64

dist: need-debian-12 need-signing-key need-deps-packages console $(addprefix dist-programs-,$(ARCH)) ## build archives, packages and images in build/dist; ARCH (amd64 arm64), SIGNING_KEY
	@tools/dist --profile "$(PROFILE)" $(if $(SIGNING_KEY),--sign "$(SIGNING_KEY)") $(ARCH)

dist-programs-$(NATIVE): need-deps-build sysroot-$(NATIVE)
	@$(MAKE) --no-print-directory shipped ARCHIVE_ROOT=$(abspath $(BUILD))/sysroot-$(NATIVE)
dist-programs-$(FOREIGN): cross ;

need-signing-key:
	@$(if $(SIGNING_KEY),tools/sign "$(SIGNING_KEY)")

need-debian-12:
	@grep -qx VERSION_CODENAME=bookworm /etc/os-release || { echo "run this on Debian 12: the programs are bundled with its libraries" >&2; exit 1; }

# Downloaded each time, for the security updates of what is bundled.
sysroot-%:
	@tools/debian-unpack $(BUILD)/$@ bookworm $* $$(tools/deps --libraries) libc6-dev libcmocka-dev libseccomp2 tzdata \
		busybox-static iproute2 iptables netbase ca-certificates

cross: need-debian-12 need-deps-cross sysroot-$(FOREIGN)
	@$(call configure,cross)
	@cmake --build --preset cross --target programs combined -j $(JOBS)

cross-test: cross console ## run the unit tests and a cluster of the arm64 build under qemu (on arm64: of the amd64 build)
	@ninja -C $(BUILD)/cross -j $(JOBS) $$(ninja -C $(BUILD)/cross -t targets all | sed -n 's,^\(test/test_[a-z0-9_]*\):.*,\1,p')
	@test/install/emulated $(BUILD)/cross $(BUILD)/sysroot-$(FOREIGN) -j $(JOBS)

dist-test: need-deps earlier-packages ## install what make dist built on fresh Debian 11, 12 and 13 machines, and run pods; ONLY="archive 11" (root)
	@$(WITH_EARLIER) test/install/dist $(BUILD)/dist $(ONLY)

# Debian 12's Docker cannot start a privileged container on a machine whose root lacks a capability, so Debian 13's is unpacked.
WITH_DOCKER = PATH="$(abspath $(BUILD))/docker/usr/sbin:$(abspath $(BUILD))/docker/usr/bin:$$PATH"

image-test: need-deps $(BUILD)/docker test/install/testcontainers/node_modules/.package-lock.json ## run the image in Docker, Podman and Testcontainers, and the GitHub Action's steps; ONLY (root)
	@$(call configure,quick)
	@cmake --build --preset quick --target programs combined -j $(JOBS)
	@$(WITH_DOCKER) test/install/image --modules test/install/testcontainers/node_modules $(BUILD)/quick $(ONLY)
	@$(if $(ONLY),,$(WITH_DOCKER) test/install/image --vm $(BUILD)/quick docker.real_pods podman.real_pods_read_only_in_host_cgroups)
	@$(if $(ONLY),,$(WITH_PEERS) test/install/action $(BUILD)/quick)

$(BUILD)/docker:
	@tools/debian-unpack $@ trixie only docker.io docker-cli

test/install/testcontainers/node_modules/.package-lock.json: test/install/testcontainers/package-lock.json
	@cd $(<D) && npm ci --ignore-scripts --prefer-offline --loglevel=error

ARCHIVE ?= $(BUILD)/dist/keelson-*-linux-arm64.tar.gz

vm-arm64: need-deps-vm $(BUILD)/machine-arm64 ## run containers from the arm64 archive of make dist, or ARCHIVE, in a virtual machine (root)
	@test/install/vm $(ARCHIVE) $(BUILD)/machine-arm64

$(BUILD)/machine-arm64:
	@tools/debian-unpack $@ bookworm arm64 linux-image-arm64 systemd busybox-static kmod policycoreutils

# Where the next targets find packages and the archive; for those of `make dist`, DIST=build/dist.
DIST ?= $(BUILD)/cluster-dist

cluster-packages: need-deps $(if $(filter file,$(origin DIST)),combined console)
	@$(if $(filter file,$(origin DIST)),rm -rf $(DIST) && tools/package $(BUILD)/release $(DIST) deb archive)

# Full compression would take longer than the test.
installed: need-deps combined console ## install the release packages, and take them through init, pods, a backup and its restore (root)
	@test/install/hardening $(BUILD)/release
	@rm -rf $(BUILD)/installed && DPKG_DEB_COMPRESSOR_LEVEL=0 tools/package $(BUILD)/release $(BUILD)/installed deb
	@test/cluster/situations $(BUILD)/installed shipped

cluster: cluster-packages ## take four installed machines through faults, upgrades and a restore; PHASES (all) (root; slow)
	@PEERS="$(PEERS)" test/cluster/run --dist $(DIST) $(PHASES)

situations: cluster-packages ## install clusters behind firewalls, NAT and VPNs, and break them on purpose; ONLY (all) (root; slow)
	@tools/peers "$(PEERS)" age seaweedfs
	@PEERS="$(PEERS)" test/cluster/situations --jobs $(JOBS) $(DIST) $(ONLY)

ecosystem: ## run other projects' add-ons on installed clusters: make ecosystem PROGRAMS=FOLDER; ONLY (all) (root; slow)
	@test -d "$(PROGRAMS)" || { echo "PROGRAMS must name a folder; see test/ecosystem/README.md" >&2; exit 2; }
	@$(MAKE) --no-print-directory cluster-packages
	@test/ecosystem/run --jobs $(JOBS) --programs "$(PROGRAMS)" $(DIST) $(ONLY)

FROM ?= 66b80d87

cluster-upgrade: cluster-packages build ## upgrade a local and an installed cluster of the commit FROM, and go back (root; slow)
	@tools/earlier-release --packages $(FROM) $(BUILD)/releases/keelson-$(FROM)
	@test/keelson/upgrade $(BUILD)/releases/keelson-$(FROM)/dist/*/bin $(BUILD)/bin
	@PEERS="$(PEERS)" test/cluster/upgrade $(BUILD)/releases/keelson-$(FROM)/dist $(DIST)
	@PEERS="$(PEERS)" test/cluster/upgrade-migration $(BUILD)/releases/keelson-$(FROM)/dist $(DIST)

vm-small: cluster-packages ## take 20 pods through a rollout, a backup and a reboot in a virtual machine with 256 MB (root; slow without KVM)
	@test/install/small $(DIST)

cluster-bench: cluster-packages ## time keelson init and join, and measure idle memory, from packages; ROUNDS (3) (root)
	@bench/cluster --rounds $(ROUNDS) $(DIST)

slow-disk: cluster-packages ## check that an installed cluster keeps working while its disks stall; SERVERS (3) (root)
	@bench/slow-disk $(addprefix --servers=,$(SERVERS)) $(DIST)

cluster-conformance: cluster-packages ## make conformance on four installed machines; ETCD=1: on an external etcd (root; slow)
	@PEERS="$(PEERS)" test/conformance/run $(if $(ETCD),--etcd) --dist $(DIST) --suite $(SUITE) --set $(SET) --report $(BUILD)/cluster-conformance-$(SET)

million: build ## migrate a million keys from etcd, online and offline (ten minutes)
	@KEELSON_KEYS=1000000 KEELSON_SLOW=40 test/migrate/run --server $(BUILD)/release/bin/kvstored an_etcd_moves_over_under_load many_keys_move_over_cold

imports: build ## import random histories from etcd 3.4 and 3.5, and compare each with etcd's own state (five minutes)
	@tools/etcd-3.5 $(BUILD)/etcd-3.5
	@for etcd in /usr/bin/etcd $(abspath $(BUILD))/etcd-3.5/etcd; do \
		KEELSON_ETCD=$$etcd KEELSON_SEED=$${KEELSON_SEED:-$$(date +%s)} KEELSON_ROUNDS=40 \
		test/migrate/run --server $(BUILD)/release/bin/kvstored an_import_equals_the_restarted_etcd || exit 1; done

clean: ## remove build/
	rm -rf $(BUILD)

help-all: ## list all targets
	@$(call describe,[a-z0-9-]+)
