/* Command lines and environments of servers, and kvstored's own checks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "flags/flags.h"
#include "kvstored/config.h"

enum { ARGS_MAX = 8 };

struct values {
    const char *text;
    bool on;
    unsigned number;
    uint64_t big;
    int64_t whole;
    uint32_t ms;
    bool ignored;
    unsigned n_warnings;
    char warning[128];
};

static void warn(void *ctx, const char *name, const char *what)
{
    struct values *v = ctx;

    (void)what;
    v->n_warnings++;
    strncpy(v->warning, name, sizeof v->warning - 1);
}

static int parse(struct values *v, struct kvs_error *error, const char *const *args)
{
    const struct flag table[] = {
        {"All", "text-flag", FLAG_STRING, &v->text, "", "a text"},
        {NULL, "on", FLAG_BOOL, &v->on, "", "a boolean"},
        {NULL, "number", FLAG_UINT, &v->number, "", "a number"},
        {NULL, "big", FLAG_U64, &v->big, "", "a large number"},
        {NULL, "whole", FLAG_I64, &v->whole, "", "maybe below 0"},
        {NULL, "wait", FLAG_DURATION_MS, &v->ms, "", "a duration"},
        {NULL, "old", FLAG_NO_EFFECT, &v->ignored, "", "takes a value"},
        {NULL, "older", FLAG_NO_EFFECT_BOOL, &v->ignored, "", "takes none"},
        {NULL, "lock", FLAG_REFUSED, NULL, "open", "hang up a sign"},
        {NULL, "alarm", FLAG_REFUSED_BOOL, NULL, "false", "listen"},
    };
    static const char *const guarded[] = {"DOOR_", NULL};
    const struct flags f = {.table = table,
                            .n = sizeof table / sizeof table[0],
                            .env_prefix = "KEELSON_TEST_",
                            .warn = warn,
                            .warn_ctx = v,
                            .guarded = guarded};
    char *argv[ARGS_MAX + 1] = {(char *)"program"};
    int argc = 1;

    *error = (struct kvs_error){0};
    for (; args[argc - 1] != NULL; argc++) {
        assert_true(argc < ARGS_MAX);
        argv[argc] = (char *)args[argc - 1];
    }
    return flags_parse(&f, argc, argv, error);
}

#define PARSE(v, error, ...) parse((v), (error), (const char *const[]){__VA_ARGS__, NULL})

static void test_all_spellings(void **state)
{
    struct values v = {0};
    struct kvs_error error;

    (void)state;
    assert_int_equal(PARSE(&v, &error, "--text-flag", "a", "-number=3", "--on", "--whole", "-5"),
                     0);
    assert_string_equal(v.text, "a");
    assert_int_equal(v.number, 3);
    assert_true(v.on);
    assert_int_equal(v.whole, -5);
    assert_int_equal(
        PARSE(&v, &error, "--on=false", "--text-flag=x=y", "--big", "18446744073709551615"), 0);
    assert_false(v.on);
    assert_string_equal(v.text, "x=y");
    assert_true(v.big == UINT64_MAX);
    assert_int_equal(PARSE(&v, &error, "--text-flag=", "--wait=1h30m"), 0);
    assert_string_equal(v.text, "");
    assert_int_equal(v.ms, 5400000);
    assert_int_equal(v.n_warnings, 0);
    assert_int_equal(PARSE(&v, &error, "--old", "7", "--older", "--number", "9"), 0);
    assert_int_equal(v.n_warnings, 2);
    assert_int_equal(v.number, 9);
}

static void test_what_is_refused_is_named(void **state)
{
    static const struct {
        const char *args[3];
        const char *words;
    } rows[] = {
        {{"--nothing"}, "flag provided but not defined: -nothing"},
        {{"-nothing=1"}, "flag provided but not defined: -nothing"},
        {{"--nubmer=1"}, "flag provided but not defined: -nubmer; did you mean --number?"},
        {{"-text-flg", "a"}, "flag provided but not defined: -text-flg; did you mean --text-flag?"},
        {{"stray"}, "'stray' is not a valid flag"},
        {{"--"}, "'--' is not a valid flag"},
        {{"--number"}, "flag needs an argument: -number"},
        {{"--number", "x"}, "invalid value \"x\" for --number"},
        {{"--number", "-1"}, "invalid value \"-1\" for --number"},
        {{"--number", "4294967296"}, "invalid value \"4294967296\" for --number"},
        {{"--number", " 1"}, "invalid value \" 1\" for --number"},
        {{"--number="}, "invalid value \"\" for --number"},
        {{"--big", "18446744073709551616"}, "invalid value"},
        {{"--whole", "9223372036854775808"}, "invalid value"},
        {{"--on=maybe"}, "invalid value \"maybe\" for --on"},
        {{"--wait", "5"}, "invalid value \"5\" for --wait"},
        {{"--lock=shut"}, "--lock is not supported: hang up a sign"},
        {{"--alarm"}, "--alarm is not supported: listen"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct values v = {0};
        struct kvs_error error;

        assert_int_equal(parse(&v, &error, rows[i].args), KVS_E_INVALID);
        if (strncmp(error.msg, rows[i].words, strlen(rows[i].words)) != 0) {
            fail_msg("%s", error.msg);
        }
    }
}

static void test_durations(void **state)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused */
    } rows[] = {
        {"0", 0},         {"0s", 0},       {"5s", 5000},      {"250ms", 250},   {"0.5s", 500},
        {"1m30s", 90000}, {"2h", 7200000}, {"1.5h", 5400000}, {"1000000ns", 1}, {"100us", 0},
        {".5s", 500},     {"", -1},        {"5", -1},         {"s", -1},        {"-5s", -1},
        {"5x", -1},       {"1e3s", -1},    {"0x10s", -1},     {"infs", -1},     {"nans", -1},
        {"5s ", -1},      {" 5s", -1},     {"2000h", -1},     {".s", -1},       {"1..5s", -1},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint32_t ms = 0;
        int err = flags_parse_duration_ms(rows[i].text, &ms);

        if (err != (rows[i].ms < 0 ? KVS_E_INVALID : 0) || (err == 0 && ms != rows[i].ms)) {
            fail_msg("\"%s\" is taken as %u", rows[i].text, ms);
        }
    }
}

