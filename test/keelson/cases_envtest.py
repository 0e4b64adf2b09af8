"""`keelson envtest` with controllers. The programs are started, awaited and stopped as controller-runtime does it."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import tempfile
import urllib.error
import urllib.request

from harness.checks import expect
from harness.processes import STEP_S, complaint, free_ports, output, wait_until

EVERYTHING = ("--controllers", "*", "--scheduler", "--hollow", "2")
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"


class Suite:
    def __init__(self, keelson, *choice):
        self.assets = keelson.run("envtest", *choice, XDG_CACHE_HOME=keelson.folder).splitlines()[-1]
        self.folder = tempfile.mkdtemp(dir=keelson.folder)
        self.temporary = tempfile.mkdtemp()
        self.log = pathlib.Path(self.folder, "log")
        self.client, self.peer, self.port = free_ports(3)
        self.processes = []
        pathlib.Path(self.folder, "tokens").write_text("secret,tester,1,system:masters")
        for name in "apiserver", "sa-signer", "client-ca":
            output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                   f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{name}.key", "-out", f"{name}.crt",
                   cwd=self.folder)
        self.tls = ssl.create_default_context(cafile=f"{self.folder}/apiserver.crt")

    def spawn(self, name, *flags, **variables):
        with open(self.log, "ab") as log:
            self.processes.append(subprocess.Popen([f"{self.assets}/{name}", *flags], stdout=log, stderr=log,
                                                   env={**os.environ, "TMPDIR": self.temporary, **variables},
                                                   start_new_session=True))
        return self.processes[-1]

    def launch(self, *flags, **variables):
        here = self.folder
        self.server = self.spawn(
            "kube-apiserver", "--allow-privileged=true", "--authorization-mode=RBAC", "--bind-address=127.0.0.1",
            f"--cert-dir={here}", f"--client-ca-file={here}/client-ca.crt", "--disable-admission-plugins=ServiceAccount",
            f"--etcd-servers=http://127.0.0.1:{self.client}", f"--secure-port={self.port}",
            f"--service-account-issuer=https://127.0.0.1:{self.port}/", f"--service-account-key-file={here}/sa-signer.crt",
            f"--service-account-signing-key-file={here}/sa-signer.key", "--service-cluster-ip-range=10.0.0.0/24",
            "--token-auth-file", f"{here}/tokens", *flags, **variables)

    def status(self, path):
        expect(self.server.poll() is None, self.log.read_text())
        with contextlib.suppress(OSError):
            return self.call("GET", path)[0]
        return None

    def start(self, *flags):
        self.launch(*flags)
        wait_until(lambda: self.status("/healthz") == 200, STEP_S, "/healthz")

    def call(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", body and json.dumps(body).encode(),
                                         {"Authorization": "Bearer secret", "Content-Type": kind}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=STEP_S, context=self.tls) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def do(self, method, path, body=None):
        code, text = self.call(method, path, body)
        expect(code < 300, (method, path, text))
        return json.loads(text)

    def members(self):
        """The living processes of the API server's session, by the name of their program."""
        found = {}
        for path in glob.glob("/proc/[0-9]*"):
            with contextlib.suppress(OSError):
                if os.getsid(int(path[6:])) == self.server.pid:
                    found[os.path.basename(os.readlink(f"{path}/exe"))] = int(path[6:])
        return found

    def left(self):
        return [*self.members(), *os.listdir(self.temporary)]

    def __enter__(self):
        self.spawn("etcd", f"--advertise-client-urls=http://127.0.0.1:{self.client}", f"--data-dir={self.folder}/etcd",
                   f"--listen-client-urls=http://127.0.0.1:{self.client}", f"--listen-peer-urls=http://127.0.0.1:{self.peer}")
        return self

    def __exit__(self, kind, value, trace):
        for process in reversed(self.processes):
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
                process.wait(STEP_S)
        shutil.rmtree(self.temporary)
        expect(not complaint(self.log.read_text()), complaint(self.log.read_text()))


