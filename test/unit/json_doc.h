/* DOC(name) = ...; declares a document, or NULL, that is freed at the end of its block. */
#ifndef TEST_JSON_DOC_H
#define TEST_JSON_DOC_H

#include "kube/object/json/json.h"

#define DOC(name) KVS_CLEANUP(doc_release) yyjson_mut_doc *name

static inline void doc_release(yyjson_mut_doc **doc)
{
    yyjson_mut_doc_free(*doc);
}

#endif
