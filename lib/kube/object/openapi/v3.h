/* OpenAPI v3, one document for each group and version, with an index. kubectl reads them for
 * validation, explain, and the patches of apply and edit.
 *
 * Those of built-in groups come from the tables alone and are the same as long as the program is.
 * Any thread; what takes a catalog, the catalog's. */
#ifndef KUBE_OPENAPI_V3_H
#define KUBE_OPENAPI_V3_H

#include "base/buf.h"
#include "kube/object/openapi/foreign.h"
#include "kube/object/schema/catalog.h"

size_t kube_openapi_v3_count(void);

/* "apis/apps/v1": what stands behind /openapi/v3/. `n` < kube_openapi_v3_count(). */
void kube_openapi_v3_name(size_t n, char *to, size_t size);

/* Which document has this name; kube_openapi_v3_count() if none has. */
size_t kube_openapi_v3_find(const struct kube_catalog *catalog, struct kvs_view name);

/* Appends the n-th document as JSON. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_openapi_v3_write(const struct kube_catalog *catalog, size_t n, struct buf *to);

/* The document of a group and version that has custom resources. KVS_E_NOMEM. */
KVS_MUST_USE int kube_openapi_v3_write_custom(const struct kube_catalog *catalog,
                                              const char *group,
                                              const char *version,
                                              struct buf *to);
/* Another one when a definition has changed; 0 if there is no such document. */
uint64_t kube_openapi_v3_custom_hash(const struct kube_catalog *catalog,
                                     const char *group,
                                     const char *version);

/* Appends the index; hashes[n] is checksum64 of the n-th document's JSON. `foreigns` may be NULL.
 */
void kube_openapi_v3_index(const struct kube_catalog *catalog,
                           const struct kube_foreigns *foreigns,
                           const uint64_t *hashes,
                           struct buf *to);

/* The hash as URLs and ETags have it; `to` has room for KUBE_OPENAPI_HASH_SIZE. */
enum { KUBE_OPENAPI_HASH_SIZE = 17 };
void kube_openapi_hash_text(uint64_t hash, char *to);

#endif
