#include "kube/object/cel/authorizer.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/text/names.h"

#define KIND(name) "kubernetes.authorization." name
#define AUTHORIZER KIND("Authorizer")
#define PATH       KIND("PathCheck")
#define GROUP      KIND("GroupCheck")
#define RESOURCE   KIND("ResourceCheck")
#define DECISION   KIND("Decision")

/* Upstream's cost, which allows two checks per expression. */
enum { CHECK_COST = 350000 };

/* A check under construction: the `data` of every class but decisions. */
struct question {
    const struct kube_cel_authorizer *authorizer;
    struct kube_cel_check check;
};

static const struct cel_class path_class = {.name = PATH};
static const struct cel_class group_class = {.name = GROUP};
static const struct cel_class resource_class = {.name = RESOURCE};
static const struct cel_class decision_class = {.name = DECISION};

static struct question question_of(const struct cel_value *v)
{
    return *(const struct question *)v->u.ref.data;
}

static struct cel_value
question_value(struct cel_run *run, const struct cel_class *class, const struct question *q)
{
    return kube_cel_object(run, class, q, sizeof *q);
}

static bool is_blank(struct kvs_view text)
{
    const char *at = text.data;
    size_t i = 0;

    while (i < text.len && strchr(" \t\r\n", at[i]) != NULL) {
        i++;
    }
    return i == text.len;
}

/* --- the authorizer --------------------------------------------------------------------------- */

static bool authorizer_find(struct cel_run *run,
                            const struct cel_value *v,
                            const struct cel_value *key,
                            struct cel_value *ret_value)
{
    struct question q = question_of(v);

    if (key->kind != CEL_STRING || !view_equal_str(key->u.text, "requestResource")) {
        return false;
    }
    q.check = q.authorizer->request;
    *ret_value = question_value(run, &resource_class, &q);
    return true;
}

static const struct cel_class authorizer_class = {.name = AUTHORIZER, .find = authorizer_find};

static CEL_FUNCTION(on_path)
{
    struct question q = question_of(&args[0]);

    if (is_blank(args[1].u.text)) {
        return cel_fail(run, "path must not be empty");
    }
    q.check.path = args[1].u.text;
    return question_value(run, &path_class, &q);
}

static CEL_FUNCTION(on_group)
{
    struct question q = question_of(&args[0]);

    q.check.is_resource = true;
    q.check.group = args[1].u.text;
    return question_value(run, &group_class, &q);
}

static CEL_FUNCTION(as_account)
{
    struct question q = question_of(&args[0]);
    struct kube_name_messages messages;

    if (!kube_name_dns1123_subdomain(args[2].u.text, &messages)) {
        return cel_fail(run, "Invalid service account name");
    }
    if (!kube_name_dns1123_label(args[1].u.text, &messages)) {
        return cel_fail(run, "Invalid service account namespace");
    }
    q.check.account_namespace = args[1].u.text;
    q.check.account = args[2].u.text;
    return question_value(run, &authorizer_class, &q);
}

/* --- a resource ------------------------------------------------------------------------------- */

