#include "tracing_file.h"

#include "flags/flags.h"
#include "shared/config_file.h"

int tracing_file_read(const char *path, struct kube_tracing_options *to, struct kvs_error *error)
{
    static const char flag[] = "tracing-config-file";
    char endpoint[CONFIG_TEXT_MAX] = "localhost:4317";
    const struct config_field fields[] = {
        {"apiVersion", CONFIG_TEXT, .only = "apiserver.config.k8s.io/v1"},
        {"kind", CONFIG_TEXT, .only = "TracingConfiguration"},
        {"endpoint", CONFIG_TEXT, .target = endpoint},
        {"samplingRatePerMillion", CONFIG_COUNT, .target = &to->per_million},
        {0}};
    int err;

    if (path == NULL || path[0] == '\0') {
        return 0;
    }
    err = config_file_read("--tracing-config-file", path, "TracingConfiguration", fields, error);
    if (err != 0) {
        return err;
    }
    if (to->per_million > 1000000) {
        return flag_invalid(error, flag, path, "samplingRatePerMillion is more than a million");
    }
    if (net_addr_parse(endpoint, &to->collector) != 0 || to->collector.tls) {
        return flag_invalid(error, flag, path, "endpoint must be HOST:PORT or unix:///PATH");
    }
    to->is_on = true;
    return 0;
}
