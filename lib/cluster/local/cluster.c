#include "cluster/local/cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "cluster/local/cgroups.h"
#include "cluster/local/encryption.h"
#include "cluster/local/extra_config.h"
#include "cluster/local/ports.h"
#include "cluster/local/roster.h"
#include "cluster/local/variables.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "cluster/script/random.h"
#include "cluster/script/scratch.h"
#include "cluster/script/shell.h"
#include "kube/access/pki/pki.h"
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
    const char *dir = c->options.dir != NULL ? c->options.dir : getenv("KEELSON_HOME");
    char cwd[PATH_MAX];

    if (c->options.dir != NULL && c->options.cluster != NULL) {
        return fail("--dir and --cluster exclude each other");
    }
    if (c->options.cluster != NULL || dir == NULL || *dir == '\0') {
        dir = roster_dir_of(c->options.cluster != NULL ? c->options.cluster : "default");
    } else if (*dir != '/') {
        if (getcwd(cwd, sizeof cwd) == NULL) {
            return fail("cannot find the current directory: %s", strerror(errno));
        }
        dir = textf("%s/%s", cwd, dir);
    }
    if (dir == NULL) {
        return false;
    }
    if (strstr(textf("%s/", dir), "/../") != NULL) {
        dir =
            files_resolve(dir); /* the cluster may outlive the directory that it is reached from */
    }
    if (strlen(dir) > CLUSTER_DIR_MAX || strchr(dir, '\n') != NULL) {
        return fail("the directory's path %s; choose another one with --dir",
                    strlen(dir) > CLUSTER_DIR_MAX
                        ? textf("is too long (at most %d bytes)", CLUSTER_DIR_MAX)
                        : "has a line break");
    }
    (void)path_format(c->dir, sizeof c->dir, "%s", dir);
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
    if (capable_runtime(c->bin) != NULL &&
        !view_starts_with(view_str(getenv("PATH")), textf("%s:", capable_runtime(c->bin)))) {
        (void)setenv("PATH", textf("%s:%s", capable_runtime(c->bin), getenv("PATH")), 1);
    }
    return true;
}

bool cluster_find(struct cluster *c, const struct cluster_options *options)
{
    *c = (struct cluster){.options = *options, .fabric_claim = -1, .record = -1};
    if (!cluster_find_dir(c) || !cluster_find_programs(c)) {
        return false;
    }
    (void)path_format(c->log_dir, sizeof c->log_dir, "%s/logs", c->dir);
    (void)path_format(c->run_dir, sizeof c->run_dir, "%s/run", c->dir);
    (void)path_format(c->pki_dir, sizeof c->pki_dir, "%s/pki", c->dir);
    (void)path_format(c->manifest_dir, sizeof c->manifest_dir, "%s/manifests", c->dir);
    (void)path_format(c->addon_dir, sizeof c->addon_dir, "%s/addons", c->dir);
    (void)path_format(c->admin_config, sizeof c->admin_config, "%s/admin.conf", c->pki_dir);
    (void)path_format(c->kubeconfig, sizeof c->kubeconfig, "%s/kubeconfig", c->dir);
    (void)path_format(c->env, sizeof c->env, "%s/env", c->dir);
    cluster_load(c);
    c->extra_config = c->saved.extra_config;
    return true;
}

/* --- the lock --------------------------------------------------------------------------------- */

static int cluster_open_lock(const char *dir, int flags)
{
    char path[CLUSTER_PATH_MAX];

    (void)path_format(path, sizeof path, "%s/run/lock", dir);
    return open(path, flags | O_CLOEXEC, 0600);
}

pid_t cluster_pid_in(const char *dir)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = cluster_open_lock(dir, O_RDWR);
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

pid_t cluster_pid(const struct cluster *c)
{
    return cluster_exists(c) ? cluster_pid_in(c->dir) : 0;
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

int cluster_lock(const struct cluster *c)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = cluster_open_lock(c->dir, O_RDWR | O_CREAT);

    if (fd >= 0 && fcntl(fd, F_SETLK, &lock) != 0) {
        (void)close(fd);
        return -1;
    }
    if (fd >= 0) {
        (void)futimens(fd, NULL);
    }
    return fd;
}

int64_t cluster_started_s(const struct cluster *c)
{
    struct stat lock;

    return stat(textf("%s/lock", c->run_dir), &lock) == 0 && lock.st_mtime <= time(NULL)
               ? lock.st_mtime
               : 0;
}

