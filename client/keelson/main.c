/* keelson: a local cluster with one command, as minikube is one. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/nearest.h"
#include "commands.h"
#include "flags/flags.h"
#include "kube/object/schema/version.h"
#include "node.h"
#include "node_config.h"
#include "shell.h"

static const char usage[] =
    "keelson starts and stops a Kubernetes control plane on this machine.\n"
    "\n"
    "  keelson start        start a cluster and show how to use it\n"
    "  keelson status       show what is running\n"
    "  keelson stop         stop it and keep its data\n"
    "  keelson delete       stop it and delete its data\n"
    "  keelson kubeconfig   print the administrator's kubeconfig\n"
    "  keelson env          print settings for kubectl, etcdctl and kvctl: eval \"$(keelson "
    "env)\"\n"
    "  keelson logs [PART] [NODE]\n"
    "                       show the logs of all components, or of one, sorted by time; -f follows "
    "them\n"
    "  keelson ssh [NODE] [-- COMMAND]\n"
    "                       open a shell in a node that runs containers, or run a command there\n"
    "  keelson image load FILE | build -t NAME DIR | list\n"
    "                       manage container images on the nodes\n"
    "  keelson envtest      print a directory for KUBEBUILDER_ASSETS, to run envtest suites\n"
    "  keelson version      print the version\n"
    "\n";

enum { WORDS_MAX = 4, FOLLOW_LINES = 20 };

struct arguments {
    struct cluster_options options;
    const char *port; /* numbers as they were typed; NULL: not given */
    const char *store_port;
    const char *store_nodes;
    const char *machines;
    const char *hollow;
    const char *tag;
    const char *lines;
    unsigned last;                    /* the same as a number */
    const char *words[WORDS_MAX + 1]; /* command, what it is about, the first one too many; NULL */
    int n_words;
    const char *const *rest; /* what follows "--", for ssh; ended by NULL */
    bool foreground;
    bool follow;
    bool raw;
    bool merge;
    bool help;
};

/* --- options ---------------------------------------------------------------------------------- */

/* `text` NULL: not given. */
static bool number(const char *option, const char *text, unsigned most, unsigned *ret_number)
{
    char *end;
    unsigned long value;

    if (text == NULL) {
        return true;
    }
    value = strtoul(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || value > most) {
        (void)fprintf(stderr, "keelson: %s: invalid number '%s' (maximum %u)\n", option, text,
                      most);
        return false;
    }
    *ret_number = (unsigned)value;
    return true;
}

/* Ends a message about a word that is not known. `before`: what users type before such words. */
static void suggest(const char *nearest, const char *before)
{
    if (nearest != NULL) {
        (void)fprintf(stderr, "; did you mean %s%s? See keelson --help\n", before, nearest);
    } else {
        (void)fprintf(stderr, "; see keelson --help\n");
    }
}

static void bad_option(const struct flags_fault *fault)
{
    switch (fault->wrong) {
    case FLAGS_UNKNOWN:
        (void)fprintf(stderr, "keelson: unknown option %.*s", (int)fault->len, fault->word);
        suggest(fault->nearest, "--");
        return;
    case FLAGS_NO_VALUE:
        (void)fprintf(stderr, "keelson: %s needs a value; see keelson --help\n", fault->word);
        return;
    case FLAGS_BAD_VALUE:
        (void)fprintf(stderr, "keelson: --%s must be true or false, not \"%s\"\n",
                      fault->flag->name, fault->value);
        return;
    }
}

/* Options may stand anywhere before "--". */
static bool parse_words(struct arguments *a, const struct flags *flags, int argc, char **argv)
{
    bool only_words = false;

    a->rest = (const char *const *)argv + argc;
    for (int at = 1; at < argc; at++) {
        struct flags_fault fault;

        if (only_words || argv[at][0] != '-' || argv[at][1] == '\0') {
            if (a->n_words < WORDS_MAX) {
                a->words[a->n_words++] = argv[at];
            }
        } else if (strcmp(argv[at], "--") == 0) {
            only_words = true;
            if (a->n_words > 0 && strcmp(a->words[0], "ssh") == 0) {
                a->rest = (const char *const *)argv + at + 1;
                return true;
            }
        } else if (flags_take(flags, argc, argv, &at, &fault) != 0) {
            bad_option(&fault);
            return false;
        }
    }
    return true;
}

