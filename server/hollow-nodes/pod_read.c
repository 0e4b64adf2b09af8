/* From a pod's object to what its containers will do, and to the ports that it takes. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "pod.h"

enum { WORDS_MAX = 32 };

/* --- containers ------------------------------------------------------------------------------- */

static size_t read_words(yyjson_mut_val *list, struct kvs_view *words, size_t n)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *word;

    while ((word = yyjson_mut_arr_iter_next(&iter)) != NULL && n < WORDS_MAX) {
        if (yyjson_mut_is_str(word)) {
            words[n++] = kube_json_str(word);
        }
    }
    return n;
}

static void read_container(struct pod_container *c, yyjson_mut_val *container, bool awaited)
{
    const struct runtime_use use = {.interactive = kube_json_get_bool(container, "stdin"),
                                    .awaited = awaited};
    struct kvs_view words[WORDS_MAX];
    size_t n = read_words(kube_json_get(container, "command"), words, 0);

    n = read_words(kube_json_get(container, "args"), words, n);
    c->plan = runtime_plan(kube_json_get_str(container, "image"), words, n, use);
}

/* --- probes and faults ------------------------------------------------------------------------ */

static uint16_t read_probe_port(yyjson_mut_val *container, yyjson_mut_val *handler)
{
    struct kvs_view name = kube_json_get_str(handler, "port");

    JSON_EACH(port, kube_json_get(container, "ports")) {
        if (name.len > 0 && view_equal(kube_json_get_str(port, "name"), name)) {
            return (uint16_t)kube_json_get_int(port, "containerPort", 0);
        }
    }
    return (uint16_t)kube_json_get_int(handler, "port", 0);
}

/* NULL if it has none. */
static struct pod_probes *read_probes(yyjson_mut_val *container)
{
    static const char *const names[KUBELET_PROBE_COUNT] = {[KUBELET_STARTUP] = "startupProbe",
                                                           [KUBELET_READINESS] = "readinessProbe",
                                                           [KUBELET_LIVENESS] = "livenessProbe"};
    struct pod_probes *probes = NULL;

    for (size_t i = 0; i < KUBELET_PROBE_COUNT; i++) {
        yyjson_mut_val *probe = kube_json_get(container, names[i]);
        yyjson_mut_val *tcp = kube_json_get(probe, "tcpSocket");

        if (!yyjson_mut_is_obj(probe)) {
            continue;
        }
        if (probes == NULL) {
            probes = kvs_calloc(1, sizeof *probes);
            kvs_assert(probes != NULL);
            kubelet_probes_init(&probes->schedule, container);
        }
        probes->ports[i] = read_probe_port(container, tcp);
        probes->handlers[i] = tcp != NULL                               ? POD_TCP
                              : kube_json_get(probe, "httpGet") != NULL ? POD_HTTP
                              : kube_json_get(probe, "grpc") != NULL    ? POD_GRPC
                                                                        : POD_EXEC;
    }
    return probes;
}

/* Containers that ran before this process keep their reported results. */
static void resume_probes(struct pod *p, yyjson_mut_val *object, int64_t now_ms)
{
    static const char *const lists[] = {"initContainerStatuses", "containerStatuses"};

    for (size_t at = 0; at < p->n_containers; at++) {
        const struct kubelet_container *c = &p->worker->containers[at];
        const char *list = lists[c->role == KUBELET_MAIN];

        if (p->containers[at].probes == NULL || c->state != KUBELET_RUNNING) {
            continue;
        }
        JSON_EACH(status, kube_json_get(kube_json_get(object, "status"), list)) {
            if (kube_json_is(status, "name", c->name)) {
                kubelet_probes_resume(&p->containers[at].probes->schedule, status,
                                      c->run.started_ms, now_ms, 0);
            }
        }
    }
}

/* `is_first`: the annotations may be as old as the pod, and the cause of its restarts. */
static void read_container_faults(struct pod *p, size_t at, yyjson_mut_val *object, bool is_first)
{
    const struct kubelet_container *c = &p->worker->containers[at];
    struct faults wanted = faults_read(object, view_str(c->name), c->role == KUBELET_MAIN);
    struct pod_faults *f = p->containers[at].faults;

    if (f == NULL) {
        f = kvs_calloc(1, sizeof *f);
        kvs_assert(f != NULL);
        f->wanted.exit = is_first ? wanted.exit : faults_read(NULL, view_str(""), false).exit;
        f->exits = c->restarts + (c->ran && c->state != KUBELET_RUNNING);
        p->containers[at].faults = f;
    }
    if (wanted.exit.after_ms != f->wanted.exit.after_ms ||
        wanted.exit.code != f->wanted.exit.code || wanted.exit.times != f->wanted.exit.times) {
        f->exit_since_ms = KUBELET_NEVER;
        f->exits = 0;
    }
    f->wanted = wanted;
}

