/* /logs/?query=SERVICE: a service's entries in the journal or, if it has none, its file in
 * /var/log. Each parameter becomes the value of one option of journalctl. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/path.h"
#include "base/view.h"
#include "kube/api/relay/params.h"
#include "kube/node/kubelet/driver/child.h"
#include "kube/node/kubelet/driver/server/serve.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/object/rest/query.h"
#include "kube/object/text/timestamp.h"

enum {
    SERVICES_MAX = 4,
    NAME_BYTES_MAX = 256,
    OPTIONS_MAX = 16,
    LINES_MAX = 100000,
    RUN_MS = 30 * 1000,
    CHILDREN_MAX = 16,
};

/* In the call's arena. */
struct query {
    struct child child;
    struct kubelet *kubelet;
    struct rpc_call *call;
    const char *services[SERVICES_MAX];
    size_t n_services;
    const char *options[OPTIONS_MAX];
    size_t n_options;
};

/* --- parameters: these functions return NULL, or what is wrong -------------------------------- */

static const char *add_option(struct query *q, struct kvs_view option)
{
    if (option.data == NULL || q->n_options == OPTIONS_MAX) {
        return "too many parameters";
    }
    q->options[q->n_options++] = option.data;
    return NULL;
}

static const char *add_service(struct query *q, struct kvs_view value)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:@";
    struct arena *arena = rpc_call_arena(q->call);
    const char *name = arena_strndup(arena, value.data, value.len);

    if (name == NULL || q->n_services == SERVICES_MAX) {
        return "query: at most 4 services";
    }
    if (value.len > NAME_BYTES_MAX ||
        (strchr(name, '/') == NULL && strspn(name, allowed) != value.len)) {
        return "query: not the name of a service or a file";
    }
    q->services[q->n_services++] = name;
    return add_option(q, arena_printf(arena, "--unit=%s", name));
}

static const char *add_parameter(struct query *q, struct kvs_view name, struct kvs_view value)
{
    struct arena *arena = rpc_call_arena(q->call);
    struct kube_time time;
    int64_t number;

    if (view_equal_str(name, "query")) {
        return add_service(q, value);
    }
    if (view_equal_str(name, "pattern")) {
        return add_option(q, arena_printf(arena, "--grep=%.*s", PRINT_VIEW(value)));
    }
    if (view_equal_str(name, "sinceTime") || view_equal_str(name, "untilTime")) {
        return kube_time_parse(value, &time, NULL) != 0
                   ? "sinceTime, untilTime: invalid time format"
                   : add_option(q, arena_printf(arena, "--%.5s=@%" PRId64, (const char *)name.data,
                                                time.seconds));
    }
    if (view_equal_str(name, "tailLines")) {
        return !relay_params_number(value, &number) || number < 0 || number > LINES_MAX
                   ? "tailLines: must be between 0 and 100000"
                   : add_option(q, arena_printf(arena, "--lines=%" PRId64, number));
    }
    if (view_equal_str(name, "boot")) {
        return !relay_params_number(value, &number) || number > 0
                   ? "boot: must be less than 1"
                   : add_option(q, arena_printf(arena, "--boot=%" PRId64, number));
    }
    return NULL;
}

static const char *read_query(struct query *q, struct kvs_view text)
{
    const char *fault = NULL;
    struct kvs_view name;
    struct kvs_view value;

    while (fault == NULL && relay_params_next(&text, &name, &value)) {
        if (kube_percent_decode(rpc_call_arena(q->call), value, true, &value) != 0 ||
            kubelet_has_nul(value)) {
            return "invalid escape in a parameter";
        }
        fault = value.len > 0 ? add_parameter(q, name, value) : NULL;
    }
    return fault == NULL && q->n_services == 0 && q->n_options > 0 ? "query cannot be empty"
                                                                   : fault;
}

/* --- responses -------------------------------------------------------------------------------- */

static void send_file_of(const struct query *q, const char *service)
{
    char names[3][2 * NAME_BYTES_MAX + 8];

    if (q->n_options > 1) {
        serve_text(q->call, 406, "%s is not in the journal, and a file takes no other parameters\n",
                   service);
        return;
    }
    (void)path_format(names[0], sizeof names[0], "/%s", service);
    (void)path_format(names[1], sizeof names[1], "/%s.log", service);
    (void)path_format(names[2], sizeof names[2], "/%s/%s.log", service, service);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (serve_log_file(q->call, names[i])) {
            return;
        }
    }
    serve_text(q->call, 404, "log not found for %s\n", service);
}

static void run(struct query *q,
                const char *const *argv,
                void (*done)(struct child *c, const char *why, struct kvs_view output))
{
    struct kvs_error error = {0};

    q->child.done = done;
    if (child_start(q->kubelet, &q->child, (struct program_options){.argv = argv}, RUN_MS,
                    &error) != 0) {
        done(&q->child, error.msg, view_str(""));
    }
}

static void entries_known(struct child *c, const char *why, struct kvs_view output)
{
    const struct query *q = container_of(c, struct query, child);
    struct buf body;

    /* journalctl also fails, silently, if the pattern matches nothing. */
    if (why != NULL && strstr(why, "failed without an error message") == NULL) {
        serve_text(q->call, 500, "%s\n", why);
        return;
    }
    buf_init(&body);
    buf_append_view(&body, output);
    serve_body(q->call, 200, "text/plain; charset=utf-8", &body);
}

static bool has_unit(struct kvs_view lines, const char *service)
{
    char line[NAME_BYTES_MAX + 16];

    (void)snprintf(line, sizeof line, "\n%s.service\n", service);
    return lines.len > 0 && (view_starts_with(lines, line + 1) ||
                             memmem(lines.data, lines.len, line, strlen(line)) != NULL);
}

static void units_known(struct child *c, const char *why, struct kvs_view output)
{
    enum { FIXED = 4 };
    const char *argv[FIXED + OPTIONS_MAX + 1] = {"journalctl", "--utc", "--no-pager",
                                                 "--output=short-precise"};
    struct query *q = container_of(c, struct query, child);

    if (rpc_call_is_canceled(q->call)) {
        rpc_fail_err(q->call, KVS_E_CLOSED);
        return;
    }
    for (size_t i = 0; i < q->n_services; i++) {
        if (why != NULL || !has_unit(output, q->services[i])) {
            send_file_of(q, q->services[i]);
            return;
        }
    }
    for (size_t i = 0; i < q->n_options; i++) {
        argv[FIXED + i] = q->options[i];
    }
    run(q, argv, entries_known);
}

bool serve_log_query(const struct serve_request *r)
{
    static const char *const list_units[] = {"journalctl", "--field=_SYSTEMD_UNIT", NULL};
    struct query *q = arena_alloc(rpc_call_arena(r->call), sizeof *q);
    size_t n_children = 0;
    const char *fault;

    if (q == NULL) {
        rpc_fail_err(r->call, KVS_E_NOMEM);
        return true;
    }
    *q = (struct query){.kubelet = r->kubelet, .call = r->call};
    fault = read_query(q, r->query);
    LIST_FOREACH(it, &r->kubelet->children)
    {
        n_children++;
    }
    if (fault != NULL) {
        serve_text(r->call, 400, "%s\n", fault);
    } else if (q->n_services == 0) {
        return false;
    } else if (n_children >= CHILDREN_MAX) {
        serve_text(r->call, 429, "too many programs are running\n");
    } else {
        run(q, list_units, units_known);
    }
    return true;
}
