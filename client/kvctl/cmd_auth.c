/* auth, user, role: who may use the store, and which keys. */
#include <stdio.h>
#include <string.h>

#include "output.h"

/* ---- one call ---- */

static struct kvs_view arg(const struct ctl *ctl, int i)
{
    return ctl_view(ctl->args[i]);
}

static int
ask(struct ctl *ctl, const struct kvs_auth_req *req, const struct kvs_auth_resp **ret_resp)
{
    struct kvs_error error;

    if (ctl_client(ctl) == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    return kvs_auth_sync(ctl->client, req, NULL, ret_resp, &error) != 0 ? ctl_fail_kvs(&error) : 0;
}

static int ask_and_show(struct ctl *ctl, const struct kvs_auth_req *req)
{
    const struct kvs_auth_resp *resp;
    int code = printer_check(ctl, ctl->printer->auth != NULL);

    if (code == 0) {
        code = ask(ctl, req, &resp);
    }
    if (code == 0) {
        ctl->printer->auth(req, resp);
        kvs_resp_free(resp);
    }
    return code;
}

/* ---- auth ---- */

/* etcdctl's convenience: the role root is made and given to the user root if that is missing. */
static int make_root_role(struct ctl *ctl)
{
    const struct kvs_auth_req add = {.op = KVS_AUTH_ROLE_ADD, .role = {"root", 4}};
    const struct kvs_auth_req grant = {
        .op = KVS_AUTH_USER_GRANT_ROLE, .user = {"root", 4}, .role = {"root", 4}};
    const struct kvs_auth_resp *resp;
    struct kvs_error error;
    int err = kvs_auth_sync(ctl->client, &add, NULL, &resp, &error);

    if (err == 0) {
        kvs_resp_free(resp);
    } else if (err != KVS_E_ROLE_EXISTS) {
        return ctl_fail_kvs(&error);
    }
    return ask(ctl, &grant, &resp) == 0 ? (kvs_resp_free(resp), 0) : EXIT_ERROR;
}

static int auth_enable_run(struct ctl *ctl)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_ENABLE};
    const struct kvs_auth_resp *resp;
    struct kvs_error error;
    int err;

    if (ctl->n_args != 0) {
        return ctl_fail(EXIT_BAD_ARGS, "auth enable command does not accept any arguments");
    }
    if (ctl_client(ctl) == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    err = kvs_auth_sync(ctl->client, &req, NULL, &resp, &error);
    if (err == KVS_E_AUTH_NO_ROOT_ROLE) {
        if (make_root_role(ctl) != 0) {
            return EXIT_ERROR;
        }
        err = kvs_auth_sync(ctl->client, &req, NULL, &resp, &error);
    }
    if (err != 0) {
        return ctl_fail_kvs(&error);
    }
    kvs_resp_free(resp);
    (void)puts("Authentication Enabled");
    return EXIT_OK;
}

static int auth_disable_run(struct ctl *ctl)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_DISABLE};
    const struct kvs_auth_resp *resp;
    int code = ctl->n_args == 0
                   ? ask(ctl, &req, &resp)
                   : ctl_fail(EXIT_BAD_ARGS, "auth disable command does not accept any arguments");

    if (code == 0) {
        kvs_resp_free(resp);
        (void)puts("Authentication Disabled");
    }
    return code;
}

static int auth_status_run(struct ctl *ctl)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_STATUS};

    return ctl->n_args == 0
               ? ask_and_show(ctl, &req)
               : ctl_fail(EXIT_BAD_ARGS, "auth status command does not accept any arguments");
}

/* ---- passwords ---- */

