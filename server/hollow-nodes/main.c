/* hollow-nodes: many nodes of a cluster in one process, for tests, demonstrations and scale. Their
 * pods run nowhere; everything that the API server hears of them is what real nodes say. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "flags/flags.h"
#include "hollow.h"
#include "kube/object/schema/version.h"
#include "shared/named_files.h"
#include "flags/release.h"

static int
main_parse(struct hollow_options *o, bool *help, int argc, char **argv, struct kvs_error *e)
{
    bool version = false;
    const struct flag table[] = {
        {"Cluster", "kubeconfig", FLAG_STRING, &o->kubeconfig, "$KUBECONFIG",
         "kubeconfig of an administrator or a member of system:nodes"},
        {NULL, "node-kubeconfigs", FLAG_STRING, &o->node_kubeconfigs, "",
         "directory with NAME.conf for each node, which then has its own connection and watches"},
        {"Nodes", "nodes", FLAG_UINT, &o->nodes, "3", "number of nodes"},
        {NULL, "prefix", FLAG_STRING, &o->prefix, "node",
         "prefix of the nodes' names: node01, node02 ..."},
        {NULL, "name", FLAG_STRING, &o->name, "", "exact name of the node, with --nodes 1"},
        {NULL, "node-ip", FLAG_STRING, &o->address, "172.18.0.2",
         "address of the first node; the others get consecutive addresses"},
        {NULL, "first", FLAG_UINT, &o->first, "1", "number of the first node"},
        {NULL, "labels", FLAG_STRING, &o->labels, "",
         "labels of the nodes: a=b,c=d; sets separated by ; are assigned to the nodes in turn"},
        {NULL, "taints", FLAG_STRING, &o->taints, "",
         "taints of the nodes: key=value:NoSchedule,...; sets as with --labels"},
        {NULL, "cpu", FLAG_STRING, &o->cpu, "4", "CPUs of each node"},
        {NULL, "memory", FLAG_STRING, &o->memory, "8Gi", "memory of each node"},
        {NULL, "ephemeral-storage", FLAG_STRING, &o->disk, "100Gi", "disk space of each node"},
        {NULL, "max-pods", FLAG_UINT, &o->pods, "110", "maximum number of pods on each node"},
        {NULL, "lease-interval", FLAG_DURATION_MS, &o->lease_ms, "10s",
         "interval between lease renewals; overrides ConfigMap kube-system/kubelet-config"},
        {NULL, "status-interval", FLAG_DURATION_MS, &o->status_ms, "5m",
         "interval between status reports; overrides ConfigMap kube-system/kubelet-config"},
        {"Pods", "run-pods", FLAG_BOOL, &o->runs_pods, "true",
         "start pods and report their status; false: only confirm their deletion"},
        {NULL, "pod-delay", FLAG_DURATION_MS, &o->pod_delay_ms, "0s",
         "delay before a pod's containers start"},
        {NULL, "static-pods", FLAG_STRING, &o->static_pods, "",
         "directory of static pod manifests for the first node"},
        {NULL, "file-check-frequency", FLAG_DURATION_MS, &o->static_ms, "20s",
         "interval between checks of the --static-pods directory"},
        {NULL, "events", FLAG_BOOL, &o->events, "true", "create events, as kubelets do"},
        {"Other", "control", FLAG_STRING, &o->control, "",
         "address to listen on for commands: POST /nodes/node02/stop, .../start, GET /status"},
        {NULL, "control-token-file", FLAG_STRING, &o->control_token_file, "",
         "file to write a new bearer token to; stopping and starting nodes then requires it"},
        {NULL, "version", FLAG_BOOL, &version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, help, "", "print this text and exit"},
    };
    const struct flags flags = {
        .table = table, .n = sizeof table / sizeof table[0], .env_prefix = "HOLLOW_"};
    int err = flags_parse(&flags, argc, argv, e);

    if (err == 0 && *help) {
        flags_print(&flags);
    } else if (err == 0 && version) {
        (void)printf("Kubernetes %s%s\n", KUBE_VERSION, release_suffix());
        *help = true;
    } else if (err == 0 &&
               (o->kubeconfig == NULL || o->nodes == 0 || o->nodes > 65000 || o->static_ms == 0)) {
        (void)snprintf(e->msg, sizeof e->msg,
                       "--kubeconfig is required, --nodes must be 1 to 65000, and "
                       "--file-check-frequency above 0");
        err = KVS_E_INVALID;
    } else if (err == 0 && o->name != NULL && o->nodes != 1) {
        (void)snprintf(e->msg, sizeof e->msg, "--name requires --nodes 1");
        err = KVS_E_INVALID;
    } else if (err == 0 && o->control_token_file != NULL && o->control == NULL) {
        (void)snprintf(e->msg, sizeof e->msg, "--control-token-file requires --control");
        err = KVS_E_INVALID;
    }
    return err;
}

static int
main_check_files(const struct hollow_options *o, struct named_files *all, struct kvs_error *e)
{
    const struct named_file files[] = {
        {"--kubeconfig", o->kubeconfig, NAMED_KUBECONFIG, NAMED_REQUIRED},
        {"--node-kubeconfigs", o->node_kubeconfigs, NAMED_DIRECTORY, NAMED_REQUIRED},
        {"--static-pods", o->static_pods, NAMED_ANY, NAMED_EXPECTED},
        {"--control-token-file", o->control_token_file, NAMED_OUTPUT, NAMED_OPTIONAL},
    };

    return named_files_check(all, files, ARRAY_LEN(files), e);
}

int main(int argc, char **argv)
{
    struct hollow_options options = {.kubeconfig = getenv("KUBECONFIG"),
                                     .prefix = "node",
                                     .nodes = 3,
                                     .first = 1,
                                     .address = "172.18.0.2",
                                     .labels = "",
                                     .taints = "",
                                     .cpu = "4",
                                     .memory = "8Gi",
                                     .disk = "100Gi",
                                     .pods = 110,
                                     .static_ms = 20 * 1000,
                                     .runs_pods = true,
                                     .events = true};
    struct kvs_error error = {0};
    struct named_files files = {.n = 0};
    bool help = false;

    kvs_alloc_exit_on_failure();
    if (main_parse(&options, &help, argc, argv, &error) != 0) {
        (void)fprintf(stderr, "hollow-nodes: %s\n", error.msg);
        return 2;
    }
    if (!help &&
        (main_check_files(&options, &files, &error) != 0 || hollow_run(&options, &error) != 0)) {
        named_files_print_error(&files, "hollow-nodes", &error);
        return 1;
    }
    return 0;
}