/* What the table of flags cannot say. */
static bool settle_options(struct arguments *a)
{
    struct cluster_options *o = &a->options;

    if (o->dir != NULL && *o->dir == '\0') { /* a variable that is not set, most likely */
        (void)fprintf(stderr, "keelson: --dir must not be empty\n");
        return false;
    }
    if (!number("--nodes", a->store_nodes, CLUSTER_NODES_MAX, &o->store_nodes) ||
        !number("--machines", a->machines, CLUSTER_MACHINES_MAX, &o->machines) ||
        !number("--hollow", a->hollow, 10000, &o->hollow) ||
        !number("--port", a->port, 65535, &o->port) ||
        !number("--store-port", a->store_port, 65535, &o->store_port) ||
        !number("--lines", a->lines, INT_MAX, &a->last)) {
        return false;
    }
    if (o->store_nodes != 0 && o->store_nodes % 2 == 0) {
        (void)fprintf(
            stderr,
            "keelson: --nodes must be 1, 3 or 5; an even number tolerates no more failures\n");
        return false;
    }
    return true;
}

static void print_usage(FILE *to, const struct flags *flags)
{
    (void)fputs(usage, to);
    for (size_t i = 0; i < flags->n; i++) {
        const struct flag *flag = &flags->table[i];
        char name[32];

        (void)snprintf(name, sizeof name, "--%s %s", flag->name, flag->default_text);
        (void)fprintf(to, "  %-20s %s\n", name, flag->help);
    }
}

/* In place of a default, which `help` tells, there is what the value is. */
static bool parse(struct arguments *a, int argc, char **argv)
{
    const struct flag table[] = {
        {NULL, "dir", FLAG_STRING, &a->options.dir, "DIR",
         "cluster data directory ($KEELSON_HOME, ~/.keelson)"},
        {NULL, "nodes", FLAG_STRING, &a->store_nodes, "N",
         "number of store nodes: 1 runs the store inside the API server, 3 or 5 run a store "
         "cluster (1)"},
        {NULL, "machines", FLAG_STRING, &a->machines, "N",
         "number of nodes that run containers, including the control plane node (1, or 0 if this "
         "machine cannot run containers)"},
        {NULL, "hollow", FLAG_STRING, &a->hollow, "N",
         "number of additional nodes that simulate pods (3 if no node runs containers, else 0)"},
        {NULL, "name", FLAG_STRING, &a->options.name, "NAME",
         "name of the control plane node (minikube)"},
        {NULL, "port", FLAG_STRING, &a->port, "PORT",
         "port of the API server (6443, or another one if it is in use)"},
        {NULL, "store-port", FLAG_STRING, &a->store_port, "PORT",
         "first port of the store; additional store nodes use the following ports (2379, or "
         "another one if it is in use)"},
        {NULL, "foreground", FLAG_BOOL, &a->foreground, "",
         "start: stay in the foreground; Ctrl-C stops the cluster"},
        {NULL, "merge", FLAG_BOOL, &a->merge, "",
         "start, kubeconfig: also add the cluster's context to your own kubeconfig"},
        {NULL, "follow", FLAG_BOOL, &a->follow, "",
         "logs: print new lines as they are written; same as -f"},
        {NULL, "lines", FLAG_STRING, &a->lines, "N",
         "logs: print the last N lines; same as -n (all; 20 with -f)"},
        {NULL, "raw", FLAG_BOOL, &a->raw, "", "logs: print the original, unformatted lines"},
        {NULL, "tag", FLAG_STRING, &a->tag, "NAME", "image build: the image's name; same as -t"},
        {NULL, "help", FLAG_BOOL, &a->help, "", "print this text; same as -h"},
    };
    static const struct flag_letter letters[] = {
        {'f', "follow"}, {'h', "help"}, {'n', "lines"}, {'t', "tag"}, {0, NULL}};
    const struct flags flags = {.table = table,
                                .n = sizeof table / sizeof table[0],
                                .style = FLAGS_GETOPT,
                                .letters = letters};

    if (!parse_words(a, &flags, argc, argv) || !settle_options(a)) {
        return false;
    }
    a->help = a->help || (a->n_words > 0 && strcmp(a->words[0], "help") == 0);
    if (a->help || a->n_words == 0) {
        print_usage(a->help ? stdout : stderr, &flags);
    }
    return a->help || a->n_words > 0;
}

/* --- commands --------------------------------------------------------------------------------- */

static int run_start(struct cluster *c, const struct arguments *a)
{
    return cmd_start(c, a->foreground, a->merge);
}

static int run_run(struct cluster *c, const struct arguments *a)
{
    (void)a;
    return cmd_run(c);
}

static int run_status(struct cluster *c, const struct arguments *a)
{
    (void)a;
    return cmd_status(c);
}

static int run_stop(struct cluster *c, const struct arguments *a)
{
    (void)a;
    return cmd_stop(c);
}

static int run_delete(struct cluster *c, const struct arguments *a)
{
    (void)a;
    return cmd_delete(c);
}

static int run_kubeconfig(struct cluster *c, const struct arguments *a)
{
    return cmd_kubeconfig(c, a->merge);
}

static int run_env(struct cluster *c, const struct arguments *a)
{
    (void)a;
    return cmd_env(c);
}

