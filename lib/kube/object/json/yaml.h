/* YAML 1.1 into JSON trees, and back, as sigs.k8s.io/yaml reads it: plain scalars become null,
 * booleans (yes, on and y among them), numbers or strings; keys become strings; aliases become
 * copies; "<<" merges. libyaml does the parsing; a byte-order mark tells it of UTF-16. Any thread.
 */
#ifndef KUBE_YAML_H
#define KUBE_YAML_H

#include "base/attr.h"
#include "kube/object/json/json.h"

/* Keys and values of a document. libyaml takes ten times as long for each as the JSON reader, and
 * looks at every open bracket for each: one counts once more for each 16 levels above it. */
#define KUBE_YAML_VALUES_MAX 300000
/* Values that aliases may add together: what makes a small text large. */
#define KUBE_YAML_COPIES_MAX 100000
/* And bytes of the texts among them. */
#define KUBE_YAML_COPIED_BYTES_MAX KUBE_JSON_BYTES_MAX

/* Reads the first document into `doc`; an empty text is null. `duplicates` (may be NULL) gets a
 * line break and "  line 3: key \"a\" already set in map" for each key that a map has twice; the
 * last one counts. KVS_E_MALFORMED or KVS_E_TOO_LONG (a limit) with a text in `error` (may be
 * NULL); KVS_E_NOMEM. */
KVS_MUST_USE int kube_yaml_read_into(yyjson_mut_doc *doc,
                                     struct kvs_view text,
                                     const struct kube_json_limits *limits,
                                     yyjson_mut_val **ret_value,
                                     struct buf *duplicates,
                                     struct kvs_error *error);

/* The next document of a UTF-8 text that may have several: with "---" between them, or objects of
 * JSON one behind the other. It may be empty. Moves `stream` on. False at the end. */
bool kube_yaml_next(struct kvs_view *stream, struct kvs_view *ret_document);

/* Appends a value as one document, with a line end behind it. KVS_E_NOMEM. */
KVS_MUST_USE int kube_yaml_write(struct buf *to, yyjson_mut_val *value);

#endif
