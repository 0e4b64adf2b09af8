/* Mounts a pod's CSI volumes, one at a time. The steps for each volume:
 *
 *   CSIDriver --> SELinux label --> vol_data.json --> in use, attached --> secrets, tokens -->
 *   wait for turn --> NodeStageVolume --> NodePublishVolume --> fsGroup --> NodeExpandVolume -->
 *   vol_data.json: done
 *
 * A step returns true if it completed synchronously. Otherwise its callback continues. A failure
 * ends the whole operation; the worker retries, and completed volumes are skipped. A mount alone
 * does not prove completion: drivers mount first, then fill or resize the volume. */
#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/must.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/csi.h"
#include "kube/node/kubelet/driver/volumes/selinux.h"

enum {
    N_STEPS = 14,
    GROW_STEP = 12,
    ATTACH_MS = 2 * 60 * 1000,
    WHY_BYTES = 1024,
    NOT_FOUND = 404,
    TOKEN_S = 3600
};
enum { ATTACH_CHECK_MS = 2000 };

struct csi_mounts {
    struct list node; /* in k->csi.mounts */
    struct kubelet *kubelet;
    struct pod *pod;
    csi_mounted_fn *done;
    void *ctx;
    struct loop_task begin;
    struct loop_timer late; /* timeout of the wait for an attachment */
    struct arena arena;
    yyjson_alc alc;
    struct kube_edit edit;  /* in the arena, so that objects outlive their responses */
    yyjson_mut_val *object; /* the pod */
    bool again;             /* a refresh of one mounted volume */
    int64_t group;          /* fsGroup; -1: none */
    size_t next;            /* index into the pod's volumes */
    size_t end;             /* the index after its last volume */
    unsigned step;
    /* The volume that is being mounted. */
    yyjson_mut_val *volume;
    struct csi_turn turn;
    struct csi_source source;
    struct csi_driver driver;
    struct csi_pairs publish_context;
    struct csi_pairs stage_secrets;
    struct csi_pairs publish_secrets;
    yyjson_mut_val *tokens; /* by audience */
    size_t n_tokens;
    unsigned n_checks;   /* of the attachment, for an exhausted limit */
    bool awaits;         /* waiting for the attachment */
    bool is_first_stage; /* no earlier call can have staged the volume */
    char stage[PATH_BYTES];
    char target[PATH_BYTES];
};

static void go(struct csi_mounts *m);

/* --- completion ------------------------------------------------------------------------------- */

static void mounts_end(struct csi_mounts *m, const char *why)
{
    struct kubelet *k = m->kubelet;
    csi_mounted_fn *done = m->done;
    void *ctx = m->ctx;

    loop_timer_stop(&m->late);
    list_remove(&m->node);
    csi_turn_end(k, &m->turn);
    done(ctx, why);
    arena_fini(&m->arena);
    kvs_free(m);
}

/* `what` is Kubernetes' name of the operation, such as "MountVolume.SetUp". */
static void KVS_PRINTF(3, 4)
    mounts_fail(struct csi_mounts *m, const char *what, const char *format, ...)
{
    char text[WHY_BYTES];
    int len = snprintf(text, sizeof text, "%s failed for volume \"%.*s\" : ", what,
                       (int)m->source.name.len, (const char *)m->source.name.data);
    va_list args;

    va_start(args, format);
    if (len > 0 && len < WHY_BYTES) {
        (void)vsnprintf(text + len, (size_t)(WHY_BYTES - len), format, args);
    }
    va_end(args);
    if (m->again && m->step < GROW_STEP && !m->kubelet->stopping) {
        /* The volume is still mounted, so it can be expanded. */
        pod_event(m->pod, KUBELET_WHOLE_POD, true, "FailedMount", text);
        m->step = GROW_STEP;
        go(m);
    } else {
        mounts_end(m, text);
    }
}

static void fail_malformed(struct csi_mounts *m)
{
    mounts_fail(m, "MountVolume.SetUp", "the API server's response is malformed");
}

static void fail_call(struct csi_mounts *m, const char *what, const struct csi_result *result)
{
    mounts_fail(m, what, "rpc error: code = %s desc = %.600s", rpc_status_name(result->status),
                result->text);
}

/* --- objects ---------------------------------------------------------------------------------- */

