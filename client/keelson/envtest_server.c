/* A test suite starts this process as its API server, polls /healthz, and later signals the process
 * or its group.
 *
 *   kube-apiserver --> controller manager, scheduler, hollow-nodes --> wait --> /healthz passes
 *
 * The suite chooses authentication and authorization, and keeps the keys of its CAs to itself. The
 * other programs therefore get a token of the group system:masters, which every mode accepts. */
#include "envtest_server.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "cluster/script/random.h"
#include "cluster/script/supervisor.h"
#include "flags/flags.h"

enum {
    OWN_ARGS = 3,        /* the program, and the flags that the API server gets from us */
    TMPDIR_LEN_MAX = 70, /* leaves room for the name of the supervisor's socket */
    TOKEN_BYTES = 24,
    N_PARTS_MAX = 5,
};

struct server {
    const char *controllers; /* NULL: none */
    bool has_scheduler;
    unsigned nodes;
    char **args; /* of the suite, ended by NULL */
    const char *bin;
    const char *dir; /* temporary */
    struct part parts[N_PARTS_MAX];
    size_t n_parts;
};

/* --- the suite's flags ------------------------------------------------------------------------ */

/* All values of one of the API server's flags, as a JSON list. */
static yyjson_mut_val *given_values(const struct server *s, const char *name)
{
    const struct flag flag = {.name = name};
    yyjson_mut_val *values = jsonf("[]");
    char variable[FLAG_ENV_NAME_MAX];
    size_t len = strlen(name);

    for (char **at = s->args; *at != NULL; at++) {
        const char *word = *at + strspn(*at, "-");

        if (word == *at || strncmp(word, name, len) != 0) {
            continue;
        }
        if (word[len] == '=') {
            json_push(values, word + len + 1);
        } else if (word[len] == '\0' && at[1] != NULL) {
            json_push(values, *++at);
        }
    }
    flag_env_name("KEELSON_APISERVER_", &flag, variable);
    if (yyjson_mut_arr_size(values) == 0 && getenv(variable) != NULL) {
        json_push(values, getenv(variable));
    }
    return values;
}

static const char *given(const struct server *s, const char *name, const char *otherwise)
{
    const char *value = yyjson_mut_get_str(yyjson_mut_arr_get_last(given_values(s, name)));

    return value != NULL && *value != '\0' ? value : otherwise;
}

/* envtest reads --help to see which flags there are. */
static bool only_prints(const struct server *s)
{
    for (char **at = s->args; *at != NULL; at++) {
        const char *word = *at + strspn(*at, "-");

        if (word != *at &&
            (text_is(word, "help") || text_is(word, "h") || text_is(word, "version") ||
             text_is(word, "version=true") || text_is(word, "version=raw"))) {
            return true;
        }
    }
    return false;
}

static const char *server_url(const struct server *s)
{
    const char *addresses = given(s, "bind-address", "0.0.0.0");
    const char *host = textf("%.*s", (int)strcspn(addresses, ","), addresses);

    host = text_is(host, "0.0.0.0") ? "127.0.0.1" : text_is(host, "::") ? "::1" : host;
    return textf("https://%s:%s", strchr(host, ':') != NULL ? textf("[%s]", host) : host,
                 given(s, "secure-port", "6443"));
}

/* --- files ------------------------------------------------------------------------------------ */

static bool put(const struct server *s, const char *name, const char *text)
{
    struct kvs_error error = {0};

    return files_put(textf("%s/%s", s->dir, name), view_str(text), 0600, &error) == 0 ||
           fail("%s", error.msg);
}

/* The server's CA is not on disk. Clients start only after our own child has taken the port. */
static bool write_credentials(const struct server *s)
{
    const char *token = text_hex(keys_random(TOKEN_BYTES));
    const char *file = given(s, "token-auth-file", NULL);
    struct kvs_view others = file != NULL ? files_read(file) : view_str("");

    if (others.data == NULL) {
        return fail("--token-auth-file: %s: %s", file, strerror(errno));
    }
    return put(s, "tokens",
               textf("%s%s%s,keelson:envtest,keelson:envtest,system:masters\n", text_of(others),
                     others.len == 0 || view_ends_with(others, "\n") ? "" : "\n", token)) &&
           put(s, "kubeconfig",
               textf(
                   "{\"apiVersion\":\"v1\",\"kind\":\"Config\",\"current-context\":\"c\","
                   "\"contexts\":[{\"name\":\"c\",\"context\":{\"cluster\":\"c\",\"user\":\"c\"}}],"
                   "\"clusters\":[{\"name\":\"c\",\"cluster\":{\"server\":%s,"
                   "\"insecure-skip-tls-verify\":true}}],"
                   "\"users\":[{\"name\":\"c\",\"user\":{\"token\":\"%s\"}}]}\n",
                   text_quoted(server_url(s)), token));
}

static bool make_dir(struct server *s)
{
    const char *base = getenv("TMPDIR");
    bool is_usable = base != NULL && *base == '/' && strlen(base) <= TMPDIR_LEN_MAX;
    char *dir = (char *)textf("%s/keelson-envtest-XXXXXX", is_usable ? base : "/tmp");

    s->dir = dir;
    return mkdtemp(dir) != NULL || fail("%s: %s", dir, strerror(errno));
}

/* Starts a process that removes the directory when `*ret_pipe` is closed. It has a group of its
 * own, so that it outlives a SIGKILL to ours. */
static pid_t start_cleaner(const char *dir, int *ret_pipe)
{
    int ends[2];
    char byte;
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    pid = fork();
    if (pid == 0) {
        (void)signal(SIGTERM, SIG_IGN);
        (void)close(ends[1]);
        while (read(ends[0], &byte, 1) < 0 && errno == EINTR) {
        }
        _exit(files_remove(dir) ? 0 : 1);
    }
    if (pid > 0) {
        (void)setpgid(pid, pid);
    }
    (void)close(ends[0]);
    *ret_pipe = ends[1];
    return pid;
}

