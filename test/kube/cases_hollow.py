"""Hollow nodes on a real API server: what they report, and that neither side minds the other's restarts."""
import base64
import contextlib
import json
import os
import subprocess
import tempfile

from harness.checks import expect
from harness.hollow import STEP_S, HollowNodes
from harness.issuer import HttpsServer, webhook_config
from harness.kube import ApiServer, signing_request
from harness.processes import Cluster, wait_until

PODS = "/api/v1/namespaces/default/pods"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


def create(server, name, node, **spec):
    """A pod that is bound from the beginning."""
    container = {"name": "c", "image": "nginx", **spec.pop("container", {})}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
           "spec": {"nodeName": node, "containers": [container], **spec}}
    return server.create(PODS, pod)


def status(server, name):
    code, body = server.call("GET", f"{PODS}/{name}")
    return body["status"] if code == 200 else None


def wait_phase(server, name, phase):
    return wait_until(lambda: (s := status(server, name)) and s.get("phase") == phase and s, STEP_S,
                      f"{name} {phase}")


def condition(obj, kind):
    return next(c for c in obj["conditions"] if c["type"] == kind)


def case_hollow_nodes_report(server):
    flags = ["--labels", "disktype=ssd;disktype=hdd", "--taints", "dedicated=x:NoSchedule,gone:NoExecute;",
             "--lease-interval", "50ms"]
    with HollowNodes(server, 3, flags):
        node = server.call("GET", "/api/v1/nodes/node01")[1]
        expect(node["metadata"]["labels"]["disktype"] == "ssd"
               and node["metadata"]["labels"]["kubernetes.io/hostname"] == "node01", node["metadata"])
        expect([(t["key"], t.get("value"), t["effect"]) for t in node["spec"]["taints"]]
               == [("dedicated", "x", "NoSchedule"), ("gone", None, "NoExecute"),
                   ("node.kubernetes.io/not-ready", None, "NoSchedule")], "the last until a controller has seen it ready")
        expect(node["status"]["allocatable"] == {"cpu": "4", "ephemeral-storage": "100Gi", "memory": "8Gi", "pods": "110"},
               node["status"])
        ready = condition(node["status"], "Ready")
        expect((ready["status"], ready["reason"]) == ("True", "KubeletReady"), ready)
        lease = wait_until(lambda: (a := server.call("GET", f"{LEASES}/node01"))[0] == 200 and a[1], STEP_S, "a lease")
        expect(lease["spec"]["holderIdentity"] == "node01" and lease["spec"]["leaseDurationSeconds"] == 40
               and lease["metadata"]["ownerReferences"][0]["uid"] == node["metadata"]["uid"], lease)
        wait_until(lambda: server.call("GET", f"{LEASES}/node01")[1]["spec"]["renewTime"] > lease["spec"]["renewTime"],
                   STEP_S, "a renewal")


def case_hollow_nodes_restore_ready(server):
    """After the node controller has given up on a node, and without waiting for the next periodic report."""
    def ready():
        return condition(server.call("GET", "/api/v1/nodes/node01")[1]["status"], "Ready")["status"]

    with HollowNodes(server, 1, ["--status-interval", "1000h"]):
        for _ in range(3):
            unknown = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
            code, body = server.call("PATCH", "/api/v1/nodes/node01/status", unknown, "application/strategic-merge-patch+json")
            expect(code == 200 and condition(body["status"], "Ready")["status"] == "Unknown", body)
            wait_until(lambda: ready() == "True", STEP_S, "the node being Ready again")


def case_hollow_nodes_offer_what_others_advertise(server):
    def patch(capacity):
        code, body = server.call("PATCH", "/api/v1/nodes/node02/status", {"status": {"capacity": capacity}},
                                 "application/merge-patch+json")
        expect(code == 200, body)

    def allocatable():
        return server.call("GET", "/api/v1/nodes/node02")[1]["status"]["allocatable"]

    with HollowNodes(server):
        patch({"example.com/adapter": "2"})
        wait_until(lambda: allocatable().get("example.com/adapter") == "2", STEP_S, "an allocatable adapter")
        patch({"example.com/adapter": None})
        wait_until(lambda: "example.com/adapter" not in allocatable(), STEP_S, "the adapter to go")


