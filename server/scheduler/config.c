#include "config.h"

#include <err.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/text/names.h"

static int file_read(const char *path,
                     struct scheduler_config *config,
                     struct buf *profiles,
                     struct buf *extenders,
                     struct kvs_error *error)
{
    const struct config_field election[] = {
        {"leaderElect", CONFIG_BOOL, .target = &config->leader_elect},
        {"leaseDuration", CONFIG_DURATION, .target = &config->lease_ms},
        {"renewDeadline", CONFIG_DURATION, .target = &config->renew_ms},
        {"retryPeriod", CONFIG_DURATION, .target = &config->retry_ms},
        {"resourceLock", CONFIG_TEXT, .only = "leases"},
        {"resourceName", CONFIG_TEXT, .target = config->lease_name},
        {"resourceNamespace", CONFIG_TEXT, .target = config->lease_namespace},
        {0}};
    const struct config_field client[] = {{"kubeconfig", CONFIG_TEXT, .target = config->kubeconfig},
                                          {"acceptContentTypes", CONFIG_TEXT, .target = NULL},
                                          {"contentType", CONFIG_TEXT, .target = NULL},
                                          {"qps", CONFIG_NUMBER, .target = NULL},
                                          {"burst", CONFIG_NUMBER, .target = NULL},
                                          {0}};
    const struct config_field fields[] = {
        {"apiVersion", CONFIG_TEXT, .only = "kubescheduler.config.k8s.io/v1"},
        {"kind", CONFIG_TEXT, .only = "KubeSchedulerConfiguration"},
        {"clientConnection", CONFIG_OBJECT, .fields = client},
        {"delayCacheUntilActive", CONFIG_BOOL, .target = NULL},
        {"enableContentionProfiling", CONFIG_BOOL, .target = NULL},
        {"enableProfiling", CONFIG_BOOL, .target = NULL},
        {"extenders", CONFIG_JSON, .target = extenders},
        {"leaderElection", CONFIG_OBJECT, .fields = election},
        {"parallelism", CONFIG_NUMBER, .target = NULL},
        {"percentageOfNodesToScore", CONFIG_PERCENT, .target = &config->percentage_of_nodes},
        {"podInitialBackoffSeconds", CONFIG_COUNT, .target = &config->backoff_s},
        {"podMaxBackoffSeconds", CONFIG_COUNT, .target = &config->backoff_max_s},
        {"profiles", CONFIG_JSON, .target = profiles},
        {0}};

    return config_file_read("--config", path,
                            "KubeSchedulerConfiguration of kubescheduler.config.k8s.io/v1", fields,
                            error);
}

/* NULL if nothing is wrong. */
static const char *values_check(const struct scheduler_config *c)
{
    struct kube_name_messages why;

    if (c->backoff_s == 0) {
        return "podInitialBackoffSeconds must be greater than 0";
    }
    if (c->backoff_max_s < c->backoff_s) {
        return "podMaxBackoffSeconds must be at least podInitialBackoffSeconds";
    }
    if (!kube_name_dns1123_subdomain(view_str(c->lease_name), &why)) {
        return "leaderElection.resourceName must be the name of a Lease";
    }
    if (!kube_name_dns1123_label(view_str(c->lease_namespace), &why)) {
        return "leaderElection.resourceNamespace must be the name of a namespace";
    }
    return NULL;
}

static int parts_read(const char *path,
                      struct scheduler_config *config,
                      const struct buf *profiles,
                      const struct buf *extenders,
                      struct kvs_error *error)
{
    const char *wrong = values_check(config);
    struct kvs_error why = {0};
    struct buf warnings;
    int err = KVS_E_INVALID;

    buf_init(&warnings);
    if (wrong == NULL) {
        err = sched_config_read(buf_view(profiles), buf_view(extenders), &warnings, &config->sched,
                                &why);
    }
    for (size_t at = 0; err == 0 && !warnings.failed && at < warnings.len;) {
        const char *line = (const char *)warnings.data + at;
        const char *end = memchr(line, '\n', warnings.len - at);

        warnx("warning: %s: %.*s", path, (int)(end - line), line);
        at += (size_t)(end - line) + 1;
    }
    buf_fini(&warnings);
    if (err != 0) {
        error->code = err;
        (void)snprintf(error->msg, sizeof error->msg, "--config: %.50s: %.190s", path,
                       wrong != NULL ? wrong : why.msg);
    }
    return err;
}

int config_read(const char *path, struct scheduler_config *config, struct kvs_error *error)
{
    struct buf profiles;
    struct buf extenders;
    int err;

    (void)snprintf(config->lease_name, sizeof config->lease_name, "kube-scheduler");
    (void)snprintf(config->lease_namespace, sizeof config->lease_namespace, "kube-system");
    config->backoff_s = 1;
    config->backoff_max_s = 10;
    buf_init(&profiles);
    buf_init(&extenders);
    err = path == NULL ? 0 : file_read(path, config, &profiles, &extenders, error);
    if (err == 0) {
        err = parts_read(path == NULL ? "" : path, config, &profiles, &extenders, error);
    }
    buf_fini(&profiles);
    buf_fini(&extenders);
    return err;
}