static void KVS_PRINTF(3, 4)
    get(struct csi_mounts *m, api_answer_fn *answer, const char *format, ...)
{
    char text[PATH_BYTES];
    struct buf path;
    struct buf body;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    buf_init(&path);
    buf_init(&body);
    buf_append_str(&path, text);
    api_send(m->kubelet, "GET", NULL, &path, &body, answer, m);
}

/* NULL after a failure; `m` may then have been freed. */
static yyjson_mut_val *take(struct csi_mounts *m, const struct kube_call *call, const char *what)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *object = NULL;

    if (call->status != 0) {
        mounts_fail(m, "MountVolume.SetUp", "fetching %s failed: %s", what,
                    kvs_strerror(call->status));
    } else if (!kube_call_is_ok(call)) {
        mounts_fail(m, "MountVolume.SetUp", "fetching %s failed: the API server returned %u", what,
                    call->code);
    } else if (kube_json_read_into(m->edit.doc, call->json, &limits, &object, NULL) != 0) {
        fail_malformed(m);
    }
    return object;
}

/* --- the driver ------------------------------------------------------------------------------- */

static void driver_known(void *ctx, const struct kube_call *call)
{
    struct csi_mounts *m = ctx;
    bool missing = call->status == 0 && call->code == NOT_FOUND;
    yyjson_mut_val *object = missing ? NULL : take(m, call, "the CSIDriver");
    BUF(why);

    if (object == NULL && !missing) {
        return;
    }
    csi_driver_read(object, &m->driver);
    if (m->again && !m->driver.republishes) {
        m->step = GROW_STEP;
        go(m);
        return;
    }
    if (csi_driver_takes(&m->driver, &m->source, &why)) {
        m->step++;
        go(m);
    } else {
        mounts_fail(m, "MountVolume.NewMounter", "%.*s", (int)why.len, (const char *)why.data);
    }
}

static bool step_driver(struct csi_mounts *m)
{
    get(m, driver_known, "/apis/storage.k8s.io/v1/csidrivers/%.*s", (int)m->source.driver.len,
        (const char *)m->source.driver.data);
    return false;
}

/* NULL if the driver is not registered; `m` may then have been freed. */
static struct plugin *driver_of(struct csi_mounts *m, const char *what)
{
    struct plugin *p = plugins_find(m->kubelet, m->source.driver);

    if (p == NULL) {
        mounts_fail(m, what,
                    "kubernetes.io/csi: driver name %.*s not found in the list of registered CSI "
                    "drivers",
                    (int)m->source.driver.len, (const char *)m->source.driver.data);
    }
    return p;
}

/* The first note of the same volume, of one pod or of all; NULL if there is none. */
static const struct csi_note *find_note(struct csi_mounts *m, const char *uid)
{
    const struct csi_note *note = csi_notes(m->kubelet, uid, &m->arena);

    note = uid == NULL ? csi_pending_stages(m->kubelet, note, &m->arena) : note;
    while (note != NULL && !(view_equal(note->driver, m->source.driver) &&
                             view_equal(note->handle, m->source.handle))) {
        note = note->next;
    }
    return note;
}

/* All mounts of a file system have one label. A pod that needs another must not write its note yet,
 * because that would keep the volume staged with the old one. */
static bool step_label(struct csi_mounts *m)
{
    const struct csi_note *note;
    struct kvs_error error = {0};

    if (m->source.spec == NULL || !support_has_selinux()) {
        return true;
    }
    note = find_note(m, m->pod->worker->uid);
    if (note != NULL) {
        m->source.label = note->label;
        return true;
    }
    if (m->driver.takes_label && selinux_mount_label(m->pod, m->volume, m->source.spec, &m->arena,
                                                     &m->source.label, &error) != 0) {
        mounts_fail(m, "MountVolume.SetUp", "%s", error.msg);
        return false;
    }
    note = find_note(m, NULL);
    if (note != NULL && !view_equal(note->label, m->source.label)) {
        mounts_fail(m, "MountVolume.SetUp",
                    "conflicting SELinux labels of volume %.*s: \"%.*s\" and \"%.*s\"",
                    PRINT_VIEW(m->source.name), PRINT_VIEW(note->label),
                    PRINT_VIEW(m->source.label));
        return false;
    }
    return true;
}

