/* The commands for a local cluster: their flags, help texts and arguments. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/installed/procedures/reset.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/shell.h"
#include "commands.h"
#include "host/cmd.h"
#include "subcommand.h"

enum { FOLLOW_LINES = 20, SERVICE_WAIT_S = 20, NO_CLUSTER_NEEDED = -1 };

/* --- flags ------------------------------------------------------------------------------------ */

static struct {
    struct cluster_options options;
    const char *port; /* numbers as they were typed; NULL: not given */
    const char *store_port;
    const char *store_nodes;
    const char *machines;
    const char *hollow;
    const char *emulated_version;
    const char *tag;
    const char *lines;
    unsigned last;           /* `lines` as a number */
    const char *const *rest; /* what follows "--"; NULL: there is no "--" */
    const char *namespace;
    unsigned wait_s;
    bool url;
    bool foreground;
    bool follow;
    bool raw;
    bool merge;
} given = {.options = {.machines = CLUSTER_NOT_GIVEN, .hollow = CLUSTER_NOT_GIVEN},
           .namespace = "default",
           .wait_s = SERVICE_WAIT_S};

#define DIR_HELP "the cluster's directory (default $KEELSON_HOME, or ~/.keelson)"

/* Each command accepts all of these, as in earlier releases, and shows those that it uses. */
static const struct flag flags[] = {
    {NULL, "dir", FLAG_STRING, &given.options.dir, "DIR", DIR_HELP},
    {NULL, "nodes", FLAG_STRING, &given.store_nodes, "N",
     "number of store nodes: 1 (default) runs the store inside the API server, 3 or 5 run a store "
     "cluster"},
    {NULL, "machines", FLAG_STRING, &given.machines, "N",
     "number of nodes that run containers, including the control plane node (default 1, or 0 if "
     "this machine cannot run containers)"},
    {NULL, "hollow", FLAG_STRING, &given.hollow, "N",
     "number of additional nodes that simulate pods (default 3 if no node runs containers, else "
     "0)"},
    {NULL, "name", FLAG_STRING, &given.options.name, "NAME",
     "name of the control plane node (default minikube)"},
    {NULL, "port", FLAG_STRING, &given.port, "PORT",
     "port of the API server (default 6443, or another one if it is in use)"},
    {NULL, "store-port", FLAG_STRING, &given.store_port, "PORT",
     "first port of the store; additional store nodes use the following ports (default 2379, or "
     "another one if it is in use)"},
    {NULL, "foreground", FLAG_BOOL, &given.foreground, "",
     "stay in the foreground; Ctrl-C stops the cluster"},
    {NULL, "merge", FLAG_BOOL, &given.merge, "",
     "add the cluster's context to your own kubeconfig"},
    {NULL, "follow", FLAG_BOOL, &given.follow, "", "print new lines as they are written"},
    {NULL, "lines", FLAG_STRING, &given.lines, "N",
     "print the last N lines (default all, or 20 with -f)"},
    {NULL, "raw", FLAG_BOOL, &given.raw, "", "print the original, unformatted lines"},
    {NULL, "tag", FLAG_STRING, &given.tag, "NAME", "name of the image to build"},
    {NULL, "extra-config", FLAG_LIST, &given.options.extra_config, "COMPONENT.FLAG=VALUE",
     "pass a flag to apiserver, controller-manager, scheduler, kubelet, kube-proxy or store (or "
     "etcd). Repeatable. Later starts keep it; COMPONENT.FLAG- removes it"},
    /* Keep these two last: --po and --por are short for --port, and --e for --extra-config. */
    {NULL, "ports", FLAG_LIST, &given.options.ports, "[ADDRESS:]HOSTPORT:NODEPORT",
     "forward a TCP port of this machine, by default on all its addresses, to the control plane "
     "node. Repeatable. Later starts keep the list; \"none\" clears it"},
    {NULL, "emulated-version", FLAG_STRING, &given.emulated_version, "VERSION",
     "release of Kubernetes to behave like, from 1.32 to 1.37 (default 1.36). Later starts keep "
     "it; an empty value removes it"},
};

static const struct flag_letter letters[] = {
    {'f', "follow"}, {'n', "lines"}, {'t', "tag"}, {0, NULL}};

#define SHOWING(names)                                                                             \
    .flags = flags, .n_flags = ARRAY_LEN(flags), .n_first = ARRAY_LEN(flags) - 2,                  \
    .letters = letters, .shown = (names)

