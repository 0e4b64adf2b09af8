/* What YAML's reader and its scalars share. */
#ifndef KUBE_YAML_INT_H
#define KUBE_YAML_INT_H

#include "kube/object/json/json.h"

/* What a plain scalar is; a string unless it looks like something else. NULL if out of memory or,
 * with `*ret_bad`, if JSON has no such number. */
yyjson_mut_val *yaml_plain(yyjson_mut_doc *doc, struct kvs_view text, bool *ret_bad);

/* The same for a scalar with a tag; `tag` is the whole one. */
yyjson_mut_val *
yaml_tagged(yyjson_mut_doc *doc, struct kvs_view text, const char *tag, bool *ret_bad);

/* False if `text` without quotes would be read as something else than a string, by this reader or
 * by older ones (times, numbers to the base of 60). */
bool yaml_is_text(struct kvs_view text);

/* KVS_E_NOT_FOUND if the text needs the YAML parser; KVS_E_NOMEM. */
KVS_MUST_USE int yaml_read_as_json(yyjson_mut_doc *doc,
                                   struct kvs_view text,
                                   const struct kube_json_limits *limits,
                                   yyjson_mut_val **ret_value);

#endif
