/* The volumes of a pod: one source each, names that containers can mount. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/storage/source.h"

/* The claim that is created for an ephemeral volume is named POD-VOLUME. */
static bool claim_name(struct kube_errors *errors,
                       struct kvs_view pod,
                       struct kvs_view volume,
                       struct kvs_view *ret_name)
{
    BUF(text);
    int err;

    buf_append_view(&text, pod);
    buf_append_u8(&text, '-');
    buf_append_view(&text, volume);
    err = text.failed ? KVS_E_NOMEM : arena_copy(&errors->arena, buf_view(&text), ret_name);
    errors->failed = errors->failed || err != 0;
    return err == 0;
}

static void check_claim_name(const struct check *volume, const struct pod_rules *rules)
{
    struct kvs_view name = pod_text(volume->object, "name");
    struct kube_name_messages messages;
    struct kvs_view claim;

    if (!yyjson_mut_is_obj(kube_json_get(volume->object, "ephemeral")) ||
        rules->pod_name.len == 0 || name.len == 0 ||
        !claim_name(volume->errors, rules->pod_name, name, &claim) ||
        kube_name_dns1123_subdomain(claim, &messages)) {
        return;
    }
    for (size_t i = 0; i < messages.count; i++) {
        pod_say(volume, "name", kube_bad_string(name), "PVC name \"%.*s\": %s", (int)claim.len,
                (const char *)claim.data, messages.text[i]);
    }
}

/* The address of the target is part of a directory's name. */
static void check_initiator(const struct check *volume)
{
    enum { LONGEST = 64 };
    yyjson_mut_val *iscsi = kube_json_get(volume->object, "iscsi");
    struct kvs_view name = pod_text(volume->object, "name");

    if (yyjson_mut_is_str(kube_json_get(iscsi, "initiatorName")) &&
        name.len + 1 + pod_text(iscsi, "targetPortal").len > LONGEST) {
        check_say(volume, "name", kube_bad_string(name),
                  "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters "
                  "if iscsi.initiatorName is specified.");
    }
}

/* ---- the list -------------------------------------------------------------------------------- */

/* A volume must not refer to the claim of one of this pod's ephemeral volumes. */
static void check_own_claim(const struct check *volume, const struct pod_rules *rules)
{
    yyjson_mut_val *source = kube_json_get(volume->object, "persistentVolumeClaim");
    struct kvs_view claim = pod_text(source, "claimName");
    size_t pod = rules->pod_name.len;
    struct kube_path outer = kube_path_child(volume->path, "persistentVolumeClaim");
    struct kube_path path = kube_path_child(&outer, "claimName");

    if (pod == 0 || claim.len <= pod || memcmp(claim.data, rules->pod_name.data, pod) != 0 ||
        ((const char *)claim.data)[pod] != '-') {
        return;
    }
    JSON_EACH(other, kube_json_get(rules->spec->object, "volumes")) {
        struct kvs_view rest = view_make((const char *)claim.data + pod + 1, claim.len - pod - 1);

        if (yyjson_mut_is_obj(kube_json_get(other, "ephemeral")) &&
            view_equal(pod_text(other, "name"), rest)) {
            kube_errors_invalid(volume->errors, &path, kube_bad_string(claim),
                                "must not reference a PVC that gets created for an ephemeral "
                                "volume");
            return;
        }
    }
}

static void check_volume(const struct check *volume, void *ctx)
{
    struct pod_rules *rules = ctx;
    struct kvs_view name = pod_text(volume->object, "name");
    struct kube_path path = kube_path_child(volume->path, "name");
    size_t before = volume->errors->count;
    void *old = NULL;

    check_sources(volume, &(struct source_owner){.pod = rules});
    check_initiator(volume);
    check_claim_name(volume, rules);
    pod_required_name(volume, "name", kube_name_dns1123_label);
    if (kube_keymap_get(&rules->volumes, name) != NULL) {
        kube_errors_duplicate(volume->errors, &path, kube_bad_string(name));
    }
    if (kube_keymap_put(volume->errors->count == before ? &rules->volumes : &rules->invalid_volumes,
                        name, volume->object, &old) != 0) {
        volume->errors->failed = true;
    }
    check_own_claim(volume, rules);
}

void pod_check_volumes(struct pod_rules *rules)
{
    check_each(rules->spec, "volumes", check_volume, rules);
}
