"""Probes and hooks: what they send, and what follows from their answers. Kubernetes' kubelet passes these cases too."""
from cases_lifecycle import SERVE, SHARED, VOLUMES, command, wait_restarts
from space import alone, container, equal

# Prints each request as one line. /to/X redirects to X.
ANSWER = r"""
request=; while read -r line && [ ${#line} -gt 1 ]; do request="$request|${line%?}"; done
echo "$request" >/proc/1/fd/1
path=${request#* }; path=${path%% *}
case $path in
/to/*) status="302 Found\r\nLocation: ${path#/to/}" ;;
/loop) status="307 Again\r\nLocation: loop" ;;
*broken) status='500 Broken' ;;
*) status='200 OK' ;;
esac
printf "HTTP/1.1 $status\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbody"
"""


def release(s):
    return "1.32" if s.is_upstream else "1.36"


def server(**fields):
    return container('echo "$ANSWER" >/tmp/answer; exec nc -ll -p 80 -e sh /tmp/answer', "server",
                     env=[{"name": "ANSWER", "value": ANSWER}],
                     ports=[{"name": "web", "containerPort": 80}], **fields)


def probed(name, **probe):
    return container(SERVE, name, readinessProbe={"periodSeconds": 2, "timeoutSeconds": 20, **probe})


def get(path, **headers):
    fields = [{"name": name.replace("_", "-"), "value": value} for name, value in headers.items()]
    return {"port": 80, "path": path, "httpHeaders": fields}


def wait_request(s, path):
    """Its headers, sorted."""
    def found():
        return next((line for line in s.logs("p", "server").splitlines() if line.startswith(f"|GET {path} HTTP/1.1|")), None)

    s.wait(lambda: "running" in s.container_status("p", "server").get("state", {}), "the server")
    return sorted(s.wait(found, f"a request for {path}").split("|")[2:])


def wait_container_ready(s, name):
    s.wait(lambda: s.container_status("p", name).get("ready"), f"the readiness of {name}")


def case_http_requests(s):
    s.pod("p", server(readinessProbe={"httpGet": {"port": "web", "path": "a b?c=d"}, "periodSeconds": 2}),
          probed("headers", httpGet=get("/headers", host="app.test", accept="", user_agent="mine", x_more="1", content_length="9")))
    address = s.wait(lambda: s.status("p").get("podIP"), "its address")
    equal(wait_request(s, "/a%20b?c=d"), ["Accept: */*", "Connection: close", f"Host: {address}:80",
                                          f"User-Agent: kube-probe/{release(s)}"])
    equal(wait_request(s, "/headers"), ["Connection: close", "Host: app.test", "User-Agent: mine", "X-More: 1"])


def case_redirects(s):
    """The server is the only host in the pod's network, so the other host is its name for itself."""
    s.pod("p", server(), probed("local", httpGet=get("/to//broken")), probed("other", httpGet=get("/to/http://localhost/broken")),
          probed("loop", httpGet=get("/loop")))
    s.wait_event("p", "Unhealthy", "Readiness probe failed: HTTP probe failed with statuscode: 500")
    s.wait_event("p", "ProbeWarning", "Readiness probe warning: Probe terminated redirects, Response body: body")
    s.wait_event("p", "Unhealthy", "stopped after 10 redirects")
    wait_container_ready(s, "other")
    equal([s.container_status("p", name)["ready"] for name in ("local", "loop")], [False, False])


def case_text_stays_text(s):
    second = " HTTP/1.1\r\n\r\nPUT /second"
    s.pod("p", server(lifecycle={"postStart": command("until nc -w 1 127.0.0.1 80 </dev/null; do sleep 0.2; done")}),
          probed("path", httpGet=get("/probe" + second)), probed("header", httpGet=get("/header", A="b\r\nC: d")),
          probed("host", tcpSocket={"port": 80, "host": "/tmp/pods-test-absent.sock"}))
    wait_request(s, "/probe%20HTTP/1.1%0D%0A%0D%0APUT%20/second")
    s.wait_event("p", "Unhealthy", 'net/http: invalid header field value for "A"')
    assert "pods-test-absent.sock" in s.wait_event("p", "Unhealthy", "invalid host" if not s.is_upstream else "lookup")["message"]
    assert "/header" not in s.logs("p", "server")


def case_http_hooks(s):
    """Any status counts as success, and redirects are followed."""
    listens = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 100}
    hooks = {"postStart": {"httpGet": get("/start\nbroken")}, "preStop": {"httpGet": get("/to//stop")}}
    s.pod("p", container(SERVE, lifecycle=hooks, livenessProbe={**command("false"), "periodSeconds": 1, "failureThreshold": 1}),
          initContainers=[server(restartPolicy="Always", startupProbe=listens)])
    assert f"User-Agent: kube-lifecycle/{release(s)}" in wait_request(s, "/start%0Abroken")
    wait_request(s, "/stop")
    equal([event["message"] for event in s.events("p") if "Hook" in event["reason"]], [])


def case_https_probe(s):
    """The node's kubelet is the server."""
    s.pod("p", probed("c", httpGet={"port": 10250, "path": "/pods", "scheme": "HTTPS"}), hostNetwork=True)
    s.wait_event("p", "Unhealthy", "HTTP probe failed with statuscode: 401")


