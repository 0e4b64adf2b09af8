/* keelson start: settles the cluster's options, has it launched, and says how to use it. */
#include <stdio.h>
#include <unistd.h>

#include "cluster/local/caller.h"
#include "cluster/local/encryption.h"
#include "cluster/local/ending.h"
#include "cluster/local/extra_config.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/node_warnings.h"
#include "cluster/local/pause.h"
#include "cluster/local/ports.h"
#include "cluster/local/roster.h"
#include "cluster/local/saved.h"
#include "cluster/local/variables.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/activity.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "cluster/script/shell.h"
#include "commands.h"
#include "kube/object/schema/version.h"
#include "local_nodes.h"
#include "start_launch.h"
#include "start_options.h"

enum { USABLE_WAIT_MS = 120000 };

struct start {
    struct launch launch;
    uint64_t began_ms;
    unsigned earlier_port;
    const char *merge_into; /* NULL: no merge */
};

/* --- what it prints --------------------------------------------------------------------------- */

static void say_list(const char *flag, const struct flag_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        (void)printf("Using %s ", flag);
        shell_write(stdout, list->items[i]);
        (void)putchar('\n');
    }
}

static void start_say(const struct start *s, bool has_nodes)
{
    const struct cluster *c = s->launch.c;

    say_list("--extra-config", &c->extra_config);
    if (c->options.machines > 0) {
        say_list("--ports", &c->ports);
    }
    if (s->earlier_port != 0 && s->earlier_port != c->options.port) {
        (void)printf(
            "The API server has moved from port %u; copies of its kubeconfig are outdated.\n",
            s->earlier_port);
    }
    if (has_nodes) {
        (void)printf("\nKubernetes %s is up after %.1f s", KUBE_VERSION,
                     (double)(deadline_now_ms() - s->began_ms) / 1e3);
    } else {
        (void)printf("\nA node is not Ready. The cluster keeps running");
    }
    (void)printf(" at https://127.0.0.1:%u. In another terminal:\n\n  eval \"$(", c->options.port);
    shell_write(stdout, textf("%s/keelson", c->bin));
    (void)printf(" env %s ", c->options.cluster != NULL ? "--cluster" : "--dir");
    shell_write(stdout, c->options.cluster != NULL ? c->options.cluster : c->dir);
    (void)printf(")\"   # for kubectl, etcdctl and kvctl\n"
                 "  kubectl get nodes\n"
                 "  kubectl create deployment nginx --image=nginx --replicas=3\n"
                 "  kubectl expose deployment nginx --port=80\n"
                 "  kubectl get pods,endpointslices -o wide\n"
                 "  etcdctl endpoint status --cluster -w table\n"
                 "  ");
    shell_write(stdout, textf("%s/kvctl", c->bin));
    (void)printf(" get --prefix --keys-only /registry/pods/\n\n");
    (void)fflush(stdout);
}

/* The command of `keelson run` expects to create pods at once. */
static bool start_await_account(const struct cluster *c)
{
    const struct plan_settings settings = cluster_plan_settings(c);
    struct deadline deadline = deadline_in(USABLE_WAIT_MS);
    struct api *api;
    bool ok;

    if (user_flags_get(settings.flags, COMPONENT_CONTROLLERS, "controllers") != NULL ||
        getenv("KEELSON_CONTROLLER_MANAGER_CONTROLLERS") != NULL) {
        return true;
    }
    api = api_open(c->admin_config, NULL);
    ok = api != NULL;
    while (ok && !api_get(api, "/api/v1/namespaces/default/serviceaccounts/default").ok) {
        ok = (cluster_pid(c) != 0 || fail("the cluster has stopped")) &&
             (deadline_pause(&deadline) ||
              fail("waited %d s for the default service account", USABLE_WAIT_MS / 1000));
    }
    api_close(api);
    return ok;
}

/* Standard output belongs to the command of a throwaway cluster. */
static int start_announce(struct launch *l)
{
    const struct start *s = container_of(l, struct start, launch);
    struct cluster *c = l->c;
    bool has_nodes;
    int status;

    cluster_load(c); /* a rootless cluster has saved its settings itself */
    has_nodes = local_nodes_await(c, cluster_started_s(c));
    if (c->options.is_throwaway ? !has_nodes || !start_await_account(c) : cluster_pid(c) == 0) {
        return 1;
    }
    if (!c->options.is_throwaway) {
        activity_end();
        start_say(s, has_nodes);
    }
    if (c->options.machines > 0) {
        node_warnings_print(c);
    }
    status = s->merge_into != NULL ? cmd_merge(c, s->merge_into) : 0;
    if (l->foreground) {
        (void)printf("Ctrl-C stops it.\n");
    }
    (void)fflush(stdout);
    return has_nodes || status != 0 ? status : LOCAL_NODE_NOT_READY;
}

