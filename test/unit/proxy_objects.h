/* Services and slices for tests of the proxy, from YAML. */
#ifndef UNIT_PROXY_OBJECTS_H
#define UNIT_PROXY_OBJECTS_H

#include <string.h>

#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/yaml.h"
#include "test_base.h"

/* The object as a watch hands it over; freed by the caller. */
static inline yyjson_doc *object_read(const char *text)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *tree = kube_json_new(kube_json_heap());
    yyjson_mut_val *root;
    yyjson_doc *doc;
    struct buf json;

    buf_init(&json);
    assert_int_equal(kube_yaml_read_into(tree, view_str(text), &limits, &root, NULL, NULL), 0);
    assert_int_equal(kube_json_write(&json, root), 0);
    doc = yyjson_read((const char *)json.data, json.len, 0);
    assert_non_null(doc);
    buf_fini(&json);
    yyjson_mut_doc_free(tree);
    return doc;
}

#endif
