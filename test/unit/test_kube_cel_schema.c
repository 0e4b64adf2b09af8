/* Custom resources in expressions: their types, their values, and what a rule may cost. */
#include <string.h>

#include "base/view.h"
#include "cel/program.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/schema.h"
#include "test_base.h"

static const char schema_text[] =
    "{\"type\": \"object\", \"properties\": {"
    " \"metadata\": {\"type\": \"object\"},"
    " \"spec\": {\"type\": \"object\", \"required\": [\"size\"], \"properties\": {"
    "  \"size\": {\"type\": \"integer\"}, \"ratio\": {\"type\": \"number\"},"
    "  \"name\": {\"type\": \"string\", \"maxLength\": 10},"
    "  \"free\": {\"type\": \"string\"},"
    "  \"mode\": {\"type\": \"string\", \"enum\": [\"on\", \"off\"]},"
    "  \"since\": {\"type\": \"string\", \"format\": \"date-time\"},"
    "  \"day\": {\"type\": \"string\", \"format\": \"date\"},"
    "  \"wait\": {\"type\": \"string\", \"format\": \"duration\"},"
    "  \"key\": {\"type\": \"string\", \"format\": \"byte\"},"
    "  \"port\": {\"x-kubernetes-int-or-string\": true},"
    "  \"a-b\": {\"type\": \"boolean\"}, \"namespace\": {\"type\": \"string\"},"
    "  \"none\": {\"type\": \"string\", \"nullable\": true},"
    "  \"labels\": {\"type\": \"object\", \"maxProperties\": 5,"
    "   \"additionalProperties\": {\"type\": \"string\", \"maxLength\": 10}},"
    "  \"hosts\": {\"type\": \"array\", \"maxItems\": 10, \"items\": {\"type\": \"string\"}},"
    "  \"words\": {\"type\": \"array\", \"items\": {\"type\": \"string\"}},"
    "  \"set\": {\"type\": \"array\", \"x-kubernetes-list-type\": \"set\", \"items\": {\"type\": "
    "\"string\"}},"
    "  \"ports\": {\"type\": \"array\", \"x-kubernetes-list-type\": \"map\","
    "   \"x-kubernetes-list-map-keys\": [\"port\"], \"items\": {\"type\": \"object\","
    "    \"required\": [\"port\"], \"properties\": {\"port\": {\"type\": \"integer\"},"
    "    \"name\": {\"type\": \"string\"}}}},"
    "  \"raw\": {\"type\": \"object\", \"x-kubernetes-preserve-unknown-fields\": true},"
    "  \"any\": {\"x-kubernetes-preserve-unknown-fields\": true}}}}}";

static const char object_text[] =
    "{\"kind\": \"Thing\", \"apiVersion\": \"a.b/v1\", \"metadata\": {\"name\": \"web\"}, "
    "\"spec\": {"
    " \"size\": 3, \"ratio\": 2, \"name\": \"web\", \"free\": \"\", \"mode\": \"on\","
    " \"since\": \"2026-01-02T03:04:05Z\", \"day\": \"2026-01-02\", \"wait\": \"90s\", \"key\": "
    "\"aGk=\","
    " \"port\": \"http\", \"a-b\": true, \"namespace\": \"n\", \"none\": null, \"labels\": {\"x\": "
    "\"y\"},"
    " \"hosts\": [\"a\", \"b\"], \"words\": [], \"set\": [\"a\", \"b\"],"
    " \"ports\": [{\"port\": 1, \"name\": \"a\"}, {\"port\": 2}], \"raw\": {\"q\": 1}}}";

static const char other_text[] = "{\"kind\": \"Thing\", \"apiVersion\": \"a.b/v1\", \"metadata\": "
                                 "{\"name\": \"web\"}, \"spec\": {"
                                 " \"size\": 4, \"set\": [\"b\", \"a\"], \"hosts\": [\"b\", \"a\"],"
                                 " \"ports\": [{\"port\": 2}, {\"port\": 1, \"name\": \"a\"}]}}";