/* --- parts ------------------------------------------------------------------------------------ */

static void add_arg(struct part *p, const char *word)
{
    size_t n = 0;

    while (p->args[n] != NULL) {
        n++;
    }
    p->args[n] = (char *)word;
}

static struct part *add_part(struct server *s, const char *program)
{
    struct part *p = &s->parts[s->n_parts++];

    *p = (struct part){.name = program, .after = -1};
    add_arg(p, textf("%s/%s", s->bin, program));
    return p;
}

/* `command` may be NULL. */
static struct part *add_client(struct server *s, const char *program, const char *command)
{
    struct part *p = add_part(s, program);

    p->after = 0;
    p->is_stateless = true;
    if (command != NULL) {
        add_arg(p, command);
    }
    add_arg(p, textf("--kubeconfig=%s/kubeconfig", s->dir));
    return p;
}

static struct part *add_component(struct server *s, const char *program)
{
    struct part *p = add_client(s, program, NULL);

    add_arg(p, "--leader-elect=false");
    add_arg(p, "--secure-port=0");
    add_arg(p, textf("--emulated-version=%s", given(s, "emulated-version", "")));
    add_arg(p, textf("--feature-gates=%s", text_joined(given_values(s, "feature-gates"), ",")));
    return p;
}

static void add_parts(struct server *s)
{
    const char *own_cert = textf("%s/apiserver.crt", given(s, "cert-dir", "default.keelson/pki"));
    struct part *p = add_part(s, "kube-apiserver");

    for (char **at = s->args; *at != NULL; at++) {
        add_arg(p, *at);
    }
    add_arg(p, textf("--token-auth-file=%s/tokens", s->dir));
    add_arg(p, textf("--started-file=%s/started", s->dir));
    if (s->controllers != NULL) {
        p = add_component(s, "kube-controller-manager");
        add_arg(p, textf("--controllers=%s", s->controllers));
        add_arg(p, "--use-service-account-credentials=false"); /* their roles need RBAC */
        add_arg(p, textf("--root-ca-file=%s", given(s, "tls-cert-file", own_cert)));
    }
    if (s->has_scheduler) {
        (void)add_component(s, "kube-scheduler");
    }
    if (s->nodes > 0) {
        add_arg(add_client(s, "hollow-nodes", NULL), textf("--nodes=%u", s->nodes));
    }
    if (s->nodes > 0 || s->controllers != NULL) {
        p = add_client(s, "keelson", "run-envtest-wait");
        p->once = true;
        add_arg(p, textf("--hollow=%u", s->nodes));
        add_arg(p, textf("--controllers=%s", s->controllers != NULL ? s->controllers : ""));
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static void server_ready(void *ctx)
{
    if (!put(ctx, "started", "")) {
        exit(1); /* the parts and the directory go with this process */
    }
}

static bool server_supervise(struct server *s)
{
    struct supervisor supervisor = {.parts = s->parts,
                                    .state_dir = s->dir,
                                    .is_single_use = true,
                                    .ready = server_ready,
                                    .ctx = s};
    struct kvs_error error = {0};

    if (!write_credentials(s)) {
        return false;
    }
    add_parts(s);
    supervisor.n_parts = s->n_parts;
    return supervisor_run(&supervisor, &error) == 0 ||
           fail("envtest: the control plane has stopped: %s", error.msg);
}

static bool server_run(struct server *s)
{
    int cleaner_pipe = -1;
    pid_t cleaner;
    bool ok;

    if (!make_dir(s)) {
        return false;
    }
    cleaner = start_cleaner(s->dir, &cleaner_pipe);
    if (cleaner < 0) {
        (void)fail("cannot start a process: %s", strerror(errno));
        (void)files_remove(s->dir);
        return false;
    }
    ok = server_supervise(s);
    ok = files_remove(s->dir) && ok;
    (void)close(cleaner_pipe);
    (void)waitpid(cleaner, NULL, 0);
    return ok;
}

int envtest_server_main(int argc, char **argv)
{
    static struct server s;
    const struct flag table[] = {{NULL, "controllers", FLAG_STRING, &s.controllers, "", ""},
                                 {NULL, "scheduler", FLAG_BOOL, &s.has_scheduler, "", ""},
                                 {NULL, "hollow", FLAG_UINT, &s.nodes, "", ""}};
    const struct flags flags = {.table = table, .n = ARRAY_LEN(table)};
    struct kvs_error error = {.msg = "\"--\" is missing"};
    int end = 0;

    while (end < argc && !text_is(argv[end], "--")) {
        end++;
    }
    if (end == argc || flags_parse_command_line(&flags, end, argv, &error) != 0) {
        (void)fail("run-envtest: %s", error.msg);
        return 2;
    }
    s.args = argv + end + 1;
    s.bin = files_parent(files_link_target("/proc/self/exe"));
    if (only_prints(&s)) {
        argv[end] = (char *)textf("%s/kube-apiserver", s.bin);
        (void)execv(argv[end], argv + end);
        (void)fail("%s: %s", argv[end], strerror(errno));
        return 1;
    }
    if (argc - end - 1 > PART_ARGS_MAX - OWN_ARGS) {
        (void)fail("envtest: too many arguments (maximum %d)", PART_ARGS_MAX - OWN_ARGS);
        return 2;
    }
    if (text_is(given(&s, "secure-port", ""), "0")) {
        (void)fail("envtest: --secure-port must not be 0, since other programs connect to it");
        return 2;
    }
    return server_run(&s) ? 0 : 1;
}