static void test_the_command_line_wins(void **state)
{
    struct values v = {0};
    struct kvs_error error;

    (void)state;
    assert_int_equal(setenv("KEELSON_TEST_TEXT_FLAG", "environment", 1), 0);
    assert_int_equal(setenv("KEELSON_TEST_NUMBER", "7", 1), 0);
    assert_int_equal(setenv("KEELSON_TEST_ON", "", 1), 0); /* empty: not given */
    assert_int_equal(setenv("KEELSON_TEST_UNKNOWN", "1", 1), 0);
    assert_int_equal(PARSE(&v, &error, "--number", "8"), 0);
    assert_string_equal(v.text, "environment");
    assert_int_equal(v.number, 8);
    assert_false(v.on);
    assert_int_equal(v.n_warnings, 1);
    assert_int_equal(strncmp(v.warning, "KEELSON_TEST_UNKNOWN", 20), 0);
    assert_int_equal(setenv("KEELSON_TEST_NUMBER", "x", 1), 0);
    assert_int_equal(PARSE(&v, &error, "--on"), KVS_E_INVALID);
    assert_non_null(strstr(error.msg, "environment variable"));
    (void)unsetenv("KEELSON_TEST_TEXT_FLAG");
    (void)unsetenv("KEELSON_TEST_NUMBER");
    (void)unsetenv("KEELSON_TEST_ON");
    (void)unsetenv("KEELSON_TEST_UNKNOWN");
}