/* Twice at a terminal, once from standard input. NULL having said why. */
static char *new_password(const struct ctl *ctl, const char *user)
{
    char prompt[256];
    char *first;
    char *second;

    if (!ctl_bool(ctl, "interactive")) {
        return ctl_ask_password("");
    }
    (void)snprintf(prompt, sizeof prompt, "Password of %s: ", user);
    first = ctl_ask_password(prompt);
    if (*first == '\0') {
        (void)ctl_fail(EXIT_BAD_ARGS, "empty password");
        ctl_free(first);
        return NULL;
    }
    (void)snprintf(prompt, sizeof prompt, "Type password of %s again for confirmation: ", user);
    second = ctl_ask_password(prompt);
    if (strcmp(first, second) != 0) {
        (void)ctl_fail(EXIT_BAD_ARGS, "given passwords are different");
        ctl_free(first);
        first = NULL;
    }
    ctl_free(second);
    return first;
}

/* ---- user ---- */

static const struct flag user_add_flags[] = {
    {NULL, "interactive", FLAG_BOOL, NULL, "true",
     "ask for the password at the terminal; false: read it from standard input"},
    {NULL, "new-user-password", FLAG_STRING, NULL, "", "the password"},
    {NULL, "no-password", FLAG_BOOL, NULL, "false",
     "create a user without a password, who authenticates by certificate common name"},
    FLAG_END,
};

static int user_add(struct ctl *ctl, const char *user, const char *password)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_USER_ADD,
                                     .user = ctl_view(user),
                                     .password = ctl_view(password),
                                     .no_password = ctl_bool(ctl, "no-password")};

    return ask_and_show(ctl, &req);
}

static int user_add_run(struct ctl *ctl)
{
    const char *given = ctl_string(ctl, "new-user-password");
    char *user;
    char *colon;
    char *asked;
    int code;

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "user add command requires user name as its argument");
    }
    if (ctl_bool(ctl, "no-password") || *given != '\0') {
        return user_add(ctl, ctl->args[0], ctl_bool(ctl, "no-password") ? "" : given);
    }
    user = ctl_strdup(ctl->args[0]);
    colon = strchr(user, ':');
    if (colon == user) {
        code = ctl_fail(EXIT_BAD_ARGS, "empty user name is not allowed");
    } else if (colon != NULL) {
        *colon = '\0';
        code = user_add(ctl, user, colon + 1);
    } else {
        asked = new_password(ctl, user);
        code = asked != NULL ? user_add(ctl, user, asked) : EXIT_BAD_ARGS;
        ctl_free(asked);
    }
    ctl_free(user);
    return code;
}

static const struct flag user_passwd_flags[] = {
    {NULL, "interactive", FLAG_BOOL, NULL, "true",
     "ask for the password at the terminal; false: read it from standard input"},
    FLAG_END,
};

static int user_passwd_run(struct ctl *ctl)
{
    struct kvs_auth_req req = {.op = KVS_AUTH_USER_CHANGE_PASSWORD};
    char *password;
    int code;

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "user passwd command requires user name as its argument");
    }
    password = new_password(ctl, ctl->args[0]);
    if (password == NULL) {
        return EXIT_BAD_ARGS;
    }
    req.user = arg(ctl, 0);
    req.password = ctl_view(password);
    code = ask_and_show(ctl, &req);
    ctl_free(password);
    return code;
}

static const struct flag user_get_flags[] = {
    {NULL, "detail", FLAG_BOOL, NULL, "false", "show the permissions of the user's roles"},
    FLAG_END,
};

static int user_get_run(struct ctl *ctl)
{
    struct kvs_auth_req req = {.op = KVS_AUTH_USER_GET};
    const struct kvs_auth_resp *resp;
    int code;

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "user get command requires user name as its argument");
    }
    req.user = arg(ctl, 0);
    if (!ctl_bool(ctl, "detail")) {
        return ask_and_show(ctl, &req);
    }
    code = ask(ctl, &req, &resp);
    if (code != 0) {
        return code;
    }
    (void)printf("User: %s\n", ctl->args[0]);
    for (size_t i = 0; i < resp->n_names && code == 0; i++) {
        const struct kvs_auth_req role = {.op = KVS_AUTH_ROLE_GET, .role = resp->names[i]};

        (void)puts("");
        code = ask_and_show(ctl, &role);
    }
    kvs_resp_free(resp);
    return code;
}

