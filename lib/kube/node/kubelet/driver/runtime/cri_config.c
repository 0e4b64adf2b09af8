/* Builds the CRI configuration of sandboxes and containers: DNS, command, environment, resources
 * and mounts. */
#include "base/error.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/path.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/resources/cgroup.h"
#include "kube/node/kubelet/pod/environment.h"
#include "kube/node/kubelet/pod/host_files.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/node/kubelet/pod/resolver.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/cpus/cpus.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/memory/memory.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/runtime/shims.h"
#include "kube/node/kubelet/driver/runtime/user_namespace.h"
#include "kube/node/kubelet/driver/volumes/env_source.h"
#include "kube/node/kubelet/driver/dra/dra.h"

enum { RESOLV_CONF_MAX = 64 * 1024 };

static int copy_error(int err, struct buf *why, struct kvs_error *error)
{
    if (err != 0 && why->len > 0) {
        error_set(error, err, "%.*s", (int)why->len, (const char *)why->data);
    }
    return err;
}

static const char *copy(struct arena *arena, struct kvs_view text)
{
    return arena_strndup(arena, text.len > 0 ? text.data : "", text.len);
}

struct kubelet_pod config_downward_pod(const struct pod *p, struct kvs_view addresses[4])
{
    const struct kubelet *k = p->kubelet;

    addresses[0] = view_str(k->node.machine.address);
    addresses[1] = view_str(k->node.machine.second_address);
    addresses[2] = p->worker->host_network ? addresses[0] : view_str(cri_text(p->worker->ip));
    addresses[3] =
        p->worker->host_network ? addresses[1] : view_str(cri_text(p->worker->second_ip));
    return (struct kubelet_pod){.pod = pod_object(p),
                                .allocatable = yyjson_mut_doc_get_root(k->node.allocatable),
                                .pod_ips = &addresses[2],
                                .n_pod_ips = addresses[3].len > 0 ? 2 : addresses[2].len > 0,
                                .host_ips = &addresses[0],
                                .n_host_ips = addresses[1].len > 0 ? 2 : 1};
}

/* --- sandboxes -------------------------------------------------------------------------------- */

int config_cgroup_path(const struct pod *p, struct arena *arena, const char **ret_path)
{
    const struct kubelet_settings *s = &p->kubelet->settings;
    enum kubelet_cgroup_driver driver =
        view_equal_str(view_str(s->cgroup_driver), "systemd") ? KUBELET_SYSTEMD : KUBELET_CGROUPFS;
    struct kvs_view path;
    int err =
        kubelet_cgroup_path(driver, view_str(s->cgroup_root[0] != '\0' ? s->cgroup_root : "/"),
                            kubelet_qos(pod_object(p)), view_str(p->worker->uid), arena, &path);

    if (err == 0) {
        *ret_path = path.data;
    }
    return err;
}

static const char **
take_texts(struct arena *arena, const struct kvs_view *from, size_t n, size_t *ret_n)
{
    const char **items = arena_calloc(arena, n, sizeof *items);

    for (size_t i = 0; i < n; i++) {
        items[i] = copy(arena, from[i]);
    }
    *ret_n = n;
    return items;
}

static void take_dns(struct arena *arena, const struct kubelet_resolver *r, Cri__DNSConfig *to)
{
    to->servers = take_texts(arena, r->servers.items, r->servers.n, &to->n_servers);
    to->searches = take_texts(arena, r->searches.items, r->searches.n, &to->n_searches);
    to->options = take_texts(arena, r->options.items, r->options.n, &to->n_options);
}

