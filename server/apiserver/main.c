/* kube-apiserver: the API server as a program, with Kubernetes' flags where there are such.
 *
 * Everything but the command line is in lib/kube/api; see kube/api/apiserver.h. */
#include <signal.h>
#include <stdio.h>

#include "arguments.h"
#include "audit_log.h"
#include "base/confine.h"
#include "egress.h"
#include "given_files.h"
#include "tracing_file.h"
#include "shared/limits.h"
#include "base/notify.h"
#include "loop/heap.h"

static void main_ready(void *ctx, uint16_t port)
{
    (void)ctx;
    (void)port;
    notify_service_manager("READY=1");
}

/* The server has made its certificates, and has started no thread yet. */
static int main_confine(void *ctx, struct kvs_error *error)
{
    struct arguments *a = ctx;
    struct audit_log *log = NULL;
    int err = given_files_check_later(a, error);

    if (a->check_files) {
        return err;
    }
    given_files_allow(a);
    err = err != 0 ? err : confine_self("kube-apiserver", CONFINE_SERVER, error);
    if (err == 0 && a->audit_path != NULL) {
        err = audit_log_open(a->audit_path, &a->audit_rotation, &log, error);
        a->options.audit_write = audit_log_write;
        a->options.audit_ctx = log;
    }
    return err;
}

static int main_run(struct arguments *a, struct kvs_error *error)
{
    int err = given_files_check(a, error);

    (void)signal(SIGPIPE, SIG_IGN);
    limits_raise_files();
    if (err == 0) {
        err = kube_admission_config_read(&a->admission, a->admission_file, error);
    }
    if (err == 0) {
        err = egress_read(a->egress_file, &a->arena, &a->options.cluster_proxy,
                          a->options.login.has_egress, error);
    }
    if (err == 0) {
        err = tracing_file_read(a->tracing_file, &a->options.tracing, error);
    }
    a->options.check_files = main_confine;
    a->options.check_ctx = a;
    confine_prepare();
    if (err == 0) {
        err = a->check_files ? kube_apiserver_check(&a->options, &a->pending, error)
                             : kube_apiserver_run(&a->options, error);
    }
    audit_log_close(a->options.audit_ctx);
    return err;
}

int main(int argc, char **argv)
{
    struct kvs_error error = {0};
    struct arguments a;
    int status;

    heap_share_with_tls();
    status = arguments_parse(&a, argc, argv, &error) == 0 ? 0 : 2;
    a.options.ready = main_ready;
    if (status == 0 && !a.help && !a.version) {
        status = main_run(&a, &error) == 0 ? 0 : 1;
    }
    if (status != 0) {
        named_files_print_error(&a.files, "kube-apiserver", &error);
    }
    arguments_fini(&a);
    return status;
}