struct fixture {
    struct cel_env *base;
    struct cel_env *env;
    struct kube_structural *schema;
    yyjson_doc *source;
    yyjson_mut_doc *docs[2];
    struct arena types;
};

static int set_up(void **state)
{
    struct kube_json_limits limits = kube_json_limits_default();
    static struct fixture f;
    const struct cel_type *type;
    struct kvs_error error;
    bool no_memory;

    arena_init(&f.types, 0);
    f.source = yyjson_read(schema_text, sizeof schema_text - 1, 0);
    assert_non_null(f.source);
    assert_int_equal(kube_structural_new(yyjson_doc_get_root(f.source), &f.schema, &error), 0);
    assert_int_equal(
        kube_json_read(view_str(object_text), &limits, kube_json_heap(), &f.docs[0], NULL), 0);
    assert_int_equal(
        kube_json_read(view_str(other_text), &limits, kube_json_heap(), &f.docs[1], NULL), 0);
    type = kube_cel_type(kube_structural_root(f.schema), true, 32, &f.types, &no_memory);
    assert_non_null(type);
    f.base = kube_cel_env_new();
    assert_non_null(f.base);
    f.env = cel_env_new(f.base, 0);
    assert_non_null(f.env);
    assert_int_equal(cel_env_add_variable(f.env, "self", type), 0);
    assert_int_equal(cel_env_add_variable(f.env, "oldSelf", type), 0);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    cel_env_free(f->env);
    cel_env_free(f->base);
    kube_structural_free(f->schema);
    yyjson_doc_free(f->source);
    yyjson_mut_doc_free(f->docs[0]);
    yyjson_mut_doc_free(f->docs[1]);
    arena_fini(&f->types);
    return 0;
}

static void run(struct fixture *f, const char *text, struct buf *out)
{
    struct kube_cel_run typed = {.run.cost_max = KUBE_CEL_CALL_COST_MAX};
    struct cel_value variables[2];
    struct cel_program *program;
    struct cel_value value;
    struct arena arena;

    arena_init(&arena, 64 << 20);
    typed.run.arena = &arena;
    for (size_t i = 0; i < 2; i++) {
        variables[i] = kube_cel_typed(&typed.run, kube_structural_root(f->schema),
                                      yyjson_mut_doc_get_root(f->docs[i]));
    }
    typed.run.variables = variables;
    buf_clear(out);
    if (cel_compile(f->env, view_str(text), 0, &program, out) == 0) {
        value = cel_eval(program, &typed.run);
        if (cel_is_error(&value)) {
            buf_append_str(out, "error: ");
            buf_append_view(out, value.u.text);
        } else {
            buf_append_str(out, value.kind == CEL_BOOL && value.u.boolean ? "true" : "not true");
        }
        cel_program_free(program);
    }
    buf_append_u8(out, 0);
    arena_fini(&arena);
}

