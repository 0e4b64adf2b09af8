/* kvstored: one member of a store cluster as a program, with etcd's flags.
 *
 * Everything but the command line is in libkvstore; see kvstore/node.h. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/confine.h"
#include "config.h"
#include "confinement.h"
#include "crash.h"
#include "gateway.h"
#include "grpc_proxy.h"
#include "log_output.h"
#include "shared/limits.h"
#include "base/notify.h"
#include "trial.h"
#include "warnings.h"
#include "flags/release.h"
#include "loop/heap.h"

/* The one global: what a signal stops. Set once, before the handlers are. */
static struct kvs_node *main_node;

static void main_on_signal(int signal_number)
{
    (void)signal_number;
    kvs_node_stop(main_node);
    notify_service_manager("STOPPING=1");
}

/* During the start they stay pending, so that the member then stops in order. The first process of
 * a container would otherwise lose them. */
static void main_mask_signals(int how)
{
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)pthread_sigmask(how, &set, NULL);
}

static void main_handle_signals(struct kvs_node *node)
{
    struct sigaction action = {.sa_handler = main_on_signal};

    main_node = node;
    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    main_mask_signals(SIG_UNBLOCK);
}

/* The node is about to be freed: a second signal must not find it. */
static void main_ignore_signals(void)
{
    (void)signal(SIGTERM, SIG_IGN);
    (void)signal(SIGINT, SIG_IGN);
}

static int main_fail(const struct kvs_error *error)
{
    (void)fprintf(stderr, "kvstored: %s\n", error->msg);
    return 1;
}

static int main_serve(struct config *config, struct kvs_error *error)
{
    struct kvs_node *node;
    int err;

    heap_care_start_thread();
    err = kvs_node_open(&config->node, &node, error);
    if (err != 0) {
        return err;
    }
    main_handle_signals(node);
    if (kvs_node_wait_ready(node, UINT32_MAX) == 0) {
        notify_service_manager("READY=1");
    }
    err = kvs_node_wait(node, error);
    main_ignore_signals();
    kvs_node_close(node);
    return err == KVS_E_MEMBER_NOT_FOUND ? 0 : err; /* removed on purpose, and said so in the log */
}

int main(int argc, char **argv)
{
    static struct config config;
    struct warnings warnings;
    struct kvs_error error = {0};
    struct log_output *output;
    int err;

    heap_share_with_tls();
    confine_prepare();
    if (argc > 1 && strcmp(argv[1], "gateway") == 0) {
        return gateway_run(argc - 1, argv + 1);
    }
    if (argc > 1 && strcmp(argv[1], "grpc-proxy") == 0) {
        return grpc_proxy_run(argc - 1, argv + 1);
    }
    warnings_init(&warnings);
    if (config_load(&config, argc, argv, warnings_add, &warnings, &error) != 0) {
        warnings_print(&warnings);
        return main_fail(&error);
    }
    if (config.version || config.help) {
        warnings_drop(&warnings);
    }
    if (config.version) {
        (void)printf("kvstored Version: %s\nKeelson %s\nRaft engine: %s\n", kvs_version(),
                     release_version(), kvs_raft_engine());
        return 0;
    }
    if (config.help) {
        config_usage(&config);
        return 0;
    }
    if (config.check_files) {
        warnings_print(&warnings);
        err = log_output_open(&config, &output, &error);
        err = err != 0 ? err : trial_run(&config, &error);
        log_output_close(output);
        config_fini(&config);
        return err != 0 ? main_fail(&error) : 0;
    }
    crash_guard_store(config.node.data_dir, argv);
    (void)signal(SIGPIPE, SIG_IGN);
    limits_raise_files();
    err = log_output_open(&config, &output, &error);
    err = err != 0 ? err : confinement_of_member(&config.node, &error);
    if (err != 0) {
        warnings_print(&warnings);
    } else {
        main_mask_signals(SIG_BLOCK);
        warnings_log(&warnings, &config);
        err = main_serve(&config, &error);
    }
    log_output_close(output);
    config_fini(&config);
    return err != 0 ? main_fail(&error) : 0;
}
