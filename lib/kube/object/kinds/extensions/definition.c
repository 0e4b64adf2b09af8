/* CustomResourceDefinitions. Most of their validation is in lib/kube/object/custom/definition.h. */
#include "kube/object/custom/definition.h"

#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/meta/condition.h"

void definition_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    (void)old;
    if (e->change->sub == KUBE_SUB_NONE) {
        kube_definition_prepare(e, object);
    }
}

/* True if the conversion webhook has a caBundle that holds no PEM certificate. */
static bool has_bad_bundle(yyjson_mut_val *definition, struct kube_errors *errors)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    yyjson_mut_val *conversion = kube_json_get(kube_json_get(definition, "spec"), "conversion");
    struct kvs_view text = kube_json_get_str(
        kube_json_get(kube_json_get(conversion, "webhook"), "clientConfig"), "caBundle");
    uint8_t *bytes = kvs_malloc(text.len + 4);
    size_t len = 0;
    size_t ignored;
    bool is_bad = bytes != NULL && text.len > 0 && base64_decode(bytes, text, &len, &ignored) &&
                  memmem(bytes, len, begin, sizeof begin - 1) == NULL;

    errors->failed = errors->failed || bytes == NULL;
    kvs_free(bytes);
    return is_bad;
}

void definition_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    const struct kube_path bundle = kube_path_root("spec.conversion.webhookClientConfig.caBundle");

    kube_definition_validate(object, change->old, errors);
    /* Installers begin with a placeholder, but must not put it back over a working bundle. */
    if (change->old != NULL && kube_condition_is_true(change->old, "Established") &&
        has_bad_bundle(object, errors) && !has_bad_bundle(change->old, errors)) {
        kube_errors_invalid(errors, &bundle, kube_bad_omitted(),
                            "unable to load root certificates: unable to parse bytes as PEM block");
    }
}