/* The node's resolv.conf may have changed since the last pod. */
static int
config_dns(struct pod *p, struct arena *arena, Cri__DNSConfig *to, struct kvs_error *error)
{
    const struct kubelet_settings *s = &p->kubelet->settings;
    struct kvs_view address = view_str(p->kubelet->node.machine.address);
    struct kvs_view servers[KUBELET_SERVERS_MAX + 1]; /* one extra, to detect too many */
    struct kubelet_resolver_settings settings = {.cluster_dns = servers,
                                                 .cluster_domain = view_str(s->cluster_domain),
                                                 .node_ips = &address,
                                                 .n_node_ips = 1};
    const char *list = s->cluster_dns;
    struct kubelet_resolver resolver;
    BUF(host);
    BUF(why);
    int err;

    while (settings.n_cluster_dns < ARRAY_LEN(servers) &&
           view_next_item(&list, &servers[settings.n_cluster_dns])) {
        settings.n_cluster_dns++;
    }
    (void)folder_read(s->resolv_conf, RESOLV_CONF_MAX, &host);
    settings.resolv_conf = host.len > 0 ? buf_view(&host) : view_str("");
    err =
        copy_error(kubelet_resolver(pod_object(p), &settings, arena, &resolver, &why), &why, error);
    if (err == 0) {
        for (const struct kubelet_warning *w = resolver.warnings.first; w != NULL; w = w->next) {
            const char *message = arena_strndup(arena, w->message.data, w->message.len);

            pod_event(p, KUBELET_WHOLE_POD, true, w->reason, message);
        }
        take_dns(arena, &resolver, to);
    }
    return err;
}

/* "" for a pod on the host network, which uses the node's host name. */
static int config_hostname(const struct pod *p,
                           struct arena *arena,
                           const char **ret_hostname,
                           struct kvs_error *error)
{
    struct kvs_view domain = view_str(p->kubelet->settings.cluster_domain);
    struct kubelet_hostname hostname = {.kernel = view_str("")};
    BUF(why);
    int err = 0;

    if (!p->worker->host_network) {
        err = copy_error(kubelet_hostname(pod_object(p), domain, arena, &hostname, &why), &why,
                         error);
    }
    if (err == 0) {
        *ret_hostname = arena_strndup(arena, hostname.kernel.data, hostname.kernel.len);
    }
    return err;
}

int config_runtime_handler(struct pod *p, const char **ret_handler, struct kvs_error *error)
{
    struct kvs_view name =
        kube_json_get_str(kube_json_get(pod_object(p), "spec"), "runtimeClassName");
    yyjson_mut_val *class = NULL;
    BUF(why);
    int err = 0;

    if (name.len > 0) {
        err = references_object(p, REFERENCE_RUNTIME_CLASS, name, &class, &why);
    }
    if (name.len > 0 && err == 0 && class == NULL) {
        buf_printf(&why, "runtimeclass.node.k8s.io \"%s\" not found", (const char *)name.data);
        err = KVS_E_UNAVAILABLE;
    }
    if (err == 0 && user_namespace_is_wanted(p) &&
        !support_has_user_namespaces(&p->kubelet->runtime.support,
                                     cri_text(kube_json_get_str(class, "handler").data))) {
        buf_append_str(
            &why, "can't set `spec.hostUsers: false`, runtime does not support user namespaces");
        err = KVS_E_UNSUPPORTED;
    }
    if (copy_error(err, &why, error) == 0) {
        *ret_handler = cri_text(kube_json_get_str(class, "handler").data);
        p->worker->recursive_mounts =
            support_has_recursive_mounts(&p->kubelet->runtime.support, *ret_handler);
    }
    return err;
}

static int config_confinement(const struct pod *p,
                              struct arena *arena,
                              struct cri_confinement *ret,
                              struct kvs_error *error)
{
    const struct kubelet *k = p->kubelet;

    *ret = (struct cri_confinement){.root_dir = k->options.root_dir,
                                    .seccomp_default = k->settings.seccomp_default,
                                    .apparmor = support_has_apparmor(),
                                    .strict_groups = k->runtime.support.strict_groups,
                                    .recursive_mounts = p->worker->recursive_mounts};
    ret->volume_groups = volumes_groups(p, arena, &ret->n_volume_groups);
    return user_namespace_of(p, arena, &ret->users, error);
}

int config_sandbox(struct pod *p,
                   unsigned attempt,
                   struct arena *arena,
                   Cri__PodSandboxConfig **ret,
                   struct kvs_error *error)
{
    struct cri_pod pod = {
        .pod = pod_object(p), .log_root = p->kubelet->options.log_dir, .attempt = attempt};
    Cri__DNSConfig *dns = arena_calloc(arena, 1, sizeof *dns);
    int err = config_dns(p, arena, dns, error);

