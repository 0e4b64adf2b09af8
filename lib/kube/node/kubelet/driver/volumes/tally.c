#include "kube/node/kubelet/driver/volumes/tally.h"

#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/object/json/fields.h"

#define TOTALS "volume_manager_total_volumes"

enum { PLUGIN_BYTES = METRICS_VALUE_BYTES + 40, LABELS_BYTES = PLUGIN_BYTES + 100 };

static const double seconds[] = {0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 25, 50, 120, 300, 600};
static const struct metrics_spec mounts = {"storage_operation_duration_seconds",
                                           "Seconds that it takes to mount a volume.", seconds,
                                           ARRAY_LEN(seconds)};

static const struct plugin {
    const char *field; /* of a pod's volume or of a PersistentVolume's spec */
    const char *name;  /* the source's driver follows, if it has one */
    enum tally_step step;
} plugins[] = {
    {"emptyDir", "kubernetes.io/empty-dir", TALLY_FILES},
    {"configMap", "kubernetes.io/configmap", TALLY_FILES},
    {"secret", "kubernetes.io/secret", TALLY_FILES},
    {"downwardAPI", "kubernetes.io/downward-api", TALLY_FILES},
    {"projected", "kubernetes.io/projected", TALLY_FILES},
    {"hostPath", "kubernetes.io/host-path", TALLY_FILES},
    {"nfs", "kubernetes.io/nfs", TALLY_NFS},
    {"local", "kubernetes.io/local-volume", TALLY_LOCAL},
    {"iscsi", "kubernetes.io/iscsi", TALLY_EXTERNAL},
    {"fc", "kubernetes.io/fc", TALLY_EXTERNAL},
    {"flexVolume", "", TALLY_EXTERNAL},
    {"csi", "kubernetes.io/csi:", TALLY_CSI},
};

/* NULL for a volume that is unused, an image, or a claim that is not bound. */
static const struct plugin *
plugin_of(struct pod *p, yyjson_mut_val *volume, char ret_name[PLUGIN_BYTES])
{
    struct kubelet_claimed found;
    yyjson_mut_val *sources = claims_known(p, volume, &found) ? found.spec : volume;
    char driver[METRICS_VALUE_BYTES];

    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        yyjson_mut_val *source = kube_json_get(sources, plugins[i].field);

        if (kube_json_is_set(source) && volumes_is_used(p, volume)) {
            (void)snprintf(ret_name, PLUGIN_BYTES, "%s%s", plugins[i].name,
                           metrics_label_value(kube_json_get_str(source, "driver"), driver));
            return &plugins[i];
        }
    }
    return NULL;
}

void tally_begin(struct pod *p)
{
    p->timing.mount_ns = clock_ns(loop_clock(p->kubelet->loop));
}

void tally_step_ended(struct pod *p, enum tally_step step, bool ok)
{
    uint64_t began_ns = p->timing.mount_ns;
    char labels[LABELS_BYTES];
    char name[PLUGIN_BYTES];

    if (p->kubelet->stopping) {
        return;
    }
    tally_begin(p);
    p->timing.n_mount_steps = step + (ok ? 1U : 0U);
    FIELD_EACH(volume, JSON_AS(corev1_pod, pod_object(p)), spec, volumes) {
        const struct plugin *plugin = plugin_of(p, volume.json, name);

        if (plugin != NULL && plugin->step == step) {
            (void)snprintf(labels, sizeof labels,
                           "migrated=\"false\",operation_name=\"volume_mount\",status=\"%s\","
                           "volume_plugin=\"%s\"",
                           ok ? "success" : "fail-unknown", name);
            metrics_family_add(&p->kubelet->measures.mounts, &mounts, labels,
                               (double)(p->timing.mount_ns - began_ns) / 1e9);
        }
    }
}

struct total {
    struct total *next;
    const char *plugin;
    unsigned desired;
    unsigned actual;
};

static struct total *total_of(struct total **at, struct arena *arena, const char *plugin)
{
    while (*at != NULL && strcmp((*at)->plugin, plugin) != 0) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = arena_calloc(arena, 1, sizeof **at);
        (*at)->plugin = arena_strndup(arena, plugin, strlen(plugin));
    }
    return *at;
}

static void count_pod(struct total **totals, struct arena *arena, struct pod *p)
{
    /* An earlier kubelet may have mounted them. */
    bool is_inherited = p->timing.mount_ns == 0 && p->worker->sandbox == KUBELET_SANDBOX_READY;
    char name[PLUGIN_BYTES];

    FIELD_EACH(volume, JSON_AS(corev1_pod, pod_object(p)), spec, volumes) {
        const struct plugin *plugin = plugin_of(p, volume.json, name);

        if (plugin != NULL) {
            struct total *t = total_of(totals, arena, name);

            t->desired++;
            t->actual += is_inherited || plugin->step < p->timing.n_mount_steps;
        }
    }
}

void tally_write(struct kubelet *k, struct buf *to)
{
    struct total *totals = NULL;
    ARENA(arena);

    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (p->stage == POD_ACTIVE) {
            count_pod(&totals, &arena, p);
        }
    }
    metrics_head(to, TOTALS, "gauge", "Volumes that pods need, and that they have.");
    for (const struct total *t = totals; t != NULL; t = t->next) {
        buf_printf(to, TOTALS "{plugin_name=\"%s\",state=\"actual_state_of_world\"} %u\n",
                   t->plugin, t->actual);
        buf_printf(to, TOTALS "{plugin_name=\"%s\",state=\"desired_state_of_world\"} %u\n",
                   t->plugin, t->desired);
    }
    metrics_family_write(&k->measures.mounts, &mounts, to);
}
