#include "node.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/notify.h"
#include "base/path.h"
#include "cluster/local/cgroups.h"
#include "cluster/local/extra_config.h"
#include "cluster/local/loopback.h"
#include "cluster/script/capable.h"
#include "cluster/script/run.h"
#include "cluster/script/scratch.h"
#include "no_cgroups.h"
#include "node_images.h"

static bool node_read(struct node *n, int argc, char **argv)
{
    static struct cluster cluster;
    ssize_t len = readlink("/proc/self/exe", n->bin, sizeof n->bin - 1);
    char *slash;

    if (argc < 5 || argc > 5 + FLAG_LIST_MAX || getpid() != 1 || len <= 0 ||
        !cluster_find(&cluster, &(struct cluster_options){.dir = argv[0]})) {
        return false;
    }
    n->bin[len] = '\0';
    slash = strrchr(n->bin, '/');
    *slash = '\0';
    n->cluster = &cluster;
    n->dir = argv[0];
    n->name = argv[1];
    n->number = (unsigned)strtoul(argv[2], NULL, 10);
    fabric_name(&n->fabric, (unsigned)strtoul(argv[3], NULL, 10),
                (unsigned)strtoul(argv[4], NULL, 10));
    fabric_configure(&n->fabric, cluster.saved.config);
    for (int i = 5; i < argc; i++) {
        n->extra_config.items[n->extra_config.n++] = argv[i];
    }
    fabric_node(&n->fabric, n->number, n->address);
    node_folder(n->dir, n->name, n->folder);
    (void)path_format(n->cgroup, sizeof n->cgroup, "/%s-%u-%08x", n->fabric.bridge, n->number,
                      cgroups_id(n->dir));
    return true;
}

/* crun does the same as runc in a third less CPU time for a whole pod, but the machine's may be too
 * old for the containerd that comes with us. */
static const char *node_runc(const struct node *n)
{
    return capable_runtime(n->bin) == NULL && run_exists("crun") ? "crun" : "runc";
}

static struct plan node_plan(const struct node *n)
{
    struct plan_settings settings = cluster_common_settings(n->cluster);

    settings.is_node = true;
    settings.name = n->name;
    settings.address = n->address;
    settings.pod_cidr = n->fabric.pods;
    settings.flags = extra_config_flags(&n->extra_config);
    settings.runc = capable_of_cgroups() ? node_runc(n) : NO_CGROUPS_RUNTIME;
    settings.shim = cluster_shim(n->bin, n->cluster->saved.config);
    settings.is_guest = capable_is_guest();
    settings.may_lower_score = capable_of_lower_scores();
    settings.local.is_first_node = n->number == 1;
    settings.local.lacks_cgroups = !capable_of_cgroups();
    settings.local.cgroup = n->cgroup;
    return plan_make(&settings);
}

/* A program that takes its configuration from the cluster (node_config.h). */
static struct part
configured_part(const struct node *n, const struct plan_process *process, int after)
{
    struct part part = {.name = process->name, .after = after};

    cluster_arg(&part, "%s/keelson", n->bin);
    cluster_arg(&part, "run-configured");
    cluster_arg(&part, "%s/pki/kubelet-%s.conf", n->dir, n->name);
    cluster_arg(&part, "%s/%s", n->bin, components[process->id].program);
    cluster_planned_args(&part, process);
    return part;
}

static struct part
own_part(const struct node *n, const char *name, const char *const words[], int after)
{
    struct part part = {.name = name, .after = after};

    cluster_arg(&part, "%s/keelson", n->bin);
    for (; *words != NULL; words++) {
        cluster_arg(&part, "%s", *words);
    }
    return part;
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

static const struct node *running;

static void node_tick(void *ctx)
{
    (void)ctx;
    node_follow_machine(running);
}

static int
node_run(const struct node *n, const struct plan *plan, char *outer, struct kvs_error *error)
{
    yyjson_mut_val *registries = json_find(n->cluster->saved.config, "registries");
    struct part parts[PARTS_MAX] = {
        {.name = "containerd", .args = {"containerd"}, .after = -1},
        {.name = "images",
         .args = {"ctr", "--namespace", "k8s.io", "images", "import"},
         .after = 0,
         .once = true},
    };
    struct supervisor supervisor = {.parts = parts,
                                    .log_dir = textf("%s/var/log", n->folder),
                                    .state_dir = NODE_STATE,
                                    .ready = node_ready,
                                    .tick = node_tick,
                                    .ctx = outer};
    int last = 1;
    int err;

    cluster_planned_args(&parts[0], plan_find(plan, COMPONENT_CONTAINERD));
    cluster_arg(&parts[1], "%s/../share/keelson/images.tar", n->bin);
    if (node_images_are_kept(n->cluster)) {
        parts[++last] = own_part(n, "loaded-images", ARGS("run-images", n->dir, "start"), 1);
        parts[last].once = true;
    }
    parts[last + 1] = configured_part(n, plan_find(plan, COMPONENT_KUBELET), last);
    parts[last + 2] = configured_part(n, plan_find(plan, COMPONENT_PROXY), -1);
    supervisor.n_parts = (size_t)last + 3;
    if (yyjson_mut_arr_size(loopback_addresses(registries)) > 0) {
        parts[supervisor.n_parts++] =
            own_part(n, "registries", ARGS("run-registries", n->dir, "node"), -1);
    }
    /* Not as a flag, which Kubernetes' own kubelet would refuse. */
    (void)setenv("KUBELET_PINNED_IMAGES_FILE", NODE_PINNED, 0);
    running = n;
    err = supervisor_run(&supervisor, error);
    node_end();
    return err;
}

int node_main(int argc, char **argv)
{
    const char *notify = getenv("NOTIFY_SOCKET");
    char *outer = strdup(notify == NULL ? "" : notify);
    struct kvs_error error = {0};
    struct node n = {0};
    struct plan plan;
    int failure = 1;
    int err;

    if (!node_read(&n, argc, argv)) {
        (void)fprintf(stderr, "keelson: run-node is an internal command; use keelson start\n");
        return 2;
    }
    err = sethostname(n.name, strlen(n.name)) == 0 ? 0 : error_errno(&error, "sethostname");
    if (err == 0) {
        err = node_connect(&n, &error);
    }
    if (err == 0) {
        err = node_mount(&n, &error);
    }
    if (err == 0) {
        plan = node_plan(&n);
        err = node_write_files(&n, &plan, &error);
    }
    if (err == 0 && !capable_of_cgroups()) {
        err = no_cgroups_install(n.bin, node_runc(&n), &error);
    }
    if (err == 0) {
        err = node_run(&n, &plan, outer, &error);
        /* Its programs were tried several times, and the user's flags would stay the same. */
        failure = n.extra_config.n > 0 ? PART_GIVES_UP : 1;
    }
    if (err != 0) {
        (void)fprintf(stderr, "keelson: node %s: %s\n", n.name, error.msg);
    }
    free(outer);
    return err == 0 ? 0 : failure;
}
