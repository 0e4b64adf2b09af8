/* Pods from files, as a kubelet runs them without being asked by anybody. The API server gets to
 * see each as a mirror pod:
 *
 *   folder --now and again--> struct static_pod --POST--> mirror pod --watch--> struct hollow_pod
 *                               ^                                               |
 *                               `-------- deleted: shown again, still running --'
 *
 * Deleting a mirror pod stops nothing; removing or changing its file does. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "hollow.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/text/timestamp.h"

/* A pod is back when a kubelet looks at its pods the next time. At once would be too early for
 * kubectl delete, which could miss that it was gone. */
enum { SYNC_MS = 1000, PODS_MAX = 64, HASH_MAX = 33, KEY_MAX = 320 };

struct static_pod {
    struct list node; /* of hollow->static_pods */
    struct hollow *hollow;
    char key[KEY_MAX];   /* of its mirror pod */
    char hash[HASH_MAX]; /* of its file: who it is, as long as it stays the same */
    yyjson_mut_doc *doc; /* the mirror pod, but for its owner's uid */
    int64_t started_ms;  /* its containers; 0: not yet */
    bool listed;         /* its file is there */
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
        yyjson_mut_doc_free(sp->doc);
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
        log_info(sp->hollow->log, "the API server rejected a mirror pod", LOG_STR("pod", sp->key),
                 LOG_I64("status", call->status), LOG_U64("code", call->code));
        loop_timer_start(&sp->again, SYNC_MS);
    }
}

/* The node owns the mirror pod, which ends with it. */
static int static_write(struct static_pod *sp, struct buf *to)
{
    yyjson_mut_val *root = yyjson_mut_doc_get_root(sp->doc);
    struct kube_edit edit = {.doc = sp->doc};
    struct buf owner;

    buf_init(&owner);
    buf_printf(&owner,
               "[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"%s\",\"uid\":\"%s\","
               "\"controller\":true}]",
               static_node(sp)->name, static_node(sp)->uid);
    edit_put(&edit, kube_json_get(root, "metadata"), "ownerReferences",
             edit_json(&edit, buf_view(&owner)));
    buf_fini(&owner);
    return edit.failed ? KVS_E_NOMEM : kube_json_write(to, root);
}