    pod.dns = dns;
    if (err == 0) {
        err = config_confinement(p, arena, &pod.node, error);
    }
    if (err == 0) {
        err = config_hostname(p, arena, &pod.hostname, error);
    }
    if (err == 0) {
        err = config_cgroup_path(p, arena, &pod.cgroup_parent);
    }
    if (err == 0) {
        err = cri_sandbox_config(&pod, arena, ret, error);
    }
    if (err == 0) {
        shims_annotate(p, arena, *ret);
    }
    return err != 0 ? err : folder_make_all((*ret)->log_directory, error);
}

/* --- containers ------------------------------------------------------------------------------- */

static int take_environment(struct arena *arena,
                            const struct kubelet_variables *variables,
                            Cri__ContainerConfig *to,
                            struct buf *why)
{
    to->envs = pbc_list(arena, variables->n, sizeof **to->envs);
    for (size_t i = 0; i < variables->n; i++) {
        Cri__KeyValue *pair = to->envs[to->n_envs++];

        pair->key = copy(arena, variables->items[i].name);
        pair->value = copy(arena, variables->items[i].value);
        if (kubelet_has_nul(variables->items[i].value)) {
            buf_printf(why, "the environment variable %s contains a NUL byte", pair->key);
            return KVS_E_INVALID;
        }
    }
    return 0;
}

static int take_words(yyjson_mut_val *container,
                      const char *which,
                      const struct kubelet_variables *variables,
                      struct arena *arena,
                      const char ***ret_items,
                      size_t *ret_n,
                      struct buf *why)
{
    struct kubelet_words words = {0};
    int err = kubelet_words(container, which, variables, arena, &words, why);

    if (err != 0) {
        return err;
    }
    *ret_items = take_texts(arena, words.items, words.n, ret_n);
    return 0;
}

static int config_process(struct pod *p,
                          yyjson_mut_val *container,
                          struct arena *arena,
                          Cri__ContainerConfig *to,
                          struct kubelet_environment *ret_environment,
                          struct buf *why)
{
    struct kvs_view addresses[4];
    struct kubelet_pod pod = config_downward_pod(p, addresses);
    struct kubelet_environment_needs needs = {.pod = &pod,
                                              .container = container,
                                              .objects = references_lookup(p),
                                              .read_file = env_source_read};
    const struct kubelet_variables *variables = &ret_environment->variables;
    yyjson_mut_val **services;
    int err;

    services = services_of(p->kubelet, arena, &needs.n_services);
    needs.services = services;
    err = kubelet_environment(&needs, arena, ret_environment, why);
    if (err == 0) {
        err = devices_add_variables(p, to->metadata->name, &ret_environment->variables);
    }
    if (err == 0) {
        err = take_environment(arena, variables, to, why);
    }
    if (err == 0) {
        err = take_words(container, "command", variables, arena, &to->command, &to->n_command, why);
    }
    return err != 0 ? err
                    : take_words(container, "args", variables, arena, &to->args, &to->n_args, why);
}

struct kubelet_machine config_machine(const struct kubelet *k)
{
    const struct kubelet_settings *s = &k->settings;
    struct kubelet_machine machine = {.memory_bytes = k->node.machine.memory_bytes,
                                      .swap_bytes =
                                          s->limited_swap ? k->node.machine.swap_bytes : 0,
                                      .no_cpu_quota = !s->cpu_quota,
                                      .cpu_period_us = (int64_t)s->cpu_period_ms * 1000,
                                      .pids_max = s->pids_max,
                                      .memory_policy = k->cgroups.memory_policy};

    for (size_t i = 0; k->cgroups.limits_pages && i < k->node.machine.n_pools; i++) {
        machine.page_sizes[machine.n_page_sizes++] = k->node.machine.pools[i].page_bytes;
    }
    return machine;
}

struct kubelet_resources config_pod_resources(const struct pod *p, struct arena *arena)
{
    struct kubelet_machine machine = config_machine(p->kubelet);

    machine.no_cpu_quota = machine.no_cpu_quota || cpus_lift_quota(p);
    return kubelet_pod_resources(&machine, pod_object(p), arena);
}

static void config_pages(const struct kubelet_machine *machine,
                         const struct kubelet_resources *r,
                         struct arena *arena,
                         Cri__LinuxContainerResources *to)
{
    enum { SIZE_BYTES = 24 };

    to->hugepage_limits = pbc_list(arena, machine->n_page_sizes, sizeof **to->hugepage_limits);
    for (size_t i = 0; i < machine->n_page_sizes; i++) {
        char *size = arena_alloc(arena, SIZE_BYTES);

        kubelet_page_size_print(machine->page_sizes[i], size, SIZE_BYTES);
        *to->hugepage_limits[to->n_hugepage_limits++] =
            (Cri__HugepageLimit){.page_size = size, .limit = (uint64_t)r->page_bytes[i]};
    }
}