def case_hollow_nodes_refuse_pods_without_their_port(server):
    port = {"ports": [{"containerPort": 80, "hostPort": 8080}]}
    with HollowNodes(server):
        create(server, "first", "node01", container=port)
        wait_phase(server, "first", "Running")
        create(server, "elsewhere", "node02", container=port)
        wait_phase(server, "elsewhere", "Running")
        create(server, "second", "node01", container=port)
        expect(wait_phase(server, "second", "Failed")["reason"] == "NodePorts", "the reason")
        server.call("DELETE", f"{PODS}/first")
        wait_until(lambda: status(server, "first") is None, STEP_S, "the first to go")
        create(server, "third", "node01", container=port)
        wait_phase(server, "third", "Running")


def case_hollow_pods_live_and_go(server):
    with HollowNodes(server):
        uid = create(server, "web", "node02")["metadata"]["uid"]
        done = create(server, "done", "node01", restartPolicy="Never", container={"command": ["sh", "-c", "exit 3"]})
        now = wait_phase(server, "web", "Running")
        container = now["containerStatuses"][0]
        expect(condition(now, "Ready")["status"] == "True" and now["podIP"] and now["hostIP"] and now["startTime"]
               and container["ready"] and container["started"] and container["state"]["running"]["startedAt"]
               and container["containerID"] == f"fakeRuntime://web_default_{uid}_0_c_0", now)
        now = wait_phase(server, "done", "Failed")
        expect(now["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 3, now)
        about = f"/api/v1/namespaces/default/events?fieldSelector=involvedObject.uid%3D{done['metadata']['uid']}"
        events = wait_until(lambda: len(e := server.call("GET", about)[1]["items"]) == 4 and e, STEP_S, "four events")
        expect(sorted((e["reason"], e["message"].split(" in ")[0]) for e in events) == [
            ("Created", "Created container: c"), ("Pulled", 'Successfully pulled image "nginx"'),
            ("Pulling", 'Pulling image "nginx"'), ("Started", "Started container c")], events)
        expect(server.call("DELETE", f"{PODS}/web")[1]["metadata"]["deletionGracePeriodSeconds"] == 30, "gracefully")
        wait_until(lambda: status(server, "web") is None, STEP_S, "the pod gone")
        again = create(server, "web", "node03")["metadata"]["uid"]
        expect(again != uid, "another one of the same name")
        wait_phase(server, "web", "Running")


def case_hollow_pods_follow_gates_and_restore_ready(server):
    def write(kind, value):
        code, body = server.call("PATCH", f"{PODS}/a/status", {"status": {"conditions": [{"type": kind, "status": value}]}},
                                 "application/strategic-merge-patch+json")
        expect(code == 200, body)

    with HollowNodes(server, 1):
        create(server, "a", "node01", readinessGates=[{"conditionType": "example.com/gate"}])
        ready = condition(wait_phase(server, "a", "Running"), "Ready")
        expect((ready["status"], ready["reason"]) == ("False", "ReadinessGatesNotReady"), ready)
        for kind, value in (("example.com/gate", "True"), ("Ready", "False")):
            write(kind, value)
            wait_until(lambda: condition(status(server, "a"), "Ready")["status"] == "True", STEP_S, f"Ready after {kind}")


def case_hollow_pods_are_bound(server):
    """As a scheduler does it: nothing happens before."""
    with HollowNodes(server, 2):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
               "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
        expect(server.call("POST", PODS, pod)[0] == 201, "created")
        create(server, "b", "node01")
        wait_phase(server, "b", "Running")
        expect("startTime" not in status(server, "a"), "no node has seen it")
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "a"},
                   "target": {"apiVersion": "v1", "kind": "Node", "name": "node02"}}
        server.create(f"{PODS}/a/binding", binding)
        now = wait_phase(server, "a", "Running")
        expect(now["hostIP"] == "172.18.0.3" and condition(now, "PodScheduled")["status"] == "True", now)