/* False after a failure; `m` may then have been freed. */
static bool note_published(struct csi_mounts *m, bool pending)
{
    struct kvs_error error = {0};
    char folder[PATH_BYTES];

    csi_pod_folder(m->kubelet, m->pod->worker->uid, m->source.name, folder);
    if (csi_note_write(m->kubelet, folder, &m->source, m->driver.attaches, pending,
                       m->pod->worker->uid, &error) != 0) {
        mounts_fail(m, "MountVolume.SetUp", "%s", error.msg);
        return false;
    }
    return true;
}

static bool step_note(struct csi_mounts *m)
{
    return driver_of(m, "MountVolume.SetUp") != NULL && (m->again || note_published(m, true));
}

static bool step_done(struct csi_mounts *m)
{
    return m->again || note_published(m, false);
}

/* --- attachment ------------------------------------------------------------------------------- */

/* True if `list` in the node's status has this volume. `member` is the key that holds an item's
 * name, or NULL for a list of strings. */
static bool is_attached(const struct csi_mounts *m)
{
    BUF(name);

    csi_write_unique(m->source.driver, m->source.handle, &name);
    return node_may_mount(m->kubelet, buf_view(&name));
}

static void get_attachment(struct csi_mounts *m, api_answer_fn *answer)
{
    char id[CSI_ID_BYTES];

    csi_attachment_id(m->source.handle, m->source.driver, view_str(m->kubelet->options.hostname),
                      id);
    get(m, answer, "/apis/storage.k8s.io/v1/volumeattachments/%s", id);
}

static bool checks_limit(const struct csi_mounts *m)
{
    return m->driver.limit_period_s > 0 &&
           kube_gates_is_on(&m->kubelet->settings.gates, KUBE_GATE_MutableCSINodeAllocatableCount);
}

/* A pod whose volume does not fit on the node fails, so that its controller can replace it. */
static void limit_checked(void *ctx, const struct kube_call *call)
{
    static const struct kubelet_failure full = {
        .reason = "VolumeAttachmentLimitExceeded",
        .message =
            "Pod was rejected: Node has reached its volume attachment limit, rejecting pod."};
    struct csi_mounts *m = ctx;
    yyjson_mut_val *object = kube_call_is_ok(call) ? edit_json(&m->edit, call->json) : NULL;
    yyjson_mut_val *error = kube_json_get(kube_json_get(object, "status"), "attachError");
    struct plugin *p = plugins_find(m->kubelet, m->source.driver);

    if (m->kubelet->stopping || m->pod->gone || m->pod->worker->deleting) {
        mounts_end(m, "the pod is being deleted, or the kubelet is stopping");
    } else if (kube_json_get_int(error, "errorCode", 0) == RPC_RESOURCE_EXHAUSTED) {
        if (p != NULL) {
            csi_limit_refresh(p);
        }
        pod_fail(m->pod, &full);
        mounts_end(m, full.message);
    } else {
        go(m);
    }
}

static void attached_late(struct loop_timer *t)
{
    struct csi_mounts *m = container_of(t, struct csi_mounts, late);
    const char *name = m->source.name.data;
    char text[WHY_BYTES];

    if (checks_limit(m) && ++m->n_checks < ATTACH_MS / ATTACH_CHECK_MS) {
        m->awaits = false; /* so that nothing ends `m` during the request */
        get_attachment(m, limit_checked);
        return;
    }
    (void)snprintf(text, sizeof text,
                   "Unable to attach or mount volumes: unmounted volumes=[%.250s], unattached "
                   "volumes=[%.250s], failed to process volumes=[]: timed out waiting for the "
                   "condition",
                   name, name);
    mounts_end(m, text);
}

/* The volume must be in volumesInUse first, so that the controller does not detach it. */
static bool step_attached(struct csi_mounts *m)
{
    if (!m->driver.attaches || m->source.spec == NULL) {
        return true;
    }
    if (is_attached(m)) {
        loop_timer_stop(&m->late);
        m->awaits = false;
        return true;
    }
    if (!m->awaits) {
        m->awaits = true;
        loop_timer_start(&m->late, checks_limit(m) ? ATTACH_CHECK_MS : ATTACH_MS);
        if (m->n_checks == 0) {
            node_report_soon(m->kubelet);
        }
    }
    return false;
}

