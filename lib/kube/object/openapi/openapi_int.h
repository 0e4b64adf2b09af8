/* Inside of the OpenAPI documents.
 *
 * A document is made in pieces, a path or a definition each: a piece is a tree in the words of
 * OpenAPI v2 or v3, which is written and forgotten before the next one is made, so that no more
 * than one is in memory. Naming a definition (openapi_ref) notes that it is needed, so paths come
 * first and definitions then, until none is left. */
#ifndef KUBE_OPENAPI_INT_H
#define KUBE_OPENAPI_INT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/object/json/json.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/openapi/foreign.h"
#include "kube/object/schema/catalog.h"
#include "kube/object/schema/schema.h"
#include "kube/schema_sizes.h"

/* Definitions that are no message of the tables: types with a JSON form of their own. */
enum openapi_special {
    OPENAPI_QUANTITY,
    OPENAPI_INT_OR_STRING,
    OPENAPI_TIME,
    OPENAPI_MICRO_TIME,
    OPENAPI_DURATION,
    OPENAPI_RAW_EXTENSION,
    OPENAPI_FIELDS_V1,
    OPENAPI_PATCH,
    OPENAPI_VERSION_INFO,
    OPENAPI_JSON,
    OPENAPI_SCHEMA_OR_ARRAY,
    OPENAPI_SCHEMA_OR_BOOL,
    OPENAPI_SCHEMA_OR_STRINGS,
    OPENAPI_SPECIAL_COUNT
};

enum {
    OPENAPI_N_DEFINITIONS = KUBE_N_MESSAGES + OPENAPI_SPECIAL_COUNT,
    /* A custom resource's group and plural have 253 characters, its version and kind 63 each. */
    OPENAPI_NAME_MAX = 400,
    OPENAPI_PATH_MAX = 512,
};

struct openapi_doc;

struct openapi {
    bool v3;
    bool failed; /* out of memory: what was made is not complete */
    yyjson_mut_doc *doc;
    const struct kube_catalog *catalog;   /* NULL: built-in resources only */
    bool only_built_in;                   /* of the catalog's resources */
    const struct kube_foreigns *foreigns; /* NULL: none */
    const struct openapi_doc *about;      /* custom resources of this document only; NULL: all */
    unsigned n_customs;                   /* definitions of custom resources that were looked at */
    char custom_name[OPENAPI_NAME_MAX];
    unsigned n_needed; /* of `needed`, in the order in which they were named */
    unsigned n_made;
    uint16_t needed[OPENAPI_N_DEFINITIONS];
    bool is_needed[OPENAPI_N_DEFINITIONS];
};

void openapi_init(struct openapi *o, bool v3);
void openapi_fini(struct openapi *o);

/* Forgets the piece before and begins one. */
void openapi_piece(struct openapi *o);

/* Values of the piece; after a failure they are NULL, which the putting functions take. */
yyjson_mut_val *openapi_object(struct openapi *o);
yyjson_mut_val *openapi_array(struct openapi *o);
yyjson_mut_val *openapi_text(struct openapi *o, const char *text); /* borrows, for the piece */
yyjson_mut_val *openapi_copy(struct openapi *o, struct kvs_view text);
yyjson_mut_val *openapi_bool(struct openapi *o, bool value);
/* From JSON text, which is ours and therefore well-formed. */
yyjson_mut_val *openapi_json(struct openapi *o, const char *json);

/* `key` is borrowed for as long as the piece. */
void openapi_put(struct openapi *o, yyjson_mut_val *object, const char *key, yyjson_mut_val *value);
void openapi_put_text(struct openapi *o, yyjson_mut_val *object, const char *key, const char *text);
void openapi_add(struct openapi *o, yyjson_mut_val *array, yyjson_mut_val *value);

/* {"$ref": ...} to a definition, which becomes needed. */
yyjson_mut_val *openapi_ref(struct openapi *o, unsigned definition);

/* --- definitions ------------------------------------------------------------------------------ */

static inline unsigned openapi_message_id(const struct kube_message *m)
{
    return (unsigned)kube_message_id_of(m);
}

static inline unsigned openapi_special_id(enum openapi_special special)
{
    return KUBE_N_MESSAGES + (unsigned)special;
}

/* --- definitions of custom resources: custom.c -------------------------------------------------
 *
 * They have numbers from OPENAPI_N_DEFINITIONS on, two for each resource of the catalog: its kind
 * and the list of it. They are in the document whether somebody names them or not. */

/* The definition of the kind; that of the list is the next. `n`: the resource's in the catalog. */
unsigned openapi_custom_id(size_t n);

/* The next definition of the document, as a piece named o->custom_name; false when there are no
 * more. */
bool openapi_next_custom(struct openapi *o, yyjson_mut_val **ret_schema);

/* "com.example.v1.Widget": the group's words in reverse. */
void openapi_custom_name(const struct openapi *o, unsigned definition, char *to, size_t size);

/* The schema as the document has it: with what an embedded object has, and in v2 without what it
 * has no words for. */
void openapi_adapt(struct openapi *o, yyjson_mut_val *schema);

/* A message with nothing but what every object has; of the list, with "List" behind it. */
#define OPENAPI_ANY_OBJECT "io.k8s.apimachinery.pkg.apis.meta.v1.PartialObjectMetadata"

/* Adds what every object has; the schema may have said something about it, which does not count.
 * `like` is the message that tells of it. */
void openapi_put_common(struct openapi *o, yyjson_mut_val *properties, const char *like);

/* --- of other servers: foreign.c -------------------------------------------------------------- */

/* A walk over their paths, or over their definitions, which come behind ours; begins as
 * {.member = ...}. */
