/* OpenAPI v2 (swagger) of the whole API in one document: what clients before v3 read, and what
 * kubectl validates with when it is asked to do so itself. As JSON, and as the protobuf
 * messages of gnostic (package openapi.v2), which old kubectls insist on.
 *
 * Both from one walk over the same pieces, so they say the same. Any thread that the catalog
 * belongs to; NULL: built-in resources only, and nothing of other servers. */
#ifndef KUBE_OPENAPI_V2_H
#define KUBE_OPENAPI_V2_H

#include "base/buf.h"
#include "kube/object/openapi/foreign.h"
#include "kube/object/schema/catalog.h"

/* Appends the document. KVS_E_NOMEM. */
KVS_MUST_USE int kube_openapi_v2_json(const struct kube_catalog *catalog,
                                      const struct kube_foreigns *foreigns,
                                      struct buf *to);
KVS_MUST_USE int kube_openapi_v2_proto(const struct kube_catalog *catalog,
                                       const struct kube_foreigns *foreigns,
                                       struct buf *to);

#endif
