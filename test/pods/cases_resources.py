"""Resources: the limits of pods, of their classes and of all pods together, as the kernel has them; eviction."""
from cases_volumes import EMPTY, SLEEP, at, claim, pod_files
from space import container, equal


def case_ephemeral_storage_limit(s):
    def writes(path, name="c", **fields):
        return container(f"head -c 5000000 /dev/zero >>{path}; {SLEEP}", name, **fields)

    def limit(amount):
        return {"limits": {"ephemeral-storage": amount}}

    data = claim(s, "data", hostPath={"path": f"/var/lib/{s.name}", "type": "DirectoryOrCreate"})
    s.pod("claim", writes("/data/f", volumeMounts=[at("data")], resources=limit("2Mi")), volumes=[data])
    s.wait_ready("claim")
    s.pod("hosts", writes("/etc/hosts", resources=limit("2Mi")), nodeName=s.cluster.nodes[0])
    s.pod("volume", container(SLEEP), initContainers=[writes("/e/f", "fill", volumeMounts=[at("e")], restartPolicy="Always")],
          volumes=[{**EMPTY, "emptyDir": {"sizeLimit": "2Mi"}}], nodeName=s.cluster.nodes[0])
    for name in "hosts", "volume":
        equal(s.wait_phase(name, "Failed")["reason"], "Evicted")
    run = pod_files(s, "volume")
    s.wait(lambda: not run("find $D -name f 2>&1 || true"), "the removal of the evicted pod's emptyDir")
    equal(s.status("claim")["phase"], "Running")