static int run_envtest(struct cluster *c, const struct arguments *a)
{
    return cmd_envtest(c->bin, a->options.dir);
}

static int run_logs(struct cluster *c, const struct arguments *a)
{
    const struct logs_wanted wanted = {.words = a->words + 1,
                                       .last = a->lines != NULL ? (int)a->last
                                               : a->follow      ? FOLLOW_LINES
                                                                : LOGS_ALL,
                                       .follow = a->follow,
                                       .raw = a->raw};

    return cmd_logs(c, &wanted);
}

static int run_ssh(struct cluster *c, const struct arguments *a)
{
    return cmd_ssh(c, a->words[1], a->rest);
}

static int run_image(struct cluster *c, const struct arguments *a)
{
    const char *what = a->n_words > 1 ? a->words[1] : "";

    if (strcmp(what, "list") == 0 && a->n_words == 2) {
        return cmd_image_list(c);
    }
    if (strcmp(what, "load") == 0 && a->n_words == 3) {
        return cmd_image_load(c, a->words[2]);
    }
    if (strcmp(what, "build") == 0 && a->n_words == 3 && a->tag != NULL) {
        return cmd_image_build(c, a->tag, a->words[2]);
    }
    (void)fprintf(stderr, "keelson: usage: keelson image load FILE, keelson image build -t NAME "
                          "DIR, or keelson image list\n");
    return 2;
}

static const struct command {
    const char *name;
    int (*run)(struct cluster *c, const struct arguments *a);
    int without; /* exit status if there is no cluster; -1: it needs none */
    int most;    /* words that it takes, itself included */
} commands[] = {
    {"start", run_start, -1, 1},          {"status", run_status, 7, 1}, {"stop", run_stop, 0, 1},
    {"delete", run_delete, 1, 1},         {"env", run_env, 1, 1},       {"logs", run_logs, 1, 3},
    {"kubeconfig", run_kubeconfig, 1, 1}, {"ssh", run_ssh, 1, 2},       {"image", run_image, 1, 3},
    {"envtest", run_envtest, -1, 1},
};

/* Users do not call it, so that it is not suggested to them. */
static const struct command inner = {"run-cluster", run_run, -1, 1};

static const struct command *command_find(const char *name)
{
    struct nearest n = {.word = name};

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(commands[i].name, name) == 0) {
            return &commands[i];
        }
        nearest_try(&n, commands[i].name);
    }
    (void)fprintf(stderr, "keelson: unknown command \"%s\"", name);
    suggest(nearest_close(&n), "keelson ");
    return NULL;
}

static int run(const struct command *command, const struct arguments *a)
{
    struct cluster c;
    int status;

    if (!cluster_find(&c, &a->options)) {
        return 1;
    }
    if (command->without >= 0 && !cluster_exists(&c)) {
        (void)fprintf(stderr, "keelson: there is no cluster in %s; to create one: keelson start",
                      c.dir);
        if (a->options.dir != NULL) {
            (void)fputs(" --dir ", stderr);
            shell_write(stderr, a->options.dir);
        }
        (void)fputc('\n', stderr);
        return command->without;
    }
    status = command->run(&c, a);
    cluster_free(&c);
    return status;
}

/* Ordinary users' PATH often lacks the folders of ip and iptables. */
static void extend_path(void)
{
    const char *old = getenv("PATH");
    char path[4096];
    int len =
        snprintf(path, sizeof path, "%s:/usr/sbin:/sbin", old == NULL ? "/usr/bin:/bin" : old);

    if (len > 0 && (size_t)len < sizeof path) {
        (void)setenv("PATH", path, 1);
    }
}

int main(int argc, char **argv)
{
    struct arguments a = {.options = {.machines = CLUSTER_NOT_GIVEN, .hollow = CLUSTER_NOT_GIVEN}};
    const struct command *command;

    extend_path();
    if (argc > 1 && strcmp(argv[1], "run-node") == 0) {
        return node_main(argc - 2, argv + 2);
    }
    if (argc > 1 && strcmp(argv[1], "run-configured") == 0) {
        return node_config_main(argc - 2, argv + 2);
    }
    if (argc > 1 && strcmp(argv[1], "run-cluster") == 0) {
        return parse(&a, argc, argv) ? run(&inner, &a) : 2;
    }
    if (!parse(&a, argc, argv)) {
        return 2;
    }
    if (a.help) {
        return 0;
    }
    if (strcmp(a.words[0], "version") == 0) {
        (void)printf("keelson, Kubernetes %s\n", KUBE_VERSION);
        return 0;
    }
    command = command_find(a.words[0]);
    if (command == NULL) {
        return 2;
    }
    if (a.n_words > command->most) {
        (void)fprintf(stderr, "keelson: %s does not take \"%s\"; see keelson --help\n",
                      command->name, a.words[command->most]);
        return 2;
    }
    return run(command, &a);
}
