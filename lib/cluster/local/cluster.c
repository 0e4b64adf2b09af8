#include "cluster/local/cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/local/extra_config.h"
#include "cluster/local/ports.h"
#include "cluster/script/capable.h"
#include "cluster/script/scratch.h"
#include "cluster/script/shell.h"
#include "kube/access/pki/pki_store.h"

/* --- finding ---------------------------------------------------------------------------------- */

/* "/a/." is "/a": only a folder's own name can be deleted. */
static void cluster_trim_dir(char *dir)
{
    size_t len = strlen(dir);

    while (len > 1 && (dir[len - 1] == '/' || (dir[len - 1] == '.' && dir[len - 2] == '/'))) {
        dir[--len] = '\0';
    }
}

static bool cluster_find_dir(struct cluster *c)
{
    const char *home = getenv("HOME");
    const char *dir = c->options.dir != NULL ? c->options.dir : getenv("KEELSON_HOME");
    char cwd[CLUSTER_PATH_MAX / 2];
    int len;

    if (dir != NULL && dir[0] == '/') {
        len = snprintf(c->dir, sizeof c->dir, "%s", dir);
    } else if (dir != NULL && getcwd(cwd, sizeof cwd) != NULL) {
        len = snprintf(c->dir, sizeof c->dir, "%s/%s", cwd, dir);
    } else {
        len = snprintf(c->dir, sizeof c->dir, "%s/.keelson", home == NULL ? "" : home);
    }
    /* A socket's path has some hundred bytes, and the run folder is in it. */
    if (len < 0 || len > 80) {
        (void)fprintf(stderr, "keelson: the directory's path is too long for its sockets (maximum "
                              "80 bytes); choose another one with --dir\n");
        return false;
    }
    cluster_trim_dir(c->dir);
    return true;
}

static bool cluster_find_programs(struct cluster *c)
{
    ssize_t len = readlink("/proc/self/exe", c->bin, sizeof c->bin - 1);
    char *slash;

    if (len <= 0) {
        (void)fprintf(stderr, "keelson: cannot read /proc/self/exe: %s\n", strerror(errno));
        return false;
    }
    c->bin[len] = '\0';
    slash = strrchr(c->bin, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    if (capable_runtime(c->bin) != NULL) {
        (void)setenv("PATH", textf("%s:%s", capable_runtime(c->bin), getenv("PATH")), 1);
    }
    return true;
}

bool cluster_find(struct cluster *c, const struct cluster_options *options)
{
    *c = (struct cluster){.options = *options};
    if (!cluster_find_dir(c) || !cluster_find_programs(c)) {
        return false;
    }
    (void)snprintf(c->log_dir, sizeof c->log_dir, "%.900s/logs", c->dir);
    (void)snprintf(c->run_dir, sizeof c->run_dir, "%.900s/run", c->dir);
    (void)snprintf(c->pki_dir, sizeof c->pki_dir, "%.900s/pki", c->dir);
    (void)snprintf(c->manifest_dir, sizeof c->manifest_dir, "%.900s/manifests", c->dir);
    (void)snprintf(c->addon_dir, sizeof c->addon_dir, "%.900s/addons", c->dir);
    (void)snprintf(c->admin_config, sizeof c->admin_config, "%.900s/admin.conf", c->pki_dir);
    (void)snprintf(c->kubeconfig, sizeof c->kubeconfig, "%.900s/kubeconfig", c->dir);
    (void)snprintf(c->env, sizeof c->env, "%.900s/env", c->dir);
    cluster_load(c);
    c->extra_config = c->saved.extra_config;
    return true;
}

/* --- the lock --------------------------------------------------------------------------------- */

static int cluster_open_lock(const struct cluster *c, int flags)
{
    char path[CLUSTER_PATH_MAX];

    (void)snprintf(path, sizeof path, "%.1000s/lock", c->run_dir);
    return open(path, flags | O_CLOEXEC, 0600);
}

pid_t cluster_pid(const struct cluster *c)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = cluster_exists(c) ? cluster_open_lock(c, O_RDWR) : -1;
    pid_t pid = 0;

    if (fd < 0) {
        return 0;
    }
    if (fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) {
        pid = lock.l_pid;
    }
    (void)close(fd);
    return pid;
}

pid_t cluster_part_pid(const struct cluster *c,
                       const char *folder,
                       const char *part,
                       bool *ret_ready)
{
    FILE *file = cluster_pid(c) == 0 ? NULL : fopen(textf("%s/%s.pid", folder, part), "re");
    char state[16] = "";
    int pid = 0;

    if (file != NULL) {
        pid = fscanf(file, "%d %15s", &pid, state) == 2 ? pid : 0;
        (void)fclose(file);
    }
    if (ret_ready != NULL) {
        *ret_ready = text_is(state, "ready");
    }
    return pid;
}

