/* Messages of the Container Runtime Interface: the types generated from proto/plugins/cri.proto,
 * and helpers to read them. kube/object/pbc/pbc.h says what may be NULL. */
#ifndef KUBE_CRI_MESSAGE_H
#define KUBE_CRI_MESSAGE_H

#include <cri.pb-c.h>

#include "kube/object/pbc/pbc.h"

#define CRI_SANDBOX_READY CRI__POD_SANDBOX_STATE__SANDBOX_READY
#define CRI_CREATED       CRI__CONTAINER_STATE__CONTAINER_CREATED
#define CRI_RUNNING       CRI__CONTAINER_STATE__CONTAINER_RUNNING
#define CRI_EXITED        CRI__CONTAINER_STATE__CONTAINER_EXITED
#define CRI_UNKNOWN       CRI__CONTAINER_STATE__CONTAINER_UNKNOWN

/* Requests that name one sandbox, container or image. */
#define CRI_SANDBOX(id)   (&(Cri__SandboxRequest){.pod_sandbox_id = (id)})
#define CRI_CONTAINER(id) (&(Cri__ContainerRequest){.container_id = (id)})
#define CRI_IMAGE(name)   (&(Cri__ImageRequest){.image = &(Cri__ImageSpec){.image = (name)}})
/* For CRI_SANDBOX_STATUS. With `with_info`, containerd and CRI-O add the entry "info", in JSON. */
#define CRI_SANDBOX_QUERY(id, with_info)                                                           \
    (&(Cri__PodSandboxStatusRequest){.pod_sandbox_id = (id), .verbose = (with_info)})
#define CRI_STATS_OF(sandbox)                                                                      \
    (&(Cri__ListContainerStatsRequest){                                                            \
        .filter = &(Cri__ContainerStatsFilter){.pod_sandbox_id = (sandbox)}})
#define CRI_STOP_IN(id, seconds)                                                                   \
    (&(Cri__StopContainerRequest){.container_id = (id), .timeout = (seconds)})

static inline const char *cri_text(const char *text)
{
    return text != NULL ? text : "";
}

/* A map field of a message: CRI_PAIRS(container, labels). */
struct cri_pairs {
    Cri__KeyValue *const *items;
    size_t n;
};

#define CRI_PAIRS(message, field) (&(struct cri_pairs){(message)->field, (message)->n_##field})

/* The value of a map's key; "" if there is none. */
const char *cri_pairs_get(const struct cri_pairs *pairs, const char *key);

/* True if `name` is the image's ID, or one of its full names. */
bool cri_image_is_named(const Cri__Image *image, const char *name);

/* If the runtime is not ready and `why` is empty, writes the reason into `why`. Only RuntimeReady
 * and NetworkReady count; other conditions are warnings, such as containerd's about deprecated
 * settings. */
void cri_why_not_ready(const Cri__StatusResponse *status, char *why, size_t size);

/* The sandbox's addresses, of which the first is in the family of `node_ip` if there are two. NULL
 * for those that it lacks, as with hostNetwork. */
void cri_sandbox_ips(const Cri__PodSandboxStatus *s, const char *node_ip, const char *ret_ips[2]);

#endif