bool cluster_is_gone(const struct cluster *c, int lock)
{
    char path[CLUSTER_PATH_MAX];
    struct stat held;
    struct stat there;

    (void)path_format(path, sizeof path, "%s/lock", c->run_dir);
    if (stat(path, &there) != 0) {
        return errno == ENOENT || errno == ENOTDIR;
    }
    return fstat(lock, &held) == 0 && held.st_ino != there.st_ino;
}

/* --- parts ------------------------------------------------------------------------------------ */

struct part *cluster_add(struct cluster *c, const char *name, const char *program, int after)
{
    struct part *p = &c->parts[c->n_parts++];

    *p = (struct part){.name = name, .after = after};
    cluster_arg(p, "%s/%s", c->bin, program);
    return p;
}

void cluster_arg(struct part *p, const char *format, ...)
{
    size_t n = 0;
    va_list args;

    while (p->args[n] != NULL) {
        n++;
    }
    kvs_assert(n < PART_ARGS_MAX); /* there is room for ours and for FLAG_LIST_MAX of the user's */
    va_start(args, format);
    p->args[n] = (char *)text_vprintf(format, args);
    va_end(args);
}

void cluster_planned_args(struct part *p, const struct plan_process *process)
{
    JSON_EACH(arg, process->args) {
        cluster_arg(p, "%s", json_str(arg, ""));
    }
}

struct plan_settings cluster_common_settings(const struct cluster *c)
{
    const char *domain = json_str(c->saved.config, "clusterDomain");
    struct plan_settings s = {.is_local = true,
                              .pod_cidr = c->saved.fabric.pods,
                              .service_cidr = fabric_services(c->saved.config),
                              .domain = *domain != '\0' ? domain : PLAN_DOMAIN,
                              .flags = extra_config_flags(&c->extra_config),
                              .local = {.dir = c->dir, .bin = c->bin}};

    cluster_addon_settings(c, &s);
    return s;
}

struct plan_settings cluster_plan_settings(const struct cluster *c)
{
    struct plan_settings s = cluster_common_settings(c);

    s.is_server = true;
    s.name = c->saved.name;
    s.address = c->saved.fabric.host;
    s.local.port = c->saved.port;
    s.local.store_port = c->saved.store_port;
    s.local.store_nodes = c->saved.store_nodes;
    s.local.has_containers = c->saved.machines > 0;
    s.local.variables = variables_names();
    s.local.bind_address = c->is_rootless ? "" : json_str(c->saved.config, "bindAddress");
    s.local.tls_sans = json_find(c->saved.config, "tlsSANs");
    return s;
}

bool cluster_embeds_store(const struct cluster *c)
{
    const struct plan_settings settings = cluster_plan_settings(c);

    return cluster_exists(c) && plan_count(&settings, COMPONENT_STORE) == 0;
}

int cluster_write_files(const char *prefix, yyjson_mut_val *files, struct kvs_error *error)
{
    JSON_EACH_KEY(name, files) {
        struct kvs_view text = kube_json_str(yyjson_mut_obj_iter_get_val(name));

        if (files_put(textf("%s%s", prefix, json_str(name, "")), text, 0644, error) != 0) {
            return KVS_E_IO;
        }
    }
    return 0;
}

/* What a shell needs for kubectl, etcdctl and kvctl. */
static int cluster_write_env(const struct cluster *c,
                             const struct kube_pki_store *pki,
                             struct kvs_error *error)
{
    const struct plan_settings settings = cluster_plan_settings(c);
    FILE *file = fopen(c->env, "we");

    if (file == NULL) {
        return error_errno(error, c->env);
    }
    (void)fputs("export KUBECONFIG=", file);
    shell_write(file, c->kubeconfig);
    (void)fprintf(file, "\nexport ETCDCTL_API=3 ETCDCTL_ENDPOINTS=%s\nexport ETCDCTL_CACERT=",
                  plan_store_urls(&settings));
    shell_write(file, pki->ca_cert);
    (void)fputs(" ETCDCTL_CERT=", file);
    shell_write(file, pki->client_cert);
    (void)fputs(" ETCDCTL_KEY=", file);
    shell_write(file, pki->client_key);
    (void)fputc('\n', file);
    return fclose(file) == 0 ? 0 : KVS_E_IO;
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
    cluster_arg(p, "--control=unix://" CLUSTER_SOCKETS "/kubelet.sock"); /* for `keelson status` */
}