static void read_faults(struct pod *p, yyjson_mut_val *object, bool is_first)
{
    uint64_t checksum = faults_checksum(object);

    if (checksum == 0 && p->faults_checksum == 0) {
        return;
    }
    for (size_t at = 0; at < p->n_containers; at++) {
        read_container_faults(p, at, object, is_first);
    }
    p->start_delay_ms = faults_start_delay_ms(object);
    if (checksum != p->faults_checksum) {
        p->faults_checksum = checksum;
        buf_clear(&p->complaints);
        faults_check(object, &p->complaints);
    }
}

/* --- all containers --------------------------------------------------------------------------- */

/* In the worker's order. Added containers get their place here. */
static void read_containers(struct pod *p, yyjson_mut_val *object)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    bool is_job =
        kube_json_is(yyjson_mut_arr_get_first(kube_meta_owner_references(object)), "kind", "Job");
    size_t n = p->worker->n_containers;
    size_t n_known = p->n_containers;
    size_t at = 0;

    if (n > p->n_containers) {
        p->containers = kvs_realloc(p->containers, n * sizeof *p->containers);
        kvs_assert(p->containers != NULL); /* the worker has them already */
        memset(p->containers + p->n_containers, 0, (n - p->n_containers) * sizeof *p->containers);
        p->n_containers = (uint32_t)n;
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter iter =
            yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(object, "spec"), lists[i]));
        yyjson_mut_val *container;

        for (; at < n && (container = yyjson_mut_arr_iter_next(&iter)) != NULL; at++) {
            enum kubelet_role role = p->worker->containers[at].role;

            read_container(&p->containers[at], container,
                           role == KUBELET_INIT || (role == KUBELET_MAIN && is_job));
            if (at >= n_known) {
                p->containers[at].probes = read_probes(container);
            }
        }
    }
}

/* --- ports ------------------------------------------------------------------------------------ */

static void read_port(yyjson_mut_val *port, struct pod_port *to)
{
    struct kvs_view address = kube_json_get_str(port, "hostIP");
    struct kvs_view protocol = kube_json_get_str(port, "protocol");

    to->port = (uint16_t)kube_json_get_int(port, "hostPort", 0);
    to->protocol = protocol.len > 0 ? *(const char *)protocol.data : 'T';
    if (!view_equal_str(address, "0.0.0.0") && !view_equal_str(address, "::")) {
        (void)snprintf(to->address, sizeof to->address, "%.*s", PRINT_VIEW(address));
    }
}

/* Returns how many there are. `to` NULL: only counts. */
static uint8_t read_ports(yyjson_mut_val *spec, struct pod_port *to)
{
    yyjson_mut_arr_iter containers = yyjson_mut_arr_iter_with(kube_json_get(spec, "containers"));
    yyjson_mut_val *container;
    uint8_t n = 0;

    while ((container = yyjson_mut_arr_iter_next(&containers)) != NULL) {
        yyjson_mut_arr_iter ports = yyjson_mut_arr_iter_with(kube_json_get(container, "ports"));
        yyjson_mut_val *port;

        while ((port = yyjson_mut_arr_iter_next(&ports)) != NULL && n < UINT8_MAX) {
            if (kube_json_get_int(port, "hostPort", 0) <= 0) {
                continue;
            }
            if (to != NULL) {
                read_port(port, &to[n]);
            }
            n++;
        }
    }
    return n;
}

/* --- the pod ---------------------------------------------------------------------------------- */

int pod_init(struct pod *p, yyjson_mut_val *object, int64_t now_ms, uint32_t delay_ms)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    int err;

    *p = (struct pod){.sandbox_due_ms = now_ms + delay_ms, .n_ports = read_ports(spec, NULL)};
    if (p->n_ports > 0) {
        p->ports = kvs_calloc(p->n_ports, sizeof *p->ports);
        if (p->ports == NULL) {
            return KVS_E_NOMEM;
        }
        (void)read_ports(spec, p->ports);
    }
    err = kubelet_worker_new(object, now_ms, &p->worker);
    if (err != 0) {
        kvs_free(p->ports);
        return err;
    }
    read_containers(p, object);
    resume_probes(p, object, now_ms);
    read_faults(p, object, true);
    return 0;
}

void pod_update(struct pod *p, yyjson_mut_val *object)
{
    kubelet_worker_update(p->worker, object);
    if (kube_meta_generation(object) > 0) { /* not before 1.33; every resize succeeds at once */
        kubelet_worker_show_resources(p->worker, NULL, object, object);
    }
    read_containers(p, object);
    read_faults(p, object, false);
}

void pod_fini(struct pod *p)
{
    kubelet_worker_free(p->worker);
    for (size_t i = 0; i < p->n_containers; i++) {
        kvs_free(p->containers[i].probes);
        kvs_free(p->containers[i].faults);
    }
    buf_fini(&p->complaints);
    kvs_free(p->containers);
    kvs_free(p->ports);
}
