/* Functions that the headers declared up to release 0.3. They cannot know the size of the caller's
 * struct. From 0.2 on, C programs got macros instead, so a program that is already linked with them
 * has the structs of 0.1; the loader gives it the first version. Bindings, which find the default
 * version by name, have the structs of 0.3. */
#include "kvstore/client.h"
#include "kvstore/node.h"

KVS_API void first_node_options_init(struct kvs_node_options *options);
KVS_API void first_client_options_init(struct kvs_client_options *options);
KVS_API void third_node_options_init(struct kvs_node_options *options);
KVS_API void third_client_options_init(struct kvs_client_options *options);

__asm__(".symver first_node_options_init, kvs_node_options_init@KVSTORE_0.1");
__asm__(".symver first_client_options_init, kvs_client_options_init@KVSTORE_0.1");
__asm__(".symver third_node_options_init, kvs_node_options_init@@KVSTORE_0.3");
__asm__(".symver third_client_options_init, kvs_client_options_init@@KVSTORE_0.3");

void first_node_options_init(struct kvs_node_options *options)
{
    kvs_node_options_init_sized(options, offsetof(struct kvs_node_options, client_access));
}

void first_client_options_init(struct kvs_client_options *options)
{
    kvs_client_options_init_sized(options, offsetof(struct kvs_client_options, user));
}

void third_node_options_init(struct kvs_node_options *options)
{
    kvs_node_options_init_sized(options, offsetof(struct kvs_node_options, join_urls));
}

void third_client_options_init(struct kvs_client_options *options)
{
    kvs_client_options_init_sized(options, offsetof(struct kvs_client_options, password) +
                                               sizeof options->password);
}