/* Whoever finds it missing queues this; here it is known whether it has to be made. */
static void static_send(struct job *job)
{
    struct static_pod *sp = container_of(job, struct static_pod, job);
    const struct node *n = static_node(sp);
    struct hollow *h = sp->hollow;
    struct buf path;
    struct buf body;

    if (sp->sending || n->stopped || n->uid[0] == '\0' || h->pod_watch == NULL || h->listing ||
        kube_keymap_get(&h->pods, view_str(sp->key)) != NULL) {
        return;
    }
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%.*s/pods", (int)strcspn(sp->key, "/"), sp->key);
    if (static_write(sp, &body) != 0) {
        body.failed = true; /* answered as what could not be sent */
    }
    sp->sending = true;
    calls_send(&h->calls, "POST", NULL, &path, &body, static_answered, sp);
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

static const char *mirror_hash(yyjson_val *object)
{
    yyjson_val *annotations = yyjson_ptr_get(object, "/metadata/annotations");

    return yyjson_get_str(yyjson_obj_get(annotations, "kubernetes.io/config.mirror"));
}

struct static_pod *static_mirrored(struct hollow *h, struct kvs_view key, yyjson_val *object)
{
    const char *hash = mirror_hash(object);

    LIST_FOREACH(it, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (hash != NULL && strcmp(hash, sp->hash) == 0 && view_equal_str(key, sp->key)) {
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
    return hp->shows == NULL && mirror_hash(object) != NULL;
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
    return sp->hash;
}

/* --- files ------------------------------------------------------------------------------------ */

/* What a kubelet adds to a file's pod. */
static void static_complete(struct static_pod *sp, struct kube_edit *e, yyjson_mut_val *root)
{
    static const char tolerations[] = "[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}]";
    yyjson_mut_val *metadata = edit_object(e, root, "metadata");
    yyjson_mut_val *spec = edit_object(e, root, "spec");
    yyjson_mut_val *annotations = edit_object(e, metadata, "annotations");
    const char *node = static_node(sp)->name;
    int64_t now_ms = hollow_now_ms(sp->hollow);
    char seen[KUBE_TIME_TEXT_MAX];
    struct kvs_view namespace;
    struct kvs_view name = kube_json_get_str(metadata, "name");
    char full[256]; /* a pod's name has 253 at most */

    (void)kube_time_print_micro(
        (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000}, seen);
    (void)snprintf(full, sizeof full, "%.*s-%s", (int)name.len, (const char *)name.data, node);
    edit_text(e, metadata, "name", view_str(full));
    edit_default_text(e, metadata, "namespace", "default");
    edit_text(e, annotations, "kubernetes.io/config.hash", view_str(sp->hash));
    edit_text(e, annotations, "kubernetes.io/config.mirror", view_str(sp->hash));
    edit_text(e, annotations, "kubernetes.io/config.seen", view_str(seen));
    edit_text(e, annotations, "kubernetes.io/config.source", view_str("file"));
    edit_text(e, spec, "nodeName", view_str(node));
    edit_put(e, spec, "tolerations", edit_json(e, view_str(tolerations)));
    namespace = kube_json_get_str(metadata, "namespace");
    if (!e->failed) {
        (void)snprintf(sp->key, sizeof sp->key, "%.63s/%s", (const char *)namespace.data, full);
    }
}

static int static_parse(struct static_pod *sp, struct kvs_view text, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kube_edit edit = {.doc = sp->doc};
    yyjson_mut_val *root = NULL;
    int err = kube_yaml_read_into(sp->doc, text, &limits, &root, NULL, error);

    if (err == 0 &&
        (!kube_json_is(root, "kind", "Pod") || !kube_json_is(root, "apiVersion", "v1") ||
         kube_json_get_str(kube_json_get(root, "metadata"), "name").len == 0)) {
        (void)snprintf(error->msg, sizeof error->msg, "not a v1 Pod with a name");
        err = KVS_E_INVALID;
    }
    if (err != 0) {
        return err;
    }
    (void)snprintf(sp->hash, sizeof sp->hash, "%016llx%016llx",
                   (unsigned long long)checksum64(text.data, text.len, 0),
                   (unsigned long long)checksum64(text.data, text.len, 1));
    yyjson_mut_doc_set_root(sp->doc, root);
    static_complete(sp, &edit, root);
    return edit.failed ? KVS_E_NOMEM : 0;
}

static struct static_pod *static_find(const struct hollow *h, const struct static_pod *like)
{
    LIST_FOREACH(it, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (strcmp(sp->hash, like->hash) == 0 && strcmp(sp->key, like->key) == 0) {
            return sp;
        }
    }
    return NULL;
}

/* A file that is as it was changes nothing. */
static int static_add(struct hollow *h, struct kvs_view text, struct kvs_error *error)
{
    struct static_pod *sp = kvs_calloc(1, sizeof *sp);
    struct static_pod *known;
    int err;

    if (sp == NULL) {
        return KVS_E_NOMEM;
    }
    sp->hollow = h;
    sp->listed = true;
    list_init(&sp->node);
    job_init(&sp->job, static_send);
    loop_timer_init(h->loop, &sp->again, static_again);
    sp->doc = kube_json_new(kube_json_heap());
    err = sp->doc == NULL ? KVS_E_NOMEM : static_parse(sp, text, error);
    known = err == 0 ? static_find(h, sp) : NULL;
    if (known != NULL) {
        known->listed = true;
    }
    if (err != 0 || known != NULL) {
        static_free(sp);
        return err;
    }
    list_push_back(&h->static_pods, &sp->node);
    return 0;
}

static int static_read(const char *path, struct buf *to)
{
    FILE *file = fopen(path, "re");
    uint8_t *at;
    size_t len;

    if (file == NULL) {
        return KVS_E_IO;
    }
    do {
        at = buf_reserve(to, 4096);
        len = at != NULL ? fread(at, 1, 4096, file) : 0;
        to->len += len;
    } while (len > 0 && to->len <= KUBE_JSON_BYTES_MAX);
    (void)fclose(file);
    return to->failed ? KVS_E_NOMEM : 0;
}

static void static_read_file(struct hollow *h, const char *name)
{
    struct kvs_error error = {0};
    char path[1024];
    struct buf text;
    int err;

    (void)snprintf(path, sizeof path, "%s/%s", h->options.static_pods, name);
    buf_init(&text);
    err = static_read(path, &text);
    if (err == 0) {
        err = static_add(h, buf_view(&text), &error);
    }
    if (err != 0) {
        log_warn(h->log, "ignored an invalid static pod manifest", LOG_STR("file", path),
                 LOG_STR("why", error.msg[0] != '\0' ? error.msg : kvs_strerror(err)));
    }
    buf_fini(&text);
}

/* Its file is gone, or says something else. */
static void static_remove(struct static_pod *sp)
{
    struct hollow_pod *hp = kube_keymap_get(&sp->hollow->pods, view_str(sp->key));

    if (hp != NULL && hp->shows == sp) {
        hp->shows = NULL;
        hollow_pod_end(hp);
    }
    static_free(sp);
}

static void static_scan(struct loop_timer *t)
{
    struct hollow *h = container_of(t, struct hollow, static_timer);
    struct dirent **files = NULL;
    int n = scandir(h->options.static_pods, &files, NULL, alphasort);

    LIST_FOREACH(it, &h->static_pods)
    {
        list_entry(it, struct static_pod, node)->listed = n < 0; /* who cannot look knows nothing */
    }
    for (int i = 0; i < n; i++) {
        if (files[i]->d_name[0] != '.' && i < PODS_MAX) {
            static_read_file(h, files[i]->d_name);
        }
        free(files[i]);
    }
    free(files);
    LIST_FOREACH_SAFE(it, after, &h->static_pods)
    {
        struct static_pod *sp = list_entry(it, struct static_pod, node);

        if (!sp->listed) {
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
