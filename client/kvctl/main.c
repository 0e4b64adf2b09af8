/* kvctl: command-line client for kvstored and etcd, with etcdctl's commands, flags, environment,
 * formats and exit codes. */
#include <locale.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/nearest.h"
#include "completion.h"
#include "ctl.h"
#include "output.h"

const struct flag ctl_global_flags[] = {
    {NULL, "endpoints", FLAG_STRING, NULL, "127.0.0.1:2379", "gRPC endpoints, comma-separated"},
    {NULL, "write-out", FLAG_STRING, NULL, "simple",
     "output format: simple, json, fields, table, protobuf"},
    {NULL, "hex", FLAG_BOOL, NULL, "false", "print bytes as hexadecimal escapes"},
    {NULL, "dial-timeout", FLAG_LONG_DURATION_MS, NULL, "2s", "how long to wait for a connection"},
    {NULL, "command-timeout", FLAG_LONG_DURATION_MS, NULL, "5s",
     "how long to wait for a command to finish"},
    {NULL, "keepalive-time", FLAG_LONG_DURATION_MS, NULL, "10s",
     "interval between pings on an idle connection"},
    {NULL, "keepalive-timeout", FLAG_LONG_DURATION_MS, NULL, "6s",
     "how long to wait for the response to a ping"},
    {NULL, "cacert", FLAG_STRING, NULL, "", "CA file to verify servers with"},
    {NULL, "cert", FLAG_STRING, NULL, "", "client certificate file"},
    {NULL, "key", FLAG_STRING, NULL, "", "client key file"},
    {NULL, "user", FLAG_STRING, NULL, "",
     "NAME[:PASSWORD] for authentication; prompts if the password is omitted"},
    {NULL, "password", FLAG_STRING, NULL, "",
     "password for authentication; --user is then only the name"},
    {NULL, "insecure-transport", FLAG_BOOL, NULL, "true",
     "do not use TLS for endpoints without a scheme"},
    {NULL, "insecure-skip-tls-verify", FLAG_BOOL, NULL, "false", "accept any server certificate"},
    {NULL, "debug", FLAG_NO_EFFECT_BOOL, NULL, "false",
     "accepted for compatibility with etcdctl; no effect"},
    {NULL, "help", FLAG_BOOL, NULL, "false", "help for the command"},
    FLAG_END,
};

struct kvs_view ctl_view(const char *text)
{
    return (struct kvs_view){text, strlen(text)};
}

/* ---- errors ---- */

int ctl_fail(int code, const char *format, ...)
{
    va_list args;

    (void)fflush(stdout);
    (void)fputs("Error: ", stderr);
    va_start(args, format);
    (void)vfprintf(stderr, format, args);
    va_end(args);
    (void)fputc('\n', stderr);
    return code;
}

int ctl_fail_kvs(const struct kvs_error *error)
{
    return ctl_fail(EXIT_ERROR, "%s", error->msg);
}

/* ---- help ---- */

static void print_flags(const struct flag *flags)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        const char short_name[] = {flag_letter(flags), '\0'};
        bool quiet = *flags->default_text == '\0';

        (void)printf("  %s%s%s --%s%s%s\t%s\n", *short_name != '\0' ? "-" : "  ", short_name,
                     *short_name != '\0' ? "," : " ", flags->name, quiet ? "" : "=",
                     flags->default_text, flags->help);
    }
}

static void print_command_help(const struct command *command)
{
    (void)printf("NAME:\n\t%s - %s\n\nUSAGE:\n\tkvctl %s %s\n", command->name, command->help,
                 command->name, command->usage);
    if (command->flags != NULL) {
        (void)printf("\nOPTIONS:\n");
        print_flags(command->flags);
    }
    (void)printf("\nGLOBAL OPTIONS:\n");
    print_flags(ctl_global_flags);
}

