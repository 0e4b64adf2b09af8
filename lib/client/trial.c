/* See trial.h. */
#include "client/trial.h"

#include "client/client_int.h"
#include "loop/isolated.h"

static int isolated_new(struct kvs_client *c,
                        const void *options,
                        struct client_backend **ret_backend,
                        struct kvs_error *ret_error)
{
    loop_isolate(c->loop, clock_system());
    return client_remote_new(c, options, ret_backend, ret_error);
}

int client_check_options(const struct kvs_client_options *options, struct kvs_error *ret_error)
{
    struct kvs_client *client = NULL;
    int err = client_open_backend(options, isolated_new, options, &client, ret_error);

    kvs_client_close(client);
    return err;
}