def case_hollow_static_pods(server):
    """From a folder, shown as a kubelet shows them: deleting one changes nothing, its file does."""
    system = "/api/v1/namespaces/kube-system/pods/db-cp"

    def pod():
        code, answer = server.call("GET", system)
        return answer if code == 200 and answer["status"].get("phase") == "Running" else None

    def write(image):
        with open(f"{folder}/.db", "w", encoding="utf-8") as f:
            f.write("apiVersion: v1\nkind: Pod\nmetadata: {name: db, namespace: kube-system}\n"
                    f"spec: {{containers: [{{name: db, image: {image}}}]}}\n")
        os.replace(f"{folder}/.db", f"{folder}/db.yaml")

    with tempfile.TemporaryDirectory() as folder:
        write("db:1")
        with HollowNodes(server, 1, ["--name", "cp", "--static-pods", folder, "--file-check-frequency", "100ms"]):
            first = wait_until(pod, STEP_S, "the mirror pod")
            owner = first["metadata"]["ownerReferences"][0]
            notes = first["metadata"]["annotations"]
            expect((owner["kind"], owner["name"], owner["controller"]) == ("Node", "cp", True), owner)
            expect(notes["kubernetes.io/config.mirror"] == notes["kubernetes.io/config.hash"], notes)
            expect(notes["kubernetes.io/config.source"] == "file", notes)
            server.call("DELETE", system)
            second = wait_until(lambda: (now := pod()) and now["metadata"]["uid"] != first["metadata"]["uid"] and now,
                                STEP_S, "another mirror pod")
            expect(second["status"]["containerStatuses"][0]["state"] == first["status"]["containerStatuses"][0]["state"],
                   "it has run all the time")
            write("db:2")
            wait_until(lambda: (now := pod()) and now["spec"]["containers"][0]["image"] == "db:2", STEP_S, "the new one")
            os.remove(f"{folder}/db.yaml")
            wait_until(lambda: server.call("GET", system)[0] == 404, STEP_S, "none")


def case_hollow_static_pods_end_with_their_directory(server):
    """A manifest counts however many files come before it."""
    with tempfile.TemporaryDirectory() as top:
        os.mkdir(directory := f"{top}/manifests")
        for number in range(100):
            with open(f"{directory}/.{number}", "wb"):
                pass
        with open(f"{directory}/db.yaml", "w", encoding="utf-8") as f:
            f.write("{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {containers: [{name: db, image: db}]}}")
        with HollowNodes(server, 1, ["--static-pods", directory, "--file-check-frequency", "100ms"]):
            wait_phase(server, "db-node01", "Running")
            os.rename(directory, f"{top}/elsewhere")
            wait_until(lambda: status(server, "db-node01") is None, STEP_S, "the mirror pod's deletion")


def case_hollow_nodes_read_their_config(server):
    """kubeadm's ConfigMap; the command line counts more."""
    config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kubelet-config"},
              "data": {"kubelet": "nodeLeaseDurationSeconds: 1\nnodeStatusUpdateFrequency: 0s\n"}}
    server.create("/api/v1/namespaces/kube-system/configmaps", config)
    with HollowNodes(server, 1):
        def lease():
            return server.call("GET", f"{LEASES}/node01")[1].get("spec")

        first = wait_until(lambda: (now := lease()) and now["leaseDurationSeconds"] == 1 and now, STEP_S, "a lease")
        wait_until(lambda: lease()["renewTime"] != first["renewTime"], STEP_S, "renewed")


