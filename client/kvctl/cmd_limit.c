/* limit list, prefix, user: what may be written. */
#include "commands.h"
#include "output.h"

static const struct flag prefix_flags[] = {
    {NULL, "keys", FLAG_I64, NULL, "-1", "maximum number of keys under the prefix; 0: unlimited"},
    {NULL, "bytes", FLAG_I64, NULL, "-1",
     "maximum size of these keys and their values in bytes; 0: unlimited"},
    {NULL, "writes", FLAG_I64, NULL, "-1",
     "maximum write requests per second on each member; 0: unlimited"},
    FLAG_END,
};

static const struct flag user_flags[] = {
    {NULL, "writes", FLAG_I64, NULL, "-1",
     "maximum write requests per second on each member; 0: unlimited"},
    FLAG_END,
};

static int limit_call(struct ctl *ctl, const struct kvs_limit_req *req)
{
    const struct kvs_limit_list_resp *resp;
    struct kvs_error error;
    int code = printer_check(ctl, ctl->printer->limits != NULL);

    if (code != 0) {
        return code;
    }
    if (ctl_client(ctl) == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    if (kvs_limit_sync(ctl->client, req, NULL, &resp, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    ctl->printer->limits(ctl, resp);
    kvs_resp_free(resp);
    return EXIT_OK;
}

static int list_run(struct ctl *ctl)
{
    static const struct kvs_limit_req list;

    return ctl->n_args == 0 ? limit_call(ctl, &list)
                            : ctl_fail(EXIT_BAD_ARGS, "limit list command accepts no arguments");
}

/* Counts the flags that were given. */
static unsigned take_maximum(const struct ctl *ctl, const char *flag, int64_t *ret_max)
{
    int64_t value = ctl_int(ctl, flag);

    *ret_max = value < 0 ? 0 : value;
    return value >= 0;
}

static int prefix_run(struct ctl *ctl)
{
    struct kvs_limit_req req = {.set = true};
    unsigned given = take_maximum(ctl, "keys", &req.limit.max_keys) +
                     take_maximum(ctl, "bytes", &req.limit.max_bytes) +
                     take_maximum(ctl, "writes", &req.limit.max_writes);

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "limit prefix command needs a prefix; \"\" is all keys");
    }
    if (given == 0) {
        return ctl_fail(EXIT_BAD_ARGS, "specify --keys, --bytes or --writes; 0 removes the limit");
    }
    req.limit.prefix = ctl_view(ctl->args[0]);
    return limit_call(ctl, &req);
}

static int user_run(struct ctl *ctl)
{
    struct kvs_limit_req req = {.set = true};

    if (ctl->n_args != 1 || ctl->args[0][0] == '\0') {
        return ctl_fail(EXIT_BAD_ARGS, "limit user command needs the user's name");
    }
    if (take_maximum(ctl, "writes", &req.limit.max_writes) == 0) {
        return ctl_fail(EXIT_BAD_ARGS, "specify --writes; 0 removes the limit");
    }
    req.limit.user = ctl_view(ctl->args[0]);
    return limit_call(ctl, &req);
}

const struct command command_limit_list = {"limit list", "", "Lists limits and their usage", NULL,
                                           list_run};
const struct command command_limit_prefix = {"limit prefix", "[options] <prefix>",
                                             "Limits keys, bytes and write rate under a prefix",
                                             prefix_flags, prefix_run};
const struct command command_limit_user = {"limit user", "[options] <user>",
                                           "Limits a user's write rate", user_flags, user_run};
