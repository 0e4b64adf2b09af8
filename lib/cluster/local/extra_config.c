#include "cluster/local/extra_config.h"

#include <stdio.h>

#include "cluster/script/run.h"
#include "cluster/script/scratch.h"

enum { ITEM_MAX = 8192 };

#define NOT_TO_RUN    " help h version check-config cleanup "
#define OF_STORE_USER "store etcd-servers etcd-cafile etcd-certfile etcd-keyfile secure-port "

static const struct component {
    const char *name;
    const char *alias;
    const char *program;
    bool is_on_nodes;
    const char *check[3]; /* flags with which the program parses the others and exits */
    const char *managed;  /* flags on which the rest of the cluster depends, between spaces */
} components[] = {
    {"apiserver",
     "kube-apiserver",
     "kube-apiserver",
     false,
     {"--version"},
     NOT_TO_RUN OF_STORE_USER "store-listen etcd-prefix cert-dir bind-address advertise-address "
                              "write-kubeconfig create-manifests service-cluster-ip-range "},
    {"controller-manager",
     "kube-controller-manager",
     "kube-controller-manager",
     false,
     {"--version"},
     NOT_TO_RUN OF_STORE_USER "etcd-prefix kubeconfig cluster-cidr "},
    {"scheduler",
     "kube-scheduler",
     "kube-scheduler",
     false,
     {"--version"},
     NOT_TO_RUN OF_STORE_USER "etcd-prefix kubeconfig "},
    {"kubelet",
     "kubelet",
     "kubelet",
     true,
     {"--check-config"},
     NOT_TO_RUN
     "config kubeconfig hostname-override node-ip cgroup-root container-runtime-endpoint "
     "healthz-port healthz-bind-address cluster-domain "},
    {"kube-proxy",
     "proxy",
     "kube-proxy",
     true,
     {"--check-config", "--kubeconfig=/dev/null"},
     NOT_TO_RUN "config kubeconfig hostname-override cluster-cidr healthz-bind-address "},
    {"store",
     "etcd",
     "kvstored",
     false,
     {"--version"},
     NOT_TO_RUN "name data-dir wal-dir config-file listen-client-urls advertise-client-urls "
                "listen-peer-urls initial-advertise-peer-urls initial-cluster force-new-cluster "},
};

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool extra_config_has(const struct flag_list *list, const char *prefix)
{
    for (size_t i = 0; i < list->n; i++) {
        if (begins(list->items[i], prefix)) {
            return true;
        }
    }
    return false;
}

void extra_config_append(const struct flag_list *list, const char *component, struct part *part)
{
    const char *prefix = textf("%s.", component);
    size_t n = 0;

    while (part->args[n] != NULL) {
        n++;
    }
    for (size_t i = 0; i < list->n && n < PART_ARGS_MAX; i++) {
        if (begins(list->items[i], prefix)) {
            part->args[n++] = (char *)textf("--%s", list->items[i] + strlen(prefix));
        }
    }
}

/* --- the command line ------------------------------------------------------------------------- */

struct change {
    const char *key;   /* "COMPONENT.FLAG=" */
    const char *value; /* NULL: remove it */
};

static const struct component *component_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(components); i++) {
        if (text_is(name, components[i].name) || text_is(name, components[i].alias)) {
            return &components[i];
        }
    }
    return NULL;
}

static bool refuse(const char *item, const char *why)
{
    (void)fail("invalid --extra-config %.100s: %s", item, why);
    return false;
}