/* --- a cluster that runs already -------------------------------------------------------------- */

static unsigned hollow_of(const struct cluster_saved *s)
{
    return s->has_hollow ? s->hollow : cluster_usual_hollow(s->machines);
}

static bool lists_differ(const struct flag_list *a, const struct flag_list *b)
{
    yyjson_mut_val *items = jsonf("[]");
    bool differ = a->n != b->n;

    for (size_t i = 0; i < a->n; i++) {
        json_push(items, a->items[i]);
    }
    for (size_t i = 0; i < b->n; i++) {
        differ = differ || !json_has(items, b->items[i]);
    }
    return differ;
}

/* The options that would change the cluster, as a JSON list. NULL if they are invalid. */
static yyjson_mut_val *start_changes(struct cluster *c)
{
    const struct cluster_options o = c->options;
    const struct cluster_saved *s = &c->saved;
    unsigned hollow = hollow_of(s);
    yyjson_mut_val *config = cluster_changed_config(c);
    yyjson_mut_val *changes = jsonf("[]");

    c->options.machines = s->machines;
    if (!extra_config_settle(c) || !ports_settle(c)) {
        return NULL;
    }
    const struct {
        const char *name;
        bool differs;
    } options[] = {{"--nodes", o.store_nodes != 0 && o.store_nodes != s->store_nodes},
                   {"--machines", o.machines != CLUSTER_NOT_GIVEN && o.machines != s->machines},
                   {"--hollow", o.hollow != CLUSTER_NOT_GIVEN && o.hollow != hollow},
                   {"--name", o.name != NULL && !text_is(o.name, s->name)},
                   {"--port", o.port != 0 && o.port != s->port},
                   {"--store-port", o.store_port != 0 && o.store_port != s->store_port},
                   {"--extra-config", lists_differ(&c->extra_config, &s->extra_config)},
                   {"--ports", lists_differ(&c->ports, &s->ports)}};

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (options[i].differs) {
            json_push(changes, options[i].name);
        }
    }
    JSON_EACH_KEY(key, config) {
        if (!kube_json_equal(yyjson_mut_obj_iter_get_val(key),
                             kube_json_get(s->config, json_str(key, "")))) {
            json_push(changes, json_str(key, ""));
        }
    }
    return changes;
}

static int start_again(struct cluster *c, const struct start_wanted *wanted, const char *merge_into)
{
    yyjson_mut_val *changes;

    if (!wanted->unless_running) {
        (void)fail("the cluster in %s is already running", c->dir);
        if (c->options.ports.n > 0 || c->options.extra_config.n > 0) {
            (void)fail("to change its flags, run keelson stop first");
        }
        return 1;
    }
    if (!pause_await_ready(c)) {
        return 1;
    }
    cluster_load(c);
    changes = start_changes(c);
    if (changes == NULL) {
        return 1;
    }
    if (yyjson_mut_arr_size(changes) > 0) {
        (void)fail("the cluster in %s is running with other values of %s; to change them, run "
                   "keelson stop first",
                   c->dir, text_joined(changes, ", "));
        return 1;
    }
    if (!local_nodes_await(c, cluster_started_s(c))) {
        return LOCAL_NODE_NOT_READY;
    }
    (void)printf("The cluster is already running at https://127.0.0.1:%u%s.\n", c->saved.port,
                 wanted->from != NULL ? ", so --from is not used" : "");
    return merge_into != NULL ? cmd_merge(c, merge_into) : 0;
}

/* --- starting --------------------------------------------------------------------------------- */

/* A copy that has never been ready may lack files, so it is only ever made again. */
static bool start_copy(struct cluster *c, const struct start_wanted *wanted)
{
    struct kvs_error error = {0};

    if (c->saved.is_unfinished_copy && wanted->from == NULL) {
        return fail("the copy in %s was not finished; give --from again, or run keelson delete",
                    c->dir);
    }
    if (wanted->from == NULL) {
        return true;
    }
    if (c->saved.is_unfinished_copy && cluster_remove(c, &error) != 0) {
        return fail("%s", error.msg);
    }
    cluster_load(c);
    if (!cluster_exists(c)) {
        activity_set("Copy the saved cluster");
        return saved_copy(c, wanted->from);
    }
    if (wanted->unless_running) {
        (void)printf("The cluster exists, so it starts with its own data, and not from %s.\n",
                     wanted->from);
        return true;
    }
    return fail("--from creates a cluster, but %s has one; run keelson delete first", c->dir);
}