/* `group` NULL: all commands. */
static void print_help(const char *group)
{
    size_t len = group != NULL ? strlen(group) : 0;

    (void)printf("NAME:\n\tkvctl%s%s - command-line client for kvstored and etcd\n\nUSAGE:\n"
                 "\tkvctl %s%s<command> [flags]\n\nCOMMANDS:\n",
                 group != NULL ? " " : "", group != NULL ? group : "", group != NULL ? group : "",
                 group != NULL ? " " : "");
    for (const struct command *const *c = ctl_commands; *c != NULL; c++) {
        if (group == NULL || (strncmp((*c)->name, group, len) == 0 && (*c)->name[len] == ' ')) {
            (void)printf("\t%-20s %s\n", (*c)->name, (*c)->help);
        }
    }
    (void)printf("\nGLOBAL OPTIONS:\n");
    print_flags(ctl_global_flags);
}

/* ---- which command ---- */

enum match { MATCH_NONE, MATCH_ONE, MATCH_GROUP, MATCH_MANY };

/* Compares one word of a command's name with what was typed: unambiguous beginnings do. */
static bool word_matches(const char *name, size_t len, const char *typed, bool *ret_exact)
{
    size_t typed_len = strlen(typed);

    *ret_exact = typed_len == len && strncmp(name, typed, len) == 0;
    return typed_len <= len && strncmp(name, typed, typed_len) == 0;
}

/* Looks `first` (and `second`, maybe NULL) up. A group is a first word that has second words. */
static enum match find_command(const char *first,
                               const char *second,
                               const struct command **ret_command,
                               char *ret_group,
                               size_t group_size)
{
    enum match found = MATCH_NONE;
    bool found_exact = false;

    for (const struct command *const *c = ctl_commands; *c != NULL; c++) {
        const char *name = (*c)->name;
        size_t len = strcspn(name, " ");
        bool is_group = name[len] == ' ';
        bool exact;
        bool exact_second = false;
        enum match kind = is_group && second == NULL ? MATCH_GROUP : MATCH_ONE;

        if (!word_matches(name, len, first, &exact)) {
            continue;
        }
        if (is_group && second != NULL &&
            !word_matches(name + len + 1, strlen(name + len + 1), second, &exact_second)) {
            continue;
        }
        exact = exact && (!is_group || second == NULL || exact_second);
        if (kind == MATCH_GROUP && found == MATCH_GROUP && strncmp(ret_group, name, len) == 0) {
            continue;
        }
        if (found != MATCH_NONE && found_exact) {
            continue;
        }
        found = found == MATCH_NONE || exact ? kind : MATCH_MANY;
        found_exact = exact;
        *ret_command = *c;
        (void)snprintf(ret_group, group_size, "%.*s", (int)len, name);
    }
    return found;
}

static bool is_group_word(const char *word)
{
    const struct command *command;
    char group[32];

    return find_command(word, NULL, &command, group, sizeof group) == MATCH_GROUP;
}

/* ---- the command line ---- */

int ctl_parse(struct ctl *ctl, int argc, char **argv)
{
    for (int at = 0; at < argc; at++) {
        bool is_flag = argv[at][0] == '-' && argv[at][1] != '\0';

        if (ctl->dash_at < 0 && strcmp(argv[at], "--") == 0) {
            ctl->dash_at = ctl->n_args;
        } else if (ctl->dash_at < 0 && is_flag) {
            int code = flag_set_take(&ctl->flags, argc, argv, &at);

            if (code != 0) {
                return code;
            }
        } else if (ctl->n_args < ARGS_MAX) {
            ctl->args[ctl->n_args++] = argv[at];
        } else {
            return ctl_fail(EXIT_BAD_ARGS, "too many arguments");
        }
    }
    ctl->args[ctl->n_args] = NULL;
    return 0;
}

int ctl_parse_words(struct ctl *ctl, const struct kvs_view *words, int n_words)
{
    char *argv[ARGS_MAX];

    for (int i = 0; i < n_words; i++) {
        argv[i] = (char *)(uintptr_t)words[i].data;
    }
    ctl->words = words;
    ctl->n_words = n_words;
    return ctl_parse(ctl, n_words, argv);
}