/* What nobody implements is told, unless it would change nothing. */
static void test_a_guard_that_is_missing_is_an_error(void **state)
{
    struct values v = {0};
    struct kvs_error error;

    (void)state;
    assert_int_equal(PARSE(&v, &error, "--lock=open", "--lock=", "--alarm=false"), 0);
    assert_int_equal(setenv("KEELSON_TEST_LOCK", "shut", 1), 0);
    assert_int_equal(PARSE(&v, &error, "--on"), KVS_E_INVALID);
    assert_non_null(strstr(error.msg, "KEELSON_TEST_LOCK is not supported"));
    assert_int_equal(unsetenv("KEELSON_TEST_LOCK"), 0);
    assert_int_equal(setenv("KEELSON_TEST_DOOR_KEY", "", 1), 0);
    assert_int_equal(PARSE(&v, &error, "--on"), 0);
    assert_int_equal(setenv("KEELSON_TEST_DOOR_KEY", "brass", 1), 0);
    assert_int_equal(PARSE(&v, &error, "--on"), KVS_E_INVALID);
    assert_non_null(strstr(error.msg, "unknown environment variable KEELSON_TEST_DOOR_KEY"));
    assert_null(strstr(error.msg, "brass"));
    assert_int_equal(unsetenv("KEELSON_TEST_DOOR_KEY"), 0);
}

static int load(struct config *c, struct kvs_error *error, const char *const *args)
{
    char *argv[ARGS_MAX + 1] = {(char *)"kvstored"};
    int argc = 1;

    *error = (struct kvs_error){0};
    for (; args[argc - 1] != NULL; argc++) {
        assert_true(argc < ARGS_MAX);
        argv[argc] = (char *)args[argc - 1];
    }
    return config_load(c, argc, argv, NULL, NULL, error);
}

#define LOAD(c, error, ...) load((c), (error), (const char *const[]){__VA_ARGS__, NULL})

static void test_kvstoreds_defaults_and_checks(void **state)
{
    static struct config c;
    struct kvs_error error;

    (void)state;
    assert_int_equal(LOAD(&c, &error, NULL), 0);
    assert_string_equal(c.node.data_dir, "default.etcd");
    assert_string_equal(c.node.listen_client_urls, "http://localhost:2379");
    assert_string_equal(c.node.initial_advertise_peer_urls, "http://localhost:2380");
    assert_int_equal(LOAD(&c, &error, "--name", "m1", "--data-dir="), 0);
    assert_string_equal(c.node.data_dir, "m1.etcd");
    assert_int_equal(LOAD(&c, &error, "--listen-client-urls", "http://127.0.0.1:1"), KVS_E_INVALID);
    assert_non_null(strstr(error.msg, "--advertise-client-urls is required"));
    assert_int_equal(LOAD(&c, &error, "--initial-cluster-state", "exiting"), KVS_E_INVALID);
    assert_int_equal(LOAD(&c, &error, "--initial-cluster-state=existing"), 0);
    assert_true(c.node.initial_cluster_existing);
    assert_int_equal(LOAD(&c, &error, "--log-level=loud"), KVS_E_INVALID);
    assert_int_equal(LOAD(&c, &error, "--log-format=xml"), KVS_E_INVALID);
    assert_int_equal(LOAD(&c, &error, "--version"), 0);
    assert_true(c.version);
}

/* In etcd they decide who gets in: ignored, they would let in anybody. */
static void test_kvstored_ignores_no_guard(void **state)
{
    static const char *const refused[] = {"ETCD_DISCOVERY",       "ETCD_DISCOVERY_SRV",
                                          "ETCD_CIPHER_SUITE",    "ETCD_TLS_MIN_VERSON",
                                          "ETCD_UNSAFE_NO_FSYNC", "ETCD_CLIENT_CERT_ALLOWED_SAN",
                                          "ETCD_PEER_AUTO_TSL",   "ETCD_HOST_WHITELISTS"};
    static const char *const harmless[] = {"ETCD_CLIENT_SERVICE_HOST", "ETCD_VERSION"};
    static struct config c;
    struct kvs_error error;

    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_int_equal(setenv(refused[i], "true", 1), 0);
        assert_int_equal(LOAD(&c, &error, NULL), KVS_E_INVALID);
        assert_non_null(strstr(error.msg, refused[i]));
        assert_int_equal(unsetenv(refused[i]), 0);
    }
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++) {
        assert_int_equal(setenv(harmless[i], "true", 1), 0);
        assert_int_equal(LOAD(&c, &error, NULL), 0);
        assert_int_equal(unsetenv(harmless[i]), 0);
    }
    assert_int_equal(setenv("ETCD_CLIENT_CRL_FILE", "list.pem", 1), 0);
    assert_int_equal(LOAD(&c, &error, "--peer-cert-allowed-cn=a,b"), 0);
    assert_string_equal(c.node.client_access.crl_file, "list.pem");
    assert_string_equal(c.node.peer_access.allowed_cn, "a,b");
    assert_int_equal(unsetenv("ETCD_CLIENT_CRL_FILE"), 0);
}