/* Leaves room in `unified` for config_swap and config_oom_group. */
static void config_memory_qos(const struct kubelet_resources *r,
                              struct arena *arena,
                              Cri__LinuxContainerResources *to)
{
    const struct kubelet_resources only = {.memory_qos = r->memory_qos};
    struct kubelet_cgroup_file files[KUBELET_CGROUP_FILES_MAX];

    to->n_unified = kubelet_cgroup_files(&(struct kubelet_machine){0}, &only, 2, files);
    to->unified = pbc_list(arena, to->n_unified + 2, sizeof **to->unified);
    for (size_t i = 0; i < to->n_unified; i++) {
        *to->unified[i] = (Cri__KeyValue){.key = copy(arena, view_str(files[i].name)),
                                          .value = copy(arena, view_str(files[i].value))};
    }
}

/* Cgroup v1 limits only the sum of memory and swap. */
static void config_swap(const char *pod_cgroup,
                        int64_t bytes,
                        struct arena *arena,
                        Cri__LinuxContainerResources *to)
{
    int version = cgroup_tree_swap_version(pod_cgroup);

    if (version != 2) {
        to->memory_swap_limit_in_bytes = version == 1 ? to->memory_limit_in_bytes : 0;
        return;
    }
    *to->unified[to->n_unified++] = (Cri__KeyValue){
        .key = "memory.swap.max", .value = arena_printf(arena, "%" PRId64, bytes).data};
}

/* The kernel then kills all processes of a container that runs out of memory, and not just one. */
static void config_oom_group(const struct kubelet *k, Cri__LinuxContainerResources *to)
{
    if (!k->settings.single_process_oom_kill && cgroup_tree_has_unified_memory()) {
        *to->unified[to->n_unified++] = (Cri__KeyValue){.key = "memory.oom.group", .value = "1"};
    }
}

int config_resources(const struct pod *p,
                     int at,
                     struct arena *arena,
                     Cri__LinuxContainerResources *to)
{
    yyjson_mut_val *container = pod_container(p, at);
    const struct kubelet_machine machine = config_machine(p->kubelet);
    struct kubelet_resources r = kubelet_container_resources(&machine, pod_object(p), container);
    const char *parent = "";
    int err;

    *to = (Cri__LinuxContainerResources){.cpu_period = r.cpu_period_us,
                                         .cpu_quota = r.cpu_quota_us,
                                         .cpu_shares = r.cpu_shares,
                                         .memory_limit_in_bytes = r.memory_bytes,
                                         .oom_score_adj = r.oom_score_adj};
    config_pages(&machine, &r, arena, to);
    config_memory_qos(&r, arena, to);
    err = config_cgroup_path(p, arena, &parent);
    if (err != 0) {
        return err;
    }
    config_swap(parent, kubelet_container_swap(&machine, pod_object(p), container), arena, to);
    config_oom_group(p->kubelet, to);
    cpus_configure(p, p->worker->containers[at].name, arena, to);
    to->cpuset_mems = memory_cpuset(p, p->worker->containers[at].name, arena);
    return 0;
}

/* The counts of thermal interrupts betray what other containers compute. */
static void mask_thermal(struct arena *arena, Cri__LinuxContainerSecurityContext *to)
{
    static const char folder[] = "/sys/devices/system/cpu";
    struct listing cpus;
    const char **all;

    if (to->n_masked_paths == 0) {
        return;
    }
    (void)listing_read(&cpus, folder, "cpu");
    all = arena_calloc(arena, to->n_masked_paths + cpus.n, sizeof *all);
    for (size_t i = 0; i < to->n_masked_paths; i++) {
        all[i] = to->masked_paths[i];
    }
    for (size_t i = 0; i < cpus.n; i++) {
        const char *path =
            arena_printf(arena, "%s/%s/thermal_throttle", folder, cpus.entries[i].name).data;

        if (access(path, F_OK) == 0) {
            all[to->n_masked_paths++] = path;
        }
    }
    to->masked_paths = all;
    listing_fini(&cpus);
}

