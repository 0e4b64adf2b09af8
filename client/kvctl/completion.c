#include "completion.h"

#include <stdio.h>
#include <string.h>

#include "output.h"

struct typed {
    const char *first; /* words of the command, without flags and their values; NULL: none yet */
    const char *second;
    const char *flag; /* whose value comes next; NULL: none's */
    int n_words;
};

static const struct flag *flag_find(const struct flag *flags, const char *name)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (strcmp(flags->name, name) == 0) {
            return flags;
        }
    }
    return NULL;
}

static const struct command *command_find(const struct typed *t)
{
    for (const struct command *const *c = ctl_commands; *c != NULL && t->first != NULL; c++) {
        const char *name = (*c)->name;
        size_t len = strcspn(name, " ");

        if (strlen(t->first) == len && strncmp(name, t->first, len) == 0 &&
            (name[len] == '\0' || (t->second != NULL && strcmp(name + len + 1, t->second) == 0))) {
            return *c;
        }
    }
    return NULL;
}

/* A flag with its value in the next word. */
static const char *flag_awaiting(const char *word, const struct command *command)
{
    const struct flag *flag;

    if (strcmp(word, "-w") == 0) {
        return "write-out";
    }
    if (strncmp(word, "--", 2) != 0) {
        return NULL;
    }
    flag = flag_find(ctl_global_flags, word + 2);
    if (flag == NULL && command != NULL) {
        flag = flag_find(command->flags, word + 2);
    }
    return flag != NULL && flag->type != FLAG_BOOL ? flag->name : NULL;
}

static void typed_read(struct typed *t, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        if (t->flag != NULL) {
            t->flag = NULL;
        } else if (argv[i][0] == '-') {
            t->flag = flag_awaiting(argv[i], command_find(t));
        } else {
            t->n_words++;
            if (t->n_words == 1) {
                t->first = argv[i];
            } else if (t->n_words == 2) {
                t->second = argv[i];
            }
        }
    }
}

static void put_flags(const struct flag *flags, const char *begun)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (strncmp(flags->name, begun, strlen(begun)) == 0) {
            (void)printf("--%s:%s\n", flags->name, flags->help);
        }
    }
}

/* First words, groups once; or the second words of a group. */
static void put_words(const char *group, const char *begun)
{
    const char *last = "";

    for (const struct command *const *c = ctl_commands; *c != NULL; c++) {
        const char *name = (*c)->name;
        size_t len = strcspn(name, " ");
        bool in_group = name[len] == ' ';

        if (group != NULL && in_group && strlen(group) == len && strncmp(name, group, len) == 0 &&
            strncmp(name + len + 1, begun, strlen(begun)) == 0) {
            (void)printf("%s:%s\n", name + len + 1, (*c)->help);
        }
        if (group == NULL && strncmp(name, begun, strlen(begun)) == 0 &&
            (strncmp(last, name, len) != 0 || last[len] != ' ')) {
            (void)printf("%.*s:%s\n", (int)len, name, in_group ? "..." : (*c)->help);
        }
        last = name;
    }
}

int completion_answer(int argc, char **argv)
{
    const char *begun = argc > 0 ? argv[argc - 1] : "";
    struct typed t = {0};
    const struct command *command;

    typed_read(&t, argc - 1, argv);
    command = command_find(&t);
    if (t.flag != NULL) {
        for (size_t i = 0; strcmp(t.flag, "write-out") == 0 && printer_at(i) != NULL; i++) {
            (void)printf("%s:output format\n", printer_at(i)->name);
        }
    } else if (begun[0] == '-') {
        begun += strspn(begun, "-");
        put_flags(command != NULL ? command->flags : NULL, begun);
        put_flags(ctl_global_flags, begun);
    } else if (t.n_words == 0 || (t.n_words == 1 && command == NULL)) {
        put_words(t.first, begun);
    }
    return 0;
}