static int user_list_run(struct ctl *ctl)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_USER_LIST};

    return ctl->n_args == 0 ? ask_and_show(ctl, &req)
                            : ctl_fail(EXIT_BAD_ARGS, "user list command requires no arguments");
}

static int user_delete_run(struct ctl *ctl)
{
    struct kvs_auth_req req = {.op = KVS_AUTH_USER_DELETE};

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "user delete command requires user name as its argument");
    }
    req.user = arg(ctl, 0);
    return ask_and_show(ctl, &req);
}

static int user_role_run(struct ctl *ctl, enum kvs_auth_op op, const char *usage)
{
    struct kvs_auth_req req = {.op = op};

    if (ctl->n_args != 2) {
        return ctl_fail(EXIT_BAD_ARGS, "%s", usage);
    }
    req.user = arg(ctl, 0);
    req.role = arg(ctl, 1);
    return ask_and_show(ctl, &req);
}

static int user_grant_run(struct ctl *ctl)
{
    return user_role_run(ctl, KVS_AUTH_USER_GRANT_ROLE,
                         "user grant command requires user name and role name as its argument");
}

static int user_revoke_run(struct ctl *ctl)
{
    return user_role_run(ctl, KVS_AUTH_USER_REVOKE_ROLE,
                         "user revoke-role requires user name and role name as its argument");
}

/* ---- role ---- */

static int role_run(struct ctl *ctl, enum kvs_auth_op op, const char *name)
{
    struct kvs_auth_req req = {.op = op};

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "role %s command requires role name as its argument", name);
    }
    req.role = arg(ctl, 0);
    return ask_and_show(ctl, &req);
}

static int role_add_run(struct ctl *ctl)
{
    return role_run(ctl, KVS_AUTH_ROLE_ADD, "add");
}

static int role_get_run(struct ctl *ctl)
{
    return role_run(ctl, KVS_AUTH_ROLE_GET, "get");
}

static int role_delete_run(struct ctl *ctl)
{
    return role_run(ctl, KVS_AUTH_ROLE_DELETE, "delete");
}

static int role_list_run(struct ctl *ctl)
{
    const struct kvs_auth_req req = {.op = KVS_AUTH_ROLE_LIST};

    return ctl->n_args == 0 ? ask_and_show(ctl, &req)
                            : ctl_fail(EXIT_BAD_ARGS, "role list command requires no arguments");
}

static const struct flag perm_flags[] = {
    {NULL, "prefix", FLAG_BOOL, NULL, "false", "all keys with this prefix"},
    {NULL, "from-key", FLAG_BOOL, NULL, "false", "all keys that are equal or greater bytewise"},
    FLAG_END,
};

/* Key and end from the arguments behind `at`; `end` has room for a prefix's. An empty key with
 * either flag means all keys. */
static int read_range(const struct ctl *ctl, int at, struct kvs_perm *perm, char *end)
{
    static const struct kvs_view open_end = {"", 1};
    bool prefix = ctl_bool(ctl, "prefix");
    bool from_key = ctl_bool(ctl, "from-key");

    if (prefix && from_key) {
        return ctl_fail(EXIT_BAD_ARGS, "--from-key and --prefix flags are mutually exclusive");
    }
    if (ctl->n_args > at + 1 && (prefix || from_key)) {
        return ctl_fail(EXIT_BAD_ARGS, "unexpected endkey argument with --%s flag",
                        prefix ? "prefix" : "from-key");
    }
    perm->key = arg(ctl, at);
    if (perm->key.len == 0) {
        perm->key = open_end;
        perm->range_end = prefix || from_key ? open_end : perm->range_end;
    } else if (prefix) {
        perm->range_end = (struct kvs_view){end, kvs_prefix_end(perm->key, end)};
    } else if (from_key) {
        perm->range_end = open_end;
    } else if (ctl->n_args > at + 1) {
        perm->range_end = arg(ctl, at + 1);
    }
    return 0;
}

