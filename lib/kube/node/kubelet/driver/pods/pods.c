/* Watches the pods that are bound to this node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/must.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/kubelet.h"

enum { CLOCK_CHECK_MS = 5000, CLOCK_JUMP_MS = 60 * 1000 };

struct pod *pods_find(struct kubelet *k, const char *namespace, const char *name, const char *uid)
{
    char key[400];
    struct pod *p;

    (void)snprintf(key, sizeof key, "%s/%s", namespace, name);
    p = kube_keymap_get(&k->by_key, view_str(key));
    if (p != NULL && (uid == NULL || strcmp(p->worker->uid, uid) == 0)) {
        return p;
    }
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *leaving = list_entry(it, struct pod, node);

        if (uid != NULL && leaving->gone && strcmp(leaving->worker->uid, uid) == 0) {
            return leaving;
        }
    }
    return NULL;
}

void pods_step(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->pods)
    {
        pod_step(list_entry(it, struct pod, node));
    }
}

static void pods_remove(struct kubelet *k, struct kvs_view key)
{
    struct pod *p = kube_keymap_remove(&k->by_key, key);

    if (p != NULL) {
        pod_forget(p);
    }
}

static void pods_add(struct kubelet *k, const struct kube_reflect_object *o)
{
    struct pod *p = pod_new(k, o->key, o->json, NULL);
    void *old;

    if (p == NULL) {
        return; /* skip an invalid pod */
    }
    must(kube_keymap_put(&k->by_key, p->key, p, &old));
    p->listed = true;
    runtime_look(k); /* an earlier kubelet may have started it */
}

static int pods_on_object(void *ctx, const struct kube_reflect_object *o)
{
    struct kubelet *k = ctx;
    struct pod *p = kube_keymap_get(&k->by_key, o->key);
    const char *uid = yyjson_get_str(yyjson_ptr_get(o->root, "/metadata/uid"));

    if (static_on_object(k, o) || (p != NULL && p->file != NULL)) {
        return 0;
    }
    if (p != NULL && (uid == NULL || strcmp(uid, p->worker->uid) != 0)) {
        pods_remove(k, o->key); /* replaced by a pod of the same name */
        p = NULL;
    }
    if (p == NULL) {
        pods_add(k, o);
        return 0;
    }
    p->listed = true;
    pod_update(p, o->json);
    return 0;
}

static int pods_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct kubelet *k = ctx;
    struct pod *p = kube_keymap_get(&k->by_key, o->key);

    /* A user's pod may have had the same name as a static pod. */
    if (!static_on_deleted(k, o) && p != NULL && p->file == NULL) {
        yyjson_val *grace = yyjson_ptr_get(o->root, "/metadata/deletionGracePeriodSeconds");

        if (grace != NULL) { /* a forced deletion shortens it */
            kubelet_worker_delete(p->worker, yyjson_get_sint(grace));
        }
        pods_remove(k, o->key);
    }
    return 0;
}

static void pods_reset(void *ctx)
{
    struct kubelet *k = ctx;
    struct kube_keymap_at at = {0, 0};
    struct pod *p;

    while ((p = kube_keymap_next(&k->by_key, &at, NULL)) != NULL) {
        p->listed = false;
    }
}

/* Pods that are missing from the list were deleted while the watch was down. */
static void pods_on_loaded(void *ctx, uint64_t revision)
{
    struct kubelet *k = ctx;

    (void)revision;
    k->pods_loaded = true;
    LIST_FOREACH_SAFE(it, after, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (!p->listed && !p->gone && p->file == NULL) {
            pods_remove(k, p->key);
        } else {
            pod_step(p);
        }
    }
    runtime_look(k);
}

static void pods_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void pods_wake(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops pod_ops = {
    .reset = pods_reset,
    .put = pods_on_object,
    .loaded = pods_on_loaded,
    .changed = pods_on_object,
    .deleted = pods_on_deleted,
    .progress = pods_progress,
    .wake = pods_wake,
};

static int64_t clock_offset_ms(const struct kubelet *k)
{
    return kubelet_now_ms(k) - (int64_t)loop_now_ms(k->loop);
}

/* After a jump of the wall clock, or a suspend, the pods' tokens are invalid. */
static void pods_check_clock(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, clock_timer);
    int64_t jump_ms = clock_offset_ms(k) - k->clock_offset_ms;

    k->clock_offset_ms += jump_ms;
    if (llabs(jump_ms) < CLOCK_JUMP_MS) {
        return;
    }
    log_info(k->log, "the clock has jumped; refreshing tokens", LOG_I64("seconds", jump_ms / 1000));
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (p->refresh.active) {
            loop_timer_start(&p->refresh, 1);
        }
    }
}

void pods_open(struct kubelet *k)
{
    char query[400];

    k->clock_offset_ms = clock_offset_ms(k);
    loop_timer_init(k->loop, &k->clock_timer, pods_check_clock);
    loop_timer_start_repeat(&k->clock_timer, CLOCK_CHECK_MS, CLOCK_CHECK_MS);
    (void)snprintf(query, sizeof query, "fieldSelector=spec.nodeName%%3D%s", k->options.hostname);
    must(kube_reflect_open(k->loop, k->log, k->https,
                           kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
                           query, &pod_ops, k, &k->pod_watch));
}

/* The containers keep running. */
void pods_close(struct kubelet *k)
{
    loop_timer_stop(&k->clock_timer);
    LIST_FOREACH_SAFE(it, after, &k->pods)
    {
        pod_free(list_entry(it, struct pod, node));
    }
    kube_keymap_fini(&k->by_key);
}