/* The scheduler would put pods on them until they count as lost. */
static bool start_check_nodes(const struct cluster *c, const struct cluster_saved *before)
{
    const char *change =
        c->options.machines < before->machines  ? textf("--machines %u", before->machines)
        : c->options.hollow < hollow_of(before) ? textf("--hollow %u", hollow_of(before))
        : before->name[0] != '\0' && !text_is(c->options.name, before->name)
            ? textf("--name %s", before->name)
            : NULL;

    if (before->store_nodes == 0 || change == NULL) {
        return true;
    }
    if (before->is_unfinished_copy) {
        return fail("a copy needs all nodes of the saved cluster, which has %s", change);
    }
    (void)fail("warning: the last start had %s; remove the nodes that no longer run with kubectl "
               "delete node",
               change);
    return true;
}

static bool start_settle(struct cluster *c)
{
    const struct cluster_saved before = c->saved;
    struct kvs_error error = {0};
    struct plan_settings settings;

    if (cluster_exists(c)) {
        user_flags_warn_of_registration(&c->options.extra_config);
    }
    if (cluster_settle(c, &error) != 0 || variables_restore(c, &error) != 0) {
        return fail("%s", error.msg);
    }
    if (!start_check_nodes(c, &before) || !extra_config_settle(c) || !extra_config_check(c) ||
        !ports_settle(c) || !ports_check(c)) {
        return false;
    }
    settings = cluster_plan_settings(c);
    return encryption_check(&settings, variables_name_own_key(c->dir));
}

int cmd_start(struct cluster *c, const struct start_wanted *wanted)
{
    struct start s = {.launch = {c, wanted->foreground, start_announce},
                      .began_ms = deadline_now_ms(),
                      .merge_into = wanted->merge ? kubeconfig_of_user(c) : NULL};
    enum roster_entry entry = roster_enter(c);

    if (entry != ROSTER_ENTERED) {
        return entry == ROSTER_RUNNING ? start_again(c, wanted, s.merge_into) : 1;
    }
    caller_forget();
    (void)roster_sweep(false);
    s.earlier_port = c->saved.port;
    if (!start_copy(c, wanted) || !start_settle(c)) {
        (void)close(c->record);
        (void)roster_sweep(false);
        return 1;
    }
    if (c->missing[0] != '\0') {
        (void)fprintf(c->options.is_throwaway ? stderr : stdout,
                      "Pods are simulated: containers need %s.\n", c->missing);
    }
    (void)fflush(stdout);
    activity_set("Start the components");
    return start_launch(&s.launch);
}

/* --- the command ------------------------------------------------------------------------------ */

static bool unless_running;

static int run_start(const char *const *words, size_t n_words)
{
    int status;
    struct cluster *c = local_cluster(NO_CLUSTER_NEEDED, &status);

    (void)words;
    (void)n_words;
    if (c == NULL) {
        return status;
    }
    if (!start_options_apply(c)) {
        return 1;
    }
    return cmd_start(c, &(struct start_wanted){.from = start_given.from,
                                               .foreground = local_given.foreground,
                                               .merge = local_given.merge,
                                               .unless_running = unless_running});
}

static const struct flag flags[] = {
    START_FLAGS,
    {NULL, "unless-running", FLAG_BOOL, &unless_running, "",
     "succeed if the cluster is already running with these options, once it is ready"}};

const struct subcommand start_command = {
    .name = "start",
    .summary = "start a cluster and show how to use it",
    .description = "Starts the cluster, and creates it first if needed. Returns when all "
                   "components are ready. Nodes run containers if this machine can; otherwise "
                   "they simulate pods. If a node with containers is not Ready within two "
                   "minutes, it prints why, and the cluster keeps running. The exit status is "
                   "then 4, except with --foreground.",
    LOCAL_SHOWING(flags, "dir foreground merge unless-running " START_SHOWN),
    .need = NEED_LOCAL,
    .instead = "use keelson init",
    .creates = true,
    .run = run_start};
