/* Syncs the node's CSI drivers to the API server. One sync runs at a time:
 *
 *   begin --> PATCH Node --> GET CSINode --> POST or PUT --> end
 *     ^        (only what has changed)                        |
 *     `------------- again: a driver has come or gone --------' */
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/object/meta/object_meta.h"

enum {
    RETRY_MS = 1000,
    NOT_FOUND = 404,
    CONFLICT = 409,
    BAD_REQUEST = 400,
    FORBIDDEN = 403,
    INVALID = 422
};

#define CSI_NODES "/apis/storage.k8s.io/v1/csinodes"

static void sync_begin(struct kubelet *k);

/* --- drivers ---------------------------------------------------------------------------------- */

/* A driver that unregistered may have registered again on another socket. */
static bool is_replaced(const struct kubelet *k, const struct plugin *gone)
{
    LIST_FOREACH(it, &k->csi.plugins)
    {
        const struct plugin *p = list_entry(it, struct plugin, node);

        if ((p->state == PLUGIN_KNOWN || p->state == PLUGIN_REGISTERED) &&
            strcmp(p->member.name, gone->member.name) == 0) {
            return true;
        }
    }
    return false;
}

static struct csi_member *collect(const struct kubelet *k, struct arena *arena, size_t *ret_n)
{
    struct csi_member *members;
    size_t most = 1;
    size_t n = 0;

    LIST_FOREACH(it, &k->csi.plugins)
    {
        most++;
    }
    members = arena_calloc(arena, most, sizeof *members);
    LIST_FOREACH(it, &k->csi.plugins)
    {
        const struct plugin *p = list_entry(it, struct plugin, node);
        bool is_gone = p->state == PLUGIN_GONE;
        bool waits = p->state == PLUGIN_NEW || (p->state == PLUGIN_KNOWN && !p->is_joining);

        if (!waits && !(is_gone && is_replaced(k, p))) {
            members[n] =
                is_gone ? (struct csi_member){.name = p->member.name, .gone = true} : p->member;
            n++;
        }
    }
    *ret_n = n;
    return members;
}

/* --- completion ------------------------------------------------------------------------------- */

static void sync_again(struct kubelet *k, uint64_t after_ms)
{
    k->csi.syncing = false;
    if (!k->stopping) {
        loop_timer_start(&k->csi.retry, after_ms);
    }
}

static void sync_end(struct kubelet *k)
{
    k->csi.syncing = false;
    if (k->stopping) {
        return;
    }
    if (k->csi.again) {
        sync_begin(k); /* the drivers changed meanwhile */
        return;
    }
    LIST_FOREACH_SAFE(it, after, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        if (p->state == PLUGIN_GONE) {
            plugin_free(p);
        } else if (p->state == PLUGIN_KNOWN && p->is_joining) {
            plugin_accepted(p);
        } else if (p->state == PLUGIN_KNOWN) {
            sync_again(k, 1);
        }
    }
}

static void sync_failed(struct kubelet *k, const struct kube_call *call)
{
    unsigned code = call->status == 0 ? call->code : 0;

    LIST_FOREACH(it, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        if (p->state == PLUGIN_KNOWN && p->is_joining &&
            (code == BAD_REQUEST || code == FORBIDDEN || code == INVALID)) {
            plugin_refuse(p, "the API server rejects the driver's entry in the Node or CSINode");
        }
    }
    sync_again(k, code == CONFLICT ? 1 : RETRY_MS);
}

/* --- CSINode ---------------------------------------------------------------------------------- */

static void listed(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;

    if (kube_call_is_ok(call)) {
        sync_end(k);
    } else {
        sync_failed(k, call);
    }
}

static yyjson_mut_val *new_csi_node(const struct kubelet *k, struct kube_edit *e)
{
    struct kvs_view name = view_str(k->options.hostname);
    yyjson_mut_val *object = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, object, "metadata");
    yyjson_mut_val *owner = edit_new(e);

    edit_text(e, object, "apiVersion", VIEW_LITERAL("storage.k8s.io/v1"));
    edit_text(e, object, "kind", VIEW_LITERAL("CSINode"));
    edit_text(e, metadata, "name", name);
    edit_text(e, owner, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(e, owner, "kind", VIEW_LITERAL("Node"));
    edit_text(e, owner, "name", name);
    edit_text(e, owner, "uid", view_str(k->node.uid));
    edit_append(e, metadata, "ownerReferences", owner);
    return object;
}

