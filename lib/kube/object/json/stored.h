/* How deep a stored object may be. Any thread. */
#ifndef KUBE_JSON_STORED_H
#define KUBE_JSON_STORED_H

#include "kube/object/json/json.h"

/* Levels of objects and lists, managedFields included. Leaves room below KUBE_JSON_DEPTH_MAX for
 * what is put around an object: a list, a table in a watch event, a webhook's review. */
#define KUBE_STORED_DEPTH_MAX 190

/* True if kube_json_read would take the document's text. */
bool kube_stored_is_readable(yyjson_doc *doc);

/* Reads a stored object into `doc`. Earlier releases stored objects whose managedFields alone are
 * too deep to be read: those come without them. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int
kube_stored_read_into(yyjson_mut_doc *doc, struct kvs_view text, yyjson_mut_val **ret_object);

#endif