/* The API server waits for the first store, and the others wait for the API server. */
static void cluster_add_parts(struct cluster *c, const struct plan *plan)
{
    int apiserver = (int)(plan_find(plan, COMPONENT_APISERVER) - plan->processes);
    struct part *p;

    for (int i = 0; i < (int)plan->n_processes; i++) {
        const struct plan_process *process = &plan->processes[i];

        p = cluster_add(c, process->name, components[process->id].program, -1);
        if (i > 0 && i >= apiserver) {
            p->after = i == apiserver ? 0 : apiserver;
        }
        cluster_planned_args(p, process);
    }
    cluster_add_addons(c, apiserver);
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

static int cluster_follow_plan(struct cluster *c, struct kvs_error *error)
{
    struct plan_settings settings = cluster_plan_settings(c);
    struct plan plan;
    int err;

    settings.encryption_keys = jsonf("[%s]", json_text(keys_new_encryption()));
    plan = plan_make(&settings);
    cluster_add_parts(c, &plan);
    err = encryption_write_once(&settings, plan.files, error);
    if (err == 0) {
        err = cluster_write_files("", plan.files, error);
    }
    return err != 0 ? err : cluster_write_files(textf("%s/", c->addon_dir), plan.addons, error);
}

static int make_private_dir(const char *dir, struct kvs_error *error)
{
    if (mkdir(dir, 0700) == 0 || errno == EEXIST) {
        return 0;
    }
    return error_errno(error, dir);
}

int cluster_make_dir(const struct cluster *c, struct kvs_error *error)
{
    errno = file_make_dirs(files_parent(c->dir), roster_name_of(c->dir) != NULL ? 0700 : 0755);
    return errno == 0 ? make_private_dir(c->dir, error) : error_errno(error, c->dir);
}

/* Saves what a start has settled. Flags and ports follow when the start has succeeded. */
static int cluster_save_options(struct cluster *c, struct kvs_error *error)
{
    c->saved.can_pause = true;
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
    c->cgroup_id = cgroups_id(c->dir);
    roster_note(c);
    err = fabric_open(&c->fabric, c->dir, c->saved.config, &c->fabric_claim, error);
    if (err != 0) {
        return err;
    }
    c->saved.fabric = c->fabric;
    return cluster_save(c, error);
}

/* The API server would make an RSA key, which every cloud's identity federation accepts, but which
 * takes a third of a start's CPU time. Without containers, no pod has a token to federate. */
static int cluster_make_token_key(const struct cluster *c, struct kvs_error *error)
{
    const char *key = textf("%s/sa.key", c->pki_dir);
    const char *public_key = textf("%s/sa.pub", c->pki_dir);

    return c->options.machines > 0 || files_exists(key) || files_exists(public_key)
               ? 0
               : kube_pki_ensure_ec_key(key, public_key, error);
}

int cluster_prepare(struct cluster *c, struct kvs_error *error)
{
    const char *const dirs[] = {c->log_dir, c->run_dir, c->pki_dir, c->manifest_dir, c->addon_dir};
    struct kube_pki_store pki;
    int err = cluster_exists(c) ? 0 : cluster_claim(c, error);

    if (err == 0) {
        err = cluster_make_dir(c, error);
    }
    if (err == 0) {
        err = cluster_save_options(c, error);
    }
    for (size_t i = 0; err == 0 && i < sizeof dirs / sizeof dirs[0]; i++) {
        err = make_private_dir(dirs[i], error);
    }
    if (err == 0) {
        err = kube_pki_ensure_store(c->pki_dir, &pki, error);
    }
    if (err == 0) {
        err = cluster_write_env(c, &pki, error);
    }
    if (err == 0) {
        err = cluster_make_token_key(c, error);
    }
    if (err == 0 && c->options.machines > 0) {
        err = cluster_open_network(c, error);
    }
    if (err == 0) {
        err = cluster_follow_plan(c, error);
    }
    if (err == 0 && c->options.machines > 0) {
        ports_add_parts(c);
        err = cluster_add_machines(c, error);
    }
    return err;
}

void cluster_release(const struct cluster *c)
{
    if (c->fabric_claim >= 0) {
        (void)cgroups_remove(c->cgroup_id, 0, 0); /* the record still names what remains */
        (void)fabric_close(&c->fabric);
    }
}
