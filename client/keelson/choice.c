#include "choice.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/procedures/reset.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/roster.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/printable.h"
#include "cluster/script/shell.h"
#include "kube/object/json/lists.h"
#include "local_flags.h"

/* The installed programs, to which a command may hand over, need not repeat a note. */
#define NOTED "KEELSON_CHOICE_NOTED"

/* In the common order. */
enum place { KUBECONFIG_VARIABLE, HOME_VARIABLE, USER_FILE, DEFAULT_DIR, MACHINE, PLACE_COUNT };

struct choice_given choice_given;

static const struct subcommand *command;

/* --- the options ------------------------------------------------------------------------------ */

static bool has_flag(const struct subcommand *owner, const char *name)
{
    for (size_t i = 0; i < owner->n_flags; i++) {
        if (text_is(owner->flags[i].name, name)) {
            return true;
        }
    }
    return false;
}

static bool chooses(const struct subcommand *c)
{
    return c->need > NEED_NO_CLUSTER && !c->creates;
}

void choice_add_flags(const struct subcommand *owner, struct flag_table *table)
{
    static const struct flag flags[] = {
        FLAG_DIR,
        FLAG_CLUSTER,
        {NULL, "kubeconfig", FLAG_STRING, &choice_given.kubeconfig, "FILE",
         "the cluster on this machine that this kubeconfig leads to"},
        {NULL, "context", FLAG_STRING, &choice_given.context, "NAME",
         "the cluster on this machine that this context leads to"},
    };

    for (size_t i = 0; chooses(owner) && i < ARRAY_LEN(flags); i++) {
        if (!has_flag(owner, flags[i].name)) {
            flag_table_add(table, &flags[i], 1);
        }
    }
}

static bool names_directory(void)
{
    return local_given.options.dir != NULL || local_given.options.cluster != NULL;
}

static bool names_context(void)
{
    return choice_given.kubeconfig != NULL || choice_given.context != NULL;
}

/* --- where a kubeconfig leads ----------------------------------------------------------------- */

struct context {
    const char *name;
    const char *server; /* "": there is no such context */
    const char *ca;     /* in base64; "": it has none */
};

static bool is_regular(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISREG(info.st_mode);
}

/* A pipe can be read only once, so it is left to the command that connects with it. */
static bool may_read(const char *file)
{
    return is_regular(file) || (command->need != NEED_ANY && choice_given.kubeconfig != NULL);
}

static yyjson_mut_val *named(yyjson_mut_val *list, const char *name)
{
    return kube_json_list_find(list, "name", view_str(name));
}

/* A relative path starts at the folder of the kubeconfig that has it. */
static void embed_authorities(yyjson_mut_val *clusters, const char *file)
{
    JSON_EACH(entry, clusters) {
        yyjson_mut_val *cluster = json_find(entry, "cluster");
        const char *path = json_str(cluster, "certificate-authority");

        if (*path != '\0' && *json_str(cluster, "certificate-authority-data") == '\0') {
            path = *path == '/' ? path : textf("%s/%s", files_parent(file), path);
            json_set_str(cluster, "certificate-authority-data",
                         is_regular(path) ? text_base64(files_read(path)) : "");
        }
    }
}

/* As kubectl merges files, the first value wins. `name` NULL: the current context. */
static struct context context_in(const char *files, const char *name)
{
    yyjson_mut_val *contexts = jsonf("[]");
    yyjson_mut_val *clusters = jsonf("[]");
    yyjson_mut_val *cluster;

