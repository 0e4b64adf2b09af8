/* The shared library's initialisers without a size, as programs and bindings of earlier releases
 * find them. */
#include <dlfcn.h>
#include <string.h>

#include "kvstore/client.h"
#include "kvstore/node.h"
#include "test_base.h"

static void expect_fills(void *symbol, size_t bytes)
{
    size_t options[512];
    void (*init)(void *);

    assert_non_null(symbol);
    memcpy(&init, &symbol, sizeof init);
    memset(options, 0xff, sizeof options);
    init(options);
    assert_int_equal(options[0], bytes);
    for (size_t i = bytes / sizeof *options; i < sizeof options / sizeof *options; i++) {
        assert_true(options[i] == SIZE_MAX);
    }
}

TEST(each_version_fills_the_struct_of_its_release)
{
    void *library = dlopen(LIBRARY, RTLD_NOW);

    assert_non_null(library);
    expect_fills(dlvsym(library, "kvs_node_options_init", "KVSTORE_0.1"),
                 offsetof(struct kvs_node_options, client_access));
    expect_fills(dlvsym(library, "kvs_client_options_init", "KVSTORE_0.1"),
                 offsetof(struct kvs_client_options, user));
    expect_fills(dlsym(library, "kvs_node_options_init"),
                 offsetof(struct kvs_node_options, join_urls));
    expect_fills(dlsym(library, "kvs_client_options_init"),
                 offsetof(struct kvs_client_options, password) + sizeof(char *));
}
