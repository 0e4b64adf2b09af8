"""The fields of a pod that no other topic is about: what its containers are given."""
import base64
import datetime
import json

from space import IMAGE, container, equal

TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount/token"


def sources(s):
    """The ConfigMap m and the Secret s."""
    s.create("configmaps", {"metadata": {"name": "m"}, "data": {"a": "map-a", "b": "map-b"}})
    s.create("secrets", {"metadata": {"name": "s"}, "stringData": {"a": "secret-a", "b": "secret-b"}})


def claims(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


def case_environment(s):
    def of(**source):
        return {"valueFrom": source}

    sources(s)
    env = {"PLAIN": {"value": "v"}, "SECRET": of(secretKeyRef={"name": "s", "key": "b"}),
           "NO_MAP": of(configMapKeyRef={"name": "none", "key": "a", "optional": True}),
           "NO_SECRET": of(secretKeyRef={"name": "none", "key": "a", "optional": True}),
           "NAME": of(fieldRef={"apiVersion": "v1", "fieldPath": "metadata.name"}),
           "MEMORY": of(resourceFieldRef={"containerName": "first", "resource": "limits.memory", "divisor": "1Mi"})}
    one = container('echo $0 $1 $PWD $PLAIN $SECRET ${NO_MAP-none} ${NO_SECRET-none} $NAME $MEMORY $M_a $b',
                    args=["zero", "$(PLAIN)"], workingDir="/tmp", env=[{"name": name, **how} for name, how in env.items()],
                    envFrom=[{"prefix": "M_", "configMapRef": {"name": "m"}}, {"secretRef": {"name": "s"}},
                             {"configMapRef": {"name": "none", "optional": True}},
                             {"secretRef": {"name": "none", "optional": True}}])
    equal(s.output("p", one, initContainers=[container("true", "first", resources={"limits": {"memory": "48Mi"}})]),
          "zero v /tmp v secret-b none none p 48 map-a secret-b\n")


def case_service_links(s):
    s.create("services", {"metadata": {"name": "db"}, "spec": {"ports": [{"port": 5}]}})
    s.pod("unlinked", container("echo ${DB_SERVICE_PORT-none}"), enableServiceLinks=False, restartPolicy="Never")
    s.wait_phase("unlinked", "Succeeded")
    equal((s.logs("unlinked"), s.output("linked", container("echo $DB_SERVICE_PORT"))), ("none\n", "5\n"))


def case_names(s):
    full = f"h.sub.{s.name}.svc.cluster.local"
    resolver = {"nameservers": ["192.0.2.53"], "searches": ["example.com"], "options": [{"name": "ndots", "value": "3"}]}
    lines = s.output("p", container("hostname; cat /etc/resolv.conf /etc/hosts"), hostname="h", subdomain="sub",
                     setHostnameAsFQDN=True, hostAliases=[{"ip": "192.0.2.1", "hostnames": ["a", "b"]}], dnsPolicy="None",
                     dnsConfig=resolver).splitlines()
    equal((lines[0], sorted(lines[1:4])), (full, ["nameserver 192.0.2.53", "options ndots:3", "search example.com"]))
    equal([line.split() for line in lines if line.startswith("192.0.2.1")], [["192.0.2.1", "a", "b"]])


def case_service_account(s):
    s.create("serviceaccounts", {"metadata": {"name": "robot"}})
    projected = {"sources": [{"serviceAccountToken": {"audience": "vault", "expirationSeconds": 700, "path": "own"}}]}
    usual, own = map(claims, s.output(
        "p", container(f"cat {TOKEN}; echo; cat /v/own", volumeMounts=[{"name": "v", "mountPath": "/v"}]),
        serviceAccountName="robot", volumes=[{"name": "v", "projected": projected}]).split())
    equal((usual["sub"], own["aud"], own["exp"] - own["iat"]), (f"system:serviceaccount:{s.name}:robot", ["vault"], 700))
    equal(s.output("without", container(f"test -e {TOKEN} || echo none"), automountServiceAccountToken=False), "none\n")


def case_projected_files(s):
    sources(s)
    limit = {"path": "limit", "mode": 0o444, "resourceFieldRef": {"containerName": "c", "resource": "limits.memory"}}
    volumes = [{"name": "v", "projected": {"defaultMode": 0o440, "sources": [
        {"configMap": {"name": "m", "items": [{"key": "b", "path": "map"}]}}, {"configMap": {"name": "none", "optional": True}},
        {"secret": {"name": "s", "items": [{"key": "a", "path": "secret", "mode": 0o400}]}},
        {"secret": {"name": "none", "optional": True}}, {"downwardAPI": {"items": [limit]}}]}},
        {"name": "d", "downwardAPI": {"defaultMode": 0o404,
                                      "items": [{"path": "name", "fieldRef": {"fieldPath": "metadata.name"}}]}}]
    one = container("for f in /v/* /d/*; do echo $f $(stat -Lc %a $f) $(cat $f); done", resources={"limits": {"memory": "32Mi"}},
                    volumeMounts=[{"name": name, "mountPath": f"/{name}"} for name in "vd"])
    equal(s.output("p", one, volumes=volumes).splitlines(),
          [f"/v/limit 444 {32 << 20}", "/v/map 440 map-b", "/v/secret 400 secret-a", "/d/name 404 p"])


def case_mounts(s):
    """A path from a variable; no writing; and what the node mounts later shows only where that is asked for."""
    folder = f"/run/{s.name}"
    s.cluster.on_node(f"mkdir -p {folder}; mount -t tmpfs none {folder}; mount --make-shared {folder}; mkdir {folder}/later")
    s.pod("p", container("touch /part/file /ro/file; exec sleep 1000", env=[{"name": "PART", "value": "mine"}], volumeMounts=[
        {"name": "v", "mountPath": "/part", "subPathExpr": "$(PART)"}, {"name": "v", "mountPath": "/ro", "readOnly": True},
        {"name": "h", "mountPath": "/follows", "mountPropagation": "HostToContainer"}, {"name": "h", "mountPath": "/stays"}]),
        nodeName=s.cluster.nodes[0], volumes=[{"name": "v", "emptyDir": {}}, {"name": "h", "hostPath": {"path": folder}}])
    s.wait_ready("p")
    s.wait(lambda: "Read-only file system" in s.logs("p"), "the refusal")
    s.cluster.on_node(f"mount -t tmpfs none {folder}/later; touch {folder}/later/new")
    equal(s.exec("p", "find /ro /follows /stays -type f").split(), ["/ro/mine/file", "/follows/later/new"])


def case_deadline(s):
    s.pod("p", container("sleep 1000"), activeDeadlineSeconds=2)
    equal(s.wait_phase("p", "Failed")["reason"], "DeadlineExceeded")


def case_other_system(s):
    s.pod("p", container("true"), nodeName=s.cluster.nodes[0], os={"name": "windows"})
    equal(s.wait_phase("p", "Failed")["reason"], "PodOSNotSupported")


def case_overhead(s):
    """It counts in what the pod needs."""
    s.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": s.name}, "handler": "runc",
             "overhead": {"podFixed": {"cpu": "1000"}}})
    s.pod("p", container("true"), runtimeClassName=s.name, overhead={"cpu": "1000"})
    s.wait_event("p", "FailedScheduling", "Insufficient cpu")
    s.kubectl("delete", "runtimeclass", s.name)


