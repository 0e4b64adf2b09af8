/* Connects a pod's API object to its worker. A per-pod timer steps the worker, and changes are
 * reported.
 *
 *   object appears ----> pod_step ---> PATCH status ---> ...
 *   deletionTimestamp -> pod_step ---> PATCH status ---> DELETE, grace 0, this uid ---> gone */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "hollow.h"
#include "kube/object/meta/object_meta.h"

/* --- what pods see and say -------------------------------------------------------------------- */

/* Names beyond IMAGES_MAX are pulled every time. */
static bool host_has_image(void *ctx, const char *image)
{
    struct node *n = ((struct hollow_pod *)ctx)->node;
    struct hollow *h = n->hollow;
    uint64_t bit;
    size_t i = 0;

    while (i < h->n_images && strcmp(h->images[i], image) != 0) {
        i++;
    }
    if (i == IMAGES_MAX) {
        return false;
    }
    if (i == h->n_images) {
        h->images[i] = kvs_strdup(image);
        h->n_images += h->images[i] != NULL;
        if (h->images[i] == NULL) {
            return false;
        }
    }
    bit = UINT64_C(1) << i;
    if ((n->images & bit) != 0) {
        return true;
    }
    n->images |= bit;
    return false;
}

static const char *host_address(void *ctx)
{
    struct hollow_pod *hp = ctx;
    char *text = hp->node->hollow->address;

    if (hp->pod.worker->host_network) {
        node_host_ip(hp->node, text);
        return text;
    }
    if (hp->address == 0) {
        hp->address = node_take_address(hp->node);
    }
    address_print(hp->address, text);
    return hp->address != 0 ? text : NULL;
}

static void host_event(void *ctx, const struct kubelet_effect *e)
{
    const struct hollow_pod *hp = ctx;
    const struct kubelet_worker *w = hp->pod.worker;
    struct events *events = hp->node->hollow->events;
    struct event_about about = {.kind = "Pod",
                                .namespace = w->namespace,
                                .name = w->name,
                                .uid = hp->shows != NULL ? static_uid(hp->shows) : w->uid};

    if (e->container != KUBELET_WHOLE_POD) {
        about.container = w->containers[e->container].name;
        about.list = kubelet_role_list(w->containers[e->container].role);
    }
    if (events != NULL) {
        events_tell(events, hp->node, &about, e->warning, e->reason, e->message);
    }
}

static struct pod_host host_of(struct hollow_pod *hp)
{
    return (struct pod_host){.ctx = hp,
                             .effects = &hp->node->hollow->effects,
                             .has_image = host_has_image,
                             .address = host_address,
                             .event = host_event};
}

void hollow_pod_tell_mount(struct hollow_pod *hp, const char *volume, const char *why)
{
    char text[1024];

    (void)snprintf(text, sizeof text, "MountVolume.SetUp failed for volume \"%s\" : %s", volume,
                   why);
    host_event(hp, &(struct kubelet_effect){.container = KUBELET_WHOLE_POD,
                                            .warning = true,
                                            .reason = "FailedMount",
                                            .message = text});
}

/* --- end -------------------------------------------------------------------------------------- */

void hollow_pod_free(struct hollow_pod *hp)
{
    needs_close(hp->needs);
    loop_timer_stop(&hp->timer);
    job_cancel(&hp->job);
    list_remove(&hp->of_node);
    if (hp->address != 0) {
        node_release_address(hp->node, hp->address);
    }
    pod_fini(&hp->pod);
    kvs_free(hp);
}

void hollow_pod_drop(struct hollow_pod *hp)
{
    hp->gone = true;
    if (!hp->sending) {
        hollow_pod_free(hp);
    }
}

/* --- reports ---------------------------------------------------------------------------------- */

static void pod_path(const struct hollow_pod *hp, const char *suffix, struct buf *to)
{
    buf_init(to);
    buf_printf(to, "/api/v1/namespaces/%s/pods/%s%s", hp->pod.worker->namespace,
               hp->pod.worker->name, suffix);
}

static void hollow_pod_answered(void *ctx, const struct kube_call *call)
{
    struct hollow_pod *hp = ctx;

    hp->sending = false;
    if (hp->gone) {
        hollow_pod_free(hp);
        return;
    }
    if (!kube_call_is_ok(call) && call->code != 404) {
        hp->deleted = false;
    }
    kubelet_worker_reported(hp->pod.worker, call->status == 0 ? call->code : 0,
                            hollow_now_ms(hp->node->hollow));
    hollow_pod_advance(hp);
}

static void hollow_pod_report(struct hollow_pod *hp)
{
    char host_ip[ADDRESS_MAX];
    struct buf path;
    struct buf body;

    node_host_ip(hp->node, host_ip);
    pod_path(hp, "/status", &path);
    buf_init(&body);
    kubelet_worker_write_status(hp->pod.worker, hp->pod.worker->uid, POD_RUNTIME, host_ip, &body);
    calls_send(hp->node, "PATCH", "application/strategic-merge-patch+json", &path, &body,
               hollow_pod_answered, hp);
}

static void hollow_pod_delete(struct hollow_pod *hp)
{
    struct buf path;
    struct buf body;

    hp->deleted = true;
    pod_path(hp, "", &path);
    buf_init(&body);
    buf_printf(&body,
               "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"gracePeriodSeconds\":0,"
               "\"preconditions\":{\"uid\":\"%s\"}}",
               hp->pod.worker->uid);
    calls_send(hp->node, "DELETE", NULL, &path, &body, hollow_pod_answered, hp);
}