def case_hollow_nodes_ask_again_for_their_config(server):
    """The first request fails, since the authorizer that alone may allow it does."""
    def answer(_method, _path, body):
        question = json.loads(body)
        if question["spec"].get("resourceAttributes", {}).get("name") == "kubelet-config":
            asked.append(question)
        return 404 if asked == [question] else 200, {**question, "status": {"allowed": True}}

    asked = []
    server.create("/api/v1/namespaces/kube-system/configmaps",
                  {"metadata": {"name": "kubelet-config"}, "data": {"kubelet": "nodeLeaseDurationSeconds: 7"}})
    with contextlib.closing(HttpsServer(server.folder, "access", answer)) as hook:
        server.restart("--authorization-mode=Webhook", "--authorization-webhook-config-file="
                       + webhook_config(f"{server.folder}/access.conf", hook.url, hook.certificate))
        with HollowNodes(server, 1, ["--lease-interval", "200ms", "--kubeconfig", server.write_kubeconfig("hollow")]) as hollow:
            hollow.until(lambda: server.call("GET", f"{LEASES}/node01")[1].get("spec", {}).get("leaseDurationSeconds") == 7,
                         "the configured lease")
    expect(len(asked) == 2, asked)


def case_hollow_nodes_fail_on_command(server):
    with HollowNodes(server, 2, ["--lease-interval", "50ms"]) as hollow:
        create(server, "a", "node02")
        wait_phase(server, "a", "Running")
        expect(hollow.command("node02", "stop")["stopped"] == 1, "stopped")
        # A request may have been under way; after another node's two renewals there is none.
        renewed = lambda node: server.call("GET", f"{LEASES}/{node}")[1]["spec"]["renewTime"]
        for _ in range(2):
            last = renewed("node01")
            wait_until(lambda: renewed("node01") > last, STEP_S, "node01 goes on")  # pylint: disable=cell-var-from-loop
        silent = renewed("node02")
        server.call("DELETE", f"{PODS}/a")
        create(server, "b", "node02")
        last = renewed("node01")
        wait_until(lambda: renewed("node01") > last, STEP_S, "node01 goes on")
        expect(renewed("node02") == silent and status(server, "a") and status(server, "b")["phase"] == "Pending",
               "nothing happens on a stopped node")
        hollow.command("node02", "start")
        wait_phase(server, "b", "Running")
        wait_until(lambda: status(server, "a") is None, STEP_S, "the pod gone")
        wait_until(lambda: renewed("node02") > silent, STEP_S, "a renewal")


def case_hollow_nodes_start_again(server):
    """Pods go on as they were."""
    with HollowNodes(server) as hollow:
        code, node = server.call("PATCH", "/api/v1/nodes/node01", {"spec": {"podCIDR": "10.1.2.0/24"}},
                                 "application/merge-patch+json")
        expect(code == 200, node)
        addresses = set()
        while "10.1.2.2" not in addresses:  # the nodes hear of their range by a watch
            create(server, f"first{len(addresses)}", "node01")
            addresses.add(wait_phase(server, f"first{len(addresses)}", "Running")["podIP"])
        create(server, "a", "node01")
        before = wait_phase(server, "a", "Running")
        expect(before["podIP"] == "10.1.2.3", "of the node's range")
        hollow.kill()
        create(server, "b", "node01")
        hollow.start()
        wait_phase(server, "b", "Running")
        expect(status(server, "a") == before, "the pod did not notice")
        expect(status(server, "b")["podIP"] not in addresses | {before["podIP"]}, "an address of its own")


def case_hollow_server_starts_again(server):
    with HollowNodes(server, 3, ["--lease-interval", "50ms"]) as hollow:
        create(server, "a", "node01")
        wait_phase(server, "a", "Running")
        server.kill()
        server.start()
        create(server, "b", "node02")
        wait_phase(server, "b", "Running")
        server.call("DELETE", f"{PODS}/a")
        wait_until(lambda: hollow.status()["pods"] == 1, STEP_S, "one pod")


