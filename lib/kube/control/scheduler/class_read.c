/* What a pod's specification says, as far as scheduling goes. */
#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/extender.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/object/kinds/pods/container_restart.h"

/* ---- host ports, images, claims ---- */

enum { SCHED_PROTOCOL_SHIFT = 16 };

static uint32_t protocol_of(struct kvs_view name)
{
    if (view_equal_str(name, "UDP")) {
        return 1U << SCHED_PROTOCOL_SHIFT;
    }
    return view_equal_str(name, "SCTP") ? 2U << SCHED_PROTOCOL_SHIFT : 0;
}

static int port_read(yyjson_mut_val *from, struct sched_class *class)
{
    int64_t number = kube_json_get_int(from, "hostPort", 0);
    struct kvs_view ip = kube_json_get_str(from, "hostIP");
    struct sched_port *port = &class->ports[class->n_ports];

    if (number <= 0 || number > UINT16_MAX) {
        return 0;
    }
    class->n_ports++;
    port->number = (uint32_t)number | protocol_of(kube_json_get_str(from, "protocol"));
    return arena_copy(&class->arena, ip.len > 0 ? ip : VIEW_LITERAL("0.0.0.0"), &port->ip);
}

int sched_image_name(struct arena *arena, struct kvs_view name, struct kvs_view *ret_name)
{
    const char *text = name.data;
    size_t at = name.len;
    char *tagged;

    while (at > 0 && text[at - 1] != ':' && text[at - 1] != '/') {
        at--;
    }
    if (name.len == 0 || (at > 0 && text[at - 1] == ':')) {
        return arena_copy(arena, name, ret_name);
    }
    tagged = arena_alloc(arena, name.len + sizeof ":latest" - 1);
    if (tagged == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(tagged, name.data, name.len);
    memcpy(tagged + name.len, ":latest", sizeof ":latest" - 1);
    *ret_name = view_make(tagged, name.len + sizeof ":latest" - 1);
    return 0;
}

/* Containers that keep running use their ports; of those that only start the pod, only the sidecars
 * do. */
static int containers_read(yyjson_mut_val *list, bool are_init, struct sched_class *class)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *container;

    while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        yyjson_mut_arr_iter ports = yyjson_mut_arr_iter_with(kube_json_get(container, "ports"));
        bool stays = !are_init || kube_json_is(container, "restartPolicy", "Always");
        yyjson_mut_val *port;

        while (stays && (port = yyjson_mut_arr_iter_next(&ports)) != NULL) {
            if (port_read(port, class) != 0) {
                return KVS_E_NOMEM;
            }
        }
        if (sched_image_name(&class->arena, kube_json_str(kube_json_get(container, "image")),
                             &class->images[class->n_images++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static size_t ports_count(yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *container;
    size_t n = 0;

    while ((container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        n += yyjson_mut_arr_size(kube_json_get(container, "ports"));
    }
    return n;
}

static int volume_images_read(yyjson_mut_val *volumes, struct sched_class *class)
{
    JSON_EACH(volume, volumes) {
        struct kvs_view name = kube_json_get_str(kube_json_get(volume, "image"), "reference");

        if (name.len > 0 &&
            sched_image_name(&class->arena, name, &class->images[class->n_images++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int
all_containers_read(const struct sched *s, yyjson_mut_val *spec, struct sched_class *class)
{
    yyjson_mut_val *containers = kube_json_get(spec, "containers");
    yyjson_mut_val *init = kube_json_get(spec, "initContainers");
    yyjson_mut_val *volumes =
        kube_gates_minor(s->gates) >= 36 ? kube_json_get(spec, "volumes") : NULL;

    class->restarts_all = pod_may_restart_all(&(struct check){.object = spec});
    class->n_containers = yyjson_mut_arr_size(containers) + yyjson_mut_arr_size(init);
    class->images = arena_calloc(&class->arena, class->n_containers + yyjson_mut_arr_size(volumes),
                                 sizeof *class->images);
    class->ports = arena_calloc(&class->arena, ports_count(containers) + ports_count(init),
                                sizeof *class->ports);
    if (class->images == NULL || class->ports == NULL || volume_images_read(volumes, class) != 0 ||
        containers_read(containers, false, class) != 0) {
        return KVS_E_NOMEM;
    }
    return containers_read(init, true, class);
}

/* An ephemeral volume's claim is called after pod and volume. */
static int
claim_read(yyjson_mut_val *volume, struct kvs_view pod, struct arena *arena, struct kvs_view *ret)
{
    struct kvs_view own = kube_json_str(kube_json_get(volume, "name"));
    char *name;

    if (kube_json_get(volume, "ephemeral") == NULL) {
        return arena_copy(arena,
                          kube_json_str(kube_json_get(
                              kube_json_get(volume, "persistentVolumeClaim"), "claimName")),
                          ret);
    }
    name = arena_alloc(arena, pod.len + 1 + own.len);
    if (name == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(name, pod.data, pod.len);
    name[pod.len] = '-';
    memcpy(name + pod.len + 1, own.data, own.len);
    *ret = view_make(name, pod.len + 1 + own.len);
    return 0;
}

static int claims_read(yyjson_mut_val *spec, struct kvs_view pod, struct sched_class *class)
{
    yyjson_mut_val *volumes = kube_json_get(spec, "volumes");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(volumes);
    yyjson_mut_val *volume;

    class->claims =
        arena_calloc(&class->arena, yyjson_mut_arr_size(volumes), sizeof *class->claims);
    class->ephemeral = arena_calloc(&class->arena, yyjson_mut_arr_size(volumes), sizeof(bool));
    if (class->claims == NULL || class->ephemeral == NULL) {
        return KVS_E_NOMEM;
    }
    while ((volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_get(volume, "ephemeral") == NULL &&
            kube_json_get(volume, "persistentVolumeClaim") == NULL) {
            continue;
        }
        class->ephemeral[class->n_claims] = kube_json_get(volume, "ephemeral") != NULL;
        if (claim_read(volume, pod, &class->arena, &class->claims[class->n_claims++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

/* ---- other pods ---- */

static int wishes_read(yyjson_mut_val *list, enum sched_wish_kind kind, struct sched_class *class)
{
    struct sched_who who = sched_class_who(class);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *from;

    while ((from = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct sched_wish *w = &class->wishes[class->n_wishes];
        bool weighted = kind == SCHED_LIKES || kind == SCHED_DISLIKES;
        yyjson_mut_val *term = weighted ? kube_json_get(from, "podAffinityTerm") : from;

        w->kind = kind;
        w->weight = weighted ? kube_weight_read(kube_json_get(from, "weight")) : 1;
        if (arena_copy(&class->arena, kube_json_str(kube_json_get(term, "topologyKey")),
                       &w->topology) != 0 ||
            sched_selector_read_term(term, &who, &w->selector) != 0) {
            return KVS_E_NOMEM;
        }
        class->n_wishes++;
    }
    return 0;
}

static int all_wishes_read(yyjson_mut_val *affinity, struct sched_class *class)
{
    static const char required[] = "requiredDuringSchedulingIgnoredDuringExecution";
    static const char preferred[] = "preferredDuringSchedulingIgnoredDuringExecution";
    yyjson_mut_val *near = kube_json_get(affinity, "podAffinity");
    yyjson_mut_val *apart = kube_json_get(affinity, "podAntiAffinity");
    yyjson_mut_val *const lists[SCHED_WISH_COUNT] = {
        [SCHED_NEAR] = kube_json_get(near, required),
        [SCHED_APART] = kube_json_get(apart, required),
        [SCHED_LIKES] = kube_json_get(near, preferred),
        [SCHED_DISLIKES] = kube_json_get(apart, preferred),
    };
    size_t n = 0;

    for (size_t i = 0; i < SCHED_WISH_COUNT; i++) {
        n += yyjson_mut_arr_size(lists[i]);
    }
    class->wishes = arena_calloc(&class->arena, n, sizeof *class->wishes);
    if (class->wishes == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < SCHED_WISH_COUNT; i++) {
        if (wishes_read(lists[i], (enum sched_wish_kind)i, class) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int spread_read(yyjson_mut_val *from, struct sched_class *class, struct sched_spread *to)
{
    struct sched_who who = sched_class_who(class);
    int64_t min_domains = kube_json_get_int(from, "minDomains", 0);

    to->max_skew = (int32_t)kube_json_get_int(from, "maxSkew", 0);
    to->min_domains = min_domains > 0 ? (int32_t)min_domains : 1;
    to->required = !kube_json_is(from, "whenUnsatisfiable", "ScheduleAnyway");
    to->by_affinity = !kube_json_is(from, "nodeAffinityPolicy", "Ignore");
    to->by_taints = kube_json_is(from, "nodeTaintsPolicy", "Honor");
    if (arena_copy(&class->arena, kube_json_str(kube_json_get(from, "topologyKey")),
                   &to->topology) != 0) {
        return KVS_E_NOMEM;
    }
    if (sched_selector_read_labels(kube_json_get(from, "labelSelector"),
                                   kube_json_get(from, "matchLabelKeys"), &who,
                                   &to->selector) != 0) {
        return KVS_E_NOMEM;
    }
    /* To spread everything means to spread nothing: so Kubernetes has it. */
    if (kube_label_selector_is_everything(&to->selector->labels)) {
        to->selector->labels.nothing = true;
    }
    return 0;
}

static int spreads_read(yyjson_mut_val *list, struct sched_class *class)
{
    size_t n = yyjson_mut_arr_size(list);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    class->has_spreads = n > 0;
    class->spreads = arena_calloc(&class->arena, n, sizeof *class->spreads);
    if (class->spreads == NULL) {
        return KVS_E_NOMEM;
    }
    for (; class->n_spreads < n; class->n_spreads++) {
        if (spread_read(yyjson_mut_arr_iter_next(&it), class, &class->spreads[class->n_spreads]) !=
            0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

/* ---- the whole ---- */

int sched_class_read(struct sched *s, yyjson_mut_val *pod, struct sched_class *class)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_val *controller = kube_meta_controller(pod);

    class->priority = (int32_t)kube_json_get_int(spec, "priority", 0);
    class->never_preempts = kube_json_is(spec, "preemptionPolicy", "Never");
    class->profile = sched_config_profile(s->config, kube_json_get_str(spec, "schedulerName"));
    class->extenders = sched_extenders_of(s->config, spec);
    class->gated = class->profile != NULL && class->profile->gates &&
                   yyjson_mut_arr_size(kube_json_get(spec, "schedulingGates")) > 0;
    if (arena_copy(&class->arena, kube_json_str(kube_json_get(controller, "kind")),
                   &class->owner_kind) != 0 ||
        arena_copy(&class->arena, kube_json_str(kube_json_get(controller, "name")),
                   &class->owner) != 0 ||
        kube_needs_read(spec, &class->needs) != 0 ||
        sched_class_read_requests(s, spec, class) != 0 ||
        all_containers_read(s, spec, class) != 0 ||
        claims_read(spec, kube_meta_name(pod), class) != 0 ||
        all_wishes_read(kube_json_get(spec, "affinity"), class) != 0) {
        return KVS_E_NOMEM;
    }
    sched_class_read_disks(spec, class);
    sched_class_read_devices(s, pod, class);
    return spreads_read(kube_json_get(spec, "topologySpreadConstraints"), class);
}