pid_t cluster_machine_pid(const struct cluster *c, unsigned number, bool *ret_ready)
{
    return cluster_part_pid(c, c->run_dir, textf("node-%u", number), ret_ready);
}

bool cluster_lock(const struct cluster *c)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = cluster_open_lock(c, O_RDWR | O_CREAT);

    return fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0; /* open until the process ends */
}

/* --- parts ------------------------------------------------------------------------------------ */

struct part *cluster_add(struct cluster *c, const char *name, const char *program, int after)
{
    struct part *p = &c->parts[c->n_parts++];
    char *path = NULL;

    *p = (struct part){.name = name, .after = after};
    if (asprintf(&path, "%s/%s", c->bin, program) < 0) {
        abort();
    }
    p->args[0] = path;
    return p;
}

void cluster_arg(struct part *p, const char *format, ...)
{
    size_t n = 0;
    char *text = NULL;
    va_list args;
    int len;

    va_start(args, format);
    len = vasprintf(&text, format, args);
    va_end(args);
    while (p->args[n] != NULL) {
        n++;
    }
    if (len < 0 || n == PART_ARGS_MAX) {
        abort(); /* there is room for ours and for FLAG_LIST_MAX of the user's */
    }
    p->args[n] = text;
}

bool cluster_embeds_store(const struct cluster *c)
{
    return c->saved.store_nodes == 1 && !extra_config_has(&c->extra_config, "store.");
}

static void cluster_peer_args(struct cluster *c,
                              struct part *p,
                              const struct kube_pki_store *pki,
                              unsigned port)
{
    const char *members = "";

    for (unsigned m = 0; m < c->options.store_nodes; m++) {
        members = textf("%s%setcd-%u=https://127.0.0.1:%u", members, m == 0 ? "" : ",", m + 1,
                        c->options.store_port + 2 * m + 1);
    }
    cluster_arg(p, "--listen-peer-urls=https://127.0.0.1:%u", port);
    cluster_arg(p, "--initial-advertise-peer-urls=https://127.0.0.1:%u", port);
    cluster_arg(p, "--initial-cluster=%s", members);
    cluster_arg(p, "--peer-client-cert-auth");
    cluster_arg(p, "--peer-trusted-ca-file=%s", pki->ca_cert);
    cluster_arg(p, "--peer-cert-file=%s", pki->server_cert);
    cluster_arg(p, "--peer-key-file=%s", pki->server_key);
}

/* A single one stands in for the embedded store, with its name and data. */
static void cluster_add_store(struct cluster *c, const struct kube_pki_store *pki, unsigned i)
{
    static const char *const names[CLUSTER_NODES_MAX] = {"etcd-1", "etcd-2", "etcd-3", "etcd-4",
                                                         "etcd-5"};
    struct part *p = cluster_add(c, names[i], "kvstored", -1);
    unsigned port = c->options.store_port + 2 * i;
    bool is_single = c->options.store_nodes == 1;

    cluster_arg(p, "--name=%s", is_single ? "keelson" : names[i]);
    cluster_arg(p, "--data-dir=%s/%s", c->dir, is_single ? "store" : names[i]);
    cluster_arg(p, "--listen-client-urls=https://127.0.0.1:%u", port);
    cluster_arg(p, "--advertise-client-urls=https://127.0.0.1:%u", port);
    cluster_arg(p, "--auto-compaction-mode=periodic");
    cluster_arg(p, "--auto-compaction-retention=4m30s");
    cluster_arg(p, "--client-cert-auth");
    cluster_arg(p, "--trusted-ca-file=%s", pki->ca_cert);
    cluster_arg(p, "--cert-file=%s", pki->server_cert);
    cluster_arg(p, "--key-file=%s", pki->server_key);
    if (is_single) {
        cluster_arg(p, "--listen-peer-urls=");
    } else {
        cluster_peer_args(c, p, pki, port + 1);
    }
    extra_config_append(&c->extra_config, "store", p);
}

enum { ENDPOINTS_MAX = 256 };

static void cluster_endpoints(const struct cluster *c, char ret_endpoints[ENDPOINTS_MAX])
{
    size_t len = 0;

    for (unsigned i = 0; i < c->options.store_nodes; i++) {
        len += (size_t)snprintf(ret_endpoints + len, ENDPOINTS_MAX - len, "%shttps://127.0.0.1:%u",
                                i == 0 ? "" : ",", c->options.store_port + 2 * i);
    }
}

/* What a shell needs for kubectl, etcdctl and kvctl. */
static int cluster_write_env(const struct cluster *c,
                             const struct kube_pki_store *pki,
                             struct kvs_error *error)
{
    char endpoints[ENDPOINTS_MAX];
    FILE *file = fopen(c->env, "we");

