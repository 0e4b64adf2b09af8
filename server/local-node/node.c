#include "node.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/notify.h"
#include "cluster/local/extra_config.h"
#include "cluster/script/scratch.h"
#include "node_config.h"

enum { TEXT_MAX = 2 * NODE_PATH_MAX };

/* What its programs are started with. */
struct node_texts {
    char keelson[TEXT_MAX];
    char identity[TEXT_MAX];
    char kubelet[TEXT_MAX];
    char kubelet_config[TEXT_MAX];
    char client_ca[TEXT_MAX];
    char proxy[TEXT_MAX];
    char images[TEXT_MAX];
    char name[TEXT_MAX];
    char address[TEXT_MAX];
    char pods[TEXT_MAX];
    char logs[TEXT_MAX];
};

static bool node_read(struct node *n, int argc, char **argv)
{
    ssize_t len = readlink("/proc/self/exe", n->bin, sizeof n->bin - 1);
    char *slash;

    if (argc < 5 || argc > 5 + FLAG_LIST_MAX || getpid() != 1 || len <= 0) {
        return false;
    }
    n->bin[len] = '\0';
    slash = strrchr(n->bin, '/');
    *slash = '\0';
    n->dir = argv[0];
    n->name = argv[1];
    n->number = (unsigned)strtoul(argv[2], NULL, 10);
    fabric_name(&n->fabric, (unsigned)strtoul(argv[3], NULL, 10),
                (unsigned)strtoul(argv[4], NULL, 10));
    for (int i = 5; i < argc; i++) {
        n->extra_config.items[n->extra_config.n++] = argv[i];
    }
    fabric_node(&n->fabric, n->number, n->address);
    node_folder(n->dir, n->name, n->folder);
    (void)snprintf(n->cgroup, sizeof n->cgroup, "/%s-%u-%08x", n->fabric.bridge, n->number,
                   node_cgroup_id(n->dir));
    return true;
}

static void node_write_texts(const struct node *n, struct node_texts *t)
{
    (void)snprintf(t->keelson, TEXT_MAX, "%s/keelson", n->bin);
    (void)snprintf(t->identity, TEXT_MAX, "%s/pki/kubelet-%s.conf", n->dir, n->name);
    (void)snprintf(t->kubelet, TEXT_MAX, "%s/kubelet", n->bin);
    (void)snprintf(t->kubelet_config, TEXT_MAX, "--kubeconfig=%s/pki/kubelet-%s.conf", n->dir,
                   n->name);
    (void)snprintf(t->client_ca, TEXT_MAX, "--client-ca-file=%s/pki/ca.crt", n->dir);
    (void)snprintf(t->proxy, TEXT_MAX, "%s/kube-proxy", n->bin);
    (void)snprintf(t->images, TEXT_MAX, "%s/../share/keelson/images.tar", n->bin);
    (void)snprintf(t->name, TEXT_MAX, "--hostname-override=%s", n->name);
    (void)snprintf(t->address, TEXT_MAX, "--node-ip=%s", n->address);
    (void)snprintf(t->pods, TEXT_MAX, "--cluster-cidr=%s", n->fabric.pods);
    (void)snprintf(t->logs, TEXT_MAX, "%s/var/log", n->folder);
}

/* Tells the cluster's supervisor. Programs that restart later must still report to this one. */
static void node_ready(void *ctx)
{
    const char *outer = ctx;
    const char *own = textf("%s", getenv("NOTIFY_SOCKET"));

    (void)setenv("NOTIFY_SOCKET", outer, 1);
    notify_service_manager("READY=1");
    (void)setenv("NOTIFY_SOCKET", own, 1);
}

static int node_run(const struct node *n, char *outer, struct kvs_error *error)
{
    struct node_texts t;
    struct part parts[NODE_PARTS] = {
        {.name = "containerd",
         .args = {"containerd", "--config", NODE_CONTAINERD, "--log-level", "warn"},
         .after = -1},
        {.name = "images",
         .args = {"ctr", "--namespace", "k8s.io", "images", "import", t.images},
         .after = 0,
         .once = true},
        {.name = "kubelet",
         .args = {t.keelson, "run-configured", t.identity, t.kubelet,
                  ("--config=" NODE_CONFIG_KUBELET), t.kubelet_config, t.client_ca, t.name,
                  t.address, ("--pod-infra-container-image=" NODE_PAUSE)},
         .after = 1},
        {.name = "kube-proxy",
         .args = {t.keelson, "run-configured", t.identity, t.proxy, ("--config=" NODE_CONFIG_PROXY),
                  t.name, t.pods, "--cni-conf-dir=/etc/cni/net.d"},
         .after = -1},
    };
    struct supervisor supervisor = {.parts = parts,
                                    .n_parts = ARRAY_LEN(parts),
                                    .log_dir = t.logs,
                                    .state_dir = NODE_STATE,
                                    .ready = node_ready,
                                    .ctx = outer};
    int err;

    node_write_texts(n, &t);
    extra_config_append(&n->extra_config, "kubelet", &parts[2]);
    extra_config_append(&n->extra_config, "kube-proxy", &parts[3]);
    /* Not as a flag, which Kubernetes' own kubelet would refuse. */
    (void)setenv("KUBELET_PINNED_IMAGES_FILE", NODE_PINNED, 0);
    err = supervisor_run(&supervisor, error);
    node_end();
    return err;
}

static int node_fail(struct kvs_error *error, const char *what)
{
    error->code = KVS_E_UNAVAILABLE;
    (void)snprintf(error->msg, sizeof error->msg, "%s: %s", what, strerror(errno));
    return KVS_E_UNAVAILABLE;
}

int node_main(int argc, char **argv)
{
    const char *notify = getenv("NOTIFY_SOCKET");
    char *outer = strdup(notify == NULL ? "" : notify);
    struct kvs_error error = {0};
    struct node n = {0};
    int failure = 1;
    int err;

    if (!node_read(&n, argc, argv)) {
        (void)fprintf(stderr, "keelson: run-node is an internal command; use keelson start\n");
        return 2;
    }
    err = sethostname(n.name, strlen(n.name)) == 0 ? 0 : node_fail(&error, "sethostname");
    if (err == 0) {
        err = node_connect(&n, &error);
    }
    if (err == 0) {
        err = node_mount(&n, &error);
    }
    if (err == 0) {
        err = node_write_files(&n, &error);
    }
    if (err == 0) {
        err = node_run(&n, outer, &error);
        /* Its programs were tried several times, and the user's flags would stay the same. */
        failure = n.extra_config.n > 0 ? PART_GIVES_UP : 1;
    }
    if (err != 0) {
        (void)fprintf(stderr, "keelson: node %s: %s\n", n.name, error.msg);
    }
    free(outer);
    return err == 0 ? 0 : failure;
}