def case_hollow_pods_change_their_image(server):
    with HollowNodes(server, 1):
        create(server, "a", "node01", container={"image": "nginx:missing"})
        waiting = wait_until(lambda: status(server, "a").get("containerStatuses", [{}])[0].get("state", {})
                             .get("waiting", {}).get("reason") == "ErrImagePull", STEP_S, "no image")
        expect(waiting, "no image")
        for image in ("nginx:1", "nginx:2"):
            patch = {"spec": {"containers": [{"name": "c", "image": image}]}}
            expect(server.call("PATCH", f"{PODS}/a", patch, "application/strategic-merge-patch+json")[0] == 200, image)
            now = wait_until(lambda: (s := status(server, "a"))["containerStatuses"][0]["image"] == image  # pylint: disable=cell-var-from-loop
                             and s["containerStatuses"][0]["ready"] and s, STEP_S, image)
        expect(now["containerStatuses"][0]["restartCount"] == 1, now)


def case_hollow_history_is_gone(server):
    """What happened while their server was away is compacted: the transport lists again."""
    folder = os.path.dirname(server.binary)
    with Cluster(os.path.join(folder, "kvstored"), 1) as cluster:
        url = cluster.nodes[0].client_url
        pair = [ApiServer(server.binary, url).share_token_key(), ApiServer(server.binary, url).share_token_key()]
        try:
            for one in pair:
                one.start()
            with HollowNodes(pair[0]) as hollow:
                for name in "abc":
                    create(pair[0], name, "node01")
                    wait_phase(pair[0], name, "Running")
                pair[0].kill()
                expect(pair[1].call("DELETE", f"{PODS}/a?gracePeriodSeconds=0")[0] == 200, "deleted")
                last = create(pair[1], "d", "node02")["metadata"]["resourceVersion"]
                subprocess.run([os.path.join(folder, "kvctl"), "--endpoints", url, "compaction", last], check=True,
                               stdout=subprocess.DEVNULL)
                pair[0].start()
                wait_phase(pair[1], "d", "Running")
                wait_until(lambda: hollow.status()["pods"] == 3, STEP_S, "b, c and d")
        finally:
            for one in pair:
                one.remove()


def case_hollow_pods_need_their_config(server):
    with HollowNodes(server, 1):
        ref = {"env": [{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "conf", "key": "k"}}}]}
        create(server, "env", "node01", container=ref)
        create(server, "mount", "node01", volumes=[{"name": "v", "secret": {"secretName": "none"}}])
        why = wait_until(lambda: status(server, "env").get("containerStatuses", [{}])[0].get("state", {})
                         .get("waiting", {}).get("message"), STEP_S, "a reason")
        expect(why == 'configmap "conf" not found', why)
        events = "/api/v1/namespaces/default/events?fieldSelector=reason%3DFailedMount"
        told = wait_until(lambda: server.call("GET", events)[1]["items"], STEP_S, "an event")
        expect(told[0]["message"] == 'MountVolume.SetUp failed for volume "v" : secret "none" not found', told)
        expect(status(server, "mount")["phase"] == "Pending", "it waits")
        server.call("POST", "/api/v1/namespaces/default/configmaps",
                    {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "conf"}, "data": {"k": "1"}})
        wait_phase(server, "env", "Running")


@contextlib.contextmanager
def program(server, name, *flags, kubeconfig=None):
    """A program of the cluster that knows the API server alone, unless the flags name a store."""
    where = () if "--store" in flags else ("--kubeconfig", kubeconfig or server.kubeconfig)
    binary = os.path.join(os.path.dirname(server.binary), name)
    with open(f"{server.folder}/{name}.log", "wb") as log:
        process = subprocess.Popen([binary, *where, *flags],
                                   stdout=log, stderr=log)
    try:
        yield process
        process.terminate()
        expect(process.wait(STEP_S) == 0, f"{name} ended with {process.returncode}")
    except BaseException:
        process.kill()
        with open(f"{server.folder}/{name}.log", errors="replace") as log:
            print(log.read()[-4000:])
        raise