static int role_grant_run(struct ctl *ctl)
{
    static const char *const types[] = {"read", "write", "readwrite"};
    struct kvs_auth_req req = {.op = KVS_AUTH_ROLE_GRANT, .has_perm = true, .perm.type = -1};
    char *end;
    int code;

    if (ctl->n_args < 3 || ctl->n_args > 4) {
        return ctl_fail(EXIT_BAD_ARGS,
                        "role grant command requires role name, permission type, and "
                        "key [endkey] as its argument");
    }
    for (int i = 0; i < 3; i++) {
        req.perm.type = strcasecmp(ctl->args[1], types[i]) == 0 ? i : req.perm.type;
    }
    if (req.perm.type < 0) {
        return ctl_fail(EXIT_BAD_ARGS, "invalid permission type: %s", ctl->args[1]);
    }
    end = ctl_alloc(strlen(ctl->args[2]));
    req.role = arg(ctl, 0);
    code = read_range(ctl, 2, &req.perm, end);
    code = code == 0 ? ask_and_show(ctl, &req) : code;
    ctl_free(end);
    return code;
}

static int role_revoke_run(struct ctl *ctl)
{
    struct kvs_auth_req req = {.op = KVS_AUTH_ROLE_REVOKE};
    char *end;
    int code;

    if (ctl->n_args < 2 || ctl->n_args > 3) {
        return ctl_fail(EXIT_BAD_ARGS, "role revoke-permission command requires role name and key "
                                       "[endkey] as its argument");
    }
    end = ctl_alloc(strlen(ctl->args[1]));
    req.role = arg(ctl, 0);
    code = read_range(ctl, 1, &req.perm, end);
    code = code == 0 ? ask_and_show(ctl, &req) : code;
    ctl_free(end);
    return code;
}

#define COMMAND(id, name, usage, help, flags, run)                                                 \
    const struct command command_##id = {name, usage, help, flags, run}

COMMAND(auth_disable, "auth disable", "", "Disables authentication", NULL, auth_disable_run);
COMMAND(auth_enable, "auth enable", "", "Enables authentication", NULL, auth_enable_run);
COMMAND(
    auth_status, "auth status", "", "Shows whether authentication is on", NULL, auth_status_run);
COMMAND(role_add, "role add", "<role name>", "Adds a new role", NULL, role_add_run);
COMMAND(role_delete, "role delete", "<role name>", "Deletes a role", NULL, role_delete_run);
COMMAND(role_get, "role get", "<role name>", "Shows a role's permissions", NULL, role_get_run);
COMMAND(role_grant,
        "role grant-permission",
        "[options] <role name> <permission type> <key> [endkey]",
        "Gives a role access to keys",
        perm_flags,
        role_grant_run);
COMMAND(role_list, "role list", "", "Lists all roles", NULL, role_list_run);
COMMAND(role_revoke,
        "role revoke-permission",
        "<role name> <key> [endkey]",
        "Revokes a role's access to keys",
        perm_flags,
        role_revoke_run);
COMMAND(user_add,
        "user add",
        "<user name or user:password> [options]",
        "Adds a new user",
        user_add_flags,
        user_add_run);
COMMAND(user_delete, "user delete", "<user name>", "Deletes a user", NULL, user_delete_run);
COMMAND(user_get,
        "user get",
        "<user name> [options]",
        "Shows a user's roles",
        user_get_flags,
        user_get_run);
COMMAND(user_grant,
        "user grant-role",
        "<user name> <role name>",
        "Grants a role to a user",
        NULL,
        user_grant_run);
COMMAND(user_list, "user list", "", "Lists all users", NULL, user_list_run);
COMMAND(user_passwd,
        "user passwd",
        "<user name> [options]",
        "Changes a user's password",
        user_passwd_flags,
        user_passwd_run);
COMMAND(user_revoke,
        "user revoke-role",
        "<user name> <role name>",
        "Revokes a role from a user",
        NULL,
        user_revoke_run);
