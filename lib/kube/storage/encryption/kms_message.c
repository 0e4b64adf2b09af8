#include "kube/storage/encryption/kms_message.h"

#include <stddef.h>
#include <stdlib.h>

#include "base/view.h"
#include "kube/object/text/names.h"

enum { KEY_ID_MAX = 1024, SOURCE_MAX = 1024, NOTES_MAX_BYTES = 32 * 1024 };

static int envelope_note_order(const void *a, const void *b)
{
    return view_compare(pbc_view((*(Kms__Annotation *const *)a)->key),
                        pbc_view((*(Kms__Annotation *const *)b)->key));
}

/* Annotation names must be fully qualified domain names. */
static const char *envelope_check_notes(const Kms__EncryptedObject *e)
{
    struct kube_name_messages messages;
    size_t bytes = 0;

    for (size_t i = 0; i < e->n_annotations; i++) {
        struct kvs_view name = pbc_view(e->annotations[i]->key);

        bytes += name.len + e->annotations[i]->value.len;
        if (!kube_name_dns1123_subdomain(name, &messages) ||
            memchr(name.data, '.', name.len) == NULL) {
            return "an annotation's name is not a fully qualified domain name";
        }
    }
    return bytes > NOTES_MAX_BYTES ? "the annotations are longer than 32 kB" : NULL;
}

const char *kms_envelope_check(Kms__EncryptedObject *e)
{
    if (e->encrypted_dek_source_type != KMS_SOURCE_KEY &&
        e->encrypted_dek_source_type != KMS_SOURCE_SEED) {
        return "the key source type is unknown";
    }
    if (e->encrypted_dek_source.len == 0 || e->encrypted_dek_source.len > SOURCE_MAX) {
        return "the encrypted key is empty or longer than 1 kB";
    }
    if (e->key_id.len == 0 || e->key_id.len > KEY_ID_MAX) {
        return "the key ID is empty or longer than 1 kB";
    }
    if (e->n_annotations > 1) {
        qsort(e->annotations, e->n_annotations, sizeof(Kms__Annotation *), envelope_note_order);
    }
    return envelope_check_notes(e);
}
