/* What is said to a KMS plugin (k8s.io/kms, v2.KeyManagementService), and the envelope in which its
 * values are stored: the types generated from proto/plugins/kms.proto. */
#ifndef KUBE_SEAL_KMS_MESSAGE_H
#define KUBE_SEAL_KMS_MESSAGE_H

#include <kms.pb-c.h>

#include "kube/object/pbc/pbc.h"

/* What the plugin has decrypted is a value's key (servers before 1.29), or a seed for seal_seed. */
#define KMS_SOURCE_KEY  KMS__SOURCE_TYPE__AES_GCM_KEY
#define KMS_SOURCE_SEED KMS__SOURCE_TYPE__HKDF_SHA256_XNONCE_AES_GCM_SEED

/* Within the limits of the interface, which are those of stored envelopes, too: NULL, or what is
 * wrong. Puts the annotations in order. */
const char *kms_envelope_check(Kms__EncryptedObject *e);

#endif