def case_hollow_cluster_over_https(server):
    """Scheduler and controllers reach the cluster as anybody does; their server is killed meanwhile."""
    deployments = "/apis/apps/v1/namespaces/default/deployments"

    def available(n):
        return server.call("GET", f"{deployments}/web")[1]["status"].get("availableReplicas") == n

    with HollowNodes(server), program(server, "kube-controller-manager"), program(server, "kube-scheduler"):
        labels = {"app": "web"}
        pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
        server.create(deployments, {
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
            "spec": {"replicas": 3, "selector": {"matchLabels": labels}, "template": pod}})
        wait_until(lambda: available(3), STEP_S * 2, "three pods")
        server.kill()
        server.start()
        expect(server.call("PATCH", f"{deployments}/web", {"spec": {"replicas": 5}}, "application/merge-patch+json")[0]
               == 200, "scaled")
        wait_until(lambda: available(5), STEP_S * 2, "five pods")


def _request(server, name, subject, **spec):
    """Asks for a client certificate, with a new key in the server's pki folder, and approves that."""
    requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    made = server.create(requests, {
        "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": name},
        "spec": {"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
                 "request": signing_request(subject, f"{server.pki}/{name}.key"), **spec}})
    made["status"] = {"conditions": [{"type": "Approved", "status": "True", "reason": "Test"}]}
    code, approved = server.call("PUT", f"{requests}/{name}/approval", made)
    expect(code == 200, approved)
    return wait_until(lambda: (s := server.call("GET", f"{requests}/{name}")[1]["status"]) and
                      (s.get("certificate") or len(s["conditions"]) > 1) and s, STEP_S, f"{name} being signed")


