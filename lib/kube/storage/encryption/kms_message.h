/* The messages of a KMS plugin (k8s.io/kms, v2.KeyManagementService) and the envelope of stored
 * values, generated from proto/plugins/kms.proto. */
#ifndef KUBE_ENCRYPTION_KMS_MESSAGE_H
#define KUBE_ENCRYPTION_KMS_MESSAGE_H

#include <kms.pb-c.h>

#include "kube/object/pbc/pbc.h"

/* The plugin decrypts either a value's key (servers before 1.29) or a seed for seal_seed. */
#define KMS_SOURCE_KEY  KMS__SOURCE_TYPE__AES_GCM_KEY
#define KMS_SOURCE_SEED KMS__SOURCE_TYPE__HKDF_SHA256_XNONCE_AES_GCM_SEED

/* Checks the API's limits, which also apply to stored envelopes, and sorts the annotations. Returns
 * an error text, or NULL. */
const char *kms_envelope_check(Kms__EncryptedObject *e);

#endif
