/* keelson dashboard: its flags, and the choice of the cluster. */
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/path.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "dashboard/previews.h"
#include "dashboard/site.h"
#include "subcommand.h"

static struct dashboard dashboard;

static struct {
    struct cluster_options cluster;
    struct tls_options store_tls;
    const char *kubeconfig;
    unsigned port;
    bool url;
} given;

static const struct flag flags[] = {
    {NULL, "dir", FLAG_STRING, &given.cluster.dir, "DIR",
     "show the local cluster in this directory"},
    {NULL, "kubeconfig", FLAG_STRING, &given.kubeconfig, "FILE",
     "the kubeconfig (default: that of --dir, $KUBECONFIG, that of the running local "
     "cluster, " HOST_ADMIN " or ~/.kube/config)"},
    {NULL, "context", FLAG_STRING, &dashboard.upstream.context, "NAME",
     "the kubeconfig's context (default: the current one)"},
    {NULL, "port", FLAG_UINT, &given.port, "PORT", "port on 127.0.0.1 (default: any free one)"},
    {NULL, "url", FLAG_BOOL, &given.url, "", "print the URL without opening a browser"},
    {NULL, "etcd-servers", FLAG_STRING, &dashboard.site.store_urls, "URL,...",
     "the store, for a cluster that keelson does not run on this machine"},
    {NULL, "etcd-cafile", FLAG_STRING, &given.store_tls.ca_file, "FILE",
     "the CA of --etcd-servers"},
    {NULL, "etcd-certfile", FLAG_STRING, &given.store_tls.cert_file, "FILE",
     "a client certificate for --etcd-servers"},
    {NULL, "etcd-keyfile", FLAG_STRING, &given.store_tls.key_file, "FILE", "its key"},
    {NULL, "cluster", FLAG_STRING, &given.cluster.cluster, "NAME",
     "show the local cluster of this name"},
};

static bool check_flags(void)
{
    const struct tls_options *tls = &given.store_tls;

    if (!subcommand_has_values(&dashboard_command)) {
        return false;
    }
    if (dashboard.site.store_urls == NULL &&
        (tls->ca_file != NULL || tls->cert_file != NULL || tls->key_file != NULL)) {
        return fail("--etcd-cafile, --etcd-certfile and --etcd-keyfile need --etcd-servers");
    }
    return given.port <= UINT16_MAX || fail("--port must be at most 65535");
}

static bool choose_cluster(struct cluster *c, struct upstream *u)
{
    static char path[PATH_MAX];
    const char *variable = getenv("KUBECONFIG");
    const char *home = getenv("HOME");
    bool has_dir = given.cluster.dir != NULL || given.cluster.cluster != NULL;

    u->files = given.kubeconfig;
    if (u->files == NULL && !has_dir && variable != NULL && *variable != '\0') {
        u->files = variable;
    }
    /* After `keelson env --dir`, only the kubeconfig's path names the directory. */
    if (!has_dir && u->files != NULL && realpath(u->files, path) != NULL) {
        *strrchr(path, '/') = '\0';
        given.cluster.dir = files_exists(textf("%s/run/kube-apiserver.pid", path)) ? path : NULL;
    }
    if (!cluster_find(c, &given.cluster)) {
        return false;
    }
    if (has_dir && cluster_pid(c) == 0) {
        return fail("no cluster is running in %s; run keelson start", c->dir);
    }
    if (u->files != NULL) {
        return true;
    }
    (void)path_format(path, sizeof path, "%s/.kube/config", home != NULL ? home : "");
    u->files = path;
    if (has_dir || u->context == NULL || !files_exists(path)) {
        u->files = cluster_pid(c) != 0             ? c->kubeconfig
                   : access(HOST_ADMIN, R_OK) == 0 ? HOST_ADMIN
                                                   : path;
    }
    return files_exists(u->files) || fail("found no cluster; run keelson start, or pass "
                                          "--kubeconfig. On a machine of keelson init, use sudo");
}

static void on_signal(void *ctx, int signum)
{
    (void)signum;
    loop_stop(ctx);
}

static int run_dashboard(const char *const *words, size_t n_words)
{
    struct dashboard *d = &dashboard;
    char server[NET_TEXT_MAX];

    (void)words;
    (void)n_words;
    if (!check_flags()) {
        return SUBCOMMAND_USAGE;
    }
    d->upstream.command = "dashboard";
    d->port = (uint16_t)given.port;
    if (!choose_cluster(&d->site.cluster, &d->upstream) || !page_find(d, d->site.cluster.bin) ||
        !upstream_load(&d->upstream) ||
        !site_open(&d->site, &d->upstream.config.server, &given.store_tls) || !server_open(d) ||
        loop_signal(d->loop, SIGINT, on_signal, d->loop) != 0 ||
        loop_signal(d->loop, SIGTERM, on_signal, d->loop) != 0) {
        return 1;
    }
    (void)printf("http://127.0.0.1:%u/#token=%s\n", d->port, d->token);
    (void)fflush(stdout);
    (void)fprintf(stderr,
                  "Showing %s (%s). The URL grants your rights; keep it private. Ctrl-C stops the "
                  "dashboard.\n",
                  d->upstream.context, net_addr_url(&d->upstream.config.server, server));
    if (!given.url) {
        browser_open(d);
    }
    loop_run(d->loop);
    previews_stop(d);
    return 0;
}

const struct subcommand dashboard_command = {
    .name = "dashboard",
    .summary = "show a cluster in a browser",
    .description = "Serves a web page on 127.0.0.1, prints its URL and opens it. The page works "
                   "with any cluster, and has the rights of the kubeconfig's user. Administrators "
                   "also see the store, where it can be reached.",
    .flags = flags,
    .n_flags = ARRAY_LEN(flags),
    .n_first = ARRAY_LEN(flags) - 1, /* --c is short for --context */
    .run = run_dashboard};
