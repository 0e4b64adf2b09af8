/* Simulates static pods. Each appears in the API server as a mirror pod:
 *
 *   directory --scan--> struct static_pod --POST--> mirror pod --watch--> struct hollow_pod
 *                         ^                                               |
 *                         `-------- deleted: recreated, still running ----'
 *
 * Only removing or changing the manifest stops the pod. */
#include <string.h>

#include "base/alloc.h"
#include "hollow.h"
#include "kube/node/kubelet/pod/static_pod.h"

/* A pod is back when a kubelet looks at its pods the next time. At once would be too early for
 * kubectl delete, which could miss that it was gone. */
enum { SYNC_MS = 1000 };

struct static_pod {
    struct list node; /* of hollow->static_pods */
    struct hollow *hollow;
    struct kubelet_manifest manifest;
    int64_t started_ms; /* its containers; 0: not yet */
    bool listed;        /* its file is there */
    bool sending;
    bool gone; /* freed with the answer */
    struct job job;
    struct loop_timer again;
};

/* --- showing it ------------------------------------------------------------------------------- */

/* The first node of the process has them. */
static struct node *static_node(const struct static_pod *sp)
{
    return &sp->hollow->nodes[0];
}

static void static_free(struct static_pod *sp)
{
    list_remove(&sp->node);
    job_cancel(&sp->job);
    loop_timer_stop(&sp->again);
    sp->gone = true;
    if (!sp->sending) {
        yyjson_mut_doc_free(sp->manifest.doc);
        kvs_free(sp);
    }
}

static void static_answered(void *ctx, const struct kube_call *call)
{
    struct static_pod *sp = ctx;
    bool exists = call->status == 0 && call->code == 409; /* its end will be heard of */

    sp->sending = false;
    if (sp->gone) {
        static_free(sp);
    } else if (!kube_call_is_ok(call) && !exists) {
        log_info(sp->hollow->log, "the API server rejected a mirror pod",
                 LOG_STR("pod", sp->manifest.key), LOG_I64("status", call->status),
                 LOG_U64("code", call->code));
        loop_timer_start(&sp->again, SYNC_MS);
    }
}

/* Creates the mirror pod if it is still missing. */
static void static_send(struct job *job)
{
    struct static_pod *sp = container_of(job, struct static_pod, job);
    const struct node *n = static_node(sp);
    struct hollow *h = sp->hollow;
    struct buf path;
    struct buf body;

    if (sp->sending || n->stopped || n->uid[0] == '\0' || h->links->pod_watch == NULL ||
        h->links->listing || kube_keymap_get(&h->links->pods, view_str(sp->manifest.key)) != NULL) {
        return;
    }
    buf_init(&path);
    buf_init(&body);
    kubelet_mirror_write(&sp->manifest, n->uid, &path, &body);
    sp->sending = true;
    calls_send(n, "POST", NULL, &path, &body, static_answered, sp);
}

static void static_again(struct loop_timer *t)
{
    struct static_pod *sp = container_of(t, struct static_pod, again);

    calls_queue(&sp->hollow->calls, QUEUE_POD, &sp->job);
}

void static_show(struct hollow *h)
{
    LIST_FOREACH(it, &h->static_pods)
    {
        calls_queue(&h->calls, QUEUE_POD, &list_entry(it, struct static_pod, node)->job);
    }
}

/* --- its mirror pod --------------------------------------------------------------------------- */

struct static_pod *static_mirrored(struct hollow *h, struct kvs_view key, yyjson_val *object)
{
    const char *uid = kubelet_mirrored_uid(object);

    LIST_FOREACH(it, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (uid != NULL && strcmp(uid, sp->manifest.uid) == 0 &&
            view_equal_str(key, sp->manifest.key)) {
            return sp;
        }
    }
    return NULL;
}

int64_t static_since_ms(const struct static_pod *sp)
{
    return sp != NULL ? sp->started_ms : 0;
}

bool static_is_orphan(const struct hollow_pod *hp, yyjson_val *object)
{
    return hp->shows == NULL && kubelet_mirrored_uid(object) != NULL;
}

void static_left(struct hollow_pod *hp)
{
    if (hp->shows != NULL && hp->shows->started_ms == 0) {
        hp->shows->started_ms = hp->pod.worker->containers[0].run.started_ms;
    }
    LIST_FOREACH(it, &hp->node->hollow->static_pods)
    {
        loop_timer_start(&list_entry(it, struct static_pod, node)->again, SYNC_MS);
    }
}

const char *static_uid(const struct static_pod *sp)
{
    return sp->manifest.uid;
}

/* --- files ------------------------------------------------------------------------------------ */

static struct static_pod *static_find(const struct hollow *h, const struct kubelet_manifest *m)
{
    LIST_FOREACH(it, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (strcmp(sp->manifest.hash, m->hash) == 0 && strcmp(sp->manifest.key, m->key) == 0) {
            return sp;
        }
    }
    return NULL;
}

static int static_add(void *ctx, const char *path, struct kubelet_manifest *m)
{
    struct hollow *h = ctx;
    struct static_pod *sp = static_find(h, m);

    (void)path;
    if (sp != NULL) {
        sp->listed = true;
        return 0;
    }
    sp = kvs_calloc(1, sizeof *sp);
    if (sp == NULL) {
        return KVS_E_NOMEM;
    }
    sp->hollow = h;
    sp->manifest = *m;
    m->doc = NULL;
    sp->listed = true;
    job_init(&sp->job, static_send);
    loop_timer_init(h->loop, &sp->again, static_again);
    list_push_back(&h->static_pods, &sp->node);
    return 0;
}

/* Its manifest was removed or changed. */
static void static_remove(struct static_pod *sp)
{
    struct hollow_pod *hp = kube_keymap_get(&sp->hollow->links->pods, view_str(sp->manifest.key));

    if (hp != NULL && hp->shows == sp) {
        hp->shows = NULL;
        hollow_pod_end(hp);
    }
    static_free(sp);
}

static void static_scan(struct loop_timer *t)
{
    struct hollow *h = container_of(t, struct hollow, static_timer);
    const struct kubelet_manifest_scan scan = {.directory = h->options.static_pods,
                                               .node = h->nodes[0].name,
                                               .now_ms = hollow_now_ms(h),
                                               .log = h->log,
                                               .found = static_add,
                                               .ctx = h};
    bool is_known;

    LIST_FOREACH(it, &h->static_pods)
    {
        list_entry(it, struct static_pod, node)->listed = false;
    }
    is_known = kubelet_manifests_scan(&scan);
    LIST_FOREACH_SAFE(it, after, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (is_known && !sp->listed) {
            static_remove(sp);
        }
    }
    static_show(h);
    loop_timer_start(&h->static_timer, h->options.static_ms);
}

/* --- life ------------------------------------------------------------------------------------- */

void static_open(struct hollow *h)
{
    list_init(&h->static_pods);
    loop_timer_init(h->loop, &h->static_timer, static_scan);
    if (h->options.static_pods != NULL) {
        static_scan(&h->static_timer);
    }
}

void static_close(struct hollow *h)
{
    loop_timer_stop(&h->static_timer);
    LIST_FOREACH_SAFE(it, after, &h->static_pods)
    {
        static_free(list_entry(it, struct static_pod, node));
    }
}
