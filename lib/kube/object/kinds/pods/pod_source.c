/* Volume sources that only pods have: files from objects, empty directories, ephemeral claims,
 * images. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/storage/source.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/meta_validate.h"

/* ---- files ----------------------------------------------------------------------------------- */

void source_files(const struct check *source, const struct source_owner *owner)
{
    (void)owner;
    pod_check_mode(source, "defaultMode");
    check_each(source, "items", pod_check_key_to_path, NULL);
}

static void check_downward_item(const struct check *file, void *ctx)
{
    pod_check_downward_file(file, ctx);
}

void source_downward(const struct check *source, const struct source_owner *owner)
{
    struct kube_path path = *source->path;

    (void)owner;
    pod_check_mode(source, "defaultMode");
    check_each(source, "items", check_downward_item, &path);
}

void source_projected(const struct check *source, const struct source_owner *owner)
{
    (void)owner;
    pod_check_projected(source);
}

/* ---- on the node ----------------------------------------------------------------------------- */

void source_empty_dir(const struct check *source, const struct source_owner *owner)
{
    struct kube_quantity q;

    (void)owner;
    if (kube_quantity_parse(pod_text(source->object, "sizeLimit"), &q, NULL) == 0 && q.nano < 0) {
        check_forbid(source, "sizeLimit", "SizeLimit field must be a valid resource quantity");
    }
}

void source_git_repo(const struct check *source, const struct source_owner *owner)
{
    (void)owner;
    pod_check_local_path(source, "directory", pod_text(source->object, "directory"));
}

void source_image(const struct check *source, const struct source_owner *owner)
{
    static const char *const pulls[] = {"Always", "IfNotPresent", "Never"};

    if (owner->pod->is_pod || check_since(source, 37)) {
        (void)check_required(source, "reference");
    }
    check_required_one_of(source, "pullPolicy", pulls, ARRAY_LEN(pulls));
}

/* ---- ephemeral claims ------------------------------------------------------------------------ */

/* Of the metadata of a template only labels and annotations are used. */
static void check_claim_metadata(const struct check *metadata)
{
    struct kube_path annotations = kube_path_child(metadata->path, "annotations");
    struct kube_path labels = kube_path_child(metadata->path, "labels");

    kube_meta_validate_annotations(kube_json_get(metadata->object, "annotations"), &annotations,
                                   metadata->errors);
    kube_meta_validate_labels(kube_json_get(metadata->object, "labels"), &labels, metadata->errors);
    JSON_EACH_KEY(key, metadata->object) {
        const char *name = yyjson_mut_get_str(key);

        if (strcmp(name, "annotations") != 0 && strcmp(name, "labels") != 0 &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            check_forbid(metadata, strcmp(name, "uid") == 0 ? "uID" : name, "cannot be set");
        }
    }
}

void source_ephemeral(const struct check *source, const struct source_owner *owner)
{
    struct kube_path path;
    struct kube_path inner_path;
    struct check template;
    struct check inner;

    (void)owner;
    check_enter(source, "volumeClaimTemplate", &path, &template);
    if (!yyjson_mut_is_obj(template.object)) {
        check_need(source, "volumeClaimTemplate", "");
        return;
    }
    check_enter(&template, "metadata", &inner_path, &inner);
    check_claim_metadata(&inner);
    check_enter(&template, "spec", &inner_path, &inner);
    check_claim_spec(&inner);
}