struct kvs_view ctl_arg(const struct ctl *ctl, int i)
{
    for (int w = 0; w < ctl->n_words; w++) {
        if (ctl->words[w].data == ctl->args[i]) {
            return ctl->words[w];
        }
    }
    return ctl_view(ctl->args[i]);
}

/* The command that was probably meant, or the first word of several; "" if none is near. */
static void nearest_command(const char *first, const char *second, char *ret_name, size_t size)
{
    struct nearest n = {.word = second != NULL ? second : first};

    for (const struct command *const *c = ctl_commands; *c != NULL; c++) {
        const char *name = (*c)->name;
        size_t len = strcspn(name, " ");
        size_t shown;
        char word[32];

        if (second != NULL && (name[len] == '\0' || strncmp(name, first, strlen(first)) != 0)) {
            continue;
        }
        shown = second != NULL ? strlen(name) : len;
        (void)snprintf(word, sizeof word, "%.*s", (int)shown,
                       second != NULL ? name + len + 1 : name);
        nearest_try(&n, word);
        if (n.best == word) {
            (void)snprintf(ret_name, size, "%.*s", (int)shown, name);
            n.best = ret_name;
        }
    }
    if (nearest_close(&n) == NULL) {
        *ret_name = '\0';
    }
}

/* `second` NULL: the first word is no group's. */
static int fail_command(enum match found, const char *first, const char *second)
{
    char nearest[32];

    (void)ctl_fail(EXIT_ERROR, "%s command \"%s%s%s\" for \"kvctl\"",
                   found == MATCH_NONE ? "unknown" : "ambiguous", first, second != NULL ? " " : "",
                   second != NULL ? second : "");
    nearest_command(first, second, nearest, sizeof nearest);
    if (found == MATCH_NONE && *nearest != '\0') {
        (void)fprintf(stderr, "did you mean kvctl %s?\n", nearest);
    }
    (void)fputs("Run 'kvctl --help' for usage.\n", stderr);
    return EXIT_ERROR;
}

/* "help", "help lease", "help lease grant". -1: printed; else an exit code. */
static int help_for(int argc, char **argv)
{
    const char *second = argc > 1 && is_group_word(argv[0]) ? argv[1] : NULL;
    const struct command *command;
    char group[32];
    enum match found;

    if (argc == 0 || argv[0][0] == '-') {
        print_help(NULL);
        return -1;
    }
    found = find_command(argv[0], second, &command, group, sizeof group);
    if (found == MATCH_GROUP) {
        print_help(group);
    } else if (found == MATCH_ONE) {
        print_command_help(command);
    } else {
        return fail_command(found, argv[0], second);
    }
    return -1;
}

/* Moves the words that name the command out of argv. -1: help was printed; else an exit code. */
static int choose_command(struct ctl *ctl, int *argc, char **argv)
{
    int words[2];
    int n_words = 0;
    char group[32];
    struct flag_set globals = {.n = 0};
    enum match found;
    int code = 0;

    flag_set_add(&globals, ctl_global_flags);
    for (int at = 0; at < *argc && n_words < 2; at++) {
        if (argv[at][0] != '-') {
            words[n_words++] = at;
            if (!is_group_word(argv[words[0]])) {
                break;
            }
        } else if ((code = flag_set_take(&globals, *argc, argv, &at)) != 0) {
            return code;
        }
    }
    if (n_words == 0) {
        print_help(NULL);
        return -1;
    }
    if (strcmp(argv[words[0]], "help") == 0) {
        return help_for(*argc - words[0] - 1, &argv[words[0] + 1]);
    }
    found = find_command(argv[words[0]], n_words > 1 ? argv[words[1]] : NULL, &ctl->command, group,
                         sizeof group);
    if (found == MATCH_GROUP) {
        print_help(group);
        return -1;
    }
    if (found != MATCH_ONE) {
        return fail_command(found, argv[words[0]], n_words > 1 ? argv[words[1]] : NULL);
    }
    while (n_words > 0) {
        int at = words[--n_words];

        memmove(&argv[at], &argv[at + 1], (size_t)(*argc - at) * sizeof *argv);
        (*argc)--;
    }
    return 0;
}