/* Of a file's pod only the object goes. */
static bool may_go(const struct hollow_pod *hp)
{
    const struct kubelet_worker *w = hp->pod.worker;

    return hp->doomed && !hp->deleted && kubelet_worker_is_reported(w) &&
           (hp->shows != NULL || kubelet_worker_is_stopped(w));
}

static void hollow_pod_send(struct job *job)
{
    struct hollow_pod *hp = container_of(job, struct hollow_pod, job);

    if (hp->sending || hp->node->stopped) {
        return;
    }
    hp->sending = hp->pod.worker->changed || may_go(hp);
    if (hp->pod.worker->changed) {
        hollow_pod_report(hp);
    } else if (hp->sending) {
        hollow_pod_delete(hp);
    }
}

/* --- admission -------------------------------------------------------------------------------- */

static bool has_begun(const struct hollow_pod *hp)
{
    return hp->admitted || hp->pod.worker->sandbox != KUBELET_SANDBOX_NONE;
}

static bool is_port_taken(const struct hollow_pod *hp)
{
    LIST_FOREACH(it, &hp->node->pods)
    {
        const struct hollow_pod *other = list_entry(it, struct hollow_pod, of_node);

        if (other != hp && has_begun(other) && !other->gone && !other->pod.worker->over &&
            !other->doomed && pod_ports_clash(&hp->pod, &other->pod)) {
            return true;
        }
    }
    return false;
}

/* Who was bound without a scheduler may not fit. */
static void hollow_pod_admit(struct hollow_pod *hp, const struct pod_host *host, int64_t now_ms)
{
    if (!has_begun(hp) && !hp->pod.worker->over && hp->pod.n_ports > 0 && is_port_taken(hp)) {
        pod_reject_ports(&hp->pod, host, now_ms);
    }
    hp->admitted = true;
}

/* --- time ------------------------------------------------------------------------------------- */

void hollow_pod_advance(struct hollow_pod *hp)
{
    struct node *n = hp->node;
    struct pod_host host = host_of(hp);
    int64_t now_ms = hollow_now_ms(n->hollow);
    int64_t due_ms;

    if (n->stopped || n->link->listing) {
        return; /* node_start and the end of the list call again */
    }
    if (!n->hollow->options.runs_pods && !hp->doomed) {
        return;
    }
    hollow_pod_admit(hp, &host, now_ms);
    due_ms = pod_step(&hp->pod, &host, now_ms);
    if (due_ms != KUBELET_NEVER) {
        loop_timer_start(&hp->timer, due_ms > now_ms ? (uint64_t)(due_ms - now_ms) : 1);
    }
    if (!hp->sending && (hp->pod.worker->changed || may_go(hp))) {
        calls_queue(&n->hollow->calls, QUEUE_POD, &hp->job);
    }
}

static void hollow_pod_due(struct loop_timer *t)
{
    hollow_pod_advance(container_of(t, struct hollow_pod, timer));
}

void hollow_pod_end(struct hollow_pod *hp)
{
    hp->doomed = true;
    kubelet_worker_delete(hp->pod.worker, hp->pod.worker->grace_s);
    hollow_pod_advance(hp);
}

void pods_resume(struct node *n)
{
    static_show(n->hollow);
    LIST_FOREACH(it, &n->pods)
    {
        struct hollow_pod *hp = list_entry(it, struct hollow_pod, of_node);

        if (!hp->gone) {
            hollow_pod_advance(hp);
        }
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

void hollow_pod_see(struct hollow_pod *hp, yyjson_mut_val *object)
{
    bool is_resumed = !hp->admitted && !hp->pod.worker->changed;
    char host_ip[ADDRESS_MAX];

    hp->doomed = hp->doomed || kube_meta_is_deleting(object);
    if (hp->shows == NULL) {
        pod_update(&hp->pod, object);
    }
    if (is_resumed && !hp->doomed) {
        hp->pod.worker->changed = false; /* the stored status decides */
    }
    node_host_ip(hp->node, host_ip);
    kubelet_worker_reconcile(hp->pod.worker, kube_json_get(object, "status"), POD_RUNTIME, host_ip,
                             hollow_now_ms(hp->node->hollow));
}

/* Lives through the time until now, without events. */
static void hollow_pod_catch_up(struct hollow_pod *hp, int64_t since_ms)
{
    struct pod_host host = host_of(hp);
    int64_t now_ms = hollow_now_ms(hp->node->hollow);

    host.event = NULL;
    for (int64_t at_ms = since_ms; at_ms <= now_ms;) {
        at_ms = pod_step(&hp->pod, &host, at_ms);
    }
}

struct hollow_pod *hollow_pod_new(struct node *n,
                                  yyjson_mut_val *object,
                                  struct kvs_view key,
                                  int64_t running_since_ms)
{
    struct hollow *h = n->hollow;
    struct hollow_pod *hp = kvs_calloc(1, sizeof *hp + key.len);
    bool is_new = running_since_ms == 0;

    if (hp == NULL || pod_init(&hp->pod, object, is_new ? hollow_now_ms(h) : running_since_ms,
                               is_new ? h->options.pod_delay_ms : 0) != 0) {
        kvs_free(hp);
        return NULL;
    }
    hp->node = n;
    memcpy(hp + 1, key.data, key.len);
    hp->key = view_make(hp + 1, key.len);
    job_init(&hp->job, hollow_pod_send);
    loop_timer_init(h->loop, &hp->timer, hollow_pod_due);
    list_push_back(&n->pods, &hp->of_node);
    if (hp->pod.worker->ip != NULL && !hp->pod.worker->host_network) {
        hp->address = node_keep_address(n, hp->pod.worker->ip); /* from before this process */
    }
    if (!is_new) {
        hollow_pod_catch_up(hp, running_since_ms);
    }
    return hp;
}
