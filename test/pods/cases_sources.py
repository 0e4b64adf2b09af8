"""Variables from files, volumes from images, and names that the pod chooses."""
import re

from cases_confinement import refusal
from cases_users import is_supported
from space import IMAGE_OF_USER, container, equal

FILES = r"""cd /v
printf "# comment\n\n  A='one \$x' # more\nB='two\nlines'\nA='again'\nC=plain\r\n" >env
printf "B='b'\nA='hunter2" >open
ln -s env inside; ln -s ../../../etc-hosts outside; mkfifo pipe; truncate -s 2M large"""


def from_file(key, path, **more):
    return {"name": key, "valueFrom": {"fileKeyRef": {"volumeName": "v", "path": path, "key": key, **more}}}


def case_env_files(s):
    faults = {"open": "line 2 is not", "outside": "leaves the volume", "pipe": "not a regular file", "large": "larger than 1 MiB",
              "missing": 'key "A" not found'}
    env = [from_file("A", "env"), from_file("B", "inside"), from_file("C", "env"), from_file("D", "env", optional=True),
           from_file("E", "missing", optional=True), {"name": "F", "value": "$(C)!"}]
    s.pod("p", container('echo "$A|$B|$C|${D-unset}|${E-unset}|$F"', env=env),
          *(container("true", path, env=[from_file("A", path)]) for path in faults), restartPolicy="Never", volumes=[{"name": "v"}],
          initContainers=[container(FILES, "init", volumeMounts=[{"name": "v", "mountPath": "/v"}])])
    s.wait(lambda: "terminated" in s.container_status("p").get("state", {}), "the container")
    equal(s.logs("p"), "one $x|two\nlines|plain|unset|unset|plain!\n")
    for name, text in faults.items():
        reason, message = refusal(s, "p", name)
        assert reason == "CreateContainerConfigError" and text in message and "hunter2" not in message, message


def case_image_volumes(s):
    """Mounted, or refused by the runtime's version."""
    def mounting(name, script, volume="v", **more):
        return container(script, name, volumeMounts=[{"name": volume, "mountPath": "/v", **more}])

    version = tuple(map(int, re.findall(r"\d+", s.node_status["nodeInfo"]["containerRuntimeVersion"])[:2]))
    whole, part = {"containerd": (version >= (2, 1), version >= (2, 2)), "cri-o": (version >= (1, 33),) * 2}.get(s.runtime, (0, 0))
    s.pod("p", mounting("whole", "touch /v/tmp/f 2>&- || head -n1 /v/etc/group"),
          mounting("part", "head -n1 /v/group", subPath="etc"),
          mounting("absent", "true", "absent"), restartPolicy="Never", hostUsers=s.is_upstream or not is_supported(s),
          volumes=[{"name": "v", "image": {"reference": IMAGE_OF_USER}},
                   {"name": "absent", "image": {"reference": "pods.test/absent:1", "pullPolicy": "Never"}}])
    for name, works in (("whole", whole), ("part", part)):
        if works:
            s.wait(lambda: "terminated" in s.container_status("p", name).get("state", {}), name)
            equal(s.logs("p", name), "root:x:0:\n")
        elif not s.is_upstream:
            assert "does not support image volumes" in refusal(s, "p", name)[1]
    s.wait_event("p", "ErrImageNeverPull", "pods.test/absent:1")


def case_hostname_override(s):
    seen = s.output("p", container("hostname; tail -n1 /etc/hosts | cut -f2-"), hostname="a", subdomain="b",
                    hostnameOverride="db.corp.test")
    equal(seen.split(), ["db.corp.test"] * 2)


def case_relaxed_searches_and_no_sleep(s):
    hook = {"sleep": {"seconds": 0}}
    s.pod("p", container("exec sleep 1000", lifecycle={"postStart": hook, "preStop": hook}), dnsPolicy="None",
          dnsConfig={"nameservers": ["127.0.0.1"], "searches": ["_sip._tcp.a_b.test", "."]})
    s.wait_ready("p")
    equal(s.exec("p", "grep search /etc/resolv.conf"), "search _sip._tcp.a_b.test .\n")
    s.delete("pods/p")
    s.wait_gone("pods/p")
    equal([event["reason"] for event in s.events("p") if "Hook" in event["reason"]], [])