    for (const char *at = files; *at != '\0'; at += strspn(at, ":")) {
        const char *file = text_of(view_make(at, strcspn(at, ":")));
        yyjson_mut_val *root =
            may_read(file) ? json_from_yaml(view_str(text_of(files_read(file))), NULL) : NULL;

        embed_authorities(json_find(root, "clusters"), file);
        json_extend(contexts, json_find(root, "contexts"));
        json_extend(clusters, json_find(root, "clusters"));
        if (name == NULL || *name == '\0') {
            name = json_str(root, "current-context");
        }
        at += strlen(file);
    }
    name = name != NULL ? name : "";
    cluster = named(clusters, json_str(named(contexts, name), "context.cluster"));
    return (struct context){name, json_str(cluster, "cluster.server"),
                            json_str(cluster, "cluster.certificate-authority-data")};
}

/* Valid until the next call. NULL, silently, if the path is not possible. */
static const struct cluster *cluster_in(const char *dir)
{
    static struct cluster c;
    bool ok;

    fail_hold();
    ok = cluster_find(&c, &(struct cluster_options){.dir = dir});
    (void)fail_release();
    return ok ? &c : NULL;
}

/* Many clusters have the same address and name, so the CA decides. It comes from the API server's
 * file, because other tools add their contexts to the one for people. A copied directory has the
 * same CA, so the name must fit too. */
static bool leads_to(struct context context, const struct cluster *c)
{
    struct context own = context_in(c->admin_config, NULL);

    return text_is(context.server, own.server) && text_is(context.ca, own.ca) &&
           text_is(context_in(c->kubeconfig, context.name).server, own.server);
}

/* NULL if it is no local cluster of this user. */
static const char *directory_of(const char *files, struct context context)
{
    const char *beside = files_parent(files_resolve(files));
    yyjson_mut_val *known = roster_dirs();
    yyjson_mut_val *dirs = jsonf("[]");

    /* The file's own folder comes first, spelled as it was started. It may be in no list. */
    JSON_EACH(dir, known) {
        if (text_is(files_resolve(json_str(dir, "")), beside)) {
            json_push(dirs, json_str(dir, ""));
        }
    }
    json_push(dirs, beside);
    json_extend(dirs, known);
    JSON_EACH(dir, dirs) {
        const struct cluster *c = cluster_in(json_str(dir, ""));

        if (c != NULL && cluster_exists(c) && leads_to(context, c)) {
            return textf("%s", c->dir);
        }
    }
    return NULL;
}

/* The file may also have a user's other clusters, and one of them may be the current one. */
static const char *installed_server(void)
{
    yyjson_mut_val *root = is_regular(HOST_ADMIN)
                               ? json_from_yaml(view_str(text_of(files_read(HOST_ADMIN))), NULL)
                               : NULL;

    return json_str(named(json_find(root, "clusters"), "keelson"), "cluster.server");
}

static struct choice choice_of_files(const char *files, const char *name)
{
    struct context context = context_in(files, name);
    struct choice choice = {CHOICE_OTHER, .kubeconfig = files};

    if (*context.server != '\0' && (choice.dir = directory_of(files, context)) != NULL) {
        choice.kind = CHOICE_LOCAL;
    } else if (*context.server != '\0' ? text_is(context.server, installed_server())
                                       : name == NULL && text_is(files, HOST_ADMIN)) {
        choice.kind = CHOICE_INSTALLED;
    }
    return choice;
}

/* --- the places ------------------------------------------------------------------------------- */