def case_https_hook_falls_back(s):
    """The server answers at once, so also a TLS handshake."""
    answer = r'printf "HTTP/1.1 200 OK\r\n"; sleep 1; printf "Content-Length: 0\r\n\r\n"; sleep 1'
    plain = container(f"exec nc -ll -p 80 -e sh -c '{answer}'", "server", restartPolicy="Always",
                      startupProbe={"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 100})
    s.pod("p", container(SERVE, lifecycle={"postStart": {"httpGet": {"port": 80, "scheme": "HTTPS"}}}), initContainers=[plain])
    if not s.is_upstream:  # it loses this event
        s.wait_event("p", "LifecycleHTTPFallback", "got HTTP response, retry with HTTP succeeded")
    s.wait_ready("p")


def case_tcp_hook_fails(s):
    """The API accepts tcpSocket in a hook only for compatibility: it fails although the port is open."""
    listens = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 100}
    s.pod("p", container("exec sleep 1000", lifecycle={"postStart": {"tcpSocket": {"port": 80}}}),
          initContainers=[server(restartPolicy="Always", startupProbe=listens)], restartPolicy="Never")
    s.wait_event("p", "FailedPostStartHook")
    s.wait_phase("p", "Failed")


def case_exec_probes(s):
    s.pod("p", {**probed("variable", exec={"command": ["test", "$(A)$$(A)", "=", "b$$(A)"]}), "env": [{"name": "A", "value": "b"}]},
          probed("bytes", **command(r"printf 'caf\351'; exit 1")),
          probed("slow", exec={"command": ["sleep", "30"]}, timeoutSeconds=1))
    wait_container_ready(s, "variable")
    if not s.is_upstream:  # it loses this event
        s.wait_event("p", "Unhealthy", "Readiness probe failed: caf\ufffd")
    detail = "" if s.runtime == "cri-o" else ': "sleep 30" timed out after 1s'  # CRI-O gives it as the command's output
    s.wait_event("p", "Unhealthy", f"Readiness probe failed: command timed out{detail}")


def case_liveness_kill_is_no_success(s):
    """The first run hangs, and exits with 0 on SIGTERM. The second one does the job."""
    script = "[ -e /shared/hung ] && exit 0; trap 'rm /shared/bad; exit 0' TERM; touch /shared/hung /shared/bad; sleep 1000 & wait"
    probe = {**command("! test -e /shared/bad"), "periodSeconds": 1, "failureThreshold": 1, "timeoutSeconds": 20}
    s.pod("p", container(script, livenessProbe=probe, **SHARED), volumes=VOLUMES, restartPolicy="OnFailure",
          terminationGracePeriodSeconds=30)
    equal(s.wait_phase("p", "Succeeded")["containerStatuses"][0]["restartCount"], 1)
    s.wait_event("p", "Killing", "Container c failed liveness probe, will be restarted")


def case_probe_has_own_grace(s):
    failing = {**command("false"), "periodSeconds": 1, "failureThreshold": 1, "terminationGracePeriodSeconds": 1}
    s.pod("p", container("exec sleep 1000", "live", livenessProbe=failing),
          container("exec sleep 1000", "start", startupProbe=failing),
          terminationGracePeriodSeconds=600)
    for name in ("live", "start"):
        equal(wait_restarts(s, "p", 1, name)["lastState"]["terminated"]["exitCode"], 137)
    s.delete("pods/p", gracePeriodSeconds=1)


@alone
def case_kubelet_stops_while_probes_wait(s):
    """The harness finds a sanitizer's report in the log; the container must not be blamed."""
    never_answers = "nc -ll -p 80 -e sh -c 'echo asked >>/tmp/asked; sleep 1000'"
    s.pod("p", container(never_answers, livenessProbe={
        "httpGet": {"port": 80}, "timeoutSeconds": 900, "initialDelaySeconds": 3, "failureThreshold": 1}),
          nodeName=s.cluster.nodes[0])
    s.wait_ready("p")
    s.wait(lambda: s.exec("p", "cat /tmp/asked; true") == "asked\n", "the probe")
    s.cluster.restart("kubelet")
    s.wait(lambda: s.exec("p", "cat /tmp/asked", check=False) == "asked\n" * 2, "the next kubelet's probe")
    equal(s.container_status("p")["restartCount"], 0)


@alone
def case_stuck_parser_is_not_the_pods_fault(s):
    """Only the first probe that the kubelet's child leaves unanswered counts as a failure."""
    if s.is_upstream:
        return
    s.pod("p", server(startupProbe={"httpGet": get("/"), "periodSeconds": 1, "failureThreshold": 100},
                      livenessProbe={"httpGet": get("/"), "periodSeconds": 1, "timeoutSeconds": 3}), nodeName=s.cluster.nodes[0])
    s.wait_ready("p")
    parser = int(s.cluster.on_node("pgrep -x -P $(cut -d' ' -f1 /run/keelson/state/kubelet.pid) kubelet-parser"))
    s.cluster.on_node(f"kill -STOP {parser}")
    try:
        s.wait_event("p", "Unhealthy", "kubelet-parser does not answer")
    finally:
        s.cluster.on_node(f"kill -CONT {parser}")
    assert "GET /" in s.logs("p", "server")
    equal(s.container_status("p", "server")["restartCount"], 0)
