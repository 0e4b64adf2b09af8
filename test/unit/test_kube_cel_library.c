/* Kubernetes' functions in expressions, and objects as their variables. */
#include <string.h>

#include "base/view.h"
#include "cel/program.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/value.h"
#include "test_base.h"

static const char object[] =
    "{\"metadata\": {\"name\": \"web\", \"labels\": {\"app\": \"web\", \"a.b/c-d\": \"x\"}},"
    " \"spec\": {\"replicas\": 3, \"ratio\": 0.5, \"paused\": false, \"nothing\": null,"
    " \"ports\": [{\"port\": 80}, {\"port\": 443}], \"hosts\": [\"a\", \"b\", \"a\"],"
    " \"numbers\": [3, 1, 2], \"big\": 18446744073709551615}}";

struct fixture {
    struct cel_env *env;
    yyjson_mut_doc *doc;
    struct cel_value self;
};

static int set_up(void **state)
{
    struct kube_json_limits limits = kube_json_limits_default();
    static struct fixture f;

    f.env = kube_cel_env_new();
    assert_non_null(f.env);
    assert_int_equal(cel_env_add_variable(f.env, "self", &cel_type_of[CEL_TYPE_DYN]), 0);
    assert_int_equal(kube_json_read(view_str(object), &limits, kube_json_heap(), &f.doc, NULL), 0);
    f.self = kube_cel_value(yyjson_mut_doc_get_root(f.doc));
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    yyjson_mut_doc_free(f->doc);
    cel_env_free(f->env);
    return 0;
}

