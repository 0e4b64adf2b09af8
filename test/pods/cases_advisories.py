"""Guards of the kubelet from ../kube/advisories.txt that no other case covers."""
from cases_confinement import refusal
from cases_volumes import EMPTY, at
from space import IMAGE_OF_USER, container, equal


def case_user_of_image_after_restart(s):
    s.pod("p", container("id -u >>/e/ids; [ $(wc -l </e/ids) -lt 2 ] || exec sleep 1000", image=IMAGE_OF_USER,
                         volumeMounts=[at("e")]), volumes=[EMPTY])
    s.wait(lambda: s.container_status("p").get("restartCount") and s.exec("p", "cat /e/ids", check=False).count("\n") == 2,
           "the second start")
    equal(s.exec("p", "cat /e/ids").split(), ["1234", "1234"])


def case_empty_seccomp_profile(s):
    s.pod("p", container("true", securityContext={"seccompProfile": {"type": "Localhost", "localhostProfile": ""}}))
    equal(refusal(s, "p")[0] in ("CreateContainerError", "CreateContainerConfigError"), True)


def case_no_links_in_volumes_of_the_api(s):
    """The kubelet would follow them when it updates the volume. They are read-only, whatever the pod asks for."""
    s.create("secrets", {"metadata": {"name": "a"}, "stringData": {"k": "v"}})
    s.create("configmaps", {"metadata": {"name": "a"}, "data": {"k": "v"}})
    sources = {"secret": {"secret": {"secretName": "a"}}, "config": {"configMap": {"name": "a"}},
               "projected": {"projected": {"sources": [{"secret": {"name": "a"}}]}},
               "downward": {"downwardAPI": {"items": [{"path": "k", "fieldRef": {"fieldPath": "metadata.name"}}]}}}
    script = f"for v in {' '.join(sources)}; do ln -s / /$v/link 2>&1 | grep -c Read-only; done"
    equal(s.output("p", container(script, volumeMounts=[at(name, readOnly=False) for name in sources]),
                   volumes=[{"name": name, **source} for name, source in sources.items()]).split(), ["1"] * len(sources))
