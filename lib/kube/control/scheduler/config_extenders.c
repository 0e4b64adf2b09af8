/* The extenders of the configuration. */
#include <string.h>

#include "base/base64.h"
#include "base/view.h"
#include "kube/control/scheduler/amount.h"
#include "kube/control/scheduler/config_int.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/names.h"

enum { TIMEOUT_MS = 5000, NS_PER_MS = 1000000 };

static const char *text_or_null(const struct setting *object, const char *name)
{
    const char *text = setting_text(object, name);

    return *text == '\0' ? NULL : text;
}

/* PEM in base64; NULL if it is absent. */
static const char *pem_read(const struct setting *object, const char *name)
{
    struct setting s = setting_take(object, name);
    struct kvs_view text = view_str(setting_as_text(&s));
    uint8_t *pem = text.len == 0 ? NULL : arena_calloc(&s.reader->config->arena, text.len + 4, 1);
    size_t bad_at;
    size_t len;

    if (pem != NULL && !base64_decode(pem, text, &len, &bad_at)) {
        setting_fail(&s, "must be base64-encoded");
    }
    return (const char *)pem;
}

static void tls_read(const struct setting *from, struct sched_extender *e)
{
    struct setting tls = setting_take(from, "tlsConfig");
    bool enabled = setting_bool(from, "enableHTTPS");
    bool has_ca;

    e->insecure = setting_bool(&tls, "insecure");
    e->server_name = text_or_null(&tls, "serverName");
    e->cert_file = text_or_null(&tls, "certFile");
    e->key_file = text_or_null(&tls, "keyFile");
    e->ca_file = text_or_null(&tls, "caFile");
    e->cert_text = pem_read(&tls, "certData");
    e->key_text = pem_read(&tls, "keyData");
    e->ca_text = pem_read(&tls, "caData");
    setting_end(&tls);
    has_ca = e->ca_file != NULL || e->ca_text != NULL;
    if (has_ca && e->insecure) {
        setting_fail(&tls, "must not have a CA together with insecure");
    }
    if (strncmp(e->url, "https:", 6) != 0) {
        if (enabled || tls.value != NULL) {
            setting_warn(from, "is called without TLS, since its urlPrefix is not https");
        }
    } else if (enabled && !has_ca && !e->insecure) {
        e->insecure = true; /* as Kubernetes does */
        setting_warn(from, "has enableHTTPS without a CA: its certificate is not verified");
    }
}

static void managed_read(const struct setting *list, struct sched_extender *e)
{
    struct sched_config *config = list->reader->config;

    for (size_t i = 0; i < setting_count(list, SETTING_LIST_MAX); i++) {
        struct setting entry = setting_at(list, i);
        const char *name = setting_text(&entry, "name");
        struct kube_name_messages why;

        if (setting_bool(&entry, "ignoredByScheduler")) {
            setting_add_text(&entry, &config->unfitted, name);
        }
        setting_end(&entry);
        if (!kube_name_qualified(view_str(name), &why) ||
            !sched_resource_is_extended(view_str(name))) {
            setting_fail(&entry, "must name an extended resource, such as example.com/gpu");
        }
        for (const struct sched_extender *other = config->extenders; other <= e; other++) {
            if (sched_texts_have(&other->managed, view_str(name))) {
                setting_fail(&entry, "lists %.60s twice", name);
            }
        }
        setting_add_text(&entry, &e->managed, name);
    }
}

static uint64_t timeout_read(const struct setting *from)
{
    struct setting s = setting_take(from, "httpTimeout");
    const char *text = setting_as_text(&s);
    int64_t ns = 0;

    if (s.value != NULL && (kube_duration_parse(view_str(text), &ns, NULL) != 0 || ns < 0)) {
        setting_fail(&s, "must be a duration, such as 5s");
    }
    return ns <= 0 ? TIMEOUT_MS : ((uint64_t)ns + NS_PER_MS - 1) / NS_PER_MS;
}

/* It becomes part of a request line. */
static const char *url_part_read(const struct setting *from, const char *name)
{
    struct setting s = setting_take(from, name);
    const char *text = setting_as_text(&s);

    for (const char *at = text; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') {
            setting_fail(&s,
                         "must not contain spaces or other characters that are invalid in a URL");
        }
    }
    return text;
}

static void extender_read(const struct setting *from, struct sched_extender *e)
{
    static const char *const verbs[SCHED_VERB_COUNT] = {"filterVerb", "prioritizeVerb",
                                                        "preemptVerb", "bindVerb"};
    struct setting managed = setting_take(from, "managedResources");
    const char *url = url_part_read(from, "urlPrefix");
    size_t len = strlen(url);

    while (len > 0 && url[len - 1] == '/') {
        len--;
    }
    e->url = arena_strndup(&from->reader->config->arena, url, len);
    for (size_t i = 0; i < SCHED_VERB_COUNT; i++) {
        e->verbs[i] = url_part_read(from, verbs[i]);
    }
    e->weight =
        setting_int(from, "weight", 0, *e->verbs[SCHED_VERB_PRIORITIZE] != '\0', SCHED_WEIGHT_MAX);
    e->timeout_ms = timeout_read(from);
    e->knows_nodes = setting_bool(from, "nodeCacheCapable");
    e->ignorable = setting_bool(from, "ignorable");
    tls_read(from, e);
    setting_end(from);
    managed_read(&managed, e);
}

/* Keeps the order within each group. */
static void ignorable_last(struct sched_config *config)
{
    for (size_t i = 1; i < config->n_extenders; i++) {
        struct sched_extender e = config->extenders[i];
        size_t at = i;

        for (; at > 0 && !e.ignorable && config->extenders[at - 1].ignorable; at--) {
            config->extenders[at] = config->extenders[at - 1];
        }
        config->extenders[at] = e;
    }
}

void sched_config_extenders(const struct setting *list)
{
    struct sched_config *config = list->reader->config;
    size_t n_binders = 0;

    config->extenders =
        setting_array(list, SCHED_EXTENDERS_MAX, sizeof *config->extenders, &config->n_extenders);
    for (size_t i = 0; i < config->n_extenders; i++) {
        struct setting from = setting_at(list, i);

        extender_read(&from, &config->extenders[i]);
        if (list->reader->error.code != 0) {
            return;
        }
        n_binders += *config->extenders[i].verbs[SCHED_VERB_BIND] != '\0';
    }
    if (n_binders > 1) {
        setting_fail(list, "may have only one extender with a bindVerb");
    }
    ignorable_last(config);
}