static void look_again(struct loop_task *t)
{
    struct kubelet *k = container_of(t, struct kubelet, csi.look);

    LIST_FOREACH_SAFE(it, after, &k->csi.mounts)
    {
        struct csi_mounts *m = list_entry(it, struct csi_mounts, node);

        if (m->awaits && (m->pod->gone || m->pod->worker->deleting)) {
            mounts_end(m, "the pod is being deleted");
        } else if (m->awaits) {
            go(m);
        }
    }
}

void csi_mount_open(struct kubelet *k)
{
    list_init(&k->csi.mounts);
    list_init(&k->csi.measurements);
    list_init(&k->csi.turns);
    loop_task_init(&k->csi.look, look_again);
}

void csi_mount_close(struct kubelet *k)
{
    loop_task_cancel(&k->csi.look);
    LIST_FOREACH_SAFE(it, after, &k->csi.mounts)
    {
        struct csi_mounts *m = list_entry(it, struct csi_mounts, node);

        if (m->awaits) {
            mounts_end(m, "the kubelet is stopping");
        }
    }
}

void csi_mount_resume(struct kubelet *k)
{
    if (!list_empty(&k->csi.mounts) && !k->stopping) {
        loop_task_post(k->loop, &k->csi.look);
    }
}

static void attachment_known(void *ctx, const struct kube_call *call)
{
    struct csi_mounts *m = ctx;
    yyjson_mut_val *object = take(m, call, "the VolumeAttachment");
    yyjson_mut_val *status = kube_json_get(object, "status");

    if (object == NULL) {
        return;
    }
    if (!kube_json_get_bool(status, "attached") || kube_meta_is_deleting(object)) {
        mounts_fail(m, "MountVolume.WaitForAttach", "the volume is not attached any more");
    } else {
        m->publish_context = csi_read_pairs(kube_json_get(status, "attachmentMetadata"), &m->arena);
        m->step++;
        go(m);
    }
}

static bool step_attachment(struct csi_mounts *m)
{
    if (!m->driver.attaches || m->source.spec == NULL) {
        return true;
    }
    get_attachment(m, attachment_known);
    return false;
}

/* --- secrets ---------------------------------------------------------------------------------- */

static void secret_known(struct csi_mounts *m, const struct kube_call *call, struct csi_pairs *to)
{
    yyjson_mut_val *object = take(m, call, "a secret of the volume");

    if (object == NULL) {
        return;
    }
    if (csi_read_secret(object, &m->arena, to) != 0) {
        mounts_fail(m, "MountVolume.SetUp", "cannot decode the secret's data");
    } else {
        m->step++;
        go(m);
    }
}

static void stage_secret_known(void *ctx, const struct kube_call *call)
{
    secret_known(ctx, call, &((struct csi_mounts *)ctx)->stage_secrets);
}

static void publish_secret_known(void *ctx, const struct kube_call *call)
{
    secret_known(ctx, call, &((struct csi_mounts *)ctx)->publish_secrets);
}

/* The secret of an inline volume is always in the pod's namespace. */
static bool ask_secret(struct csi_mounts *m, const char *member, api_answer_fn *answer)
{
    yyjson_mut_val *ref = kube_json_get(m->source.source, member);
    struct kvs_view name = kube_json_get_str(ref, "name");
    struct kvs_view namespace = m->source.spec == NULL ? view_str(m->pod->worker->namespace)
                                                       : kube_json_get_str(ref, "namespace");

    if (name.len == 0) {
        return true;
    }
    get(m, answer, "/api/v1/namespaces/%.*s/secrets/%.*s", (int)namespace.len,
        (const char *)namespace.data, (int)name.len, (const char *)name.data);
    return false;
}

static bool can(const struct plugin *p, enum csi_can what)
{
    return p != NULL && (p->can & 1U << what) != 0;
}

static bool step_stage_secret(struct csi_mounts *m)
{
    bool stages = can(plugins_find(m->kubelet, m->source.driver), CSI_CAN_STAGE);

    return !stages || m->source.spec == NULL ||
           ask_secret(m, "nodeStageSecretRef", stage_secret_known);
}

static bool step_publish_secret(struct csi_mounts *m)
{
    return ask_secret(m, "nodePublishSecretRef", publish_secret_known);
}

/* --- tokens ----------------------------------------------------------------------------------- */