/* NULL if it is not set, or empty. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && *value != '\0' ? value : NULL;
}

static const char *user_file(void)
{
    return textf("%s/.kube/config", variable("HOME") != NULL ? variable("HOME") : "");
}

static struct choice choice_of_directory(const struct cluster *c)
{
    struct choice choice = {CHOICE_LOCAL, .dir = textf("%s", c->dir)};

    if (cluster_pid(c) != 0) {
        choice.kubeconfig = textf("%s", c->kubeconfig);
        if (!leads_to(context_in(c->kubeconfig, NULL), c)) {
            choice.context = json_str(kubeconfig_own(c, &(struct kvs_error){0}), "current-context");
        }
    }
    return choice;
}

static struct choice look_at(enum place place)
{
    const char *files = variable("KUBECONFIG");
    const struct cluster *c = NULL;

    if (place == KUBECONFIG_VARIABLE && files != NULL) {
        return choice_of_files(files, choice_given.context);
    }
    if (place == USER_FILE && files == NULL && files_exists(user_file())) {
        return choice_of_files(user_file(), choice_given.context);
    }
    if (place == (variable("KEELSON_HOME") != NULL ? HOME_VARIABLE : DEFAULT_DIR)) {
        c = cluster_in(NULL);
    }
    if (c != NULL && cluster_exists(c)) {
        return choice_of_directory(c);
    }
    if (place == MACHINE && access(HOST_ADMIN, R_OK) == 0 &&
        (command->need == NEED_ANY || reset_finds_member())) {
        return (struct choice){CHOICE_INSTALLED, .kubeconfig = HOST_ADMIN};
    }
    return (struct choice){.kind = place == MACHINE && reset_finds_member() ? CHOICE_INSTALLED
                                                                            : CHOICE_NONE};
}

static bool can_use(struct choice choice)
{
    switch (command->need) {
    case NEED_LOCAL:
        return choice.kind == CHOICE_LOCAL;
    case NEED_INSTALLED:
        return choice.kind == CHOICE_INSTALLED;
    case NEED_EITHER:
        return choice.kind == CHOICE_LOCAL || choice.kind == CHOICE_INSTALLED;
    case NEED_ANY:
        return choice.kubeconfig != NULL;
    case NEED_NOT_STATED:
    case NEED_NO_CLUSTER:
        break;
    }
    return false;
}

static bool is_same(struct choice a, struct choice b)
{
    if (a.kind == CHOICE_LOCAL && b.kind == CHOICE_LOCAL) {
        return text_is(files_resolve(a.dir), files_resolve(b.dir));
    }
    if (a.kind == CHOICE_OTHER || b.kind == CHOICE_OTHER) {
        return a.kubeconfig != NULL && b.kubeconfig != NULL &&
               text_is(context_in(a.kubeconfig, NULL).server,
                       context_in(b.kubeconfig, NULL).server);
    }
    return a.kind == b.kind;
}

/* --- what the user is told -------------------------------------------------------------------- */

static const char *describe(struct choice choice)
{
    if (command->need == NEED_ANY || choice.kind == CHOICE_OTHER) {
        return text_printable(choice.kubeconfig);
    }
    return choice.kind == CHOICE_LOCAL
               ? textf("the local cluster in %s", text_printable(choice.dir))
               : "the installed cluster";
}

static const char *option_for(struct choice choice)
{
    if (choice.kind != CHOICE_LOCAL) {
        return textf("--kubeconfig %s",
                     choice.kind == CHOICE_OTHER ? shell_word(choice.kubeconfig) : HOST_ADMIN);
    }
    return roster_name_of(choice.dir) != NULL ? textf("--cluster %s", roster_name_of(choice.dir))
                                              : textf("--dir %s", shell_word(choice.dir));
}

static void note(struct choice chosen, enum place place, struct choice other)
{
    const char *const sources[PLACE_COUNT] = {[KUBECONFIG_VARIABLE] = "$KUBECONFIG",
                                              [HOME_VARIABLE] = "$KEELSON_HOME",
                                              [USER_FILE] = user_file()};
    const char *source = command->need == NEED_ANY ? describe(other) : sources[place];

    if (getenv(NOTED) != NULL) {
        return;
    }
    (void)fail("note: using %s, although %s; choose that one with %s", describe(chosen),
               source != NULL ? textf("%s leads to another cluster", source)
                              : textf("there is also %s", describe(other)),
               text_printable(option_for(other)));
    if (chosen.kind == CHOICE_INSTALLED && command->need == NEED_EITHER) {
        (void)setenv(NOTED, "1", 1);
    }
}

