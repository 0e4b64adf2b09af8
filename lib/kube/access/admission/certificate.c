/* Who asks for a certificate is what approvers and signers go by: it is never what a request says.
 * No plugin, so nothing turns it off. */
#include "kube/access/admission/admission_int.h"

void admit_requester(struct kube_admission *a)
{
    static const char *const members[] = {"username", "uid", "groups", "extra"};
    yyjson_mut_val *info = NULL;
    yyjson_mut_val *spec;

    if (a->operation != KUBE_OPERATION_CREATE ||
        !admit_is(a, KUBE_RES_CERTIFICATE_SIGNING_REQUEST)) {
        return;
    }
    if (a->user != NULL) {
        info = kube_user_json(a->doc, a->user);
        a->edit.failed = a->edit.failed || info == NULL;
    }
    spec = edit_object(&a->edit, a->object, "spec");
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        edit_copy(&a->edit, spec, members[i], kube_json_get(info, members[i]));
    }
}