static void token_known(void *ctx, const struct kube_call *call)
{
    struct csi_mounts *m = ctx;
    yyjson_mut_val *object = take(m, call, "a token of the pod's service account");
    yyjson_mut_val *request = yyjson_mut_arr_get(m->driver.tokens, m->n_tokens);
    struct kvs_view audience = kube_json_get_str(request, "audience");
    yyjson_mut_val *status;

    if (object == NULL) {
        return;
    }
    status = kube_json_copy(m->edit.doc, kube_json_get(object, "status"));
    if (!yyjson_mut_obj_put(
            m->tokens,
            yyjson_mut_strn(m->edit.doc, audience.len > 0 ? audience.data : "", audience.len),
            status)) {
        fail_malformed(m);
        return;
    }
    m->n_tokens++;
    go(m);
}

static bool step_tokens(struct csi_mounts *m)
{
    yyjson_mut_val *request = yyjson_mut_arr_get(m->driver.tokens, m->n_tokens);

    if (request == NULL) {
        return true;
    }
    if (m->tokens == NULL) {
        m->tokens = edit_new(&m->edit);
    }
    references_request_token(m->pod, kube_json_get_str(request, "audience"),
                             kube_json_get_int(request, "expirationSeconds", TOKEN_S), token_known,
                             m);
    return false;
}

/* --- calls ------------------------------------------------------------------------------------ */

static void turn_come(struct csi_turn *t)
{
    struct csi_mounts *m = container_of(t, struct csi_mounts, turn);

    m->step++;
    go(m);
}

static bool step_turn(struct csi_mounts *m)
{
    m->turn.driver = m->source.driver;
    m->turn.handle = m->source.handle;
    m->turn.go = turn_come;
    return csi_turn_take(m->kubelet, &m->turn);
}

static void staged(void *ctx, const struct csi_result *result)
{
    struct csi_mounts *m = ctx;
    struct kvs_error error = {0};
    char folder[PATH_BYTES];

    csi_stage_folder(m->kubelet, m->source.driver, m->source.handle, folder);
    if (result->status != RPC_OK) {
        if (m->is_first_stage && csi_is_final(result->status)) {
            (void)csi_folder_remove(folder, "globalmount"); /* so that it is not unstaged */
        }
        fail_call(m, "MountVolume.MountDevice", result);
    } else if (csi_note_write(m->kubelet, folder, &m->source, false, false, NULL, &error) != 0) {
        mounts_fail(m, "MountVolume.MountDevice", "%s", error.msg);
    } else {
        m->step++;
        go(m);
    }
}

static bool step_stage(struct csi_mounts *m)
{
    struct plugin *p = driver_of(m, "MountVolume.MountDevice");
    Csi__NodeStageVolumeRequest request = {.volume_id = m->source.handle.data,
                                           CSI_MAP(publish_context, m->publish_context),
                                           .staging_target_path = m->stage,
                                           CSI_MAP(secrets, m->stage_secrets)};
    struct csi_pairs context;
    struct kvs_error error = {0};
    char folder[PATH_BYTES];

    if (p == NULL) {
        return false;
    }
    if (!can(p, CSI_CAN_STAGE) || m->source.spec == NULL) {
        m->stage[0] = '\0';
        return true;
    }
    csi_stage_folder(m->kubelet, m->source.driver, m->source.handle, folder);
    (void)path_format(m->stage, sizeof m->stage, "%s/globalmount", folder);
    if (csi_is_ready(folder, "globalmount")) {
        return true;
    }
    m->is_first_stage = csi_note_read(folder, &m->arena) == NULL;
    if (csi_note_write(m->kubelet, folder, &m->source, false, true, NULL, &error) != 0 ||
        folder_make(m->stage, 0750, &error) != 0) {
        mounts_fail(m, "MountVolume.MountDevice", "%s", error.msg);
    } else {
        context = csi_read_pairs(kube_json_get(m->source.source, "volumeAttributes"), &m->arena);
        csi_read_capability(&m->source, p->can, m->group, &m->arena, &request.volume_capability);
        request.volume_context = context.items;
        request.n_volume_context = context.n;
        csi_call(p->driver, CSI_STAGE, &request, CSI_CALL_MS, staged, m);
    }
    return false;
}

