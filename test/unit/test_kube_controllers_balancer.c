/* Addresses for services of type LoadBalancer: ranges in text, and the controller by example. */
#include "test_base.h"

#include "base/view.h"
#include "controller_script.h"
#include "kube/control/controllers/network/address_pool.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"

static struct kube_ip ip(const char *text)
{
    struct kube_ip parsed;

    assert_true(kube_ip_parse(view_str(text), &parsed));
    return parsed;
}

TEST(ranges)
{
    static const struct {
        const char *ranges;
        const char *first; /* that is given away; NULL: the ranges are refused */
        const char *has;
        const char *has_not;
    } cases[] = {
        {"192.0.2.10-192.0.2.20", "192.0.2.10", "192.0.2.20", "192.0.2.21"},
        {"192.0.2.7", "192.0.2.7", "192.0.2.7", "192.0.2.8"},
        {"192.0.2.0/24", "192.0.2.1", "192.0.2.255", "192.0.3.0"},
        {"192.0.2.19/28", "192.0.2.16", "192.0.2.31", "192.0.2.32"},
        {"192.0.2.255-192.0.3.4, 198.51.100.1", "192.0.3.1", "198.51.100.1", "198.51.100.2"},
        {"2001:db8::10-2001:db8::20,192.0.2.1", "192.0.2.1", "2001:db8::1f", "2001:db8::21"},
        {"255.255.255.255", NULL, "255.255.255.255", "0.0.0.0"},
        {"192.0.2.20-192.0.2.10", NULL, NULL, NULL},
        {"192.0.2.20-2001:db8::1", NULL, NULL, NULL},
        {"192.0.2.20-", NULL, NULL, NULL},
        {"192.0.2.0/33", NULL, NULL, NULL},
        {"home", NULL, NULL, NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct address_pool pool;
        struct kvs_error error = {0};
        struct kube_ip found;
        int err = address_pool_init(&pool, cases[i].ranges, &error);

        assert_int_equal(err, cases[i].has == NULL ? KVS_E_INVALID : 0);
        if (err != 0) {
            assert_non_null(strstr(error.msg, "is not an address range"));
            continue;
        }
        found = ip(cases[i].has);
        assert_true(address_pool_has(&pool, &found));
        found = ip(cases[i].has_not);
        assert_false(address_pool_has(&pool, &found));
        assert_int_equal(address_pool_find(&pool, true, &found), cases[i].first != NULL);
        if (cases[i].first != NULL) {
            char text[KUBE_IP_TEXT_MAX];

            (void)kube_ip_print(&found, text);
            assert_string_equal(text, cases[i].first);
        }
        address_pool_fini(&pool);
    }
}

TEST(orders)
{
    static const struct controllers_config config = {.load_balancer_ranges =
                                                         "192.0.2.10-192.0.2.11"};
    struct controller with_range = controller_balancer;
    const struct script_controller controllers[] = {
        {"balancer", &with_range}, {"balancer-off", &controller_balancer}, {NULL, NULL}};

    with_range.config = &config;
    assert_true(script_run(CONTROLLER_SCRIPTS "/balancers.txt", controllers) >= 7);
}

TEST(node_addresses)
{
    static const struct controllers_config configs[] = {
        {.load_balancer_node_addresses = true},
        {.load_balancer_node_addresses = true, .load_balancer_ranges = "192.0.2.10"}};
    struct controller at_nodes = controller_balancer;
    struct controller both = controller_balancer;
    const struct script_controller controllers[] = {
        {"nodes", &at_nodes}, {"both", &both}, {"off", &controller_balancer}, {NULL, NULL}};

    at_nodes.config = &configs[0];
    both.config = &configs[1];
    assert_true(script_run(CONTROLLER_SCRIPTS "/balancer_nodes.txt", controllers) >= 5);
}
