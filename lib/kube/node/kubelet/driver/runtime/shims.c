#include "kube/node/kubelet/driver/runtime/shims.h"

#include <string.h>

#include "base/alloc.h"
#include "kube/object/json/fields.h"

#define GROUP "io.containerd.runc.v2.group"

enum { JOINS_MAX = 1000 }; /* a shim was not written to outlive countless pods */

struct shim {
    char *group; /* the ID of its first sandbox; under another name it leaves its socket behind */
    unsigned n_pods;
    unsigned joins_left;
};

/* Other volumes and devices can make a start hang, and a neighbour's start can make a probe's
 * command time out. */
bool shims_may_share(const struct pod *p)
{
    struct corev1_pod_spec spec = FIELD(JSON_AS(corev1_pod, pod_object(p)), spec);

    if (p->kubelet->options.pods_per_shim < 2 || FIELD_IS_SET(spec, runtimeClassName) ||
        FIELD_IS_SET(spec, resourceClaims)) {
        return false;
    }
    FIELD_EACH(v, spec, volumes) {
        if (!FIELD_IS_SET(v, emptyDir) && !FIELD_IS_SET(v, configMap) && !FIELD_IS_SET(v, secret) &&
            !FIELD_IS_SET(v, projected) && !FIELD_IS_SET(v, downwardAPI)) {
            return false;
        }
    }
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        struct corev1_container c = JSON_AS(corev1_container, pod_container(p, (int)i));

        if (FIELD_IS_SET(c, livenessProbe, exec) || FIELD_IS_SET(c, readinessProbe, exec) ||
            FIELD_IS_SET(c, startupProbe, exec)) {
            return false;
        }
    }
    return true;
}

bool shims_are_neighbours(const struct pod *a, const struct pod *b)
{
    return strcmp(a->worker->namespace, b->worker->namespace) == 0;
}

static bool is_ending(const struct pod *p)
{
    return p->worker->deleting || p->worker->over;
}

/* A shim ends with its last pod, so it needs one that stays while the new pod starts. */
static struct shim *find_shim(const struct pod *p)
{
    LIST_FOREACH(it, &p->kubelet->pods)
    {
        const struct pod *other = list_entry(it, struct pod, node);
        struct shim *s = other->shim;

        if (s != NULL && s->joins_left > 0 && s->n_pods < p->kubelet->options.pods_per_shim &&
            other->worker->sandbox == KUBELET_SANDBOX_READY && !is_ending(other) &&
            shims_are_neighbours(p, other)) {
            return s;
        }
    }
    return NULL;
}

static void release_shim(struct pod *p)
{
    if (p->shim != NULL && --p->shim->n_pods == 0) {
        kvs_free(p->shim->group);
        kvs_free(p->shim);
    }
    p->shim = NULL;
}

void shims_distrust(struct pod *p)
{
    if (p->shim != NULL) {
        p->shim->joins_left = 0;
    }
}

void shims_leave(struct pod *p)
{
    if (!is_ending(p)) {
        shims_distrust(p); /* the shim may have crashed */
    }
    release_shim(p);
}

void shims_annotate(const struct pod *p, struct arena *arena, Cri__PodSandboxConfig *config)
{
    Cri__Annotation **kept;
    size_t n = 0;

    if (p->kubelet->options.pods_per_shim < 2) {
        return;
    }
    kept = pbc_list(arena, config->n_annotations + 1, sizeof **kept);
    for (size_t i = 0; i < config->n_annotations; i++) {
        if (strcmp(config->annotations[i]->key, GROUP) != 0) {
            kept[n++] = config->annotations[i];
        }
    }
    if (p->shim != NULL) {
        *kept[n++] = (Cri__Annotation){.key = GROUP, .value = pbc_bytes(view_str(p->shim->group))};
    }
    config->annotations = kept;
    config->n_annotations = n;
}

void shims_join(struct pod *p)
{
    p->shim = find_shim(p);
    if (p->shim != NULL) {
        p->shim->n_pods++;
        p->shim->joins_left--;
    }
}

void shims_see_sandbox(struct pod *p, const struct kubelet_answer *answer)
{
    if (!answer->ok) {
        release_shim(p);
    } else if (p->shim == NULL) {
        p->shim = kvs_malloc(sizeof *p->shim);
        *p->shim =
            (struct shim){.group = kvs_strdup(answer->id), .n_pods = 1, .joins_left = JOINS_MAX};
    }
}

const char *shims_id(const struct pod *p)
{
    return p->shim != NULL ? p->shim->group : cri_text(p->worker->sandbox_id);
}
