/* Prepares the claims of a pod that has a node: reserves existing volumes for them, or sets the
 * selected node for provisioners. The volume binder does the rest. */
#include <stdio.h>

#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "kube/object/volume/volume.h"

/* A merge patch for a volume or claim. */
struct change {
    struct kube_edit edit;
    yyjson_mut_val *patch;
    yyjson_mut_val *annotations;
};

/* Uses the object's resourceVersion as a precondition. */
static void change_begin(struct change *c, yyjson_mut_val *object)
{
    yyjson_mut_val *metadata;

    c->edit = (struct kube_edit){.doc = kube_json_new(kube_json_heap())};
    c->patch = edit_new(&c->edit);
    metadata = edit_object(&c->edit, c->patch, "metadata");
    edit_text(&c->edit, metadata, "resourceVersion", kube_meta_resource_version(object));
    c->annotations = edit_object(&c->edit, metadata, "annotations");
}

static void change_write(struct change *c, struct buf *to)
{
    if (c->edit.failed || kube_json_write(to, c->patch) != 0) {
        to->failed = true;
    }
    yyjson_mut_doc_free(c->edit.doc);
}

/* "uid" and "resourceVersion" of the claim are in its item. */
static void volume_change(yyjson_mut_val *volume, const struct kube_item *claim, struct buf *to)
{
    yyjson_mut_val *ref = kube_json_get(kube_json_get(volume, "spec"), "claimRef");
    bool was_meant = kube_json_is_set(ref);
    struct change c;
    char version[24];

    change_begin(&c, volume);
    if (!was_meant) {
        edit_text(&c.edit, c.annotations, VOLUME_BOUND_BY_CONTROLLER, VIEW_LITERAL("yes"));
    }
    ref = edit_object(&c.edit, edit_object(&c.edit, c.patch, "spec"), "claimRef");
    (void)snprintf(version, sizeof version, "%llu", (unsigned long long)claim->revision);
    edit_text(&c.edit, ref, "kind", VIEW_LITERAL("PersistentVolumeClaim"));
    edit_text(&c.edit, ref, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(&c.edit, ref, "namespace", claim->namespace);
    edit_text(&c.edit, ref, "name", claim->name);
    edit_text(&c.edit, ref, "uid", claim->uid);
    edit_text(&c.edit, ref, "resourceVersion", view_str(version));
    change_write(&c, to);
}

static void claim_change(yyjson_mut_val *claim, struct kvs_view node, struct buf *to)
{
    struct change c;

    change_begin(&c, claim);
    edit_text(&c.edit, c.annotations, VOLUME_SELECTED_NODE, node);
    change_write(&c, to);
}

/* Writes the path and the patch of the volume or claim. False if either has been deleted. */
static bool choice_write(struct sched_driver *d,
                         const struct sched_decision *decision,
                         const struct sched_choice *choice,
                         struct buf *path,
                         struct buf *body)
{
    const struct kube_item *claim = kube_cache_get(d->feeds[SCHED_CLAIM].cache, choice->claim);
    const struct kube_item *volume =
        choice->volume.len == 0 ? NULL
                                : kube_cache_get(d->feeds[SCHED_VOLUME].cache, choice->volume);
    yyjson_mut_val *object;

    if (claim == NULL || (volume == NULL && choice->volume.len > 0) ||
        driver_read(d, volume != NULL ? volume : claim, &object) != 0) {
        return false;
    }
    if (volume != NULL) {
        buf_append_str(path, "/api/v1/persistentvolumes/");
        buf_append_view(path, volume->name);
        volume_change(object, claim, body);
    } else {
        buf_append_str(path, "/api/v1/namespaces/");
        buf_append_view(path, claim->namespace);
        buf_append_str(path, "/persistentvolumeclaims/");
        buf_append_view(path, claim->name);
        claim_change(object, decision->node, body);
    }
    return true;
}

void driver_prepare(struct sched_driver *d, const struct sched_decision *decision)
{
    for (size_t i = 0; i < decision->n_choices && d->sched != NULL; i++) {
        struct driver_call *c =
            driver_call_new(d, CALL_PREPARE, decision->pod, decision->uid, decision);
        BUF(path);
        BUF(body);
        bool sent;

        sent = choice_write(d, decision, &decision->choices[i], &path, &body) &&
               driver_call_send(c, "PATCH", &path, "application/merge-patch+json", &body);
        driver_call_begun(c, sent);
        if (!sent) {
            return; /* the pod was requeued, which invalidates the decision */
        }
    }
}
