/* Configuration of a node's programs. */
#include <errno.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <linux/capability.h>

#include "base/attr.h"
#include "base/file.h"
#include "cluster/local/cluster.h"
#include "cluster/script/capable.h"
#include "cluster/script/run.h"
#include "node.h"
#include "node_config.h"

static int KVS_PRINTF(3, 4)
    write_file(const char *path, struct kvs_error *error, const char *format, ...)
{
    char dir[NODE_PATH_MAX];
    va_list args;
    FILE *file;
    bool ok;

    (void)snprintf(dir, sizeof dir, "%s", path);
    (void)file_make_dirs(dirname(dir), 0755); /* fopen reports a failure */
    file = fopen(path, "we");
    va_start(args, format);
    ok = file != NULL && vfprintf(file, format, args) > 0;
    va_end(args);
    if (file != NULL && fclose(file) == 0 && ok) {
        return 0;
    }
    error->code = KVS_E_IO;
    (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", path, strerror(errno));
    return KVS_E_IO;
}

/* Without that capability, of the machine's root, the kernel refuses the score that the runtime
 * gives to sandboxes. crun does the same as runc in a third less CPU time for a whole pod, but
 * the machine's may be too old for the containerd that comes with us. */
static int write_containerd(const struct node *n, struct kvs_error *error)
{
    bool is_guest = capable_is_guest();
    bool may_lower = !is_guest && prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE, 0, 0, 0) == 1;

    return write_file(
        NODE_CONTAINERD, error,
        "version = 2\n"
        "[plugins.\"io.containerd.grpc.v1.cri\"]\n"
        "  disable_apparmor = %s\n"
        "  disable_cgroup = %s\n"
        "  sandbox_image = \"" NODE_PAUSE "\"\n"
        "  restrict_oom_score_adj = %s\n"
        "  [plugins.\"io.containerd.grpc.v1.cri\".cni]\n"
        "    bin_dir = \"/opt/cni/bin\"\n"
        "    conf_dir = \"/etc/cni/net.d\"\n"
        "  [plugins.\"io.containerd.grpc.v1.cri\".registry]\n"
        "    config_path = \"/etc/containerd/certs.d\"\n"
        "  [plugins.\"io.containerd.grpc.v1.cri\".containerd.runtimes.runc]\n"
        "    runtime_type = \"io.containerd.runc.v2\"\n"
        "    [plugins.\"io.containerd.grpc.v1.cri\".containerd.runtimes.runc.options]\n"
        "      BinaryName = \"%s\"\n",
        is_guest ? "true" : "false", capable_of_cgroups() ? "false" : "true",
        may_lower ? "false" : "true",
        capable_runtime(n->bin) == NULL && run_exists("crun") ? "crun" : "runc");
}

/* What the cluster's ConfigMap does not say. The disk is the user's: that it is nearly full is no
 * reason to evict pods or remove images. */
static int write_kubelet(const struct node *n, struct kvs_error *error)
{
    char static_pods[NODE_PATH_MAX] = "";

    (void)mkdir(NODE_FOLDER_KUBELET, 0755); /* there already, or its file cannot be written */
    if (n->number == 1) {
        (void)snprintf(static_pods, sizeof static_pods, "staticPodPath: \"%.400s/manifests\"\n",
                       n->dir);
    }
    return write_file(NODE_OWN_KUBELET, error,
                      "apiVersion: kubelet.config.k8s.io/v1beta1\n"
                      "kind: KubeletConfiguration\n"
                      "cgroupRoot: %s\n"
                      "cgroupsPerQOS: %s\n"
                      "clusterDNS:\n"
                      "- 10.96.0.10\n"
                      "clusterDomain: cluster.local\n"
                      "evictionHard:\n"
                      "  memory.available: 100Mi\n"
                      "imageGCHighThresholdPercent: 100\n"
                      "resolvConf: /etc/resolv.conf\n"
                      "%s",
                      n->cgroup, capable_of_cgroups() ? "true" : "false", static_pods);
}

static int write_proxy(const struct node *n, struct kvs_error *error)
{
    (void)mkdir(NODE_FOLDER_PROXY, 0755); /* there already, or its file cannot be written */
    return write_file(NODE_OWN_PROXY, error,
                      "apiVersion: kubeproxy.config.k8s.io/v1alpha1\n"
                      "kind: KubeProxyConfiguration\n"
                      "clientConnection:\n"
                      "  kubeconfig: \"%s/pki/kube-proxy.conf\"\n",
                      n->dir);
}

/* People look at a node's programs with systemctl and journalctl, and no systemd runs here. */
static int write_commands(struct kvs_error *error)
{
    static const char systemctl[] =
        "#!/bin/sh\n"
        "# Programs of this node, which keelson supervises in place of systemd.\n"
        "unit=${2%.service}\n"
        "state=" NODE_STATE "/$unit.pid\n"
        "if [ $# != 2 ] || [ ! -e \"/var/log/$unit.log\" ]; then\n"
        "    echo 'usage: systemctl status|is-active|restart containerd|kubelet|kube-proxy' >&2\n"
        "    exit 4\n"
        "fi\n"
        "[ -e \"$state\" ] && read -r pid _ < \"$state\" || pid=\n"
        "case $1 in\n"
        "is-active) [ -n \"$pid\" ] && echo active && exit 0; echo inactive; exit 3 ;;\n"
        "restart) [ -n \"$pid\" ] && kill \"$pid\" ;;\n"
        "status)\n"
        "    echo \"* $unit.service\"\n"
        "    if [ -z \"$pid\" ]; then echo '     Active: inactive (dead)'; exit 3; fi\n"
        "    echo \"     Active: active (running) since $(ps -o lstart= -p \"$pid\")\"\n"
        "    echo \"   Main PID: $pid ($unit)\"\n"
        "    echo && tail -n 10 \"/var/log/$unit.log\" ;;\n"
        "*) echo \"systemctl: $1: only status, is-active and restart work here\" >&2; exit 1 ;;\n"
        "esac\n";
    static const char journalctl[] =
        "#!/bin/sh\n"
        "# The log of a program of this node: journalctl -u UNIT [-f] [-n LINES]\n"
        "lines=+1 follow=\n"
        "while getopts fn:u: option; do\n"
        "    case $option in\n"
        "    f) follow=-F; [ \"$lines\" = +1 ] && lines=10 ;;\n"
        "    n) lines=$OPTARG ;;\n"
        "    u) unit=${OPTARG%.service} ;;\n"
        "    *) exit 1 ;;\n"
        "    esac\n"
        "done\n"
        "exec tail -n \"$lines\" $follow \"/var/log/${unit:?-u UNIT is missing}.log\"\n";
    int err = write_file(NODE_COMMANDS "/systemctl", error, "%s", systemctl);

    if (err == 0) {
        err = write_file(NODE_COMMANDS "/journalctl", error, "%s", journalctl);
    }
    (void)chmod(NODE_COMMANDS "/systemctl", 0755);
    (void)chmod(NODE_COMMANDS "/journalctl", 0755);
    return err;
}

int node_write_files(const struct node *n, struct kvs_error *error)
{
    int err = write_containerd(n, error);

    if (err == 0) { /* no registry has them */
        err = write_file(NODE_PINNED, error, NODE_PAUSE "\n" CLUSTER_DNS_IMAGE "\n");
    }
    if (err == 0) {
        err = write_kubelet(n, error);
    }
    if (err == 0) {
        err = write_proxy(n, error);
    }
    return err != 0 ? err : write_commands(error);
}
