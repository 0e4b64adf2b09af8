#include "kube/node/kubelet/driver/devices/pods_api.h"

#include <stdio.h>
#include <string.h>

#include "base/checksum.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/object/codec/decode.h"
#include "kube/object/codec/proto.h"
#include "kube/object/json/edit.h"
#include "kube/object/patch/patch_strategic.h"

enum event_type { EVENT_ADDED = 1, EVENT_MODIFIED, EVENT_DELETED, EVENT_SYNCED };

enum { BACKLOG_BYTES = 4 << 20 };

/* In the arena of its call. */
struct watcher {
    struct list node;
    struct rpc_call *call;
    size_t queued_max; /* 0: the stream has been ended */
};

/* --- encoding --------------------------------------------------------------------------------- */

/* Until the runtime has been asked, a stored Ready may be from before a reboot. */
static void write_status_patch(const struct pod *p, struct buf *to)
{
    const struct node_state *node = &p->kubelet->node;

    if (p->stage != POD_NEW) {
        kubelet_worker_print_status(p->worker, p->worker->uid, node->runtime_name,
                                    node->machine.addresses, to);
    } else if (p->file != NULL) {
        buf_append_str(to, "{\"status\":{\"phase\":\"Pending\"}}");
    } else {
        buf_append_str(to, "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\","
                           "\"reason\":\"ContainersNotReady\"}]}}");
    }
}

static yyjson_mut_val *identity_of(struct kube_edit *e, const struct kubelet_worker *w)
{
    yyjson_mut_val *pod = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, pod, "metadata");

    edit_text(e, metadata, "name", view_str(w->name));
    edit_text(e, metadata, "namespace", view_str(w->namespace));
    edit_text(e, metadata, "uid", view_str(w->uid));
    return pod;
}

/* A pod that is gone has only its identity. So has one that does not fit the schema, as a manifest
 * may not, because it must not hide the others. */
static void encode(const struct pod *p, struct buf *to)
{
    const struct kube_message *type =
        kube_kind_message(kube_kind_find_api(view_str("v1"), view_str("Pod")));
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *pod = kube_json_copy(e.doc, pod_object(p));
    struct kube_report report;
    BUF(patch);
    int err;

    kube_report_init(&report, false);
    write_status_patch(p, &patch);
    err = kube_decode(e.doc, type, pod, &report);
    if (err == 0) {
        err = kube_patch_strategic(e.doc, type, pod, edit_json(&e, buf_view(&patch)), &pod, NULL);
    }
    if (err != 0) {
        failure_note(p->kubelet, "FailedEncodePod", p->worker->name, kvs_strerror(err));
    }
    pod = err != 0 || p->gone ? identity_of(&e, p->worker) : pod;
    to->failed = kube_decode(e.doc, type, pod, &report) != 0 ||
                 kube_proto_encode_message(to, type, pod) != 0;
    kube_report_fini(&report);
    yyjson_mut_doc_free(e.doc);
}

/* --- events ----------------------------------------------------------------------------------- */

static void send_event(struct watcher *w, enum event_type type, const struct buf *pod)
{
    BUF(event);

    if (w->queued_max == 0) {
        return;
    }
    pbc_pack(&event, &pa__event__descriptor,
             &(Pa__Event){.type = (int32_t)type, .pod = pbc_bytes(buf_view(pod))});
    if (pod->failed) {
        w->queued_max = 0;
        rpc_stream_finish(w->call, RPC_INTERNAL, "cannot encode a pod");
    } else if (rpc_stream_queued(w->call) > w->queued_max ||
               rpc_stream_send_copy(w->call, buf_view(&event)) != 0) {
        w->queued_max = 0;
        rpc_stream_finish(w->call, RPC_RESOURCE_EXHAUSTED, "the client reads too slowly");
    }
}

/* Encodes the pod into `to`, and sends it to the watchers unless they have it. */
static void publish(struct pod *p, struct buf *to)
{
    enum event_type type = p->shown_hash == 0 ? EVENT_ADDED : EVENT_MODIFIED;
    uint64_t hash;

    encode(p, to);
    hash = checksum64(to->data, to->len, p->gone) | 1;
    p->is_shown = p->stage != POD_NEW;
    LIST_FOREACH(it, &p->kubelet->pod_watchers)
    {
        if (hash != p->shown_hash) {
            send_event(list_entry(it, struct watcher, node), p->gone ? EVENT_DELETED : type, to);
        }
    }
    p->shown_hash = hash;
}

