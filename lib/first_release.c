/* Functions that only programs linked with release 0.1 call. They set that release's sizes, so any
 * other caller would lose the later options. Their symbol version is not the default one: the
 * loader gives them to old programs, but neither the linker nor dlsym finds them. */
#include "kvstore/client.h"
#include "kvstore/node.h"

KVS_API void first_node_options_init(struct kvs_node_options *options);
KVS_API void first_client_options_init(struct kvs_client_options *options);

__asm__(".symver first_node_options_init, kvs_node_options_init@KVSTORE_0.1");
__asm__(".symver first_client_options_init, kvs_client_options_init@KVSTORE_0.1");

void first_node_options_init(struct kvs_node_options *options)
{
    kvs_node_options_init_sized(options, offsetof(struct kvs_node_options, client_access));
}

void first_client_options_init(struct kvs_client_options *options)
{
    kvs_client_options_init_sized(options, offsetof(struct kvs_client_options, user));
}