/* `text` NULL: not given. */
static bool number(const char *option, const char *text, unsigned most, unsigned *ret_number)
{
    char *end;
    unsigned long value;

    if (text == NULL) {
        return true;
    }
    value = strtoul(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || value > most) {
        (void)fprintf(stderr, "keelson: %s: invalid number '%s' (maximum %u)\n", option, text,
                      most);
        return false;
    }
    *ret_number = (unsigned)value;
    return true;
}

static bool check_flags(void)
{
    struct cluster_options *o = &given.options;

    if (o->dir != NULL && *o->dir == '\0') { /* a variable that is not set, most likely */
        (void)fprintf(stderr, "keelson: --dir must not be empty\n");
        return false;
    }
    if (!number("--nodes", given.store_nodes, CLUSTER_NODES_MAX, &o->store_nodes) ||
        !number("--machines", given.machines, CLUSTER_MACHINES_MAX, &o->machines) ||
        !number("--hollow", given.hollow, 10000, &o->hollow) ||
        !number("--port", given.port, 65535, &o->port) ||
        !number("--store-port", given.store_port, 65535, &o->store_port) ||
        !number("--lines", given.lines, INT_MAX, &given.last) ||
        !user_flags_emulate(&o->extra_config, given.emulated_version)) {
        return false;
    }
    if (o->store_nodes != 0 && o->store_nodes % 2 == 0) {
        (void)fprintf(
            stderr,
            "keelson: --nodes must be 1, 3 or 5; an even number tolerates no more failures\n");
        return false;
    }
    return true;
}

/* --- the cluster ------------------------------------------------------------------------------ */

static struct cluster cluster; /* lives as long as the process */

/* False: the command ends with `*ret_status`, which is `without` if there is no cluster. */
static bool find_cluster(int without, int *ret_status)
{
    *ret_status = SUBCOMMAND_USAGE;
    if (!check_flags()) {
        return false;
    }
    *ret_status = 1;
    if (!cluster_find(&cluster, &given.options)) {
        return false;
    }
    if (without == NO_CLUSTER_NEEDED || cluster_exists(&cluster)) {
        return true;
    }
    (void)fprintf(stderr, "keelson: there is no cluster in %s; to create one: keelson start",
                  cluster.dir);
    if (given.options.dir != NULL) {
        (void)fputs(" --dir ", stderr);
        shell_write(stderr, given.options.dir);
    }
    (void)fputc('\n', stderr);
    if (reset_finds_member()) {
        (void)fputs("keelson: this command is for local clusters; for the cluster of keelson init, "
                    "use kubectl, and copy images to " HOST_IMAGES "\n",
                    stderr);
    }
    *ret_status = without;
    return false;
}

static void complete_nodes(const char *const *words, size_t n_words, const char *prefix)
{
    char name[CLUSTER_NAME_MAX];

    (void)words;
    (void)n_words;
    if (!cluster_find(&cluster, &given.options)) {
        return;
    }
    for (unsigned i = 0; cluster_next_machine(&cluster, &i);) {
        cluster_machine(&cluster, i, name);
        subcommand_offer(name, prefix);
    }
}

/* --- commands --------------------------------------------------------------------------------- */

static int run_cluster(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(NO_CLUSTER_NEEDED, &status) ? cmd_run(&cluster) : status;
}

/* Also the internal command that rootless.h runs. */
const struct subcommand local_options = {
    .name = "run-cluster", .summary = "an internal command", SHOWING(""), .run = run_cluster};

static int run_start(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(NO_CLUSTER_NEEDED, &status)
               ? cmd_start(&cluster, given.foreground, given.merge)
               : status;
}

static const struct subcommand start = {
    .name = "start",
    .summary = "start a cluster and show how to use it",
    .description =
        "Starts the cluster, and creates it first if needed. Returns when all components "
        "are ready. Nodes run containers if this machine can; otherwise they simulate "
        "pods.",
    SHOWING("dir nodes machines hollow name port store-port foreground merge extra-config ports "
            "emulated-version"),
    .run = run_start};

static bool means_installed(void)
{
    return given.options.dir == NULL && getenv("KEELSON_HOME") == NULL &&
           cluster_find(&cluster, &given.options) && !cluster_exists(&cluster) &&
           reset_finds_member();
}

static int run_status(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    if (means_installed()) {
        return cmd_host_status() ? 0 : 1;
    }
    return find_cluster(7, &status) ? cmd_status(&cluster) : status;
}

static const struct subcommand status_command = {
    .name = "status",
    .summary = "check the health of each component",
    .description =
        "Asks each component's health endpoint and prints Running, Starting, Error or Stopped. The "
        "exit status is 0 if all are Running, and 7 if the API server is not. Otherwise it is the "
        "sum of 2 for a control plane component and 4 for a node component.",
    SHOWING("dir"),
    .run = run_status};