/* `object` is NULL if the CSINode does not exist yet. */
static void list_members(struct kubelet *k, struct kube_edit *e, yyjson_mut_val *object)
{
    bool is_new = object == NULL;
    struct csi_member *members;
    ARENA(arena);
    struct buf path;
    struct buf body;
    size_t n;
    bool changed;

    members = collect(k, &arena, &n);
    object = is_new ? new_csi_node(k, e) : object;
    changed = csi_members_list(e, object, members, n);
    if (e->failed) {
        sync_again(k, RETRY_MS);
    } else if (!changed) {
        sync_end(k);
    } else {
        buf_init(&path);
        buf_init(&body);
        buf_printf(&path, CSI_NODES "%s%s", is_new ? "" : "/", is_new ? "" : k->options.hostname);
        body.failed = kube_json_write(&body, object) != 0 || body.failed;
        api_send(k, is_new ? "POST" : "PUT", NULL, &path, &body, listed, k);
    }
}

/* The CSINode may belong to an earlier node of the same name, and be about to be garbage
 * collected. */
static bool is_ours(const struct kubelet *k, yyjson_mut_val *object)
{
    yyjson_mut_val *owner = yyjson_mut_arr_get_first(kube_meta_owner_references(object));

    return owner == NULL || kube_json_is(owner, "uid", k->node.uid);
}

static void csi_node_known(void *ctx, const struct kube_call *call)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kubelet *k = ctx;
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *object = NULL;
    bool missing = call->status == 0 && call->code == NOT_FOUND;

    if (k->stopping ||
        (!missing && (!kube_call_is_ok(call) ||
                      kube_json_read_into(e.doc, call->json, &limits, &object, NULL) != 0))) {
        sync_again(k, RETRY_MS);
    } else if (!missing && !is_ours(k, object)) {
        struct buf path;
        struct buf body;

        buf_init(&path);
        buf_init(&body);
        buf_printf(&path, CSI_NODES "/%s", k->options.hostname);
        k->csi.again = true;
        api_send(k, "DELETE", NULL, &path, &body, listed, k);
    } else {
        list_members(k, &e, object);
    }
    yyjson_mut_doc_free(e.doc);
}

static void ask_csi_node(struct kubelet *k)
{
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, CSI_NODES "/%s", k->options.hostname);
    api_send(k, "GET", NULL, &path, &body, csi_node_known, k);
}

/* --- Node ------------------------------------------------------------------------------------- */

static void node_patched(void *ctx, const struct kube_call *call)
{
    struct kubelet *k = ctx;

    if (kube_call_is_ok(call)) {
        ask_csi_node(k);
        return;
    }
    sync_failed(k, call);
}

/* Refuses drivers whose topology conflicts with the node's labels. */
static void refuse_conflicting(struct kubelet *k, yyjson_mut_val *node)
{
    LIST_FOREACH(it, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);
        BUF(why);

        if (p->state == PLUGIN_KNOWN && !csi_member_fits(node, &p->member.info, &why)) {
            buf_append_u8(&why, 0);
            plugin_refuse(p, (const char *)why.data);
        }
    }
}

/* One new driver joins in each sync, so that a refusal has a culprit and stops no other. */
static void choose_joining(struct kubelet *k)
{
    bool is_chosen = false;

    LIST_FOREACH(it, &k->csi.plugins)
    {
        struct plugin *p = list_entry(it, struct plugin, node);

        p->is_joining = !is_chosen && p->state == PLUGIN_KNOWN;
        is_chosen = is_chosen || p->is_joining;
    }
}

static void sync_begin(struct kubelet *k)
{
    yyjson_mut_val *node = yyjson_mut_doc_get_root(k->node.object);
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    struct csi_member *members;
    ARENA(arena);
    BUF(path);
    BUF(patch);
    size_t n;

    kvs_assert(!k->csi.syncing);
    k->csi.syncing = true;
    k->csi.again = false;
    refuse_conflicting(k, node);
    choose_joining(k);
    members = collect(k, &arena, &n);
    csi_members_patch(&e, node, members, n, &patch);
    if (e.failed) {
        sync_again(k, RETRY_MS);
    } else if (patch.len > 0) {
        buf_printf(&path, "/api/v1/nodes/%s", k->options.hostname);
        api_send(k, "PATCH", "application/merge-patch+json", &path, &patch, node_patched, k);
    } else {
        ask_csi_node(k);
    }
    yyjson_mut_doc_free(e.doc);
}

void csi_node_sync(struct kubelet *k)
{
    if (k->csi.syncing) {
        k->csi.again = true;
    } else if (k->node.uid[0] != '\0' && !k->stopping) {
        sync_begin(k);
    }
}

static void sync_retry(struct loop_timer *t)
{
    csi_node_sync(container_of(t, struct kubelet, csi.retry));
}

void csi_node_open(struct kubelet *k)
{
    loop_timer_init(k->loop, &k->csi.retry, sync_retry);
}