void pods_api_follow(struct pod *p)
{
    BUF(bytes);

    if (!list_empty(&p->kubelet->pod_watchers) && (!p->is_shown || p->worker->changed)) {
        publish(p, &bytes);
    }
}

/* --- methods ---------------------------------------------------------------------------------- */

/* False if the call has been refused. */
static bool is_ready(const struct kubelet *k, struct rpc_call *call)
{
    if (!devices_is_on(call, DEVICES_PODS)) {
        return false;
    }
    if (!k->pods_loaded || !k->static_loaded) {
        rpc_fail(call, RPC_FAILED_PRECONDITION, "Kubelet is initializing");
        return false;
    }
    return true;
}

/* The pod with the next greater uid; the first after NULL, and NULL after the last. */
static struct pod *next_pod(const struct kubelet *k, const struct pod *after)
{
    struct pod *next = NULL;

    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (!p->gone && (after == NULL || strcmp(p->worker->uid, after->worker->uid) > 0) &&
            (next == NULL || strcmp(p->worker->uid, next->worker->uid) < 0)) {
            next = p;
        }
    }
    return next;
}

/* `uid` NULL: all pods. */
static void reply_pods(const struct kubelet *k, struct rpc_call *call, const char *uid)
{
    char why[128];
    BUF(reply);

    for (const struct pod *p = next_pod(k, NULL); p != NULL; p = next_pod(k, p)) {
        BUF(pod);

        if (uid == NULL || strcmp(uid, p->worker->uid) == 0) {
            encode(p, &pod);
            pbc_pack(&reply, &pa__pod__descriptor, &(Pa__Pod){.pod = pbc_bytes(buf_view(&pod))});
            reply.failed = reply.failed || pod.failed;
        }
    }
    if (reply.failed) {
        rpc_fail(call, RPC_INTERNAL, "cannot encode a pod");
    } else if (uid != NULL && reply.len == 0) {
        (void)snprintf(why, sizeof why, "pod with UID %.80s not found", uid);
        rpc_fail(call, RPC_NOT_FOUND, why);
    } else {
        rpc_reply_copy(call, buf_view(&reply));
    }
}

static void serve_list(void *k, struct rpc_call *call)
{
    if (is_ready(k, call)) {
        reply_pods(k, call, NULL);
    }
}

static void serve_get(void *k, struct rpc_call *call)
{
    const Pa__GetRequest *request =
        pbc_unpack(rpc_call_arena(call), &pa__get_request__descriptor, rpc_call_request(call));

    if (request == NULL) {
        rpc_fail(call, RPC_INTERNAL, "cannot decode the request");
    } else if (is_ready(k, call)) {
        reply_pods(k, call, request->uid);
    }
}

static void watch_closed(struct rpc_call *call, bool canceled)
{
    struct watcher *w = rpc_call_user(call);

    (void)canceled;
    list_remove(&w->node);
}

static void serve_watch(void *ctx, struct rpc_call *call)
{
    static const struct rpc_stream_ops ops = {.on_closed = watch_closed};
    struct watcher *w = arena_alloc(rpc_call_arena(call), sizeof *w);
    struct kubelet *k = ctx;
    BUF(pod);

    if (!is_ready(k, call)) {
        return;
    }
    *w = (struct watcher){.call = call, .queued_max = SIZE_MAX};
    rpc_call_set_user(call, w);
    rpc_stream_start(call, &ops);
    for (struct pod *p = next_pod(k, NULL); p != NULL; p = next_pod(k, p)) {
        publish(p, &pod);
        send_event(w, EVENT_ADDED, &pod);
        buf_clear(&pod);
    }
    send_event(w, EVENT_SYNCED, &pod);
    w->queued_max = w->queued_max != 0 ? rpc_stream_queued(call) + BACKLOG_BYTES : 0;
    list_push_back(&k->pod_watchers, &w->node);
}

int pods_api_serve(struct kubelet *k)
{
    struct rpc_server *s = k->devices->server;
    int err = rpc_method(s, "/v1alpha1.Pods/ListPods", RPC_UNARY, serve_list, k);

    err = err != 0 ? err : rpc_method(s, "/v1alpha1.Pods/GetPod", RPC_UNARY, serve_get, k);
    return err != 0 ? err
                    : rpc_method(s, "/v1alpha1.Pods/WatchPods", RPC_SERVER_STREAM, serve_watch, k);
}