static int run_restart(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(1, &status) ? cmd_restart(&cluster) : status;
}

static const struct subcommand restart = {
    .name = "restart",
    .summary = "restart the servers while the containers keep running",
    .description = "Restarts the store, the control plane, and each node's kubelet and kube-proxy, "
                   "one at a time. Run it after you have installed a new release in the place of "
                   "the old one. The servers keep their flags until the next keelson start.",
    SHOWING("dir"),
    .run = run_restart};

static int run_stop(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(0, &status) ? cmd_stop(&cluster) : status;
}

static const struct subcommand stop = {
    .name = "stop",
    .summary = "stop the cluster and keep its data",
    .description = "Stops all components and containers, and removes the cluster's network from "
                   "this machine. The next start runs the same pods again.",
    SHOWING("dir"),
    .run = run_stop};

static int run_delete(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(1, &status) ? cmd_delete(&cluster) : status;
}

static const struct subcommand delete = {
    .name = "delete",
    .summary = "stop the cluster and delete its data",
    .description = "Stops the cluster and deletes everything it created. Other files in its "
                   "directory are kept.",
    SHOWING("dir"),
    .run = run_delete};

static int run_kubeconfig(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(1, &status) ? cmd_kubeconfig(&cluster, given.merge) : status;
}

static const struct subcommand kubeconfig = {
    .name = "kubeconfig",
    .summary = "print the administrator's kubeconfig",
    .description = "Prints the administrator's kubeconfig, or merges it into your own.",
    SHOWING("dir merge"),
    .run = run_kubeconfig};

static int run_env(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(1, &status) ? cmd_env(&cluster) : status;
}

static const struct subcommand env = {
    .name = "env",
    .summary = "print shell variables for kubectl, etcdctl and kvctl",
    .description = "Prints the variables that point kubectl, etcdctl and kvctl at the cluster:\n"
                   "  eval \"$(keelson env)\"",
    SHOWING("dir"),
    .run = run_env};

static int run_logs(const char *const *words, size_t n_words)
{
    struct logs_wanted wanted = {.words = words, .follow = given.follow, .raw = given.raw};
    int status;

    (void)n_words;
    if (means_installed()) {
        if (!check_flags()) {
            return SUBCOMMAND_USAGE;
        }
        if (system_has_systemd()) {
            (void)fail("the logs of this machine are in the journal: %s",
                       system_log_command(MANAGER_ALL));
            return 1;
        }
        if (!host_load(&(struct host){0})) {
            return 1;
        }
        cluster = (struct cluster){.dir = HOST_LOGS, .log_dir = SUPERVISED_LOGS};
    } else if (!find_cluster(1, &status)) {
        return status;
    }
    wanted.last = given.lines != NULL ? (int)given.last : given.follow ? FOLLOW_LINES : LOGS_ALL;
    return cmd_logs(&cluster, &wanted);
}

static const struct subcommand logs = {
    .name = "logs",
    .synopsis = "[COMPONENT] [NODE]",
    .summary = "show the logs of all components, or of one",
    .description = "Prints the logs of all components, sorted by time. The arguments select one "
                   "component, such as apiserver or kubelet, or one node.",
    .words = (const char *const[]){"apiserver", "controller-manager", "scheduler", "etcd",
                                   "kubelet", "kube-proxy", "containerd", NULL},
    .max_words = 2,
    SHOWING("dir follow lines raw"),
    .complete = complete_nodes,
    .run = run_logs};

static int run_ssh(const char *const *words, size_t n_words)
{
    static const char *const none[] = {NULL};
    int status;

    (void)n_words;
    return find_cluster(1, &status)
               ? cmd_ssh(&cluster, words[0], given.rest != NULL ? given.rest : none)
               : status;
}

static const struct subcommand ssh = {
    .name = "ssh",
    .synopsis = "[NODE] [-- COMMAND...]",
    .summary = "open a shell in a node, or run a command there",
    .description = "Opens a shell in a node that runs containers, or runs a command there. The "
                   "default is the control plane node.",
    .max_words = 1,
    SHOWING("dir"),
    .rest = &given.rest,
    .complete = complete_nodes,
    .run = run_ssh};

static int run_image(const char *const *words, size_t n_words)
{
    const char *what = n_words > 0 ? words[0] : "";
    int status;

    if (!find_cluster(1, &status)) {
        return status;
    }
    if (strcmp(what, "list") == 0 && n_words == 1) {
        return cmd_image_list(&cluster);
    }
    if (strcmp(what, "load") == 0 && n_words == 2) {
        return cmd_image_load(&cluster, words[1]);
    }
    if (strcmp(what, "build") == 0 && n_words == 2 && given.tag != NULL) {
        return cmd_image_build(&cluster, given.tag, words[1]);
    }
    return subcommand_usage(subcommand_find("image", true));
}

