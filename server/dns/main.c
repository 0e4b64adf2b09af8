/* kube-dns: DNS for the cluster, in place of CoreDNS. It takes CoreDNS' flags; the work is done in
 * lib/kube/node/dns. */
#include <signal.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/confine.h"
#include "base/error.h"
#include "flags/flags.h"
#include "kube/node/dns/driver/server.h"
#include "kube/object/schema/version.h"
#include "shared/limits.h"
#include "shared/named_files.h"
#include "base/notify.h"
#include "flags/release.h"

struct arguments {
    struct named_files files;
    struct dns_server_options server;
    const char *log_level;
    bool validate;
    bool version;
    bool help;
};

static void main_ready(void *ctx)
{
    (void)ctx;
    notify_service_manager("READY=1");
}

static void main_print(void *ctx, struct kvs_view lines)
{
    (void)ctx;
    (void)fwrite(lines.data, 1, lines.len, stdout);
    (void)fflush(stdout);
}

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    struct dns_server_options *o = &a->server;
    const struct flag table[] = {
        {"Names", "conf", FLAG_STRING, &o->corefile, "Corefile", "path of the Corefile"},
        {NULL, "dns.port", FLAG_UINT, &o->port, "53", "port for zones that do not set one"},
        {NULL, "kubeconfig", FLAG_STRING, &o->kubeconfig, "",
         "kubeconfig for the API server; empty: the pod's service account"},
        {"Other", "validate", FLAG_BOOL, &a->validate, "", "check the Corefile and exit"},
        {NULL, "log-level", FLAG_STRING, &a->log_level, "info", "debug, info, warn or error"},
        {NULL, "version", FLAG_BOOL, &a->version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &a->help, "", "print this text and exit"},
    };
    const struct flags flags = {
        .table = table, .n = sizeof table / sizeof table[0], .env_prefix = "KEELSON_DNS_"};
    int err = flags_parse(&flags, argc, argv, error);
    int level;

    if (err == 0 && a->help) {
        flags_print(&flags);
    }
    level = log_level_parse(a->log_level);
    if (err == 0 && (level < 0 || o->port == 0 || o->port > UINT16_MAX)) {
        error_set(error, err = KVS_E_INVALID, "%s",
                  level < 0 ? "--log-level must be debug, info, warn or error"
                            : "--dns.port must be a number from 1 to 65535");
    }
    o->log_level = (enum log_level)level;
    return err;
}

static int main_check_files(struct arguments *a, struct kvs_error *error)
{
    const struct named_file files[] = {
        {"--conf", a->server.corefile, NAMED_TEXT, NAMED_REQUIRED},
        {"--kubeconfig", a->validate ? NULL : a->server.kubeconfig, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
    };

    return named_files_check(&a->files, files, ARRAY_LEN(files), error);
}

int main(int argc, char **argv)
{
    struct arguments a = {
        .server = {.corefile = "Corefile", .port = 53, .ready = main_ready, .print = main_print},
        .log_level = "info"};
    struct kvs_error error = {0};
    int err;

    kvs_alloc_exit_on_failure();
    err = main_parse(&a, argc, argv, &error);
    if (err == 0 && a.help) {
        return 0;
    }
    if (err == 0 && a.version) {
        (void)printf("Kubernetes %s%s\n", KUBE_VERSION, release_suffix());
        return 0;
    }
    err = err != 0 ? err : main_check_files(&a, &error);
    if (err == 0 && a.validate) {
        err = dns_server_check(&a.server, &error);
    } else if (err == 0) {
        (void)signal(SIGPIPE, SIG_IGN);
        limits_raise_files();
        confine_allow("/", CONFINE_READ); /* a later Corefile may name any file */
        err = confine_self("kube-dns", CONFINE_SERVER, &error);
        err = err != 0 ? err : dns_server_run(&a.server, &error);
    }
    if (err != 0) {
        named_files_print_error(&a.files, "kube-dns", &error);
    }
    return err == 0 ? 0 : 1;
}