/* An ephemeral container shares the process namespace of its target. */
static int find_target(const struct pod *p,
                       yyjson_mut_val *container,
                       const char **ret_id,
                       struct kvs_error *error)
{
    struct kvs_view name = kube_json_get_str(container, "targetContainerName");

    for (size_t i = 0; name.len > 0 && i < p->worker->n_containers; i++) {
        const struct kubelet_container *c = &p->worker->containers[i];

        if (view_equal_str(name, c->name) && c->state == KUBELET_RUNNING && c->run.id != NULL) {
            *ret_id = c->run.id;
            return 0;
        }
    }
    if (name.len > 0) {
        return error_set(error, KVS_E_INVALID, "unable to find target container %.63s",
                         (const char *)name.data);
    }
    return 0;
}

/* Kubernetes runs such a container, and many charts set these options for all nodes. */
static void warn_of_selinux(struct pod *p, int at, const Cri__SELinuxOption *o)
{
    if (o != NULL &&
        (o->user[0] != '\0' || o->role[0] != '\0' || o->type[0] != '\0' || o->level[0] != '\0') &&
        !support_has_selinux()) {
        pod_event(p, at, true, "SELinuxNotEnabled",
                  "seLinuxOptions have no effect: SELinux is not enabled on the node");
    }
}

/* Runtimes write a container's configuration as JSON, which has no form for other bytes. Kubernetes
 * starts such a container too, and envFrom often brings along a binary key that it does not use. */
static void warn_of_binary_values(struct pod *p, int at, const struct kubelet_variables *variables)
{
    char text[400];

    for (size_t i = 0; i < variables->n; i++) {
        if (!utf8_is_valid(variables->items[i].value)) {
            (void)snprintf(text, sizeof text,
                           "The value of the environment variable %.*s is not valid UTF-8, so the "
                           "container runtime cannot pass it on unchanged. Mount it as a file, or "
                           "store it in base64.",
                           PRINT_VIEW(variables->items[i].name));
            pod_event(p, at, true, "InvalidEnvironmentVariableValue", text);
        }
    }
}

/* Of the runtimes, only containerd creates this directory itself. */
static int make_log_folder(const Cri__CreateContainerRequest *request, struct kvs_error *error)
{
    char path[PATH_BYTES];

    if (!path_format(path, sizeof path, "%s/%s", request->sandbox_config->log_directory,
                     request->config->metadata->name)) {
        return folder_fail(error, path);
    }
    return folder_make(path, 0755, error);
}

int config_container(struct pod *p,
                     int at,
                     unsigned attempt,
                     const Cri__Image *image,
                     struct arena *arena,
                     Cri__CreateContainerRequest *ret,
                     struct kvs_error *error)
{
    yyjson_mut_val *container = pod_container(p, at);
    struct cri_pod pod = {.pod = pod_object(p), .log_root = p->kubelet->options.log_dir};
    struct kubelet_environment environment = {0};
    BUF(why);
    int err = config_sandbox(p, p->worker->attempts - 1, arena, &ret->sandbox_config, error);

    ret->pod_sandbox_id = p->worker->sandbox_id;
    if (err == 0) {
        err = config_confinement(p, arena, &pod.node, error);
    }
    if (err == 0) {
        err = find_target(p, container, &pod.target_id, error);
    }
    if (err == 0) {
        err = cri_container_config(&pod, container, attempt, image, arena, &ret->config, error);
    }
    if (err == 0) {
        mask_thermal(arena, ret->config->linux->security_context);
        err = copy_error(config_process(p, container, arena, ret->config, &environment, &why), &why,
                         error);
    }
    if (err == 0) {
        warn_of_binary_values(p, at, &environment.variables);
        warn_of_selinux(p, at, ret->config->linux->security_context->selinux_options);
        err = config_resources(p, at, arena, ret->config->linux->resources);
    }
    if (err == 0) {
        err = mounts_configure(p, container, attempt, &environment.variables, arena, ret->config,
                               error);
    }
    if (err == 0) {
        err = devices_configure(p, at, arena, ret->config);
    }
    if (err == 0) {
        dra_configure(p, at, arena, ret->config);
        user_namespace_map_mounts(ret->config);
    }
    return err != 0 ? err : make_log_folder(ret, error);
}
