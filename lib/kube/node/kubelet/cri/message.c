#include "kube/node/kubelet/cri/message.h"

#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/node/kubelet/cri/method.h"

const char *cri_pairs_get(const struct cri_pairs *pairs, const char *key)
{
    for (size_t i = 0; i < pairs->n; i++) {
        if (strcmp(pairs->items[i]->key, key) == 0) {
            return pairs->items[i]->value;
        }
    }
    return "";
}

static bool image_has(const Cri__Image *image, struct kvs_view name)
{
    return view_is_among(name, image->repo_tags, image->n_repo_tags) ||
           view_is_among(name, image->repo_digests, image->n_repo_digests);
}

bool cri_image_is_named(const Cri__Image *image, const char *name)
{
    struct kvs_view brief = view_str(name); /* as Docker Engine lists it */

    if (view_cut_prefix(brief, "docker.io/", &brief)) {
        (void)view_cut_prefix(brief, "library/", &brief);
    }
    return strcmp(image->id, name) == 0 || image_has(image, view_str(name)) ||
           image_has(image, brief);
}

void cri_why_not_ready(const Cri__StatusResponse *status, char *why, size_t size)
{
    static const struct {
        const char *type;
        const char *what;
    } required[] = {{"RuntimeReady", "container runtime"},
                    {"NetworkReady", "container runtime network"}};

    for (size_t i = 0; i < ARRAY_LEN(required) && why[0] == '\0'; i++) {
        const Cri__RuntimeCondition *found = NULL;

        for (size_t j = 0; j < status->status->n_conditions; j++) {
            if (strcmp(status->status->conditions[j]->type, required[i].type) == 0) {
                found = status->status->conditions[j];
            }
        }
        if (found == NULL) {
            (void)snprintf(why, size, "%s not ready: %s is not reported", required[i].what,
                           required[i].type);
        } else if (!found->status) {
            (void)snprintf(why, size, "%s not ready: %s=false reason:%s message:%s",
                           required[i].what, found->type, found->reason, found->message);
        }
    }
}

const struct pbc_method cri_methods[CRI_METHOD_COUNT] = {
    [CRI_VERSION] = {&cri__runtime_service__descriptor, "Version"},
    [CRI_STATUS] = {&cri__runtime_service__descriptor, "Status"},
    [CRI_RUN_SANDBOX] = {&cri__runtime_service__descriptor, "RunPodSandbox"},
    [CRI_STOP_SANDBOX] = {&cri__runtime_service__descriptor, "StopPodSandbox"},
    [CRI_REMOVE_SANDBOX] = {&cri__runtime_service__descriptor, "RemovePodSandbox"},
    [CRI_SANDBOX_STATUS] = {&cri__runtime_service__descriptor, "PodSandboxStatus"},
    [CRI_LIST_SANDBOXES] = {&cri__runtime_service__descriptor, "ListPodSandbox"},
    [CRI_CREATE] = {&cri__runtime_service__descriptor, "CreateContainer"},
    [CRI_START] = {&cri__runtime_service__descriptor, "StartContainer"},
    [CRI_STOP] = {&cri__runtime_service__descriptor, "StopContainer"},
    [CRI_REMOVE] = {&cri__runtime_service__descriptor, "RemoveContainer"},
    [CRI_CONTAINER_STATUS] = {&cri__runtime_service__descriptor, "ContainerStatus"},
    [CRI_LIST_CONTAINERS] = {&cri__runtime_service__descriptor, "ListContainers"},
    [CRI_LIST_STATS] = {&cri__runtime_service__descriptor, "ListContainerStats"},
    [CRI_UPDATE] = {&cri__runtime_service__descriptor, "UpdateContainerResources"},
    [CRI_REOPEN_LOG] = {&cri__runtime_service__descriptor, "ReopenContainerLog"},
    [CRI_EXEC_SYNC] = {&cri__runtime_service__descriptor, "ExecSync"},
    [CRI_EXEC] = {&cri__runtime_service__descriptor, "Exec"},
    [CRI_ATTACH] = {&cri__runtime_service__descriptor, "Attach"},
    [CRI_PORT_FORWARD] = {&cri__runtime_service__descriptor, "PortForward"},
    [CRI_IMAGE_STATUS] = {&cri__image_service__descriptor, "ImageStatus"},
    [CRI_LIST_IMAGES] = {&cri__image_service__descriptor, "ListImages"},
    [CRI_PULL] = {&cri__image_service__descriptor, "PullImage"},
    [CRI_REMOVE_IMAGE] = {&cri__image_service__descriptor, "RemoveImage"},
    [CRI_IMAGE_FS] = {&cri__image_service__descriptor, "ImageFsInfo"},
    [CRI_RUNTIME_CONFIG] = {&cri__runtime_service__descriptor, "RuntimeConfig"},
};

void cri_sandbox_ips(const Cri__PodSandboxStatus *s, const char *node_ip, const char *ret_ips[2])
{
    const char *first = s->network->ip;
    const char *second =
        s->network->n_additional_ips > 0 ? s->network->additional_ips[0]->ip : NULL;
    bool swaps = second != NULL && (strchr(first, ':') == NULL) != (strchr(node_ip, ':') == NULL);

    ret_ips[swaps] = first[0] != '\0' ? first : NULL;
    ret_ips[!swaps] = second;
}