/* Loads a configuration file with this text. */
static int load_file(struct config *c, struct kvs_error *error, const char *text)
{
    char path[] = "/tmp/keelson-config-XXXXXX";
    int fd = mkstemp(path);
    int err;

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    (void)close(fd);
    err = LOAD(c, error, "--config-file", path, "--name=ignored");
    (void)unlink(path);
    return err;
}

/* As editors on Windows save it, with etcd's sections, lists and units. */
static void test_a_file_replaces_flags_and_environment(void **state)
{
    static struct config c;
    struct kvs_error error;

    (void)state;
    assert_int_equal(setenv("ETCD_DATA_DIR", "ignored", 1), 0);
    assert_int_equal(
        load_file(&c, &error,
                  "\xef\xbb\xbf# a member\r\n---\r\nname: 'm1'\r\ndata-dir: \"/data/m1\"\r\n"
                  "heartbeat-interval: 200\r\nelection-timeout: '2000'\r\n"
                  "listen-client-urls: https://h:1, https://h:2\r\n"
                  "advertise-client-urls: https://h:1\r\n"
                  "strict-reconfig-check: no\r\n"
                  "grpc-keepalive-min-time: 3000000000\r\ngrpc-keepalive-timeout: 7s\r\n"
                  "auto-compaction-retention: 1\r\nwal-dir:\r\ndiscovery: ''\r\n"
                  "cipher-suites: [TLS_A, TLS_B]\r\n"
                  "client-transport-security:\r\n  cert-file: s.pem\r\n  client-cert-auth: true\r\n"
                  "  allowed-cn: x\r\n"
                  "peer-transport-security:\r\n    trusted-ca-file: ca.pem\r\n    auto-tls: yes\r\n"
                  "    allowed-hostname:\r\n    - a\r\n    - b\r\n"),
        0);
    assert_string_equal(c.node.name, "m1");
    assert_string_equal(c.node.data_dir, "/data/m1");
    assert_int_equal(c.node.heartbeat_ms, 200);
    assert_int_equal(c.node.election_ms, 2000);
    assert_false(c.node.strict_reconfig_check);
    assert_int_equal(c.node.grpc_keepalive_min_ms, 3000);
    assert_int_equal(c.node.grpc_keepalive_timeout_ms, 7000);
    assert_string_equal(c.node.auto_compaction_retention, "1");
    assert_null(c.node.wal_dir);
    assert_string_equal(c.node.tls_limits.cipher_suites, "TLS_A,TLS_B");
    assert_string_equal(c.node.client_tls.cert_file, "s.pem");
    assert_true(c.node.client_tls.client_cert_auth);
    assert_string_equal(c.node.client_access.allowed_cn, "x");
    assert_string_equal(c.node.peer_tls.trusted_ca_file, "ca.pem");
    assert_true(c.node.auto_tls.peer);
    assert_string_equal(c.node.peer_access.allowed_hostname, "a,b");
    config_fini(&c);
    assert_int_equal(unsetenv("ETCD_DATA_DIR"), 0);
}

