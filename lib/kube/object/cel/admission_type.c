#include "kube/object/cel/admission_type.h"

#include "base/view.h"

struct field {
    const char *name; /* NULL ends a table */
    const struct cel_type *type;
};

/* The checker passes `type` back when it asks for a member. */
struct record {
    struct cel_type type;
    const struct field *fields;
};

static const struct cel_type *
record_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct field *f = ((const struct record *)object)->fields;

    (void)arena;
    while (f->name != NULL && !view_equal_str(name, f->name)) {
        f++;
    }
    return f->type;
}

#define STRING (&cel_type_of[CEL_TYPE_STRING])
#define INT    (&cel_type_of[CEL_TYPE_INT])
#define TIME   (&cel_type_of[CEL_TYPE_TIMESTAMP])
#define RECORD(type_name, ...)                                                                     \
    {                                                                                              \
        {.kind = CEL_TYPE_OBJECT, .name = "kubernetes." type_name, .member = record_member},       \
            (const struct field[])                                                                 \
        {                                                                                          \
            __VA_ARGS__,                                                                           \
            {                                                                                      \
                NULL, NULL                                                                         \
            }                                                                                      \
        }                                                                                          \
    }

static const struct cel_type strings = {.kind = CEL_TYPE_LIST, .params = {STRING}};
static const struct cel_type string_map = {.kind = CEL_TYPE_MAP, .params = {STRING, STRING}};
static const struct cel_type strings_map = {.kind = CEL_TYPE_MAP, .params = {STRING, &strings}};

static const struct record kind =
    RECORD("GroupVersionKind", {"group", STRING}, {"version", STRING}, {"kind", STRING});
static const struct record resource =
    RECORD("GroupVersionResource", {"group", STRING}, {"version", STRING}, {"resource", STRING});
static const struct record user = RECORD("UserInfo",
                                         {"username", STRING},
                                         {"uid", STRING},
                                         {"groups", &strings},
                                         {"extra", &strings_map});
static const struct record request = RECORD("AdmissionRequest",
                                            {"kind", &kind.type},
                                            {"resource", &resource.type},
                                            {"subResource", STRING},
                                            {"requestKind", &kind.type},
                                            {"requestResource", &resource.type},
                                            {"requestSubResource", STRING},
                                            {"name", STRING},
                                            {"namespace", STRING},
                                            {"operation", STRING},
                                            {"userInfo", &user.type},
                                            {"dryRun", &cel_type_of[CEL_TYPE_BOOL]},
                                            {"options", &cel_type_of[CEL_TYPE_DYN]});

static const struct record condition = RECORD("NamespaceCondition",
                                              {"status", STRING},
                                              {"type", STRING},
                                              {"lastTransitionTime", TIME},
                                              {"message", STRING},
                                              {"reason", STRING});
static const struct cel_type conditions = {.kind = CEL_TYPE_LIST, .params = {&condition.type}};
static const struct record status =
    RECORD("NamespaceStatus", {"conditions", &conditions}, {"phase", STRING});
static const struct record spec = RECORD("NamespaceSpec", {"finalizers", &strings});
static const struct record metadata = RECORD("NamespaceMetadata",
                                             {"name", STRING},
                                             {"generateName", STRING},
                                             {"namespace", STRING},
                                             {"labels", &string_map},
                                             {"annotations", &string_map},
                                             {"UID", STRING},
                                             {"creationTimestamp", TIME},
                                             {"deletionGracePeriodSeconds", INT},
                                             {"deletionTimestamp", TIME},
                                             {"generation", INT},
                                             {"resourceVersion", STRING},
                                             {"finalizers", &strings});
static const struct record namespace = RECORD(
    "Namespace", {"metadata", &metadata.type}, {"spec", &spec.type}, {"status", &status.type});

const struct cel_type *kube_cel_request_type(void)
{
    return &request.type;
}

const struct cel_type *kube_cel_namespace_type(void)
{
    return &namespace.type;
}
