/* Inline disk volumes that two pods on a node cannot both write to. */
#include "base/must.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/class.h"

static const struct {
    const char *source;
    const char *id[2];
    const char *servers; /* disks match only if they share one of these; may be NULL */
    bool may_share;      /* among readers */
} kinds[] = {
    {"gcePersistentDisk", {"pdName", NULL}, NULL, true},
    {"awsElasticBlockStore", {"volumeID", NULL}, NULL, false},
    {"iscsi", {"iqn", NULL}, NULL, true},
    {"rbd", {"pool", "image"}, "monitors", true},
};

/* The kind of the volume's source; ARRAY_LEN(kinds): none of these. */
static size_t kind_of(yyjson_mut_val *volume, yyjson_mut_val **ret_source)
{
    size_t i = 0;

    while (i < ARRAY_LEN(kinds) && (*ret_source = kube_json_get(volume, kinds[i].source)) == NULL) {
        i++;
    }
    return i;
}

bool sched_is_disk(yyjson_mut_val *volume)
{
    yyjson_mut_val *source;

    return kind_of(volume, &source) < ARRAY_LEN(kinds);
}

static void
disk_add(struct sched_class *class, size_t kind, yyjson_mut_val *source, struct kvs_view server)
{
    struct sched_disk *disk = &class->disks[class->n_disks++];
    BUF(id);

    buf_append_u8(&id, (uint8_t)kind);
    for (size_t i = 0; i < 2 && kinds[kind].id[i] != NULL; i++) {
        kube_json_quote(&id, kube_json_get_str(source, kinds[kind].id[i]));
    }
    buf_append_view(&id, server);
    disk->may_share = kinds[kind].may_share && kube_json_get_bool(source, "readOnly");
    disk->id = arena_dup(&class->arena, buf_view(&id));
}

/* Only counts if `class` is NULL. */
static void disks_walk(yyjson_mut_val *volumes, struct sched_class *class, size_t *count)
{
    JSON_EACH(volume, volumes) {
        yyjson_mut_val *source;
        size_t kind = kind_of(volume, &source);
        yyjson_mut_arr_iter servers = yyjson_mut_arr_iter_with(NULL);
        size_t n = kind < ARRAY_LEN(kinds);

        if (n > 0 && kinds[kind].servers != NULL) {
            servers = yyjson_mut_arr_iter_with(kube_json_get(source, kinds[kind].servers));
            n = servers.max;
        }
        *count += n;
        for (size_t i = 0; class != NULL && i < n; i++) {
            disk_add(class, kind, source, kube_json_str(yyjson_mut_arr_iter_next(&servers)));
        }
    }
}

void sched_class_read_disks(yyjson_mut_val *spec, struct sched_class *class)
{
    yyjson_mut_val *volumes = kube_json_get(spec, "volumes");
    size_t count = 0;

    disks_walk(volumes, NULL, &count);
    if (count == 0) {
        return;
    }
    class->disks = arena_calloc(&class->arena, count, sizeof *class->disks);
    disks_walk(volumes, class, &count);
}
