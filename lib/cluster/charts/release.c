#include "cluster/charts/release.h"

#include "kube/object/json/fields.h"
#include "kube/object/text/names.h"

enum { LABEL_BYTES_MAX = 63 };

struct chart_release chart_release_of(yyjson_mut_val *chart)
{
    struct metav1_object_meta meta = FIELD(JSON_AS(batchv1_job, chart), metadata);
    const char *space = json_str(chart, "spec.targetNamespace");
    const char *driver = json_str(chart, "spec.driver");

    return (struct chart_release){*space != '\0' ? space : text_of(FIELD_TEXT(meta, namespace)),
                                  text_of(FIELD_TEXT(meta, name)),
                                  *driver != '\0' ? driver : "secret"};
}

/* With different drivers, both would still own the same objects. */
bool chart_release_is_same(yyjson_mut_val *chart, yyjson_mut_val *other)
{
    struct chart_release a = chart_release_of(chart);
    struct chart_release b = chart_release_of(other);

    return text_is(a.space, b.space) && text_is(a.name, b.name);
}

struct api_response chart_release_find(struct api *api,
                                       struct chart_release r,
                                       const char *label,
                                       struct chart_revision *ret)
{
    struct api_response found = {.ok = true, .message = ""};
    struct kube_name_messages messages;
    yyjson_mut_val *labels;

    if (kube_name_dns1123_subdomain(view_str(r.space), &messages) &&
        strlen(r.name) <= LABEL_BYTES_MAX) {
        found =
            api_get(api, textf("/api/v1/namespaces/%s/%s?labelSelector=owner%%3Dhelm,name%%3D%s%s",
                               r.space, text_is(r.driver, "configmap") ? "configmaps" : "secrets",
                               r.name, label != NULL ? textf(",%s", label) : "&limit=1"));
    }
    labels = json_find(yyjson_mut_arr_get_first(json_find(found.body, "items")), "metadata.labels");
    *ret = (struct chart_revision){labels != NULL ||
                                       *json_str(found.body, "metadata.continue") != '\0',
                                   json_decimal(labels, "version"), json_str(labels, "status")};
    return found;
}