TEST(true_rules)
{
    static const char *const rules[] = {
        "self.metadata.name == 'web' && self.kind == 'Thing' && self.apiVersion.endsWith('/v1')",
        "self.spec.size == 3 && self.spec.size < 4.5",
        "self.spec.ratio == 2.0 && type(self.spec.ratio) == double",
        "self.spec.since.getFullYear() == 2026",
        "self.spec.since > timestamp('2025-01-01T00:00:00Z')",
        "self.spec.day == timestamp('2026-01-02T00:00:00Z')",
        "self.spec.wait == duration('1m30s')",
        "self.spec.key == b'hi'",
        "type(self.spec.port) == string ? self.spec.port == 'http' : self.spec.port > 0",
        "self.spec.a__dash__b && self.spec.__namespace__ == 'n' && self.spec.namespace == 'n'",
        "has(self.spec.a__dash__b) && !has(oldSelf.spec.a__dash__b)",
        "dyn(self.spec.none) == null",
        "self.spec.labels.all(k, self.spec.labels[k].size() < 5) && 'x' in self.spec.labels",
        "self.spec.hosts != oldSelf.spec.hosts && self.spec.hosts[0] == 'a'",
        ("self.spec.set == oldSelf.spec.set && oldSelf.spec.set == ['a', 'b'] && ['a', 'b'] != "
         "oldSelf.spec.set"),
        "self.spec.ports == oldSelf.spec.ports",
        ("self.spec.set + ['b', 'c'] == ['a', 'b', 'c'] &&"
         " self.spec.hosts + ['b'] == ['a', 'b', 'b']"),
        "(self.spec.ports + oldSelf.spec.ports).size() == 2",
        "self.spec.ports.exists_one(p, p.port == 2 && !has(p.name))",
        "self.spec != oldSelf.spec && self.spec == self.spec",
        "self.spec.size <= oldSelf.spec.size",
        "has(self.spec.raw) && !has(oldSelf.spec.raw)",
    };
    struct fixture *f = *state;
    BUF(out);
    int n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        run(f, rules[i], &out);
        if (strcmp((char *)out.data, "true") != 0) {
            print_message("%s\n   %s\n", rules[i], (char *)out.data);
            n_wrong++;
        }
    }
    assert_int_equal(n_wrong, 0);
}

TEST(refused_rules)
{
    static const struct {
        const char *rule;
        const char *error;
    } cases[] = {
        {"self.spec.sise > 0", "ERROR: <input>:1:10: undefined field 'sise'"},
        {"self.spec.size > '3'",
         "ERROR: <input>:1:16: found no matching overload for '_>_' applied to '(int, string)'"},
        {"self.metadata.labels.size() > 0", "ERROR: <input>:1:14: undefined field 'labels'"},
        {"self.spec.any == 1", "ERROR: <input>:1:10: undefined field 'any'"},
        {"self.spec.raw.q == 1", "ERROR: <input>:1:14: undefined field 'q'"},
        {"self.spec.size.x", "ERROR: <input>:1:15: type 'int' does not support field selection"},
    };
    struct fixture *f = *state;
    BUF(out);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        run(f, cases[i].rule, &out);
        out.data[strcspn((char *)out.data, "\n")] = 0;
        assert_string_equal((char *)out.data, cases[i].error);
    }
}

/* Sizes come from the schema: maxLength counts four bytes a character, and without a limit a
 * request of 3 MiB is the limit. One turn of all() costs 2 for its condition and 1 for what it has
 * so far. */
TEST(estimates)
{
    static const struct {
        const char *rule;
        uint64_t cost;
    } cases[] = {
        {"self.spec.size > 0", 4},
        {"self.spec.name.startsWith('a')", 4},
        {"self.spec.name.contains('ab')", 3 + 4},
        {"self.spec.free.contains('ab')", 3 + 314573},
        {"self.spec.mode.contains('ab')", 3 + 1},
        {"self.spec.hosts.all(h, h.size() > 0)", 3 + 1 + 10 * 6},
        {"self.spec.words.all(h, h.size() > 0)", 3 + 1 + UINT64_C(1048575) * 6},
        {"self.spec.labels.all(k, k.size() > 0)", 3 + 1 + 5 * 6},
        {"self.spec.ports.all(p, p.port > 0)", 3 + 1 + UINT64_C(3145726) / (2 + 4 + 1 + 4 + 1) * 6},
    };
    struct fixture *f = *state;
    struct cel_program *program;
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(
            cel_compile(f->env, view_str(cases[i].rule), CEL_ESTIMATED, &program, &why), 0);
        assert_int_equal(cel_program_cost(program).max, cases[i].cost);
        cel_program_free(program);
    }
}

int main(void)
{
    return tests_run(set_up, tear_down);
}