static CEL_FUNCTION(on_resource)
{
    struct question q = question_of(&args[0]);

    if (is_blank(args[1].u.text)) {
        return cel_fail(run, "resource must not be empty");
    }
    q.check.resource = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

static CEL_FUNCTION(on_subresource)
{
    struct question q = question_of(&args[0]);

    q.check.sub = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

static CEL_FUNCTION(in_namespace)
{
    struct question q = question_of(&args[0]);

    q.check.namespace = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

static CEL_FUNCTION(of_name)
{
    struct question q = question_of(&args[0]);

    q.check.name = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

static CEL_FUNCTION(with_fields)
{
    struct question q = question_of(&args[0]);

    q.check.fields = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

static CEL_FUNCTION(with_labels)
{
    struct question q = question_of(&args[0]);

    q.check.labels = args[1].u.text;
    return question_value(run, &resource_class, &q);
}

/* --- the decision ----------------------------------------------------------------------------- */

static CEL_FUNCTION(check)
{
    struct question q = question_of(&args[0]);
    struct kube_cel_decision decision = {.allowed = false};

    q.check.verb = args[1].u.text;
    q.authorizer->decide(q.authorizer->ctx, &q.check, run->arena, &decision);
    return kube_cel_object(run, &decision_class, &decision, sizeof decision);
}

static const struct kube_cel_decision *decision_of(const struct cel_value *v)
{
    return v->u.ref.data;
}

static CEL_FUNCTION(allowed)
{
    return cel_bool(decision_of(args)->allowed);
}

static CEL_FUNCTION(reason)
{
    return cel_string_of_bytes(run, decision_of(args)->reason);
}

static CEL_FUNCTION(errored)
{
    return cel_bool(decision_of(args)->error.len > 0);
}

static CEL_FUNCTION(error_of)
{
    return cel_string_of_bytes(run, decision_of(args)->error);
}

/* --- the library ------------------------------------------------------------------------------ */

static CEL_COST(check_cost)
{
    return CHECK_COST;
}

static CEL_COST_AHEAD(check_cost_ahead)
{
    return (struct cel_range){CHECK_COST, CHECK_COST};
}

/* A list, the parsing, and a requirement for every two characters. */
static struct cel_range selector_range(struct cel_range size)
{
    struct cel_range list = cel_range_add((struct cel_range){10, 10}, cel_range_part(size, 0.1));

    return cel_range_add(list, cel_range_part(cel_range_part(size, 0.5), 50));
}

static CEL_COST(selector_cost)
{
    return selector_range((struct cel_range){0, cel_size(&args[1])}).max;
}

static CEL_COST_AHEAD(selector_cost_ahead)
{
    return selector_range(args[1].size);
}

static const struct cel_cost cost = {check_cost, check_cost_ahead};
static const struct cel_cost cost_selector = {selector_cost, selector_cost_ahead};

static const struct cel_function functions[] = {
    {"(" AUTHORIZER ").path(string) -> " PATH, on_path, NULL, 0},
    {"(" AUTHORIZER ").group(string) -> " GROUP, on_group, NULL, 0},
    {"(" AUTHORIZER ").serviceAccount(string, string) -> " AUTHORIZER, as_account, NULL, 0},
    {"(" GROUP ").resource(string) -> " RESOURCE, on_resource, NULL, 0},
    {"(" RESOURCE ").subresource(string) -> " RESOURCE, on_subresource, NULL, 0},
    {"(" RESOURCE ").namespace(string) -> " RESOURCE, in_namespace, NULL, 0},
    {"(" RESOURCE ").name(string) -> " RESOURCE, of_name, NULL, 0},
    {"(" RESOURCE ").fieldSelector(string) -> " RESOURCE, with_fields, &cost_selector, 0},
    {"(" RESOURCE ").labelSelector(string) -> " RESOURCE, with_labels, &cost_selector, 0},
    {"(" PATH ").check(string) -> " DECISION, check, &cost, 0},
    {"(" RESOURCE ").check(string) -> " DECISION, check, &cost, 0},
    {"(" DECISION ").allowed() -> bool", allowed, NULL, 0},
    {"(" DECISION ").reason() -> string", reason, NULL, 0},
    {"(" DECISION ").errored() -> bool", errored, NULL, 0},
    {"(" DECISION ").error() -> string", error_of, NULL, 0},
};

static const struct cel_type *
authorizer_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    static const struct cel_type resource = {.kind = CEL_TYPE_OBJECT, .name = RESOURCE};

    (void)object;
    (void)arena;
    return view_equal_str(name, "requestResource") ? &resource : NULL;
}

int kube_cel_add_authorizer(struct cel_env *env)
{
    static const struct cel_library library = {functions, ARRAY_LEN(functions)};
    static const struct cel_type type = {
        .kind = CEL_TYPE_OBJECT, .name = AUTHORIZER, .member = authorizer_member};
    int err = cel_env_add_library(env, &library);

    return err != 0 ? err : cel_env_add_variable(env, "authorizer", &type);
}

struct cel_value kube_cel_authorizer_value(struct arena *arena,
                                           const struct kube_cel_authorizer *authorizer)
{
    struct question *q = authorizer == NULL ? NULL : arena_calloc(arena, 1, sizeof *q);
    struct cel_value value = cel_null();

    if (q != NULL) {
        q->authorizer = authorizer;
        value.kind = CEL_OBJECT;
        value.u.ref.class = &authorizer_class;
        value.u.ref.data = q;
    }
    return value;
}