def case_certificates_for_who_is_approved(server):
    """A user comes in by a certificate request, but not as an administrator."""
    with program(server, "kube-controller-manager", "--cluster-signing-cert-file", f"{server.pki}/ca.crt",
                 "--cluster-signing-key-file", f"{server.pki}/ca.key"):
        signed = _request(server, "jane", "/O=developers/CN=jane", expirationSeconds=3600)
        with open(f"{server.pki}/jane.crt", "wb") as file:
            file.write(base64.b64decode(signed["certificate"]))
        code, review = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {
            "apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}, identity="jane")
        expect(code == 201, review)
        user = review["status"]["userInfo"]
        expect((user["username"], "developers" in user["groups"]) == ("jane", True), user)

        failed = condition(_request(server, "web", "/CN=web", usages=["server auth"]), "Failed")
        expect(failed["reason"] == "SignerValidationFailure" and "server auth" in failed["message"], failed)


def bootstrap_token(server, token, **change):
    """The secret as `kubeadm token create` writes it; a change to None leaves an entry out."""
    name, secret = token.split(".")
    data = {"token-id": name, "token-secret": secret, "usage-bootstrap-authentication": "true",
            "expiration": "2099-01-01T00:00:00Z", "auth-extra-groups": "system:bootstrappers:kubeadm:default-node-token",
            **{key.replace("_", "-"): value for key, value in change.items()}}
    server.create("/api/v1/namespaces/kube-system/secrets", {
        "metadata": {"name": f"bootstrap-token-{name}"}, "type": "bootstrap.kubernetes.io/token",
        "stringData": {key: value for key, value in data.items() if value is not None}})


def _review(server, token):
    """(status code, user) of who bears the token."""
    code, body = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {
        "apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}, identity=None,
        headers={"Authorization": f"Bearer {token}"})
    return code, body.get("status", {}).get("userInfo") if code == 201 else None


def case_bootstrap_tokens(server):
    """A node joins as kubeadm's do: the token makes a request, the controller manager approves and signs it."""
    group = "system:bootstrappers:kubeadm:default-node-token"
    token = "abcdef.0123456789abcdef"
    bootstrap_token(server, token)
    expect(_review(server, token)[0] == 401, "not without the flag")
    server.restart("--enable-bootstrap-token-auth")
    expect(_review(server, token) == (201, {"username": "system:bootstrap:abcdef", "groups": [
        "system:bootstrappers", group, "system:authenticated"]}), _review(server, token))
    bad = {"aaaaa1": {"expiration": "2020-01-01T00:00:00Z"}, "aaaaa2": {"expiration": "tomorrow"},
           "aaaaa3": {"usage_bootstrap_authentication": None}, "aaaaa4": {"auth_extra_groups": "system:masters"},
           "aaaaa5": {"auth_extra_groups": "system:bootstrappers:a,"}, "aaaaa6": {"token_secret": "0123456789abcdeX"},
           "aaaaa7": {"token_id": "abcdef"}}
    for name, change in bad.items():
        bootstrap_token(server, f"{name}.0123456789abcdef", **change)
        expect(_review(server, f"{name}.0123456789abcdef")[0] == 401, change)
    for wrong in ("abcdef.0123456789abcdee", "abcdeg.0123456789abcdef", "abcdef.", "ABCDEF.0123456789abcdef"):
        expect(_review(server, wrong)[0] == 401, wrong)

    for name, role in (("bootstrap", "system:node-bootstrapper"),
                       ("approve", "system:certificates.k8s.io:certificatesigningrequests:nodeclient")):
        code, body = server.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": f"kubeadm:{name}"}, "subjects": [{"kind": "Group", "name": group}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role}})
        expect(code == 201, body)
    requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    with program(server, "kube-controller-manager", "--cluster-signing-cert-file", f"{server.pki}/ca.crt",
                 "--cluster-signing-key-file", f"{server.pki}/ca.key"):
        code, body = server.call("POST", requests, {"metadata": {"name": "node-csr"}, "spec": {
            "signerName": "kubernetes.io/kube-apiserver-client-kubelet", "usages": ["digital signature", "client auth"],
            "request": signing_request("/O=system:nodes/CN=system:node:n1", f"{server.pki}/n1.key")}},
            identity=None, headers={"Authorization": f"Bearer {token}"})
        expect(code == 201 and body["spec"]["username"] == "system:bootstrap:abcdef", body)
        signed = wait_until(lambda: server.call("GET", f"{requests}/node-csr")[1]["status"].get("certificate"), STEP_S,
                            "the node's certificate")
    with open(f"{server.pki}/n1.crt", "wb") as file:
        file.write(base64.b64decode(signed))
    code, body = server.call("POST", "/api/v1/nodes", {"metadata": {"name": "n1"}}, identity="n1")
    expect(code == 201, body)
    _check_tokens_of_pods(server, "n1")


def _check_tokens_of_pods(server, node):
    """A node gets tokens that end with its pods, and no others."""
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    server.call("POST", accounts, {"metadata": {"name": "robot"}})
    volumes = [{"name": "token", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}]
    uids = {name: create(server, name, where, serviceAccountName="robot", volumes=volumes)["metadata"]["uid"]
            for name, where in (("own", node), ("other", "elsewhere"))}
    for bound, code, text in ((None, 403, "node requested token not bound to a pod"),
                              ({"name": "own"}, 403, "node requested token with a pod binding without a uid"),
                              ({"name": "other", "uid": uids["other"]}, 403,
                               "node requested token bound to a pod scheduled on a different node"),
                              ({"name": "own", "uid": uids["own"]}, 201, "")):
        spec = {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", **bound}} if bound else {}
        answer = server.call("POST", f"{accounts}/robot/token", {"spec": spec}, identity=node)
        expect(answer[0] == code and text in answer[1].get("message", ""), (bound, answer))
