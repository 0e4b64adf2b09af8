/* cloud-controller-manager: which controllers run, and the file of --cloud-config. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "cloud-controller-manager/config.h"
#include "cloud-controller-manager/selection.h"

/* --- --controllers ---------------------------------------------------------------------------- */

/* "nlsr": node, lifecycle, service, route. */
static void letters(const struct selection *s, char *ret_text)
{
    static const struct {
        const struct controller *controller;
        char letter;
    } all[] = {{&cloud_controller_node, 'n'},
               {&cloud_controller_lifecycle, 'l'},
               {&cloud_controller_service, 's'},
               {&cloud_controller_route, 'r'}};

    for (size_t i = 0; s->controllers[i] != NULL; i++) {
        for (size_t j = 0; j < ARRAY_LEN(all); j++) {
            if (strcmp(s->controllers[i]->name, all[j].controller->name) == 0) {
                *ret_text++ = all[j].letter;
            }
        }
    }
    *ret_text = '\0';
}

TEST(choices)
{
    static const struct {
        const char *names;
        bool without_routes;
        const char *runs; /* or the mistake */
    } cases[] = {
        {"*", false, "nlsr"},
        {"*", true, "nls"},
        {"*,-service", false, "nlr"},
        {"-service-lb-controller,*", false, "nlr"},
        {"cloud-node,route", false, "nr"},
        {"service,-service", false, "s"},
        {"route", true, "--controllers: no controllers selected"},
        {"", false, "--controllers: no controllers selected"},
        {"*,-deployment", false, "--controllers: unknown controller deployment"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct selection_options options = {.names = cases[i].names,
                                                  .without_routes = cases[i].without_routes,
                                                  .node_syncs = 1,
                                                  .service_syncs = 1};
        struct selection s;
        struct kvs_error error;
        char text[8];

        if (selection_make(&s, &options, &error) != 0) {
            assert_string_equal(error.msg, cases[i].runs);
        } else {
            letters(&s, text);
            assert_string_equal(text, cases[i].runs);
        }
    }
}

/* No controller has to wait because others have all places. */
TEST(places)
{
    const struct selection_options options = {.names = "*", .node_syncs = 3, .service_syncs = 100};
    struct selection s;
    struct kvs_error error;
    unsigned sum = 0;

    assert_int_equal(selection_make(&s, &options, &error), 0);
    for (size_t i = 0; s.controllers[i] != NULL; i++) {
        assert_true(s.controllers[i]->syncs_max > 0);
        sum += s.controllers[i]->syncs_max;
    }
    assert_true(sum > 103 && s.syncs_max == sum);
}

TEST(accounts)
{
    assert_string_equal(selection_account("cloud-node-controller"), "node-controller");
    assert_string_equal(selection_account("service-controller"), "service-controller");
    assert_null(selection_account("other"));
}

/* --- --cloud-config --------------------------------------------------------------------------- */

#define HEAD "apiVersion: keelson.io/v1\nkind: SocketCloudProvider\n"
#define LONG "0123456789012345678901234567890123456789"

TEST(files)
{
    static const struct {
        const char *text;
        const char *mistake; /* a part of it; NULL: there is none */
        uint32_t timeout_ms;
    } cases[] = {
        {HEAD "socket: /run/a.sock\n", NULL, 300000},
        {HEAD "socket: /run/a.sock\ntimeout: 1m30s\n", NULL, 90000},
        {HEAD, "socket must be an absolute path of at most 107 bytes", 0},
        {HEAD "socket: a.sock\n", "socket must be an absolute path", 0},
        {HEAD "socket: /" LONG LONG LONG "\n", "socket must be an absolute path", 0},
        {HEAD "socket: /run/a.sock\ntimeout: 0s\n", "timeout must be greater than 0", 0},
        {HEAD "socket: /run/a.sock\ntimeout: soon\n", "timeout", 0},
        {HEAD "sockets: /run/a.sock\n", "sockets", 0},
        {"socket: /run/a.sock\n", "SocketCloudProvider", 0},
        {"apiVersion: v1\nkind: Secret\nsocket: /run/a.sock\n", "--cloud-config: /tmp", 0},
        {"{", "", 0},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char path[] = "/tmp/keelson-config-XXXXXX";
        int fd = mkstemp(path);
        struct provider_config config;
        struct kvs_error error = {0};
        int err;

        assert_true(fd >= 0);
        assert_true(dprintf(fd, "%s", cases[i].text) >= 0);
        assert_int_equal(close(fd), 0);
        err = provider_config_read(path, &config, &error);
        (void)unlink(path);
        if ((err == 0) != (cases[i].mistake == NULL)) {
            fail_msg("%s: %d %s", cases[i].text, err, error.msg);
        }
        if (err != 0 && strstr(error.msg, cases[i].mistake) == NULL) {
            fail_msg("%s: %s", cases[i].text, error.msg);
        }
        if (err == 0) {
            assert_string_equal(config.socket, "/run/a.sock");
            assert_int_equal(config.timeout_ms, cases[i].timeout_ms);
        }
    }
}
