#include "config.h"

#include <string.h>
#include <sys/un.h>

#include "base/error.h"

#define FLAG "--cloud-config"

enum {
    TIMEOUT_MS = 300 * 1000, /* load balancers take minutes */
    SOCKET_PATH_MAX = sizeof((struct sockaddr_un *)NULL)->sun_path - 1,
};

static int fail(struct kvs_error *error, const char *path, const char *what)
{
    return error_set(error, KVS_E_INVALID, FLAG ": %s: %s", path, what);
}

int provider_config_read(const char *path, struct provider_config *config, struct kvs_error *error)
{
    const struct config_field fields[] = {
        {"apiVersion", CONFIG_TEXT, .only = "keelson.io/v1"},
        {"kind", CONFIG_TEXT, .only = "SocketCloudProvider"},
        {"socket", CONFIG_TEXT, .target = config->socket},
        {"timeout", CONFIG_DURATION, .target = &config->timeout_ms},
        {0}};
    int err;

    *config = (struct provider_config){.timeout_ms = TIMEOUT_MS};
    err = config_file_read(FLAG, path, "SocketCloudProvider of keelson.io/v1", fields, error);
    if (err != 0) {
        return err;
    }
    if (config->socket[0] != '/' || strlen(config->socket) > SOCKET_PATH_MAX) {
        return fail(error, path, "socket must be an absolute path of at most 107 bytes");
    }
    return config->timeout_ms > 0 ? 0 : fail(error, path, "timeout must be greater than 0");
}