def case_terminal_and_input(s):
    equal(s.output("terminal", container("test -t 0 && echo terminal", stdin=True, tty=True)).strip(), "terminal")
    s.pod("p", container("cat", stdin=True, stdinOnce=True), restartPolicy="Never")
    s.wait_ready("p")
    s.kubectl("attach", "-i", "p", stdin="once\n")
    s.wait_phase("p", "Succeeded")
    equal(s.logs("p"), "once\n")


def case_ephemeral_container(s):
    sources(s)
    s.pod("p", container("exec sleep 1000", volumeMounts=[{"name": "v", "mountPath": "/v"}]),
          volumes=[{"name": "v", "configMap": {"name": "m"}}])
    s.wait_ready("p")
    script = "echo $0 $PWD $PLAIN $b $(cat /m/a) $(id -u) $(cat /proc/1/comm) $(test -t 0 && echo terminal) | tee /dev/last"
    added = [{"name": "look", "image": IMAGE, "command": ["sh", "-c", script], "args": ["zero"], "workingDir": "/tmp",
              "env": [{"name": "PLAIN", "value": "v"}], "envFrom": [{"secretRef": {"name": "s"}}], "stdin": True, "tty": True,
              "volumeMounts": [{"name": "v", "mountPath": "/m"}], "securityContext": {"runAsUser": 7}, "targetContainerName": "c",
              "terminationMessagePath": "/dev/last"},
             container("cat; exit 1", "reads", stdin=True, stdinOnce=True, terminationMessagePolicy="FallbackToLogsOnError"),
             {**container("true", "never"), "image": "pods.test/none:1", "imagePullPolicy": "Never"}]
    s.patch("pods/p/ephemeralcontainers", {"spec": {"ephemeralContainers": added}})

    def state(name, kind):
        return s.wait(lambda: s.container_status("p", name).get("state", {}).get(kind), f"{name} being {kind}")

    equal(state("look", "terminated")["message"], "zero /tmp v secret-b map-a 7 sleep terminal\n")
    state("reads", "running")
    s.kubectl("attach", "-i", "p", "-c", "reads", stdin="once\n", check=False)
    equal(state("reads", "terminated")["message"], "once\n")
    s.wait(lambda: state("never", "waiting").get("reason") == "ErrImageNeverPull", "the missing image")


def case_config_map_files(s):
    sources(s)
    volumes = [{"name": "v", "configMap": {"name": "m", "defaultMode": 0o440, "items": [{"key": "b", "path": "own"}]}}]
    equal(s.output("p", container("ls /v; stat -Lc %a /v/own; cat /v/own", volumeMounts=[{"name": "v", "mountPath": "/v"}]),
                   volumes=volumes), "own\n440\nmap-b")


def case_probe_targets(s):
    """Nothing listens at either; the events say where the kubelet has tried."""
    s.pod("p", container("exec sleep 1000", readinessProbe={"httpGet": {"host": "127.0.0.2", "port": 1, "scheme": "HTTPS"}}),
          container("exec sleep 1000", "other", readinessProbe={"grpc": {"port": 2}}))
    s.wait_event("p", "Unhealthy", "https://127.0.0.2:1")
    s.wait_event("p", "Unhealthy", f"{s.wait(lambda: s.status('p').get('podIP'), 'its address')}:2")


def case_sleeping_hook(s):
    """The container is not ready before its hook has ended."""
    s.pod("p", container("exec sleep 1000", lifecycle={"postStart": {"sleep": {"seconds": 4}}}), terminationGracePeriodSeconds=5)
    s.wait_ready("p")
    began, ready = (datetime.datetime.fromisoformat(time[:-1]) for time in (
        s.container_status("p")["state"]["running"]["startedAt"], s.condition("p", "Ready")["lastTransitionTime"]))
    assert (ready - began).total_seconds() >= 4, (began, ready)
    s.delete("pods/p", gracePeriodSeconds=1)