static bool refuse(struct choice choice)
{
    const char *found = describe(choice);

    if (choice.kind == CHOICE_OTHER) {
        return fail("%s needs %s, but %s%s leads to none on this machine", command->name,
                    subcommand_need_text(command->need),
                    choice_given.context != NULL
                        ? textf("the context %s of ", text_quoted(choice_given.context))
                        : "",
                    found);
    }
    return fail("%s needs %s, and does not work on %s; %s", command->name,
                subcommand_need_text(command->need), found, command->instead);
}

static struct choice any_running(void)
{
    JSON_EACH(dir, roster_dirs()) {
        const struct cluster *c = cluster_in(json_str(dir, ""));

        if (c != NULL && cluster_pid(c) != 0) {
            return choice_of_directory(c);
        }
    }
    return (struct choice){.kind = CHOICE_NONE};
}

bool choice_explain_local(void)
{
    struct choice choice;

    if (reset_finds_member()) {
        return false;
    }
    for (enum place place = 0; place < MACHINE; place++) {
        choice = look_at(place);
        if (choice.kind == CHOICE_LOCAL) {
            return !refuse(choice);
        }
    }
    choice = any_running();
    return choice.kind == CHOICE_LOCAL && !refuse(choice);
}

bool choice_explain_installed(void)
{
    return command->need == NEED_LOCAL && !names_directory() && reset_finds_member() &&
           !refuse((struct choice){.kind = CHOICE_INSTALLED});
}

bool choice_means_another(void)
{
    return !names_directory() && variable("KEELSON_HOME") == NULL &&
           (reset_finds_member() || look_at(KUBECONFIG_VARIABLE).kind == CHOICE_LOCAL);
}

void choice_suggest(void)
{
    struct choice other = any_running();

    if (names_directory()) {
        return;
    }
    if (other.kind == CHOICE_LOCAL) {
        (void)fail("%s is running; choose it with %s, or see keelson list", describe(other),
                   text_printable(option_for(other)));
    } else if (command->prefers_machine && !reset_finds_member()) {
        (void)fail("this machine is not part of a cluster of keelson init or keelson join either");
    }
}

/* --- choosing --------------------------------------------------------------------------------- */

/* The places that earlier releases have looked at, up to PLACE_COUNT. */
static const enum place *habit(void)
{
    static const enum place directory[] = {HOME_VARIABLE, DEFAULT_DIR, MACHINE, PLACE_COUNT};
    static const enum place member[] = {MACHINE, PLACE_COUNT};
    static const enum place kubectl[] = {KUBECONFIG_VARIABLE, USER_FILE, PLACE_COUNT};
    static const enum place nearest[] = {KUBECONFIG_VARIABLE, HOME_VARIABLE, DEFAULT_DIR, MACHINE,
                                         PLACE_COUNT};

    if (command->need == NEED_ANY) {
        return command->prefers_machine && choice_given.context == NULL ? nearest : kubectl;
    }
    return command->prefers_machine ? member : directory;
}

/* PLACE_COUNT: none. A command that acts on a directory never takes it from a kubeconfig that it
 * was not given: `keelson delete` must not find more to delete than in earlier releases. */
static enum place first_place(const struct choice found[PLACE_COUNT])
{
    bool keeps_to_directory = command->need != NEED_ANY && !command->prefers_machine;
    enum place place = 0;

    for (const enum place *at = habit(); *at != PLACE_COUNT; at++) {
        if (can_use(found[*at])) {
            return *at;
        }
        if (keeps_to_directory && *at == HOME_VARIABLE && variable("KEELSON_HOME") != NULL) {
            break;
        }
    }
    while (place < PLACE_COUNT && (keeps_to_directory || !can_use(found[place]))) {
        if (command->need == NEED_EITHER && place == HOME_VARIABLE &&
            variable("KEELSON_HOME") != NULL) {
            return PLACE_COUNT;
        }
        place++;
    }
    return place;
}

