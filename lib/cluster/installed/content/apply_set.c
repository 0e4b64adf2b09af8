/* Adds the objects of a manifest to a set. */
#include "cluster/installed/content/apply_set.h"
#include "cluster/installed/content/manifest.h"

void apply_parse(struct apply_set *set, const char *source, struct kvs_view text)
{
    /* In the output of kubectl get; they would make the request fail. */
    static const char *const generated[] = {"uid", "resourceVersion", "managedFields",
                                            "creationTimestamp"};
    struct manifest manifest = {0};

    if (!manifest_parse(&manifest, source, text)) {
        set->is_incomplete = true;
    }
    for (const struct manifest_object *o = manifest.first; o != NULL; o = o->next) {
        yyjson_mut_val *metadata = json_find(o->value, "metadata");
        struct apply_item *item = scratch_alloc(sizeof *item);

        for (size_t i = 0; i < ARRAY_LEN(generated); i++) {
            json_set(metadata, generated[i], NULL);
        }
        item->source =
            textf("%s: %s %s", source, json_str(o->value, "kind"), json_str(metadata, "name"));
        item->object = o->value;
        *(set->last == NULL ? &set->first : &set->last->next) = item;
        set->last = item;
        set->count++;
    }
}
