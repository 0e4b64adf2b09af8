#include "cluster/migrate/containers.h"

#include "cluster/installed/machine/runtime_ask.h"
#include "cluster/script/files.h"

static void take_list(void *ctx, const void *answer)
{
    const Cri__ListContainersResponse *list = answer;
    struct node_container **first = ctx;

    for (size_t i = 0; i < list->n_containers; i++) {
        const Cri__Container *from = list->containers[i];
        const struct cri_pairs *labels = CRI_PAIRS(from, labels);
        struct node_container *c = scratch_alloc(sizeof *c);

        *c = (struct node_container){
            .next = *first,
            .id = textf("%s", cri_text(from->id)),
            .name = textf("%s", cri_pairs_get(labels, "io.kubernetes.container.name")),
            .pod = textf("%s/%s", cri_pairs_get(labels, "io.kubernetes.pod.namespace"),
                         cri_pairs_get(labels, "io.kubernetes.pod.name")),
            .pod_uid = textf("%s", cri_pairs_get(labels, "io.kubernetes.pod.uid")),
            .is_running = from->state == CRI_RUNNING,
            .created_ns = from->created_at};
        *first = c;
    }
}

bool containers_list(const char *socket_path, struct node_container **ret_first)
{
    *ret_first = NULL;
    return runtime_ask(socket_path, &(struct runtime_request){CRI_LIST_CONTAINERS,
                                                              .take = take_list, .ctx = ret_first});
}

void containers_find_processes(struct node_container *first)
{
    JSON_EACH(name, files_list("/proc")) {
        long pid = (long)json_decimal(name, "");
        const char *cgroups = pid > 1 ? text_of(files_read(textf("/proc/%ld/cgroup", pid))) : "";

        for (struct node_container *c = first; c != NULL; c = c->next) {
            if (c->is_running && c->pid == 0 && strstr(cgroups, c->id) != NULL) {
                c->pid = pid;
            }
        }
    }
}

static void take_mounts(void *ctx, const void *answer)
{
    const Cri__ContainerStatus *status = ((const Cri__ContainerStatusResponse *)answer)->status;

    for (size_t i = 0; status != NULL && i < status->n_mounts; i++) {
        json_set_str(ctx, cri_text(status->mounts[i]->container_path),
                     cri_text(status->mounts[i]->host_path));
    }
}

yyjson_mut_val *containers_mounts(const char *socket_path, const struct node_container *c)
{
    yyjson_mut_val *mounts = jsonf("{}");

    fail_hold();
    (void)runtime_ask(socket_path,
                      &(struct runtime_request){CRI_CONTAINER_STATUS, CRI_CONTAINER(c->id),
                                                .take = take_mounts, .ctx = mounts});
    (void)fail_release();
    return mounts;
}
