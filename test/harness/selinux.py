"""A minimal SELinux policy, for a virtual machine only. It allows everything, except that a process of the type container_t
can read and write only those files on disks and tmpfs that have the type container_file_t and a level that it dominates."""
import pathlib
import subprocess
import tempfile

_CATEGORIES = [f"c{number}" for number in range(1024)]
_FILES = "file dir lnk_file chr_file blk_file sock_file fifo_file"
_POLICY = f"""
(handleunknown allow) (mls true) (policycap nnp_nosuid_transition)
(class process (transition dyntransition))
{" ".join(f"(class {name} (read write)) (allow any any ({name} (all)))" for name in _FILES.split())}
(classorder (process {_FILES}))
(allow any any (process (all)))

(sensitivity s0) (sensitivityorder (s0))
{" ".join(f"(category {name})" for name in _CATEGORIES)}
(categoryorder ({" ".join(_CATEGORIES)})) (sensitivitycategory s0 (all))

(type kernel_t) (type node_file_t) (type container_t) (type container_file_t) (type spc_t)
(typeattribute any) (typeattributeset any (all))
(role system_r) (role object_r) (roletype system_r any) (roletype object_r any)
(user system_u) (userrole system_u system_r) (userrole system_u object_r)
(userlevel system_u (s0)) (userrange system_u ((s0) (s0 (all))))

(context system (system_u system_r kernel_t ((s0) (s0))))
(context node (system_u object_r node_file_t ((s0) (s0))))
(sid kernel) (sid security) (sid unlabeled) (sid fs) (sid file) (sidorder (kernel security unlabeled fs file))
(sidcontext kernel system) (sidcontext security system) (sidcontext unlabeled system) (sidcontext fs node) (sidcontext file node)
(fsuse xattr ext4 node) (fsuse trans tmpfs node)

(mlsconstrain (file (read write)) (or (neq t1 container_t) (and (neq t2 node_file_t) (dom h1 h2))))
"""
# The same with the types and transitions of container-selinux that installed machines use. As there, a program that enters a
# domain lacks the permission noatsecure, so its dynamic loader ignores $ORIGIN.
WITH_CONTAINER_TYPES = _POLICY.replace("dyntransition", "dyntransition noatsecure").replace(
    "(process (all))", "(process (transition dyntransition))") + """
(type bin_t) (type lib_t) (type container_var_lib_t) (type container_ro_file_t)
(type container_runtime_exec_t) (type container_runtime_t) (type kubelet_exec_t) (type kubelet_t)
(typetransition kernel_t container_runtime_exec_t process container_runtime_t)
(typetransition kernel_t kubelet_exec_t process kubelet_t)
(filecon "/.*" any node)
(selinuxuserdefault system_u ((s0) (s0))) (userprefix system_u user)
"""


def enforce() -> None:
    contexts = pathlib.Path("/etc/selinux/keelson/contexts")
    subprocess.run(["sh", "-c", "mountpoint -q /sys/fs/selinux || mount -t selinuxfs selinuxfs /sys/fs/selinux"], check=True)
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "policy.cil").write_text(_POLICY, encoding="ascii")
        subprocess.run(["secilc", "--output=policy", "policy.cil"], cwd=folder, check=True)
        pathlib.Path("/sys/fs/selinux/load").write_bytes(pathlib.Path(folder, "policy").read_bytes())
    contexts.mkdir(parents=True)
    (contexts / "lxc_contexts").write_bytes(b'process = "system_u:system_r:container_t:s0"\n'
                                            b'file = "system_u:object_r:container_file_t:s0"\n')
    pathlib.Path("/etc/selinux/config").write_bytes(b"SELINUX=enforcing\nSELINUXTYPE=keelson\n")
    pathlib.Path("/sys/fs/selinux/enforce").write_bytes(b"1")
    subprocess.Popen(["sh", "-c", "dmesg --follow | grep --line-buffered -o 'avc: .*'"])  # ends with the machine