static struct choice choose_by_default(void)
{
    struct choice found[PLACE_COUNT];
    struct choice chosen = {.kind = CHOICE_NONE};
    const struct cluster *c;
    enum place first;

    for (enum place place = 0; place < PLACE_COUNT; place++) {
        found[place] = look_at(place);
    }
    first = first_place(found);
    if (first != PLACE_COUNT) {
        chosen = found[first];
    } else if (command->need != NEED_ANY && (c = cluster_in(NULL)) != NULL) {
        chosen = choice_of_directory(c);
    }
    /* A variable is the user's own choice among the places after it. */
    for (enum place place = 0; place < (first <= HOME_VARIABLE ? first : PLACE_COUNT); place++) {
        if (chosen.kind != CHOICE_NONE && choice_given.context == NULL && can_use(found[place]) &&
            !is_same(chosen, found[place])) {
            note(chosen, place, found[place]);
            break;
        }
    }
    return chosen;
}

static bool choose_by_options(struct choice *ret_choice)
{
    static struct cluster c;
    const char *files = choice_given.kubeconfig;

    if (names_directory()) {
        /* The dashboard shows the store of the directory's cluster, with the file's rights. */
        if (command->need == NEED_ANY ? files != NULL && !command->prefers_machine
                                      : names_context()) {
            return fail("--%s excludes --dir and --cluster",
                        files != NULL ? "kubeconfig" : "context");
        }
        if (!cluster_find(&c, &local_given.options)) {
            return false;
        }
        *ret_choice = choice_of_directory(&c);
        if (command->need == NEED_ANY && ret_choice->kubeconfig == NULL) {
            return fail("no cluster is running in %s; run keelson start", c.dir);
        }
        if (files != NULL) {
            ret_choice->kubeconfig = files;
            ret_choice->context = NULL;
        }
    } else {
        files = files != NULL ? files : variable("KUBECONFIG");
        *ret_choice = choice_of_files(files != NULL ? files : user_file(), choice_given.context);
    }
    return can_use(*ret_choice) || refuse(*ret_choice);
}

const struct choice *choice_make(void)
{
    static struct choice choice;
    static bool is_made;
    static bool ok = true;

    if (is_made || !chooses(command)) {
        return ok ? &choice : NULL;
    }
    is_made = true;
    if (names_directory() || choice_given.kubeconfig != NULL ||
        (choice_given.context != NULL && command->need != NEED_ANY)) {
        ok = choose_by_options(&choice);
    } else {
        choice = choose_by_default();
    }
    return ok ? &choice : NULL;
}

bool choice_is_installed(void)
{
    const struct choice *choice = choice_make();

    return choice != NULL && choice->kind == CHOICE_INSTALLED;
}

static bool is_filled(const char *name, const char *value)
{
    return value == NULL || *value != '\0' || fail("--%s must not be empty", name);
}

int choice_begin(const struct command_line *line)
{
    command = line->command;
    if (!chooses(command)) {
        return 0;
    }
    if (!is_filled("dir", local_given.options.dir) ||
        !is_filled("kubeconfig", choice_given.kubeconfig) ||
        !is_filled("context", choice_given.context)) {
        return SUBCOMMAND_USAGE;
    }
    if (command->need != NEED_INSTALLED) {
        return 0;
    }
    /* There is only one such cluster, so these commands do not ask for the choice. */
    if (names_directory() || names_context()) {
        return choice_make() != NULL ? 0 : 1;
    }
    if (command->works_anywhere != NULL && command->works_anywhere(line->words, line->n_words)) {
        return 0;
    }
    if (reset_finds_member() && getenv(NOTED) == NULL &&
        look_at(KUBECONFIG_VARIABLE).kind == CHOICE_LOCAL) {
        (void)fail("note: using the installed cluster, although $KUBECONFIG leads to a local one");
        (void)setenv(NOTED, "1", 1);
    }
    return choice_explain_local() ? 1 : 0;
}