static bool change_parse(const struct cluster *c, const char *item, struct change *ret_change)
{
    size_t name_len = strcspn(item, ".=");
    const struct component *component = component_find(text_of(view_make(item, name_len)));
    const char *flag = item + name_len + (item[name_len] == '.');
    size_t len = strspn(flag, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    bool removes = len > 1 && flag[len] == '\0' && flag[len - 1] == '-';

    if (len == 0 || flag[0] == '-' || (flag[len] != '=' && !removes)) {
        return refuse(item, "expected COMPONENT.FLAG=VALUE, such as kubelet.max-pods=200, or "
                            "COMPONENT.FLAG- to remove one");
    }
    if (component == NULL) {
        return refuse(item, "the components are apiserver, controller-manager, scheduler, kubelet, "
                            "kube-proxy and store (or etcd)");
    }
    if (strlen(item) > ITEM_MAX || strpbrk(item, "\r\n") != NULL) {
        return refuse(text_of(view_between(item, flag + len)), "must be one line of at most 8 KiB");
    }
    ret_change->value = removes ? NULL : flag + len + 1;
    flag = text_of(view_make(flag, len - removes));
    ret_change->key = textf("%s.%s=", component->name, flag);
    if (!removes && strstr(component->managed, textf(" %s ", flag)) != NULL) {
        return refuse(item, "keelson manages this flag");
    }
    if (!removes && component->is_on_nodes && c->options.machines == 0) {
        return refuse(item, "this cluster only simulates nodes");
    }
    if (removes && !extra_config_has(&c->saved.extra_config, ret_change->key)) {
        (void)fail("warning: --extra-config %s: this flag is not set", item);
    }
    return true;
}

static void list_drop(struct flag_list *list, const char *key)
{
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        if (!begins(list->items[i], key)) {
            list->items[n++] = list->items[i];
        }
    }
    list->n = n;
}

/* A flag may be given several times, since some take lists. */
bool extra_config_settle(struct cluster *c)
{
    const struct flag_list *given = &c->options.extra_config;
    struct flag_list *list = &c->extra_config;
    struct change changes[FLAG_LIST_MAX];

    *list = c->saved.extra_config;
    for (size_t i = 0; i < given->n; i++) {
        if (!change_parse(c, given->items[i], &changes[i])) {
            return false;
        }
        list_drop(list, changes[i].key);
    }
    for (size_t i = 0; i < given->n; i++) {
        if (changes[i].value == NULL) {
            continue;
        }
        if (list->n == FLAG_LIST_MAX) {
            return refuse(given->items[i],
                          textf("a cluster keeps at most %d flags", FLAG_LIST_MAX));
        }
        list->items[list->n++] = textf("%s%s", changes[i].key, changes[i].value);
    }
    return true;
}

/* --- checking --------------------------------------------------------------------------------- */

static bool component_check(const struct cluster *c, const struct component *component)
{
    struct part part = {.args = {(char *)textf("%s/%s", c->bin, component->program),
                                 (char *)component->check[0], (char *)component->check[1]}};
    const char *output;

    extra_config_append(&c->extra_config, component->name, &part);
    if (!run_quietly((const char *const *)part.args, &output)) {
        (void)fail("invalid --extra-config for %s: %s", component->name, output);
        (void)fputs(extra_config_hint(c), stderr);
        return false;
    }
    for (const char *line; text_next_line(&output, &line);) {
        if (strstr(line, "warning") != NULL) {
            (void)fprintf(stderr, "%s\n", line);
        }
    }
    return true;
}

bool extra_config_check(const struct cluster *c)
{
    for (size_t i = 0; i < ARRAY_LEN(components); i++) {
        if (extra_config_has(&c->extra_config, textf("%s.", components[i].name)) &&
            !component_check(c, &components[i])) {
            return false;
        }
    }
    return true;
}

const char *extra_config_hint(const struct cluster *c)
{
    const char *text = "";

    for (size_t i = 0; i < c->extra_config.n; i++) {
        const char *item = c->extra_config.items[i];
        bool is_saved = false;

        for (size_t s = 0; s < c->saved.extra_config.n; s++) {
            is_saved = is_saved || text_is(item, c->saved.extra_config.items[s]);
        }
        text = is_saved ? textf("%skeelson: --extra-config %.100s is from an earlier start; "
                                "--extra-config %.*s- removes it\n",
                                text, item, (int)strcspn(item, "="), item)
                        : textf("%skeelson: --extra-config %.100s was not saved\n", text, item);
    }
    return text;
}
