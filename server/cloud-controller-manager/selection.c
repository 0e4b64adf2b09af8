#include "selection.h"

#include <string.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"

static const struct {
    const char *name;
    const char *old_name; /* before Kubernetes 1.28 */
    const struct controller *controller;
    const char *account;
} all[] = {
    {"cloud-node-controller", "cloud-node", &cloud_controller_node, "node-controller"},
    {"cloud-node-lifecycle-controller", "cloud-node-lifecycle", &cloud_controller_lifecycle,
     "node-controller"},
    {"service-lb-controller", "service", &cloud_controller_service, "service-controller"},
    {"node-route-controller", "route", &cloud_controller_route, "route-controller"},
};

_Static_assert(ARRAY_LEN(all) == SELECTION_MAX, "a selection has room for all");

/* SELECTION_MAX if there is none. */
static size_t find(struct kvs_view name)
{
    size_t i = 0;

    while (i < ARRAY_LEN(all) && !view_equal_str(name, all[i].name) &&
           !view_equal_str(name, all[i].old_name)) {
        i++;
    }
    return i;
}

static int fail(struct kvs_error *error, const char *what, struct kvs_view name)
{
    return error_set(error, KVS_E_INVALID, "--controllers: %s%.*s", what,
                     name.len < 100 ? (int)name.len : 100, (const char *)name.data);
}

/* Of several words on a controller the first counts, as in kube-controller-manager. */
static int read_names(const char *names, bool ret_runs[SELECTION_MAX], struct kvs_error *error)
{
    bool is_named[SELECTION_MAX] = {false};
    struct kvs_view word;
    bool star = false;

    while (view_next_item(&names, &word)) {
        bool is_off = word.len > 0 && *(const char *)word.data == '-';
        struct kvs_view name = view_make((const char *)word.data + is_off, word.len - is_off);
        size_t at = find(name);

        if (view_equal_str(word, "*")) {
            star = true;
        } else if (at == SELECTION_MAX) {
            return fail(error, "unknown controller ", name);
        } else if (!is_named[at]) {
            is_named[at] = true;
            ret_runs[at] = !is_off;
        }
    }
    for (size_t i = 0; i < SELECTION_MAX; i++) {
        ret_runs[i] = is_named[i] ? ret_runs[i] : star;
    }
    return 0;
}

static void configure(struct controller *c, const struct selection_options *o)
{
    if (strcmp(c->name, cloud_controller_service.name) == 0) {
        c->syncs_max = o->service_syncs;
    } else if (strcmp(c->name, cloud_controller_node.name) == 0) {
        c->syncs_max = o->node_syncs;
        c->period_ms = o->refresh_ms;
    } else if (strcmp(c->name, cloud_controller_route.name) == 0) {
        c->period_ms = o->routes_ms;
    }
    c->config = o->config;
}

int selection_make(struct selection *s,
                   const struct selection_options *options,
                   struct kvs_error *error)
{
    bool runs[SELECTION_MAX] = {false};
    size_t n = 0;

    if (read_names(options->names, runs, error) != 0) {
        return KVS_E_INVALID;
    }
    *s = (struct selection){.syncs_max = 0};
    for (size_t i = 0; i < SELECTION_MAX; i++) {
        if (runs[i] && !(options->without_routes && all[i].controller == &cloud_controller_route)) {
            s->copies[n] = *all[i].controller;
            configure(&s->copies[n], options);
            s->controllers[n] = &s->copies[n];
            s->syncs_max += s->copies[n].syncs_max;
            n++;
        }
    }
    return n > 0 ? 0 : fail(error, "no controllers selected", view_make("", 0));
}

const char *selection_account(const char *name)
{
    for (size_t i = 0; i < SELECTION_MAX; i++) {
        if (strcmp(all[i].controller->name, name) == 0) {
            return all[i].account;
        }
    }
    return NULL;
}