    if (file == NULL) {
        error->code = KVS_E_IO;
        (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", c->env, strerror(errno));
        return KVS_E_IO;
    }
    cluster_endpoints(c, endpoints);
    (void)fputs("export KUBECONFIG=", file);
    shell_write(file, c->kubeconfig);
    (void)fprintf(file,
                  "\nexport ETCDCTL_API=3 ETCDCTL_ENDPOINTS=%s\nexport ETCDCTL_CACERT=", endpoints);
    shell_write(file, pki->ca_cert);
    (void)fputs(" ETCDCTL_CERT=", file);
    shell_write(file, pki->client_cert);
    (void)fputs(" ETCDCTL_KEY=", file);
    shell_write(file, pki->client_key);
    (void)fputc('\n', file);
    return fclose(file) == 0 ? 0 : KVS_E_IO;
}

/* Where the scheduler and the controllers find the store, and the API server, if it has none
 * inside. */
static void cluster_store_args(struct cluster *c, struct part *p, const struct kube_pki_store *pki)
{
    char endpoints[ENDPOINTS_MAX];

    cluster_endpoints(c, endpoints);
    cluster_arg(p, "--store=%s", endpoints);
    cluster_arg(p, "--etcd-cafile=%s", pki->ca_cert);
    cluster_arg(p, "--etcd-certfile=%s", pki->client_cert);
    cluster_arg(p, "--etcd-keyfile=%s", pki->client_key);
}

static void cluster_add_apiserver(struct cluster *c, const struct kube_pki_store *pki)
{
    bool inside = cluster_embeds_store(c);
    struct part *p = cluster_add(c, "kube-apiserver", "kube-apiserver", inside ? -1 : 0);

    if (inside) {
        cluster_arg(p, "--store=embedded:%s/store", c->dir);
        cluster_arg(p, "--store-listen=https://127.0.0.1:%u", c->options.store_port);
    } else {
        cluster_store_args(c, p, pki);
    }
    cluster_arg(p, "--cert-dir=%s", c->pki_dir);
    if (c->options.machines > 0) {
        cluster_arg(p, "--bind-address=127.0.0.1,%s", c->fabric.host);
        cluster_arg(p, "--advertise-address=%s", c->fabric.host);
    } else {
        cluster_arg(p, "--bind-address=127.0.0.1");
    }
    cluster_arg(p, "--secure-port=%u", c->options.port);
    cluster_arg(p, "--scheduler-health-port=%u", c->options.port + 2);
    cluster_arg(p, "--controller-manager-health-port=%u", c->options.port + 3);
    cluster_arg(p, "--write-kubeconfig=%s", c->admin_config);
    cluster_arg(p, "--create-manifests=%s", c->addon_dir);
    extra_config_append(&c->extra_config, "apiserver", p);
}

/* The control plane's own node, where no containers run. It is simulated, too, but what it shows as
 * its pods does run. */
static void cluster_add_kubelet(struct cluster *c, int apiserver)
{
    struct part *p = cluster_add(c, "kubelet", "hollow-nodes", apiserver);

    cluster_arg(p, "--kubeconfig=%s", c->admin_config);
    cluster_arg(p, "--nodes=1");
    cluster_arg(p, "--name=%s", c->options.name);
    cluster_arg(p, "--node-ip=172.18.0.1"); /* the others follow */
    cluster_arg(p, "--labels=node-role.kubernetes.io/control-plane=");
    cluster_arg(p, "--static-pods=%s", c->manifest_dir);
    cluster_arg(p, "--control=unix://%s/kubelet.sock", c->run_dir); /* for `keelson status` */
}

/* Health and metrics; several clusters may run on a machine, so not on the usual ports. */
static void cluster_serving_args(struct cluster *c, struct part *p, unsigned port)
{
    cluster_arg(p, "--secure-port=%u", port);
    cluster_arg(p, "--client-ca-file=%s/ca.crt", c->pki_dir);
}

static bool variable_is_set(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && *value != '\0';
}

/* There is one of each, and renewing its lease would write to disk every two seconds. */
static void cluster_election_args(struct cluster *c, struct part *p, const char *variable)
{
    if (c->options.store_nodes == 1 && !variable_is_set(variable)) {
        cluster_arg(p, "--leader-elect=false");
    }
}

static void cluster_add_parts(struct cluster *c, const struct kube_pki_store *pki)
{
    struct part *p;
    int apiserver;

    for (unsigned i = 0; !cluster_embeds_store(c) && i < c->options.store_nodes; i++) {
        cluster_add_store(c, pki, i);
    }
    apiserver = (int)c->n_parts;
    cluster_add_apiserver(c, pki);
    p = cluster_add(c, "kube-controller-manager", "kube-controller-manager", apiserver);
    cluster_store_args(c, p, pki);
    cluster_arg(p, "--kubeconfig=%s/controller-manager.conf", c->pki_dir);
    cluster_arg(p, "--root-ca-file=%s/ca.crt", c->pki_dir);
    cluster_arg(p, "--cluster-signing-cert-file=%s/ca.crt", c->pki_dir);
    cluster_arg(p, "--cluster-signing-key-file=%s/ca.key", c->pki_dir);
    cluster_serving_args(c, p, c->options.port + 3);
    cluster_election_args(c, p, "KEELSON_CONTROLLER_MANAGER_LEADER_ELECT");
    if (c->options.machines > 0) {
        cluster_arg(p, "--allocate-node-cidrs");
        cluster_arg(p, "--cluster-cidr=%s", c->fabric.pods);
    }
    if (c->options.machines > 0 &&
        !variable_is_set("KEELSON_CONTROLLER_MANAGER_LOAD_BALANCER_NODE_ADDRESSES")) {
        cluster_arg(p, "--load-balancer-node-addresses"); /* address ranges override it */
    }
    extra_config_append(&c->extra_config, "controller-manager", p);
    p = cluster_add(c, "kube-scheduler", "kube-scheduler", apiserver);
    cluster_store_args(c, p, pki);
    cluster_arg(p, "--kubeconfig=%s/scheduler.conf", c->pki_dir);
    cluster_serving_args(c, p, c->options.port + 2);
    cluster_election_args(c, p, "KEELSON_SCHEDULER_LEADER_ELECT");
    extra_config_append(&c->extra_config, "scheduler", p);
    if (c->options.machines == 0) {
        cluster_add_kubelet(c, apiserver);
    }
    if (c->options.hollow == 0) {
        return;
    }
    p = cluster_add(c, "hollow-nodes", "hollow-nodes", apiserver);
    cluster_arg(p, "--kubeconfig=%s", c->admin_config);
    cluster_arg(p, "--nodes=%u", c->options.hollow);
    cluster_arg(p, "--control=127.0.0.1:%u", c->options.port + 1);
    cluster_arg(p, "--control-token-file=%s/hollow-nodes.token", c->run_dir);
}

static int cluster_make_dir(const char *dir, struct kvs_error *error)
{
    if (mkdir(dir, 0700) == 0 || errno == EEXIST) {
        return 0;
    }
    error->code = KVS_E_IO;
    (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", dir, strerror(errno));
    return KVS_E_IO;
}

/* Saves what a start has settled. Flags and ports follow when the start has succeeded. */
static int cluster_save_options(struct cluster *c, struct kvs_error *error)
{
    c->saved.store_nodes = c->options.store_nodes;
    c->saved.port = c->options.port;
    c->saved.store_port = c->options.store_port;
    if (c->options.name != c->saved.name) {
        (void)snprintf(c->saved.name, sizeof c->saved.name, "%s", c->options.name);
    }
    return cluster_save(c, error);
}

static int cluster_open_network(struct cluster *c, struct kvs_error *error)
{
    int err;

    c->fabric = c->saved.fabric;
    err = fabric_open(&c->fabric, c->dir, error);
    if (err != 0) {
        return err;
    }
    c->saved.fabric = c->fabric;
    return cluster_save(c, error);
}

int cluster_prepare(struct cluster *c, struct kvs_error *error)
{
    const char *const dirs[] = {c->log_dir, c->run_dir, c->pki_dir, c->manifest_dir, c->addon_dir};
    struct kube_pki_store pki;
    int err = cluster_exists(c) ? 0 : cluster_claim(c, error);

    if (err == 0) {
        err = cluster_make_dir(c->dir, error);
    }
    if (err == 0) {
        err = cluster_save_options(c, error);
    }
    for (size_t i = 0; err == 0 && i < sizeof dirs / sizeof dirs[0]; i++) {
        err = cluster_make_dir(dirs[i], error);
    }
    if (err == 0) {
        err = kube_pki_ensure_store(c->pki_dir, &pki, error);
    }
    if (err == 0) {
        err = cluster_write_env(c, &pki, error);
    }
    if (err == 0 && c->options.machines > 0) {
        err = cluster_open_network(c, error);
    }
    if (err == 0) {
        cluster_add_parts(c, &pki);
        err = cluster_write_manifests(c, error);
    }
    if (err == 0 && c->options.machines > 0) {
        ports_add_parts(c);
        err = cluster_add_machines(c, error);
    }
    if (err == 0) {
        err = cluster_write_addons(c, error);
    }
    return err;
}

void cluster_release(const struct cluster *c)
{
    if (c->saved.machines > 0 && geteuid() == 0) {
        cluster_clean_machines(c, 0);
        fabric_close(c->dir);
    }
}