static void published(void *ctx, const struct csi_result *result)
{
    struct csi_mounts *m = ctx;

    if (result->status != RPC_OK) {
        fail_call(m, "MountVolume.SetUp", result);
        return;
    }
    log_info(m->kubelet->log, "volume mounted", LOG_STR("pod", m->pod->worker->name),
             LOG_STR("path", m->target));
    m->step++;
    go(m);
}

static bool step_publish(struct csi_mounts *m)
{
    struct plugin *p = driver_of(m, "MountVolume.SetUp");
    Csi__NodePublishVolumeRequest request = {.volume_id = m->source.handle.data,
                                             CSI_MAP(publish_context, m->publish_context),
                                             .staging_target_path = m->stage,
                                             .target_path = m->target,
                                             .readonly = m->source.readonly};
    struct csi_pairs context;
    BUF(tokens);
    struct kvs_view text = {NULL, 0};

    if (p == NULL) {
        return false;
    }
    if (m->tokens != NULL) {
        if (kube_json_write_go(&tokens, m->tokens) != 0) {
            fail_malformed(m);
            return false;
        }
        text = arena_dup(&m->arena, buf_view(&tokens));
    }
    csi_add_secret_tokens(&m->driver, text, &m->arena, &m->publish_secrets);
    csi_read_context(&m->source, &m->driver, m->object, text, &m->arena, &context);
    csi_read_capability(&m->source, p->can, m->group, &m->arena, &request.volume_capability);
    request.volume_context = context.items;
    request.n_volume_context = context.n;
    request.secrets = m->publish_secrets.items;
    request.n_secrets = m->publish_secrets.n;
    csi_call(p->driver, CSI_PUBLISH, &request, CSI_CALL_MS, published, m);
    return false;
}

/* --- fsGroup ---------------------------------------------------------------------------------- */

static void owned(void *ctx)
{
    struct csi_mounts *m = ctx;

    m->step++;
    go(m);
}

static bool step_own(struct csi_mounts *m)
{
    if (m->again || m->group < 0 || !csi_gives_group(&m->driver, &m->source) ||
        can(plugins_find(m->kubelet, m->source.driver), CSI_CAN_SET_GROUP)) {
        return true;
    }
    claims_own_path(m->pod, m->target, owned, m);
    return false;
}

/* --- expansion -------------------------------------------------------------------------------- */

static void grown(void *ctx, const char *why)
{
    struct csi_mounts *m = ctx;

    if (why != NULL && !m->again) {
        mounts_end(m, why);
    } else {
        m->step++;
        go(m);
    }
}

static bool step_grow(struct csi_mounts *m)
{
    if (m->source.spec == NULL ||
        !can(plugins_find(m->kubelet, m->source.driver), CSI_CAN_EXPAND)) {
        return true;
    }
    csi_turn_end(m->kubelet, &m->turn);
    csi_grow(m->pod, m->volume, grown, m);
    return false;
}

/* --- the sequence of steps -------------------------------------------------------------------- */

static bool (*const steps[N_STEPS])(struct csi_mounts *m) = {
    step_driver,
    step_label,
    step_note,
    step_attached,
    step_attachment,
    step_stage_secret,
    step_publish_secret,
    step_tokens,
    step_turn,
    step_stage,
    step_publish,
    step_own,
    [GROW_STEP] = step_grow,
    step_done,
};

/* The PersistentVolume of a claim, as cached when the claim was linked; NULL if there is none. */
static yyjson_mut_val *bound_of(struct csi_mounts *m, yyjson_mut_val *volume)
{
    yyjson_mut_val *bound = claims_is(volume) ? claims_bound(m->pod, volume) : NULL;

    return bound != NULL ? kube_json_copy(m->edit.doc, bound) : NULL;
}

/* A driver may just write files. Then the sandbox shows that the machine has not been rebooted. */
static bool is_published(struct csi_mounts *m, const char *folder)
{
    const struct csi_note *note;

    if (!m->again || m->pod->worker->sandbox != KUBELET_SANDBOX_READY) {
        return csi_is_ready(folder, "mount");
    }
    note = csi_note_read(folder, &m->arena);
    return note != NULL && !note->is_pending;
}