static const struct subcommand image = {
    .name = "image",
    .synopsis = "load FILE | build -t NAME DIR | list",
    .summary = "load, build or list container images",
    .description =
        "load imports an archive of `docker save` into all nodes; the file - is standard "
        "input.\nbuild builds an image with docker or podman, and loads it.\n"
        "list lists the images of the control plane node.",
    .words = (const char *const[]){"load", "build", "list", NULL},
    .max_words = 2,
    SHOWING("dir tag"),
    .run = run_image};

static int run_node(const char *const *words, size_t n_words)
{
    const char *what = n_words > 0 ? words[0] : "";
    int status;

    if (strcmp(what, "add") == 0 && n_words == 1) {
        return find_cluster(1, &status) ? cmd_node_add(&cluster) : status;
    }
    if (strcmp(what, "delete") == 0 && n_words == 2) {
        return find_cluster(1, &status) ? cmd_node_delete(&cluster, words[1]) : status;
    }
    if (strcmp(what, "list") == 0 && n_words == 1) {
        return find_cluster(1, &status) ? cmd_node_list(&cluster) : status;
    }
    return subcommand_usage(subcommand_find("node", true));
}

static void complete_node(const char *const *words, size_t n_words, const char *prefix)
{
    if (n_words == 1 && strcmp(words[0], "delete") == 0) {
        complete_nodes(words, n_words, prefix);
    }
}

static const struct subcommand node = {
    .name = "node",
    .synopsis = "add | delete NAME | list",
    .summary = "add, delete or list nodes",
    .description = "add starts one more node that runs containers, and returns when it is Ready.\n"
                   "delete stops a node and deletes it with its pods, images and volumes.\n"
                   "list prints the name and address of each node.\n"
                   "The other nodes keep running, and later starts keep the change.",
    .words = (const char *const[]){"add", "delete", "list", NULL},
    .max_words = 2,
    .flags = flags,
    .n_flags = 1, /* --dir */
    .complete = complete_node,
    .run = run_node};

static int run_service(const char *const *words, size_t n_words)
{
    int status;

    if (n_words == 0) {
        return subcommand_usage(subcommand_find("service", true));
    }
    return find_cluster(1, &status) ? cmd_service(&cluster, words[0], given.namespace, given.wait_s)
                                    : status;
}

static const struct flag service_flags[] = {
    {NULL, "dir", FLAG_STRING, &given.options.dir, "DIR", DIR_HELP},
    {NULL, "namespace", FLAG_STRING, &given.namespace, "NAME",
     "the service's namespace (default \"default\")"},
    {NULL, "wait", FLAG_UINT, &given.wait_s, "SECONDS",
     "how long to wait until the service accepts connections (default 20)"},
    {NULL, "url", FLAG_BOOL, &given.url, "",
     "accepted as in minikube; the URL is always printed, and no browser is opened"},
};

static const struct subcommand service = {
    .name = "service",
    .synopsis = "NAME",
    .summary = "print the URL of a service",
    .description =
        "Prints a URL that works on this machine for each TCP port of the service. For a "
        "rootless cluster, it forwards a port on 127.0.0.1 until the cluster stops.",
    .max_words = 1,
    .flags = service_flags,
    .n_flags = ARRAY_LEN(service_flags),
    .letters = (const struct flag_letter[]){{'n', "namespace"}, {0, NULL}},
    .run = run_service};

static int run_envtest(const char *const *words, size_t n_words)
{
    int status;

    (void)words;
    (void)n_words;
    return find_cluster(NO_CLUSTER_NEEDED, &status) ? cmd_envtest(cluster.bin, given.options.dir)
                                                    : status;
}

static const struct subcommand envtest = {
    .name = "envtest",
    .summary = "print a directory for KUBEBUILDER_ASSETS",
    .description =
        "Prints a directory with links named etcd, kube-apiserver and kubectl, for tests "
        "that use controller-runtime's envtest. It is below ~/.cache/keelson unless "
        "--dir is given. No cluster is needed.",
    SHOWING("dir"),
    .run = run_envtest};

const struct subcommand *const local_commands[] = {
    &start,
    &status_command,
    &restart,
    &stop,
    &delete,
    &kubeconfig,
    &env,
    &logs,
    &ssh,
    &image,
    &node,
    &service,
    &dashboard_command,
    &envtest,
    NULL,
};
