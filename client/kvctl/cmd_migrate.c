/* migrate: flags and connections. The work is in migrate.c. */
#include "commands.h"
#include "migrate.h"

static const struct flag migrate_flags[] = {
    {NULL, "from", FLAG_STRING, NULL, "", "endpoints of the source etcd, comma-separated"},
    {NULL, "from-cacert", FLAG_STRING, NULL, "",
     "CA file to verify the source with (default: --cacert)"},
    {NULL, "from-cert", FLAG_STRING, NULL, "",
     "client certificate file for the source (default: --cert)"},
    {NULL, "from-key", FLAG_STRING, NULL, "", "client key file for the source (default: --key)"},
    {NULL, "from-user", FLAG_STRING, NULL, "", "username[:password] for the source"},
    {NULL, "cut-over", FLAG_BOOL, NULL, "false",
     "after catching up, block writes to etcd, compare the stores, and exit when etcd has stopped"},
    FLAG_END,
};

static const char *either(struct ctl *ctl, const char *name, const char *other)
{
    const char *text = ctl_string(ctl, name);

    text = *text != '\0' ? text : ctl_string(ctl, other);
    return *text != '\0' ? text : NULL;
}

static struct kvs_client *
open_as(struct kvs_client_options options, const char *name, const char *password)
{
    struct ctl_user user = {.password = NULL};
    struct kvs_client *client;
    struct kvs_error error;
    int err;

    if (!ctl_take_user(&user, name, password, &options)) {
        return NULL;
    }
    err = kvs_client_open(&options, &client, &error);
    ctl_free(user.password);
    if (err != 0) {
        (void)ctl_fail(EXIT_BAD_CONNECTION, "%s", error.msg);
        return NULL;
    }
    return client;
}

static int setup_open(struct ctl *ctl, struct migrate_setup *s)
{
    struct kvs_client_options to_options;

    ctl_client_options(ctl, &s->from_options);
    s->from_options.endpoints = ctl_string(ctl, "from");
    s->from_options.tls.ca_file = either(ctl, "from-cacert", "cacert");
    s->from_options.tls.cert_file = either(ctl, "from-cert", "cert");
    s->from_options.tls.key_file = either(ctl, "from-key", "key");
    endpoints_add(s->from_options.endpoints, &s->from_endpoints);
    s->from = open_as(s->from_options, ctl_string(ctl, "from-user"), "");
    if (s->from == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    ctl_client_options(ctl, &to_options);
    to_options.send_max_bytes = INT32_MAX; /* the target's limit counts */
    s->to = open_as(to_options, ctl_string(ctl, "user"), ctl_string(ctl, "password"));
    ctl->client = s->to;
    return s->to != NULL ? endpoints_get(ctl, &s->to_endpoints) : EXIT_BAD_CONNECTION;
}

static int migrate_run(struct ctl *ctl)
{
    struct interrupt interrupt;
    struct migrate_setup setup = {.interrupt = &interrupt, .cut_over = ctl_bool(ctl, "cut-over")};
    int code;

    if (ctl->n_args != 0 || *ctl_string(ctl, "from") == '\0') {
        return ctl_fail(EXIT_BAD_ARGS, "migrate takes no arguments; set --from to the etcd "
                                       "endpoints and --endpoints to the kvstored endpoints");
    }
    code = interrupt_open(&interrupt);
    if (code == 0) {
        code = setup_open(ctl, &setup);
    }
    if (code == 0 && (setup.from_endpoints.count == 0 || setup.to_endpoints.count == 0)) {
        code = ctl_fail(EXIT_BAD_ARGS, "no endpoints");
    }
    if (code == 0) {
        code = migrate_stores(&setup);
        ctl->client = NULL;
    } else {
        kvs_client_close(setup.from);
    }
    endpoints_free(&setup.from_endpoints);
    endpoints_free(&setup.to_endpoints);
    return code;
}

const struct command command_migrate = {
    "migrate", "--from=ETCD [options]",
    "Replicates a running etcd to a cluster that was restored from its snapshot", migrate_flags,
    migrate_run};