/* False: there are no more. */
static bool next_volume(struct csi_mounts *m)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(m->object, "spec"), "volumes");
    yyjson_mut_val *volume;

    while (m->next < m->end && (volume = yyjson_mut_arr_get(volumes, m->next)) != NULL) {
        yyjson_mut_val *bound = bound_of(m, volume);
        char folder[PATH_BYTES];

        m->next++;
        m->volume = volume;
        if ((claims_is(volume) && bound == NULL) || !volumes_is_used(m->pod, volume) ||
            !csi_source_read(m->object, volume, bound, &m->arena, &m->source)) {
            continue;
        }
        csi_pod_folder(m->kubelet, m->pod->worker->uid, m->source.name, folder);
        (void)path_format(m->target, sizeof m->target, "%s/mount", folder);
        if (is_published(m, folder) == m->again) {
            return true;
        }
    }
    return false;
}

static void next_begin(struct csi_mounts *m)
{
    m->step = 0;
    m->publish_context = m->stage_secrets = m->publish_secrets = (struct csi_pairs){0};
    m->tokens = NULL;
    m->n_tokens = 0;
    m->n_checks = 0;
    m->awaits = false;
}

/* True if the pod's volumes are being unmounted, or soon will be. */
static bool is_ending(const struct pod *p)
{
    return p->gone || p->worker->deleting || p->worker->over;
}

static void go(struct csi_mounts *m)
{
    if (m->kubelet->stopping) {
        mounts_end(m, "the kubelet is stopping");
        return;
    }
    if (m->again && is_ending(m->pod)) {
        mounts_end(m, NULL);
        return;
    }
    for (;;) {
        while (m->step < N_STEPS) {
            if (!steps[m->step](m)) {
                return;
            }
            m->step++;
        }
        csi_turn_end(m->kubelet, &m->turn);
        if (!next_volume(m)) {
            mounts_end(m, NULL);
            return;
        }
        next_begin(m);
    }
}

static void begin(struct loop_task *t)
{
    struct csi_mounts *m = container_of(t, struct csi_mounts, begin);

    m->step = N_STEPS;
    go(m);
}

static struct csi_mounts *mounts_begin(struct pod *p, csi_mounted_fn *done, void *ctx)
{
    yyjson_mut_val *context =
        kube_json_get(kube_json_get(pod_object(p), "spec"), "securityContext");
    struct csi_mounts *m = kvs_calloc(1, sizeof *m);

    m->kubelet = p->kubelet;
    m->pod = p;
    m->end = SIZE_MAX;
    m->done = done;
    m->ctx = ctx;
    m->group = kube_json_get_int(context, "fsGroup", -1);
    m->alc = kube_json_arena(&m->arena);
    m->edit.doc = kube_json_new(&m->alc);
    m->object = kube_json_copy(m->edit.doc, pod_object(p));
    list_init(&m->turn.node);
    list_push_back(&p->kubelet->csi.mounts, &m->node);
    loop_timer_init(p->kubelet->loop, &m->late, attached_late);
    loop_task_init(&m->begin, begin);
    loop_task_post(p->kubelet->loop, &m->begin);
    return m;
}

void csi_mount(struct pod *p, csi_mounted_fn *done, void *ctx)
{
    (void)mounts_begin(p, done, ctx);
}

static void refreshed(void *ctx, const char *why)
{
    struct pod *p = ctx;

    if (why != NULL && !p->kubelet->stopping) {
        pod_event(p, KUBELET_WHOLE_POD, true, "FailedMount", why);
    }
    pod_release(p);
    pod_step(p); /* its removal may be waiting for this */
}

static bool is_refreshing(const struct pod *p, size_t at)
{
    LIST_FOREACH(it, &p->kubelet->csi.mounts)
    {
        const struct csi_mounts *m = list_entry(it, struct csi_mounts, node);

        if (m->pod == p && m->end == at + 1) {
            return true;
        }
    }
    return false;
}

void csi_refresh(struct pod *p)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(volumes);
    yyjson_mut_val *volume;

    for (size_t at = 0; (volume = yyjson_mut_arr_iter_next(&it)) != NULL; at++) {
        bool is_csi = claims_is(volume) ? claims_bound(p, volume) != NULL
                                        : kube_json_is_set(kube_json_get(volume, "csi"));

        if (is_csi && !is_refreshing(p, at)) {
            struct csi_mounts *m = mounts_begin(p, refreshed, p);

            m->again = true;
            m->next = at;
            m->end = at + 1;
            pod_hold(p);
        }
    }
}