struct openapi_foreign {
    const char *member; /* "paths", "definitions" */
    size_t next;
    yyjson_mut_doc *doc;
    yyjson_mut_obj_iter at;
    struct map known; /* by the checksum of their names */
};

/* The next one, whose name is a key; false when there are no more. To be called until then. */
bool openapi_next_foreign(struct openapi *o,
                          struct openapi_foreign *w,
                          yyjson_mut_val **ret_key,
                          yyjson_mut_val **ret_piece);

const char *openapi_special_name(enum openapi_special special);
yyjson_mut_val *openapi_special_schema(struct openapi *o, enum openapi_special special);

/* "io.k8s.api.core.v1.Pod" */
const char *openapi_definition_name(unsigned definition);

/* The next definition that is needed, as a piece; false when there are no more. */
bool openapi_next_definition(struct openapi *o, const char **ret_name, yyjson_mut_val **ret_schema);

/* A field of a message, with its description. */
yyjson_mut_val *openapi_field_named(struct openapi *o, const char *message, const char *name);

/* {"group","version","kind"} */
yyjson_mut_val *
openapi_gvk(struct openapi *o, const char *group, const char *version, const char *kind);

/* --- paths ------------------------------------------------------------------------------------ */

enum openapi_doc_kind {
    OPENAPI_DOC_VERSION,       /* /version */
    OPENAPI_DOC_API,           /* /api */
    OPENAPI_DOC_APIS,          /* /apis */
    OPENAPI_DOC_GROUP,         /* /apis/GROUP */
    OPENAPI_DOC_GROUP_VERSION, /* /api/v1, /apis/GROUP/VERSION */
};

/* What one v3 document is about; v2's is about all of them. */
struct openapi_doc {
    enum openapi_doc_kind kind;
    const char *group;
    const char *version;
};

/* The n-th; false when there are no more. */
bool openapi_doc_at(size_t n, struct openapi_doc *ret_doc);
/* False if none of the resources of its group or version is served. */
bool openapi_doc_is_served(const struct kube_catalog *catalog, const struct openapi_doc *doc);

/* The next document that only custom resources have, `at` being 0 at first; false when there are no
 * more. */
bool openapi_next_custom_doc(const struct kube_catalog *catalog,
                             size_t *at,
                             struct openapi_doc *ret_doc);

/* "apis/apps/v1" */
void openapi_doc_name(const struct openapi_doc *doc, char *to, size_t size);

/* A walk over the paths of a document; begins as {.doc = ...}. */
struct openapi_walk {
    struct openapi_doc doc;
    bool began;
    size_t resource;
    unsigned step;
    bool is_below_proxy;         /* the step's second path is next */
    char path[OPENAPI_PATH_MAX]; /* of the piece */
};

/* The next path, as a piece; false when there are no more. */
bool openapi_next_path(struct openapi *o, struct openapi_walk *w, yyjson_mut_val **ret_item);

/* --- operations ------------------------------------------------------------------------------- */

enum openapi_action {
    OPENAPI_GET,
    OPENAPI_LIST,
    OPENAPI_POST,
    OPENAPI_PUT,
    OPENAPI_PATCH_OBJECT,
    OPENAPI_DELETE,
    OPENAPI_DELETECOLLECTION,
    OPENAPI_ACTION_COUNT
};

/* What an operation does and to what. */
struct openapi_operation {
    enum openapi_action action;
    const struct kube_resource *resource;
    unsigned custom; /* definition of `kind` if that is a custom resource's; else 0 */
    const char *sub; /* name of the subresource, "" for none */
    const char *group;
    const char *version;
    const char *kind;    /* that it takes and answers, with its group and version */
    bool all_namespaces; /* the list of them all */
};

/* "get": the method's member of a path item. */
const char *openapi_action_method(enum openapi_action action);

yyjson_mut_val *openapi_operation(struct openapi *o, const struct openapi_operation *op);

/* The GET of a discovery document. */
yyjson_mut_val *openapi_discovery_operation(struct openapi *o, const struct openapi_doc *doc);

struct openapi_parameter {
    const char *name;
    const char *type;
    const char *description;
};

/* `where` is "query" or "path". */
yyjson_mut_val *
openapi_parameter(struct openapi *o, const struct openapi_parameter *p, const char *where);

/* Parameters of the query, one bit each. */
unsigned openapi_action_parameters(enum openapi_action action);
void openapi_add_parameters(struct openapi *o, yyjson_mut_val *array, unsigned parameters);
/* {name} and {namespace} in the path. */
void openapi_add_path_parameters(struct openapi *o,
                                 yyjson_mut_val *array,
                                 bool named,
                                 bool namespaced);
void openapi_add_pretty(struct openapi *o, yyjson_mut_val *array);

/* --- streams: stream.c ------------------------------------------------------------------------ */

bool openapi_is_stream(enum kube_subresource sub);

/* The path item of such a subresource. A proxy has a second one, which ends with {path}. */
yyjson_mut_val *openapi_stream(struct openapi *o,
                               const struct kube_resource *r,
                               const struct kube_sub_facts *facts,
                               bool has_path);

/* --- v2 as protobuf --------------------------------------------------------------------------- */

/* Appends a field of a gnostic message (openapi.v2) whose value is named: NamedPathItem,
 * NamedSchema. */
void openapi_gnostic_path(struct buf *to,
                          unsigned number,
                          struct kvs_view path,
                          yyjson_mut_val *item);
void openapi_gnostic_definition(struct buf *to,
                                unsigned number,
                                struct kvs_view name,
                                yyjson_mut_val *schema);
void openapi_gnostic_text(struct buf *to, unsigned number, const char *text);
/* A message around what is appended between open and close. */
size_t openapi_gnostic_open(struct buf *to, unsigned number);
void openapi_gnostic_close(struct buf *to, size_t at);

#endif