static void test_what_a_file_has_wrong_is_named(void **state)
{
    static const struct {
        const char *text;
        const char *words;
    } rows[] = {
        {"name: a\ncipher-suits: x\n",
         "line 2: unknown setting \"cipher-suits\"; the nearest known one is \"cipher-suites\""},
        {"peer-transport-security:\n  clientcertauth: true\n",
         "line 2: unknown setting \"clientcertauth\"; the nearest known one is "
         "\"client-cert-auth\""},
        {"client-transport-securty:\n  a: b\n", "is \"client-transport-security\""},
        {"heartbeat-interval: soon\n", "line 1: invalid value \"soon\" for heartbeat-interval"},
        {"discovery: http://h/x\n", "discovery is not supported: list the members"},
        {"name: a\nname: b\n", "line 2: name is set twice"},
        {"name:\n  a: b\n", "line 2: name must be a single value or a list"},
        {"client-transport-security: x\n", "must be a mapping of settings"},
        {"- name\n", "expected settings"},
        {"name: \"a\n", "yaml: line"},
        {"name: a\n\tdata-dir: b\n", "yaml: line 2"},
    };
    static struct config c;
    struct kvs_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_not_equal(load_file(&c, &error, rows[i].text), 0);
        if (strstr(error.msg, rows[i].words) == NULL) {
            fail_msg("%s", error.msg);
        }
        config_fini(&c);
    }
    assert_int_not_equal(LOAD(&c, &error, "--config-file=/nowhere/c.yml"), 0);
    assert_non_null(strstr(error.msg, "/nowhere/c.yml"));
}

/* Hardened manifests name etcd's defaults, and more. */
static void test_settings_are_checked(void **state)
{
    static const struct {
        const char *arg;
        bool good;
    } rows[] = {
        {"--auto-tls=false", true},
        {"--tls-min-version=TLS1.2", true},
        {"--auth-token=simple", true},
        {"--auth-token=jwt,pub-key=a,priv-key=b,sign-method=RS256", true},
        {"--auth-token=jwtx", false},
        {"--auth-token=none", false},
        {"--bcrypt-cost=4", true},
        {"--bcrypt-cost=3", false},
        {"--bcrypt-cost=32", false},
        {"--metrics=extensive", true},
        {"--metrics=all", false},
        {"--feature-gates=InitialCorruptCheck=true,CompactHashCheck=false", true},
        {"--feature-gates=InitialCorruptCheck", false},
        {"--feature-gates=InitialCorruptCheck=maybe", false},
        {"--corrupt-check-time=4h", true},
        {"--unsafe-no-fsync", false},
        {"--discovery-fallback=proxy", true},
    };
    static struct config c;
    struct kvs_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if ((LOAD(&c, &error, rows[i].arg) == 0) != rows[i].good) {
            fail_msg("%s: %s", rows[i].arg, error.msg);
        }
    }
}

/* kubeadm says it in the first or the second way, by the version of etcd. */
static void test_corruption_checks_are_asked_for(void **state)
{
    static const struct {
        const char *arg;
        bool initial;
        uint32_t every_ms;
    } rows[] = {
        {"--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true", true, 0},
        {"--experimental-initial-corrupt-check=true", true, 0},
        {"--initial-corrupt-check", true, 0},
        {"--feature-gates=InitialCorruptCheck=false", false, 0},
        {"--experimental-corrupt-check-time=90s", false, 90000},
        {"--corrupt-check-time=12h", false, 43200000},
    };
    static struct config c;
    struct kvs_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(LOAD(&c, &error, rows[i].arg), 0);
        assert_int_equal(c.node.initial_corrupt_check, rows[i].initial);
        assert_int_equal(c.node.corrupt_check_ms, rows[i].every_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_spellings),
        cmocka_unit_test(test_what_is_refused_is_named),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_the_command_line_wins),
        cmocka_unit_test(test_a_guard_that_is_missing_is_an_error),
        cmocka_unit_test(test_kvstoreds_defaults_and_checks),
        cmocka_unit_test(test_kvstored_ignores_no_guard),
        cmocka_unit_test(test_corruption_checks_are_asked_for),
        cmocka_unit_test(test_a_file_replaces_flags_and_environment),
        cmocka_unit_test(test_what_a_file_has_wrong_is_named),
        cmocka_unit_test(test_settings_are_checked),
    };

    return cmocka_run_group_tests_name("server_flags", tests, NULL, NULL);
}
