#include "kube/control/scheduler/driver/links.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "loop/tls.h"

static bool link_parse(const char *url, struct sched_link *link)
{
    bool secure = strncmp(url, "https://", 8) == 0;
    char where[NET_TEXT_MAX];
    const char *host;
    const char *end;

    if (!secure && strncmp(url, "http://", 7) != 0) {
        return false;
    }
    host = url + (secure ? 8 : 7);
    link->path = host + strcspn(host, "/");
    if (link->path == host || link->path - host >= NET_HOST_MAX || strpbrk(url, "@?#") != NULL) {
        return false;
    }
    for (end = link->path; end > host && end[-1] != ':' && end[-1] != ']'; end--) {
    }
    (void)snprintf(where, sizeof where, "%.*s", (int)(link->path - url), url);
    if (end == host || end[-1] != ':') {
        (void)snprintf(where + strlen(where), sizeof where - strlen(where),
                       secure ? ":443" : ":80");
    }
    return net_addr_parse(where, &link->target) == 0;
}

static int link_init(const struct sched_extender *e, struct sched_link *link, struct kvs_error *why)
{
    const struct tls_options tls = {.cert_file = e->cert_text == NULL ? e->cert_file : NULL,
                                    .key_file = e->key_text == NULL ? e->key_file : NULL,
                                    .ca_file = e->ca_text == NULL ? e->ca_file : NULL,
                                    .cert_text = e->cert_text,
                                    .key_text = e->key_text,
                                    .ca_text = e->ca_text,
                                    .insecure_skip_verify = e->insecure,
                                    .server_name = e->server_name};

    if (!link_parse(e->url, link)) {
        return error_set(why, KVS_E_INVALID, "urlPrefix must be http[s]://HOST[:PORT][/PATH]");
    }
    return link->target.tls ? tls_context_new_client(&tls, &link->tls, why) : 0;
}

int sched_links_init(struct sched_links *links,
                     const struct sched_config *config,
                     struct kvs_error *error)
{
    for (size_t i = 0; i < config->n_extenders; i++) {
        struct kvs_error why = {0};
        int err = link_init(&config->extenders[i], &links->at[i], &why);

        if (err != 0) {
            return error_set(error, err, "extender \"%s\": %s", config->extenders[i].url, why.msg);
        }
    }
    return 0;
}

void sched_links_fini(struct sched_links *links)
{
    for (size_t i = 0; i < SCHED_EXTENDERS_MAX; i++) {
        tls_context_free(links->at[i].tls);
    }
}