/* ---- the client ---- */

static const char *or_null(const char *text)
{
    return *text != '\0' ? text : NULL;
}

void ctl_client_options(const struct ctl *ctl, struct kvs_client_options *options)
{
    kvs_client_options_init(options);
    options->endpoints = ctl_string(ctl, "endpoints");
    options->dial_timeout_ms = ctl_duration_ms(ctl, "dial-timeout");
    options->call_timeout_ms = ctl_duration_ms(ctl, "command-timeout");
    options->keepalive_time_ms = ctl_duration_ms(ctl, "keepalive-time");
    options->keepalive_timeout_ms = ctl_duration_ms(ctl, "keepalive-timeout");
    options->tls.ca_file = or_null(ctl_string(ctl, "cacert"));
    options->tls.cert_file = or_null(ctl_string(ctl, "cert"));
    options->tls.key_file = or_null(ctl_string(ctl, "key"));
    options->tls.skip_verify = ctl_bool(ctl, "insecure-skip-tls-verify");
    options->use_tls = !ctl_bool(ctl, "insecure-transport");
}

struct kvs_client *ctl_client_open(struct ctl *ctl, const char *endpoints)
{
    struct kvs_client_options options;
    struct kvs_client *client;
    struct kvs_error error;

    ctl_client_options(ctl, &options);
    if (endpoints != NULL) {
        options.endpoints = endpoints;
    }
    if (!ctl_take_user(&ctl->user, ctl_string(ctl, "user"), ctl_string(ctl, "password"),
                       &options)) {
        return NULL;
    }
    if (kvs_client_open(&options, &client, &error) != 0) {
        (void)ctl_fail(EXIT_BAD_CONNECTION, "%s", error.msg);
        return NULL;
    }
    return client;
}

struct kvs_client *ctl_client(struct ctl *ctl)
{
    if (ctl->client == NULL) {
        ctl->client = ctl_client_open(ctl, NULL);
    }
    return ctl->client;
}

/* ---- the program ---- */

static int run(struct ctl *ctl, int argc, char **argv)
{
    int code = choose_command(ctl, &argc, argv);

    if (code != 0) {
        return code < 0 ? EXIT_OK : code;
    }
    flag_set_add(&ctl->flags, ctl->command->flags);
    code = ctl_parse(ctl, argc, argv);
    if (code != 0) {
        return code;
    }
    if (ctl_bool(ctl, "help")) {
        print_command_help(ctl->command);
        return EXIT_OK;
    }
    flag_set_environment(&ctl->flags);
    ctl->hex = ctl_bool(ctl, "hex");
    ctl->printer = printer_find(ctl_string(ctl, "write-out"));
    if (ctl->printer == NULL) {
        return ctl_fail(EXIT_BAD_FEATURE, "unsupported output format");
    }
    return ctl->command->run(ctl);
}

int main(int argc, char **argv)
{
    struct ctl ctl = {.dash_at = -1};
    int code;

    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* how wide characters are */
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1 && strcmp(argv[1], "__complete") == 0) {
        return completion_answer(argc - 2, argv + 2);
    }
    if (argc > 1 && strcmp(argv[1], "--version") == 0) {
        argv[1] += strlen("--");
    }
    flag_set_add(&ctl.flags, ctl_global_flags);
    code = run(&ctl, argc - 1, argv + 1);
    kvs_client_close(ctl.client);
    ctl_free(ctl.user.password);
    if (fflush(stdout) != 0 && code == EXIT_OK) {
        code = EXIT_IO;
    }
    return code;
}