def deployment(name, **metadata):
    labels = {"app": name}
    return {"metadata": {"name": name, **metadata},
            "spec": {"replicas": 2, "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "nginx"}]}}}}


def make_owned_deployment(suite):
    """Its owner is the custom resource WIDGETS/w."""
    suite.do("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": "widgets.example.com"},
        "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}})
    wait_until(lambda: suite.status(WIDGETS) == 200, STEP_S, "the custom resource")
    kind = {"apiVersion": "example.com/v1", "kind": "Widget"}
    uid = suite.do("POST", WIDGETS, {**kind, "metadata": {"name": "w"}})["metadata"]["uid"]
    suite.do("POST", DEPLOYMENTS, deployment("web", ownerReferences=[{**kind, "name": "w", "uid": uid}]))


def await_replicas(suite, name):
    wait_until(lambda: suite.do("GET", f"{DEPLOYMENTS}/{name}")["status"].get("availableReplicas") == 2, STEP_S, "two replicas")


def case_envtest_runs_what_was_chosen(keelson):
    with Suite(keelson, *EVERYTHING) as full, Suite(keelson) as plain, \
            Suite(keelson, "--controllers=garbage-collector", "--controllers=namespace") as tidy:
        expect(os.path.islink(f"{plain.assets}/kube-apiserver"), "the default has changed")
        expect("--secure-port" in output(f"{full.assets}/kube-apiserver", "--help"), "the help of the API server")
        full.start()
        expect([node["spec"].get("taints") for node in full.do("GET", "/api/v1/nodes")["items"]] == [None, None], "nodes")
        full.do("GET", "/api/v1/namespaces/default/serviceaccounts/default")
        plain.start()
        tidy.start("--authorization-mode=AlwaysDeny")
        for suite in plain, tidy, full:
            make_owned_deployment(suite)
        await_replicas(full, "web")
        expect(tidy.do("GET", "/apis/apps/v1/replicasets")["items"] == [], "the deployment controller runs")
        for suite in plain, tidy, full:
            suite.do("DELETE", f"{WIDGETS}/w")
            suite.do("POST", "/api/v1/namespaces", {"metadata": {"name": "n"}})
            suite.do("DELETE", "/api/v1/namespaces/n")
        for path in f"{DEPLOYMENTS}/web", "/api/v1/namespaces/n":
            wait_until(lambda: tidy.status(path) == full.status(path) == 404, STEP_S, f"the end of {path}")
            expect(plain.status(path) == 200, path)
        wait_until(lambda: not full.do("GET", PODS)["items"], STEP_S, "the end of the pods")


def case_envtest_leaves_nothing(keelson):
    """Each round is also a restart on the same store and port. No chosen controller removes the taints of new nodes."""
    with Suite(keelson, "--controllers=deployment,replicaset", "--scheduler", "--hollow=1") as suite:
        for i, (kill, number) in enumerate([(os.killpg, signal.SIGTERM), (os.killpg, signal.SIGKILL), (os.kill, signal.SIGKILL),
                                            (os.kill, signal.SIGTERM)]):
            suite.start()
            suite.do("POST", DEPLOYMENTS, deployment(f"web{i}"))
            await_replicas(suite, f"web{i}")
            expect(len(suite.left()) == 6, suite.left())
            os.kill(suite.members()["kube-scheduler"], signal.SIGSTOP)
            kill(suite.server.pid, number)
            status = suite.server.wait(STEP_S)
            expect(number == signal.SIGKILL or (status == 0 and not suite.left()), (status, suite.left()))
            wait_until(lambda: not suite.left(), STEP_S, "the end of all processes and files")


def case_envtest_reports_failures(keelson):
    text = keelson.run("envtest", "--controllers=namespace,garbage", status=2)
    expect('unknown controller "garbage"' in text and "garbage-collector, " in text, text)
    with Suite(keelson, *EVERYTHING) as suite:
        def expect_end(*words):
            expect(suite.server.wait(STEP_S) == 1 and not suite.left(), suite.left())
            expect(all(word in suite.log.read_text() for word in words), suite.log.read_text())

        suite.launch(KEELSON_CONTROLLER_MANAGER_NODE_EVICTION_RATE="fast")
        expect_end("--node-eviction-rate: fast", "kube-controller-manager: ended with status 1")
        suite.launch("--no-such-flag")
        expect_end("no-such-flag", "kube-apiserver: ended with status 2")
        suite.start()
        os.kill(suite.members()["hollow-nodes"], signal.SIGKILL)
        expect_end("hollow-nodes: ended by signal 9")


def case_envtest_started_file(keelson):
    with Suite(keelson) as suite:
        started = pathlib.Path(suite.folder, "started")
        suite.launch(f"--started-file={started}")
        wait_until(lambda: "serving" in suite.log.read_text() and suite.status("/api/v1/namespaces/default") == 200, STEP_S, "API")
        expect(suite.status("/healthz") == 500, "healthy too soon")
        started.touch()
        wait_until(lambda: suite.status("/healthz") == 200, STEP_S, "/healthz")


def case_envtest_replaces_only_its_own_files(keelson):
    folder = pathlib.Path(keelson.folder, "it's here")
    server = folder / "kube-apiserver"
    for choice in [], ["--scheduler"], ["--hollow=1"], []:
        keelson.run("envtest", f"--dir={folder}", *choice)
        expect(server.is_symlink() == (not choice) and "Kubernetes" in output(str(server), "--version"), choice)
    server.unlink()
    server.write_text("#!/bin/sh\n")
    expect("File exists" in keelson.run("envtest", f"--dir={folder}", "--scheduler", status=1), "the reason")
    expect(server.read_text() == "#!/bin/sh\n", "it was replaced")


def case_envtest_beta_versions(keelson):
    def check(*flags):
        done = subprocess.run([f"{os.path.dirname(keelson.program)}/kube-apiserver", *flags, "--version"], text=True,
                              capture_output=True, check=False, timeout=STEP_S)
        return done.returncode, done.stderr

    for key, *more in (["resource.k8s.io/v1beta2=true", "--feature-gates=DynamicResourceAllocation=true,DRAExtendedResource=true"],
                       ["admissionregistration.k8s.io/v1alpha1", "--feature-gates=MutatingAdmissionPolicy=true"],
                       ["networking.k8s.io/v1beta1/servicecidrs=true"], ["autoscaling/v2beta2"],
                       ["certificates.k8s.io/v1beta1", "--emulated-version=1.37"]):
        status, text = check(f"--runtime-config={key}", *more)
        expect(status == 0 and "this version is not served; its resources are in" in text, (key, text))
    for key, *more in (["coordination.k8s.io/v1beta1"], ["certificates.k8s.io/v1beta1"], ["resource.k8s.io/v1beta9"],
                       ["resource.k8s.io/v1beta2/widgets"], ["resource.k8s.io/v1beta2,resource.k8s.io/v1=false"],
                       ["resource.k8s.io/v1beta2", "--emulated-version=1.33", "--feature-gates=DynamicResourceAllocation=true"]):
        status, text = check(f"--runtime-config={key}", *more)
        expect(status == 2 and ("this API is not supported" in text or "needs a later" in text), (key, text))
    expect(check("--runtime-config=coordination.k8s.io/v1beta1=false") == (0, ""), "disabling a version")


def case_envtest_pods_fail_as_told(keelson):
    def events(reason):
        return [event["message"] for event in suite.do("GET", f"/api/v1/events?fieldSelector=reason={reason}")["items"]]

    def await_ready(wanted):
        wait_until(lambda: [c["ready"] for c in suite.do("GET", f"{PODS}/p")["status"].get("containerStatuses", [])] == [wanted],
                   STEP_S, f"ready: {wanted}")

    with Suite(keelson, "--controllers=job", "--scheduler", "--hollow=1") as suite:
        suite.start()
        container = {"name": "a", "image": "nginx",
                     "readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}}
        suite.do("POST", "/apis/batch/v1/namespaces/default/jobs", {"metadata": {"name": "j"}, "spec": {
            "backoffLimit": 0, "template": {"metadata": {"annotations": {"simulate.keelson.io/exit-code": "3"}},
                                            "spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "nginx"}]}}}})
        suite.do("POST", PODS, {"metadata": {"name": "p"}, "spec": {"containers": [container]}})
        await_ready(True)
        for value, ready in ("fail", False), ("never", True):
            suite.do("PATCH", f"{PODS}/p", {"metadata": {"annotations": {"simulate.keelson.io/readiness-probe": value}}})
            await_ready(ready)
        for reason, words in (("Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 500"),
                              ("InvalidSimulation", 'readiness-probe="never" is ignored'), ("BackoffLimitExceeded", "backoff")):
            expect(words in wait_until(lambda: events(reason), STEP_S, reason)[0], events(reason))
