/* For files in which the key decides whether 007 or "no" is text. Any thread. */
#ifndef KUBE_YAML_SPELLED_H
#define KUBE_YAML_SPELLED_H

#include "kube/object/json/json.h"

/* As kube_yaml_read_into, but scalars without a tag are strings, as they are written. NULL after
 * any error. */
yyjson_mut_val *kube_yaml_read_spelled(yyjson_mut_doc *doc, struct kvs_view text);

#endif