/* The value, or the error, as text: "true", "error: ...". */
static void run(struct fixture *f, const char *text, struct buf *out)
{
    struct cel_run run = {.variables = &f->self, .cost_max = KUBE_CEL_CALL_COST_MAX};
    struct cel_program *program;
    struct cel_value value;
    struct arena arena;

    arena_init(&arena, 64 << 20);
    run.arena = &arena;
    buf_clear(out);
    if (cel_compile(f->env, view_str(text), 0, &program, out) == 0) {
        value = cel_eval(program, &run);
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

TEST(true_expressions)
{
    static const char *const cases[] = {
        /* amounts */
        "quantity('1.5G').isGreaterThan(quantity('1G'))",
        "quantity('200k').compareTo(quantity('0.2M')) == 0",
        "quantity('50M').compareTo(quantity('50Mi')) == -1",
        "quantity('50Mi').compareTo(quantity('50M')) == 1",
        "isQuantity('1.3Gi') && !isQuantity('1,3G') && !isQuantity('200K') && !isQuantity('Three')",
        "quantity('50k').add(quantity('20k')) == quantity('70k')",
        "quantity('50k').add(20) == quantity('50020')",
        "quantity('50k').sub(quantity('20k')) == quantity('30k')",
        "quantity('50k').add(20).sub(quantity('100k')).sub(-50000) == quantity('20')",
        "quantity('50k').asInteger() == 50000",
        "quantity('50000000G').isInteger() && !quantity('0.5').isInteger()",
        "quantity('50k').sub(20000).asApproximateFloat() == 30000.0",
        "quantity('-1').sign() == -1 && sign(quantity('0')) == 0 && quantity('5').sign() == 1",
        "quantity('100M').isLessThan(quantity('1G'))",
        "type(quantity('1')) == kubernetes.Quantity",
        /* addresses on the web */
        "url('https://example.com:80/').getHost() == 'example.com:80'",
        "url('https://example.com/').getHost() == 'example.com'",
        "url('https://[::1]:80/').getHost() == '[::1]:80'",
        "url('https://[::1]/').getHostname() == '::1'",
        "url('https://example.com:80/').getHostname() == 'example.com'",
        "url('https://example.com:80/').getPort() == '80'",
        "url('https://example.com/').getPort() == ''",
        "url('/path').getHost() == '' && url('/path').getScheme() == ''",
        "url('https://example.com/path with spaces/').getEscapedPath() == '/path%20with%20spaces/'",
        "url('https://example.com/a%20b').getEscapedPath() == '/a%20b'",
        "url('https://example.com').getEscapedPath() == ''",
        ("url('https://example.com/path?k1=a&k2=b&k2=c').getQuery() == {'k1': ['a'], 'k2': ['b', "
         "'c']}"),
        ("url('https://example.com/path?key with spaces=value with spaces').getQuery()"
         " == {'key with spaces': ['value with spaces']}"),
        "url('https://example.com/path?').getQuery() == {}",
        "url('https://example.com/?a=%f0%9f').getQuery() == {'a': ['\\ufffd\\ufffd']}",
        "isURL('https://user:pass@example.com:80/path?query=val#fragment')",
        "isURL('/absolute-path')",
        "!isURL('https://a:b:c/') && !isURL('../relative-path') && !isURL('')",
        /* texts */
        "'ababa'.lastIndexOf('aba') == 2 && 'ababa'.lastIndexOf('aba', 1) == 0",
        ("'ab'.lastIndexOf('') == 2 && 'ab'.lastIndexOf('b', 0) == -1 &&"
         " 'b'.lastIndexOf('ab') == -1"),
        "'%s'.format([b'a\\xff\\xf0\\x9f']) == 'a\\ufffd\\ufffd\\ufffd'",
        /* lists */
        "[1, 2, 3].isSorted() && ['a', 'b', 'b', 'c'].isSorted() && ![2.0, 1.0].isSorted()",
        "[].isSorted() && [1].isSorted()",
        "[1, 3].sum() == 4 && [1.0, 3.0].sum() == 4.0 && [1u, 2u].sum() == 3u",
        "[duration('1m'), duration('1s')].sum() == duration('1m1s')",
        "[].sum() == 0",
        "[1, 3].min() == 1 && [1, 3].max() == 3 && ['b', 'a'].min() == 'a'",
        "[1, 2, 2, 3].indexOf(2) == 1 && ['a', 'b', 'b', 'c'].lastIndexOf('b') == 2",
        "[1.0].indexOf(1.1) == -1 && [].indexOf('string') == -1",
        "self.spec.numbers.sum() == 6 && self.spec.numbers.max() == 3",
        /* addresses and ranges */
        ("isIP('127.0.0.1') && isIP('::1') && !isIP('127.0.0.256') && !isIP(':::1') && "
         "!isIP('010.0.0.1')"),
        "ip.isCanonical('2001:db8::abcd') && !ip.isCanonical('2001:DB8::ABCD')",
        "isCIDR('192.168.0.0/16') && !isCIDR('192.168.0.0/33') && !isCIDR('::1/129')",
        "cidr('192.168.0.0/16').containsCIDR('192.168.10.0/24')",
        "cidr('192.168.0.1/24').ip().family() == 4",
        "cidr('192.168.0.1/24') != cidr('192.168.0.1/24').masked()",
        /* formats */
        "!format.dns1123Label().validate('my-label-name').hasValue()",
        "format.dns1123Label().validate('No').value()[0].startsWith('a lowercase RFC 1123 label')",
        "format.dns1123Label().validate('a-').hasValue()",
        "!format.dns1123LabelPrefix().validate('my-label-prefix-').hasValue()",
        "!format.qualifiedName().validate('apiextensions.k8s.io/v1beta1').hasValue()",
        "!format.uuid().validate('123e4567-e89b-12d3-a456-426614174000').hasValue()",
        "format.uuid().validate('123e4567').value() == ['does not match the UUID format']",
        "!format.byte().validate('aGVsbG8=').hasValue() && format.byte().validate('a').hasValue()",
        ("!format.date().validate('2021-01-01').hasValue() && "
         "format.date().validate('2021-13-01').hasValue()"),
        "!format.datetime().validate('2021-01-01T00:00:00Z').hasValue()",
        "!format.uri().validate('http://example.com').hasValue()",
        "format.uri().validate('../x').value() == ['parse \"../x\": invalid URI for request']",
        "format.named('uuid').hasValue() && !format.named('nope').hasValue()",
        /* patterns */
        "'abc 123'.find('[0-9]+') == '123' && 'abc 123'.find('xyz') == ''",
        "'123 abc 456'.findAll('[0-9]+') == ['123', '456'] && '123 abc 456'.findAll('xyz') == []",
        "'123 abc 456'.findAll('[0-9]+', 1) == ['123'] && '1 2'.findAll('[0-9]', 0) == []",
        "'a1'.findAll('[0-9]*') == ['', '1'] && 'h\u00e9'.findAll('') == ['', '', '']",
        "'web-1'.matches('^[a-z]+-[0-9]$') && !'web'.matches('^b')",
        "self.metadata.name.matches('w' + 'eb')",
        /* zones */
        "timestamp('2026-07-01T00:00:00Z').getHours('Europe/Berlin') == 2",
        "timestamp('2026-01-01T00:00:00Z').getHours('+05:30') == 5",
        /* objects */
        "self.metadata.name == 'web' && self.metadata.labels['a.b/c-d'] == 'x'",
        "self.spec.replicas <= 5 && self.spec.ratio == 0.5 && !self.spec.paused",
        "self.spec.nothing == null && has(self.spec.nothing) && !has(self.spec.missing)",
        "self.spec.ports.all(p, p.port > 0) && self.spec.ports.map(p, p.port) == [80, 443]",
        "self.spec.ports[1] == {'port': 443} && self.spec.ports.size() == 2",
        "self.spec.hosts == ['a', 'b', 'a'] && 'b' in self.spec.hosts && !('c' in self.spec.hosts)",
        "self.metadata.labels.all(k, self.metadata.labels[k] != '')",
        "'app' in self.metadata.labels && self.metadata.labels.size() == 2",
        "self.metadata.?annotations.orValue({}).size() == 0",
        "self.spec.big > 1.0e19",
        "self == self && self.spec != self.metadata",
        "type(self) == map && type(self.spec.hosts) == list && type(self.spec.replicas) == int",
        "(self.spec.hosts + ['c']).size() == 4",
        "sets.equivalent(self.spec.hosts, ['b', 'a'])",
        "'%s:%d'.format([self.metadata.name, self.spec.replicas]) == 'web:3'",
    };
    struct fixture *f = *state;
    BUF(out);
    int n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        run(f, cases[i], &out);
        if (strcmp((char *)out.data, "true") != 0) {
            print_message("%s\n   %s\n", cases[i], (char *)out.data);
            n_wrong++;
        }
    }
    assert_int_equal(n_wrong, 0);
}

TEST(errors)
{
    static const struct {
        const char *text;
        const char *error;
    } cases[] = {
        {"quantity('1,5') == null", "error: quantities must match the regular expression "
                                    "'^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"},
        {"quantity('0.5').asInteger() == 1", "error: cannot convert value to integer"},
        {"[1].filter(x, x > 1).min() == 1", "error: min called on empty list"},
        {"[9223372036854775807, 1].sum() == 1", "error: integer overflow"},
        {"url('../a') == null", "error: URL parse error during conversion from string: parse "
                                "\"../a\": invalid URI for request"},
        {"ip('fe80::1%eth0') == null",
         "error: IP address \"fe80::1%eth0\" with zone value is not allowed"},
        {"ip('::ffff:1.2.3.4') == null",
         "error: IPv4-mapped IPv6 address \"::ffff:1.2.3.4\" is not allowed"},
        {"timestamp('2026-07-01T00:00:00Z').getHours('Nowhere/City') == 2",
         "error: unknown time zone Nowhere/City"},
        {"self.spec.missing == 1", "error: no such key: missing"},
        {"self.spec.hosts[3] == 'a'", "error: index out of bounds: 3"},
        {"self.spec.replicas.size() > 1", "error: no such overload"},
        {"quantity('1') == 1",
         "ERROR: <input>:1:15: found no matching overload for '_==_' applied to "
         "'(kubernetes.Quantity, int)'\n | quantity('1') == 1\n | ..............^"},
    };
    struct fixture *f = *state;
    BUF(out);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        run(f, cases[i].text, &out);
        assert_string_equal((char *)out.data, cases[i].error);
    }
}

/* What an object has and more goes to JSON and back. */
TEST(to_json)
{
    static const char text[] =
        "{'a': [1, 2.5, true, null], 'b': duration('90s'), 'c': b'hi', 'd': self.spec.ports}";
    struct fixture *f = *state;
    struct cel_run run = {.variables = &f->self};
    struct cel_program *program;
    struct cel_value value;
    ARENA(arena);
    BUF(out);

    run.arena = &arena;
    assert_int_equal(cel_compile(f->env, view_str(text), CEL_UNTYPED, &program, &out), 0);
    value = cel_eval(program, &run);
    assert_int_equal(kube_json_write(&out, kube_cel_to_json(&run, &value, f->doc)), 0);
    buf_append_u8(&out, 0);
    assert_string_equal((char *)out.data, "{\"a\":[1,2.5,true,null],\"b\":\"90s\",\"c\":\"aGk=\","
                                          "\"d\":[{\"port\":80},{\"port\":443}]}");
    cel_program_free(program);
}

int main(void)
{
    return tests_run(set_up, tear_down);
}
